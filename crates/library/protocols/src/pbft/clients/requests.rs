//! What becomes of a client's request, from its arrival to its outcome. [PBFT-OSDI99 §4.1]
//!
//! A backup waits for each request until that (client, session, id) is executed, superseded or refused, whatever body
//! was executed under it. A postponement does not end the wait, because a primary could bring one about again and
//! again. A request that the service has executed before, or will never execute any more, is answered and dropped.
//!
//! A primary does not order such a request if somebody other than its client sends it, so that others cannot use up a
//! client's turns. A backup forwards a request once its service has said that it does not know the request. It then
//! reminds the primary ever more rarely, whether the client repeats the request or not.

use super::timeout::RequestTimer;
use crate::clients::{Arrival, Asked, Backlog, Load, Path, Purpose, Stage};
use crate::pbft::config::Config;
use crate::pbft::normal::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::view_change::monitor::Observation;
use alloc::collections::BTreeSet;
use core::time::Duration;
use synod_kernel::{Address, AnswerKind, Batch, ClientId, Executed, Recalled, Request, RequestKey};

/// The requests that wait.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Requests {
    pub(super) backlog: Backlog<RequestTimer>,
    /// Of what waits, the request of which the primary was reminded last. The others come first next time.
    pub(super) reminded: Option<RequestKey>,
}

impl Requests {
    /// Creates the initial state, in which no request has arrived.
    pub(crate) fn new(config: &Config) -> Self {
        let capacity = if config.byte_bounds().is_some() { Load::BOUNDED } else { Load::USUAL };
        Self { backlog: Backlog::within(capacity, config.replica_clients()), ..Self::default() }
    }

    /// How long the client of a replica has to wait for its allowances.
    pub(crate) fn wait_of_replica_client(&self, client: ClientId) -> Duration {
        self.backlog.wait_of_replica_client(client)
    }

    /// The allowances of the replicas' own clients are whole again.
    pub(crate) fn forget_spent(&mut self) {
        self.backlog.pass_time(Duration::MAX);
    }

    /// How many requests wait.
    pub(crate) fn waiting(&self) -> usize {
        self.backlog.count()
    }

    /// The keys of the requests that wait.
    pub(crate) fn keys(&self) -> BTreeSet<RequestKey> {
        self.backlog.keys()
    }

    /// Whether the client of a request has sent it to this replica itself.
    pub(crate) fn asked(&self, key: &RequestKey) -> Asked {
        self.backlog.asked(key)
    }

    /// How many requests the primary has yet to propose, and their bytes.
    pub(crate) fn queued(&self) -> (usize, usize) {
        self.backlog.queued()
    }

    /// How many requests the next batch has, and their bytes, at most.
    pub(crate) fn next_size(&self, bytes_max: usize) -> (usize, usize) {
        self.backlog.next_size(bytes_max)
    }

    /// Whether enough waits for a large batch.
    pub(crate) fn has_large_batch(&self, bytes_max: usize) -> bool {
        self.backlog.has_large_batch(bytes_max)
    }

    /// These requests were offered. Their clients may ask for more before they are committed.
    pub(crate) fn release(&mut self, batch: &Batch) {
        for request in batch.requests() {
            self.backlog.release(&request.key());
        }
    }

    /// Takes the next requests to propose; none if nothing waits.
    pub(crate) fn next_batch(&mut self, requests_max: usize, bytes_max: usize) -> Option<Batch> {
        self.backlog.next_batch(requests_max, bytes_max)
    }
}

