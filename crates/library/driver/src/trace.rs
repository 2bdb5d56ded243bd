//! What a driver writes down about its protocol, so that a run can be checked against the specification.
//!
//! A trace knows no protocol: records and hints are in it as bytes. Its events have the order of the protocol's
//! effects, and count only once the commands to the log before them are durable. Whoever writes a trace to a file does
//! so before it carries out the driver's next output. Then the file has every event that anybody else can know of, even
//! after `kill -9`, and the digest of the log at the next start tells which of the last commands have survived.
//!
//! [`Event::Sent`] shows whether messages really wait for the log. The tracer counts the commands for that event
//! itself, and does not ask the gate, whose mistakes it is meant to show.

mod file;

pub use file::{FileError, Header, TraceFile, frame};

use alloc::collections::VecDeque;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::gate::LogCommand;
use synod_kernel::reply::{Answer, AnswerKind};
use synod_kernel::{Completion, Digest, Effect, Encode, Input, Malformed, Message, Process, Reader, Seq};
use synod_kernel::{Target, Task, View, Writer, wire};

/// Bytes of a record or a hint, and records in a log, at most. The length of the input is the tighter limit.
const LENGTH_MAX: usize = u32::MAX as usize;

/// Something that has happened at a replica. Sequence numbers count from the start of the epoch, except in answers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant explains its fields")]
pub enum Event {
    /// The protocol starts with a log of this [digest](log_digest), and the state with this number and digest.
    Start { log: Digest, seq: Seq, state: Digest },
    /// A command to append this record to the log.
    Append(Bytes),
    /// A command to replace the log by these records.
    Replace(Vec<Bytes>),
    /// The number of commands to the log that are durable, counted from the start.
    Durable(u64),
    /// The protocol sends a hint that [is traced](Process::is_traced), to the replica with this number or to all.
    Hint { to: Option<u16>, hint: Bytes },
    /// The service is to execute this committed batch.
    Execute { seq: Seq, batch: Digest },
    /// The service is to execute this batch on a copy of its state.
    Speculate { seq: Seq, batch: Digest },
    /// The service is to install the state with this digest.
    Install { seq: Seq, state: Digest },
    /// The service has saved the state with this digest, which it has computed or installed.
    Saved { seq: Seq, state: Digest },
    /// The state after this batch has closed the epoch.
    Closed(Seq),
    /// The protocol gives a client a signed answer, or a speculative answer with a history.
    Reply { answer: Answer, view: View, history: Option<Digest> },
    /// Reads have to wait for the batches up to this number.
    Frontier(Seq),
    /// The protocol knows that it may have forgotten votes.
    Forgot,
    /// The protocol has recovered from the loss of its votes.
    RecoveryFinished,
    /// The protocol gives a client an answer when prepared.
    PreparedReply { answer: Answer, view: View, history: Digest },
    /// A message leaves the replica now, which the protocol has made after the given number of commands to the log. The
    /// event is left out unless that number is higher than in the last such event.
    Sent(u64),
    /// The protocol receives a hint that [is traced](Process::is_traced), from the replica with this number.
    Heard { from: u16, hint: Bytes },
    /// The service may delete the saved states before this batch.
    Discard(Seq),
}

wire!(enum Event("event of a trace") {
    1 => Start { log, seq, state },
    2 => Append(record: bytes("record", LENGTH_MAX)),
    3 => Replace(records: with(write_records, read_records)),
    4 => Durable(position),
    5 => Hint { to, hint: bytes("hint", LENGTH_MAX) },
    6 => Execute { seq, batch },
    7 => Speculate { seq, batch },
    8 => Install { seq, state },
    9 => Saved { seq, state },
    10 => Closed(seq),
    11 => Reply { answer, view, history },
    12 => Frontier(seq),
    13 => Forgot,
    14 => RecoveryFinished,
    15 => PreparedReply { answer, view, history },
    16 => Sent(position),
    17 => Heard { from, hint: bytes("hint", LENGTH_MAX) },
    18 => Discard(before),
});

fn write_records(records: &[Bytes], writer: &mut Writer) {
    writer.count(records.len());
    for record in records {
        writer.bytes(record);
    }
}

fn read_records(reader: &mut Reader<'_>) -> Result<Vec<Bytes>, Malformed> {
    (0..reader.count("records", LENGTH_MAX)?).map(|_| reader.bytes("record", LENGTH_MAX)).collect()
}

/// The digest of a log with the digest `before` and these further records. An empty log has the digest zero.
pub fn log_digest(before: Digest, records: impl IntoIterator<Item = impl AsRef<[u8]>>) -> Digest {
    let extend = |log: Digest, record: &[u8]| Digest::of_parts("synod traced log v1", &[log.as_bytes(), record]);
    records.into_iter().fold(before, |log, record| extend(log, record.as_ref()))
}

