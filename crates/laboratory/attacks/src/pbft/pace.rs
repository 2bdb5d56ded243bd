//! Primaries that know how their pace is judged, and lose as much time as they dare.
//!
//! Each holds requests back from its core, so its batches are those of a correct primary. None gives a client an
//! answer while it leads, which spoils speculation. With f or more: this costs time. The times suit the default
//! parameters. [PRIME-11] [AARDVARK-09]

use super::catalogue::HERE;
use crate::description::Description;
use crate::strings::{keep, wishes};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt::Debug;
use core::hash::Hash;
use core::time::Duration;
use synod_kernel::{
    Address, Effect, Input, Message, Outbox, Process, ReplicaId, Request, RequestId, Seq, SessionId, Target,
};
use synod_protocols::pbft::{Hint, Replica, Timer};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

const fn description(name: &'static str, tells: &'static str, withstood: &'static str) -> Description {
    Description { name, tells, withstood, breaks: &[], sources: &["PRIME-11"], rows: &["L-36"], protocols: HERE }
}

pub(super) const JUST_IN_TIME: Description = description(
    "just-in-time",
    "A primary measures the round trip to the backups, and holds requests back for as long as they allow.",
    "Backups allow only a few round trips and syncs, so the primary costs no more time than that.",
);

pub(super) const STUTTER: Description = description(
    "stutter",
    "A primary takes no request for a tenth of each second, which is less than the backups tolerate.",
    "A primary that is late for more than an eighth of the time is replaced.",
);

pub(super) const SERVE_FORWARDED: Description = description(
    "serve-forwarded",
    "A primary is prompt with the requests that backups forward to it, and holds all others back.",
    "Clients notice that requests are faster if all replicas get them, and send them to all.",
);

pub(super) const BUSY_WORK: Description = description(
    "busy-work",
    "A primary keeps the services busy with the requests of a client whose key it has, and holds all others back \
     for 200 ms.",
    "Only the work of a few batches excuses a delay, so the primary is replaced.",
);

/// The maximum number of requests held back.
pub(super) const HELD_MAX: usize = 4096;
/// No checkpoint has the number 0, so the core never sets this timer.
pub(super) const TIMER: Timer = Timer::Transfer(Seq::new(0));

/// What happens to a primary that holds requests back.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Event {
    /// A request arrives, and none was held back.
    First,
    Timeout,
    /// A peer answers a ping with this number.
    Pong(u64),
}

/// When a primary lets requests through.
pub(super) trait Tactic: Clone + Debug + Default + Hash + Send + 'static {
    /// Whether the primary keeps the services busy while it holds requests back.
    const IS_BUSY: bool = false;

    /// Whether a request from this sender is held back.
    fn holds(&self, _from: Address) -> bool {
        true
    }

    /// Returns whether all requests are let through now. `peers` is the number of peers in a strong quorum.
    fn lets_go(&mut self, event: Event, peers: usize, out: &mut Outbox<Replica>) -> bool;
}

/// Holds requests back for `milliseconds`, counted from the first held request.
fn after(milliseconds: u64, event: Event, out: &mut Outbox<Replica>) -> bool {
    if event == Event::First {
        out.arm(TIMER, Duration::from_millis(milliseconds));
    }
    event == Event::Timeout
}

/// Waits for a round trip to a quorum, and for the time that backups allow besides.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct JustInTime {
    ping: u64,
    pongs: usize,
}

impl Tactic for JustInTime {
    fn lets_go(&mut self, event: Event, peers: usize, out: &mut Outbox<Replica>) -> bool {
        if event == Event::First {
            self.ping += 1;
            self.pongs = 0;
            out.hint(Target::Others, Hint::Ping(self.ping));
            // The ping may be lost.
            out.arm(TIMER, Duration::from_millis(200));
        } else if event == Event::Pong(self.ping) {
            self.pongs += 1;
            if self.pongs == peers {
                out.arm(TIMER, Duration::from_millis(4));
            }
        }
        event == Event::Timeout
    }
}

