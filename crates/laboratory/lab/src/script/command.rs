//! The commands of scripts, one in a line.

use super::Problem;
use super::subject::{Selector, location};
use crate::attack::Attack;
use crate::names::UnknownName;
use crate::protocol;
use crate::setup::Setup;
use bytes::Bytes;
use synod_clusters::store;
use synod_kernel::ReplicaId;
use synod_sim::options::{MILLISECOND, NumberError};
use synod_sim::transcript::{Detail, Location};
use synod_sim::world::Outage;

/// The longest that can be waited, in milliseconds.
const WAIT_MAX: u64 = 86_400_000;

/// Options that have no effect in scripts, because the script itself says what clients send and which faults happen.
pub(super) const ONLY_OF_SEEDS: [&str; 26] = [
    "requests",
    "operations at most",
    "forgetful",
    "programs with one key",
    "lying clients",
    "crash every",
    "power cut every",
    "outage at most",
    "partition every",
    "partition at most",
    "stands still every",
    "stands still at most",
    "clock jump every",
    "clock jump at most",
    "slow disk every",
    "slow disk at most",
    "sync of a slow disk at most",
    "disk failure every",
    "bit flip every",
    "view churn every",
    "view churn at most",
    "damage",
    "heal at",
    "nudge every",
    "outsiders",
    "restless",
];

/// A command.
#[derive(Clone, Debug)]
pub(super) enum Command {
    /// A client submits a request.
    Submit(usize, Vec<Bytes>),
    /// Everything that is pending happens, but no timer fires. It stops after so many events, if a number is given.
    Run(Option<usize>),
    /// The same for this many microseconds, in which timers fire.
    Wait(u64, Option<usize>),
    /// The same until nothing is left to wait for, and at most for 20 s.
    Settle(Option<usize>),
    /// All clients send request after request for this many microseconds, in which everything happens in its time.
    Load(u64),
    /// The adversary takes these replicas over.
    Lie(Vec<ReplicaId>),
    /// A message arrives, even if it is held.
    Deliver(Selector),
    /// Messages in flight are lost.
    Drop(Selector),
    /// Messages like this are held from now on.
    Hold(Selector, Effect),
    /// Nothing is held any more.
    Release,
    /// The link between two participants is cut, or with `false` mended.
    Link([Location; 2], bool),
    /// Timers fire at these replicas or clients.
    Fire(String, Vec<Location>),
    /// Replicas go down.
    TakeDown(Outage, Vec<ReplicaId>),
    /// Replicas that are down lose their checkpoints, and keep their logs.
    LoseState(Vec<ReplicaId>),
    /// Replicas restart.
    Start(Vec<ReplicaId>),
    /// Prints the status of all replicas.
    State,
    /// Checks that everything is finished. Its keyword is `judge`.
    CheckEnd,
    /// Sets how much is printed from now on.
    Tell(Detail),
    /// The next time that the simulator asks this question, the answer is this one. With `always` before the
    /// question, it is the answer whenever no other is chosen.
    Choose(String, usize, Effect),
}

/// Whether a command about the future has to make a difference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Effect {
    /// It is an error if it makes none.
    Required,
    /// The command begins with `maybe`.
    Optional,
}

impl Effect {
    /// The line that is wrong if the command in `line` has no effect.
    pub(super) fn blames(self, line: usize) -> Option<usize> {
        (self == Self::Required).then_some(line)
    }
}

/// Every command by name, and its syntax.
const COMMANDS: [(&str, &str); 22] = [
    ("run", "run, or run for 5 events"),
    ("lie", "lie r1"),
    ("wait", "wait 100 ms, or up to a day"),
    ("settle", "settle, or settle for 5 events"),
    ("load", "load 20000 ms, or up to a day"),
    ("move", "move wait 40 ms, after `cluster` with `attack = pattern` and before all other commands"),
    ("deliver", "deliver Commit r0>r1"),
    ("drop", "drop Commit r0>r1"),
    ("hold", "hold Commit r0>r1"),
    ("release", "release"),
    ("cut", "cut r0 r1"),
    ("mend", "mend r0 r1"),
    ("fire", "fire Status r1 r2"),
    ("crash", "crash r1 r2"),
    ("power-cut", "power-cut r1 r2"),
    ("lose-state", "lose-state r1 r2"),
    ("start", "start r1 r2"),
    ("state", "state"),
    ("judge", "judge"),
    ("tell", "tell everything, or story, or nothing"),
    ("choose", "choose QUESTION = 1"),
    ("maybe", "maybe hold Commit r0>r1, or maybe choose QUESTION = 1"),
];

