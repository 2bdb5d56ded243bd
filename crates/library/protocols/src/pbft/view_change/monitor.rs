//! Decides whether a backup suspects its primary. The monitor takes observations and the time, and knows no replica.
//!
//! One rule carries the promise of progress: **no request and no batch waits longer than the [limit](WaitLimit) in one
//! view.** The other rules only make a backup suspect sooner, or in more cases. So a hole in one of them costs speed,
//! and never the service.
//!
//! | reason | rule |
//! |---|---|
//! | [`Reason::Overdue`] | Something has waited for five view timeouts. |
//! | [`Reason::Standstill`] | Something waits, and [nothing at all has happened](Activity) for one view timeout. |
//! | [`Reason::Slow`] | Waits are [late](Lateness) too often, or one is far too late. |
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

mod activity;
mod lateness;
mod limit;
mod view_requests;
mod waits;

use activity::Activity;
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
    /// n: so many views pass until a primary leads again.
    pub(crate) replicas: u16,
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
    /// Whether its service executes a batch, be it speculatively.
    pub(crate) is_executing: bool,
}

impl Position {
    /// Whether the replica has to finish something before it can expect more of the primary, whose service has the same
    /// work to do and whose window is as full.
    fn is_busy(&self) -> bool {
        self.is_executing || self.is_window_full()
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
    /// The same for a request whose time says nothing about the pace of the primary. It is never called late.
    UntimedRequestArrived(RequestKey),
    /// The service has postponed the request, so its client has to send it again.
    RequestPostponed(RequestKey),
    /// The request was executed or refused, or its client has given it up.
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
    /// The primary is late too often, or was very late once.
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
    /// The last batch of earlier views. None until the view is entered, because all batches are of earlier views then.
    inherited: Option<Seq>,
    /// Whether any batch was ordered in this turn.
    has_ordered: bool,
    /// What the limit applies to. The backlog bounds the requests, and the window bounds the batches.
    requests: Waits<RequestKey>,
    batches: Waits<Seq>,
    /// The state of the other three rules, none of which the limit reads.
    activity: Activity,
    late_requests: Lateness<RequestKey>,
    late_batches: Lateness<Seq>,
    wanted_by: Option<ReplicaId>,
}

impl Turn {
    fn of(primary: ReplicaId, limit: &WaitLimit) -> Self {
        Self {
            primary,
            now: Duration::ZERO,
            inherited: None,
            has_ordered: false,
            requests: Waits::default(),
            batches: Waits::default(),
            activity: Activity::default(),
            late_requests: Lateness::new(limit),
            late_batches: Lateness::new(limit),
            wanted_by: None,
        }
    }

    /// Whether the replica works off batches of earlier views: it executes one, or they fill its window.
    fn is_paused(&self, position: &Position) -> bool {
        let is_inherited = |seq: Seq| self.inherited.is_none_or(|last| seq <= last);
        let executes_one = position.executed < position.ordered && is_inherited(position.executed.next());
        let they_fill_window = position.is_window_full() && is_inherited(position.high);
        executes_one || they_fill_window
    }

    /// What has waited for at least `limit`, if anything has.
    fn overdue(&self, limit: Duration) -> Option<Awaited> {
        if let Some((key, since)) = self.requests.oldest()
            && self.now - since >= limit
        {
            return Some(Awaited::Request(key));
        }
        let (seq, since) = self.batches.oldest()?;
        if self.now - since >= limit { Some(Awaited::Batch(seq)) } else { None }
    }

    /// What has waited through a view timeout without any activity, if anything has.
    fn standstill(&self, view_timeout: Duration) -> Option<Awaited> {
        if let Some(key) = self.activity.timed_out() {
            return Some(Awaited::Request(key));
        }
        let (seq, since) = self.batches.oldest()?;
        // The quiet time before the wait does not count, or the first batch after an idle period would be a standstill.
        let quiet = self.activity.quiet_for(self.now).min(self.now - since);
        if quiet > view_timeout { Some(Awaited::Batch(seq)) } else { None }
    }

