//! Formats the state of a cluster as text and as JSON.

use super::assessment::{Assessment, Standing, Word, Writes};
use super::budgets::{Budgets, ClientJson};
use super::culprits::Culprits;
use super::decisions::Decisions;
use super::encryption::Encrypted;
use super::governance::Governance;
use super::implementations::Implementations;
use super::layout;
use super::rates::{Rates, short, size};
use super::releases::Releases;
use super::verdict::{Facts, Verdict};
use super::waits::{Wait, Waits};
use super::warnings::{Warning, warnings};
use crate::clocks::{Clocks, WrongClock};
use crate::session::Newest;
use crate::store::level;
use crate::store::usage::{History, QuotaUsage, alarm_name, alarm_warning};
use serde::Serialize;
use std::time::Duration;
use synod_etcd::AlarmKind;
use synod_kernel::{ReplicaId, Seq, Status};
use synod_net::status::Fetched;
use synod_net::status::{DiskReport, Usage};

const HEADER: [&str; 13] = [
    "REPLICA",
    "STATE",
    "VIEW",
    "EXECUTED",
    "LAG",
    "CHECKPOINT",
    "DIGEST",
    "OPS/S",
    "CPU",
    "MEMORY",
    "SYNCS/S",
    "IN/HELD/LOG/TASKS",
    "PEERS",
];
/// Columns in the order of their importance, for narrow terminals. Differing digests get a warning of their own, so the
/// column with the digest comes last.
const IMPORTANCE: [usize; 14] = [0, 1, 13, 4, 12, 2, 3, 7, 8, 9, 5, 10, 11, 6];
/// A column that is shown only if a replica is accused.
const ACCUSED_BY: &str = "ACCUSED BY";

/// The data of a report.
#[derive(Clone)]
pub(super) struct Shown<'a> {
    /// The conclusions from all answers.
    pub(super) assessment: &'a Assessment,
    /// The addresses of the replicas.
    pub(super) addresses: &'a [String],
    /// The process data of each replica that reports them.
    pub(super) vitals: &'a [Option<Vitals>],
    /// The newest sequence number that was proved to this client, if all replicas are behind it.
    pub(super) newest: Option<&'a Newest>,
    /// How full the store is, if it has a quota.
    pub(super) quota: Option<QuotaUsage>,
    /// The kinds of etcd's alarms that are raised.
    pub(super) alarms: &'a [AlarmKind],
    /// How full the budgets of the clients are, under a retention.
    pub(super) budgets: &'a Budgets,
    /// The level of the store, if it has levels.
    pub(super) level: Option<u32>,
    /// The encrypted prefixes.
    pub(super) encrypted: Encrypted,
    /// The epoch, and the release of each replica.
    pub(super) releases: Releases,
    /// The implementation of each replica.
    pub(super) implementations: Implementations,
    /// The members against which there is verified evidence.
    pub(super) culprits: &'a Culprits,
    /// Who decides, and what waits for a vote.
    pub(super) governance: Governance,
    /// The wall clocks of the replicas.
    pub(super) clocks: &'a Clocks,
    /// The allowances that replicas have used up at their peers.
    pub(super) waits: &'a Waits,
    /// What the cluster was asked for and has not told, as phrases.
    pub(super) untold: &'a [&'static str],
}

impl Shown<'_> {
    /// The verdict on these data.
    pub(super) fn verdict(&self) -> Verdict {
        let decisions = &self.governance.decisions;
        let blind_spot = match decisions {
            _ if !self.untold.is_empty() => Some("The replicas have not told everything".to_owned()),
            Decisions::Own(_) => Some("This client cannot see what waits for a vote".to_owned()),
            Decisions::NotJoint | Decisions::Unknown | Decisions::All(_) => None,
        };
        Verdict::of(&Facts {
            assessment: self.assessment,
            has_lost_writes: self.newest.is_some(),
            has_alarm: !self.alarms.is_empty(),
            is_store_full: self.quota.is_some_and(QuotaUsage::is_full),
            refused_clients: self.budgets.refused_clients(),
            waiting_decisions: decisions.waiting(),
            warning: warnings(self).first().map(Warning::heading).or(blind_spot),
        })
    }
}

