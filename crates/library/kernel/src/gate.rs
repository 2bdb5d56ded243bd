//! Output commit, once for every driver: nothing leaves before everything said earlier is durable (C2).
//!
//! The gate stands between a step's effects and the world. The driver feeds it effects in order, does what comes
//! back, writes the log commands in order, and tells the gate how many of them are durable; group commit falls
//! out of that. The gate does no I/O and knows no protocol.
//!
//! No vow passes unrecorded, whoever wrote the effects: if a vow is to be sent and the log does not hold it, the gate
//! records it first.

use crate::codec::{Encode, Writer};
use crate::digest::Digest;
use crate::process::{Effect, Message, Process, Record, Task};
use alloc::collections::{BTreeSet, VecDeque};
use alloc::vec::Vec;

/// The bytes that are reserved for encoding a record, which is enough for most.
const RECORD_BYTES: usize = 512;

/// What to do with the log. Commands are executed in order; the n-th one is position n.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LogCommand {
    /// Append a record.
    Append(Vec<u8>),
    /// Replace everything by these records, atomically.
    Replace(Vec<Vec<u8>>),
}

/// What became of an effect.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Admitted<P: Process> {
    /// It may happen now.
    Now(Effect<P>),
    /// It is a command to the log, or a vow that waits for this command, which records it.
    Log(LogCommand),
    /// It waits for the log.
    Held,
    /// It says again what the log already holds, so there is nothing to do.
    Elided,
}

/// Holds back what may not leave yet.
#[derive(Clone, Debug)]
pub struct Gate<P: Process> {
    /// Effects with the log position that has to be durable first, in order. Whoever drives the process bounds
    /// this by not stepping it while [`Gate::held`] is beyond its own limit.
    waiting: VecDeque<(u64, Effect<P>)>,
    /// How many of them are installations, and tasks that wait behind one. While there are any, later tasks wait, too:
    /// a batch would be executed on the state that is being replaced, or before the batches ahead of it.
    waiting_tasks: usize,
    /// The bytes of the results in the replies that wait for the log.
    result_bytes: usize,
    /// How many log commands were given out.
    commanded: u64,
    /// How many of them are durable.
    durable: u64,
    /// The vows in the log, so that repeating one costs no record. Reset by compaction, hence bounded by the log.
    recorded: BTreeSet<Digest>,
    /// The vow that was recorded last. It is usually sent next, and need not be encoded and hashed again for that.
    latest: Option<P::Vow>,
}

fn fingerprint(record: &[u8]) -> Digest {
    Digest::of("synod gate v1", record)
}

/// Whether this is a task that later tasks may not overtake. A checkpoint may be overtaken, because the state that it
/// makes durable was sealed before. A task that discards older checkpoints may be overtaken, too.
fn blocks_later_tasks<P: Process>(effect: &Effect<P>) -> bool {
    matches!(effect, Effect::Ask(task) if !matches!(task, Task::Checkpoint { .. } | Task::Discard { .. }))
}

fn result_bytes<P: Process>(effect: &Effect<P>) -> usize {
    if let Effect::Reply { reply, .. } = effect { reply.result().map_or(0, bytes::Bytes::len) } else { 0 }
}

impl<P: Process> Gate<P> {
    /// A gate in front of a log in which these records are durable. What was merely read back is not enough: a
    /// repeated vow is not recorded again, so a driver syncs a recovered log before it makes its gate.
    pub fn new(records: &[Record<P>]) -> Self {
        let vows = records.iter().filter(|record| matches!(record, Record::Vow(_)));
        let recorded = vows.map(|record| fingerprint(&record.to_bytes())).collect();
        let waiting = VecDeque::new();
        Self { waiting, waiting_tasks: 0, result_bytes: 0, commanded: 0, durable: 0, recorded, latest: None }
    }

