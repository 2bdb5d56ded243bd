//! View-change messages are complete: a replica that leaves a view reports what it accepted in it and before, until
//! a stable checkpoint covers that.
//!
//! A later view decides the same as an earlier one because it starts from the view-change messages of a quorum, which
//! includes an honest replica that accepted what was decided. One incomplete message does no harm by itself, and others
//! often make up for it. So a checker that only looks at decisions would notice the mistake only when much goes wrong
//! at once.
//!
//! Only what is durable counts, in the order in which it was written: if a crash loses what a replica accepted, it also
//! loses everything that the replica would have sent because of that.
//!
//! Once a replica has recovered from the loss of its log, its view-change messages must again report what it had helped
//! to decide, and what was proved at the beginning of the view in which it votes again.

use super::{Acceptance, Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::{Digest, ReplicaId, Seq, View};

/// How a record relates to the view-change messages of its author.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Account {
    /// From now on these messages have to report this acceptance, or something that the author accepted later at the
    /// same sequence number.
    Owes(Acceptance),
    /// With this vow or before it, its author has recovered from a lost log, in a view that began with these proofs.
    RecoveryFinished(Vec<Acceptance>),
    /// Its author has accepted a batch speculatively. That has to be reported besides any certificate.
    Accepts(Acceptance),
    /// Its author enters a view that begins with these batches.
    Begins(Vec<Acceptance>),
    /// Votes for this digest stand for these batches.
    Round(Digest, Vec<(Seq, Digest)>),
    /// Its author votes for a batch or a round.
    Votes(Acceptance),
    /// What a view-change message reports of such acceptances.
    Reports {
        /// The view that it asks for.
        view: View,
        /// The stable checkpoint.
        stable: Seq,
        /// The acceptances.
        accepted: Vec<Acceptance>,
    },
    /// The vow is a view-change message.
    ViewChange {
        /// The view that it asks for. It has to report what was accepted in lower views.
        view: View,
        /// The stable checkpoint. Nothing up to this sequence number needs to be reported.
        stable: Seq,
        /// The acceptances that it reports.
        accepted: Vec<Acceptance>,
    },
}

/// The last acceptance of each honest replica at each sequence number above the stable checkpoint that it has reported.
#[derive(Clone, Debug)]
pub struct ViewChanges {
    replicas: Vec<BTreeMap<Seq, Acceptance>>,
    /// What each replica had helped to decide in a log that is lost, until it has recovered.
    lost: Vec<Vec<Acceptance>>,
}

impl ViewChanges {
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
        let (view, stable, accepted) = match account {
            Account::Owes(acceptance) => {
                owe(owed, acceptance);
                return Ok(());
            }
            Account::RecoveryFinished(proved) => {
                let lost = std::mem::take(&mut self.lost[at.index()]);
                for due in lost.iter().chain(proved) {
                    owe(owed, due);
                }
                return Ok(());
            }
            Account::ViewChange { view, stable, accepted } => (*view, *stable, accepted),
            Account::Accepts(_)
            | Account::Begins(_)
            | Account::Round(..)
            | Account::Votes(_)
            | Account::Reports { .. } => return Ok(()),
        };
        let is_told = |due: &Acceptance| {
            accepted.iter().any(|told| told == due || (told.seq == due.seq && told.ballot > due.ballot))
        };
        let missing = owed.range(stable.next()..).map(|(_, due)| due).find(|due| due.ballot < view && !is_told(due));
        if let Some(Acceptance { seq, ballot, value }) = missing {
            let sentence = format!(
                "replica {at} leaves for view {view}, and does not report that it accepted {value} at {seq} in view \
                 {ballot}"
            );
            return Err(Violation::of(Rule::CompleteReports, sentence));
        }
        *owed = owed.split_off(&stable.next());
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