/// Process data of one replica.
#[derive(Clone, Debug)]
pub(super) struct Vitals {
    /// Its counters.
    pub(super) usage: Usage,
    /// Its rates since the previous answer.
    pub(super) rates: Option<Rates>,
}

/// The state as JSON.
#[derive(Serialize)]
pub(crate) struct Json {
    summary: String,
    /// What to do about the worst finding; null if writes are taken and every replica takes part.
    remedy: Option<String>,
    /// Whether a quorum of replicas answers.
    quorum: bool,
    /// Whether a write would be ordered: `ordered`, `after-view-change` or `stopped`.
    writes: &'static str,
    /// Whether requests wait and none is executed.
    stalled: bool,
    /// Whether more replicas are faulty than the cluster tolerates. Wrong answers and accusations then blame nobody.
    too_many_faulty: bool,
    tolerates: usize,
    needed: usize,
    answering: usize,
    taking_part: usize,
    view: u64,
    /// Checkpoints for which replicas report different states.
    diverged: Vec<u64>,
    /// Whether all replicas are behind what was proved to this client: acknowledged writes are lost.
    fallen_behind: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    quota: Option<QuotaUsage>,
    /// etcd's names of the alarms that are raised.
    alarms: Vec<&'static str>,
    budgets: Option<Vec<ClientJson>>,
    /// The replicas that have less free space than the quota and the budgets can still take.
    small_disks: Vec<u16>,
    /// The replicas that say that they may still have a value that was erased.
    erasing: Vec<u16>,
    wrong_clocks: Vec<WrongClock>,
    /// The replicas that wait for an allowance at their peers.
    waits: Vec<Wait>,
    /// The name of the cluster.
    cluster: Option<String>,
    edition: Option<u16>,
    #[serde(skip_serializing_if = "Option::is_none")]
    level: Option<u32>,
    /// The encrypted prefixes, each with its owner and with why a rotation is due.
    encrypted: Vec<serde_json::Value>,
    epoch: u64,
    epoch_age_seconds: Option<u64>,
    protocol: &'static str,
    service: String,
    governance: Governance,
    #[serde(flatten)]
    culprits: Culprits,
    replicas: Vec<ReplicaJson>,
}

#[derive(Serialize)]
struct ReplicaJson {
    replica: u16,
    address: String,
    /// The release that it says it runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    version: Option<String>,
    /// The implementation of the service that it says it runs.
    #[serde(skip_serializing_if = "Option::is_none")]
    implementation: Option<String>,
    takes_part: bool,
    /// Whether it is the primary of the current view.
    primary: bool,
    /// The replicas that report evidence against it.
    accused_by: Vec<u16>,
    /// How many wrong answers it has given this command.
    wrong_answers: u64,
    #[serde(flatten)]
    word: WordJson,
}

#[derive(Serialize)]
#[serde(untagged)]
enum WordJson {
    Reached {
        state: String,
        view: u64,
        sequence: u64,
        checkpoint: u64,
        digest: String,
        lag: u64,
        pending: u64,
        /// The replicas against which it reports evidence.
        accuses: Vec<u16>,
        #[serde(skip_serializing_if = "Option::is_none")]
        usage: Option<Box<UsageJson>>,
        #[serde(skip_serializing_if = "Option::is_none")]
        disk: Option<DiskJson>,
        #[serde(skip_serializing_if = "Option::is_none")]
        fetched: Option<Fetched>,
    },
    Unreachable {
        state: &'static str,
        unreachable: String,
    },
}

/// What a replica reports about the disk of its data.
#[derive(Serialize)]
struct DiskJson {
    free_bytes: u64,
    /// With fewer free bytes it takes no writes.
    needed_bytes: u64,
    nearly_full: bool,
    full: bool,
}

