//! The tasks and effects of release 0.2.0, and what hands them out. The successors explain each variant.
#![allow(missing_docs, reason = "the successors have the documentation")]
#![allow(clippy::result_large_err, reason = "an effect that is given back is as large as one that is converted")]

use crate::digest::Digest;
use crate::gate::{self, LogCommand};
use crate::id::{ClientId, ReplicaId, Seq};
use crate::process::{self as successor, KeyRange, Message, Note, Outbox, Process, Record, Target};
use crate::reply::Reply;
use crate::request::{Batch, Request};
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;

/// Declares the enum of tasks, with both conversions.
macro_rules! tasks {
    ($($variant:ident $({ $($field:ident: $kind:ty),* })?,)*) => {
        #[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Task {
            $($variant $({ $($field: $kind),* })?,)*
        }

        impl From<Task> for successor::Task {
            fn from(task: Task) -> Self {
                match task {
                    $(Task::$variant $({ $($field),* })? => Self::$variant $({ $($field),* })?,)*
                }
            }
        }

        impl Task {
            /// Gives a task back that is new.
            #[allow(unreachable_patterns, reason = "the successor may grow without a change here")]
            fn of(task: successor::Task) -> Result<Self, successor::Task> {
                match task {
                    $(successor::Task::$variant $({ $($field),* })? => Ok(Self::$variant $({ $($field),* })?),)*
                    new => Err(new),
                }
            }
        }
    };
}

tasks! {
    Execute { seq: Seq, batch: Batch },
    Seal { seq: Seq },
    Checkpoint { seq: Seq },
    Recall { request: Request },
    Discard { before: Seq },
    ReadChunk { to: ReplicaId, seq: Seq, range: KeyRange },
    Release { to: ReplicaId },
    BeginTransfer { seq: Seq, root: Digest },
    StoreChunk { from: ReplicaId, seq: Seq, root: Digest, range: KeyRange, chunk: Bytes },
    EndTransfer,
    Install { seq: Seq, root: Digest },
    Rollback { to: Seq },
}

impl Task {
    pub fn is_outward(&self) -> bool {
        successor::Task::from(self.clone()).is_outward()
    }
}

#[derive(Clone, Debug, Hash)]
#[allow(clippy::derived_hash_with_manual_eq, reason = "both go by content alone; only their bounds differ")]
pub enum Effect<P: Process> {
    Persist(Record<P>),
    Compact(Vec<Record<P>>),
    Send { to: Target, message: Message<P> },
    Forward { to: ReplicaId, request: Request },
    Reply { to: ClientId, reply: Reply },
    Arm { timer: P::Timer, after: Duration },
    Disarm(P::Timer),
    Ask(Task),
    Applied(P::Rule),
    Note(Note),
}

impl<P: Process> From<Effect<P>> for successor::Effect<P> {
    fn from(effect: Effect<P>) -> Self {
        match effect {
            Effect::Persist(record) => Self::Persist(record),
            Effect::Compact(records) => Self::Compact(records),
            Effect::Send { to, message } => Self::Send { to, message },
            Effect::Forward { to, request } => Self::Forward { to, request },
            Effect::Reply { to, reply } => Self::Reply { to, reply },
            Effect::Arm { timer, after } => Self::Arm { timer, after },
            Effect::Disarm(timer) => Self::Disarm(timer),
            Effect::Ask(task) => Self::Ask(task.into()),
            Effect::Applied(rule) => Self::Applied(rule),
            Effect::Note(note) => Self::Note(note),
        }
    }
}

impl<P: Process> Effect<P> {
    /// Gives an effect back that is new.
    #[allow(unreachable_patterns, reason = "the successor may grow without a change here")]
    fn of(effect: successor::Effect<P>) -> Result<Self, successor::Effect<P>> {
        Ok(match effect {
            successor::Effect::Persist(record) => Self::Persist(record),
            successor::Effect::Compact(records) => Self::Compact(records),
            successor::Effect::Send { to, message } => Self::Send { to, message },
            successor::Effect::Forward { to, request } => Self::Forward { to, request },
            successor::Effect::Reply { to, reply } => Self::Reply { to, reply },
            successor::Effect::Arm { timer, after } => Self::Arm { timer, after },
            successor::Effect::Disarm(timer) => Self::Disarm(timer),
            successor::Effect::Ask(task) => Self::Ask(Task::of(task).map_err(successor::Effect::Ask)?),
            successor::Effect::Applied(rule) => Self::Applied(rule),
            successor::Effect::Note(note) => Self::Note(note),
            new => return Err(new),
        })
    }

    /// Converts an effect back that was made from a frozen effect.
    fn back(effect: successor::Effect<P>) -> Self {
        Self::of(effect).expect("it was a frozen effect before")
    }

    pub fn cast<Q>(self) -> Effect<Q>
    where
        Q: Process<Vow = P::Vow, Fact = P::Fact, Hint = P::Hint, Timer = P::Timer, Rule = P::Rule>,
    {
        Effect::back(successor::Effect::from(self).cast())
    }
}

impl<P: Process> PartialEq for Effect<P> {
    fn eq(&self, other: &Self) -> bool {
        successor::Effect::from(self.clone()) == successor::Effect::from(other.clone())
    }
}

impl<P: Process> Eq for Effect<P> {}

impl<P: Process> Outbox<P> {
    pub fn ask(&mut self, task: Task) {
        self.assign(task.into());
    }

    pub fn extend(&mut self, effects: impl IntoIterator<Item = Effect<P>>) {
        self.append(effects.into_iter().map(Into::into));
    }

    /// Takes out the effects that release 0.2.0 knows. Newer effects stay in the outbox, for its driver.
    pub fn drain(&mut self) -> Vec<Effect<P>> {
        let effects = self.take().into_iter();
        effects.filter_map(|effect| Effect::of(effect).map_err(|new| self.append([new])).ok()).collect()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admitted<P: Process> {
    Now(Effect<P>),
    Log(LogCommand),
    Held,
    Elided,
}

#[derive(Clone, Debug)]
pub struct Gate<P: Process>(gate::Gate<P>);

impl<P: Process> Gate<P> {
    pub fn new(records: &[Record<P>]) -> Self {
        Self(gate::Gate::new(records))
    }

    pub fn admit(&mut self, effect: Effect<P>) -> Admitted<P> {
        match self.0.admit(effect.into()) {
            gate::Admitted::Now(effect) => Admitted::Now(Effect::back(effect)),
            gate::Admitted::Log(command) => Admitted::Log(command),
            gate::Admitted::Held => Admitted::Held,
            gate::Admitted::Elided => Admitted::Elided,
        }
    }

    pub fn durable(&mut self, position: u64) {
        self.0.durable(position);
    }

    pub fn release(&mut self) -> Option<Effect<P>> {
        self.0.release().map(Effect::back)
    }

    pub fn release_with_position(&mut self) -> Option<(u64, Effect<P>)> {
        self.0.release_with_position().map(|(position, effect)| (position, Effect::back(effect)))
    }

    pub fn commanded(&self) -> u64 {
        self.0.commanded()
    }

    pub fn position(&self) -> u64 {
        self.0.position()
    }

    pub fn held(&self) -> usize {
        self.0.held()
    }
}
