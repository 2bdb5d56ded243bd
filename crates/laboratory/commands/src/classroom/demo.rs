//! `synod lab demo`: a coordinator and its nodes on this machine, perhaps with an attack, and a verdict.
//!
//! The nodes are processes of their own. They end when their connection to this process is closed.

use crate::classroom::arguments::{DemoArguments, check_victims, cluster, guarded};
use crate::classroom::attacks::attack_by_nodes;
use crate::classroom::channel::PeerKey;
use crate::classroom::coordinator::ENDING_MAX;
use crate::classroom::gathering::{Gathering, News, Nodes};
use crate::classroom::messages::NodeMessage;
use crate::classroom::record::{self, Known, Record, named};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::env;
use std::fmt::Write as _;
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use synod_lab::{Attack, Verdict};
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::interrupts::Interrupts;
use synod_terminal::stderr::tell;
use synod_terminal::{output, runtime};
use tokio::time::{Instant, timeout, timeout_at};

/// How long nodes may take to register and to connect to each other.
const GATHERING_MAX: Duration = Duration::from_secs(60);
/// Positions that are filled. For each, two nodes propose different values at once.
const POSITIONS: u64 = 6;
/// How long the answers to both proposals may take: many times as long as a change of leaders.
const OUTCOME_TIMEOUT: Duration = Duration::from_secs(15);
/// How long replicas may take in the end to catch up with others.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// The report of `--json`.
#[derive(Serialize)]
struct Outcome {
    protocol: &'static str,
    nodes: u16,
    attack: Option<String>,
    guard: bool,
    verdict: Verdict,
    /// The nodes that honest ones can prove to be faulty.
    accused: BTreeSet<u16>,
    /// How many positions have a value.
    positions: usize,
    /// The first position with several values, if there is one.
    fork: Option<Fork>,
    /// Honest nodes that lack a value.
    lacking: BTreeSet<u16>,
}

#[derive(Serialize)]
struct Fork {
    position: u64,
    /// The values, each with the nodes that have it.
    values: BTreeMap<String, BTreeSet<u16>>,
    /// The same with nodes whose client got the value as an answer, but whose replica does not have it.
    told: BTreeMap<String, BTreeSet<u16>>,
}

impl Fork {
    fn new(position: u64, values: &BTreeMap<String, Known>) -> Self {
        let only_told = |known: &Known| known.told.difference(&known.has).copied().collect::<BTreeSet<u16>>();
        let told = values.iter().map(|(value, known)| (value.clone(), only_told(known)));
        Self {
            position,
            values: values.iter().map(|(value, known)| (value.clone(), known.has.clone())).collect(),
            told: told.filter(|(_, nodes)| !nodes.is_empty()).collect(),
        }
    }
}

/// The processes of the nodes. Dropping this ends them.
#[derive(Default)]
struct Children(Vec<Child>);

