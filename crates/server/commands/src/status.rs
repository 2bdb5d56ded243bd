//! `synod status`: reports the state of a cluster, from what its replicas say.
//!
//! Each line of the table is what one replica says about itself, and proves nothing. The summary counts the replicas
//! that take part, with views and sequence numbers that at least one honest replica has reached.

mod assessment;
mod budgets;
mod culprits;
mod decisions;
mod encryption;
mod governance;
mod implementations;
mod layout;
mod links;
mod observer;
mod overview;
mod rates;
mod releases;
mod remedies;
mod sampling;
mod stall;
mod summary;
mod table;
mod verdict;
mod waits;
mod warnings;
mod web;

pub use observer::Observer;
pub use web::{Page, follow};

use crate::arguments::parse_duration;
use crate::failure::Failure;
use crate::interrupts::Interrupts;
use crate::output::{self, Reader};
use crate::session;
use crate::stderr::tell;
use clap::{Arg, Args};
use observer::{Findings, Reads};
use sampling::Answer;
use stall::STALL;
use std::io::{IsTerminal, stdout};
use std::path::PathBuf;
use std::time::{Duration, Instant};
use synod_kernel::ReplicaId;
use tokio::time::{MissedTickBehavior, interval, sleep};

/// The end of the command's help.
const EXAMPLES: &str = "\
Examples:
  synod status --dir cluster/client --web
  synod status --dir cluster/client --json
  synod status --dir cluster/client --watch --interval 500ms
  synod status --dir cluster/client --may-stop 2";

/// The pause between the two queries for a single report, which needs two for its rates.
const BETWEEN: Duration = Duration::from_millis(250);
/// How long to wait for the second answer, at most: the replica has just given the first.
const SECOND_QUERY_TIMEOUT: Duration = Duration::from_secs(1);

/// Show the replicas, and how many more faults the cluster tolerates
///
/// The first line says what stops writes, if anything does, and the next one what to do. The command also reads from
/// all replicas, and counts one that answers wrongly as a fault. If more disagree than the cluster tolerates, it says
/// so and blames none of them.
/// Each line of the table is what one replica says about itself: its view, how many batches it
/// has executed, how many it is behind the others, its stable checkpoint, and the rates of its process per second.
/// IN/HELD/LOG/TASKS are its queues: input for the protocol, messages that wait until the log is durable, records for
/// the disk, and tasks for the service. On a terminal, columns that do not fit are left out. Below the table are the
/// members that evidence proves faulty, with the command that proposes to take them out.
///
/// The exit code is the first of these that applies: 4 if the cluster has lost writes that were acknowledged to this
/// client; 3 if it takes no write, because of its replicas, their disks, an alarm or the quota, or if it stalls; 1 if a
/// replica lies, has diverged, runs twice, or is accused or proved faulty; and 0 otherwise, also if a replica is down.
#[derive(Args, Debug)]
#[command(after_help = EXAMPLES, mut_args(for_web))]
pub struct StatusArguments {
    /// The client's folder
    #[arg(long, default_value = "cluster/client")]
    dir: PathBuf,
    /// Report as JSON; with --watch, one line for each sample
    #[arg(long)]
    json: bool,
    /// Show all columns, even if the terminal is too narrow
    #[arg(long, conflicts_with = "json")]
    wide: bool,
    /// How long to wait for the answer of a replica, e.g. 500ms or 2s
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = parse_duration)]
    timeout: Duration,
    /// Only answer whether this replica may be stopped now: exit code 0 if the others go on without it, else 1
    #[arg(long, value_name = "REPLICA", conflicts_with_all = ["watch", "json", "wide"])]
    may_stop: Option<u16>,
    /// Also have one read ordered, to find a replica that lies only about ordered requests
    #[arg(long, conflicts_with_all = ["watch", "web"])]
    ordered_read: bool,
    /// Repeat until Ctrl-C
    #[arg(long)]
    watch: bool,
    /// How often to repeat with --watch
    #[arg(long, value_name = "TIME", default_value = "1s", requires = "watch", value_parser = parse_duration)]
    interval: Duration,
    /// Show the status and all that needs a decision in your browser, until Ctrl-C; the page can change nothing
    #[arg(long, conflicts_with_all = ["json", "wide", "may_stop", "watch", "interval"])]
    web: bool,
    #[command(flatten)]
    page: Page,
}