impl Replica {
    /// A client's request, from the client or forwarded by a backup.
    pub(crate) fn on_request(&mut self, from: Address, request: Request, out: &mut Out) {
        let key = request.key();
        let asked = if from == Address::Client(key.client) { Asked::Here } else { Asked::Elsewhere };
        // A request whose answer is remembered stays out of the backlog, or it would take up room and be ordered again.
        let was_answered = self.answers.answer_again(&request, asked, self.view.number(), &self.config, out);
        if was_answered {
            return;
        }
        let path = match from {
            Address::Client(_) if asked == Asked::Here => Path::Sent,
            // Otherwise a faulty client could fill another client's room with that client's old requests.
            Address::Client(_) => Path::Relayed,
            // The primary has separate room for each backup, so that clients cannot crowd out what backups wait for.
            Address::Replica(backup) if self.is_active_primary() => Path::Forwarded(backup),
            Address::Replica(_) => Path::Relayed,
        };
        // A client that sends its request to the primary once is content with the early answers that it asks for.
        let is_early = self.config.speculates() && request.asks_for() != AnswerKind::Signed && self.is_active_primary();
        let stage_before = self.requests.backlog.stage(&key);
        let noted = if is_early && stage_before.is_none() { Asked::Elsewhere } else { asked };
        let arrival = self.requests.backlog.admit(&request, path, noted, out);
        if arrival == Arrival::Refused {
            if stage_before.is_some() && self.requests.backlog.stage(&key).is_none() {
                // It has displaced a postponed request with the same key, and has then found no room itself.
                self.monitor.observe(Observation::RequestEnded(key));
            }
            return;
        }
        self.observe_request(key);
        if let Path::Forwarded(backup) = path {
            // Among f+1 backups a correct one has asked its service whether the request is new. So the primary need not
            // ask its own, where the question may wait behind many costly batches.
            let forwarders = self.requests.backlog.note_forwarded(&key, backup);
            if forwarders >= self.config.membership().weak() {
                self.enqueue(key, out);
            }
        }
        // A client that repeats an offered request lacks an early answer, and now waits for the commit.
        let is_repeated_offer = is_early && stage_before == Some(Stage::Proposed);
        if is_repeated_offer || matches!(path, Path::Forwarded(_)) {
            self.hurry_request(key, out);
        }
        if asked == Asked::Here && self.is_active_primary() && !key.is_inquiry() {
            // The service is not asked first, because an old request uses up only the turns of its own client. An
            // inquiry needs no batch, so the primary answers it from its service as a backup does.
            self.enqueue(key, out);
            return;
        }
        // The request may have been executed before, so the service is asked before the request is queued or forwarded.
        if self.requests.backlog.stage(&key) == Some(Stage::Idle) {
            self.requests.backlog.enter(&key, Stage::Recalling);
            self.requests.backlog.recall(key, Purpose::Arrival, out);
        }
    }

    /// The primary puts a request into its queue, and proposes if it is time to.
    fn enqueue(&mut self, key: RequestKey, out: &mut Out) {
        self.requests.backlog.enqueue(key);
        self.gathering.note_queued(key);
        self.propose(out);
    }

    /// A client or a backup waits for this request, so the primary waits neither for other clients nor for a timer.
    fn hurry_request(&mut self, key: RequestKey, out: &mut Out) {
        match self.requests.backlog.stage(&key) {
            Some(Stage::Proposed) => self.hurry_round(out),
            Some(Stage::Queued(_)) => {
                self.gathering.stop_waiting();
                // The request is in no batch yet, so it is the round of the next offer that must not be put off.
                self.rounds.want_next();
                self.propose(out);
            }
            Some(Stage::Idle | Stage::Recalling | Stage::Waiting(_) | Stage::Postponed(_)) | None => {}
        }
    }

    /// The service said what became of a request.
    pub(crate) fn on_recalled(&mut self, request: &Request, outcome: Recalled, out: &mut Out) {
        let key = request.key();
        // The request may have completed while the service was being asked.
        let Some(answered) = self.requests.backlog.note_recalled(request, out) else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        let Some(stage) = self.requests.backlog.stage(&key) else {
            out.applied(Rule::IgnoreUnwanted);
            return;
        };
        match outcome {
            Recalled::Executed(outcome) | Recalled::Over(outcome) => {
                // This is read first, because the backlog forgets a request when it is completed.
                let asked = self.requests.backlog.asked(&key);
                self.complete_request(&outcome, out);
                match asked {
                    Asked::Here => {
                        self.answers.answer_recalled(request, outcome, self.view.number(), &self.config, out);
                    }
                    // Anybody can relay an old request, which must not use up its client's share of repeated answers.
                    Asked::Elsewhere => out.applied(Rule::IgnoreSettled),
                }
            }
            Recalled::Unknown => match stage {
                // An answer to a question from before the timeout confirms nothing.
                Stage::Waiting(RequestTimer::Confirming(question)) if question <= answered => {
                    self.on_timeout_confirmed(key, out);
                }
                Stage::Idle | Stage::Recalling => self.seek_execution(request, out),
                Stage::Queued(_) | Stage::Proposed => self.hurry_request(key, out),
                Stage::Waiting(_) | Stage::Postponed(_) => {}
            },
        }
    }

