//! The main loop of a replica: passes one input after the other to the [`Driver`], and performs the effects that the
//! driver lets out.
//!
//! The loop never blocks on an effect: slow work is done by other threads and comes back as an input. When many
//! effects, log commands or tasks are pending, it takes no more requests, so that there is capacity for messages of
//! replicas; when there are too many, it takes nothing from the network. Timers and the log are always served, and
//! completions of tasks wait for nothing but the log, so it cannot deadlock.

use super::admission::Admission;
use super::audience::Audience;
use super::completions::Done;
use super::coordination::SharedCoordinator;
use super::durability;
use super::error::RunError;
use super::evidence_writer::EvidenceWriter;
use super::executor_thread::ExecutorThread;
use super::leave::{Leave, Successors};
use super::log_thread::LogThread;
use super::narration::{Lines, Narration};
use super::outgoing::Outgoing;
use super::queries::Queries;
use super::shutdown::Shutdown;
use super::stages::Stages;
use super::trace_writer::TraceWriter;
use super::waiting::Questions;
use crate::MemoryPlan;
use crate::disk_space::DiskSpace;
use crate::status::Allowances;
use prometheus_client::metrics::counter::Counter;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant as StdInstant;
use synod_driver::{Driver, EpochCoordinator, News, Output};
use synod_folders::RecoveringMarker;
use synod_kernel::process::Note;
use synod_kernel::{Completion, Effect, Epoch, Input, Outbox, Process, Status, Task};
use synod_net::metrics::Metrics;
use synod_net::timers::Timers;
use synod_net::verify::{InlineVerifier, Inputs, Verified};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

/// Inputs taken from the network at once.
const INPUTS_AT_ONCE: usize = 64;
/// Effects that wait for the log, at most, before the loop stops taking messages; at half of it, it stops taking
/// requests.
const HELD_MAX: usize = 8192;
/// The same limit for log commands.
const LOG_QUEUE_MAX: u64 = 8192;
/// Tasks of the service, at most, before the loop stops taking requests. Messages of replicas cause tasks, too, but the
/// protocol bounds those: batches within its window, and chunks of state.
const TASK_QUEUE_MAX: usize = 1024;

/// Which inputs may be taken from the network.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Intake {
    for_messages: bool,
    for_requests: bool,
}

impl Intake {
    /// What is allowed with so many pending effects, log commands and tasks.
    fn beside(held: usize, log_queue: u64, tasks: usize) -> Self {
        Self {
            for_messages: held < HELD_MAX && log_queue < LOG_QUEUE_MAX,
            for_requests: held < HELD_MAX / 2 && log_queue < LOG_QUEUE_MAX / 2 && tasks < TASK_QUEUE_MAX,
        }
    }
}

/// The driver of one epoch, and everything that its effects need.
pub(super) struct MainLoop<P: Process> {
    pub(super) driver: Driver<P>,
    /// The origin of the time that the driver is told.
    pub(super) began: Instant,
    pub(super) log: LogThread,
    pub(super) executor: ExecutorThread,
    pub(super) outgoing: Outgoing,
    pub(super) inputs: Inputs<P>,
    pub(super) inline: InlineVerifier<P>,
    pub(super) admission: Admission,
    pub(super) memory: MemoryPlan,
    pub(super) space: Arc<DiskSpace>,
    pub(super) status: watch::Sender<Status>,
    pub(super) allowances: Arc<Allowances>,
    pub(super) metrics: Arc<Metrics>,
    pub(super) timers: Timers<P::Timer>,
    pub(super) rules: BTreeMap<P::Rule, Counter>,
    pub(super) stages: Stages,
    pub(super) narration: Narration,
    /// Whether the protocol has logged anything since the status was last shown.
    pub(super) has_told: bool,
    /// Says whether the protocol has forgotten what it promised.
    pub(super) marker: RecoveringMarker,
    pub(super) successors: Successors,
    pub(super) questions: Questions,
    /// Clients whose reads are not ordered go by what this replica has prepared.
    pub(super) queries: Arc<Queries>,
    pub(super) audience: Audience,
    pub(super) epoch: Epoch,
    pub(super) coordinator: Arc<SharedCoordinator>,
    pub(super) evidence: EvidenceWriter,
    pub(super) trace: TraceWriter,
}

