//! Whether a primary delivers what it should: as much as the others do. [AARDVARK-09]
//!
//! A faulty primary can be slow on purpose, and yet have each request executed before anybody's timer fires. No replica
//! can tell that from a slow network, or from clients that ask for little, as long as nobody else is the primary. So
//! primaries are compared, by the requests that were executed in some status intervals.
//!
//! * **Trial.** A view that has been busy for a while is left to see what the next primary delivers. Each trial comes
//!   after twice the time of the one before, up to eleven minutes by default, and much later if the next primary does
//!   not seem to be there. After a [favour](super::favours) the time begins anew, and doubles with each round of all
//!   primaries.
//! * **Comparison.** A view that delivers less than half of what the one before it delivered at its end is left as
//!   well. f primaries can be slow on purpose, so after f views in a row that were left for this it may be the load
//!   that has changed: the next view is compared with the last of them. While nobody asks for anything, nothing is
//!   compared: a primary that does nothing in spite of requests is suspected for these.
//! * **A busy service.** Requests that cost more, such as those for keys that are not in memory, lower what any primary
//!   can deliver. A backup sees that in its own service, so a view does not count as slow while that service works for
//!   clients at the end of more than a quarter of the intervals. A primary that uses this has to keep the services that
//!   busy, and has its trial all the same.
//!
//! A status interval has work if clients were answered in it, be it speculatively, or if a request or a batch has
//! waited. Commits alone do not show that: a faulty primary can make them rare at most replicas, and have its clients
//! answered all the same. A request counts when it is first answered, so a load is as busy with speculation as without.
//!
//! Requests that replicas send as clients do not count, or a slow primary could look fast by serving itself.
//!
//! This decides only whether to suspect a primary, which binds nobody, and f+1 replicas have to agree before a view is
//! left. So it cannot make anything wrong. Besides the trials, f views are left each time that the load halves. A
//! cluster without faults loses a moment at each of them.

use super::notes::Reason;
use crate::pbft::replica::Replica;
use alloc::collections::{BTreeMap, VecDeque};
use synod_kernel::ReplicaId;

/// Status intervals for which a view warms up before it is measured.
pub(super) const WARM_UP: u32 = 4;
/// Status intervals that are compared: two seconds by default.
pub(super) const MEASURED: u32 = 8;
/// How many of them have work, at least, if a view is busy: otherwise a load begins or ends.
const BUSY: usize = 6;
/// Status intervals in which a view is busy before the first trial: twenty seconds by default.
const TRIAL_AFTER: u32 = 80;
/// How often that is doubled, at most.
const DOUBLINGS_MAX: u32 = 5;
/// How often it is doubled besides if the next primary does not seem to be there: a view that does not start costs a
/// view timeout, and yet a faulty replica must not protect the one before it by its silence.
const DOUBLINGS_IF_ABSENT: u32 = 4;
/// Requests in the measured intervals, at least, for another view to be compared with this one: fewer come and go by
/// chance.
const COMPARABLE: u64 = 16;
/// Status intervals for which a view does not count as slow, for each one at whose end the service works for clients.
const GRACE: u32 = 4;
/// How many of them add up, at most.
const GRACE_MAX: u32 = 2 * MEASURED;

/// What this view has delivered, and the one before it.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Pace {
    /// Requests executed since the last status interval began.
    executed: u64,
    /// Whether there was work in this interval.
    has_work: bool,
    /// The same for the last intervals since the view has warmed up, and whether each had work.
    recent: VecDeque<(u64, bool)>,
    /// Status intervals since it began.
    age: u32,
    /// Those in which it was busy.
    worked: u32,
    /// What the view before it delivered at its end.
    before: Option<u64>,
    /// Whether this one delivers too little beside that.
    is_slower: bool,
    /// For how many more status intervals a busy service explains that.
    grace: u32,
    /// How many views in a row were left for that.
    left: u16,
    /// How many other views were left that could be measured, since the start or the last favour.
    trials: u32,
    /// How many of them it takes to double the time until a trial, after a favour. Before the first favour, one.
    round: Option<u16>,
    /// When each replica was last heard to keep up: the age of the view.
    heard: BTreeMap<ReplicaId, u32>,
}

impl Pace {
    /// So many requests were executed.
    pub(crate) fn note_executed(&mut self, requests: usize) {
        self.executed += requests as u64;
    }

