//! The prompt of a demonstration that stays up. Its commands use the store, and inject faults into the replicas.
//! They are typed, or come from the page.

mod command;
mod editor;
mod lines;
mod remote;

pub(crate) use lines::{Lines, is_at_terminal};
pub(crate) use remote::{Orders, Remote};

use super::scene::Scene;
use super::watcher::{Seen, recovery};
use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::local::{self, Replicas};
use crate::output::{self, columns, fitted};
use crate::stderr::tell;
use command::{Command, HELP, parse};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::process::{self, Stdio};
use std::time::Duration;
use synod_client::Client;
use synod_folders::genesis::DevCluster;
use synod_kernel::{Membership, Protocol, ReplicaId};
use synod_lab::Attack;
use tokio::time::sleep;

/// How often to look whether a command has ended.
const LOOK: Duration = Duration::from_millis(10);

/// The cluster that the commands are about.
pub(crate) struct Prompt<'a> {
    made: &'a DevCluster,
    protocol: Protocol,
    membership: Membership,
    replicas: &'a mut Replicas,
    /// Asks the replicas for their status.
    client: &'a Client,
    /// What the replicas have reported so far.
    seen: Seen,
    /// The replicas that are cut off from the others.
    apart: BTreeSet<ReplicaId>,
    /// Collects what is said while a command of the page is carried out.
    answer: Option<String>,
    /// The commands of the page, and what the page is told.
    orders: Orders,
}

impl<'a> Prompt<'a> {
    /// A prompt for the cluster of a demonstration, given what the replicas have reported so far.
    pub(crate) fn new(
        scene: &Scene,
        made: &'a DevCluster,
        replicas: &'a mut Replicas,
        client: &'a Client,
        seen: Seen,
        orders: Orders,
    ) -> Self {
        let protocol = scene.protocol();
        let membership = scene.membership();
        Self { made, protocol, membership, replicas, client, seen, apart: BTreeSet::new(), answer: None, orders }
    }

    /// Carries out what is typed, if there are lines, and what the page orders, until the user or a signal ends it.
    pub(crate) async fn run(
        mut self,
        mut lines: Option<&mut Lines>,
        interrupts: &mut Interrupts,
    ) -> Result<(), Failure> {
        let typing = if lines.as_ref().is_some_and(|lines| lines.are_typed()) { Stdio::inherit } else { Stdio::null };
        loop {
            self.orders.faults.send_replace(self.faults());
            let line = tokio::select! {
                biased;
                _ = interrupts.next() => if lines.is_some() { None } else { return Ok(()) },
                Some(line) = async { Some(lines.as_mut()?.next().await) } => line?,
                Some((command, answer)) = self.orders.queue.recv() => {
                    let said = tokio::select! {
                        said = self.answer(command) => said,
                        _ = interrupts.next() => return Ok(()),
                    };
                    self.orders.faults.send_replace(self.faults());
                    // A browser that has left needs no answer.
                    let _ = answer.send(said);
                    continue;
                }
            };
            let Some(line) = line else { return output::print("") };
            let command = match parse(&line, self.protocol, &self.membership) {
                Ok(None) => continue,
                Ok(Some(Command::Quit)) => return Ok(()),
                Ok(Some(command)) => command,
                Err(why) => {
                    tell!("{}", fitted(&why, columns()).trim_end());
                    continue;
                }
            };
            let mut carried_out = std::pin::pin!(self.carry_out(command, typing()));
            let done = loop {
                tokio::select! {
                    done = &mut carried_out => break done,
                    // Ctrl-C also reaches the command that has the terminal, and is meant for that.
                    signal = interrupts.next() => if signal != "SIGINT" { return Ok(()) },
                }
            };
            if let Err(failure) = done {
                tell!("{}", failure.message().unwrap_or_default());
            }
        }
    }

    /// Carries out a command of the page, and returns what the prompt would have printed.
    async fn answer(&mut self, command: Command) -> String {
        self.answer = Some(String::new());
        let failure = self.carry_out(command, Stdio::null()).await.err();
        self.answer.take().unwrap_or_default() + failure.as_ref().and_then(Failure::message).unwrap_or_default()
    }