impl<P: Process> MainLoop<P> {
    /// Runs until the replica is told to end, the epoch has ended, or something fails without which it cannot go on.
    pub(super) async fn run(&mut self, start: Input<P>, shutdown: &mut Shutdown) -> Result<(), RunError> {
        let mut messages = Vec::new();
        let mut requests = Vec::new();
        let mut leave: Option<Leave> = None;
        let alarm = sleep_until(Instant::now());
        let mut situations = self.coordinator.situations();
        let epoch = self.epoch;
        let switch = async move { drop(situations.wait_for(|situation| situation.epoch > epoch).await) };
        tokio::pin!(alarm, switch);
        self.step(start)?;
        loop {
            self.show();
            if leave.as_mut().is_some_and(|leave| self.can_leave(leave)) {
                return Ok(());
            }
            let awaited = self.audience.due(self.driver.process().can_hurry());
            let next = [self.timers.next(), awaited, leave.as_ref().map(Leave::until)].into_iter().flatten().min();
            if let Some(next) = next.filter(|next| *next != alarm.deadline()) {
                alarm.as_mut().reset(next);
            }
            let Intake { for_messages, for_requests } = self.intake();
            // Results are held until the log is durable, so a slow log has to hold up the service.
            let takes_results = self.driver.gate().held_result_bytes() < self.memory.held_result_bytes();
            tokio::select! {
                () = shutdown.requested(), if leave.is_none() => {
                    if shutdown.is_crash() {
                        return Ok(());
                    }
                    leave = Some(Leave::begin(Instant::now()));
                }
                () = &mut switch => return Ok(()),
                durable = self.log.changed() => self.on_durable(durable?),
                done = self.executor.done(), if takes_results => self.on_done(done?)?,
                () = &mut alarm, if next.is_some() => {
                    if self.audience.take_due(Instant::now()) {
                        self.hurry();
                    }
                    if let Some(timer) = self.timers.fire(Instant::now()) {
                        self.step(Input::Timeout(timer))?;
                    }
                }
                () = self.queries.awaited() => self.hurry(),
                () = self.space.fill.notified(), if for_requests && leave.is_none() => self.fill_interval(),
                answer = self.questions.next() => drop(answer.send(self.driver.process().waiting())),
                Some(()) = self.inline.verify_next(), if for_messages => {
                    // Before the next one is verified, which this one may make needless.
                    if let Ok(message) = self.inputs.messages.try_recv() {
                        messages.push(message);
                        self.take_in(1, &mut messages, shutdown).await?;
                    }
                }
                count = self.inputs.messages.recv_many(&mut messages, INPUTS_AT_ONCE), if for_messages => {
                    self.take_in(count, &mut messages, shutdown).await?;
                }
                count = self.inputs.requests.recv_many(&mut requests, INPUTS_AT_ONCE), if for_requests => {
                    self.take_in(count, &mut requests, shutdown).await?;
                }
            }
        }
    }

    /// Passes verified inputs to the protocol, and waits between them if the log is full. If the replica is to end
    /// meanwhile, drops the rest, which looks lost to the others: the log may be waiting for space on the disk.
    async fn take_in(
        &mut self,
        count: usize,
        batch: &mut Vec<Verified<P>>,
        shutdown: &mut Shutdown,
    ) -> Result<(), RunError> {
        // A queue gives no inputs only when it is closed. Going on would spin on it.
        if count == 0 {
            return Err(RunError::ThreadEnded("verification"));
        }
        for Verified { input, permits } in batch.drain(..) {
            if let Input::Request { from, request } = &input {
                if !self.admission.takes(*from, request, self.began.elapsed()) {
                    continue;
                }
                self.metrics.requests.inc();
                self.stages.enters(request.key());
            }
            self.step(input)?;
            // The sender gets its budget back only now, so that it cannot send faster than the protocol works.
            drop(permits);
            // The limits of `Intake` count commands, but a single input can have the whole log written anew.
            while self.log.pending_bytes() >= self.memory.log_queue_bytes() {
                let durable = tokio::select! {
                    durable = self.log.changed() => durable?,
                    () = shutdown.requested() => return Ok(()),
                };
                self.on_durable(durable);
            }
        }
        if count == INPUTS_AT_ONCE {
            // More may wait, and the connections to other replicas need this thread, too.
            tokio::task::yield_now().await;
        }
        Ok(())
    }

