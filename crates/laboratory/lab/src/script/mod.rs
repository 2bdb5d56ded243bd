//! Scripts: runs that their authors direct event by event, for people to read. A script consists of comments, commands,
//! and below each group of commands the transcript, which the run has to reproduce line by line.
//!
//! ```text
//! # One replica proposes, the others vote. [PBFT-OSDI99 §4.2]
//!
//! cluster pbft
//! c0 put x = 1
//! run
//! ----
//! c0          to r0     Request c0.1.1: put x = 1
//! ...
//! ```
//!
//! A script is another scheduler of the simulated world: it decides what happens next, where a seed would. It knows
//! messages and timers only by the names that they print, and no protocol. [`Script::parse`] does not trust its input.
//! docs/learning/simulator.md and docs/contributing/simulator.md describe all commands.

mod command;
mod error;
mod player;
mod subject;

pub use error::{Problem, ScriptError};

use crate::attack::Attack;
use crate::picture::PictureBudget;
use crate::setup::Setup;
use crate::verdict::Verdict;
use command::Command;
use std::collections::BTreeSet;
use synod_kernel::ReplicaId;
use synod_sim::Rule;
use synod_sim::transcript::{BROKEN, Recording};
use synod_sim::world::Service;

/// PBFT without faults, as a script.
pub const NORMAL_CASE: &str = include_str!("../../scripts/pbft/normal_case.txt");
/// A view change of PBFT.
pub const VIEW_CHANGE: &str = include_str!("../../scripts/pbft/prepared_batch_survives.txt");
/// Checkpoints of PBFT, and a replica that fetches one.
pub const CHECKPOINT: &str = include_str!("../../scripts/pbft/checkpoint_and_catch_up.txt");
/// Linear PBFT, whose primary collects the votes.
pub const COLLECTOR: &str = include_str!("../../scripts/linear-pbft/normal_case.txt");
/// A client that believes answers when prepared.
pub const ANSWERS_WHEN_PREPARED: &str = include_str!("../../scripts/speculative-pbft/answers_when_prepared.txt");

/// A script of this crate, by its path without the ending.
macro_rules! example {
    ($path:literal, $title:literal) => {
        ($path, $title, include_str!(concat!("../../scripts/", $path, ".txt")))
    };
}

/// Scripts that are worth looking at: the name, the title and the text of each.
pub const EXAMPLES: [(&str, &str, &str); 22] = [
    example!("pbft/normal_case", "PBFT: the normal case"),
    example!("pbft/equivocating_primary", "PBFT: the primary proposes two batches"),
    example!("pbft/silent_primary", "PBFT: the primary is silent"),
    example!("pbft/prepared_batch_survives", "PBFT: a prepared batch survives a view change"),
    example!("pbft/lying_replies", "PBFT: a replica lies to the client"),
    example!("pbft/two_liars", "PBFT: two liars of four make a fork"),
    example!("pbft/power_cut", "PBFT: all replicas lose power"),
    example!("pbft/checkpoint_and_catch_up", "PBFT: a replica catches up"),
    example!("pbft/views_on_request", "PBFT: a liar asks for a new view"),
    example!("speculative-pbft/normal_case", "Speculation: an answer after one round"),
    example!("speculative-pbft/believed_batch_survives", "Speculation: a view change keeps what was believed"),
    example!("speculative-pbft/answers_when_prepared", "Speculation: answers when prepared"),
    example!("speculative-pbft/old_certificate", "Speculation: Zyzzyva's first fork fails"),
    example!("speculative-pbft/longest_log", "Speculation: Zyzzyva's second fork fails"),
    example!("speculative-pbft/lent_view", "Speculation: a liar cannot renew an old batch"),
    example!("linear-pbft/normal_case", "Linear PBFT: the primary collects the votes"),
    example!("paxos/silent_acceptor", "Paxos: an acceptor does not promise"),
    example!("paxos/acceptor_falls_silent", "Paxos: an acceptor does not accept"),
    example!("paxos/two_values", "Paxos: the attack on safety"),
    example!("guarded-paxos/two_values", "Guarded Paxos: the attack on safety"),
    example!("paxos/climb", "Paxos: the attack on liveness"),
    example!("guarded-paxos/climb", "Guarded Paxos: the attack on liveness"),
];

/// The line between commands and their transcript.
const RULE: &str = "----";
/// Bytes of a script, at most.
pub const BYTES_MAX: usize = 1 << 20;

/// A parsed script.
#[derive(Clone, Debug)]
pub struct Script {
    setup: Setup,
    /// The line of the command `cluster`.
    cluster_line: usize,
    scenes: Vec<Scene>,
}