    /// What has been done to the replicas, of the type `Faults` in the page's `cluster-types.ts`.
    fn faults(&self) -> Value {
        let replicas = &*self.replicas;
        let of = |id| {
            let is_apart = self.apart.contains(&id);
            json!({ "runs": replicas.is_running(id), "lie": replicas.lie(id), "is_apart": is_apart })
        };
        json!({ "can_cut": replicas.has_network(), "replicas": self.membership.replicas().map(of).collect::<Value>() })
    }

    async fn carry_out(&mut self, command: Command, input: Stdio) -> Result<(), Failure> {
        match command {
            Command::Help => output::print(HELP)?,
            Command::Quit => {}
            Command::Status => self.call("status", &[], input).await?,
            Command::Store(words) => self.call("kv", &self.showing_lies(words), input).await?,
            Command::Kill(id) => self.kill(id)?,
            Command::Start(id) if self.replicas.is_running(id) => self.say(&format!("replica {id} runs already"))?,
            Command::Start(id) => self.start(&[id]).await?,
            Command::Lie(id, attack) => self.lie(id, attack)?,
            Command::Partition(apart) => self.part(apart)?,
            Command::Heal => self.heal().await?,
        }
        let honest: Vec<ReplicaId> = self.membership.replicas().filter(|id| self.is_honest(*id)).collect();
        for news in self.seen.look(self.client, &honest, &self.membership).await {
            self.say(&news)?;
        }
        self.replicas.check()
    }

    /// Adds `--answers` to a command of `synod kv` while a replica sends wrong results, so that each lie shows.
    fn showing_lies(&self, mut words: Vec<String>) -> Vec<String> {
        let has_liar = self.membership.replicas().any(|id| self.replicas.lie(id) == Some("lying-replies"));
        if has_liar && !words.iter().any(|word| word == "--answers") {
            words.insert(0, "--answers".to_owned());
        }
        words
    }

    /// Runs another command of this program, which has the terminal until it ends.
    async fn call(&self, name: &str, words: &[String], input: Stdio) -> Result<(), Failure> {
        let mut command = process::Command::new(self.replicas.program());
        let command = command.arg(name).arg("--dir").arg(&self.made.client).args(words).stdin(input);
        let refused = |error| Failure::new(Cause::Disk, format_args!("cannot run `{name}`: {error}"));
        let mut child = command.spawn().map_err(refused)?;
        // It has told the user whether it succeeded.
        while child.try_wait().map_err(refused)?.is_none() {
            sleep(LOOK).await;
        }
        Ok(())
    }

    fn kill(&mut self, id: ReplicaId) -> Result<(), Failure> {
        if !self.replicas.is_running(id) {
            return self.say(&format!(r"replica {id} does not run; \start {id} starts it"));
        }
        self.replicas.kill(id)?;
        self.replicas.corrupt(id, None);
        let is_primary = self.membership.primary(self.seen.view) == id;
        let next = if is_primary && self.honest_together() >= self.membership.strong() {
            ". It was the primary: the next read or write waits until the others have replaced it"
        } else {
            ""
        };
        self.say(&format!("replica {id} is killed{next}"))?;
        self.warn()
    }

    /// Starts replicas that do not run, as honest ones. Waits until they have caught up with a quorum, if one has gone
    /// on without them.
    async fn start(&mut self, ids: &[ReplicaId]) -> Result<(), Failure> {
        for id in ids {
            self.replicas.corrupt(*id, None);
            self.replicas.restart(*id)?;
        }
        if !self.membership.replicas().any(|id| self.replicas.is_liar(id)) {
            self.orders.healed.notify_one();
        }
        for id in ids {
            let is_reached = |other: &ReplicaId| self.apart.contains(other) == self.apart.contains(id);
            let others = self.membership.replicas().filter(|other| self.is_honest(*other) && !ids.contains(other));
            let others: Vec<ReplicaId> = others.filter(is_reached).collect();
            let news = if others.len() >= self.membership.strong() {
                recovery(self.client, *id, &others).await.unwrap_or_else(|failed| failed)
            } else {
                format!("replica {id} runs again")
            };
            self.say(&news)?;
        }
        self.warn()
    }