    /// Does what it takes in this view to have a request executed that was not executed before.
    fn seek_execution(&mut self, request: &Request, out: &mut Out) {
        let key = request.key();
        if !self.is_active() {
            // Between views there is no primary to wait for. `resume_requests` takes the request up in the next view.
            self.requests.backlog.enter(&key, Stage::Idle);
        } else if self.config.is_primary(self.view()) {
            self.enqueue(key, out);
            self.hurry_request(key, out);
        } else {
            // The primary must get it before a timer runs against it.
            out.forward(self.config.primary(self.view()), request.clone());
            self.start_timer(key, out);
        }
    }

    /// A request was in a batch that is committed and executed.
    pub(crate) fn note_outcome(&mut self, outcome: &Executed, out: &mut Out) {
        let is_postponed = self.requests.backlog.postpone(outcome);
        if is_postponed {
            // The client has the next move. The wait goes on, so the request keeps its age when it comes again.
            self.monitor.observe(Observation::RequestPostponed(outcome.request));
            out.disarm(Timer::Request(outcome.request, self.view()));
            return;
        }
        self.complete_request(outcome, out);
    }

    /// Forgets the requests that this outcome settles, and stops their timers.
    fn complete_request(&mut self, outcome: &Executed, out: &mut Out) {
        self.requests.backlog.complete(outcome, |key| {
            out.disarm(Timer::Request(key, self.view.number()));
            self.monitor.observe(Observation::RequestEnded(key));
        });
    }

    /// A status interval has passed: forgets the requests that their clients had to repeat, and have not repeated.
    pub(crate) fn drop_abandoned_requests(&mut self) {
        self.requests.backlog.pass_time(self.config.status_interval());
        for key in self.requests.backlog.drop_abandoned(self.config.repetition_intervals()) {
            self.monitor.observe(Observation::RequestEnded(key));
        }
    }

    /// Stops the timers of all requests and empties the primary's queue, as is due when a view is left.
    pub(crate) fn stop_request_timers(&mut self, out: &mut Out) {
        for (key, stage) in self.requests.backlog.stages() {
            if stage == Stage::Waiting(RequestTimer::Running) {
                out.disarm(Timer::Request(key, self.view()));
            }
        }
        self.requests.backlog.restart();
    }

    /// A view was entered. The primary proposes the requests that wait. A backup forwards them, and starts their
    /// timers.
    pub(crate) fn resume_requests(&mut self, out: &mut Out) {
        if self.is_active_primary() {
            // The requests in the batches of O are in flight already, and are not proposed a second time.
            let in_flight = self.slots.range(self.execution.executed().next()..).map(|(_, slot)| slot);
            let batches = in_flight.filter_map(Slot::proposed).filter_map(|digest| self.batches.stored(digest));
            let proposed: BTreeSet<RequestKey> = batches.flat_map(Batch::requests).map(Request::key).collect();
            self.requests.backlog.enqueue_all(&proposed);
            // Any clients that are still awaited are those of a batch from an earlier view, so nothing waits for them.
            self.gathering.stop_waiting();
            self.propose(out);
            return;
        }
        // The clients may have sent these requests only to the former primary, or the new one may have had no room.
        self.forward_requests(out);
        for key in self.requests.keys() {
            self.start_timer(key, out);
        }
    }

    /// A state was installed that may hold the outcomes of requests that wait here, so the service is asked about them.
    pub(crate) fn recall_waiting(&mut self, out: &mut Out) {
        // No timer may run against the primary for a request that is executed in the new state.
        self.stop_request_timers(out);
        self.requests.backlog.recall_all(out);
    }
}
