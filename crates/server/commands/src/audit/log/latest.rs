//! The end of the audit log, for the status page. It takes one page of records, and has nothing ordered.

use super::Listing;
use crate::ceremony::connection::query;
use crate::ceremony::names::Names;
use crate::failure::Failure;
use crate::genesis::is_etcd;
use serde::Serialize;
use synod_client::Client;
use synod_etcd::{Answer, Operation};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Filter, Found};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::{Digest, Encode};

/// Rows that are shown, at most.
const ROWS_MAX: u32 = 10;

/// What a client knows of the latest changes.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "state", content = "rows", rename_all = "kebab-case")]
pub(crate) enum LatestChanges {
    /// The cluster has no retention.
    NotRecorded,
    /// The client may not read the audit log.
    Denied,
    /// The replicas have not answered.
    Unknown,
    /// The cells of the first rows of `audit log`: the revision, the time, the client and the change.
    Known(Vec<[String; 4]>),
}

impl LatestChanges {
    /// What f+1 replicas say.
    pub(crate) async fn ask(client: &Client) -> Self {
        if client.cluster().contents().retention().is_none() {
            return Self::NotRecorded;
        }
        let question = SystemOperation::Audit(AuditQuestion::Records { before: u64::MAX, filter: Filter::ALL });
        match query(client, &question).await {
            Some(SystemAnswer::Audit(AuditAnswer::Records { records, next })) => {
                let names = Names::recall(&client.chain(), async |question| query(client, &question).await).await;
                let first_revision = first_revision(client, &records).await.unwrap_or(0);
                let listing = Listing::new(names, ROWS_MAX, true, first_revision);
                rows(&records, next, listing).map_or(Self::Unknown, Self::Known)
            }
            Some(SystemAnswer::Denied(_)) => Self::Denied,
            Some(_) | None => Self::Unknown,
        }
    }
}

/// The revision of the store before its first recorded change, if one of these records is from that time.
async fn first_revision(client: &Client, records: &[Found]) -> Option<u64> {
    let is_from_that_time = records.last()?.record.entries.first()?.revision == 0;
    if !is_from_that_time || !client.cluster().service().is_some_and(is_etcd) {
        return None;
    }
    let found = client.query(Operation::Status.to_bytes().into()).await?;
    let Ok(Answer::Status { revision, .. }) = Answer::parse(&found.result) else { return None };
    let question = SystemOperation::Audit(AuditQuestion::Status { seal: 0, after: Digest::ZERO });
    let SystemAnswer::Audit(AuditAnswer::Status(status)) = query(client, &question).await? else { return None };
    Some(status.floor.unwrap_or(revision.get().unsigned_abs()))
}

/// The first rows for a page of records. `next` is where the next page ends, if there is a further page.
fn rows(records: &[Found], next: Option<u64>, mut listing: Listing) -> Result<Vec<[String; 4]>, Failure> {
    for found in records {
        for entry in found.record.entries.iter().rev() {
            listing.add_entry(found, &listing.dated(entry))?;
        }
    }
    listing.put_last_away()?;
    let mut rows = listing.cells().skip(1).collect::<Result<Vec<_>, _>>()?;
    // The keys of the last row may go on in the next page.
    if next.is_some()
        && !listing.has_more
        && let Some([.., change]) = rows.last_mut()
    {
        change.push_str(", and perhaps more");
    }
    Ok(rows)
}