    /// This status interval has work, if the condition holds.
    pub(crate) fn note_work_if(&mut self, has_work: bool) {
        self.has_work |= has_work;
    }

    /// A status interval ends, and the service is working for clients or not.
    fn note_service(&mut self, is_working: bool) {
        self.grace = (self.grace.saturating_sub(1) + if is_working { GRACE } else { 0 }).min(GRACE_MAX);
    }

    /// What was executed in this interval does not count.
    fn note_nothing(&mut self) {
        (self.executed, self.has_work) = (0, false);
    }

    /// A replica says that it keeps up.
    pub(crate) fn hear(&mut self, from: ReplicaId) {
        self.heard.insert(from, self.age);
    }

    /// A view begins, in a cluster of which `tolerated` replicas may be faulty. It is compared with the last view that
    /// was measured, and not one of fewer than f in a row that were left for being slow.
    pub(crate) fn begin_view(&mut self, tolerated: u16) {
        let Self { before, left, trials, .. } = *self;
        let (before, left, trials) = match self.delivered() {
            _ if self.is_slower && left + 1 < tolerated => (before, left + 1, trials),
            Some(delivered) => (Some(delivered), 0, trials.saturating_add(u32::from(!self.is_slower))),
            None => (before, left, trials),
        };
        *self = Self { before, left, trials, round: self.round, ..Self::default() };
    }

    /// This view began as a favour, in a cluster of so many replicas.
    pub(super) fn note_favour(&mut self, replicas: u16) {
        (self.trials, self.round) = (0, Some(replicas));
    }

    /// Whether clearly less than half of the time until its trial has passed. Others may be one doubling behind.
    pub(super) fn is_young(&self) -> bool {
        2 * (self.worked + MEASURED) < TRIAL_AFTER << self.doublings()
    }

    /// How often the time until the trial of this view is doubled.
    fn doublings(&self) -> u32 {
        (self.trials / self.round.map_or(1, u32::from)).min(DOUBLINGS_MAX)
    }

    /// What was executed in the measured intervals, if there were as many.
    fn delivered(&self) -> Option<u64> {
        (self.recent.len() >= MEASURED as usize).then(|| self.recent.iter().map(|(executed, _)| executed).sum())
    }

    /// A status interval of a view has passed, in which `next` would be the next primary. Returns a reason to leave it.
    fn pass(&mut self, next: ReplicaId) -> Option<Reason> {
        let interval = (core::mem::take(&mut self.executed), core::mem::take(&mut self.has_work));
        self.age = self.age.saturating_add(1);
        if self.age <= WARM_UP {
            return None;
        }
        if self.delivered().is_some() {
            self.recent.pop_front();
        }
        self.recent.push_back(interval);
        let delivered = self.delivered()?;
        let is_busy = delivered > 0 && self.recent.iter().filter(|(_, had_work)| *had_work).count() >= BUSY;
        let before = self.before.filter(|before| *before >= COMPARABLE);
        self.is_slower = is_busy && self.grace == 0 && before.is_some_and(|before| 2 * delivered < before);
        self.worked = self.worked.saturating_add(u32::from(is_busy));
        match self.is_slower {
            true => Some(Reason::Slower),
            false => self.is_trial_due(next).then_some(Reason::Trial),
        }
    }

    /// Whether it is time to see what the next primary delivers.
    fn is_trial_due(&self, next: ReplicaId) -> bool {
        let is_there = self.heard.get(&next).is_some_and(|heard| self.age - heard <= MEASURED);
        let doublings = self.doublings() + if is_there { 0 } else { DOUBLINGS_IF_ABSENT };
        self.worked >= TRIAL_AFTER << doublings
    }
}

impl Replica {
    /// A status interval has passed: a reason to see what another primary delivers, as long as there is one. Others may
    /// come to the same later.
    pub(super) fn compare_primaries(&mut self) -> Option<Reason> {
        let tolerated = self.config.membership().tolerated();
        self.pace.note_service(self.is_service_working());
        if tolerated == 0 || !self.is_active() || self.peers.is_recovering() || self.excuse().is_some() {
            // What is executed to catch up, or around a long task, says nothing about the primary.
            self.pace.note_nothing();
            return None;
        }
        let next = self.config.primary(self.view().next());
        self.pace.hear(self.config.id());
        self.pace.note_work_if(self.requests.waiting() > 0 || self.deadlines.has_waited());
        self.pace.pass(next).filter(|_| !self.config.is_primary(self.view()))
    }
}
