//! Searches for a faulty replica that keeps correct clients waiting.
//!
//! The search knows no attack. It makes [patterns](synod_attacks::pbft::pattern) of random moves, tries them, and
//! varies those that do the most harm. It works in *rounds*, each of which has its own cluster, its own goal and only
//! some kinds of moves. So a stall that is easy to find does not hide the others. A round depends on its number alone.
//!
//! Every try is the performance of a [`Script`], so whatever the search reports can be run again.

mod cluster;
mod moves;

pub use cluster::Goal;

use crate::script::{Problem, Script};
use crate::{Protocol, Rule};
use cluster::{Cluster, LONG_LOAD_MS};
use moves::Repertoire;
use std::cmp::Reverse;
use std::collections::BTreeSet;
use synod_attacks::pbft::pattern::Move;
use synod_kernel::View;
use synod_sim::options::MILLISECOND;
use synod_sim::world::Service;
use synod_testkit::chooser::{Chooser, Seeded};

/// The random patterns with which a round begins.
const FIRST_PATTERNS: usize = 10;
/// How many of the most harmful patterns a round keeps, in order to vary them.
const KEPT: usize = 3;
/// A round ends when this many variations in a row have done no more harm, and after `TRIES_MAX` tries in any case.
const FRUITLESS_MAX: usize = 25;
const TRIES_MAX: usize = 150;

/// A search among clusters of four replicas with the default times.
#[derive(Clone, Debug)]
pub struct Search {
    /// The protocols that its rounds draw from. Each of them has to tolerate lies.
    pub protocols: Vec<Protocol>,
}

/// The most harmful pattern that a round has found.
#[derive(Clone, Debug)]
pub struct Finding {
    /// The number of the round.
    pub round: u64,
    /// What the round has looked for.
    pub goal: Goal,
    /// How many patterns it has tried.
    pub tries: usize,
    /// The moves of the pattern. If it breaks a rule, it needs every one of them.
    pub moves: Vec<Move>,
    /// The longest wait of a correct client, in milliseconds.
    pub longest_wait_ms: u64,
    /// In a round whose goal is the rate: the mean wait in peace, as a percentage of that under the pattern.
    pub rate_percent: Option<u64>,
    /// The rules that the pattern breaks.
    pub broken: BTreeSet<Rule>,
    /// A script that runs the pattern, with the transcript of that run.
    pub script: String,
}

/// A pattern that was tried.
#[derive(Clone, Debug)]
struct Tried {
    moves: Vec<Move>,
    service: Service,
    broken: BTreeSet<Rule>,
    script: String,
}

impl Tried {
    /// Tries a pattern. If a client waits through most of a short load, a long load shows how that goes on.
    fn on(cluster: &Cluster, moves: Vec<Move>) -> Self {
        let tried = Self::under_load(cluster, moves, cluster.load_ms);
        if cluster.load_ms < LONG_LOAD_MS && tried.service.longest_wait > tried.service.duration * 3 / 4 {
            return Self::under_load(cluster, tried.moves, LONG_LOAD_MS);
        }
        tried
    }

    fn under_load(cluster: &Cluster, moves: Vec<Move>, load_ms: u64) -> Self {
        let text = cluster.script(&moves, load_ms);
        let script = Script::parse(&text).expect("the search writes valid scripts");
        match script.play() {
            Ok(performance) => {
                let script = script.with(&performance);
                let ending = performance.ending;
                Self { moves, service: ending.service.unwrap_or_default(), broken: ending.broken, script }
            }
            Err(error) => {
                // A pattern can have too many events for a `wait`. Otherwise only a panic ends such a script early.
                let is_endless = matches!(error.problem, Problem::Endless(_));
                let broken = if is_endless { BTreeSet::new() } else { BTreeSet::from([Rule::Assertions]) };
                Self { moves, service: Service::default(), broken, script: text }
            }
        }
    }

    /// A number that grows with the harm that the pattern does.
    fn harm(&self, goal: Goal) -> u64 {
        if !self.broken.is_empty() {
            return u64::MAX;
        }
        match goal {
            Goal::Wait => self.service.longest_wait,
            Goal::Rate => self.service.mean_wait,
            Goal::Stop if self.service.view == View::default() => self.service.longest_wait,
            Goal::Stop => 0,
            Goal::Traffic => self.service.sent_to_liars,
        }
    }
}

impl Search {
    /// Performs the round with this number. It ends early when `is_over` says so.
    ///
    /// # Panics
    /// If the search has no protocol.
    pub fn round(&self, round: u64, is_over: &dyn Fn() -> bool) -> Finding {
        let choose = &mut Seeded::new(round);
        let cluster = Cluster::draw(&self.protocols, choose);
        let (worst, tries) = climb(&cluster, choose, is_over);
        let worst = if worst.broken.is_empty() { worst } else { shorten(&cluster, worst) };
        let rate_percent = match cluster.goal {
            Goal::Wait | Goal::Stop | Goal::Traffic => None,
            Goal::Rate => {
                let peaceful = Tried::on(&cluster, moves::harmless());
                Some(100 * peaceful.harm(Goal::Rate).min(u64::MAX / 100) / worst.harm(Goal::Rate).max(1))
            }
        };
        Finding {
            round,
            goal: cluster.goal,
            tries,
            moves: worst.moves,
            longest_wait_ms: worst.service.longest_wait / MILLISECOND,
            rate_percent,
            broken: worst.broken,
            script: worst.script,
        }
    }
}

/// Varies the most harmful patterns for as long as that helps. Returns the worst one, and how many were tried.
fn climb(cluster: &Cluster, choose: &mut dyn Chooser, is_over: &dyn Fn() -> bool) -> (Tried, usize) {
    let repertoire = Repertoire::draw(cluster, choose);
    let mut kept: Vec<Tried> = Vec::new();
    let mut fruitless = 0;
    for tries in 1.. {
        let moves = if tries <= FIRST_PATTERNS {
            repertoire.pattern(choose)
        } else {
            let parent = &kept[choose.choose("parent", kept.len())];
            repertoire.variation(&parent.moves, choose)
        };
        let tried = Tried::on(cluster, moves);
        // A gain of a few percent is the luck of timing, and no reason to go on.
        let record = kept.first().map_or(0, |worst| worst.harm(cluster.goal));
        let is_gain = tried.harm(cluster.goal) > record + record / 20;
        fruitless = if is_gain { 0 } else { fruitless + 1 };
        // The sort is stable, so a new pattern replaces one that does the same harm. That lets the search drift.
        kept.insert(0, tried);
        kept.sort_by_key(|tried| Reverse(tried.harm(cluster.goal)));
        kept.truncate(KEPT);
        if !kept[0].broken.is_empty() || fruitless == FRUITLESS_MAX || tries == TRIES_MAX || is_over() {
            return (kept.swap_remove(0), tries);
        }
    }
    unreachable!("the tries are bounded")
}

/// Leaves out every move without which the pattern still breaks the same rules.
fn shorten(cluster: &Cluster, mut found: Tried) -> Tried {
    for index in (0..found.moves.len()).rev() {
        let mut moves = found.moves.clone();
        moves.remove(index);
        if !moves::is_affordable(&moves, cluster) {
            continue;
        }
        let shorter = Tried::on(cluster, moves);
        if shorter.broken == found.broken {
            found = shorter;
        }
    }
    found
}

#[cfg(test)]
mod tests;
