//! Primaries that are far slower than backups allow, and try to arrange what the backups measure.
//!
//! Each holds the clients' requests back from its core, ignores what backups forward, and gives no client an answer
//! while it leads. The first lying client is its accomplice, and signs requests that only the primary gets. With f or
//! more: this costs time. The times suit the default parameters. [PRIME-11] [AARDVARK-09]

use super::catalogue::HERE;
use super::pace::{HELD_MAX, SESSION, TIMER};
use crate::description::Description;
use crate::strings::wishes;
use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use core::fmt::Debug;
use core::hash::Hash;
use core::marker::PhantomData;
use core::time::Duration;
use synod_kernel::{Address, ClientId, Effect, Input, Outbox, ReplicaId, Request, RequestId, SessionId};
use synod_protocols::pbft::Replica;
use synod_testkit::adversary::{Adversary, ByzantineReplicas, ClientAdversary, Sent, Turn};
use synod_testkit::chooser::Chooser;

/// The attacks on the pace that need a lying client. Without one, the primary is merely slow.
pub const WITH_ACCOMPLICE: [&str; 2] = [DECOY.name, PAD_BATCHES.name];

const fn description(name: &'static str, tells: &'static str, withstood: &'static str) -> Description {
    Description { name, tells, withstood, breaks: &[], sources: &["PRIME-11"], rows: &["L-37"], protocols: HERE }
}

pub(super) const DILUTE: Description = description(
    "dilute",
    "A primary holds requests back for 120 ms, and relays each to the backups at the moment when it proposes it.",
    "Backups judge only the requests that clients have sent them. The primary is replaced if those are late.",
);

pub(super) const DECOY: Description = description(
    "decoy",
    "A primary holds requests back for 200 ms. Backups always wait for an older request of a lying client, whose \
     session is over before their timers fire.",
    "A wait is judged however it ends, so the primary is replaced.",
);

pub(super) const PAD_BATCHES: Description = description(
    "pad-batches",
    "A primary holds requests back for 90 ms, and fills that time with three large requests of a lying client.",
    "Bytes excuse no delay, so the primary is replaced unless the links explain its pace.",
);

/// The maximum number of requests that the accomplice signs in advance.
const SIGNED_MAX: usize = 4;

/// What a primary does around each delay.
pub(super) trait Excuse: Clone + Debug + Default + Hash + Send + 'static {
    /// How long the primary holds requests back, counted from the first held request.
    const DELAY: Duration;
    /// Requests of the accomplice that the primary relays to the backups when the delay begins, and never proposes.
    const DECOYS: usize = 0;
    /// Requests of the accomplice that the primary proposes when the delay ends.
    const PROPOSED: usize = 0;
    /// The bytes in each request of the accomplice.
    const BYTES: usize = 1;
    /// Whether the primary relays the requests that it has held to the backups when the delay ends.
    const RELAYS: bool = false;
}

/// Relays the held requests to the backups when the delay ends. If backups judged relayed requests, the few that they
/// see in full would be lost among prompt ones.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Dilute;

impl Excuse for Dilute {
    const DELAY: Duration = Duration::from_millis(120);
    const RELAYS: bool = true;
}

/// Backups forget a request whose session is over, so they must not judge only their oldest request. The proposed
/// request ends the session of the decoy, because it opens a newer one.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Decoy;

impl Excuse for Decoy {
    const DELAY: Duration = Duration::from_millis(200);
    const DECOYS: usize = 1;
    const PROPOSED: usize = 1;
}

/// Pads batches with large requests of the accomplice. If bytes excused a delay, they would have to be counted at the
/// speed of the slowest link that a cluster may have.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct PadBatches;

impl Excuse for PadBatches {
    const DELAY: Duration = Duration::from_millis(90);
    const PROPOSED: usize = 3;
    const BYTES: usize = 1_000_000;
}

/// Corrupted primaries with an excuse.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Excused<E> {
    excuse: PhantomData<E>,
    held: Vec<(ReplicaId, Request)>,
    accomplice: Option<ClientId>,
    /// The accomplice's unused requests, each in a newer session than the one before it.
    signed: VecDeque<Request>,
    sessions: u64,
}

impl<E: Excuse> Excused<E> {
    fn take_signed(&mut self, most: usize) -> Vec<Request> {
        self.signed.drain(..most.min(self.signed.len())).collect()
    }
}

impl<E: Excuse> Adversary<Replica> for Excused<E> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let view = byzantine.core(at).view();
        let leads = byzantine.membership().primary(view) == at;
        let mut relayed = Vec::new();
        let mut inputs = Vec::new();
        match input {
            Input::Request { from: Address::Replica(_), .. } if leads => {}
            Input::Request { request, .. } if leads && self.held.len() < HELD_MAX => {
                if self.held.iter().all(|held| held.0 != at) {
                    out.arm(TIMER, E::DELAY);
                    relayed = self.take_signed(E::DECOYS);
                }
                self.held.push((at, request));
            }
            Input::Timeout(TIMER) => {
                let held: Vec<Request> = self.held.extract_if(.., |held| held.0 == at).map(|held| held.1).collect();
                if E::RELAYS {
                    relayed.extend_from_slice(&held);
                }
                let requests = self.take_signed(E::PROPOSED).into_iter().chain(held);
                inputs
                    .extend(requests.map(|it| Input::Request { from: Address::Client(it.key().client), request: it }));
            }
            input => inputs.push(input),
        }
        for request in relayed {
            out.append(byzantine.honest().map(|to| Effect::Forward { to, request: request.clone() }));
        }
        for input in inputs {
            let effects = wishes(byzantine, at, input).into_iter();
            out.append(effects.filter(|effect| !leads || !matches!(effect, Effect::Reply { .. })));
        }
    }

    fn take_turn(
        &mut self,
        _: &ByzantineReplicas<Replica>,
        turn: &Turn<'_>,
        clients: &mut dyn ClientAdversary,
        choose: &mut dyn Chooser,
    ) -> Vec<Sent> {
        if E::PROPOSED == 0 || *self.accomplice.get_or_insert(turn.client()) != turn.client() {
            return clients.take_turn(turn, choose);
        }
        let mut sent = Vec::new();
        while self.signed.len() < SIGNED_MAX {
            self.sessions += 1;
            let session = SessionId::new(SESSION.get() + self.sessions);
            let request = turn.sign(session, RequestId::new(1), vec![vec![0; E::BYTES].into()]);
            sent.push(Sent::kept(&request));
            self.signed.push_back(request);
        }
        sent
    }
}
