//! What can be typed at the prompt.
//!
//! Commands that concern the replicas begin with a backslash. Every other line is passed to `synod kv`.

use crate::output;
use crate::start::check_lie;
use clap::Args;
use std::collections::BTreeSet;
use synod_kernel::{Membership, Protocol, ReplicaId};
use synod_lab::Attack;
use synod_server::kv::Kv;

/// A command.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Command {
    /// Explains the commands.
    Help,
    /// Shows the state of the replicas.
    Status,
    /// Kills a replica.
    Kill(ReplicaId),
    /// Starts a replica that was killed.
    Start(ReplicaId),
    /// Lets a replica lie, by the attack of this name.
    Lie(ReplicaId, &'static str),
    /// Cuts these replicas off from the others.
    Partition(BTreeSet<ReplicaId>),
    /// Starts all replicas as correct ones, and ends any partition.
    Heal,
    /// Ends the cluster.
    Quit,
    /// An operation on the store, in the words of `synod kv`.
    Store(Vec<String>),
}

/// The commands about replicas, and what is typed after them.
const OURS: [(&str, &str); 8] = [
    ("status", ""),
    ("kill", " N"),
    ("start", " N"),
    ("lie", " N ATTACK"),
    ("partition", " N..."),
    ("heal", ""),
    ("help", ""),
    ("quit", ""),
];

/// The answer to `\help`.
pub(super) const HELP: &str = r"What is typed without a backslash is for the store, as `synod kv` takes it:
  put hello world      get hello      del hello      range a z --limit 5

What can happen to the replicas, which are numbered from 0:
  \kill N              kill -9; it keeps what it has on disk
  \start N             start it again
  \lie N ATTACK        let it lie: silent, equivocate, lying-replies, and all
                       others that `synod attacks --brief` lists
  \partition N...      cut these replicas off from the others
  \heal                start all, and end lies and partitions

  \status              who takes part, and how many more faults are tolerated
  \quit                end the cluster; so do Ctrl-C and Ctrl-D

Up and Down recall earlier lines, and Ctrl-R searches them.
";

/// Reads a line; `None` if there is nothing in it. An error says what to type instead.
pub(super) fn parse(line: &[u8], protocol: Protocol, membership: &Membership) -> Result<Option<Command>, String> {
    let line = std::str::from_utf8(line).map_err(|_| "this line is not UTF-8".to_owned())?.trim();
    let Some(ours) = line.strip_prefix('\\') else { return store(line) };
    let mut words = ours.split_whitespace();
    let name = words.next().unwrap_or_default();
    let arguments = words.collect::<Vec<_>>();
    let usage = || {
        let more = OURS.iter().find(|(ours, _)| *ours == name).map_or("", |(_, more)| more);
        format!(r"type \{name}{more}, where N is a replica: {}", numbers(membership))
    };
    let id = |word: &str| {
        let id = word.parse().map(ReplicaId::new).ok().filter(|id| membership.contains(*id));
        id.ok_or_else(|| format!("there is no replica `{word}`: they are {}", numbers(membership)))
    };
    Ok(Some(match (name, &arguments[..]) {
        ("help" | "?", []) => Command::Help,
        ("status", []) => Command::Status,
        ("heal", []) => Command::Heal,
        ("quit" | "q", []) => Command::Quit,
        ("help" | "?" | "status" | "heal" | "quit" | "q", _) => return Err(format!(r"type \{name} alone")),
        ("kill", [word]) => Command::Kill(id(word)?),
        ("start", [word]) => Command::Start(id(word)?),
        ("lie", [word, attack]) => Command::Lie(id(word)?, lie(attack, protocol)?),
        ("partition", [_, ..]) => {
            let apart: BTreeSet<ReplicaId> = arguments.iter().map(|word| id(word)).collect::<Result<_, _>>()?;
            if apart.len() == usize::from(membership.size()) {
                return Err("name only some of the replicas: they are cut off from the others".to_owned());
            }
            Command::Partition(apart)
        }
        ("kill" | "start" | "lie" | "partition", _) => return Err(usage()),
        (other, _) => {
            let all: Vec<String> = OURS.iter().map(|(ours, _)| format!(r"\{ours}")).collect();
            return Err(format!(r"there is no \{other}, but {}", all.join(", ")));
        }
    }))
}

/// Which replicas there are.
fn numbers(membership: &Membership) -> String {
    match membership.size() {
        1 => "0".to_owned(),
        size => format!("0 to {}", size - 1),
    }
}

/// The attack of this name, if the protocol withstands it.
fn lie(name: &str, protocol: Protocol) -> Result<&'static str, String> {
    let attack = Attack::named(name, protocol).map_err(|unknown| unknown.to_string())?;
    let checked = check_lie(protocol, attack.name());
    checked.map_err(|failure| failure.message().unwrap_or_default().to_owned())?;
    Ok(attack.name())
}

/// An operation on the store. Its arguments are checked by `synod kv`.
fn store(line: &str) -> Result<Option<Command>, String> {
    let words = output::words(line).ok_or_else(|| "a quote has no end".to_owned())?;
    let Some(name) = words.first() else { return Ok(None) };
    let kv = Kv::augment_args(clap::Command::new("kv"));
    if kv.find_subcommand(name).is_some() {
        return Ok(Some(Command::Store(words)));
    }
    if OURS.iter().any(|(ours, _)| ours == name) {
        return Err(format!(r"type \{name}, with a backslash"));
    }
    let known: Vec<&str> = kv.get_subcommands().map(clap::Command::get_name).collect();
    Err(format!(r"there is no command `{name}`, but {}; \help explains them", known.join(", ")))
}

#[cfg(test)]
mod tests;