/// Makes the options of the page depend on `--web`.
fn for_web(option: Arg) -> Arg {
    if ["port", "no_browser"].contains(&option.get_id().as_str()) { option.requires("web") } else { option }
}

/// Queries every replica and prints the report, once or repeatedly, or serves it as a page.
pub fn run(arguments: &StatusArguments) -> Result<(), Failure> {
    session::block_on(async {
        let observer = Observer::open(&arguments.dir, arguments.timeout).await?;
        if arguments.web {
            return web::serve(arguments.page, observer).await;
        }
        let mut watch = Watch { arguments, observer };
        if arguments.watch { watch.until_interrupted().await } else { watch.once().await }
    })
}

/// Prints the reports.
struct Watch<'a> {
    arguments: &'a StatusArguments,
    observer: Observer,
}

impl Watch<'_> {
    /// Prints one report. It takes two queries, because rates need two answers.
    async fn once(&mut self) -> Result<(), Failure> {
        let observer = &mut self.observer;
        observer.last = observer.sample(self.arguments.timeout).await;
        observer.refusal_of_key().map_or(Ok(()), Err)?;
        if self.arguments.ordered_read
            && let Err(reason) = observer.compare_ordered_read().await
        {
            tell!("the report is without an ordered read, because {reason}");
        }
        observer.compare_reads().await;
        let answers = self.sample_again().await;
        let observer = &mut self.observer;
        if let Some(replica) = self.arguments.may_stop {
            return releases::may_stop(&observer.assess(&answers), ReplicaId::new(replica));
        }
        let mut findings = observer.conclude(answers, Reads::MayBeOrdered).await;
        observer.order_questions(&mut findings).await;
        self.show(&findings)?;
        findings.shown().verdict().failure.map_or(Ok(()), |cause| Err(Failure::told(cause)))
    }

    /// Queries the replicas a second time. While they stand still, it goes on until it can tell whether they stall.
    async fn sample_again(&mut self) -> Vec<Answer> {
        let observer = &mut self.observer;
        if observer.last.iter().all(Result::is_err) {
            return observer.last.clone();
        }
        let begun = Instant::now();
        let answers = loop {
            // Late answers to the reads arrive during this pause, too.
            sleep(BETWEEN).await;
            let answers = observer.sample(SECOND_QUERY_TIMEOUT.min(self.arguments.timeout)).await;
            if self.arguments.may_stop.is_some() || !observer.may_be_stalled() || begun.elapsed() > STALL {
                break answers;
            }
        };
        // A replica that answered the first query only counts with that answer.
        answers.into_iter().zip(&observer.last).map(|(new, old)| new.or_else(|_| old.clone())).collect()
    }

    /// Prints reports until a signal arrives or standard output is closed.
    async fn until_interrupted(&mut self) -> Result<(), Failure> {
        let mut interrupts = Interrupts::new()?;
        let mut ticks = interval(self.arguments.interval);
        ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
        let timeout = self.arguments.timeout.min(self.arguments.interval);
        loop {
            let sample = async {
                ticks.tick().await;
                let answers = self.observer.sample(timeout).await;
                // The client compares the answers to this read.
                self.observer.probe().await;
                answers
            };
            let answers = tokio::select! {
                _ = interrupts.next() => return Ok(()),
                answers = sample => answers,
            };
            let findings = self.observer.conclude(answers, Reads::MayBeOrdered).await;
            if self.show(&findings)? == Reader::Gone {
                return Ok(());
            }
        }
    }

    fn show(&self, findings: &Findings) -> Result<Reader, Failure> {
        let shown = findings.shown();
        let width = if self.arguments.wide { None } else { output::terminal_columns() };
        match (self.arguments.json, self.arguments.watch) {
            (true, false) => output::print_json(&table::to_json(&shown)).map(|()| Reader::Listens),
            (true, true) => output::show(&output::json_line(&table::to_json(&shown))),
            (false, false) => output::show(&table::to_text(&shown, width)),
            (false, true) if stdout().is_terminal() => output::show(&redrawn(&table::to_text(&shown, width))),
            (false, true) => output::show(&(table::to_text(&shown, width) + "\n")),
        }
    }
}

/// Text that overwrites the terminal from the top, without flickering.
fn redrawn(text: &str) -> String {
    let lines: String = text.lines().map(|line| format!("{line}\x1b[K\n")).collect();
    format!("\x1b[H{lines}\x1b[J")
}