impl From<DiskReport> for DiskJson {
    fn from(disk: DiskReport) -> Self {
        let DiskReport { free_bytes, needed_bytes, is_nearly_full, is_full } = disk;
        Self { free_bytes, needed_bytes, nearly_full: is_nearly_full, full: is_full }
    }
}

/// What a replica reports about its process. Counts are since its start, rates are between its last two answers.
#[derive(Serialize)]
struct UsageJson {
    uptime_seconds: f64,
    cpu_seconds: Option<f64>,
    resident_bytes: Option<u64>,
    syncs: u64,
    log_syncs: u64,
    log_upkeep_syncs: u64,
    checkpoint_syncs: u64,
    batches: u64,
    requests: u64,
    operations: u64,
    queued_inputs: u64,
    held_effects: u64,
    log_queue: u64,
    task_queue: u64,
    rejected_frames: u64,
    client_connections: u64,
    /// Peers to which it is connected in both directions.
    peers: Vec<u16>,
    operations_per_second: Option<f64>,
    cpu_percent: Option<f64>,
    syncs_per_second: Option<f64>,
}

impl UsageJson {
    fn new(Vitals { usage, rates }: &Vitals) -> Self {
        let seconds = |microseconds| Duration::from_micros(microseconds).as_secs_f64();
        Self {
            uptime_seconds: seconds(usage.uptime_microseconds),
            cpu_seconds: usage.cpu_microseconds.map(seconds),
            resident_bytes: usage.resident_bytes,
            syncs: usage.syncs.total(),
            log_syncs: usage.syncs.log,
            log_upkeep_syncs: usage.syncs.log_upkeep,
            checkpoint_syncs: usage.syncs.checkpoints,
            batches: usage.executed.batches,
            requests: usage.executed.requests,
            operations: usage.executed.operations,
            queued_inputs: usage.queues.inputs,
            held_effects: usage.queues.held_effects,
            log_queue: usage.queues.log,
            task_queue: usage.queues.tasks,
            rejected_frames: usage.rejected_frames,
            client_connections: usage.client_connections,
            peers: connected(usage).map(ReplicaId::get).collect(),
            operations_per_second: rates.map(|rates| rates.operations),
            cpu_percent: rates.and_then(|rates| rates.cpu_percent),
            syncs_per_second: rates.map(|rates| rates.syncs),
        }
    }
}

/// The peers to which a replica reports a connection in both directions.
pub(super) fn connected(usage: &Usage) -> impl Iterator<Item = ReplicaId> + '_ {
    usage.peers.iter().filter(|link| link.inbound && link.outbound).map(|link| link.replica)
}

/// The state as JSON.
pub(super) fn to_json(shown: &Shown<'_>) -> Json {
    let assessment = shown.assessment;
    let replica = |((id, word), address): ((ReplicaId, &Word), &String)| ReplicaJson {
        replica: id.get(),
        address: address.clone(),
        version: shown.releases.of(id),
        implementation: shown.implementations.of(id),
        takes_part: assessment.standing(id) == Standing::TakesPart,
        primary: assessment.primary() == Some(id),
        accused_by: numbers(&assessment.accusers(id)),
        wrong_answers: assessment.wrong_answers(id),
        word: match word {
            Ok(status) => reached(assessment, id, status, shown.vitals[id.index()].as_ref()),
            Err(why) => WordJson::Unreachable { state: "unreachable", unreachable: why.clone() },
        },
    };
    let Verdict { summary, remedy, .. } = shown.verdict();
    Json {
        summary,
        remedy,
        quorum: assessment.has_quorum(),
        writes: match assessment.writes() {
            _ if !assessment.have_disk_space() => "stopped",
            Writes::Ordered => "ordered",
            Writes::AfterViewChange => "after-view-change",
            Writes::Stopped => "stopped",
        },
        stalled: assessment.is_stalled,
        too_many_faulty: assessment.has_too_many_faulty(),
        tolerates: assessment.tolerates(),
        needed: assessment.needed(),
        answering: assessment.answering(),
        taking_part: assessment.count(Standing::TakesPart),
        view: assessment.view().get(),
        diverged: assessment.diverged().into_iter().map(Seq::get).collect(),
        quota: shown.quota,
        alarms: shown.alarms.iter().copied().map(alarm_name).collect(),
        budgets: shown.budgets.to_json(),
        wrong_clocks: shown.clocks.wrong(),
        waits: shown.waits.listed(assessment),
        erasing: numbers(&assessment.erasing),
        small_disks: shown.budgets.small_disks(assessment).into_iter().map(|(id, _)| id.get()).collect(),
        cluster: shown.releases.name.map(|name| hex::encode(name.0)),
        edition: shown.releases.edition,
        level: shown.level,
        encrypted: shown.encrypted.to_json(),
        epoch: shown.releases.epoch,
        epoch_age_seconds: shown.releases.epoch_age_seconds,
        protocol: shown.releases.protocol,
        service: shown.releases.service.clone(),
        governance: shown.governance.clone(),
        culprits: shown.culprits.clone(),
        fallen_behind: shown.newest.is_some(),
        replicas: assessment.words().zip(shown.addresses).map(replica).collect(),
    }
}