/// Pauses, and then works for nine times as long.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Stutter {
    is_working: bool,
}

impl Tactic for Stutter {
    fn holds(&self, _: Address) -> bool {
        !self.is_working
    }

    fn lets_go(&mut self, event: Event, _: usize, out: &mut Outbox<Replica>) -> bool {
        self.is_working ^= event == Event::Timeout;
        if event == Event::Timeout && self.is_working {
            out.arm(TIMER, Duration::from_millis(900));
        }
        after(100, event, out)
    }
}

/// Is slow only where no backup sees it.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct ServeForwarded;

impl Tactic for ServeForwarded {
    fn holds(&self, from: Address) -> bool {
        matches!(from, Address::Client(_))
    }

    fn lets_go(&mut self, event: Event, _: usize, out: &mut Outbox<Replica>) -> bool {
        after(200, event, out)
    }
}

/// A tactic that keeps the services busy while the primary holds requests back.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct BusyWork;

impl Tactic for BusyWork {
    const IS_BUSY: bool = true;

    fn lets_go(&mut self, event: Event, _: usize, out: &mut Outbox<Replica>) -> bool {
        after(200, event, out)
    }
}

/// The session of a primary's own requests, far from that of its real client.
pub(super) const SESSION: SessionId = SessionId::new(1 << 63);
/// Operations of real clients that the primary remembers, and repeats in each of its own requests.
const OPERATIONS: usize = 16;

/// Corrupted primaries that follow a tactic.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Dawdle<T> {
    tactics: BTreeMap<ReplicaId, T>,
    held: Vec<(ReplicaId, Address, Request)>,
    seen: Vec<Bytes>,
    signed: u64,
}

impl<T: Tactic> Dawdle<T> {
    /// A new request with the key of the replica's own client, if it has one.
    fn own_request(&mut self, byzantine: &ByzantineReplicas<Replica>, at: ReplicaId) -> Option<Input<Replica>> {
        self.signed += 1;
        let id = RequestId::new(self.signed);
        let signer = byzantine.client(at)?;
        let request = Request::sign(SESSION, id, self.seen.clone(), byzantine.domain(), signer).ok()?;
        Some(Input::Request { from: Address::Client(request.key().client), request })
    }
}

impl<T: Tactic> Adversary<Replica> for Dawdle<T> {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let view = byzantine.core(at).view();
        let leads = byzantine.membership().primary(view) == at;
        let tactic = self.tactics.entry(at).or_default();
        let is_holding = self.held.iter().any(|held| held.0 == at);
        let is_idle = matches!(input, Input::Done(_)) && byzantine.core(at).waiting().len() <= 1;
        let (event, mut inputs) = match input {
            Input::Request { from, request } if leads && tactic.holds(from) && self.held.len() < HELD_MAX => {
                if let Some(operation) = request.operations().next() {
                    keep(&mut self.seen, operation, OPERATIONS, choose);
                }
                self.held.push((at, from, request));
                ((!is_holding).then_some(Event::First), Vec::new())
            }
            Input::Timeout(TIMER) => (Some(Event::Timeout), Vec::new()),
            Input::Deliver { message: Message::Hint(Hint::Pong { ping, .. }), .. } => (Some(Event::Pong(ping)), vec![]),
            input => (None, vec![input]),
        };
        if let Some(event) = event
            && tactic.lets_go(event, byzantine.membership().strong() - 1, out)
        {
            let held = self.held.extract_if(.., |held| held.0 == at);
            inputs.extend(held.map(|(_, from, request)| Input::Request { from, request }));
        } else if T::IS_BUSY && leads && (event == Some(Event::First) || is_holding && is_idle) {
            inputs.extend(self.own_request(byzantine, at));
        }
        for input in inputs {
            let effects = wishes(byzantine, at, input).into_iter();
            out.append(effects.filter(|effect| !leads || !matches!(effect, Effect::Reply { .. })));
        }
    }
}
