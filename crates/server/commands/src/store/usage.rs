//! Asks how full a store and the budgets of its clients are, and whether an alarm stops its writes.

use crate::ceremony::text::now_ms;
use bytes::Bytes;
use serde::Serialize;
use synod_client::Client;
use synod_etcd::{AlarmKind, AlarmRequest, Answer, Operation};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Usage};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::descriptor::Cluster;
use synod_kernel::{ClientId, Encode};
use synod_stores::name::StoreName;
use synod_stores::quota::status_question;

/// How much of its quota a store has used.
#[derive(Clone, Copy, Debug, Serialize)]
pub struct QuotaUsage {
    pub(crate) used_bytes: u64,
    pub(crate) bytes: u64,
}

/// What becomes of the old revisions of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum History {
    /// They count for the budgets, and expire with the retention.
    Retained,
    /// They count for the quota, until a client compacts them.
    Compacted,
}

impl QuotaUsage {
    /// What f+1 replicas say, if the store has a quota and they answer without ordering the question.
    pub async fn ask(client: &Client, cluster: &Cluster) -> Option<Self> {
        StoreName::parse(cluster.service())?.quota()?;
        Self::told(&client.query(status_question()).await?.result)
    }

    /// What the result of a question for the store's status says.
    pub(crate) fn told(result: &Bytes) -> Option<Self> {
        match Answer::parse(result) {
            Ok(Answer::Status { bytes, quota, .. }) => Some(Self { used_bytes: bytes, bytes: quota }),
            _ => None,
        }
    }

    /// Whether the store takes no more keys.
    pub fn is_full(self) -> bool {
        self.used_bytes >= self.bytes
    }

    /// A warning, from four fifths on.
    pub fn alarm(self, history: History) -> Option<String> {
        let percent = self.used_bytes.saturating_mul(100).checked_div(self.bytes).filter(|percent| *percent >= 80)?;
        let how = if percent >= 100 { "FULL" } else { "NEARLY FULL" };
        let mebibytes = self.bytes >> 20;
        let compaction = match history {
            History::Retained => "",
            History::Compacted => {
                ". In a store for etcd's clients, a deletion frees space only after `etcdctl compact`"
            }
        };
        Some(format!(
            "STORE {how}: it has used {percent}% of its quota of {mebibytes} MiB. A full store serves only reads and \
             deletions. Delete keys, or ask the operators to raise the quota by a change{compaction}"
        ))
    }
}

/// The usage of all clients that this client may see; none if a page is not answered.
pub(crate) async fn budget_usages(client: &Client) -> Option<Vec<Usage>> {
    let now_ms = now_ms();
    let mut all = Vec::<Usage>::new();
    loop {
        let after = all.last().map(|last| ClientId::new(last.client.key));
        let found = client.query(SystemOperation::Audit(AuditQuestion::Usage { after, now_ms }).encoded()).await?;
        let SystemAnswer::Audit(AuditAnswer::Usage(page)) = SystemAnswer::parse(&found.result)? else { return None };
        if page.is_empty() {
            return Some(all);
        }
        all.extend(page);
    }
}

/// The kinds of the alarms that are raised, if f+1 replicas say so without ordering the question.
pub(crate) async fn raised_alarms(client: &Client) -> Option<Vec<AlarmKind>> {
    alarms_told(&client.query(alarms_question()).await?.result)
}

/// The operation that lists the alarms.
pub(crate) fn alarms_question() -> Bytes {
    Operation::Alarm(AlarmRequest::List).to_bytes().into()
}

/// The kinds of the alarms that the result of that operation lists.
pub(crate) fn alarms_told(result: &Bytes) -> Option<Vec<AlarmKind>> {
    let Ok(Answer::Alarms { alarms, .. }) = Answer::parse(result) else { return None };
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
    let name = alarm_name(kind);
    let program = crate::output::program();
    format!(
        "ALARM RAISED: the alarm {name} stops {stopped}. When its cause is gone, the operators run `{program} alarm \
         disarm --dir OPERATOR`"
    )
}
