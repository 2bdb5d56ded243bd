//! What a correct replica of PBFT tells its operator is true: whether it lags, and what a peer has to wait for.
//!
//! A replica is catching up if it has not ordered what f+1 peers had reported four status intervals ago. It looks once
//! in each interval, so that moment is known only to within one. A replica that has just started gets no such time.

use super::{Rule, Verdict, ensure};
use crate::instance::Observer;
use std::collections::BTreeMap;
use synod_kernel::allowance::Rationed;
use synod_kernel::descriptor::Cluster;
use synod_kernel::process::ReplicaState;
use synod_kernel::{Effect, Input, Message, Process, ReplicaId, Seq, Status, Target, Task, View};
use synod_protocols::pbft::{Hint, Inquiry, Replica};
use synod_sim::options::MILLISECOND;

/// The status intervals by which a replica may be behind its peers.
const LAG_INTERVALS: u64 = 4;
/// The view timeouts after which a view is certainly old enough to be left because a peer asks for that.
const WISH_TIMEOUTS: u64 = 10;

/// What one replica has heard since it started. Times are microseconds.
pub(crate) struct SelfReports {
    faults: usize,
    window: u64,
    status_interval: u64,
    view_timeout: u64,
    now: u64,
    /// The last batch that each peer has reported.
    reported: BTreeMap<ReplicaId, Seq>,
    /// From when on f+1 peers had reported each batch or a later one, in the order of time.
    vouched: Vec<(u64, Seq)>,
    /// When the replica has first said that it is in a view.
    begun: Option<u64>,
    /// The peer whose inquiry the replica is taking, and the view that it wants.
    inquiry: Option<(ReplicaId, View)>,
    wish: Option<Wish>,
    /// The newest view whose primary the replica has suspected.
    suspected: Option<View>,
}

/// Peers ask the replica to leave a view.
struct Wish {
    view: View,
    since: u64,
    /// When they have first asked again after the view was old enough.
    repeated: Option<u64>,
}

impl SelfReports {
    pub(crate) fn new(cluster: &Cluster) -> Self {
        let parameters = cluster.contents().parameters;
        Self {
            faults: cluster.scope().membership.tolerated().into(),
            window: parameters.window,
            status_interval: u64::from(parameters.status_interval_ms) * MILLISECOND,
            view_timeout: u64::from(parameters.view_timeout_ms) * MILLISECOND,
            now: 0,
            reported: BTreeMap::new(),
            vouched: Vec::new(),
            begun: None,
            inquiry: None,
            wish: None,
            suspected: None,
        }
    }

    fn note_progress(&mut self, from: ReplicaId, ordered: Seq) {
        self.reported.insert(from, ordered);
        let mut ascending: Vec<Seq> = self.reported.values().copied().collect();
        ascending.sort();
        if let Some(vouched) = ascending.into_iter().nth_back(self.faults) {
            self.vouched.push((self.now, vouched));
        }
    }

    /// All that f+1 peers have stood for between two times.
    fn vouched_between(&self, from: u64, until: u64) -> impl Iterator<Item = Seq> {
        let first = self.vouched.partition_point(|(since, _)| *since < from).saturating_sub(1);
        self.vouched[first..].iter().take_while(move |(since, _)| *since <= until).map(|(_, vouched)| *vouched)
    }

    /// Checks the state of a replica that is in its view, fetches no state, and has ordered so far.
    fn check_lag(&mut self, is_catching_up: bool, ordered: Seq) -> Verdict {
        let begun = *self.begun.get_or_insert(self.now);
        let Some(&(_, current)) = self.vouched.last() else {
            ensure!(!is_catching_up, SelfReports, "it says that it is catching up, and f+1 peers have said nothing");
            return Ok(());
        };
        let earliest = self.now.saturating_sub((LAG_INTERVALS + 1) * self.status_interval);
        if !is_catching_up {
            let due = self.vouched_between(earliest, self.now).min().unwrap_or(current);
            ensure!(ordered >= due, SelfReports, "it says that it keeps up at {ordered}, and {due} is long ordered");
            return Ok(());
        }
        let (informed, _) = self.vouched[0];
        let has_just_started = earliest <= begun.max(informed);
        let due = match self.vouched_between(earliest, earliest + self.status_interval).max() {
            Some(then) if !has_just_started => then.min(current),
            Some(_) | None => current,
        };
        ensure!(ordered < due, SelfReports, "it says that it is catching up at {ordered}, and only {due} is due");
        Ok(())
    }

