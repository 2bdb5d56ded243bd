//! Decides whether a backup suspects its primary. The monitor takes observations and the time, and knows no replica.
//!
//! One rule carries the promise of progress: **no request and no batch waits longer than the [limit](WaitLimit) in one
//! view.** The other rules only make a backup suspect sooner, or in more cases. So a hole in one of them costs speed,
//! and never the service.
//!
//! | reason | rule |
//! |---|---|
//! | [`Reason::Overdue`] | Something has waited for five view timeouts. |
//! | [`Reason::Standstill`] | Something waits, and nothing at all has happened for one view timeout. |
//! | [`Reason::Slow`] | Waits take longer than the network and the service explain, [too often](Lateness). |
//! | [`Reason::Wanted`] | A replica has [asked](ViewRequests) for the next view. |
//!
//! Except for a standstill, none of the rules ends a view before the limit could. So a faulty replica cannot get its
//! turn back by making the turns of correct primaries short.
//!
//! All rules read the *clock of the view*. It starts when a strong quorum has left the previous view. It stands still
//! only while this replica works off the batches of earlier views, which the primary can neither hasten nor add to.
//! Otherwise a faulty primary could leave so much work behind that its successors never get to propose.
//!
//! A suspicion binds nobody, so nothing here can affect safety. Deviation: [PBFT-OSDI99 §4.4] has one timer for
//! requests. `docs/auditing/progress.md` has the argument for the bound.

mod lateness;
mod limit;
mod view_requests;
mod waits;

use core::time::Duration;
use lateness::Lateness;
use limit::WaitLimit;
use synod_kernel::{ReplicaId, RequestKey, Seq};
use view_requests::ViewRequests;
use waits::Waits;

/// The time that a wait may take besides its messages, for threads to wake up.
const GRACE: Duration = Duration::from_millis(4);

/// The parameters of the cluster that the monitor needs.
#[derive(Clone, Copy, Debug, Hash)]
pub(crate) struct Terms {
    /// The view timeout before any doubling.
    pub(crate) view_timeout: Duration,
    /// How many messages can follow each other at a correct primary, from a request to its commit.
    pub(crate) messages: u32,
    /// For how long a correct primary may put off the votes on a batch.
    pub(crate) round_delay: Duration,
    /// f+1: among this many replicas, one is correct.
    pub(crate) weak_quorum: usize,
}

/// How far a replica is.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Position {
    /// The last batch that it has prepared or accepted.
    pub(crate) awaited: Seq,
    /// The last batch that it has handed to its service.
    pub(crate) ordered: Seq,
    /// The last batch that its service has executed.
    pub(crate) executed: Seq,
    /// The high watermark.
    pub(crate) high: Seq,
    /// Whether its service executes a batch that is not committed.
    pub(crate) is_speculating: bool,
}

impl Position {
    /// Whether the service executes a batch.
    pub(crate) fn is_executing(&self) -> bool {
        self.executed < self.ordered || self.is_speculating
    }

    /// Whether no further batch can be ordered before a checkpoint is stable.
    fn is_window_full(&self) -> bool {
        self.ordered >= self.high
    }
}

/// Something that a backup has seen.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Observation {
    /// A strong quorum has left the previous view, so it is the turn of this primary.
    TurnBegan(ReplicaId),
    /// The replica has entered the view, which has inherited the batches up to this number.
    ViewEntered { inherited: Seq },
    /// The replica leaves the view. It says whether it has suspected the primary itself.
    ViewLeft { was_suspected: bool },
    /// A client has sent this request to this replica.
    RequestArrived(RequestKey),
    /// The request was executed, or refused.
    RequestEnded(RequestKey),
    /// The timer of this request was started, for a view timeout or for [the rest of one](PrimaryMonitor::timer_for).
    TimerStarted(RequestKey),
    /// That timer has fired, and the request still waits. The current view timeout has this length.
    RequestTimedOut(RequestKey, Duration),
    /// The replica is at this position now.
    Moved(Position),
    /// The service has executed a batch, and has spent this time on requests that were new to it.
    Worked(Duration),
    /// Another correct replica has ordered more than this one.
    PeerIsAhead,
    /// One phase of the protocol takes this long among the backups, if that is known.
    Phase(Option<Duration>),
    /// A replica says that it has lost its log, and asks for the next view.
    ViewWanted(ReplicaId),
    /// A status interval has passed.
    Interval,
}

