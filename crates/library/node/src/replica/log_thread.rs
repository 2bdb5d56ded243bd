//! The thread that writes the log.
//!
//! It uses group commit: it appends all commands that are waiting, syncs once, and reports how many commands are
//! durable. A failed write or sync is never retried and ends the replica, because the state of the disk is unknown
//! after it. A write that finds no space has not failed yet: [`DiskSpace`] frees space for it, or lets it wait.
//!
//! Soon after something was written, and when nothing else waits, the thread lets the log write parity for it.

use super::durability;
use super::error::RunError;
use crate::disk_space::DiskSpace;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use synod_driver::Rewrite;
use synod_kernel::gate::LogCommand;
use synod_kernel::{Encode, Process};
use synod_net::metrics::{Meter, Metrics, Stage, count};
use synod_storage::log::{Log, LogError};
use synod_storage::{Disk, Failure};
use tokio::sync::watch;

/// Commands in one group, at most, so that the first ones do not wait too long.
const GROUP_MAX: usize = 4096;

/// How long what was written last may lack parity, unless the thread is busy. Parity takes a sync, so it is not written
/// for each group.
const EXPOSED_MAX: Duration = Duration::from_secs(1);

/// A command to the log.
pub(super) enum Command {
    /// Append a record.
    Append(Vec<u8>),
    /// Replace all records by records of these lengths, each of which is encoded only when it is written.
    Replace(Vec<usize>, Box<dyn Iterator<Item = Vec<u8>> + Send>),
}

impl Command {
    /// The bytes that the command writes, and so the memory that it keeps in use, at most.
    fn size(&self) -> u64 {
        let bytes = match self {
            Self::Append(record) => record.len(),
            Self::Replace(lengths, _) => lengths.iter().sum(),
        };
        bytes as u64
    }
}

impl From<LogCommand> for Command {
    fn from(command: LogCommand) -> Self {
        match command {
            LogCommand::Append(record) => Self::Append(record),
            LogCommand::Replace(all) => Self::Replace(all.iter().map(Vec::len).collect(), Box::new(all.into_iter())),
        }
    }
}

impl<P: Process> From<Rewrite<P>> for Command {
    fn from(Rewrite { records, lengths }: Rewrite<P>) -> Self {
        Self::Replace(lengths, Box::new(records.into_iter().map(|record| record.to_bytes())))
    }
}

/// A handle to the thread.
pub(super) struct LogThread {
    /// Each command, with the time at which it was given.
    commands: Option<mpsc::Sender<(Instant, Command)>>,
    durable: watch::Receiver<Durable>,
    /// Bytes of all commands that were given.
    given: u64,
    thread: Option<JoinHandle<Result<(), LogError>>>,
    path: PathBuf,
}

impl LogThread {
    /// Starts the thread with an open log in the data folder `path`.
    pub(super) fn start<D: Disk + 'static>(
        log: Log<D>,
        path: PathBuf,
        metrics: Arc<Metrics>,
        space: Arc<DiskSpace>,
    ) -> io::Result<Self>
    where
        D::File: 'static,
        D::Lock: 'static,
    {
        let (commands, waiting) = mpsc::channel();
        let (position, durable) = watch::channel(Durable::default());
        let meter = metrics.stage(Stage::Log);
        let writer = Writer { log, position, metrics, meter, space, warned: false, exposed: Some(Instant::now()) };
        let thread = thread::Builder::new().name("log".to_owned()).spawn(move || writer.run(&waiting))?;
        Ok(Self { commands: Some(commands), durable, given: 0, thread: Some(thread), path })
    }

    /// Sends a command to the thread. The n-th command has position n.
    pub(super) fn command(&mut self, command: impl Into<Command>) {
        let command = command.into();
        self.given += command.size();
        // If the thread has ended, `changed` returns the reason.
        let _ = self.commands.as_ref().map(|commands| commands.send((Instant::now(), command)));
    }

    /// Waits for progress, and returns how many commands are durable. Cancel-safe.
    pub(super) async fn changed(&mut self) -> Result<u64, RunError> {
        match self.durable.changed().await {
            Ok(()) => Ok(self.durable.borrow_and_update().commands),
            Err(_) => Err(self.end().err().unwrap_or(RunError::ThreadEnded("log"))),
        }
    }

    /// The bytes of the commands that are not durable yet. A compaction may write a large log again, and a faulty
    /// replica can cause many of them in a short time.
    pub(super) fn pending_bytes(&self) -> u64 {
        self.given - self.durable.borrow().bytes
    }

    /// Finishes all commands and closes the log.
    pub(super) fn end(&mut self) -> Result<(), RunError> {
        // Closing the channel is what ends the thread, after the commands that are still in it.
        self.commands = None;
        match self.thread.take().map(JoinHandle::join) {
            None | Some(Ok(Ok(()))) => Ok(()),
            Some(Ok(Err(error))) => Err(RunError::log(self.path.clone(), error)),
            Some(Err(_)) => Err(RunError::ThreadEnded("log")),
        }
    }
}

