//! The replica of PBFT with the vocabulary of release 0.2.0, whose enums programs may match whole (decision 0013).
//!
//! It wraps its successor. A configuration that these programs can make never chooses a mode of PBFT, so nothing is
//! lost when what is new is left out.
#![allow(missing_docs, reason = "the successors have the documentation")]
#![allow(clippy::large_enum_variant, clippy::result_large_err, reason = "the successors have the same sizes")]

use bytes::Bytes;
use std::collections::BTreeSet;
use synod_kernel::process::{KeyRange, Memory, Proof, Shown};
use synod_kernel::{
    Batch, Certificate, Decode, Digest, Effect, Encode, Input, Malformed, Message, Outbox, Process, Reader, Record,
    ReplicaId, RequestKey, Seq, Signed, Status, View, Writer,
};
use synod_protocols::pbft::{
    self as successor, Checkpoint, Commit, Config, Evidence, Inquiry, NewView, Prepare, Progress, Settled, Suspect, Vow,
};

/// Declares an enum with some variants of its successor, and both conversions.
macro_rules! frozen {
    ($name:ident { $($variant:ident $(($value:ident: $inner:ty))? $({ $($field:ident: $kind:ty),* })?,)* }) => {
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $name {
            $($variant $(($inner))? $({ $($field: $kind),* })?,)*
        }

        impl $name {
            #[allow(dead_code, reason = "rules only come out of a replica")]
            fn grown(self) -> successor::$name {
                match self {
                    $(Self::$variant $(($value))? $({ $($field),* })? => {
                        successor::$name::$variant $(($value))? $({ $($field),* })?
                    })*
                }
            }

            fn of(grown: successor::$name) -> Option<Self> {
                match grown {
                    $(successor::$name::$variant $(($value))? $({ $($field),* })? => {
                        Some(Self::$variant $(($value))? $({ $($field),* })?)
                    })*
                    _ => None,
                }
            }
        }
    };
}

/// Encodes and decodes an enum as its successor.
macro_rules! on_the_wire {
    ($($name:ident)*) => {$(
        impl Encode for $name {
            fn encode(&self, writer: &mut Writer) {
                self.clone().grown().encode(writer);
            }
        }

        impl Decode for $name {
            fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
                Self::of(Decode::decode(reader)?).ok_or(Malformed::Inconsistent("it belongs to a mode of PBFT"))
            }
        }
    )*};
}

/// Declares the rules, with their names.
macro_rules! rules {
    ($($name:ident)*) => {
        frozen!(Rule { $($name,)* });

        impl Copy for Rule {}

        impl Rule {
            pub const NAMES: &[&str] = &[$(stringify!($name)),*];

            pub const fn name(&self) -> &'static str {
                Self::NAMES[*self as usize]
            }
        }
    };
}

frozen!(Fact {
    Body(batch: Batch),
    Proposal(vote: Signed<Prepare>),
    Prepared(proof: Certificate<Prepare>),
    Stable(proof: Certificate<Checkpoint>),
    NewView(message: Signed<NewView>),
    Evidence(evidence: Evidence),
    Decided(proof: Certificate<Commit>),
});

frozen!(Hint {
    Progress(progress: Progress),
    Proposal(vote: Signed<Prepare>),
    Fetch(digest: Digest),
    Body(batch: Batch),
    Decided { certificate: Certificate<Commit>, batch: Batch, more: bool },
    Stable(proof: Certificate<Checkpoint>),
    NewView(message: Signed<NewView>),
    Suspect(vote: Signed<Suspect>),
    FetchChunk { seq: Seq, range: KeyRange },
    Chunk { seq: Seq, range: KeyRange, chunk: Option<Bytes> },
    Evidence(evidence: Box<Evidence>),
    Inquiry(inquiry: Inquiry),
});

on_the_wire!(Fact Hint);

