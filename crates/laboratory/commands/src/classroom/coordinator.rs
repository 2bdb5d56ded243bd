//! `synod lab coordinator`: shows what the nodes report, and passes on what its user types.

use crate::classroom::arguments::{CoordinatorArguments, cluster, guarded};
use crate::classroom::gathering::{Gathering, News, Nodes};
use crate::classroom::messages::{Answer, NodeMessage, Order};
use crate::classroom::record::{Known, Record, named};
use std::collections::BTreeMap;
use std::fmt;
use std::io::{self, BufRead};
use std::net::SocketAddr;
use std::thread;
use std::time::Duration;
use synod_lab::positions::VALUE_BYTES_MAX;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::interrupts::Interrupts;
use synod_terminal::{output, runtime};
use tokio::sync::mpsc;

/// Typed lines that wait to be carried out, at most.
const LINES_MAX: usize = 16;
/// How long nodes may take to end when they are told to.
pub(crate) const ENDING_MAX: Duration = Duration::from_secs(5);

const HELP: &str = "  propagate NODE POSITION VALUE   have a node propose a value at a position
  exit [NODE]                     end a node, or all of them and the coordinator
  help                            this";

/// A typed command.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Command {
    Propagate { node: u16, position: u64, value: String },
    Exit(Option<u16>),
    Help,
}

impl Command {
    /// Reads a line. `None` if it is empty.
    fn parse(line: &str, nodes: u16) -> Result<Option<Self>, String> {
        let node = |word: &str| match word.parse() {
            Ok(node) if node < nodes => Ok(node),
            _ => Err(format!("`{word}` is no node: they are numbered from 0 to {}", nodes - 1)),
        };
        let mut words = line.split_whitespace();
        match words.next() {
            None => Ok(None),
            Some("help") => Ok(Some(Self::Help)),
            Some("exit") => words.next().map(node).transpose().map(|node| Some(Self::Exit(node))),
            Some("propagate") => {
                let (Some(who), Some(position)) = (words.next(), words.next()) else {
                    return Err("it is `propagate NODE POSITION VALUE`".to_owned());
                };
                let value = words.collect::<Vec<_>>().join(" ");
                if value.is_empty() || value.len() > VALUE_BYTES_MAX {
                    return Err(format!("a value has 1 to {VALUE_BYTES_MAX} bytes"));
                }
                let number = position.parse().map_err(|_| format!("`{position}` is no position: they count from 0"))?;
                Ok(Some(Self::Propagate { node: node(who)?, position: number, value }))
            }
            Some(other) => Err(format!("there is no command `{other}`; `help` lists them")),
        }
    }
}

/// Waits for the nodes, and then carries out commands until it is told to end.
///
/// # Errors
/// If the arguments make no sense, or the system refuses something.
pub(crate) fn run(arguments: &CoordinatorArguments) -> Result<(), Failure> {
    let CoordinatorArguments { ip, port, nodes, protocol, guard } = *arguments;
    let protocol = if guard { guarded(protocol)? } else { protocol };
    let membership = cluster(protocol, nodes)?;
    let nodes = membership.size();
    runtime::block_on(async {
        let mut interrupts = Interrupts::new()?;
        let gathering = Gathering::open(SocketAddr::new(ip, port), protocol, membership).await?;
        let address = gathering.address()?;
        let program = output::program();
        say(format_args!(
            "waiting for {nodes} nodes that run {protocol}, of which {} may {}; each joins with\n\n  \
             {program} lab node IP PORT --coord-ip {} --coord-port {} --coord-key {}\n",
            membership.tolerated(),
            protocol.harm(),
            address.ip(),
            address.port(),
            gathering.key()
        ))?;
        tokio::select! {
            ended = async { lead(gathering.gather(|news| tell_news(&news, nodes)).await?).await } => ended,
            signal = interrupts.next() => say(format_args!("{signal}: ending; the nodes notice, and end too")),
        }
    })
}

fn say(line: impl fmt::Display) -> Result<(), Failure> {
    // The coordinator goes on without a reader, because the nodes need it.
    output::show(&format!("{line}\n")).map(drop)
}

fn tell_news(news: &News, nodes: u16) -> Result<(), Failure> {
    match news {
        News::Registered { number, address } => {
            say(format_args!("node {number} of 0 to {} registered from {address}", nodes - 1))
        }
        News::Left { number, why: None } => say(format_args!("node {number} has left; another one can take its place")),
        News::Left { number, why: Some(why) } => {
            say(format_args!("node {number} has left, and another one can take its place: {}", harmless(why)))
        }
        News::TurnedAway { address, why } => {
            say(format_args!("a node at {address} was turned away: {}", harmless(why)))
        }
    }
}

