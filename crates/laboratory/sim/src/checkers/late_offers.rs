//! A replica that starts gets back the acceptances that an older copy of its log would lack.
//!
//! That takes three rules. The replica accepts what f+1 peers report before it takes part. It has voted in each view in
//! which it answers speculatively, so a copy from an earlier view is [noticed](super::OldCopies). And a client does not
//! count an answer for so long that the replica could have been restored since. The first rule is checked at every
//! start, whether or not the log is an older copy, because the replica cannot tell.

use super::{Acceptance, Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId, RequestKey, Seq, View};

/// Timers after which a replica may begin without the batches that it has asked for.
const TIMERS_MAX: u64 = 4;

/// What honest replicas that are starting have been told, and in which views they have voted.
#[derive(Clone, Debug)]
pub struct LateOffers {
    weak: usize,
    starting: BTreeMap<ReplicaId, Starting>,
    voted: BTreeMap<ReplicaId, View>,
}

#[derive(Clone, Debug, Default)]
struct Starting {
    /// The first report of each honest peer.
    reports: BTreeMap<ReplicaId, Vec<Acceptance>>,
    timers: u64,
}

impl LateOffers {
    /// The checker before any start, for these members.
    pub fn new(members: &Membership) -> Self {
        Self { weak: members.weak(), starting: BTreeMap::new(), voted: BTreeMap::new() }
    }

    /// A replica starts.
    pub fn started(&mut self, at: ReplicaId) {
        self.starting.insert(at, Starting::default());
    }

    /// Whether a replica has started and not begun.
    pub fn is_starting(&self, at: ReplicaId) -> bool {
        self.starting.contains_key(&at)
    }

    /// A timer of a replica fires.
    pub fn waited(&mut self, at: ReplicaId) {
        self.starting.entry(at).and_modify(|starting| starting.timers += 1);
    }

    /// An honest peer tells a replica what it has accepted.
    pub fn told(&mut self, at: ReplicaId, by: ReplicaId, accepted: Vec<Acceptance>) {
        if let Some(starting) = self.starting.get_mut(&at) {
            starting.reports.entry(by).or_insert(accepted);
        }
    }

    /// A replica has begun. It has accepted nothing beyond `frontier`, and `is_open` says where it could have.
    ///
    /// # Errors
    /// If it has begun in time without a batch that f+1 honest peers have reported.
    pub fn begun(
        &mut self,
        at: ReplicaId,
        frontier: Seq,
        is_open: impl Fn(&Acceptance) -> bool,
    ) -> Result<(), Violation> {
        let Some(Starting { reports, .. }) = self.starting.remove(&at).filter(|it| it.timers < TIMERS_MAX) else {
            return Ok(());
        };
        let is_offered = |it: &&Acceptance| reports.values().filter(|report| report.contains(it)).count() >= self.weak;
        let mut lacking = reports.values().flatten().filter(|it| it.seq > frontier && is_open(it));
        let Some(Acceptance { seq, value, .. }) = lacking.find(is_offered) else { return Ok(()) };
        let sentence = format!("replica {at} begins without {value} at {seq}, which f+1 peers have told it of");
        Err(Violation::of(Rule::NoticedOldCopy, sentence))
    }

    /// An honest replica writes a vote of this view to its log.
    pub fn voted(&mut self, at: ReplicaId, view: View) {
        let voted = self.voted.entry(at).or_default();
        *voted = view.max(*voted);
    }

    /// An honest replica gives a speculative answer.
    ///
    /// # Errors
    /// If it has never voted in that view, unless it is the first view.
    pub fn answered(&self, at: ReplicaId, view: View) -> Result<(), Violation> {
        if view <= self.voted.get(&at).copied().unwrap_or_default() {
            return Ok(());
        }
        let sentence = format!("replica {at} answers speculatively in view {view}, in which it has not voted");
        Err(Violation::of(Rule::NoticedOldCopy, sentence))
    }

    /// A client believes speculative answers to a request that it has sent `waited` microseconds ago.
    ///
    /// # Errors
    /// If that is longer than `waited_max`.
    pub fn believed(key: RequestKey, waited: u64, waited_max: u64) -> Result<(), Violation> {
        if waited <= waited_max {
            return Ok(());
        }
        let sentence = format!("speculative answers to {key:?} are believed {} ms after it was sent", waited / 1000);
        Err(Violation::of(Rule::NoticedOldCopy, sentence))
    }
}