impl Command {
    /// Parses a line for this cluster.
    pub(super) fn parse(line: &str, setup: &Setup) -> Result<Self, Problem> {
        let (name, rest) = line.split_once(char::is_whitespace).unwrap_or((line, ""));
        let rest = rest.trim();
        if let Some(Location::Client(client)) = location(name) {
            check(setup, [Location::Client(client)])?;
            return Ok(Self::Submit(client, operations(rest)?));
        }
        let Some((_, usage)) = COMMANDS.iter().find(|(known, _)| *known == name) else {
            let known = COMMANDS.iter().map(|(known, _)| *known).collect();
            return Err(UnknownName { kind: "command", name: name.to_owned(), known }.into());
        };
        let usage = Problem::Usage(usage);
        let selector = || -> Result<Selector, Problem> {
            let selector = Selector::parse(rest)?;
            check(setup, selector.locations())?;
            Ok(selector)
        };
        let bare = |command| if rest.is_empty() { Ok(command) } else { Err(usage.clone()) };
        let (rest, limit) = match rest.strip_suffix(" events").and_then(|rest| rest.rsplit_once("for ")) {
            Some((rest, limit)) if matches!(name, "run" | "wait" | "settle") => {
                (rest.trim(), Some(limit.parse().map_err(|_| usage.clone())?))
            }
            _ => (rest, None),
        };
        match name {
            "run" => {
                if rest.is_empty() {
                    Ok(Self::Run(limit))
                } else {
                    Err(usage)
                }
            }
            "settle" => rest.is_empty().then_some(Self::Settle(limit)).ok_or(usage),
            "maybe" if !rest.starts_with("hold") && !rest.starts_with("choose") => Err(usage),
            "maybe" => match Self::parse(rest, setup)? {
                Self::Hold(selector, _) => Ok(Self::Hold(selector, Effect::Optional)),
                Self::Choose(question, answer, _) => Ok(Self::Choose(question, answer, Effect::Optional)),
                _ => Err(usage),
            },
            "lie" if setup.attack == Attack::NONE => Err(Problem::Coalition),
            "lie" => replicas(rest, setup).map(Self::Lie),
            "release" => bare(Self::Release),
            "state" => bare(Self::State),
            "judge" => bare(Self::CheckEnd),
            "deliver" => selector().map(Self::Deliver),
            "drop" => selector().map(Self::Drop),
            "hold" => selector().map(|selector| Self::Hold(selector, Effect::Required)),
            "cut" | "mend" => match locations(rest, setup)?[..] {
                [one, other] if one != other => Ok(Self::Link([one.min(other), one.max(other)], name == "cut")),
                _ => Err(usage),
            },
            "crash" => replicas(rest, setup).map(|who| Self::TakeDown(Outage::Process, who)),
            "power-cut" => replicas(rest, setup).map(|who| Self::TakeDown(Outage::Power, who)),
            "lose-state" => replicas(rest, setup).map(Self::LoseState),
            "start" => replicas(rest, setup).map(Self::Start),
            "wait" => Ok(Self::Wait(duration(rest).ok_or(usage)?, limit)),
            "load" => duration(rest).map(Self::Load).ok_or(usage),
            "move" => Err(usage),
            "fire" => {
                let (timer, who) = rest.split_once(' ').ok_or(usage)?;
                Ok(Self::Fire(timer.to_owned(), locations(who, setup)?))
            }
            "tell" => match rest {
                "everything" => Ok(Self::Tell(Detail::Everything)),
                "story" => Ok(Self::Tell(Detail::Summary)),
                "nothing" => Ok(Self::Tell(Detail::Nothing)),
                _ => Err(usage),
            },
            _ => {
                let (question, answer) = rest.split_once(" = ").ok_or(usage.clone())?;
                Ok(Self::Choose(question.to_owned(), answer.parse().map_err(|_| usage)?, Effect::Required))
            }
        }
    }
}

