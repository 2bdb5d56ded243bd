//! The thread that runs the service, and its connection to the thread that saves checkpoints.
//!
//! Tasks are performed in order, so a slow service delays only its own results, never the protocol. States are saved by
//! another thread, so a slow disk delays neither of them, only the completions of checkpoints, until too many of these
//! wait. Every task is answered, if necessary without a completion, so that the caller knows how many are pending.

use super::answering::Answering;
use super::checks::{Checks, check_state};
use super::completions::{self, Completions, Done};
use super::error::RunError;
use super::first_state::FirstStateFile;
use super::notifier::Notifier;
use super::parts::failed;
use super::privacy::Privacy;
use super::queries::{PendingRead, Queries};
use super::read_ahead::{Progress, ReadAhead};
use super::reader_thread::{self, InspectionOptions, Reading};
use super::saver_thread::{self, Order, Saves};
use crate::disk_space::DiskSpace;
use crate::status::{ClientMetrics, Differences};
use std::any::Any;
use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::Instant;
use synod_driver::disk::{DiskInput, Unsaved};
use synod_driver::{Observation, Observer};
use synod_folders::FileError;
use synod_kernel::{Completion, Executed, ExecutionOutcome, Request, Task};
use synod_net::metrics::{Meter, Metrics, Stage, count};
use synod_state::StateMachine;
use synod_state::map::stored::InStore;
use synod_state::sessions::MAX_CACHED_RESULT;
use synod_storage::checkpoint::CheckpointError;
use synod_storage::{Disk, Erasing, Executor, ExecutorError, Performed, Saved, Saver};
use tokio::sync::mpsc as async_mpsc;

/// The messages to the thread.
pub(super) enum Work {
    /// Perform a task, which was requested at that time.
    Task(Instant, Task),
    /// Answer a read that is not ordered.
    Answer(PendingRead),
    /// Another state may be shown to those who read so.
    Show,
    /// A state is durable.
    Saved(Saved),
    /// Stop, because the replica or the thread that saves checkpoints ends.
    End,
}

/// All that the threads work with besides the executor and the saver.
pub(super) struct Surroundings {
    /// The data folder.
    pub(super) path: PathBuf,
    /// How many cores the process may use.
    pub(super) cores: usize,
    pub(super) checks: Option<Checks>,
    pub(super) first_state: Option<FirstStateFile>,
    pub(super) inspection: InspectionOptions,
    pub(super) metrics: Arc<Metrics>,
    pub(super) clients: ClientMetrics,
    pub(super) notifier: Arc<Notifier>,
    pub(super) queries: Arc<Queries>,
    pub(super) privacy: Privacy,
    pub(super) space: Arc<DiskSpace>,
    /// Takes what concerns epochs.
    pub(super) observe: Observe,
}

type Observe = Box<dyn Fn(Observation) -> Result<(), CheckpointError> + Send>;
/// The result of a step of a thread.
type Ended = Result<(), Stop>;
/// The result of a thread: the executor or the saver that it had.
pub(super) type Returned = Result<Box<dyn Any + Send>, Stop>;

