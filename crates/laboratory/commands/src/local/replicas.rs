//! Runs the replicas of a local cluster as child processes.
//!
//! No replica outlives this process: each reads from a pipe and ends when our end closes, even if we are killed.
//! Dropping [`Replicas`] kills those that still run, and no other process.

use super::network::Network;
use crate::failure::{Cause, Failure};
use std::collections::BTreeSet;
use std::env;
use std::fmt;
use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};
use synod_kernel::ReplicaId;

/// How long replicas may take to shut down before they are killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
const LOOK: Duration = Duration::from_millis(10);
/// How many lines of its log are shown if a replica ends unexpectedly.
const LINES_SHOWN: usize = 5;

/// A replica that is started with `--attack`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Liar {
    /// The replica that lies.
    pub(crate) id: ReplicaId,
    /// The name of its attack.
    pub(crate) lie: &'static str,
}

/// The running replicas of a local cluster.
pub(crate) struct Replicas {
    program: PathBuf,
    nodes: Vec<Node>,
    network: Option<Network>,
}

struct Node {
    folder: PathBuf,
    /// The name of its attack; `None` if it is honest.
    lie: Option<&'static str>,
    child: Option<Child>,
}

impl Replicas {
    /// Starts a replica in each folder, one of them lying if `liar` is given.
    pub(crate) fn start(folders: &[PathBuf], liar: Option<Liar>) -> Result<Self, Failure> {
        Self::start_in(None, folders, liar)
    }

    /// Like [`Self::start`], but behind the relays of `network`, if one is given.
    pub(crate) fn start_in(network: Option<Network>, folders: &[PathBuf], liar: Option<Liar>) -> Result<Self, Failure> {
        let program = env::current_exe().map_err(|error| {
            Failure::new(Cause::Disk, format_args!("cannot find this program to start replicas with: {error}"))
        })?;
        let node = |(id, folder): (ReplicaId, &PathBuf)| Node {
            folder: folder.clone(),
            lie: liar.filter(|liar| liar.id == id).map(|liar| liar.lie),
            child: None,
        };
        let ids = (0..).map(ReplicaId::new);
        let mut replicas = Self { program, nodes: ids.clone().zip(folders).map(node).collect(), network };
        for id in ids.take(folders.len()) {
            replicas.restart(id)?;
        }
        Ok(replicas)
    }

    /// Starts a replica that is not running.
    pub(crate) fn restart(&mut self, id: ReplicaId) -> Result<(), Failure> {
        let node = &mut self.nodes[id.index()];
        let refused = |what: &dyn fmt::Display, error: io::Error| {
            Failure::new(Cause::Disk, format_args!("{what}: cannot start replica {id}: {error}"))
        };
        let log_path = log_path(&node.folder);
        let log = OpenOptions::new().create(true).append(true).open(&log_path);
        let log = log.map_err(|error| refused(&log_path.display(), error))?;
        let log_too = log.try_clone().map_err(|error| refused(&log_path.display(), error))?;
        let child = command(&self.program, node, log, log_too).spawn();
        node.child = Some(child.map_err(|error| refused(&self.program.display(), error))?);
        if let Some(network) = &self.network {
            network.join(id);
        }
        Ok(())
    }

    /// Lets a replica carry out the attack of this name from its next start on, or none.
    pub(crate) fn corrupt(&mut self, id: ReplicaId, lie: Option<&'static str>) {
        self.nodes[id.index()].lie = lie;
    }

    /// Cuts these replicas off from the others, and ends any other partition. Returns whether that is possible.
    pub(crate) fn part(&self, apart: &BTreeSet<ReplicaId>) -> bool {
        if let Some(network) = &self.network {
            network.part(apart.clone());
        }
        self.network.is_some()
    }

    /// Whether a replica runs, as far as we know.
    pub(crate) fn is_running(&self, id: ReplicaId) -> bool {
        self.nodes[id.index()].child.is_some()
    }

    /// Whether a replica lies, or will when it is started.
    pub(crate) fn is_liar(&self, id: ReplicaId) -> bool {
        self.nodes[id.index()].lie.is_some()
    }

    /// The name of the attack that a replica carries out.
    pub(crate) fn lie(&self, id: ReplicaId) -> Option<&'static str> {
        self.nodes[id.index()].lie
    }

    /// Whether links can be cut.
    pub(crate) fn has_network(&self) -> bool {
        self.network.is_some()
    }

    /// This program, as which the replicas run.
    pub(crate) fn program(&self) -> &Path {
        &self.program
    }

    /// Kills a replica with SIGKILL.
    pub(crate) fn kill(&mut self, id: ReplicaId) -> Result<(), Failure> {
        let Some(mut child) = self.nodes[id.index()].child.take() else { return Ok(()) };
        let killed = child.kill().and_then(|()| child.wait());
        killed.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot kill replica {id}: {error}")))?;
        if let Some(network) = &self.network {
            network.leave(id);
        }
        Ok(())
    }

    /// Fails if a replica has ended unexpectedly. It then counts as one that does not run.
    pub(crate) fn check(&mut self) -> Result<(), Failure> {
        for (id, node) in (0..).map(ReplicaId::new).zip(&mut self.nodes) {
            if let Some(status) = node.child.as_mut().and_then(|child| child.try_wait().ok().flatten()) {
                node.child = None;
                if let Some(network) = &self.network {
                    network.leave(id);
                }
                let log = fs::read_to_string(log_path(&node.folder)).unwrap_or_default();
                let lines: Vec<&str> = log.lines().collect();
                let last = lines[lines.len().saturating_sub(LINES_SHOWN)..].join("\n  ");
                let sentence = format!("replica {id} ended ({status}); the last it said was\n  {last}");
                return Err(Failure::new(Cause::Failed, sentence));
            }
        }
        Ok(())
    }

    /// Shuts the replicas down in an orderly way.
    pub(crate) fn end(mut self) {
        let mut waiting: Vec<&mut Child> = self.nodes.iter_mut().filter_map(|node| node.child.as_mut()).collect();
        // The replicas were started with `--until-stdin-closes`.
        for child in &mut waiting {
            drop(child.stdin.take());
        }
        let until = Instant::now() + SHUTDOWN_TIMEOUT;
        while !waiting.is_empty() && Instant::now() < until {
            waiting.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
            thread::sleep(LOOK);
        }
    }
}

impl Drop for Replicas {
    fn drop(&mut self) {
        for child in self.nodes.iter_mut().filter_map(|node| node.child.as_mut()) {
            // The replica may have ended already, so an error is ignored.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// The log file of a replica, beside its folder.
pub(crate) fn log_path(folder: &Path) -> PathBuf {
    folder.with_extension("log")
}

fn command(program: &Path, node: &Node, output: File, errors: File) -> Command {
    let mut command = Command::new(program);
    command.arg("start").arg("--dir").arg(&node.folder).arg("--until-stdin-closes");
    if let Some(lie) = node.lie {
        command.args(["--attack", lie]);
    }
    // In its own process group, so that Ctrl-C signals only us and we shut the replicas down.
    command.stdin(Stdio::piped()).stdout(output).stderr(errors).process_group(0);
    command
}