/// The progress of the thread.
#[derive(Clone, Copy, Debug, Default)]
struct Durable {
    commands: u64,
    /// Bytes of the durable commands.
    bytes: u64,
}

struct Writer<D: Disk> {
    log: Log<D>,
    position: watch::Sender<Durable>,
    metrics: Arc<Metrics>,
    meter: Meter,
    space: Arc<DiskSpace>,
    /// Whether the warning about a full disk was logged.
    warned: bool,
    /// Since when something in the log may lack parity.
    exposed: Option<Instant>,
}

impl<D: Disk> Writer<D> {
    fn run(mut self, waiting: &mpsc::Receiver<(Instant, Command)>) -> Result<(), LogError> {
        let mut done = Durable::default();
        while let Some((since, first)) = self.next(waiting)? {
            // The first command has waited longest.
            let begun = self.meter.waited(since, Instant::now());
            let before = done.commands;
            let others = std::iter::from_fn(|| waiting.try_recv().ok()).map(|(_, command)| command);
            for command in std::iter::once(first).chain(others.take(GROUP_MAX - 1)) {
                done.commands += 1;
                done.bytes += command.size();
                self.execute(command, done.commands)?;
            }
            self.sync()?;
            self.exposed.get_or_insert_with(Instant::now);
            self.meter.worked(begun);
            self.metrics.log_group_records.observe(count(done.commands - before));
            durability::durable(done.commands);
            self.position.send_replace(done);
        }
        // Without the seal, later damage to the last records would pass for a torn write, and they would be dropped.
        self.log.seal().map(drop)
    }

    /// The next command; `None` after the last one. While there is none, this prepares and protects the log.
    fn next(&mut self, waiting: &mpsc::Receiver<(Instant, Command)>) -> Result<Option<(Instant, Command)>, LogError> {
        if let Ok(next) = waiting.try_recv() {
            return Ok(Some(next));
        }
        self.prepare()?;
        if let Some(since) = self.exposed {
            match waiting.recv_timeout(EXPOSED_MAX.saturating_sub(since.elapsed())) {
                Err(RecvTimeoutError::Timeout) => self.protect()?,
                next => return Ok(next.ok()),
            }
        }
        Ok(waiting.recv().ok())
    }

    /// Writes parity for what has none, unless the disk is full: some file systems need space to overwrite a file.
    fn protect(&mut self) -> Result<(), LogError> {
        self.exposed = None;
        if self.space.report().is_full { Ok(()) } else { self.log.protect() }
    }

    /// Makes the appended records durable. If the group only replaced the log, there is nothing to sync.
    fn sync(&mut self) -> Result<(), LogError> {
        if self.log.appended() > self.log.durable() {
            let begun = Instant::now();
            self.log.sync()?;
            self.metrics.log_sync_seconds.observe(begun.elapsed().as_secs_f64());
            self.metrics.log_syncs.inc();
        }
        Ok(())
    }

    /// Prepares the next segment while the thread is idle. An error, such as a full disk, is not fatal yet, because the
    /// current segment may suffice.
    fn prepare(&mut self) -> Result<(), LogError> {
        if self.space.report().is_full {
            // The space that is left is for what is needed now.
            return Ok(());
        }
        match self.space.preparing(|| self.log.prepare()) {
            Err(LogError::Disk(error)) if error.failure == Failure::Full => {
                if !self.warned {
                    tracing::warn!("the disk is almost full: {error}");
                }
                self.warned = true;
                Ok(())
            }
            prepared => {
                self.warned = false;
                prepared
            }
        }
    }

    fn execute(&mut self, command: Command, position: u64) -> Result<(), LogError> {
        match command {
            Command::Append(record) => {
                self.log.append(&record)?;
                durability::appended(position);
                self.metrics.log_records.inc();
                self.metrics.log_bytes.inc_by(record.len() as u64);
            }
            Command::Replace(lengths, records) => {
                durability::replaces(position);
                self.log.replace_from(&lengths, records)?;
                self.metrics.log_compactions.inc();
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
