//! PBFT in a small world: honest replicas run the real code, and corrupted ones send whatever they can sign.
//!
//! The following is left out without weakening the result:
//! * Timers that only repeat messages (progress reports, and the answers to them): no message is lost here, and each
//!   may arrive any number of times.
//! * Batches of several requests: to everything but the service, a batch is just a value.
//! * Asking voters for a proposal, which only saves time: see [`Config::without_repair`].
//! * What a replica keeps because of time or message loss: see [`Replica::forget_time`].
//!
//! The following is not covered: checkpoints, garbage collection and state transfer, since the world ends with the
//! first window; what corrupted replicas can do with requests that no client signed; and false progress reports of
//! corrupted replicas, with the answers of honest ones.

use super::SmallWorld;
use crate::words;
use bytes::Bytes;
use std::collections::BTreeSet;
use std::sync::Arc;
use synod_attacks::pbft::Free;
use synod_kernel::descriptor::Parameters;
use synod_kernel::process::{Message, Question, Status};
use synod_kernel::signature::Author;
use synod_kernel::{
    Batch, ClientId, Digest, Domain, Epoch, Membership, ReplicaId, Request, RequestId, Scope, Seq, SessionId, Signer,
    View,
};
use synod_protocols::pbft::{Config, Hint, Replica, Timer};
use synod_sim::explore::Plan;
use synod_testkit::symbolic::Referee;

/// So few that every batch has one request.
const BATCH_BYTES: u32 = 1;

/// Makes the configuration of a replica: it decides which variant of PBFT runs.
type Configure = fn(Scope, Parameters, Arc<dyn Signer>) -> Config;

/// PBFT with a limited number of sequence numbers and views. Clients send one request for each sequence number, and one
/// more is known only to the attacker.
pub struct SmallPbft {
    configure: Configure,
    scope: Scope,
    referee: Referee,
    corrupt: BTreeSet<ReplicaId>,
    requests: Vec<Request>,
    attacker: Free,
    slots: u64,
    last_view: View,
}

impl SmallPbft {
    /// The plan of a world with PBFT.
    pub fn new(world: &SmallWorld) -> Self {
        Self::of(world, Config::of)
    }

    /// The same for a variant of PBFT.
    pub(super) fn of(world: &SmallWorld, configure: Configure) -> Self {
        let membership = world.membership;
        let slots = u64::from(world.slots);
        let domain = Domain { cluster: Digest::of("explored", b"small world"), epoch: Epoch::new(0) };
        let client = ClientId::new([7; 32]);
        let referee = Referee::new(1, membership, [client]);
        let request = |id| {
            let signer = referee.signer(Author::Client(client));
            Request::sign(SessionId::new(1), RequestId::new(id), vec![Bytes::from_static(b"x")], &domain, &signer)
                .expect("one short operation is within every bound")
        };
        let all: Vec<Request> = (1..=slots + 1).map(request).collect();
        let key = |&id: &ReplicaId| {
            let signer: Arc<dyn Signer> = Arc::new(referee.signer(Author::Replica(id)));
            (id, signer)
        };
        let last_view = View::new(u64::from(world.views) - 1);
        let attacker = Free {
            domain,
            membership,
            signers: world.liars.iter().map(key).collect(),
            batches: all.iter().map(|request| Batch::new(vec![request.clone()])).collect(),
            places: (1..=slots).map(Seq::new).collect(),
            last_view,
        };
        let scope = Scope { domain, membership, window: slots };
        let requests = all[..usize::from(world.slots)].to_vec();
        Self { configure, scope, referee, corrupt: world.liars.clone(), requests, attacker, slots, last_view }
    }
}

impl Plan for SmallPbft {
    type Process = Replica;

    fn membership(&self) -> Membership {
        self.scope.membership
    }

    fn corrupt(&self) -> BTreeSet<ReplicaId> {
        self.corrupt.clone()
    }

    fn process(&self, id: ReplicaId) -> Replica {
        let parameters = Parameters {
            checkpoint_interval: self.slots,
            window: self.slots,
            pipeline: self.slots,
            batch_bytes: BATCH_BYTES,
            ..Parameters::default()
        };
        let signer = Arc::new(self.referee.signer(Author::Replica(id)));
        Replica::new((self.configure)(self.scope, parameters, signer).without_repair())
    }

    fn normalize(&self, process: &mut Replica) {
        process.forget_time();
    }

    fn requests(&self) -> Vec<Request> {
        self.requests.clone()
    }

    fn carries(&self, message: &Message<Replica>) -> bool {
        !matches!(message, Message::Hint(Hint::Progress(_) | Hint::Evidence(_)))
    }

    fn may_fire(&self, timer: Timer) -> bool {
        matches!(timer, Timer::Request(..) | Timer::NewView(_))
    }

    fn is_within(&self, status: &Status) -> bool {
        status.view <= self.last_view
    }

    fn lies(
        &self,
        heard: &mut dyn Iterator<Item = (ReplicaId, &Message<Replica>)>,
        say: &mut dyn FnMut(ReplicaId, Message<Replica>),
    ) {
        self.attacker.speak(heard.map(|(_, message)| message), say);
    }

    fn describe(&self, message: &Message<Replica>) -> String {
        words::pbft::message(message)
    }

    fn describe_timer(&self, timer: Timer) -> String {
        words::pbft::timer(timer)
    }

    fn describe_question(&self, question: Question) -> String {
        words::pbft::question(question)
    }

    fn names(&self) -> Vec<(String, String)> {
        let batches = self.attacker.batches.iter().zip('A'..).map(|(batch, name)| (batch.digest(), name.to_string()));
        let digests = batches.chain([(Batch::null().digest(), "null".to_owned())]);
        let names = digests.map(|(digest, name)| (digest.to_string(), name));
        let requests = self.requests.iter().zip('a'..);
        let requests = requests.map(|(request, name)| (format!("{:?}", request.key()), format!("request {name}")));
        names.chain(requests).collect()
    }
}