/// What a backup waits for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(crate) enum Awaited {
    /// The execution of a request.
    Request(RequestKey),
    /// The commit of the batches up to this number.
    Batch(Seq),
}

/// Why the monitor suspects the primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// This has waited for the whole limit, which has this length.
    Overdue(Awaited, Duration),
    /// This waits, and nothing has happened for a view timeout.
    Standstill(Awaited),
    /// The primary is late too often.
    Slow,
    /// This replica has asked for the next view.
    Wanted(ReplicaId),
}

/// Watches the primary of one view after the other.
#[derive(Clone, Debug, Hash)]
pub(crate) struct PrimaryMonitor {
    terms: Terms,
    /// None from leaving a view until a strong quorum has left it.
    turn: Option<Turn>,
    position: Position,
    phase: Option<Duration>,
    limit: WaitLimit,
    view_requests: ViewRequests,
}

/// What is known about the primary of one view.
#[derive(Clone, Debug, Hash)]
struct Turn {
    primary: ReplicaId,
    /// The clock of the view.
    now: Duration,
    /// The last batch of earlier views. Until the view is entered, every batch is of an earlier view.
    inherited: Seq,
    /// Whether any batch was ordered in this turn.
    has_ordered: bool,
    /// The backlog bounds the requests, and the window bounds the batches.
    requests: Waits<RequestKey>,
    batches: Waits<Seq>,
    late_requests: Lateness,
    late_batches: Lateness,
    /// When a batch was last ordered or executed, or could not be for a reason that is not the primary's.
    last_activity: Duration,
    /// A number that grows with each such activity. The clock cannot tell them apart while it stands still.
    activities: u64,
    /// A request whose timer has run out since the last activity.
    timed_out: Option<RequestKey>,
    /// The replica whose request for the next view is granted.
    wanted_by: Option<ReplicaId>,
}

impl Turn {
    fn of(primary: ReplicaId) -> Self {
        Self {
            primary,
            now: Duration::ZERO,
            inherited: Seq::new(u64::MAX),
            has_ordered: false,
            requests: Waits::default(),
            batches: Waits::default(),
            late_requests: Lateness::default(),
            late_batches: Lateness::default(),
            last_activity: Duration::ZERO,
            activities: 0,
            timed_out: None,
            wanted_by: None,
        }
    }

    /// Whether the replica works off batches of earlier views: it executes them, or they fill its window.
    fn is_paused(&self, position: &Position) -> bool {
        let executes_them = position.executed < position.ordered.min(self.inherited);
        let they_fill_window = position.is_window_full() && position.high <= self.inherited;
        executes_them || they_fill_window
    }

    fn note_activity(&mut self) {
        self.last_activity = self.now;
        self.activities += 1;
        self.timed_out = None;
    }

    /// For how long nothing has happened, counted from `since` at the earliest.
    fn quiet_for(&self, since: Duration) -> Duration {
        self.now - self.last_activity.max(since)
    }

    /// The wait that is at least as long as `limit`, if there is one.
    fn overdue(&self, limit: Duration) -> Option<Awaited> {
        let request = self.requests.oldest().map(|(key, since)| (Awaited::Request(key), since));
        let batch = self.batches.oldest().map(|(seq, since)| (Awaited::Batch(seq), since));
        let (awaited, _) = request.into_iter().chain(batch).find(|(_, since)| self.now - *since >= limit)?;
        Some(awaited)
    }

    fn standstill(&self, view_timeout: Duration) -> Option<Awaited> {
        if let Some(key) = self.timed_out {
            return Some(Awaited::Request(key));
        }
        let (seq, since) = self.batches.oldest()?;
        (self.quiet_for(since) > view_timeout).then_some(Awaited::Batch(seq))
    }
}

impl PrimaryMonitor {
    /// A monitor that watches no primary yet.
    pub(crate) fn new(terms: Terms) -> Self {
        Self {
            terms,
            turn: None,
            position: Position::default(),
            phase: None,
            limit: WaitLimit::new(terms.view_timeout, terms.weak_quorum),
            view_requests: ViewRequests::default(),
        }
    }

