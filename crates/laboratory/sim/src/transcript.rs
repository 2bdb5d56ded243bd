//! The last events of a run, and a fingerprint of all of them.
//!
//! Events are kept as values and turned into text only when somebody reads them, so that a run without violations does
//! not pay for text. The number of events kept is bounded; the fingerprint covers the whole run and decides whether two
//! runs were the same.

mod meaning;
mod narrator;
mod recorder;
mod recording;
mod tell;

pub use meaning::{Meaning, Needs, Phase, Stage, Vote};
pub use narrator::{BROKEN, Detail, Narrator};
pub use recorder::{Recorder, first_name};
pub use recording::{Act, Arrow, Broken, Recording, Said, Standing, Step};
pub use tell::in_words;
pub(crate) use tell::{applied, terse};

use std::collections::VecDeque;
use std::fmt::{self, Write as _};
use std::hash::{Hash, Hasher};
use std::sync::Arc;
use synod_kernel::process::{Completion, ExecutionOutcome, Message, Process, Target};
use synod_kernel::{Address, Digest, ReplicaId, Request, Seq};

/// How many events are kept by default.
pub const EVENTS: usize = 1_000;

/// Something that happened at one replica or client.
#[derive(Clone, Debug)]
pub enum Event<P: Process> {
    /// A replica sends a message.
    Sent(Target, Arc<Message<P>>),
    /// A message arrives.
    Received(ReplicaId, Arc<Message<P>>),
    /// A request arrives.
    Asked(Address, Request),
    /// A client sends a request.
    Submitted(ReplicaId, Request),
    /// A client learns the outcome of the submission with this number.
    Learned(u64, String),
    /// A timer fires.
    Fired(P::Timer),
    /// The service finished a task.
    Done(Completion),
    /// This many log commands, counted since the replica started, are durable.
    Synced(u64),
    /// The log was compacted to this many records.
    Compacted(usize),
    /// The replica crashed.
    Crashed(&'static str),
    /// The replica started from this many records, with the state after this batch.
    Started(usize, Seq, Digest),
    /// A message that was just sent is lost.
    Lost(Route, &'static str),
    /// Something that the world did, such as a fault.
    World(&'static str, String),
}

/// Where an event happened.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Location {
    /// At a replica.
    Replica(ReplicaId),
    /// At the client with this number.
    Client(usize),
    /// At neither a replica nor a client, as when the network loses a message.
    World,
}

impl fmt::Display for Location {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Replica(id) => f.pad(&format!("r{id}")),
            Self::Client(number) => f.pad(&format!("c{number}")),
            Self::World => f.pad("--"),
        }
    }
}

/// The sender and the receiver of a message. All clients together count as one endpoint.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Route {
    /// The sender, unless it is a client.
    pub from: Option<ReplicaId>,
    /// The receiver, unless it is a client.
    pub to: Option<ReplicaId>,
}

impl fmt::Display for Route {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.from, self.to) {
            (Some(from), Some(to)) => write!(f, "r{from} to r{to}"),
            (Some(from), None) => write!(f, "r{from} to the clients"),
            (None, Some(to)) => write!(f, "the clients to r{to}"),
            (None, None) => write!(f, "the clients to the clients"),
        }
    }
}

/// An event with its time and location.
#[derive(Clone, Debug)]
pub struct Entry<P: Process> {
    /// When, in microseconds.
    pub at: u64,
    /// Where.
    pub location: Location,
    /// What.
    pub event: Event<P>,
    /// The protocol's rules that were applied because of it.
    pub rules: Vec<P::Rule>,
}

/// The last events, and the fingerprint of all.
#[derive(Clone, Debug)]
pub struct Transcript<P: Process> {
    entries: VecDeque<Entry<P>>,
    /// How many events are kept, at most.
    kept: usize,
    /// How many events there were in all.
    total: u64,
    hash: Fingerprint,
}

impl<P: Process> Default for Transcript<P> {
    fn default() -> Self {
        Self { entries: VecDeque::new(), kept: EVENTS, total: 0, hash: Fingerprint::default() }
    }
}

impl<P: Process> Transcript<P> {
    /// Sets how many events are kept from now on.
    pub(crate) fn keep(&mut self, events: usize) {
        self.kept = events;
    }

    /// Records an event.
    pub fn note(&mut self, at: u64, location: Location, event: Event<P>) {
        (at, location).hash(&mut self.hash);
        event.fingerprint(&mut self.hash);
        self.total += 1;
        if self.entries.len() >= self.kept {
            self.entries.pop_front();
        }
        self.entries.push_back(Entry { at, location, event, rules: Vec::new() });
    }

    /// Records that a rule was applied because of the last event.
    pub fn applied(&mut self, rule: P::Rule) {
        rule.hash(&mut self.hash);
        if let Some(last) = self.entries.back_mut() {
            last.rules.push(rule);
        }
    }

    /// The events after the first `count`, as far as they are kept.
    pub fn since(&self, count: u64) -> impl Iterator<Item = &Entry<P>> {
        let forgotten = self.total - self.entries.len() as u64;
        self.entries.iter().skip(usize::try_from(count.saturating_sub(forgotten)).unwrap_or(usize::MAX))
    }

    /// How many events were recorded, including those no longer kept.
    pub fn total(&self) -> u64 {
        self.total
    }

    /// The fingerprint of everything recorded so far.
    pub fn fingerprint(&self) -> u64 {
        self.hash.finish()
    }
}

