//! Runs the protocol of one epoch: passes it inputs, and passes its effects through the gate.
//!
//! Whoever does the I/O repeats three things:
//!
//! 1. It gives an input to [`Driver::step`], and acts on the [`News`].
//! 2. It gives each effect of that step to [`Driver::admit`], in order, and carries out the [`Output`].
//! 3. Between steps it tells [`Driver::durable`] how far the log is synced, and carries out what [`Driver::release`]
//!    returns.
//!
//! Before the first and the third, it tells [`Driver::set_time`] what its clock shows.
//!
//! All sequence numbers in inputs and outputs are those of the cluster, which go on from epoch to epoch.

use crate::frontier::EarlierFrontier;
use crate::numbering::Numbering;
use crate::stopwatch::Stopwatch;
use crate::trace::{Event, Tracer};
use alloc::vec::Vec;
use core::time::Duration;
use synod_kernel::gate::{Admitted, Gate, LogCommand};
use synod_kernel::process::{Memory, MemoryNote, Record};
use synod_kernel::{Completion, Effect, Encode, Input, Outbox, Process, Seq, Status, Task};
use synod_state::query::waiting::Visible;

/// A protocol, together with the logic that connects it to the log, the executor and the network.
#[derive(Debug)]
pub struct Driver<P: Process> {
    process: P,
    gate: Gate<P>,
    numbering: Numbering,
    memory: MemoryNote,
    visible: Visible,
    earlier_frontier: EarlierFrontier,
    stopwatch: Stopwatch,
    has_begun: bool,
    tracer: Option<Tracer>,
}

/// What a replica has found on its disk when it starts a protocol.
#[derive(Debug)]
pub struct Recovered<'a, P: Process> {
    /// The records of the log, which have to be durable.
    pub records: &'a [Record<P>],
    /// The last batch in the newest durable state.
    pub executed: Seq,
    /// Whether the marker says that the replica may have forgotten votes.
    pub memory: Memory,
}

/// What has to be done after a step, before any of its effects is admitted.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[must_use]
pub struct News {
    /// The protocol has found that it has forgotten votes. The marker that says so has to be made durable.
    pub has_forgotten: bool,
    /// The protocol takes part for the first time, which the
    /// [coordinator](crate::EpochCoordinator::note_epoch_seen) has to learn.
    pub has_begun: bool,
}

/// What may happen now.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output<P: Process> {
    /// The next command to the log.
    Log(LogCommand),
    /// A command that replaces all records of the log.
    Rewrite(Rewrite<P>),
    /// Any effect but a record or a compaction.
    Effect {
        /// The effect.
        effect: Effect<P>,
        /// How many commands to the log came before the effect.
        position: u64,
    },
}

/// The records that replace a log. They share their batches with the protocol, and encoding all of them at once would
/// double its memory.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rewrite<P: Process> {
    /// The records, in order.
    pub records: Vec<Record<P>>,
    /// The length of each record when it is encoded.
    pub lengths: Vec<usize>,
}

impl<P: Process> Rewrite<P> {
    /// The command with all records encoded.
    pub fn to_command(&self) -> LogCommand {
        LogCommand::Replace(self.records.iter().map(Encode::to_bytes).collect())
    }
}

impl<P: Process> Driver<P> {
    /// Creates the driver for the epoch that starts from the state after the batch `start`. The first input is
    /// [`Input::Start`].
    pub fn new(process: P, start: Seq, recovered: &Recovered<'_, P>) -> Self {
        Self {
            process,
            gate: Gate::new(recovered.records),
            numbering: Numbering::new(start),
            memory: MemoryNote::new(recovered.memory),
            visible: Visible::up_to(recovered.executed),
            earlier_frontier: EarlierFrontier::default(),
            stopwatch: Stopwatch::default(),
            has_begun: false,
            tracer: None,
        }
    }

    /// Makes a [trace](crate::trace), if this is called before the first step.
    pub fn begin_trace(&mut self) {
        self.tracer = Some(Tracer::default());
    }

    /// The events since the last call. They have to be taken after each call of another method that changes the driver.
    pub fn take_trace(&mut self) -> Vec<Event> {
        self.tracer.as_mut().map(|tracer| core::mem::take(&mut tracer.events)).unwrap_or_default()
    }

    /// Tells the time on a monotonic clock, by which the protocol judges the pace of its peers.
    pub fn set_time(&mut self, now: Duration) {
        self.process.set_time(self.stopwatch.set(now));
    }

    /// Passes an input to the protocol, which writes its effects to the outbox.
    pub fn step(&mut self, input: Input<P>, out: &mut Outbox<P>) -> News {
        if let Input::Done(Completion::Installed { seq, .. } | Completion::RolledBack { to: seq }) = &input {
            // That state is a durable checkpoint.
            self.visible = Visible::up_to(*seq);
        }
        // This precedes the numbering, which drops the completion for a closed state that only the driver has saved.
        if let (Some(tracer), Input::Done(completion)) = (&mut self.tracer, &input) {
            tracer.completion(completion, self.numbering.of_cluster(Seq::default()));
        }
        let Some(input) = self.numbering.input(input) else { return News::default() };
        if let Some(tracer) = &mut self.tracer {
            tracer.input(&input);
        }
        let is_first = matches!(input, Input::Start { .. });
        let frontier = self.process.frontier();
        self.process.step(input, out);
        // A crash can take a new view back until the rewritten log is durable, so reads must not rely on it yet.
        let rewrites_log = out.effects().iter().any(|effect| matches!(effect, Effect::Compact(_)));
        if rewrites_log && !is_first {
            self.earlier_frontier.moved(frontier, self.process.frontier());
        }
        if let Some(tracer) = &mut self.tracer {
            tracer.stepped(&self.process, out.effects());
        }
        let has_begun = !self.has_begun && self.process.status().is_in_view();
        self.has_begun |= has_begun;
        News { has_forgotten: self.memory.must_write(self.process.has_forgotten()), has_begun }
    }