/// Makes the events of one driver.
#[derive(Debug, Default)]
pub(crate) struct Tracer {
    /// The events that have not been taken.
    pub(crate) events: Vec<Event>,
    /// The events that follow the effects of the last step, and how many of those effects are still to come.
    after_step: Vec<Event>,
    effects_left: usize,
    has_forgotten: bool,
    frontier: Option<Seq>,
    /// How many commands the log has been given.
    commanded: u64,
    /// The value of `commanded` at the creation of each message that has not left yet, in order. The gate holds these
    /// messages, and bounds them.
    unsent: VecDeque<u64>,
    /// Whether the effect that is passing the gate is a message that has not left yet.
    is_sending: bool,
    /// The number in the last [`Event::Sent`].
    sent: u64,
}

fn is_message<P: Process>(effect: &Effect<P>) -> bool {
    matches!(effect, Effect::Send { .. } | Effect::Reply { .. } | Effect::Forward { .. })
}

impl Tracer {
    /// Notes an input with the numbers of the epoch, if it is the first input or a hint that is traced.
    pub(crate) fn input<P: Process>(&mut self, input: &Input<P>) {
        match input {
            Input::Start { records, executed, state } => {
                let log = log_digest(Digest::ZERO, records.iter().map(Encode::to_bytes));
                self.events.push(Event::Start { log, seq: *executed, state: *state });
            }
            Input::Deliver { from, message: Message::Hint(hint) } if P::is_traced(hint) => {
                self.events.push(Event::Heard { from: from.get(), hint: hint.to_bytes().into() });
            }
            Input::Deliver { .. } | Input::Request { .. } | Input::Timeout(_) | Input::Done(_) => {}
        }
    }

    /// Notes a completion, with the numbers of the cluster. The epoch has begun after the batch `start`.
    pub(crate) fn completion(&mut self, completion: &Completion, start: Seq) {
        if let Completion::CheckpointTaken { seq, state } | Completion::Installed { seq, state } = *completion {
            self.events.push(Event::Saved { seq: seq.minus(start.get()), state });
        }
    }

    /// The protocol has taken a step with these effects, none of which has been admitted.
    pub(crate) fn stepped<P: Process>(&mut self, process: &P, effects: &[Effect<P>]) {
        let had_forgotten = self.has_forgotten;
        self.has_forgotten = process.has_forgotten();
        match (had_forgotten, self.has_forgotten) {
            (false, true) => self.events.push(Event::Forgot),
            // A recovery counts only once its records are durable, so this event has to follow their commands.
            (true, false) => self.after_step.push(Event::RecoveryFinished),
            (false, false) | (true, true) => {}
        }
        let is_new = self.frontier != process.frontier();
        self.frontier = process.frontier();
        let writes = effects.iter().any(|effect| matches!(effect, Effect::Persist(_) | Effect::Compact(_)));
        if is_new || writes {
            self.after_step.extend(self.frontier.map(Event::Frontier));
        }
        self.effects_left = effects.len();
        self.finish_step();
    }

    /// An effect is about to pass the gate.
    pub(crate) fn effect<P: Process>(&mut self, effect: &Effect<P>) {
        self.is_sending = is_message(effect);
        let event = match effect {
            Effect::Send { to, message: Message::Hint(hint) } if P::is_traced(hint) => Event::Hint {
                to: if let Target::One(id) = to { Some(id.get()) } else { None },
                hint: hint.to_bytes().into(),
            },
            Effect::Reply { reply, .. } => match (*reply.answer(), reply.view(), reply.history()) {
                (answer, view, Some(history)) if reply.kind() == AnswerKind::Prepared => {
                    Event::PreparedReply { answer, view, history }
                }
                (answer, view, history) => Event::Reply { answer, view, history },
            },
            Effect::Ask(Task::Execute { seq, batch }) => Event::Execute { seq: *seq, batch: batch.digest() },
            Effect::Ask(Task::Speculate { seq, batch, .. }) => Event::Speculate { seq: *seq, batch: batch.digest() },
            Effect::Ask(Task::Install { seq, root }) => Event::Install { seq: *seq, state: *root },
            Effect::Ask(Task::Discard { before }) => Event::Discard(*before),
            _ => return,
        };
        self.events.push(event);
    }

    /// Notes that an effect has passed the gate, and perhaps become a command to the log.
    pub(crate) fn admitted(&mut self, command: Option<&LogCommand>) {
        if let Some(command) = command {
            self.events.push(match command {
                LogCommand::Append(record) => Event::Append(record.clone().into()),
                LogCommand::Replace(records) => Event::Replace(records.iter().cloned().map(Bytes::from).collect()),
            });
            self.commanded += 1;
        }
        // A message that the gate has not let out at once waits for all commands so far.
        if self.is_sending {
            self.is_sending = false;
            self.unsent.push_back(self.commanded);
        }
        self.effects_left = self.effects_left.saturating_sub(1);
        self.finish_step();
    }

    /// The gate lets an effect out: the one that is passing it, or else the one that has waited longest.
    pub(crate) fn let_out<P: Process>(&mut self, effect: &Effect<P>) {
        if !is_message(effect) {
            return;
        }
        let waited = if core::mem::take(&mut self.is_sending) { None } else { self.unsent.pop_front() };
        let position = waited.unwrap_or(self.commanded);
        if position > self.sent {
            self.sent = position;
            self.events.push(Event::Sent(position));
        }
    }

    fn finish_step(&mut self) {
        if self.effects_left == 0 {
            self.events.append(&mut self.after_step);
        }
    }
}
