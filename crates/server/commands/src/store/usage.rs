//! Asks how much of its quota a store has used, and whether an alarm stops its writes.

use serde::Serialize;
use synod_client::Client;
use synod_etcd::{AlarmKind, AlarmRequest, Answer, Operation};
use synod_kernel::Encode;
use synod_kernel::descriptor::Cluster;
use synod_stores::name::StoreName;
use synod_stores::quota::status_question;

/// How much of its quota a store has used.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct QuotaUsage {
    used_bytes: u64,
    bytes: u64,
}

impl QuotaUsage {
    /// What f+1 replicas say, if the store has a quota and they answer without ordering the question.
    pub async fn ask(client: &Client, cluster: &Cluster) -> Option<Self> {
        StoreName::parse(cluster.service())?.quota()?;
        match Answer::parse(&client.query(status_question()).await?.result) {
            Ok(Answer::Status { bytes, quota, .. }) => Some(Self { used_bytes: bytes, bytes: quota }),
            _ => None,
        }
    }

    /// Whether the store takes no more keys.
    pub fn is_full(self) -> bool {
        self.used_bytes >= self.bytes
    }

    /// A warning, from four fifths on.
    pub fn alarm(self) -> Option<String> {
        let percent = self.used_bytes.saturating_mul(100).checked_div(self.bytes).filter(|percent| *percent >= 80)?;
        let (how, mebibytes) = (if percent >= 100 { "FULL" } else { "NEARLY FULL" }, self.bytes >> 20);
        Some(format!("STORE {how}: it has used {percent}% of its quota of {mebibytes} MiB. {ADVICE}"))
    }
}

/// The kinds of the alarms that are raised, if f+1 replicas say so without ordering the question.
pub(crate) async fn raised_alarms(client: &Client) -> Option<Vec<AlarmKind>> {
    let found = client.query(Operation::Alarm(AlarmRequest::List).to_bytes().into()).await;
    let Some(Ok(Answer::Alarms { alarms, .. })) = found.map(|found| Answer::parse(&found.result)) else {
        return None;
    };
    let mut kinds: Vec<AlarmKind> = alarms.into_iter().map(|alarm| alarm.kind).collect();
    kinds.dedup();
    Some(kinds)
}

/// etcd's name for a kind of alarm.
pub(crate) fn alarm_name(kind: AlarmKind) -> &'static str {
    match kind {
        AlarmKind::NoSpace => "NOSPACE",
        AlarmKind::Corrupt => "CORRUPT",
    }
}

/// The warning that an alarm is raised.
pub(crate) fn alarm_warning(kind: AlarmKind) -> String {
    let stopped = if kind == AlarmKind::NoSpace { "puts and new leases" } else { "all writes" };
    let (name, program) = (alarm_name(kind), crate::output::program());
    format!("ALARM RAISED: the alarm {name} stops {stopped}. When its cause is gone, run `{program} alarm disarm`")
}

/// What to do about a full store.
const ADVICE: &str = "A full store serves reads and deletions. Delete keys; a store for etcd's clients also \
                                 needs `etcdctl compact REVISION` at a gateway to forget their history";