/// Parses the first command: `cluster PROTOCOL, OPTION = VALUE, …`.
pub(super) fn cluster(line: &str) -> Result<Setup, Problem> {
    let said = line.strip_prefix("cluster ").ok_or(Problem::NoCluster)?;
    let mut parts = said.split(',').map(str::trim);
    let protocol = protocol::parse(parts.next().unwrap_or_default())?;
    let mut options = Vec::new();
    for part in parts {
        options.push(part.split_once(" = ").ok_or(Problem::Usage("cluster PROTOCOL, OPTION = VALUE, …"))?);
    }
    let mut take = |name: &str| {
        let index = options.iter().position(|(other, _)| *other == name)?;
        Some(options.remove(index).1)
    };
    let number = |text: Option<&str>, default: u16| match text {
        Some(text) => text.parse().map_err(|_| Problem::Usage("replicas = 4, faults = 1")),
        None => Ok(default),
    };
    let replicas = number(take("replicas"), protocol.usual_replicas())?;
    let faults = number(take("faults"), protocol.most_faults(replicas))?;
    let membership = protocol.membership(replicas, faults)?;
    let attack = match take("attack") {
        None => Attack::NONE,
        Some(name) if name == Attack::PATTERN.name() && protocol.survives_lies() => Attack::PATTERN,
        Some(name) => Attack::named(name, protocol)?,
    };
    let liars = take("liars").unwrap_or_default();
    let mut setup = Setup::calm(protocol, membership);
    setup.attack = attack;
    if !liars.is_empty() && attack == Attack::NONE {
        return Err(Problem::Coalition);
    }
    if !liars.is_empty() {
        let mut corrupt = self::replicas(liars, &setup)?;
        corrupt.sort_unstable();
        setup.options.corrupt = corrupt;
    }
    if attack == Attack::PATTERN {
        // Each liar has an accomplice among the clients.
        setup.options.load.liars = setup.options.corrupt.len();
    }
    for (name, value) in options {
        set(&mut setup, name, value)?;
    }
    setup.check().map_err(|error| Problem::Sizes(error.to_string()))?;
    Ok(setup)
}

/// The microseconds of a text such as `100 ms`.
fn duration(text: &str) -> Option<u64> {
    let milliseconds: u64 = text.strip_suffix("ms")?.trim().parse().ok()?;
    (1..=WAIT_MAX).contains(&milliseconds).then(|| milliseconds * MILLISECOND)
}

fn set(setup: &mut Setup, name: &str, value: &str) -> Result<(), Problem> {
    if ONLY_OF_SEEDS.contains(&name) {
        return Err(Problem::OnlyOfSeeds(name.to_owned()));
    }
    let numbers = setup.numbers();
    let Some(number) = numbers.iter().find(|number| number.name == name) else {
        let others = ["replicas", "faults", "liars", "attack"];
        let known = others.into_iter().chain(numbers.iter().map(|number| number.name));
        let known = known.filter(|name| !ONLY_OF_SEEDS.contains(name)).collect();
        return Err(UnknownName { kind: "option", name: name.to_owned(), known }.into());
    };
    let refused = |why| Problem::Option { name: name.to_owned(), value: value.to_owned(), why };
    let out_of_bounds = NumberError::OutOfBounds { bounds: number.bounds };
    let value = value.parse().map_err(|_| refused(out_of_bounds))?;
    setup.set(name, value).map_err(refused)
}

fn operations(text: &str) -> Result<Vec<Bytes>, Problem> {
    let operation = |text: &str| store::parse(text.trim()).ok_or_else(|| Problem::Operation(text.trim().to_owned()));
    text.split(';').map(operation).collect()
}

/// Some of the replicas, or `all`.
fn replicas(text: &str, setup: &Setup) -> Result<Vec<ReplicaId>, Problem> {
    let replica = |location| match location {
        Location::Replica(id) => Ok(id),
        Location::Client(_) | Location::World => Err(Problem::Usage("r0 r1 …, or all")),
    };
    locations(text, setup)?.into_iter().map(replica).collect()
}

fn locations(text: &str, setup: &Setup) -> Result<Vec<Location>, Problem> {
    if text == "all" {
        return Ok(setup.options.membership.replicas().map(Location::Replica).collect());
    }
    let found: Vec<Location> = text.split_whitespace().filter_map(location).collect();
    if found.is_empty() || found.len() < text.split_whitespace().count() {
        return Err(Problem::Usage("r0 r1 …, or all"));
    }
    check(setup, found.iter().copied())?;
    Ok(found)
}

/// Checks that all of them exist.
fn check(setup: &Setup, locations: impl IntoIterator<Item = Location>) -> Result<(), Problem> {
    let is_there = |location: &Location| match location {
        Location::Replica(id) => setup.options.membership.contains(*id),
        Location::Client(number) => *number < setup.options.load.clients,
        Location::World => false,
    };
    match locations.into_iter().find(|location| !is_there(location)) {
        Some(nobody) => Err(Problem::Nobody(nobody.to_string())),
        None => Ok(()),
    }
}
