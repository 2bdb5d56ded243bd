//! A liar uses up the allowances that the protocol of a correct replica keeps: those of inquiries and of requests.
//!
//! That takes more bytes than a run can order. So the flood goes to a copy of the replica as it is in the run, whose
//! service refuses each request as an old one. Such a request costs its allowance, and leaves at once. The numbers are
//! those of docs/auditing/bounds.md.

use crate::checker::{Rule, Verdict, Violation, ensure};
use crate::dice::Dice;
use bytes::Bytes;
use synod_kernel::allowance::Rationed;
use synod_kernel::descriptor::Cluster;
use synod_kernel::signature::Author;
use synod_kernel::{Address, ClientId, Completion, Effect, Executed, ExecutionOutcome, Input, Message, Outbox};
use synod_kernel::{Process, Recalled, ReplicaId, Request, RequestId, Seq, SessionId, Task, View};
use synod_protocols::pbft::{Hint, Inquiry, Replica, Timer};
use synod_testkit::symbolic::Referee;

/// What the client of a replica may send at once, and in each further second.
const BURST: Amount = Amount { requests: 1 << 14, bytes: 8 << 20 };
const RATE: Amount = Amount { requests: 25, bytes: 64 << 10 };
/// A run uses less than this part of a burst before a flood.
const USED_PART: u64 = 4;
/// How many inquiries are answered at once: each counts as at least 4 KiB of 8 MiB, and the last may exceed them.
const INQUIRIES_MAX: usize = (2 << 10) + 1;
/// The bytes of an operation, so that either the bytes or the requests run out first. Short ones take much longer.
const OPERATION_BYTES: [usize; 6] = [8, 20_000, 20_000, 30_000, 30_000, 30_000];
/// No other request of a run has this session.
const SESSION: SessionId = SessionId::new(1 << 40);

#[derive(Clone, Copy)]
struct Amount {
    requests: u64,
    bytes: u64,
}

/// A copy of a correct replica that is in its view, and the liar that floods it.
pub(super) struct Flood<'a> {
    replica: Replica,
    id: ReplicaId,
    liar: ReplicaId,
    cluster: &'a Cluster,
    referee: &'a Referee,
    /// The liar's own client, and the one operation of all its requests.
    client: ClientId,
    operation: Bytes,
    sent: u64,
    /// Whether the copy waits for answers of the real service, which it never gets. Then no request leaves it.
    is_stuck: bool,
}

impl<'a> Flood<'a> {
    /// None if the epoch has no clients of replicas, or a request of the liar's client takes up room already.
    pub(super) fn new(
        replica: &Replica,
        [id, liar]: [ReplicaId; 2],
        cluster: &'a Cluster,
        referee: &'a Referee,
        dice: &mut Dice,
    ) -> Option<Self> {
        let client = *cluster.contents().replica_clients().get(liar.index())?;
        if !replica.status().is_in_view() || replica.waiting().iter().any(|key| key.client == client) {
            return None;
        }
        let operation = vec![0; dice.pick(&OPERATION_BYTES)].into();
        Some(Self { replica: replica.clone(), id, liar, cluster, referee, client, operation, sent: 0, is_stuck: false })
    }

    /// The replica stops answering, and tells its operator so.
    pub(super) fn inquire(&mut self) -> Verdict {
        let ask = Hint::Inquiry(Inquiry::Ask { nonce: 0, view: self.replica.status().view, wanted: View::default() });
        let is_answer = |effect: &Effect<Replica>| {
            matches!(effect, Effect::Send { message: Message::Hint(Hint::Inquiry(Inquiry::Tell { .. })), .. })
        };
        for _ in 0..=INQUIRIES_MAX {
            let effects = self.step(Input::Deliver { from: self.liar, message: Message::Hint(ask.clone()) });
            if !effects.iter().any(is_answer) {
                ensure!(self.tells(Rationed::Inquiries), SelfReports, "it drops inquiries, and no operator is told");
                return Ok(());
            }
        }
        Err((Rule::Allowances, format!("replica {} answers inquiries without end", self.id)))
    }