    /// Waits for the batches above `ordered` and up to `awaited`. Each wait stands for all batches up to its number.
    fn follow_batches(&mut self, Position { awaited, ordered, .. }: Position, allowance: Option<Duration>) {
        // A new view can drop batches that were never committed. The batches below them keep their age.
        let mut since = self.now;
        while let Some((dropped, dropped_since)) = self.batches.newest()
            && dropped > awaited
        {
            self.batches.end(dropped);
            self.late_batches.end(dropped, None, self.now);
            since = dropped_since;
        }
        // The waits for batches that are committed are over.
        while let Some((committed, _)) = self.batches.oldest()
            && committed <= ordered
        {
            self.batches.end(committed);
            self.late_batches.end(committed, allowance, self.now);
        }
        // Any further batch gets a wait.
        if awaited > ordered {
            self.batches.begin(awaited, since);
            self.late_batches.begin(awaited, self.now);
        }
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
            view_requests: ViewRequests::new(terms.replicas),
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
        // One long wait fills an account at once, and a correct primary must get its whole turn all the same.
        let is_slow = turn.late_requests.is_excessive() || turn.late_batches.is_excessive();
        if is_slow && turn.now >= self.limit.base() {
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
            Some(turn) if turn.activity.timed_out().is_none() && turn.requests.contains(key) => {
                view_timeout.saturating_sub(turn.activity.quiet_for(turn.now))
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
        if self.position.is_busy() {
            turn.activity.note(turn.now);
        }
    }

    /// Takes in what the replica has seen.
    pub(crate) fn observe(&mut self, observation: Observation) {
        let allowance = self.allowance();
        match (observation, &mut self.turn) {
            (Observation::TurnBegan(primary), _) => self.begin_turn(primary),
            (Observation::ViewLeft { was_suspected }, _) => self.leave_view(was_suspected),
            (Observation::Moved(position), _) => self.move_to(position),
            (Observation::Phase(phase), _) => self.phase = phase,
            (Observation::Interval, _) => self.view_requests.pass_interval(),
            // The other observations mean nothing between two turns.
            (_, None) => {}
            (Observation::ViewEntered { inherited }, Some(turn)) => {
                if turn.inherited.is_none() {
                    turn.inherited = Some(inherited);
                }
                turn.activity.note(turn.now);
            }
            (Observation::RequestArrived(key), Some(turn)) => {
                turn.requests.begin(key, turn.now);
                turn.late_requests.begin(key, turn.now);
            }
            (Observation::UntimedRequestArrived(key), Some(turn)) => turn.requests.begin(key, turn.now),
            // The primary has been prompt or late with this attempt. For the limit, the wait goes on.
            (Observation::RequestPostponed(key), Some(turn)) => turn.late_requests.end(key, allowance, turn.now),
            (Observation::RequestEnded(key), Some(turn)) => {
                turn.requests.end(key);
                turn.late_requests.end(key, allowance, turn.now);
                turn.activity.forget(key);
            }
            (Observation::TimerStarted(key), Some(turn)) => {
                // A timer also runs for a relayed request, which does not count against the primary.
                if turn.requests.contains(key) {
                    turn.activity.start_timer(key);
                }
            }
            (Observation::RequestTimedOut(key, view_timeout), Some(turn)) => {
                if self.position.is_busy() {
                    turn.activity.note(turn.now);
                } else if turn.requests.contains(key) {
                    turn.activity.time_out(key, view_timeout, turn.now);
                }
            }
            (Observation::Worked(work), Some(turn)) => {
                turn.late_requests.excuse(work);
                turn.late_batches.excuse(work);
            }
            // The primary has had batches committed, and this replica has only to catch up.
            (Observation::PeerIsAhead, Some(turn)) => turn.activity.note(turn.now),
            (Observation::ViewWanted(by), Some(turn)) => {
                // No view is left on request before it is as old as the limit, so a correct primary gets its turn.
                let is_old_enough = turn.now >= self.limit.base();
                if turn.wanted_by.is_none() && is_old_enough && self.view_requests.may_grant() {
                    self.view_requests.count();
                    turn.wanted_by = Some(by);
                }
            }
        }
    }

    /// The status intervals until this replica will again leave a view because a peer asks it to.
    pub(crate) fn intervals_until_view_on_request(&self) -> u32 {
        self.view_requests.intervals_until_grant()
    }

    fn begin_turn(&mut self, primary: ReplicaId) {
        // A replica can also skip from one view to a later one, which it learns of from a NEW-VIEW message.
        self.end_turn();
        self.turn = Some(Turn::of(primary, &self.limit));
    }

    fn leave_view(&mut self, was_suspected: bool) {
        // If this replica has seen no fault, others may have ended the view because somebody has asked them to. They
        // do that only once their clock shows the limit, and this replica's clock may have started somewhat later.
        let is_old_enough = self.turn.as_ref().is_some_and(|turn| turn.now >= self.limit.base() / 2);
        if !was_suspected && is_old_enough {
            self.view_requests.count();
        }
        self.end_turn();
    }

    fn end_turn(&mut self) {
        let Some(turn) = self.turn.take() else { return };
        // A primary that has had a batch ordered was not short of time, so its delays must not double the limit.
        if !turn.has_ordered && turn.overdue(self.limit()).is_some() {
            self.limit.note_exceeded(turn.primary);
        }
    }

    fn move_to(&mut self, position: Position) {
        let has_ordered = position.ordered > self.position.ordered;
        self.position = position;
        if has_ordered {
            self.limit.reset();
        }
        // A correct primary may put the votes on a batch off, so the wait for a batch gets that time on top.
        let allowance = self.allowance().map(|allowance| allowance.saturating_add(self.terms.round_delay));
        let Some(turn) = &mut self.turn else { return };
        if has_ordered {
            turn.has_ordered = true;
            turn.activity.note(turn.now);
        }
        turn.follow_batches(position, allowance);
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
        let mut turn = Turn::of(before.primary, &self.limit);
        turn.activity = before.activity.without_times();
        for key in before.requests.keys() {
            turn.requests.begin(key, Duration::ZERO);
        }
        self.turn = Some(turn);
    }
}

#[cfg(test)]
mod tests;
