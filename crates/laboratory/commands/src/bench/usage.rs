//! The resources that replicas report to have used, and those that this process has used.

use super::load::Load;
use rustix::time::{ClockId, clock_gettime};
use synod_kernel::ReplicaId;
use synod_net::status::Signatures;
use synod_net::status::Usage;
use tokio::task::JoinSet;

/// The counters of all processes at one moment.
#[derive(Clone, Debug)]
pub(super) struct Snapshot {
    /// Processor time of this process, user and system, in microseconds.
    own_cpu_us: u64,
    /// Signatures that the clients in this process have made and checked.
    own_signatures: Signatures,
    /// In the order of the replicas; `None` for one that did not answer.
    replicas: Vec<Option<Usage>>,
}

/// The resources used between two snapshots. A value is `None` if a replica did not answer, or had restarted before the
/// second snapshot.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Used {
    /// Processor time of this process, in microseconds.
    pub(super) own_cpu_us: u64,
    /// Processor time of all replicas, in microseconds.
    pub(super) cpu_us: Option<u64>,
    /// Syncs of all replicas.
    pub(super) syncs: Option<u64>,
    /// Messages from replicas to replicas.
    pub(super) messages_among_replicas: Option<u64>,
    /// Messages between replicas and clients, in both directions.
    pub(super) messages_with_clients: Option<u64>,
    /// Signatures that replicas and clients made.
    pub(super) signatures_made: Option<u64>,
    /// Signatures that replicas and clients checked.
    pub(super) signatures_checked: Option<u64>,
    /// Batches that replicas executed, summed over those whose usage is known.
    pub(super) batches: u64,
    /// Requests in these batches.
    pub(super) requests: u64,
    /// Replicas that did not answer both times, or restarted in between.
    pub(super) silent: Vec<u16>,
}

impl Snapshot {
    /// Queries all replicas at once.
    pub(super) async fn take(load: &Load) -> Self {
        let mut asked = JoinSet::new();
        for id in load.membership().replicas() {
            let observer = load.observer().clone();
            asked.spawn(async move { (id, observer.status(id).await) });
        }
        let mut answers: Vec<(ReplicaId, Option<Usage>)> = Vec::new();
        for (id, answer) in asked.join_all().await {
            answers.push((id, answer.ok().map(|status| status.usage)));
        }
        answers.sort_unstable_by_key(|(id, _)| *id);
        let replicas = answers.into_iter().map(|(_, usage)| usage).collect();
        Self { own_cpu_us: own_cpu_us(), own_signatures: load.signatures(), replicas }
    }
}

/// Processor time of this process, in microseconds.
fn own_cpu_us() -> u64 {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    let whole = |part| u64::try_from(part).unwrap_or(0);
    whole(time.tv_sec) * 1_000_000 + whole(time.tv_nsec) / 1000
}

/// The resources used from `before` to `after`.
pub(super) fn between(before: &Snapshot, after: &Snapshot) -> Used {
    let replicas = before.replicas.iter().zip(&after.replicas);
    // `None` for a replica that did not answer, or that restarted.
    let spans = replicas.map(|(before, after)| {
        let span = before.as_ref().zip(after.as_ref());
        span.filter(|(before, after)| before.uptime_microseconds <= after.uptime_microseconds)
    });
    let spans: Vec<Option<(&Usage, &Usage)>> = spans.collect();
    // Replicas may lie: their counters may go back, and their sums may overflow.
    let total = |count: fn(&Usage) -> Option<u64>| {
        let mut grown = spans.iter().map(|span| span.and_then(|(from, to)| count(to)?.checked_sub(count(from)?)));
        grown.try_fold(0_u64, |sum, part| sum.checked_add(part?))
    };
    let known = |count: fn(&Usage) -> u64| {
        let grown = spans.iter().flatten().map(|(from, to)| count(to).saturating_sub(count(from)));
        grown.fold(0, u64::saturating_add)
    };
    let own = |count: fn(&Signatures) -> u64| count(&after.own_signatures) - count(&before.own_signatures);
    let with_own = |total: Option<u64>, own: u64| total?.checked_add(own);
    Used {
        own_cpu_us: after.own_cpu_us - before.own_cpu_us,
        cpu_us: total(|usage| usage.cpu_microseconds),
        syncs: total(|usage| Some(usage.syncs.total())),
        messages_among_replicas: total(|usage| Some(usage.messages.to_replicas)),
        messages_with_clients: total(|usage| usage.messages.to_clients.checked_add(usage.messages.from_clients)),
        signatures_made: with_own(total(|usage| Some(usage.signatures.made)), own(|signatures| signatures.made)),
        signatures_checked: with_own(
            total(|usage| Some(usage.signatures.checked)),
            own(|signatures| signatures.checked),
        ),
        batches: known(|usage| usage.executed.batches),
        requests: known(|usage| usage.executed.requests),
        silent: (0..).zip(&spans).filter_map(|(position, span)| span.is_none().then_some(position)).collect(),
    }
}

#[cfg(test)]
mod tests;