    /// Takes the next effect of a step.
    pub fn admit(&mut self, effect: Effect<P>) -> Admitted<P> {
        match effect {
            Effect::Persist(record) => self.record(record),
            Effect::Send { message: Message::Vow(ref vow), .. }
                if P::keeps_vows() && self.latest.as_ref() != Some(vow) =>
            {
                // The process may not have written a record for this vow, so the gate does.
                let recorded = self.record(Record::Vow(vow.clone()));
                let sent = self.pass_or_hold(effect);
                // After a new record the message is always held, so the driver needs to hear only of the command.
                if let Admitted::Log(_) = recorded { recorded } else { sent }
            }
            Effect::Compact(records) => {
                self.replace(&records);
                Admitted::Log(LogCommand::Replace(records.iter().map(Encode::to_bytes).collect()))
            }
            // Hints and replies wait, too. They can rest on a vote of the process itself, which a crash could still
            // erase.
            Effect::Send { .. } | Effect::Reply { .. } | Effect::Forward { .. } => self.pass_or_hold(effect),
            // Tasks keep their order (C1), so even a local task waits behind one that blocks later tasks.
            Effect::Ask(ref task) if task.is_outward() || self.waiting_tasks > 0 => self.pass_or_hold(effect),
            Effect::Ask(_) | Effect::Arm { .. } | Effect::Disarm(_) | Effect::Applied(_) | Effect::Note(_) => {
                Admitted::Now(effect)
            }
        }
    }

    /// Takes a compaction like [`Gate::admit`], for a caller that encodes one record after the other while it writes
    /// them. That is the next command to the log. Returns the length of each record.
    pub fn replace(&mut self, records: &[Record<P>]) -> Vec<usize> {
        // A vow that the compaction drops has to be recorded again before it is repeated.
        self.recorded.clear();
        self.latest = None;
        self.commanded += 1;
        let mut lengths = Vec::with_capacity(records.len());
        for record in records {
            let bytes = record.to_bytes();
            if let Record::Vow(_) = record {
                self.recorded.insert(fingerprint(&bytes));
            }
            lengths.push(bytes.len());
        }
        lengths
    }

    /// The command that appends a record, unless it is a vow that the log holds.
    fn record(&mut self, record: Record<P>) -> Admitted<P> {
        let mut writer = Writer::with_room(RECORD_BYTES);
        record.encode(&mut writer);
        let bytes = writer.into_bytes();
        if let Record::Vow(vow) = record {
            self.latest = Some(vow);
            let is_new = self.recorded.insert(fingerprint(&bytes));
            if !is_new {
                return Admitted::Elided;
            }
        }
        self.commanded += 1;
        Admitted::Log(LogCommand::Append(bytes))
    }

    /// Lets an effect happen now if all earlier log commands are durable, and otherwise holds it until they are (C2).
    fn pass_or_hold(&mut self, effect: Effect<P>) -> Admitted<P> {
        // Even with a durable log, an effect must not overtake those that the driver has yet to release.
        if self.waiting.is_empty() && self.durable == self.commanded {
            return Admitted::Now(effect);
        }
        if blocks_later_tasks(&effect) {
            self.waiting_tasks += 1;
        }
        self.result_bytes += result_bytes(&effect);
        // The effect waits only for the commands before it, so a log that is never idle cannot hold it for ever.
        self.waiting.push_back((self.commanded, effect));
        Admitted::Held
    }

    /// The first `position` log commands are durable. Positions only grow; a smaller one changes nothing.
    pub fn durable(&mut self, position: u64) {
        assert!(position <= self.commanded, "the log is durable beyond what was written to it");
        self.durable = self.durable.max(position);
    }

    /// The next effect that may happen by now, in order.
    pub fn release(&mut self) -> Option<Effect<P>> {
        self.release_with_position().map(|(_, effect)| effect)
    }

    /// The next effect that may happen by now, with the position for which it has waited.
    pub fn release_with_position(&mut self) -> Option<(u64, Effect<P>)> {
        let (position, _) = self.waiting.front()?;
        if *position > self.durable {
            return None;
        }
        let (position, effect) = self.waiting.pop_front()?;
        if blocks_later_tasks(&effect) {
            self.waiting_tasks -= 1;
        }
        self.result_bytes -= result_bytes(&effect);
        Some((position, effect))
    }

    /// How many log commands were given out.
    pub fn commanded(&self) -> u64 {
        self.commanded
    }

    /// How many log commands are durable.
    pub fn position(&self) -> u64 {
        self.durable
    }

    /// How many effects wait for the log.
    pub fn held(&self) -> usize {
        self.waiting.len()
    }

    /// The bytes of the results that wait for the log.
    pub fn held_result_bytes(&self) -> usize {
        self.result_bytes
    }
}

#[cfg(test)]
mod tests;
