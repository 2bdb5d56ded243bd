//! `synod bench --attack`: what a cluster carries while one of its replicas lies, beside one in which none does.
//!
//! Every cluster is new, on this machine, and gets the same load. The liar is the first primary, which can do most
//! harm. The others replace it during the warm-up if they notice anything; what is measured is what is left after that.
//! The peaceful cluster is measured first and last, because other work on the machine affects all of them.

use super::report::milliseconds;
use super::{Bench, BenchReport, measure, verdict};
use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::local::{self, ClusterFolder, Liar, Replicas};
use crate::output;
use crate::sim::report::count;
use crate::start::{check_lie, lie};
use crate::stderr::tell;
use serde::Serialize;
use synod_folders::ReplicaSettings;
use synod_kernel::ReplicaId;
use synod_lab::Attack;
use synod_lab::names::UnknownName;
use synod_server::{genesis, session};

/// The name of all attacks.
const ALL: &str = "all";

/// The attack that a name on the command line stands for; none for all attacks.
#[derive(Clone, Debug)]
pub(crate) struct Named(Option<Attack>);

impl Named {
    /// Reads the name of an attack that replicas carry out, or `all`.
    pub(super) fn parse(name: &str) -> Result<Self, UnknownName> {
        (name != ALL).then(|| lie(name)).transpose().map(Self)
    }
}

/// The attacks that are asked for, if the protocol withstands them all.
fn chosen(Bench { attack, protocol, .. }: &Bench) -> Result<Vec<Attack>, Failure> {
    let all = attack.iter().flat_map(|named| named.0.map_or_else(|| Attack::against(*protocol), |one| vec![one]));
    let checked = |attack: Attack| match attack {
        Attack::NONE => Ok(attack),
        attack => check_lie(*protocol, attack.name()).map(|()| attack),
    };
    all.map(checked).collect()
}

/// The results for one cluster.
#[derive(Serialize)]
struct Line {
    attack: &'static str,
    /// The rate, as a share of that of the peaceful clusters.
    of_peaceful: f64,
    #[serde(flatten)]
    report: BenchReport,
}

/// All results: the first and the last cluster are peaceful.
#[derive(Serialize)]
struct Table {
    clusters: Vec<Line>,
}

/// Measures a cluster under each attack, and prints what is left.
pub(super) fn run(arguments: &Bench) -> Result<(), Failure> {
    let table = session::block_on(async {
        let mut interrupts = Interrupts::new()?;
        tokio::select! {
            table = measure_all(arguments) => table,
            signal = interrupts.next() => {
                Err(Failure::new(Cause::Inconclusive, format_args!("{signal}: ended before everything was measured")))
            }
        }
    })?;
    if arguments.json {
        output::print_json(&table)?
    } else {
        output::print(&table.text(arguments))?
    }
    for line in &table.clusters {
        verdict(line.report.counts())?;
    }
    Ok(())
}

async fn measure_all(arguments: &Bench) -> Result<Table, Failure> {
    let lies = chosen(arguments)?;
    let attacks: Vec<Attack> = [Attack::NONE].into_iter().chain(lies).chain([Attack::NONE]).collect();
    let mut reports = Vec::with_capacity(attacks.len());
    for (position, attack) in (1..).zip(&attacks) {
        tell!("{position} of {}: {}", attacks.len(), attack.name());
        reports.push((attack.name(), measure_under(*attack, arguments).await?));
    }
    Ok(Table::new(reports))
}

/// Starts a cluster, measures it and ends it. If that fails, its folders are kept.
async fn measure_under(attack: Attack, arguments: &Bench) -> Result<BenchReport, Failure> {
    let folder = ClusterFolder::new(None)?;
    let measured = measure_in(&folder, attack, arguments).await;
    measured.inspect_err(|_| tell!("folders and logs are kept in {}", folder.keep().display()))
}

async fn measure_in(folder: &ClusterFolder, attack: Attack, arguments: &Bench) -> Result<BenchReport, Failure> {
    let protocol = arguments.protocol;
    let replicas = protocol.usual_replicas();
    let options = local::options(protocol, replicas, protocol.most_faults(replicas), None)?;
    let made = genesis::make(folder.path(), &options, |_| ReplicaSettings::default())?;
    let liar =
        (attack != Attack::NONE).then(|| Liar { id: ReplicaId::new(arguments.backup_lies.into()), lie: attack.name() });
    let mut replicas = Replicas::start(&made.replicas, liar)?;
    local::wait_until_connected(&mut replicas, &made).await?;
    let report = measure(&Bench { dir: made.client, attack: Vec::new(), ..*arguments }).await?;
    replicas.check()?;
    replicas.end();
    Ok(report)
}

impl Table {
    fn new(reports: Vec<(&'static str, BenchReport)>) -> Self {
        let peaceful = [reports.first(), reports.last()].into_iter().flatten().map(|(_, report)| report.ops_per_second);
        let peaceful = peaceful.sum::<f64>() / 2.0;
        let line = |(attack, report): (&'static str, BenchReport)| {
            let of_peaceful = if peaceful > 0.0 { report.ops_per_second / peaceful } else { 0.0 };
            Line { attack, of_peaceful, report }
        };
        Self { clusters: reports.into_iter().map(line).collect() }
    }

    fn text(&self, arguments: &Bench) -> String {
        let heads = ["attack", "rate", "share", "p50", "p99", "longest", "failed"];
        let mut rows = vec![heads.map(str::to_owned).to_vec()];
        rows.extend(self.clusters.iter().map(|Line { attack, of_peaceful, report }| {
            vec![
                (*attack).to_owned(),
                format!("{:.0}", report.ops_per_second),
                format!("{:.0} %", 100.0 * of_peaceful),
                milliseconds(report.p50_us),
                milliseconds(report.p99_us),
                milliseconds(report.max_us),
                count(report.counts().failed()),
            ]
        }));
        let Bench { clients, outstanding, seconds, warmup, value_size, protocol, .. } = arguments;
        let replicas = protocol.usual_replicas();
        let liar = if arguments.backup_lies { "a backup" } else { "the first primary" };
        format!(
            "{replicas} replicas, of which {liar} lies\n\
             {clients} x {outstanding} operations outstanding, {value_size}-byte values, {seconds} s after {warmup} s\n\
             rate: acknowledged a second; share: of the rate without a liar; times in ms\n\n{}",
            output::table(&rows)
        )
    }
}

#[cfg(test)]
mod tests;