    /// The reason to suspect the primary now, if there is one. `view_timeout` is the current one, with its doublings.
    pub(crate) fn verdict(&self, view_timeout: Duration) -> Option<Reason> {
        let turn = self.turn.as_ref()?;
        if let Some(awaited) = turn.overdue(self.limit()) {
            return Some(Reason::Overdue(awaited, self.limit()));
        }
        if let Some(awaited) = turn.standstill(view_timeout) {
            return Some(Reason::Standstill(awaited));
        }
        if turn.late_requests.is_excessive() || turn.late_batches.is_excessive() {
            return Some(Reason::Slow);
        }
        turn.wanted_by.map(Reason::Wanted)
    }

    /// For how long anything may wait in one view.
    pub(crate) fn limit(&self) -> Duration {
        self.limit.length()
    }

    /// Whether a primary's turn has begun, and the replica has not left that view since.
    pub(crate) fn is_watching(&self) -> bool {
        self.turn.is_some()
    }

    /// For how long the timer of a request has to run from now on, so that it fires when a standstill is complete.
    pub(crate) fn timer_for(&self, key: RequestKey, view_timeout: Duration) -> Duration {
        match &self.turn {
            Some(turn) if turn.timed_out.is_none() && turn.requests.get(key).is_some() => {
                view_timeout.saturating_sub(turn.quiet_for(Duration::ZERO))
            }
            Some(_) | None => view_timeout,
        }
    }

    /// This much time has passed since the last call, in which the replica has stayed at its position.
    pub(crate) fn pass_time(&mut self, elapsed: Duration) {
        let Some(turn) = &mut self.turn else { return };
        if !turn.is_paused(&self.position) {
            turn.now += elapsed;
            turn.late_requests.pass_time(elapsed);
            turn.late_batches.pass_time(elapsed);
        }
        // The primary's service has the same work to do, and its window is as full as this one.
        if self.position.is_executing() || self.position.is_window_full() {
            turn.note_activity();
        }
    }

    /// Takes in what the replica has seen.
    pub(crate) fn observe(&mut self, observation: Observation) {
        match observation {
            Observation::TurnBegan(primary) => self.begin_turn(primary),
            Observation::ViewEntered { inherited } => self.enter_view(inherited),
            Observation::ViewLeft { was_suspected } => self.leave_view(was_suspected),
            Observation::RequestArrived(key) => self.begin_request(key),
            Observation::RequestEnded(key) => self.end_request(key),
            Observation::TimerStarted(key) => self.start_timer(key),
            Observation::RequestTimedOut(key, view_timeout) => self.time_request_out(key, view_timeout),
            Observation::Moved(position) => self.move_to(position),
            Observation::Worked(time) => self.excuse(time),
            Observation::PeerIsAhead => self.note_peer_ahead(),
            Observation::Phase(phase) => self.phase = phase,
            Observation::ViewWanted(by) => self.consider_request_for_view(by),
            Observation::Interval => self.view_requests.pass_interval(),
        }
    }

    fn begin_turn(&mut self, primary: ReplicaId) {
        // A replica can also skip from one view to a later one, which it learns of from a NEW-VIEW message.
        self.end_turn();
        self.turn = Some(Turn::of(primary));
    }

    fn enter_view(&mut self, inherited: Seq) {
        let Some(turn) = &mut self.turn else { return };
        turn.inherited = turn.inherited.min(inherited);
        turn.note_activity();
    }

    fn leave_view(&mut self, was_suspected: bool) {
        // If this replica has seen no fault, others may have ended the view because somebody has asked them to.
        let is_old_enough = self.turn.as_ref().is_some_and(|turn| turn.now >= self.limit.base() / 2);
        if !was_suspected && is_old_enough {
            self.view_requests.count();
        }
        self.end_turn();
    }

    fn end_turn(&mut self) {
        let Some(turn) = self.turn.take() else { return };
        if !turn.has_ordered && turn.overdue(self.limit()).is_some() {
            self.limit.note_exceeded(turn.primary);
        }
    }