    fn lie(&mut self, id: ReplicaId, attack: &'static str) -> Result<(), Failure> {
        self.replicas.kill(id)?;
        self.replicas.corrupt(id, Some(attack));
        self.replicas.restart(id)?;
        self.say(&format!("replica {id} lies from now on"))?;
        let description = Attack::named(attack, self.protocol).ok().and_then(Attack::description);
        description.map_or(Ok(()), |description| {
            self.say(&format!("{attack}: {} {}", description.tells, description.withstood))
        })?;
        self.warn()
    }

    fn part(&mut self, apart: BTreeSet<ReplicaId>) -> Result<(), Failure> {
        if !self.replicas.part(&apart) {
            return self.say("links can be cut only in a cluster that ends with the demonstration: leave out --dir");
        }
        let (cut, rest): (Vec<_>, Vec<_>) = self.membership.replicas().partition(|id| apart.contains(id));
        self.apart = apart;
        let are = if cut.len() == 1 { "is" } else { "are" };
        self.say(&format!("{} {are} cut off from {}; clients reach all of them", named(&cut), named(&rest)))?;
        self.warn()
    }

    async fn heal(&mut self) -> Result<(), Failure> {
        self.replicas.part(&BTreeSet::new());
        self.apart.clear();
        let faulty: Vec<ReplicaId> = self.membership.replicas().filter(|id| !self.is_honest(*id)).collect();
        for id in &faulty {
            self.replicas.kill(*id)?;
        }
        self.start(&faulty).await?;
        local::wait_until_connected(self.replicas, self.made).await?;
        self.say("all replicas run, are honest and reach each other")?;
        let proved: Vec<ReplicaId> = self.seen.evidence.keys().copied().collect();
        if proved.is_empty() {
            return Ok(());
        }
        let counts = if proved.len() == 1 { "it counts" } else { "they count" };
        self.say(&format!(
            "The proof against {} stays: {counts} as faulty until a change brings new keys",
            named(&proved)
        ))
    }

    fn is_honest(&self, id: ReplicaId) -> bool {
        self.replicas.is_running(id) && !self.replicas.is_liar(id)
    }

    /// The largest number of honest replicas that reach each other.
    fn honest_together(&self) -> usize {
        let honest = self.membership.replicas().filter(|id| self.is_honest(*id));
        let (cut, rest): (Vec<_>, Vec<_>) = honest.partition(|id| self.apart.contains(id));
        cut.len().max(rest.len())
    }

    /// Says so if there are more faults than the cluster tolerates.
    fn warn(&mut self) -> Result<(), Failure> {
        let tolerated = usize::from(self.membership.tolerated());
        let needed = self.membership.strong();
        let liars = self.membership.replicas().filter(|id| self.replicas.is_liar(*id)).count();
        let together = self.honest_together();
        if liars > tolerated {
            self.say(&format!(
                "{liars} replicas lie, and the cluster tolerates {tolerated}: from now on clients may be deceived. \
                 \\heal ends it"
            ))
        } else if together < needed {
            let unless = if liars > 0 { " unless a liar helps" } else { "" };
            self.say(&format!(
                "That is more than the cluster tolerates: it needs {needed} honest replicas that reach each other, and \
                 has {together}. Reads and writes wait{unless}, and nothing is lost. \\heal ends it"
            ))
        } else {
            Ok(())
        }
    }

    /// Prints a sentence in lines that fit, or adds it to the answer for the page.
    fn say(&mut self, sentence: &str) -> Result<(), Failure> {
        let Some(answer) = &mut self.answer else { return output::print(&fitted(sentence, columns())) };
        answer.extend([sentence, "\n"]);
        Ok(())
    }
}

/// `replica 1`, `replicas 0 and 1`, `replicas 0, 1 and 2`.
fn named(ids: &[ReplicaId]) -> String {
    let numbers: Vec<String> = ids.iter().map(ToString::to_string).collect();
    match numbers.split_last() {
        Some((last, [])) => format!("replica {last}"),
        Some((last, before)) => format!("replicas {} and {last}", before.join(", ")),
        None => "no replica".to_owned(),
    }
}