/// A group of commands, and the expected transcript.
#[derive(Clone, Debug, Default)]
struct Scene {
    /// The lines as they were written, including comments.
    source: Vec<String>,
    commands: Vec<(usize, Command)>,
    /// The first line of the expected transcript, if there is one.
    begins: Option<usize>,
    expected: Vec<String>,
}

/// The result of a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Performance {
    /// The transcript of each scene.
    scenes: Vec<Vec<String>>,
    /// The same with messages as the code prints them, as scripts of older versions have it.
    of_code: Vec<Vec<String>>,
    /// The state at the end.
    pub ending: Ending,
}

impl Performance {
    /// The transcript, line by line.
    pub fn lines(&self) -> impl Iterator<Item = &str> {
        self.scenes.iter().flatten().map(String::as_str)
    }
}

/// The state at the end of a script.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Ending {
    /// The rules that were broken.
    pub broken: BTreeSet<Rule>,
    /// The replicas that honest replicas can prove to be faulty.
    pub accused: BTreeSet<ReplicaId>,
    /// Whether `judge` was the last command that did something, so that unfinished requests count.
    pub is_checked: bool,
    /// How the clients were served during the last `load`.
    pub service: Option<Service>,
}

impl Ending {
    /// The verdict, if it is known: a broken promise is final at any time, but only the command `judge` can tell that
    /// everything is finished.
    pub fn verdict(&self) -> Option<Verdict> {
        let verdict = Verdict::of(self.broken.iter().copied(), &self.accused);
        (self.is_checked || verdict == Verdict::Violated).then_some(verdict)
    }
}

/// The first line that differs from the expected transcript.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: `{}` was expected, and `{}` came", shown(.expected), shown(.found))]
pub struct Difference {
    /// The number of the line in the script, from 1.
    pub line: usize,
    /// The expected line; none if the transcript should have ended.
    pub expected: Option<String>,
    /// The actual line; none if the transcript has ended.
    pub found: Option<String>,
}

fn shown(line: &Option<String>) -> &str {
    line.as_deref().unwrap_or("nothing more")
}

impl Script {
    /// Parses a script.
    ///
    /// # Errors
    /// The first line that is wrong, with a suggestion.
    pub fn parse(text: &str) -> Result<Self, ScriptError> {
        if text.len() > BYTES_MAX {
            return Err(ScriptError { line: 1, problem: Problem::TooLarge(text.len()) });
        }
        let mut scenes = Vec::new();
        let mut scene = Scene::default();
        let mut setup = None;
        let mut first = 0;
        for (index, line) in text.lines().enumerate() {
            let number = index + 1;
            let at = |problem| ScriptError { line: number, problem };
            if line.trim_end().contains('\r') {
                return Err(at(Problem::CarriageReturn));
            }
            match (scene.begins, line.trim_end()) {
                (Some(_), "") => scenes.push(std::mem::take(&mut scene)),
                (Some(_), output) => scene.expected.push(output.to_owned()),
                (None, RULE) => scene.begins = Some(number + 1),
                (None, source) => {
                    scene.source.push(source.to_owned());
                    let said = source.trim_start();
                    if said.is_empty() || said.starts_with('#') {
                        continue;
                    }
                    let Some(setup) = &mut setup else {
                        setup = Some(command::cluster(said).map_err(at)?);
                        first = number;
                        continue;
                    };
                    // The moves belong to the setup, because the liars begin with them at their start.
                    let takes_moves = setup.attack == Attack::PATTERN && scenes.is_empty() && scene.commands.is_empty();
                    match said.strip_prefix("move ") {
                        Some(text) if takes_moves => setup.moves.push(text.parse().map_err(Problem::Move).map_err(at)?),
                        Some(_) | None => scene.commands.push((number, Command::parse(said, setup).map_err(at)?)),
                    }
                }
            }
        }
        scenes.push(scene);
        let setup = setup.ok_or(ScriptError { line: text.lines().count().max(1), problem: Problem::NoCluster })?;
        let has_lie = scenes.iter().flat_map(|scene| &scene.commands).any(|(_, it)| matches!(it, Command::Lie(_)));
        if setup.attack != Attack::NONE && setup.options.corrupt.is_empty() && !has_lie {
            return Err(ScriptError { line: first, problem: Problem::Coalition });
        }
        Ok(Self { setup, cluster_line: first, scenes })
    }

    /// Performs the script.
    ///
    /// # Errors
    /// The line that cannot be performed, and why.
    pub fn play(&self) -> Result<Performance, ScriptError> {
        self.perform(None).map(|(performance, _)| performance)
    }

    /// Performs the script for a picture.
    ///
    /// # Errors
    /// The line that cannot be performed, and why.
    pub fn record(&self, budget: PictureBudget) -> Result<Recording, ScriptError> {
        budget.admit(&self.setup).map_err(|error| ScriptError { line: self.cluster_line, problem: error.into() })?;
        self.perform(Some(budget)).map(|(_, recording)| recording.expect("it was asked for"))
    }