    /// Checks a replica that is in a view, has ordered so far, and that a peer has just asked for a later view.
    fn check_wish(&mut self, replica: &Replica, peer: ReplicaId, ordered: Seq) -> Verdict {
        let Status { view, checkpoint, .. } = replica.status();
        // A view does not age while the batches of earlier views fill the window.
        let is_window_full = ordered >= checkpoint.plus(self.window);
        self.wish.take_if(|wish| wish.view != view || is_window_full);
        let wish = self.wish.get_or_insert(Wish { view, since: self.now, repeated: None });
        if self.now - wish.since < WISH_TIMEOUTS * self.view_timeout {
            return Ok(());
        }
        // A replica that grants a wish may suspect its primary only in the next status interval.
        let repeated = *wish.repeated.get_or_insert(self.now);
        let is_ignored = self.suspected != Some(view) && self.now - repeated > self.status_interval;
        let is_told = || replica.used_up().iter().any(|it| it.peer == peer && it.what == Rationed::Views);
        ensure!(!is_ignored || is_told(), SelfReports, "replica {peer} waits for a view, and no operator is told");
        Ok(())
    }
}

impl Observer<Replica> for SelfReports {
    fn before_step(&mut self, input: &Input<Replica>, now: u64) {
        self.now = now;
        self.inquiry = None;
        let Input::Deliver { from, message: Message::Hint(hint) } = input else { return };
        match hint {
            Hint::Progress(progress) => self.note_progress(*from, progress.ordered),
            Hint::Inquiry(Inquiry::Ask { wanted, .. }) => self.inquiry = Some((*from, *wanted)),
            _ => {}
        }
    }

    fn after_step(&mut self, replica: &Replica, effects: &[Effect<Replica>]) -> Verdict {
        let mut report = None;
        let mut has_answered = false;
        let mut has_ordered_since = false;
        for effect in effects {
            has_ordered_since |= matches!(effect, Effect::Ask(Task::Execute { .. }));
            let Effect::Send { to, message: Message::Hint(hint) } = effect else { continue };
            match hint {
                Hint::Progress(progress) => {
                    report = Some((*to, progress.ordered));
                    has_ordered_since = false;
                }
                Hint::Inquiry(Inquiry::Tell { is_sure: true, .. }) => has_answered = true,
                Hint::Suspect(vote) => self.suspected = self.suspected.max(Some(vote.statement().view)),
                _ => {}
            }
        }

        if has_answered && let Some((peer, wanted)) = self.inquiry {
            // The peer begins when it has the answers, and has to know by then whether it lags.
            let Some((_, ordered)) = report.filter(|(to, _)| *to == Target::One(peer)) else {
                let sentence = format!("it answers the start of replica {peer}, and does not say how far it is");
                return Err((Rule::SelfReports, sentence));
            };
            let status = replica.status();
            if status.is_in_view() && wanted > status.view {
                self.check_wish(replica, peer, ordered)?;
            }
        }

        // Only its own reports show how far a replica has ordered.
        let Some((_, ordered)) = report else { return Ok(()) };
        if has_ordered_since {
            return Ok(());
        }
        match replica.status().replica_state() {
            Some(ReplicaState::Normal) => self.check_lag(false, ordered),
            Some(ReplicaState::CatchingUp) => self.check_lag(true, ordered),
            _ => Ok(()),
        }
    }
}