    /// Sends requests on each path to the replica. Returns what has happened.
    pub(super) fn send_requests(&mut self, dice: &mut Dice) -> Result<&'static str, Violation> {
        let membership = self.cluster.scope().membership;
        if membership.primary(self.replica.status().view) == self.id {
            // What one backup forwards must take nothing from what another one waits for.
            let other = membership.replicas().find(|it| ![self.id, self.liar].contains(it));
            for backup in [self.liar].into_iter().chain(other) {
                self.use_up_burst(Address::Replica(backup), 2)?;
            }
            return Ok("floods of forwarded requests");
        }
        let is_taken = self.is_taken(Address::Replica(self.liar));
        ensure!(!is_taken, Allowances, "backup {} takes a request of a replica's client from a replica", self.id);
        self.use_up_burst(Address::Client(self.client), 1)?;
        // Short requests use their allowance up exactly, which leaves nothing to wait for.
        let has_debt = !self.is_stuck && self.requests_within(BURST) < BURST.requests;
        let is_told = self.tells(Rationed::Requests);
        ensure!(!has_debt || is_told, SelfReports, "backup {} drops requests, and no operator is told", self.id);
        self.use_up_rate(dice.between(1, 20))?;
        Ok("floods of a replica's own client")
    }

    /// The replica takes so many bursts from one sender, less what the run has used.
    fn use_up_burst(&mut self, from: Address, bursts: u64) -> Verdict {
        let due = self.requests_within(Amount { requests: bursts * BURST.requests, bytes: bursts * BURST.bytes });
        let taken = self.count_taken(from, due + 1);
        let is_right = self.is_stuck || (due - due / USED_PART..=due + 1).contains(&taken);
        ensure!(is_right, Allowances, "replica {} takes {taken} requests from {from:?} at once, not {due}", self.id);
        Ok(())
    }

    /// The burst is used up. After so many seconds, the replica takes what they have paid back.
    fn use_up_rate(&mut self, seconds: u64) -> Verdict {
        let intervals = seconds * 1000 / u64::from(self.cluster.contents().parameters.status_interval_ms);
        for _ in 0..intervals {
            self.step(Input::Timeout(Timer::Status));
        }
        let due = self.requests_within(Amount { requests: seconds * RATE.requests, bytes: seconds * RATE.bytes });
        let taken = self.count_taken(Address::Client(self.client), due + 1);
        let is_right = self.is_stuck || taken.abs_diff(due) <= 1;
        ensure!(is_right, Allowances, "replica {} takes {taken} requests after {seconds} s, not {due}", self.id);
        Ok(())
    }

    /// How many requests of this flood fit into an amount.
    fn requests_within(&mut self, amount: Amount) -> u64 {
        amount.requests.min(amount.bytes / self.next_request().size() as u64)
    }

    /// How many requests the replica takes before it drops one. The count ends just beyond `most`.
    fn count_taken(&mut self, from: Address, most: u64) -> u64 {
        let mut taken = 0;
        while taken <= most && self.is_taken(from) {
            taken += 1;
        }
        taken
    }

    /// Sends one request, and has the service refuse it if the replica takes it.
    fn is_taken(&mut self, from: Address) -> bool {
        let request = self.next_request();
        let key = request.key();
        let effects = self.step(Input::Request { from, request: request.clone() });
        let is_taken = self.replica.waiting().contains(&key);
        let asks_service = effects.iter().any(|effect| matches!(effect, Effect::Ask(Task::Recall { .. })));
        self.is_stuck |= is_taken && !asks_service;
        if asks_service {
            let fate = ExecutionOutcome::Refused;
            let refusal = Executed { request: key, fate, seq: Seq::default(), result: Bytes::new(), floor: key.id };
            self.step(Input::Done(Completion::Recalled { request, outcome: Recalled::Over(refusal) }));
        }
        is_taken
    }

    fn next_request(&mut self) -> Request {
        self.sent += 1;
        let signer = self.referee.signer(Author::Client(self.client));
        let operations = vec![self.operation.clone()];
        let request =
            Request::sign(SESSION, RequestId::new(self.sent), operations, &self.cluster.scope().domain, &signer);
        request.expect("the operation is short enough")
    }

    /// Whether the replica tells its operator that the liar has used up this allowance.
    fn tells(&self, what: Rationed) -> bool {
        self.replica.used_up().iter().any(|it| it.peer == self.liar && it.what == what)
    }

    fn step(&mut self, input: Input<Replica>) -> Vec<Effect<Replica>> {
        let mut outbox = Outbox::default();
        self.replica.step(input, &mut outbox);
        outbox.take().into_iter().collect()
    }
}
