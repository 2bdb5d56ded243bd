//! The prompt as the page uses it: a button sends a line, and gets what the prompt would have printed.
//!
//! Every user of this machine can reach the page's port. So a line counts only after the secret in the address that
//! the demonstration has printed. Even then it can neither end the demonstration nor name a file.

use super::LOOK;
use super::command::{Command, parse};
use crate::demo::scene::Scene;
use crate::failure::{Cause, Failure};
use crate::local::Replicas;
use serde_json::{Value, json};
use std::io::{self, Read, Seek};
use std::path::{Path, PathBuf};
use std::process::{self, Stdio};
use std::sync::Arc;
use std::thread;
use synod_kernel::{Membership, Protocol};
use synod_server::page::{Board, Source};
use tokio::sync::{Notify, Semaphore, mpsc, oneshot, watch};

/// Bytes of a line, at most.
const LINE_BYTES_MAX: usize = 4096;
/// Commands about replicas that wait, and operations on the store that run, at most.
const AT_ONCE_MAX: usize = 4;
const BUSY: &str = "the demo is still busy with earlier commands";

/// The page's end.
pub(crate) struct Remote {
    /// The samples of the cluster.
    pub(crate) board: Board,
    protocol: Protocol,
    membership: Membership,
    program: PathBuf,
    client: PathBuf,
    orders: mpsc::Sender<Order>,
    faults: watch::Receiver<Value>,
    operations: Semaphore,
}

/// The prompt's end.
pub(crate) struct Orders {
    /// The commands about replicas.
    pub(super) queue: mpsc::Receiver<Order>,
    /// What has been done to the replicas.
    pub(super) faults: watch::Sender<Value>,
    /// Is notified when replicas have been started, and none lies any more.
    pub(crate) healed: Arc<Notify>,
}

/// A command about replicas, and where its answer goes.
pub(super) type Order = (Command, oneshot::Sender<String>);

impl Remote {
    /// Makes both ends, and a new secret.
    pub(crate) fn new(scene: &Scene, replicas: &Replicas, client: &Path) -> Result<(Self, Orders), Failure> {
        let (orders, queue) = mpsc::channel(AT_ONCE_MAX);
        let faults = watch::Sender::new(Value::Null);
        let remote = Self {
            board: Board::new().map_err(|error| Failure::new(Cause::Disk, error))?,
            protocol: scene.protocol(),
            membership: scene.membership(),
            program: replicas.program().to_owned(),
            client: client.to_owned(),
            orders,
            faults: faults.subscribe(),
            operations: Semaphore::new(AT_ONCE_MAX),
        };
        Ok((remote, Orders { queue, faults, healed: Arc::default() }))
    }

    /// Runs `synod kv`. This does not occupy the prompt, so a write that waits for a quorum keeps nobody from healing.
    fn operate(&self, words: &[String]) -> io::Result<String> {
        let Ok(_turn) = self.operations.try_acquire() else { return Ok(BUSY.to_owned()) };
        let mut output = tempfile::tempfile()?;
        let mut command = process::Command::new(&self.program);
        command.arg("kv").arg("--dir").arg(&self.client).args(words).stdin(Stdio::null());
        let mut child = command.stdout(output.try_clone()?).stderr(output.try_clone()?).spawn()?;
        while child.try_wait()?.is_none() {
            if self.orders.is_closed() {
                child.kill()?;
            }
            thread::sleep(LOOK);
        }
        output.rewind()?;
        let mut said = Vec::new();
        output.read_to_end(&mut said)?;
        Ok(String::from_utf8_lossy(&said).into_owned())
    }

    fn order(&self, command: Command) -> String {
        let (answer, answered) = oneshot::channel();
        if self.orders.try_send((command, answer)).is_err() {
            return BUSY.to_owned();
        }
        answered.blocking_recv().unwrap_or_else(|_| "the demo has ended".to_owned())
    }
}

impl Source for Remote {
    fn report(&self, secret: &str) -> Value {
        let mut report = self.board.report(secret);
        let attacks = crate::web::attack_groups(self.protocol);
        report["demo"] = json!({ "attacks": attacks, "faults": *self.faults.borrow() });
        report
    }

    /// Takes the secret, a space, and a line for the prompt.
    fn command(&self, body: &str) -> Option<String> {
        let (secret, line) = body.split_once(' ')?;
        if !self.board.is_secret(secret) {
            return None;
        }
        Some(match offered(line, self.protocol, &self.membership) {
            Ok(Command::Store(words)) => self.operate(&words).unwrap_or_else(|why| format!("cannot run `kv`: {why}")),
            Ok(command) => self.order(command),
            Err(why) => why,
        })
    }
}

/// Reads a line as the prompt does, and refuses what the page does not offer.
fn offered(line: &str, protocol: Protocol, membership: &Membership) -> Result<Command, String> {
    if line.len() > LINE_BYTES_MAX {
        return Err(format!("a command of the page has at most {LINE_BYTES_MAX} bytes"));
    }
    let refusal = r"the page offers put KEY VALUE, get KEY, del KEY, \kill, \start, \lie, \partition and \heal";
    match parse(line.as_bytes(), protocol, membership)? {
        Some(Command::Store(mut words)) if matches!((&*words[0], words.len()), ("put", 3) | ("get" | "del", 2)) => {
            // A key or a value must not become an option, such as `--file`.
            words.insert(1, "--".to_owned());
            Ok(Command::Store(words))
        }
        Some(Command::Store(_) | Command::Help | Command::Status | Command::Quit) | None => Err(refusal.to_owned()),
        Some(
            command @ (Command::Kill(_) | Command::Start(_) | Command::Lie(..) | Command::Partition(_) | Command::Heal),
        ) => Ok(command),
    }
}

#[cfg(test)]
mod tests;