impl<P: Process> fmt::Display for Transcript<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for Entry { at, location, event, rules } in &self.entries {
            let mut line = String::new();
            write!(line, "{:>10} {location:<3} {event}", MicrosAsMillis(*at))?;
            if !rules.is_empty() {
                write!(line, "   {rules:?}")?;
            }
            // An event is printed in one line, whatever it contains.
            writeln!(f, "{}", line.replace('\n', " "))?;
        }
        Ok(())
    }
}

/// Microseconds, printed as milliseconds.
struct MicrosAsMillis(u64);

impl fmt::Display for MicrosAsMillis {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&format!("{}.{:03}", self.0 / 1000, self.0 % 1000))
    }
}

impl<P: Process> fmt::Display for Event<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Sent(Target::Others, message) => write!(f, "to *      {}", Content(message)),
            Self::Sent(Target::One(to), message) => write!(f, "to r{to:<6} {}", Content(message)),
            Self::Received(from, message) => write!(f, "from r{from:<4} {}", Content(message)),
            Self::Asked(from, request) => write!(f, "asked     {request:?} by {from}"),
            Self::Submitted(to, request) => write!(f, "to r{to:<6} {request:?}"),
            Self::Learned(number, outcome) => write!(f, "learns    number {number}: {outcome}"),
            Self::Fired(timer) => write!(f, "timer     {timer:?}"),
            Self::Done(Completion::Executed { seq, outcomes }) => {
                write!(f, "done      executed batch {seq}:")?;
                for outcome in outcomes {
                    match outcome.fate {
                        ExecutionOutcome::Executed => write!(f, " {:?}", outcome.request)?,
                        fate => write!(f, " {:?} ({fate:?})", outcome.request)?,
                    }
                }
                Ok(())
            }
            Self::Done(completion) => write!(f, "done      {completion:?}"),
            Self::Synced(position) => write!(f, "synced    up to {position}"),
            Self::Compacted(records) => write!(f, "compacted to {records} records"),
            Self::Crashed(how) => write!(f, "CRASHED   {how}"),
            Self::Started(records, seq, state) => {
                write!(f, "STARTED   from {records} records and state {state} at {seq}")
            }
            Self::Lost(route, why) => write!(f, "LOST      {route}: {why}"),
            Self::World(what, detail) => write!(f, "{what:<9} {detail}"),
        }
    }
}

struct Content<'a, P: Process>(&'a Message<P>);

impl<P: Process> fmt::Display for Content<'_, P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Message::Vow(vow) => write!(f, "{vow:?}"),
            Message::Hint(hint) => write!(f, "{hint:?}"),
        }
    }
}

impl<P: Process> Event<P> {
    /// Adds this event to a fingerprint. Messages are hashed when they are sent, not again when they arrive.
    fn fingerprint(&self, hash: &mut Fingerprint) {
        std::mem::discriminant(self).hash(hash);
        match self {
            Self::Sent(to, message) => (to, message).hash(hash),
            Self::Received(from, _) => from.hash(hash),
            Self::Asked(from, request) => (from, request).hash(hash),
            Self::Submitted(to, request) => (to, request).hash(hash),
            Self::Learned(number, outcome) => (number, outcome).hash(hash),
            Self::Fired(timer) => timer.hash(hash),
            Self::Done(completion) => completion.hash(hash),
            Self::Synced(position) => position.hash(hash),
            Self::Compacted(records) => records.hash(hash),
            Self::Crashed(how) => how.hash(hash),
            Self::Started(records, seq, state) => (records, seq, state).hash(hash),
            Self::Lost(route, why) => (route, why).hash(hash),
            Self::World(what, detail) => (what, detail).hash(hash),
        }
    }
}

/// A 64-bit hash that is the same on every machine and in every version of the standard library. It does not resist
/// deliberate collisions, and need not.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fingerprint(u64);

impl Default for Fingerprint {
    fn default() -> Self {
        Self(0xCBF2_9CE4_8422_2325)
    }
}

impl Fingerprint {
    fn mix(&mut self, word: u64) {
        let mixed = (self.0 ^ word).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        self.0 = (mixed ^ (mixed >> 32)).wrapping_add(0xD6E8_FEB8_6659_FD93).rotate_left(23);
    }
}

impl Hasher for Fingerprint {
    fn finish(&self) -> u64 {
        self.0
    }

    fn write(&mut self, bytes: &[u8]) {
        let (words, rest) = bytes.as_chunks::<8>();
        for word in words {
            self.mix(u64::from_le_bytes(*word));
        }
        let mut last = [0; 8];
        last[..rest.len()].copy_from_slice(rest);
        self.mix(u64::from_le_bytes(last) ^ ((bytes.len() as u64) << 56));
    }

    // The defaults feed native bytes, whose order and number depend on the machine.
    fn write_u8(&mut self, word: u8) {
        self.mix(u64::from(word));
    }

    fn write_u16(&mut self, word: u16) {
        self.mix(u64::from(word));
    }

    fn write_u32(&mut self, word: u32) {
        self.mix(u64::from(word));
    }

    fn write_u64(&mut self, word: u64) {
        self.mix(word);
    }

    fn write_usize(&mut self, word: usize) {
        self.mix(word as u64);
    }

    fn write_isize(&mut self, word: isize) {
        self.mix((word as i64).cast_unsigned());
    }
}

#[cfg(test)]
mod tests;