    fn perform(&self, budget: Option<PictureBudget>) -> Result<(Performance, Option<Recording>), ScriptError> {
        let scenes = self.scenes.iter().map(|scene| scene.commands.clone()).collect();
        player::play(&self.setup, player::Scenes(scenes, budget))
    }

    /// The cluster of the script.
    pub fn setup(&self) -> &Setup {
        &self.setup
    }

    /// The first difference from the expected transcript. A scene without one may have any transcript, and a transcript
    /// of an older version is compared in its own form.
    pub fn difference(&self, performance: &Performance) -> Option<Difference> {
        let scenes = self.scenes.iter().zip(performance.scenes.iter().zip(&performance.of_code));
        let differs = |(scene, (found, of_code)): (&Scene, (&Vec<String>, &Vec<String>))| {
            if scene.difference(of_code).is_some() { scene.difference(found) } else { None }
        };
        scenes.filter_map(differs).next()
    }

    /// Whether the text ends in the middle of the last transcript.
    pub fn is_cut_short(&self, performance: &Performance) -> bool {
        self.ends_within(&performance.scenes) || self.ends_within(&performance.of_code)
    }

    fn ends_within(&self, scenes: &[Vec<String>]) -> bool {
        let mut scenes = self.scenes.iter().zip(scenes).rev();
        let Some((last, found)) = scenes.find(|(scene, _)| scene.begins.is_some() || !scene.commands.is_empty()) else {
            return false;
        };
        let Some((end, whole)) = last.expected.split_last() else { return last.begins.is_some() && !found.is_empty() };
        let is_begun = found.get(whole.len()).is_some_and(|line| line.starts_with(end));
        last.expected != *found && found.starts_with(whole) && is_begun
    }

    /// The script with its actual transcript in place of the expected one.
    pub fn with(&self, performance: &Performance) -> String {
        let mut text = String::new();
        for (scene, found) in self.scenes.iter().zip(&performance.scenes) {
            for line in &scene.source {
                text += &format!("{line}\n");
            }
            if !scene.commands.is_empty() || scene.begins.is_some() {
                text += &format!("{RULE}\n");
                for line in found {
                    text += &format!("{line}\n");
                }
                text.push('\n');
            }
        }
        text.truncate(text.trim_end().len());
        text + "\n"
    }

    /// The transcript as prose: each comment becomes a paragraph on one line, and commands are left out.
    pub fn told(&self, performance: &Performance) -> String {
        let mut text = String::new();
        for (scene, found) in self.scenes.iter().zip(&performance.scenes) {
            let comments = scene.source.iter().filter_map(|line| line.trim_start().strip_prefix('#'));
            let comments: Vec<&str> = comments.map(str::trim).collect();
            if !comments.is_empty() {
                text += &(comments.join(" ") + "\n\n");
            }
            for line in found {
                text += &format!("{line}\n");
            }
            text += if found.is_empty() { "" } else { "\n" };
        }
        text
    }

    /// Like [`with`](Self::with), for writing the script back to its file.
    ///
    /// # Errors
    /// If other rules are broken than in the expected transcript: such a change has to be made by hand.
    pub fn rewritten(&self, performance: &Performance) -> Result<String, Difference> {
        for (scene, found) in self.scenes.iter().zip(&performance.scenes) {
            scene.check_verdict(found)?;
        }
        Ok(self.with(performance))
    }
}

impl Scene {
    fn difference(&self, found: &[String]) -> Option<Difference> {
        let begins = self.begins?;
        let longer = self.expected.len().max(found.len());
        let index = (0..longer).find(|&index| self.expected.get(index) != found.get(index))?;
        Some(Difference {
            line: begins + index,
            expected: self.expected.get(index).cloned(),
            found: found.get(index).cloned(),
        })
    }

    /// Compares which rules are broken, unless there is no expected transcript yet.
    fn check_verdict(&self, found: &[String]) -> Result<(), Difference> {
        let broken = |lines: &[String]| -> Vec<String> {
            let lines = lines.iter().filter_map(|line| line.split_once(BROKEN));
            lines.map(|(_, rule)| rule.split(':').next().unwrap_or_default().to_owned()).collect()
        };
        if self.expected.is_empty() || broken(&self.expected) == broken(found) {
            return Ok(());
        }
        let first = |lines: &[String]| lines.iter().find(|line| line.contains(BROKEN)).cloned();
        let line = self.begins.unwrap_or_default();
        Err(Difference { line, expected: first(&self.expected), found: first(found) })
    }
}

#[cfg(test)]
mod tests;