/// The lines of standard input. A thread reads them that nobody waits for, because a blocked read cannot be stopped,
/// and the process has to end without it.
fn lines() -> Result<mpsc::Receiver<String>, Failure> {
    let (typed, lines) = mpsc::channel(LINES_MAX);
    let read = move || {
        for line in io::stdin().lock().split(b'\n').map_while(Result::ok) {
            if typed.blocking_send(String::from_utf8_lossy(&line).into_owned()).is_err() {
                return;
            }
        }
    };
    let spawned = thread::Builder::new().name("stdin".to_owned()).spawn(read);
    spawned.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot read standard input: {error}")))?;
    Ok(lines)
}

async fn lead(mut nodes: Nodes) -> Result<(), Failure> {
    say(format_args!("all are there; tell them what to do:\n{HELP}"))?;
    let mut typed = lines()?;
    let mut record = Record::default();
    let mut has_forked = false;
    loop {
        tokio::select! {
            heard = nodes.next() => {
                let Some((node, report)) = heard else { return say("all nodes are gone") };
                record.hear(node, report.as_ref());
                tell(node, report)?;
                if !has_forked && let Some((position, values)) = record.fork() {
                    has_forked = true;
                    say(format_args!("VIOLATED: {}", harmless(&forked(position, values))))?;
                }
            }
            // After the end of standard input this branch is disabled, and the nodes go on.
            Some(line) = typed.recv() => {
                let (node, is_sent) = match Command::parse(&line, nodes.count()) {
                    Ok(None) => continue,
                    Ok(Some(Command::Help)) => {
                        say(HELP)?;
                        continue;
                    }
                    Ok(Some(Command::Exit(None))) => return end(nodes).await,
                    Ok(Some(Command::Exit(Some(node)))) => (node, nodes.order(node, &Order::Exit).await),
                    Ok(Some(Command::Propagate { node, position, value })) => {
                        let order = nodes.propagate(node, position, &value).await;
                        if let Some(order) = order {
                            record.open(order, position);
                        }
                        (node, order.is_some())
                    }
                    Err(why) => {
                        say(why)?;
                        continue;
                    }
                };
                if !is_sent {
                    say(format_args!("node {node} is gone"))?;
                }
            }
        }
    }
}

async fn end(mut nodes: Nodes) -> Result<(), Failure> {
    let late = nodes.end(ENDING_MAX).await;
    if late.is_empty() {
        return Ok(());
    }
    let late = named(&late);
    let seconds = ENDING_MAX.as_secs();
    say(format_args!("after {seconds} seconds these have not ended: {late}; end them by hand"))
}

/// The values of a position that has more than one.
fn forked(position: u64, values: &BTreeMap<String, Known>) -> String {
    let who = |Known { has, told }: &Known| {
        if has.is_empty() { format!("the client of {} was told so", named(told)) } else { format!("at {}", named(has)) }
    };
    let values: Vec<String> = values.iter().map(|(value, known)| format!("`{value}` ({})", who(known))).collect();
    format!("position {position} has more than one value: {}", values.join(", "))
}

fn tell(node: u16, report: Option<NodeMessage>) -> Result<(), Failure> {
    let line = match report {
        None => "is gone".to_owned(),
        Some(NodeMessage::Register(_)) => return Ok(()),
        Some(NodeMessage::Ready) => "is ready".to_owned(),
        Some(NodeMessage::Decided { position, value }) => format!("position {position} is {value}"),
        Some(NodeMessage::Event(line)) => line,
        Some(NodeMessage::Answer { answer: Answer::Stands(value), .. }) => {
            format!("was answered: {value} stands there")
        }
        Some(NodeMessage::Answer { answer: Answer::Future(next), .. }) => {
            format!("was answered: that position is in the future; {next} is next")
        }
        Some(NodeMessage::Answer { answer: Answer::Unknown(why), .. }) => format!("got no answer: {why}"),
        Some(NodeMessage::Accused(accused)) => format!("can prove that {} lied", named(&accused)),
        Some(NodeMessage::Failed(why)) => format!("ends: {why}"),
    };
    say(format_args!("node {node}: {}", harmless(&line)))
}

/// Text from a node as one line, without characters that control a terminal.
fn harmless(line: &str) -> String {
    output::escaped(line.as_bytes(), output::Layout::Cell)
}

#[cfg(test)]
mod tests;