    fn intake(&self) -> Intake {
        let gate = self.driver.gate();
        Intake::beside(gate.held(), gate.commanded() - gate.position(), self.executor.pending())
    }

    fn on_durable(&mut self, durable: u64) {
        // The driver measures by this time how long the sync has taken.
        self.driver.set_time(self.began.elapsed());
        let has_recovered = self.driver.durable(durable);
        self.write_trace();
        if has_recovered && let Err(error) = self.marker.remove() {
            tracing::warn!("{error}; until then this replica recovers again whenever it starts");
        }
        // Reads may be waiting for this sync, and no step need follow that would tell them.
        self.publish();
        while let Some(output) = self.driver.release() {
            self.carry_out(output);
        }
    }

    /// Passes the completion of a task to the protocol, if the task has one.
    fn on_done(&mut self, done: Done) -> Result<(), RunError> {
        let Done { completion: Some(completion), closed, at } = done else { return Ok(()) };
        match &completion {
            Completion::Executed { seq, .. } => self.stages.executed(*seq, at),
            Completion::CheckpointTaken { seq, state } => tracing::info!("checkpoint at {seq}: state {state}"),
            Completion::Installed { seq, state } => tracing::info!("installed the state at {seq}: {state}"),
            Completion::Recalled { .. }
            | Completion::ChunkRead { .. }
            | Completion::TransferBegun { .. }
            | Completion::ChunkStored { .. }
            | Completion::RolledBack { .. } => {}
        }
        self.step(Input::Done(completion))?;
        // The switch need not fall on a checkpoint, and the replica signs the end of its epoch only for a durable
        // state.
        if let Some(output) = self.driver.save_if_closed(closed) {
            self.carry_out(output);
        }
        self.write_trace();
        Ok(())
    }

    fn step(&mut self, input: Input<P>) -> Result<(), RunError> {
        let mut out = Outbox::default();
        self.driver.set_time(self.began.elapsed());
        let News { has_forgotten, has_begun } = self.stages.order.time(|| self.driver.step(input, &mut out));
        self.inputs.set_stale_filter(self.driver.process().settled());
        // Before any message leaves, so that nobody knows of a decision that this replica helped to make before this.
        self.publish();
        // The marker is durable before any effect of this step. Otherwise a crash could leave a log that lacks votes,
        // and nothing that says so.
        if has_forgotten {
            self.marker.write()?;
        }
        if has_begun {
            self.coordinator.with(EpochCoordinator::note_epoch_seen);
        }
        self.admit(out);
        Ok(())
    }

    /// Tells reads what they have to wait for, and which states they may show.
    fn publish(&mut self) {
        self.queries.prepared(self.driver.frontier(), self.driver.process().can_hurry());
        self.queries.show(self.driver.visible());
    }

    /// A read or a watch waits for a decision that the protocol has put off.
    fn hurry(&mut self) {
        let mut out = Outbox::default();
        self.driver.hurry(&mut out);
        self.publish();
        self.admit(out);
    }

    /// Tells the protocol that a replica needs the next checkpoint to free its disk.
    fn fill_interval(&mut self) {
        let mut out = Outbox::default();
        self.driver.fill_interval(&mut out);
        self.publish();
        self.admit(out);
    }

    /// Whether the replica can end: the protocol has handed over, or too few replicas are left to take over.
    fn can_leave(&mut self, leave: &mut Leave) -> bool {
        if leave.is_over(Instant::now()) || !self.successors.can_take_over() {
            return true;
        }
        if leave.handed_over.is_none() {
            let mut out = Outbox::default();
            let is_done = self.driver.hand_over(&mut out);
            self.admit(out);
            leave.handed_over = is_done.then(|| self.driver.gate().commanded());
        }
        // The last messages leave only when the log is durable up to that position.
        leave.handed_over.is_some_and(|position| position <= self.driver.gate().position())
    }