    fn begin_request(&mut self, key: RequestKey) {
        let Some(turn) = &mut self.turn else { return };
        turn.requests.begin(key, turn.now);
    }

    fn end_request(&mut self, key: RequestKey) {
        let allowance = self.allowance();
        let Some(turn) = &mut self.turn else { return };
        if turn.timed_out == Some(key) {
            turn.timed_out = None;
        }
        // The oldest wait covers the time of all others, so each moment is judged once.
        let Some(oldest) = turn.requests.end(key) else { return };
        if let Some(allowance) = allowance {
            turn.late_requests.judge(oldest, allowance, turn.now, &self.limit);
        }
    }

    fn start_timer(&mut self, key: RequestKey) {
        let Some(turn) = &mut self.turn else { return };
        turn.requests.note_timer(key, turn.activities);
    }

    fn time_request_out(&mut self, key: RequestKey, view_timeout: Duration) {
        let Some(turn) = &mut self.turn else { return };
        let Some(wait) = turn.requests.get(key) else { return };
        if self.position.is_executing() || self.position.is_window_full() {
            return turn.note_activity();
        }
        // The timer itself has measured the time, unless something has happened while it ran.
        let was_quiet_throughout = wait.activities_before_timer == Some(turn.activities);
        if was_quiet_throughout || turn.quiet_for(Duration::ZERO) >= view_timeout {
            turn.timed_out = Some(key);
        }
    }

    fn move_to(&mut self, position: Position) {
        let has_ordered = position.ordered > self.position.ordered;
        self.position = position;
        if has_ordered {
            self.limit.reset();
        }
        let allowance = self.allowance().map(|allowance| allowance.saturating_add(self.terms.round_delay));
        let Some(turn) = &mut self.turn else { return };
        if has_ordered {
            turn.has_ordered = true;
            turn.note_activity();
        }
        // A new view can drop batches that were never committed.
        while let Some(dropped) = turn.batches.last_key().filter(|seq| *seq > position.awaited) {
            turn.batches.end(dropped);
        }
        while let Some((committed, _)) = turn.batches.oldest().filter(|(seq, _)| *seq <= position.ordered) {
            let oldest = turn.batches.end(committed);
            if let Some((oldest, allowance)) = oldest.zip(allowance) {
                turn.late_batches.judge(oldest, allowance, turn.now, &self.limit);
            }
        }
        if position.awaited > position.ordered {
            turn.batches.begin(position.awaited, turn.now);
        }
    }

    fn excuse(&mut self, work: Duration) {
        let Some(turn) = &mut self.turn else { return };
        // The primary's service may be somewhat slower than this one.
        let time = work + work / 2;
        turn.requests.excuse(time);
        turn.batches.excuse(time);
    }

    fn note_peer_ahead(&mut self) {
        // The primary has had batches committed, and this replica has only to catch up.
        let Some(turn) = &mut self.turn else { return };
        turn.note_activity();
    }

    fn consider_request_for_view(&mut self, by: ReplicaId) {
        let Some(turn) = &mut self.turn else { return };
        if turn.wanted_by.is_none() && turn.now >= self.limit.base() && self.view_requests.may_grant() {
            self.view_requests.count();
            turn.wanted_by = Some(by);
        }
    }

    /// How long a wait may take without being late. None if too few replicas answer pings.
    fn allowance(&self) -> Option<Duration> {
        // A phase is a round trip, so each message takes half of one.
        let message = self.phase? / 2;
        Some(message.saturating_mul(self.terms.messages).saturating_add(GRACE))
    }

    /// Forgets all times, for a model checker in whose world any timer can fire at any moment.
    pub(crate) fn forget_time(&mut self) {
        let before = core::mem::replace(self, Self::new(self.terms));
        self.position = before.position;
        let Some(before) = before.turn else { return };
        let mut turn = Turn::of(before.primary);
        for key in before.requests.keys() {
            turn.requests.begin(key, Duration::ZERO);
            turn.requests.note_timer(key, turn.activities);
        }
        turn.timed_out = before.timed_out;
        self.turn = Some(turn);
    }
}

#[cfg(test)]
mod tests;