rules! {
    AcceptRequest RepeatReply DeferReply IgnoreSettled IgnoreFlood IgnoreDifferentBody Propose AcceptPrePrepare
    Prepared Committed LearnDecision Execute ExecuteNull KeepEarlierVow TakeLatePiece KeepDecision Accuse
    ShowProposal IgnoreOtherView IgnoreOutsideWindow IgnoreRelayed IgnoreNotPrimary IgnoreConflict IgnoreBadBatch
    KeepEarlyVote IgnoreEarlyVote StableCheckpoint Diverged Suspect LeaveView GrantTime AwaitBallot JoinViewChange
    SendNewView EnterView IgnoreOldView StartTransfer LeavePeer DeferHelp FinishTransfer IgnoreStaleTimer
    IgnoreUnwanted
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Timer {
    Request(RequestKey, View),
    NewView(View),
    Status,
    Piece(Seq, ReplicaId),
    Transfer(Seq),
}

impl Timer {
    pub const GATHER: Self = Self::Transfer(Seq::new(0));

    fn grown(self) -> successor::Timer {
        match self {
            Self::Request(key, view) => successor::Timer::Request(key, view),
            Self::NewView(view) => successor::Timer::NewView(view),
            Self::Status => successor::Timer::Status,
            Self::Piece(seq, peer) => successor::Timer::Piece(seq, peer),
            Self::GATHER => successor::Timer::Gather,
            Self::Transfer(seq) => successor::Timer::Transfer(seq),
        }
    }

    fn of(grown: successor::Timer) -> Option<Self> {
        Some(match grown {
            successor::Timer::Request(key, view) => Self::Request(key, view),
            successor::Timer::NewView(view) => Self::NewView(view),
            successor::Timer::Status => Self::Status,
            successor::Timer::Piece(seq, peer) => Self::Piece(seq, peer),
            successor::Timer::Gather => Self::GATHER,
            successor::Timer::Transfer(seq) => Self::Transfer(seq),
            successor::Timer::Round => return None,
        })
    }
}

#[derive(Clone, Debug, Hash)]
pub struct Replica(pub(super) successor::Replica);

impl Replica {
    pub fn new(config: Config) -> Self {
        Self(successor::Replica::new(config))
    }

    pub fn view(&self) -> View {
        self.0.view()
    }

    pub fn evidence(&self) -> impl Iterator<Item = &Evidence> {
        self.0.evidence()
    }

    pub fn forget_time(&mut self) {
        self.0.forget_time();
    }
}

impl Process for Replica {
    type Vow = Vow;
    type Fact = Fact;
    type Hint = Hint;
    type Timer = Timer;
    type Rule = Rule;
    type Settled = Settled;

    fn step(&mut self, input: Input<Self>, out: &mut Outbox<Self>) {
        translating(out, |out| self.0.step(grown_input(input), out));
    }

    fn fill_interval(&mut self, out: &mut Outbox<Self>) {
        translating(out, |out| self.0.fill_interval(out));
    }

    fn hand_over(&mut self, out: &mut Outbox<Self>) -> bool {
        translating(out, |out| self.0.hand_over(out))
    }

    fn status(&self) -> Status {
        self.0.status()
    }

    fn evidence_against(&self, culprit: ReplicaId) -> Option<Vec<u8>> {
        self.0.evidence_against(culprit)
    }

    fn waiting(&self) -> BTreeSet<RequestKey> {
        self.0.waiting()
    }

    fn rule_names() -> Vec<&'static str> {
        Rule::NAMES.to_vec()
    }

    fn frontier(&self) -> Option<Seq> {
        self.0.frontier()
    }

    fn resume(&mut self, memory: Memory, nonce: u64) -> bool {
        self.0.resume(memory, nonce)
    }

    fn has_forgotten(&self) -> bool {
        self.0.has_forgotten()
    }

    fn is_later(hint: &Hint) -> bool {
        successor::Replica::is_later(&hint.clone().grown())
    }

    fn later_kind(hint: &Hint) -> Option<u8> {
        successor::Replica::later_kind(&hint.clone().grown())
    }

    fn settled(&self) -> Settled {
        self.0.settled()
    }

    fn is_needless(message: &Message<Self>, settled: &Settled) -> bool {
        successor::Replica::is_needless(&grown_message(message.clone()), settled)
    }
}

/// The certificates in a message or record.
pub fn proofs(shown: Shown<'_, Replica>) -> Vec<Proof> {
    match shown {
        Shown::Message(message) => successor::proofs(Shown::Message(&grown_message(message.clone()))),
        Shown::Record(record) => successor::proofs(Shown::Record(&grown_record(record.clone()))),
    }
}

/// Has the successor write effects, and passes on all that release 0.2.0 knows.
pub(super) fn translating<T>(out: &mut Outbox<Replica>, write: impl FnOnce(&mut Outbox<successor::Replica>) -> T) -> T {
    let mut grown = Outbox::default();
    let result = write(&mut grown);
    out.append(grown.take().into_iter().filter_map(frozen_effect));
    result
}

pub(super) fn grown_message(message: Message<Replica>) -> Message<successor::Replica> {
    match message {
        Message::Vow(vow) => Message::Vow(vow),
        Message::Hint(hint) => Message::Hint(hint.grown()),
    }
}

pub(super) fn frozen_message(message: Message<successor::Replica>) -> Option<Message<Replica>> {
    match message {
        Message::Vow(vow) => Some(Message::Vow(vow)),
        Message::Hint(hint) => Hint::of(hint).map(Message::Hint),
    }
}

fn grown_record(record: Record<Replica>) -> Record<successor::Replica> {
    match record {
        Record::Vow(vow) => Record::Vow(vow),
        Record::Fact(fact) => Record::Fact(fact.grown()),
    }
}

fn frozen_record(record: Record<successor::Replica>) -> Option<Record<Replica>> {
    match record {
        Record::Vow(vow) => Some(Record::Vow(vow)),
        Record::Fact(fact) => Fact::of(fact).map(Record::Fact),
    }
}

pub(super) fn grown_input(input: Input<Replica>) -> Input<successor::Replica> {
    match input {
        Input::Start { records, executed, state } => {
            Input::Start { records: records.into_iter().map(grown_record).collect(), executed, state }
        }
        Input::Deliver { from, message } => Input::Deliver { from, message: grown_message(message) },
        Input::Request { from, request } => Input::Request { from, request },
        Input::Timeout(timer) => Input::Timeout(timer.grown()),
        Input::Done(completion) => Input::Done(completion),
    }
}

fn frozen_effect(effect: Effect<successor::Replica>) -> Option<Effect<Replica>> {
    Some(match effect {
        Effect::Persist(record) => Effect::Persist(frozen_record(record)?),
        Effect::Compact(records) => Effect::Compact(records.into_iter().filter_map(frozen_record).collect()),
        Effect::Send { to, message } => Effect::Send { to, message: frozen_message(message)? },
        Effect::Forward { to, request } => Effect::Forward { to, request },
        Effect::Reply { to, reply } => Effect::Reply { to, reply },
        Effect::Arm { timer, after } => Effect::Arm { timer: Timer::of(timer)?, after },
        Effect::Disarm(timer) => Effect::Disarm(Timer::of(timer)?),
        Effect::Ask(task) => Effect::Ask(task),
        Effect::Applied(rule) => Effect::Applied(Rule::of(rule)?),
        Effect::Note(note) => Effect::Note(note),
    })
}