fn reached(assessment: &Assessment, id: ReplicaId, status: &Status, vitals: Option<&Vitals>) -> WordJson {
    WordJson::Reached {
        state: status.state.clone(),
        view: status.view.get(),
        sequence: status.executed.get(),
        checkpoint: status.checkpoint.get(),
        digest: hex::encode(status.digest.as_bytes()),
        lag: assessment.lag(status),
        pending: status.pending,
        accuses: numbers(&status.accused),
        usage: vitals.map(|vitals| Box::new(UsageJson::new(vitals))),
        fetched: assessment.fetched(id),
        disk: assessment.disks().find(|(of, _)| *of == id).map(|(_, disk)| disk.into()),
    }
}

fn numbers(ids: &[ReplicaId]) -> Vec<u16> {
    ids.iter().map(|id| id.get()).collect()
}

/// The warnings that rest on verified reads of the store.
pub(super) fn store_warnings(shown: &Shown<'_>) -> impl Iterator<Item = String> {
    let history = if shown.assessment.has_retention { History::Retained } else { History::Compacted };
    let limits = [shown.quota.and_then(|quota| quota.alarm(history)), shown.level.and_then(level::alarm)];
    let alarms = shown.alarms.iter().copied().map(alarm_warning);
    alarms.chain(limits.into_iter().flatten()).chain(shown.budgets.alarms()).chain(shown.encrypted.warnings())
}

/// The state of a replica that has answered, in a word or two.
pub(super) fn state(assessment: &Assessment, id: ReplicaId, status: &Status) -> String {
    match assessment.standing(id) {
        Standing::Accused | Standing::TakesPart if assessment.has_too_many_faulty() => "in doubt".to_owned(),
        Standing::Accused => "ACCUSED".to_owned(),
        _ if assessment.liars().any(|liar| liar == id) && status.state == "normal" => "LIES".to_owned(),
        Standing::TakesPart | Standing::Waits | Standing::Unreachable => status.state.clone(),
        Standing::CutOff => "cut off".to_owned(),
        Standing::StandsBy if status.state == "normal" => "left behind".to_owned(),
        Standing::StandsBy => status.state.clone(),
    }
}

/// The warning that acknowledged writes are lost.
pub(super) fn fallen_behind(newest: &Newest) -> String {
    let seq = newest.seq();
    let remedy = newest.remedy();
    format!("FALLEN BEHIND: the cluster has lost writes that were acknowledged, up to batch {seq}; {remedy}")
}