    /// A read waits for a decision that the protocol has put off.
    pub fn hurry(&mut self, out: &mut Outbox<P>) {
        self.process.hurry(out);
    }

    /// Tells the protocol that a replica needs the next checkpoint to free its disk.
    pub fn fill_interval(&mut self, out: &mut Outbox<P>) {
        self.process.fill_interval(out);
    }

    /// The replica is about to be shut down. Returns whether the protocol has handed its duties over.
    pub fn hand_over(&mut self, out: &mut Outbox<P>) -> bool {
        self.process.hand_over(out)
    }

    /// Takes the next effect from the outbox. None if it waits for the log, or the log holds it already.
    pub fn admit(&mut self, effect: Effect<P>) -> Option<Output<P>> {
        if let Some(tracer) = &mut self.tracer {
            tracer.effect(&effect);
        }
        let effect = if let Effect::Ask(task) = effect { Effect::Ask(self.numbering.task(task)) } else { effect };
        let output = self.pass(effect);
        if let Some(tracer) = &mut self.tracer {
            match &output {
                Some(Output::Log(command)) => tracer.admitted(Some(command)),
                Some(Output::Rewrite(rewrite)) => tracer.admitted(Some(&rewrite.to_command())),
                Some(Output::Effect { .. }) | None => tracer.admitted(None),
            }
        }
        output
    }

    /// Follows the step of each completion. `closed` is the executor's state after that task, if the state has closed
    /// the epoch. Such a state is saved at once, whether or not the protocol takes a checkpoint there.
    pub fn save_if_closed(&mut self, closed: Option<Seq>) -> Option<Output<P>> {
        let task = self.numbering.close(closed)?;
        if let Some(tracer) = &mut self.tracer {
            tracer.events.extend(closed.map(|seq| Event::Closed(self.numbering.of_instance(seq))));
        }
        self.pass(Effect::Ask(task))
    }

    /// Notes that the first `position` commands to the log are durable. Returns whether the replica has now recovered
    /// the votes that it had forgotten, so that the marker can be removed.
    #[must_use]
    pub fn durable(&mut self, position: u64) -> bool {
        self.gate.durable(position);
        self.stopwatch.end_sync();
        if self.gate.position() < self.gate.commanded() {
            self.stopwatch.begin_sync();
        }
        self.earlier_frontier.durable(position, self.gate.commanded());
        if let Some(tracer) = &mut self.tracer {
            tracer.events.push(Event::Durable(position));
        }
        self.memory.admitted(self.process.has_forgotten(), self.gate.commanded());
        self.memory.is_over(position)
    }

    /// The next effect that has waited for the log, and may happen by now.
    pub fn release(&mut self) -> Option<Output<P>> {
        let (position, effect) = self.gate.release_with_position()?;
        Some(self.let_out(effect, position))
    }

    /// The protocol, whose sequence numbers count from the start of its epoch.
    pub fn process(&self) -> &P {
        &self.process
    }

    /// The gate, which counts the commands to the log and the effects that wait.
    pub fn gate(&self) -> &Gate<P> {
        &self.gate
    }

    /// The status of the protocol.
    pub fn status(&self) -> Status {
        self.numbering.status(self.process.status())
    }

    /// The last batch that may have been decided with this replica's help. A read that is not ordered has to see it,
    /// so it is published before the effects of a step are admitted. It may fall when the log has become durable.
    pub fn frontier(&self) -> Option<Seq> {
        self.earlier_frontier.apply(self.process.frontier()).map(|seq| self.numbering.of_cluster(seq))
    }

    /// The last state that an unordered read may show: a crash of this replica can no longer undo it.
    pub fn visible(&mut self) -> Seq {
        self.visible.durable(self.gate.position())
    }

    fn pass(&mut self, effect: Effect<P>) -> Option<Output<P>> {
        // The gate would encode all records at once, which a `Rewrite` avoids.
        if let Effect::Compact(records) = effect {
            self.stopwatch.begin_sync();
            let lengths = self.gate.replace(&records);
            return Some(Output::Rewrite(Rewrite { records, lengths }));
        }
        match self.gate.admit(effect) {
            Admitted::Now(effect) => Some(self.let_out(effect, self.gate.commanded())),
            Admitted::Log(command) => {
                self.stopwatch.begin_sync();
                Some(Output::Log(command))
            }
            Admitted::Held | Admitted::Elided => None,
        }
    }

    fn let_out(&mut self, effect: Effect<P>, position: u64) -> Output<P> {
        if let Some(tracer) = &mut self.tracer {
            tracer.let_out(&effect);
        }
        // A batch may be executed before the records that decide it are durable. Reads must not show it until then.
        if let Effect::Ask(Task::Execute { seq, .. }) = &effect {
            self.visible.executes(*seq, position);
        }
        Output::Effect { effect, position }
    }
}