/// Why a thread cannot go on.
#[derive(Debug, thiserror::Error)]
pub(super) enum Stop {
    #[error(transparent)]
    Executor(#[from] ExecutorError),
    #[error(transparent)]
    Check(#[from] FileError),
}

impl From<CheckpointError> for Stop {
    fn from(error: CheckpointError) -> Self {
        Self::Executor(error.into())
    }
}

/// A handle to the thread.
pub(super) struct ExecutorThread {
    work: Option<mpsc::Sender<Work>>,
    done: async_mpsc::Receiver<Done>,
    pending: usize,
    stop: Arc<AtomicBool>,
    executor: Option<JoinHandle<Returned>>,
    saver: Option<JoinHandle<Returned>>,
    /// What the threads had, once they have ended.
    returned: Vec<Box<dyn Any + Send>>,
    _reading: Reading,
    read_ahead: ReadAhead,
    path: PathBuf,
}

impl ExecutorThread {
    /// Starts both threads, and the threads that read ahead and that read the files of the data folder again.
    pub(super) fn start<M, D>(
        mut executor: Executor<M, D>,
        saver: Saver<D>,
        surroundings: Surroundings,
    ) -> Result<Self, RunError>
    where
        M: StateMachine,
        D: Disk + 'static,
        D::File: 'static,
        D::Lock: 'static,
    {
        let Surroundings {
            path,
            cores,
            checks,
            first_state,
            inspection,
            metrics,
            clients,
            notifier,
            queries,
            privacy,
            space,
            observe,
        } = surroundings;
        if let Some(replay) = checks.as_ref().and_then(|checks| checks.replay.as_ref()) {
            executor.digest_writes(replay.last_old());
        }
        // The coordinator has to know what the loaded state says of governance, even if no task ever follows.
        let mut observer = Observer::default();
        let observed = observer.look(&executor, None).and_then(|seen| seen.map_or(Ok(()), &observe));
        observed.map_err(|error| RunError::executor(path.clone(), error.into()))?;
        let no_thread = || failed("start the threads of the service");
        let (work, given) = mpsc::channel();
        queries.open(work.clone());
        // That state is a durable checkpoint.
        queries.show(executor.executed());
        let (results, done) = completions::channel().map_err(no_thread())?;
        let stop = Arc::new(AtomicBool::new(false));
        let inspector = saver.inspector();
        let (saves, saver) =
            saver_thread::start(saver, path.clone(), work.clone(), stop.clone(), metrics.clone(), space.clone())
                .map_err(no_thread())?;
        let reading =
            reader_thread::start(inspector, path.clone(), inspection, &saves, metrics.clone()).map_err(no_thread())?;
        let read_ahead = ReadAhead::start(executor.service().machine().clone(), cores).map_err(no_thread())?;
        // Nobody knows what has changed in the state that was loaded.
        notifier.changed(executor.executed());
        let answering = Answering::new(queries, privacy, executor.executed());
        let unsaved = Unsaved::after(&executor.service().seal());
        let worker = Worker {
            executor,
            saves,
            results,
            held: VecDeque::new(),
            stop: stop.clone(),
            meter: metrics.stage(Stage::Execute),
            progress: read_ahead.progress.clone(),
            metrics,
            clients,
            notifier,
            differences: Differences::default(),
            answering,
            unsaved,
            space,
            observer,
            observe,
            checks,
            first_state,
            path: path.clone(),
        };
        let run = move || worker.run(&given);
        let executor = thread::Builder::new().name("executor".to_owned()).spawn(run).map_err(no_thread())?;
        Ok(Self {
            work: Some(work),
            done,
            pending: 0,
            stop,
            executor: Some(executor),
            saver: Some(saver),
            returned: Vec::new(),
            _reading: reading,
            read_ahead,
            path,
        })
    }

    /// Requests a task.
    pub(super) fn ask(&mut self, task: Task) {
        self.pending += 1;
        if let Task::Execute { seq, batch } | Task::Speculate { seq, batch, .. } = &task {
            self.read_ahead.offer(*seq, batch);
        }
        if let Some(work) = &self.work {
            // If the thread has ended, `done` returns the reason.
            let _ = work.send(Work::Task(Instant::now(), task));
        }
    }

    /// How many tasks are pending.
    pub(super) fn pending(&self) -> usize {
        self.pending
    }

    /// Waits until a task is done. Cancel-safe.
    pub(super) async fn done(&mut self) -> Result<Done, RunError> {
        match self.done.recv().await {
            Some(done) => {
                self.pending -= 1;
                Ok(done)
            }
            None => Err(self.end().err().unwrap_or(RunError::ThreadEnded("executor"))),
        }
    }

    /// Finishes the current task and the current save. Drops all others, because the log has what is needed to repeat
    /// them.
    pub(super) fn end(&mut self) -> Result<(), RunError> {
        self.stop.store(true, Ordering::Relaxed);
        // The executor may be waiting for work, or for space in the queue of completions or in that of states to be
        // saved. The last of these is released when the current save ends.
        if let Some(work) = self.work.take() {
            let _ = work.send(Work::End);
        }
        self.done.close();
        let executed = ended(self.executor.take(), "executor", &self.path);
        self.read_ahead.end();
        // Nobody sends states to it any more.
        let saved = ended(self.saver.take(), "checkpoints", &self.path);
        self.returned.extend(executed?.into_iter().chain(saved?));
        Ok(())
    }

    /// The executor and the saver, after the threads have ended.
    pub(super) fn take_back<M: 'static, D: Disk + 'static>(&mut self) -> Option<(Executor<M, D>, Saver<D>)> {
        // `end` has stored the executor first and the saver last.
        let saver = self.returned.pop()?.downcast().ok()?;
        Some((*self.returned.pop()?.downcast().ok()?, *saver))
    }
}

/// Waits until a thread has ended, and returns its result; none if it was already waited for.
fn ended(
    thread: Option<JoinHandle<Returned>>,
    name: &'static str,
    path: &Path,
) -> Result<Option<Box<dyn Any + Send>>, RunError> {
    match thread.map(JoinHandle::join) {
        None => Ok(None),
        Some(Ok(Ok(returned))) => Ok(Some(returned)),
        Some(Ok(Err(Stop::Executor(error)))) => Err(RunError::executor(path.to_owned(), error)),
        Some(Ok(Err(Stop::Check(error)))) => Err(error.into()),
        Some(Err(_)) => Err(RunError::ThreadEnded(name)),
    }
}

struct Worker<M, D: Disk> {
    executor: Executor<M, D>,
    saves: Saves,
    results: Completions,
    /// A task that must wait until a state is saved, and the tasks after it. The handle counts them as pending.
    held: VecDeque<(Instant, Task)>,
    stop: Arc<AtomicBool>,
    meter: Meter,
    progress: Arc<Progress>,
    metrics: Arc<Metrics>,
    clients: ClientMetrics,
    notifier: Arc<Notifier>,
    differences: Differences,
    answering: Answering<M>,
    unsaved: Unsaved,
    space: Arc<DiskSpace>,
    observer: Observer,
    observe: Observe,
    checks: Option<Checks>,
    first_state: Option<FirstStateFile>,
    path: PathBuf,
}

impl<M: StateMachine, D: Disk + 'static> Worker<M, D> {
    fn run(mut self, given: &mpsc::Receiver<Work>) -> Returned {
        self.check_state()?;
        self.metrics.service_gauge.clear();
        self.measure()?;
        loop {
            self.executor.read(|service| self.clients.look(service, &self.metrics))?;
            let work = match self.answering.idle_for().into_iter().chain(self.clients.idle_for()).min() {
                None => given.recv().map_err(RecvTimeoutError::from),
                Some(time) => given.recv_timeout(time),
            };
            let is_idle = matches!(work, Err(RecvTimeoutError::Timeout));
            match work {
                Ok(Work::Task(since, task)) => self.held.push_back((since, task)),
                Ok(Work::Answer(question)) => {
                    self.executor.read(|service| self.answering.take(question, service))?;
                    // However many questions come, they are worked on between tasks only.
                    continue;
                }
                Ok(Work::Show) => self.answering.go_through(),
                Ok(Work::Saved(saved)) => self.keep(saved)?,
                Ok(Work::End) | Err(RecvTimeoutError::Disconnected) => return Ok(Box::new(self.executor)),
                Err(RecvTimeoutError::Timeout) => {}
            }
            let begun = Instant::now();
            self.perform_held()?;
            if is_idle {
                self.answering.go_on()?;
            } else {
                self.answering.go_on_after_tasks(begun.elapsed())?;
            }
        }
    }

    fn check_state(&self) -> Ended {
        Ok(self.executor.read(|service| check_state(service, &self.path))??)
    }

    /// Performs the tasks that no longer need to wait.
    fn perform_held(&mut self) -> Ended {
        while self.held.front().is_some_and(|(_, task)| self.executor.is_ready_for(task)) {
            // `Work::End` waits behind all queued tasks, which the end of the replica should not have to wait for.
            if self.stop.load(Ordering::Relaxed) {
                break;
            }
            let Some((since, task)) = self.held.pop_front() else { break };
            self.perform(task, since)?;
        }
        Ok(())
    }

    /// Performs a task that was requested at `since`, and reports it, or sends a state to be saved.
    fn perform(&mut self, task: Task, since: Instant) -> Ended {
        let sizes = match &task {
            Task::Execute { batch, .. } => batch.requests().iter().map(|request| request.operations().len()).collect(),
            Task::Speculate { .. }
            | Task::Seal { .. }
            | Task::Checkpoint { .. }
            | Task::Discard { .. }
            | Task::Recall { .. }
            | Task::ReadChunk { .. }
            | Task::Release { .. }
            | Task::BeginTransfer { .. }
            | Task::StoreChunk { .. }
            | Task::EndTransfer
            | Task::Install { .. }
            | Task::Rollback { .. } => Vec::new(),
        };
        let decided = if let Task::Execute { batch, .. } = &task { Some(batch.clone()) } else { None };
        if matches!(task, Task::Install { .. } | Task::Rollback { .. })
            && let Some(checks) = &mut self.checks
            && let Some(replay) = &mut checks.replay
        {
            replay.forget();
        }
        if let Task::Discard { before } = &task
            && let Some(file) = self.first_state.take_if(|file| file.is_superseded_by(*before))
        {
            file.remove();
        }
        self.differences.note(&task, |seq| self.executor.checkpoint_digest(seq), &self.metrics);
        self.unsaved.note(&task);
        let begun = self.meter.waited(since, Instant::now());
        let performed = self.executor.carry_out(task)?;
        let done = self.meter.worked(begun);
        self.notifier.changed(self.executor.service().written());
        match performed {
            Performed::Done(completion) => {
                if let Some(panic) = self.executor.take_panic() {
                    self.metrics.service_panics.inc_by(panic.count);
                    tracing::error!("{panic}");
                }
                // A speculative batch has the same completion, but has not changed the state that checks and reads look
                // at.
                if let Some((Completion::Executed { seq, outcomes }, batch)) = completion.as_ref().zip(decided) {
                    self.check_state()?;
                    if let Some(checks) = &mut self.checks {
                        self.executor.read(|service| checks.executed(*seq, batch.digest(), outcomes, service))??;
                    }
                    self.metrics.execute_batch_seconds.observe(done.duration_since(begun).as_secs_f64());
                    self.count(outcomes, &sizes);
                    let results = outcomes.iter().map(|outcome| outcome.result.len().min(MAX_CACHED_RESULT));
                    let bytes = batch.requests().iter().map(Request::size).chain(results).sum();
                    self.executor.read(|service| self.answering.advance(self.executor.executed(), service, bytes))?;
                }
                self.complete(completion, done)?;
            }
            Performed::Save(save) => {
                // If that thread has ended, we get [`Work::End`].
                let _ = self.saves.send(Order::Save(done, save));
            }
        }
        Ok(())
    }

    /// Reports the task whose state is now durable.
    fn keep(&mut self, saved: Saved) -> Ended {
        let begun = Instant::now();
        let completion = self.executor.saved(saved)?;
        // A fetched state has passed through no batch here, so it is not checked yet, and watches and reads do not know
        // of it.
        if let Completion::Installed { seq, .. } = &completion {
            self.check_state()?;
            self.notifier.changed(*seq);
            self.executor.read(|service| self.answering.replace(*seq, service))?;
        }
        self.unsaved.complete(&completion, &self.executor.service().seal());
        let done = self.meter.worked(begun);
        self.complete(Some(completion), done)
    }

    /// Shows in the metrics how large the state is, and how much of another one is fetched. Tells the disk what
    /// to expect.
    fn measure(&mut self) -> Ended {
        let state = self.executor.service().seal();
        let gauge = |count| i64::try_from(count).unwrap_or(i64::MAX);
        if self.space.report().is_nearly_full {
            self.executor.read(|_| self.unsaved.measure_keys(&state))?;
        }
        self.unsaved.see(&state);
        self.progress.show(&state);
        self.space.keep_from.store(self.executor.keep_from().get(), Ordering::Relaxed);
        self.space.step(DiskInput::Demand(self.unsaved.demand()));
        let record_bytes_max = self.space.policy().early_record_bytes_max();
        self.executor.limit_early_merges(record_bytes_max);
        if state.map().is_stored() && self.space.report().is_full {
            self.executor.release_records();
        }
        self.space.step(DiskInput::WantsCheckpoints(self.executor.wants_checkpoints()));
        self.space.step(DiskInput::DefectInReplay(self.executor.service().has_defect_in_replay()));
        self.follow_erasure()?;
        let before = self.metrics.state_record_bytes.get();
        let record_bytes = state.map().stored_bytes().live;
        if before == 0 && record_bytes > 0 {
            tracing::info!("the state is on disk: {} entries in {} MiB of records", state.len(), record_bytes >> 20);
        }
        self.metrics.state_record_bytes.set(record_bytes.cast_signed());
        self.metrics.state_entries.set(gauge(state.len()));
        self.metrics.state_bytes.set(gauge(state.map().bytes()));
        let measured = self.executor.read(|it| it.machine().measure(&synod_state::Space::new(&mut state.to_map())))?;
        self.metrics.show_service(&measured);
        let (entries, total) = self.executor.fetched();
        self.metrics.transfer_entries_fetched.set(entries.cast_signed());
        self.metrics.transfer_entries.set(total.cast_signed());
        self.space.erasure.note_transfer(total);
        Ok(())
    }

    /// Shows how far an erasure is. The digests of results are the only file that the executor does not purge.
    fn follow_erasure(&mut self) -> Ended {
        let erasing = self.executor.erasing()?;
        self.metrics.erasure_pending.set(erasing.is_some().into());
        let is_news = self.space.erasure.note(erasing, &self.path);
        if is_news
            && let Some(Erasing::Files(seq)) = erasing
            && let Some(checks) = &mut self.checks
            && let Some(replay) = &mut checks.replay
        {
            replay.forget_up_to(seq);
        }
        Ok(())
    }

    fn complete(&mut self, completion: Option<Completion>, done: Instant) -> Ended {
        if let Some(Completion::Executed { seq, .. }) = &completion {
            self.progress.note_executed(*seq);
        }
        if let Some(observed) = self.observer.look(&self.executor, completion.as_ref())? {
            (self.observe)(observed)?;
        }
        self.measure()?;
        self.results.send(Done { completion, closed: self.executor.closed(), at: done });
        Ok(())
    }

    /// Counts what a batch has executed. Repeated requests were counted before, and refused ones are not executed.
    /// `sizes` has the number of operations in each request.
    fn count(&self, outcomes: &[Executed], sizes: &[usize]) {
        let executed = outcomes.iter().zip(sizes).filter(|(outcome, _)| outcome.fate == ExecutionOutcome::Executed);
        let (requests, operations) = executed.fold((0, 0), |(count, sum), (_, size)| (count + 1, sum + *size as u64));
        self.metrics.batches_executed.inc();
        self.metrics.requests_executed.inc_by(requests);
        self.metrics.operations_executed.inc_by(operations);
        self.metrics.batch_operations.observe(count(operations));
    }
}

#[cfg(test)]
mod tests;
