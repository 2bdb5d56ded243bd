//! The metrics of a replica, in a registry of its own: several replicas in one process do not share one.
//!
//! Counters only grow, and no decision depends on them. All clients share one label, because there may be too many of
//! them for separate time series.

use crate::status::{Signatures, Syncs, Usage};
use prometheus_client::encoding::{EncodeLabelSet, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;
use std::sync::atomic::AtomicU64;
use synod_kernel::{Address, Status};

mod known;
mod stage;

use stage::{Busy, Waits, counts, durations, waits};
pub use stage::{Meter, Stage, count};

/// The peer of a connection.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct PeerLabel {
    peer: String,
}

/// A peer, and why its frame was refused.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct RefusalLabel {
    peer: String,
    reason: &'static str,
}

/// Why a handshake failed.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct ReasonLabel {
    reason: &'static str,
}

/// A rule of the protocol.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct RuleLabel {
    rule: String,
}

/// The label that names a number which a custom service computes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct NameLabel {
    name: &'static str,
}

/// One budget of one client.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct BudgetLabel {
    client: String,
    budget: &'static str,
}

impl BudgetLabel {
    /// The library does not escape the values of labels, and whoever proposes a client chooses its name.
    pub fn new(client: &str, budget: &'static str) -> Self {
        Self { client: client.replace('\\', r"\\").replace('"', r#"\""#).replace('\n', r"\n"), budget }
    }
}

/// The counters of one peer, looked up once.
#[derive(Clone, Debug)]
pub struct PeerCounters {
    /// Frames from the peer.
    pub frames_received: Counter,
    pub(crate) bytes_received: Counter,
    /// Frames that were written to the peer.
    pub frames_sent: Counter,
    pub(crate) bytes_sent: Counter,
    /// Frames for the peer that did not fit into its queue.
    pub frames_dropped: Counter,
    /// Connections of the peer that are up.
    pub connections: Gauge,
}

/// The purpose of a sync.
#[derive(Clone, Debug, PartialEq, Eq, Hash, EncodeLabelSet)]
pub struct SyncLabel {
    purpose: &'static str,
}

/// Metrics that monitoring expects of every process under exactly these names.
#[derive(Debug, Default)]
struct ProcessMetrics {
    cpu_seconds: Counter<f64, AtomicU64>,
    resident_bytes: Gauge,
}

impl ProcessMetrics {
    fn register(registry: &mut Registry) -> Self {
        let metrics = Self::default();
        let Self { cpu_seconds, resident_bytes } = &metrics;
        let help = "Processor time of the process in seconds, user and system together";
        registry.register("process_cpu_seconds", help, cpu_seconds.clone());
        let help = "Memory of the process that is resident, in bytes";
        registry.register("process_resident_memory_bytes", help, resident_bytes.clone());
        metrics
    }
}

macro_rules! metrics {
    ($($(#[doc = $help:literal])+ $name:ident: $type:ty = $new:expr,)*) => {
        /// Every metric of one replica.
        #[derive(Debug)]
        pub struct Metrics {
            registry: Registry,
            process: ProcessMetrics,
            $($(#[doc = $help])+ pub $name: $type,)*
        }

        /// The names of all metrics, without their prefix.
        #[cfg(test)]
        const NAMES: &[&str] = &[$(stringify!($name)),*];

        impl Default for Metrics {
            fn default() -> Self {
                let mut registry = Registry::default();
                let process = ProcessMetrics::register(&mut registry);
                let ours = registry.sub_registry_with_prefix("synod");
                $(let $name: $type = $new;
                ours.register(stringify!($name), concat!($($help),+).trim().trim_end_matches('.'), $name.clone());)*
                Self { registry, process, $($name,)* }
            }
        }
    };
}

metrics! {
    /// Frames received from a peer.
    frames_received: Family<PeerLabel, Counter> = Family::default(),
    /// Bytes of frames received from a peer.
    bytes_received: Family<PeerLabel, Counter> = Family::default(),
    /// Frames written to a peer.
    frames_sent: Family<PeerLabel, Counter> = Family::default(),
    /// Bytes of frames written to a peer.
    bytes_sent: Family<PeerLabel, Counter> = Family::default(),
    /// Frames for a peer that were dropped because its queue was full.
    frames_dropped: Family<PeerLabel, Counter> = Family::default(),
    /// Connections of a peer that are up.
    connections: Family<PeerLabel, Gauge> = Family::default(),
    /// Frames that were refused, and connections that were closed for that reason.
    frames_refused: Family<RefusalLabel, Counter> = Family::default(),
    /// Frames that did not decode or had a bad signature.
    frames_rejected: Counter = Counter::default(),
    /// Frames that the protocol did not need any more, and whose signatures were not checked.
    frames_needless: Counter = Counter::default(),
    /// Handshakes that failed.
    handshakes_refused: Family<ReasonLabel, Counter> = Family::default(),
    /// Requests that reached the protocol.
    requests: Counter = Counter::default(),
    /// Replies to clients.
    replies: Counter = Counter::default(),
    /// Batches that were executed.
    batches_executed: Counter = Counter::default(),
    /// Requests that were executed for the first time.
    requests_executed: Counter = Counter::default(),
    /// Operations in the requests that were executed.
    operations_executed: Counter = Counter::default(),
    /// Records written to the log.
    log_records: Counter = Counter::default(),
    /// Bytes of records written to the log.
    log_bytes: Counter = Counter::default(),
    /// Times the log was made durable.
    log_syncs: Counter = Counter::default(),
    /// Times the log was compacted.
    log_compactions: Counter = Counter::default(),
    /// Times a rule of the protocol was applied.
    rules_applied: Family<RuleLabel, Counter> = Family::default(),
    /// Whether `/readyz` says that this replica is ready: 1 or 0.
    ready: Gauge = Gauge::default(),
    /// The current view.
    view: Gauge = Gauge::default(),
    /// The last batch that was executed.
    executed: Gauge = Gauge::default(),
    /// The last stable checkpoint.
    checkpoint: Gauge = Gauge::default(),
    /// Requests that the protocol has not executed yet.
    pending: Gauge = Gauge::default(),
    /// Replicas against which this one holds evidence.
    accused: Gauge = Gauge::default(),
    /// Effects that wait until the log is durable.
    held_effects: Gauge = Gauge::default(),
    /// Log commands that are not yet durable.
    log_queue: Gauge = Gauge::default(),
    /// Tasks of the service that are not yet done.
    task_queue: Gauge = Gauge::default(),
    /// Verified inputs that wait for the protocol.
    input_queue: Gauge = Gauge::default(),
    /// Seconds that a stage has worked; for the log and for checkpoints this includes waiting for the disk.
    stage_seconds: Busy = Busy::default(),
    /// Seconds that work waited for a stage.
    stage_wait_seconds: Waits = waits(),
    /// Signatures that were made.
    signatures_made: Counter = Counter::default(),
    /// Signatures that were checked, without those known to be good.
    signatures_checked: Counter = Counter::default(),
    /// Seconds that one sync of the log took.
    log_sync_seconds: Histogram = durations(),
    /// Records that became durable with one sync.
    log_group_records: Histogram = counts(),
    /// Seconds that the service took to execute one batch.
    execute_batch_seconds: Histogram = durations(),
    /// Seconds that it took to hash one checkpoint and make it durable.
    save_checkpoint_seconds: Histogram = durations(),
    /// Operations in one batch.
    batch_operations: Histogram = counts(),
    /// Operations in which the replicated service panicked.
    service_panics: Counter = Counter::default(),
    /// Checkpoints at which the state of this replica differed from that of the others.
    state_differences: Counter = Counter::default(),
    /// How many of the last 8 checkpoints differed.
    recent_state_differences: Gauge = Gauge::default(),
    /// Entries of the state. For a quota each counts about 200 bytes more than its key and value.
    state_entries: Gauge = Gauge::default(),
    /// Bytes of the keys and values of the state.
    state_bytes: Gauge = Gauge::default(),
    /// A number that a service on the library computes from its state.
    service_gauge: Family<NameLabel, Gauge<f64, AtomicU64>> = Family::default(),
    /// Bytes of the live records of a state on disk; 0 while the state is in memory.
    state_record_bytes: Gauge = Gauge::default(),
    /// 1 while the sessions or the files of this replica may still have a value that was erased, else 0.
    erasure_pending: Gauge = Gauge::default(),
    /// The epoch in which this replica takes part. All counters begin at 0 in each epoch.
    epoch: Gauge = Gauge::default(),
    /// Entries of the state that this replica fetches; 0 if it fetches none.
    transfer_entries: Gauge = Gauge::default(),
    /// Entries that this replica has so far of the state that it fetches.
    transfer_entries_fetched: Gauge = Gauge::default(),
    /// Bytes of memory that this process may use; 0 if the system tells of no limit.
    memory_limit_bytes: Gauge = Gauge::default(),
    /// Bytes that this replica can still write to the disk of its data.
    disk_free_bytes: Gauge = Gauge::default(),
    /// With fewer free bytes on its disk, this replica takes no requests that may grow its state.
    disk_needed_bytes: Gauge = Gauge::default(),
    /// Whether this replica refuses requests because its disk is full: 1 or 0.
    disk_full: Gauge = Gauge::default(),
    /// Whether deletions wait, too, until checkpoints have freed space on that disk: 1 or 0.
    disk_settling: Gauge = Gauge::default(),
    /// Under a retention, bytes by which the files can still grow until the quota and all budgets are full.
    disk_growth_bytes: Gauge = Gauge::default(),
    /// The `live` or `history` budget of a client, in bytes, for the 100 clients with the fullest budgets.
    budget_bytes: Family<BudgetLabel, Gauge> = Family::default(),
    /// Bytes of that budget that are used. The client is refused when all are.
    budget_used_bytes: Family<BudgetLabel, Gauge> = Family::default(),
    /// Seconds until that budget is full at today's rate; infinite if it never will be.
    budget_full_in_seconds: Family<BudgetLabel, Gauge<f64, AtomicU64>> = Family::default(),
    /// Clients that an operator has suspended.
    suspended_clients: Gauge = Gauge::default(),
    /// Proposals that wait for the votes of operators.
    waiting_proposals: Gauge = Gauge::default(),
    /// The wall clock of the replica, in seconds since 1970.
    clock_seconds: Gauge = Gauge::default(),
    /// When the replica first took part in the current epoch, in seconds since 1970; 0 if it cannot tell.
    epoch_start_time_seconds: Gauge = Gauge::default(),
    /// Requests of suspended clients that were not taken, because they were too large or too many.
    suspended_requests_dropped: Counter = Counter::default(),
    /// Requests that were not taken because a disk is full.
    requests_without_room: Counter = Counter::default(),
    /// Calls of fdatasync and fsync on the data folder, by purpose.
    syncs: Family<SyncLabel, Counter> = Family::default(),
    /// Bytes of checkpoints and of the log that were read again to see whether they are damaged.
    inspected_bytes: Counter = Counter::default(),
    /// Files that turned out to be damaged when they were read again.
    damaged_files: Counter = Counter::default(),
}

/// The label of all clients together.
const CLIENTS: &str = "clients";

/// The label of a peer.
fn label(peer: Address) -> String {
    match peer {
        Address::Replica(id) => format!("replica-{id}"),
        Address::Client(_) => CLIENTS.to_owned(),
    }
}

impl Metrics {
    /// The counters of one peer.
    pub fn peer(&self, peer: Address) -> PeerCounters {
        self.named(label(peer))
    }

    /// The counters of all clients together.
    pub fn clients(&self) -> PeerCounters {
        self.named(CLIENTS.to_owned())
    }

    fn named(&self, peer: String) -> PeerCounters {
        let label = PeerLabel { peer };
        PeerCounters {
            frames_received: self.frames_received.get_or_create_owned(&label),
            bytes_received: self.bytes_received.get_or_create_owned(&label),
            frames_sent: self.frames_sent.get_or_create_owned(&label),
            bytes_sent: self.bytes_sent.get_or_create_owned(&label),
            frames_dropped: self.frames_dropped.get_or_create_owned(&label),
            connections: self.connections.get_or_create_owned(&label),
        }
    }

    /// How many signatures were made and checked.
    pub fn signatures(&self) -> Signatures {
        Signatures { made: self.signatures_made.get(), checked: self.signatures_checked.get() }
    }

    /// Counts a frame that was refused.
    pub fn refuse(&self, peer: Address, reason: &'static str) {
        debug_assert!(known::is_for_frames(reason), "{reason} has no counter that begins at 0");
        self.frames_refused.get_or_create(&RefusalLabel { peer: label(peer), reason }).inc();
    }

    /// Counts a handshake that failed.
    pub(crate) fn refuse_handshake(&self, reason: &'static str) {
        debug_assert!(known::is_for_handshakes(reason), "{reason} has no counter that begins at 0");
        self.handshakes_refused.get_or_create(&ReasonLabel { reason }).inc();
    }

    /// The counter of a rule.
    pub fn rule(&self, rule: String) -> Counter {
        self.rules_applied.get_or_create_owned(&RuleLabel { rule })
    }

    /// Sets the metrics that show the protocol's status.
    pub fn show(&self, status: &Status) {
        let set = |gauge: &Gauge, value: u64| gauge.set(i64::try_from(value).unwrap_or(i64::MAX));
        set(&self.view, status.view.get());
        set(&self.executed, status.executed.get());
        set(&self.checkpoint, status.checkpoint.get());
        set(&self.pending, status.pending);
        set(&self.accused, status.accused.len() as u64);
    }

    /// Sets the metrics that show the resources and the clock of the process.
    pub fn show_usage(&self, usage: &Usage) {
        let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
        self.clock_seconds.set(i64::try_from(now.as_secs()).unwrap_or(i64::MAX));
        if let Some(microseconds) = usage.cpu_microseconds {
            let seconds = std::time::Duration::from_micros(microseconds).as_secs_f64();
            let shown = &self.process.cpu_seconds;
            shown.inc_by((seconds - shown.get()).max(0.0));
        }
        self.process.resident_bytes.set(usage.resident_bytes.and_then(|bytes| i64::try_from(bytes).ok()).unwrap_or(0));
        let Syncs { log, log_upkeep, checkpoints } = usage.syncs;
        for (purpose, count) in known::SYNCS.into_iter().zip([log, log_upkeep, checkpoints]) {
            let shown = self.syncs.get_or_create_owned(&SyncLabel { purpose });
            shown.inc_by(count.saturating_sub(shown.get()));
        }
    }

    /// Shows the numbers of a service, except for those whose names would have to be escaped.
    pub fn show_service(&self, numbers: &[(&'static str, f64)]) {
        for &(name, number) in numbers.iter().filter(|(name, _)| !name.contains(['"', '\\', '\n'])) {
            self.service_gauge.get_or_create(&NameLabel { name }).set(number);
        }
    }

    /// All metrics in the text format of Prometheus.
    pub fn render(&self) -> String {
        let mut page = String::new();
        text::encode(&mut page, &self.registry).expect("writing to a string never fails");
        page
    }
}

#[cfg(test)]
mod tests;
