//! `synod lab`: shows how the protocols work, what breaks simpler designs, and what attacks do.
//!
//! The exit codes are those of `synod sim`: a verdict is not a failure of the command.

mod export;
mod find;
mod lesson;
mod lessons;
pub(crate) mod paint;
mod part;
mod prices;
mod progress;
mod quorums;
mod run;
pub(crate) mod serve;
mod verdict;

use crate::classroom::{self as classroom, CoordinatorArguments, DemoArguments, NodeArguments};
use crate::failure::Failure;
use clap::{Args, Subcommand};
use synod_liars::{Role, run_role};

/// Learn why PBFT is as it is, by breaking simpler designs
///
/// Each lesson is a design that looks right and is not. A search visits all states of a small model of it, in which
/// faulty replicas send any message that they can sign, and shows the shortest counterexample. The repaired design has
/// to survive the same faulty replicas.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  The course and the simulator in your browser:
      synod lab serve

  The list of lessons, and the first one:
      synod lab lessons
      synod lab lesson all-answers

  What comes of every known attack, and which run or lesson shows it:
      synod lab lessons --attacks

  The same design with seven replicas, two of which are faulty:
      synod lab find --design all-answers --replicas 7 --faults 2 --quorum 5

  What does a lying replica do to Paxos? And to Paxos with a guard?
      synod lab run --protocol paxos --attack two-values
      synod lab run --protocol paxos --attack two-values --guard

  Let real nodes agree on values while the first of them attacks the others:
      synod lab demo --attack safety
      synod lab demo --attack safety --guard

  Why n = 3f+1?
      synod lab quorums --replicas 4 --faults 1

  What does each protocol cost, compared with a single replica?
      synod lab prices

Exit codes:
  0   as expected
  1   not as expected
  2   inconclusive: not all states were visited
  64  the command line makes no sense")]
pub struct Lab {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    Serve(serve::Serve),
    Export(export::Export),
    Lessons(lessons::Lessons),
    Lesson(lesson::Show),
    Find(find::Find),
    Quorums(quorums::Quorums),
    Prices(prices::Prices),
    Run(run::Run),
    Demo(DemoArguments),
    Coordinator(CoordinatorArguments),
    Node(NodeArguments),
}

impl Lab {
    /// Whether this is a node, which starts logging itself.
    pub fn is_node(&self) -> bool {
        matches!(self.command, Command::Node(_))
    }
}

/// Runs the command.
pub fn run(arguments: &Lab) -> Result<(), Failure> {
    match &arguments.command {
        Command::Serve(arguments) => serve::run(arguments),
        Command::Export(arguments) => export::run(arguments),
        Command::Lessons(arguments) => lessons::run(arguments),
        Command::Lesson(arguments) => lesson::run(arguments),
        Command::Find(arguments) => find::run(arguments),
        Command::Quorums(arguments) => quorums::run(arguments),
        Command::Prices(arguments) => prices::run(arguments),
        Command::Run(arguments) => run::run(arguments),
        Command::Demo(arguments) => classroom::demonstrate(arguments),
        Command::Coordinator(arguments) => classroom::coordinate(arguments),
        Command::Node(arguments) => {
            classroom::join(arguments, |folder, (attack, stance), machine, options, shutdown| {
                run_role(folder, &Role { attack, stance }, machine, options, shutdown)
            })
        }
    }
}