impl Drop for Children {
    fn drop(&mut self) {
        for child in &mut self.0 {
            // An error means that it has ended already.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}

/// The arguments, checked.
#[derive(Clone, Copy)]
struct Plan<'a> {
    arguments: &'a DemoArguments,
    nodes: u16,
    /// The attack of the first node, if it makes one.
    attack: Option<&'a str>,
}

/// How nodes are started.
struct Program {
    path: PathBuf,
    coordinator: SocketAddr,
    key: PeerKey,
}

impl Program {
    fn start(&self, number: usize, plan: Plan<'_>) -> Result<Child, Failure> {
        let mut command = Command::new(&self.path);
        command.args(["lab", "node", "127.0.0.1", "0", "--coord-ip", "127.0.0.1"]);
        command.args(["--coord-port", &self.coordinator.port().to_string(), "--coord-key", &self.key.to_string()]);
        if number == 0
            && let Some(attack) = plan.attack
        {
            command.args(["--attack", attack]);
        } else if plan.arguments.guard {
            command.arg("--guard");
        }
        let started = command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null()).spawn();
        started.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot start node {number}: {error}")))
    }
}

/// Runs the demonstration, and fails if the nodes did not withstand the attack.
///
/// # Errors
/// If the arguments make no sense, if the nodes do not start, or if the verdict is a bad one.
pub(crate) fn run(arguments: &DemoArguments) -> Result<(), Failure> {
    let DemoArguments { nodes, protocol, guard, ref attack, .. } = *arguments;
    let protocol = if guard { guarded(protocol)? } else { protocol };
    let membership = cluster(protocol, nodes)?;
    let nodes = membership.size();
    let known = attack_by_nodes(protocol, attack.as_deref())?;
    check_victims(protocol, membership.tolerated(), known, format_args!("--replicas {nodes}"))?;
    let attack = if known == Attack::NONE { None } else { attack.as_deref() };
    let plan = Plan { arguments, nodes, attack };
    runtime::block_on(async {
        let mut interrupts = Interrupts::new()?;
        let gathering = Gathering::open(SocketAddr::new(Ipv4Addr::LOCALHOST.into(), 0), protocol, membership).await?;
        let path = env::current_exe();
        let path =
            path.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot find this program: {error}")))?;
        let program = Program { path, coordinator: gathering.address()?, key: gathering.key() };
        let mut children = Children::default();
        let (mut nodes, verdict) = tokio::select! {
            shown = show(plan, gathering, &program, &mut children) => shown?,
            signal = interrupts.next() => {
                let sentence = format!("{signal}: the demonstration was ended before it was over");
                return Err(Failure::new(Cause::Failed, sentence));
            }
        };
        if !arguments.exit && !arguments.json {
            tell!("the nodes stay up until Ctrl-C");
            tokio::select! {
                () = async { while nodes.next().await.is_some() {} } => {}
                _ = interrupts.next() => {}
            }
        }
        // Dropping `children` kills those that do not end.
        nodes.end(ENDING_MAX).await;
        record::outcome(verdict)
    })
}

/// Starts the nodes, has them propose values, and prints the verdict.
async fn show(
    plan: Plan<'_>,
    gathering: Gathering,
    program: &Program,
    children: &mut Children,
) -> Result<(Nodes, Verdict), Failure> {
    let mut stage = Stage { plan, record: Record::default(), ready: BTreeSet::new() };
    stage.say(&format!(
        "{} nodes, of which each knows only where the coordinator is, run {}",
        plan.nodes, plan.arguments.protocol
    ));
    children.0.push(program.start(0, plan)?);
    // One after the other, so that the attacker gets number 0, which is the first leader.
    let gathered = gathering.gather(|news| match news {
        News::Registered { number, .. } if number + 1 < usize::from(plan.nodes) => {
            children.0.push(program.start(number + 1, plan)?);
            Ok(())
        }
        News::Registered { .. } => Ok(()),
        News::Left { number, why } => {
            let why = why.unwrap_or_else(|| "it did not say why".to_owned());
            Err(Failure::new(Cause::Failed, format_args!("node {number} ended before all were there: {why}")))
        }
        News::TurnedAway { why, .. } => Err(Failure::new(Cause::Failed, format_args!("a node was turned away: {why}"))),
    });
    let late = |_| {
        Failure::new(Cause::Failed, format_args!("the nodes were not there after {} seconds", GATHERING_MAX.as_secs()))
    };
    let mut nodes = timeout(GATHERING_MAX, gathered).await.map_err(late)??;
    stage.wait_for_all(&mut nodes).await?;
    for position in 0..POSITIONS {
        if !stage.fill(&mut nodes, position).await {
            break;
        }
    }
    stage.wait_for_catch_up(&mut nodes).await;
    Ok((nodes, stage.tell()?))
}

/// The state of a demonstration.
struct Stage<'a> {
    plan: Plan<'a>,
    record: Record,
    ready: BTreeSet<u16>,
}