    fn admit(&mut self, mut out: Outbox<P>) {
        for effect in out.take() {
            if let Some(output) = self.driver.admit(effect) {
                self.carry_out(output);
            }
        }
        self.write_trace();
    }

    fn write_trace(&mut self) {
        self.trace.write(&self.driver.take_trace());
    }

    fn carry_out(&mut self, output: Output<P>) {
        // The file has to have each event before anybody else can learn of it, or a kill would leave a gap.
        self.write_trace();
        match output {
            Output::Log(command) => self.log.command(command),
            Output::Rewrite(rewrite) => self.log.command(rewrite),
            Output::Effect { effect, position } => self.perform(effect, position),
        }
    }

    /// Performs an effect that the gate has released. It required the log to be durable up to `position`.
    fn perform(&mut self, effect: Effect<P>, position: u64) {
        match effect {
            Effect::Send { to, message } => {
                durability::leaves(position);
                self.stages.send.time(|| self.outgoing.send(to, &message));
            }
            Effect::Forward { to, request } => {
                durability::leaves(position);
                self.stages.send.time(|| self.outgoing.forward(to, &request));
            }
            Effect::Reply { to, reply } => {
                durability::leaves(position);
                self.metrics.replies.inc();
                self.stages.reply.time(|| self.outgoing.reply(to, &reply));
                self.stages.replied(reply.answer().seq);
            }
            Effect::Arm { timer, after } => self.timers.arm(timer, Instant::now(), after),
            Effect::Disarm(timer) => self.timers.disarm(timer),
            Effect::Ask(task) => {
                if let Task::Execute { batch, .. } | Task::Speculate { batch, .. } = &task {
                    self.stages.decided(batch);
                }
                // The driver has only just learned of this batch. If the log is durable for it already, no sync would
                // follow to tell the reads.
                self.queries.show(self.driver.visible());
                self.executor.ask(task);
            }
            Effect::Applied(rule) => {
                tracing::debug!("applied {rule:?}");
                let metrics = &self.metrics;
                self.rules.entry(rule).or_insert_with(|| metrics.rule(format!("{rule:?}"))).inc();
            }
            Effect::Note(note) => self.tell(&note),
            Effect::Persist(_) | Effect::Compact(_) => unreachable!("the gate makes log commands of these"),
        }
    }

    fn tell(&mut self, note: &Note) {
        self.has_told = true;
        let Lines { left_out, line } = self.narration.take(note, StdInstant::now());
        if let Some(count) = left_out {
            tracing::warn!("{count} lines of the protocol were left out: there were too many in a short time");
        }
        if let Some(line) = line {
            tracing::info!("{line}");
        }
    }

    /// Shows changes of the status: in the log, in the metrics, and in answers to status queries.
    fn show(&mut self) {
        let metrics = &self.metrics;
        let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX);
        let gate = self.driver.gate();
        metrics.held_effects.set(count(gate.held()));
        metrics.log_queue.set(i64::try_from(gate.commanded() - gate.position()).unwrap_or(i64::MAX));
        metrics.task_queue.set(count(self.executor.pending()));
        metrics.input_queue.set(count(self.inputs.waiting()));
        self.allowances.set_protocol(self.driver.process().used_up());
        let has_told = std::mem::take(&mut self.has_told);
        let new = self.driver.status();
        let old = self.status.borrow().clone();
        if new == old {
            return;
        }
        if (&new.state, new.view) != (&old.state, old.view) {
            // The protocol has already logged the change itself, so this line is for debugging only.
            if has_told {
                tracing::debug!("{} in view {}", new.state, new.view);
            } else {
                tracing::info!("{} in view {}", new.state, new.view);
            }
        }
        if new.checkpoint != old.checkpoint {
            tracing::info!("checkpoint {} is stable: state {}", new.checkpoint, new.digest);
        }
        for culprit in new.accused.iter().filter(|id| !old.accused.contains(id)) {
            tracing::warn!("replica {culprit} signed contradictory statements: there is evidence against it");
            // The log has the evidence too, but is removed with its epoch.
            if let Some(evidence) = self.driver.process().evidence_against(*culprit) {
                self.evidence.keep(*culprit, evidence);
            }
        }
        metrics.show(&new);
        self.status.send_replace(new);
    }
}

#[cfg(test)]
mod tests;