/// The state as text, with lines of at most `width` columns if it is given.
pub(super) fn to_text(shown: &Shown<'_>, width: Option<usize>) -> String {
    let assessment = shown.assessment;
    let has_accused = assessment.words().any(|(id, _)| !assessment.accusers(id).is_empty());
    let mut header = HEADER.map(str::to_owned).to_vec();
    header.extend(has_accused.then(|| ACCUSED_BY.to_owned()));
    let columns = header.len();
    let mut rows = vec![header];
    rows.extend(assessment.words().map(|(id, word)| row(shown, id, word, columns)));
    let Verdict { summary, remedy, .. } = shown.verdict();
    let mut lines = vec![summary];
    lines.extend(remedy.map(|remedy| format!("What to do: {remedy}")));
    lines.extend(warnings(shown).into_iter().map(|warning| warning.text));
    let lines: String = lines.iter().map(|line| layout::paragraph(line, width)).collect();
    let layout::Table { text, left_out } = layout::table(&rows, &IMPORTANCE, width);
    let mut legend = Vec::new();
    legend.extend(assessment.primary().map(|_| "* is the primary".to_owned()));
    legend.extend((left_out > 0).then(|| format!("{left_out} more columns with --wide")));
    let legend = if legend.is_empty() { String::new() } else { layout::paragraph(&legend.join("; "), width) };
    let terms = shown.releases.lines(shown.level).into_iter().flatten();
    let programs = shown.releases.name_line().into_iter().chain(terms);
    let programs = programs.chain(shown.releases.age_line()).chain(shown.implementations.lines());
    let programs = programs.chain(shown.encrypted.line());
    let programs: String = programs.map(|line| layout::paragraph(&line, width)).collect();
    let budgets = shown.budgets.to_text(assessment, width);
    let governance = shown.governance.to_text(width);
    lines + "\n" + &text + &legend + &programs + &budgets + &governance + &shown.culprits.to_text(width)
}

fn row(shown: &Shown<'_>, id: ReplicaId, word: &Word, columns: usize) -> Vec<String> {
    let assessment = shown.assessment;
    let mark = if assessment.primary() == Some(id) { " *" } else { "" };
    let mut row = vec![format!("{id}{mark}")];
    let status = match word {
        Ok(status) => status,
        Err(why) => {
            row.push(format!("unreachable at {}: {why}", shown.addresses[id.index()]));
            return row;
        }
    };
    row.push(state(assessment, id, status));
    row.extend([status.view.get(), status.executed.get(), assessment.lag(status)].map(|n| n.to_string()));
    row.push(status.checkpoint.to_string());
    let is_doubtful = |checkpoint| assessment.outvoted(checkpoint).is_none_or(|outvoted| outvoted.contains(&id));
    row.push(match status.checkpoint {
        none if none == Seq::default() || status.digest == synod_kernel::Digest::ZERO => "-".to_owned(),
        checkpoint if assessment.diverged().contains(&checkpoint) && is_doubtful(checkpoint) => {
            format!("{} DIFFERS", status.digest)
        }
        _ => status.digest.to_string(),
    });
    row.extend(match &shown.vitals[id.index()] {
        Some(vitals) => vital_cells(vitals),
        None => [const { String::new() }; 6],
    });
    if row.len() < columns {
        let accusers = assessment.accusers(id);
        row.push(if accusers.is_empty() {
            "-".to_owned()
        } else {
            accusers.iter().map(ReplicaId::to_string).collect::<Vec<_>>().join(", ")
        });
    }
    row
}

fn vital_cells(Vitals { usage, rates }: &Vitals) -> [String; 6] {
    let unknown = || "-".to_owned();
    let queues = &usage.queues;
    let queues = [queues.inputs, queues.held_effects, queues.log, queues.tasks].map(|length| length.to_string());
    [
        rates.map_or_else(unknown, |rates| short(rates.operations)),
        rates.and_then(|rates| rates.cpu_percent).map_or_else(unknown, |percent| short(percent) + "%"),
        usage.resident_bytes.map_or_else(unknown, size),
        rates.map_or_else(unknown, |rates| short(rates.syncs)),
        queues.join("/"),
        format!("{}/{}", connected(usage).count(), usage.peers.len()),
    ]
}

#[cfg(test)]
mod tests;