impl Stage<'_> {
    fn say(&self, line: &str) {
        if !self.plan.arguments.json {
            tell!("{line}");
        }
    }

    /// The nodes that do not attack.
    fn honest(&self) -> impl Iterator<Item = u16> + use<> {
        u16::from(self.plan.attack.is_some())..self.plan.nodes
    }

    /// Handles the next report. False if all nodes are gone or the time is over.
    async fn hear(&mut self, nodes: &mut Nodes, until: Instant) -> Result<bool, Failure> {
        let Ok(Some((node, report))) = timeout_at(until, nodes.next()).await else { return Ok(false) };
        if !self.honest().any(|honest| honest == node) {
            return Ok(true);
        }
        match &report {
            Some(NodeMessage::Ready) => drop(self.ready.insert(node)),
            Some(NodeMessage::Failed(why)) => {
                return Err(Failure::new(Cause::Failed, format_args!("node {node} ended: {why}")));
            }
            Some(NodeMessage::Accused(accused)) if !accused.is_empty() => {
                self.say(&format!("node {node} can prove that {} lied", named(accused)));
            }
            Some(
                NodeMessage::Register(_)
                | NodeMessage::Decided { .. }
                | NodeMessage::Event(_)
                | NodeMessage::Answer { .. }
                | NodeMessage::Accused(_),
            )
            | None => {}
        }
        self.record.hear(node, report.as_ref());
        Ok(true)
    }

    /// Waits until every honest node is connected to enough others.
    async fn wait_for_all(&mut self, nodes: &mut Nodes) -> Result<(), Failure> {
        let until = Instant::now() + GATHERING_MAX;
        while !self.honest().all(|node| self.ready.contains(&node)) {
            if !self.hear(nodes, until).await? {
                return Err(Failure::new(Cause::Failed, format_args!("only {} got ready", named(&self.ready))));
            }
        }
        self.say("they have found each other");
        Ok(())
    }

    /// Has two nodes propose different values for a position at once. False if that does not end with one value.
    async fn fill(&mut self, nodes: &mut Nodes, position: u64) -> bool {
        let honest: Vec<u16> = self.honest().collect();
        let first = usize::try_from(position).unwrap_or_default() % honest.len();
        for node in BTreeSet::from([honest[first], honest[(first + 1) % honest.len()]]) {
            let value = format!("{position} by node {node}");
            if let Some(order) = nodes.propagate(node, position, &value).await {
                self.record.open(order, position);
            }
        }
        let until = Instant::now() + OUTCOME_TIMEOUT;
        while !self.record.is_complete() && self.record.fork().is_none() {
            if !matches!(self.hear(nodes, until).await, Ok(true)) {
                self.say(&format!("position {position}: no outcome after {} seconds", OUTCOME_TIMEOUT.as_secs()));
                return false;
            }
        }
        self.record.fork().is_none()
    }

    /// Waits until honest replicas have caught up.
    async fn wait_for_catch_up(&mut self, nodes: &mut Nodes) {
        let until = Instant::now() + CATCH_UP_TIMEOUT;
        while !self.record.lacking(self.honest()).is_empty() && matches!(self.hear(nodes, until).await, Ok(true)) {}
    }

    /// Prints the verdict.
    fn tell(&self) -> Result<Verdict, Failure> {
        let Plan { arguments, nodes, attack } = self.plan;
        let DemoArguments { protocol, guard, json, .. } = *arguments;
        let outcome = Outcome {
            protocol: protocol.name(),
            nodes,
            attack: attack.map(str::to_ascii_lowercase),
            guard,
            verdict: self.record.verdict(self.honest()),
            accused: self.record.accused().clone(),
            positions: self.record.positions(),
            fork: self.record.fork().map(|(position, values)| Fork::new(position, values)),
            lacking: self.record.lacking(self.honest()),
        };
        if json {
            output::print_json(&outcome)?
        } else {
            output::print(&words(&outcome))?
        }
        Ok(outcome.verdict)
    }
}

fn words(outcome: &Outcome) -> String {
    let why = match outcome.verdict {
        Verdict::Safe => format!("all nodes have the same {} values, one at each position", outcome.positions),
        Verdict::Detected => format!("all nodes have the same {} values, and who lied is known", outcome.positions),
        Verdict::Stuck if outcome.lacking.is_empty() => "values were proposed and nothing came of it".to_owned(),
        Verdict::Stuck => format!("values that others have never came to {}", named(&outcome.lacking)),
        Verdict::Violated => "there are different values at one position".to_owned(),
    };
    let mut text = format!("{}: {why}\n", outcome.verdict);
    let mut line = |line: String| writeln!(text, "  {line}").expect("writing to a string never fails");
    if let Some(Fork { position, values, told }) = &outcome.fork {
        for (value, who) in values.iter().filter(|(_, who)| !who.is_empty()) {
            line(format!("position {position} is `{value}` at {}", named(who)));
        }
        for (value, who) in told {
            line(format!("position {position} is `{value}`, as the client of {} was told", named(who)));
        }
    }
    if !outcome.accused.is_empty() {
        line(format!("proved to have lied: {}", named(&outcome.accused)));
    }
    if outcome.verdict == Verdict::Safe
        && let Some(attack) = &outcome.attack
    {
        let guard = if outcome.guard { " --guard" } else { "" };
        let program = output::program();
        let protocol = outcome.protocol;
        line("the attack did no harm here; to look for a run in which it does:".to_owned());
        line(format!("  {program} lab run --protocol {protocol} --attack {attack}{guard}"));
    }
    text
}
