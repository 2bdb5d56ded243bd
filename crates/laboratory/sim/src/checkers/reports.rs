//! View-change messages are complete: a replica that leaves a view reports what it accepted in it and before, until
//! that is settled.
//!
//! A later view decides the same as an earlier one because it starts from the view-change messages of a quorum, which
//! includes an honest replica that accepted what was decided. One incomplete message does no harm by itself, and others
//! often make up for it. So a checker that only looks at decisions would notice the mistake only when much goes wrong
//! at once.
//!
//! Only what is durable counts, in the order in which it was written: if a crash loses what a replica accepted, it also
//! loses everything that the replica would have sent because of that.
//!
//! A replica that has lost its log owes again, once it has made up for that: what it had helped to decide, and what was
//! proved when the view began in which it votes again.

use super::{Acceptance, Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::{Digest, ReplicaId, Seq, View};

/// How a vow relates to the view-change messages of its author.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Account {
    /// From now on they have to report this, or something that the author accepted later at the same sequence number.
    Owes(Acceptance),
    /// With this vow or before it, its author has made up for a lost log, in a view that began with these proofs.
    MadeUp(Vec<Acceptance>),
    /// It is a view-change message.
    Reports {
        /// The view that it asks for. It has to report what was accepted in lower views.
        view: View,
        /// Everything up to this sequence number is settled, and need not be reported.
        settled: Seq,
        /// What it reports.
        accepted: Vec<Acceptance>,
    },
}

/// The last acceptance of each honest replica at each sequence number that it has not reported as settled.
#[derive(Clone, Debug)]
pub struct Reports {
    replicas: Vec<BTreeMap<Seq, Acceptance>>,
    /// What each replica had helped to decide in a log that is lost, until it has made up for that.
    lost: Vec<Vec<Acceptance>>,
}

impl Reports {
    /// The checker before anything was accepted, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { replicas: vec![BTreeMap::new(); replicas], lost: vec![Vec::new(); replicas] }
    }

    /// The log of the replica is lost. Of what was in it, only what is `decided` has to be reported again, from any
    /// view.
    pub fn forgot(&mut self, at: ReplicaId, decided: impl Fn(Seq) -> Option<Digest>) {
        let owed = std::mem::take(&mut self.replicas[at.index()]).into_values();
        let helped = owed.filter(|accepted| decided(accepted.seq) == Some(accepted.value));
        self.lost[at.index()].extend(helped.map(|accepted| Acceptance { ballot: View::default(), ..accepted }));
    }

    /// A vow of an honest replica is durable. Repeating a call changes nothing.
    ///
    /// # Errors
    /// If it is a view-change message that leaves something out.
    pub fn heard(&mut self, at: ReplicaId, account: &Account) -> Result<(), Violation> {
        let owed = &mut self.replicas[at.index()];
        let (view, settled, accepted) = match account {
            Account::Owes(acceptance) => {
                owe(owed, acceptance);
                return Ok(());
            }
            Account::MadeUp(proved) => {
                std::mem::take(&mut self.lost[at.index()]).iter().chain(proved).for_each(|due| owe(owed, due));
                return Ok(());
            }
            Account::Reports { view, settled, accepted } => (*view, *settled, accepted),
        };
        let is_told = |due: &Acceptance| {
            accepted.iter().any(|told| told == due || (told.seq == due.seq && told.ballot > due.ballot))
        };
        let missing = owed.range(settled.next()..).map(|(_, due)| due).find(|due| due.ballot < view && !is_told(due));
        if let Some(Acceptance { seq, ballot, value }) = missing {
            let sentence = format!(
                "replica {at} leaves for view {view}, and does not report that it accepted {value} at {seq} in view \
                 {ballot}"
            );
            return Err(Violation::of(Rule::CompleteReports, sentence));
        }
        *owed = owed.split_off(&settled.next());
        Ok(())
    }
}

/// Adds an acceptance, unless a later one is owed at its sequence number.
fn owe(owed: &mut BTreeMap<Seq, Acceptance>, acceptance: &Acceptance) {
    let last = owed.entry(acceptance.seq).or_insert(*acceptance);
    if acceptance.ballot > last.ballot {
        *last = *acceptance;
    }
}

#[cfg(test)]
mod tests;
