//! Primaries that use speculation to be slow. Their clients are answered in time, so no backup has a timer for a
//! request, and some batch commits just before each view timeout, so nothing stalls.
//!
//! With f or more: this costs time. The times are parts of the status interval, and suit its default of 250 ms together
//! with the default view timeout of a second. [AARDVARK-09]

use super::HERE;
use crate::description::Description;
use crate::pbft::forge::sign;
use crate::strings::wishes;
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::{Address, Digest, Effect, Input, Message, Outbox, ReplicaId, Seq, Target, View};
use synod_protocols::pbft::{Hint, Prepare, Replica, Round, Timer, Vow};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const RARE_ROUNDS: Description = Description {
    name: "rare-rounds",
    tells: "A primary holds each batch back for 100 ms, and starts a round only every 900 ms, just before the \
            backups would call that a stall.",
    withstood: "Clients turn to all replicas. Backups time the requests that they forward until these are committed, \
                and replace the primary unless it is prompt with those.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["L-31"],
    protocols: HERE,
};

pub(super) const LATE_COMMITS: Description = Description {
    name: "late-commits",
    tells: "A primary offers batches at once, and has only one of them committed every 900 ms, so that reads and \
            watches fall further and further behind.",
    withstood: "Each accepted batch has a deadline for its commit, whatever else commits meanwhile.",
    breaks: &[],
    sources: &["AARDVARK-09"],
    rows: &["L-32"],
    protocols: HERE,
};

/// The maximum number of messages or batches held back.
const HELD_MAX: usize = 1024;

/// What a primary holds back, each with a timer of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
enum Held {
    Batches,
    Rounds,
}

impl Held {
    /// No checkpoint has the number 0, so the core never sets these timers.
    fn timer(self) -> Timer {
        match self {
            Self::Batches => Timer::Transfer(Seq::new(0)),
            Self::Rounds => Timer::Piece(Seq::new(0), ReplicaId::new(0)),
        }
    }

    fn arm(self, status_interval: Duration, out: &mut Outbox<Replica>) {
        let fifths = if self == Self::Batches { 2 } else { 18 };
        out.arm(self.timer(), status_interval * fifths / 5);
    }

    fn is_due(self, input: &Input<Replica>) -> bool {
        matches!(input, Input::Timeout(timer) if *timer == self.timer())
    }
}

/// Holds batches back a little, and rounds for long.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct RareRounds {
    status_interval: Duration,
    held: Vec<(ReplicaId, Held, Effect<Replica>)>,
}

impl RareRounds {
    fn hold(&mut self, at: ReplicaId, what: Held, effect: Effect<Replica>, out: &mut Outbox<Replica>) {
        if !self.held.iter().any(|(holder, kind, _)| (*holder, *kind) == (at, what)) {
            what.arm(self.status_interval, out);
        }
        if self.held.len() < HELD_MAX { self.held.push((at, what, effect)) } else { out.append([effect]) }
    }

    fn release(&mut self, at: ReplicaId, what: Held, out: &mut Outbox<Replica>) {
        let due = self.held.extract_if(.., |(holder, kind, _)| (*holder, *kind) == (at, what));
        out.append(due.map(|(.., effect)| effect));
    }
}

impl Adversary<Replica> for RareRounds {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if let Some(what) = [Held::Batches, Held::Rounds].into_iter().find(|what| what.is_due(&input)) {
            return self.release(at, what, out);
        }
        // A backup that forwards a request has started a timer for it.
        let gives_in = matches!(input, Input::Request { from: Address::Replica(_), .. });
        for effect in wishes(byzantine, at, input) {
            if let Effect::Arm { timer: Timer::Status, after } = effect {
                self.status_interval = after;
            }
            match &effect {
                Effect::Send {
                    message: Message::Hint(Hint::Offer { .. }) | Message::Vow(Vow::PrePrepare(_)), ..
                } => {
                    self.hold(at, Held::Batches, effect, out);
                }
                Effect::Send { message: Message::Hint(Hint::Round { .. }), .. } => {
                    self.hold(at, Held::Rounds, effect, out);
                }
                _ => out.append([effect]),
            }
        }
        if gives_in {
            self.release(at, Held::Rounds, out);
        }
    }
}

/// Replaces the rounds of its core by rare rounds of one batch.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct LateCommits {
    status_interval: Duration,
    /// The batches that have had no round yet, in the order of their offers.
    offered: Vec<(View, Seq, Digest)>,
}

impl LateCommits {
    fn start_round(&mut self, byzantine: &mut ByzantineReplicas<Replica>, at: ReplicaId, out: &mut Outbox<Replica>) {
        let view = byzantine.core(at).view();
        self.offered.retain(|(offered_in, ..)| *offered_in >= view);
        let is_own = |(offered_in, ..): &(View, Seq, Digest)| byzantine.membership().primary(*offered_in) == at;
        let Some((view, seq, batch)) = self.offered.extract_if(.., |it| is_own(it)).next() else { return };
        let Ok(round) = Round::new(seq, Vec::from([batch])) else { return };
        let vote = sign(byzantine, at, Prepare { view, seq, digest: round.digest() });
        out.hint(Target::Others, Hint::Round { vote, round });
        if self.offered.iter().any(is_own) {
            Held::Rounds.arm(self.status_interval, out);
        }
    }
}

impl Adversary<Replica> for LateCommits {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        if Held::Rounds.is_due(&input) {
            return self.start_round(byzantine, at, out);
        }
        for effect in wishes(byzantine, at, input) {
            match &effect {
                Effect::Arm { timer: Timer::Status, after } => self.status_interval = *after,
                Effect::Send { to: Target::Others, message: Message::Hint(Hint::Offer { view, seq, batch }) } => {
                    if self.offered.iter().all(|(offered_in, ..)| offered_in != view) {
                        Held::Rounds.arm(self.status_interval, out);
                    }
                    self.offered.extend((self.offered.len() < HELD_MAX).then(|| (*view, *seq, batch.digest())));
                }
                // What the core has signed for its own rounds would be evidence.
                Effect::Send { message: Message::Hint(Hint::Round { .. } | Hint::Proposal(_)), .. } => continue,
                _ => {}
            }
            out.append([effect]);
        }
    }
}
