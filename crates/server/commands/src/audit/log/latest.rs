//! The end of the audit log, for the status page. It takes one page of records, and has nothing ordered.

use super::Listing;
use crate::ceremony::connection::query;
use crate::ceremony::names::Names;
use crate::failure::Failure;
use crate::files::Spool;
use serde::Serialize;
use synod_client::Client;
use synod_governance::audit::{AuditAnswer, AuditQuestion, Filter, Found};
use synod_governance::{SystemAnswer, SystemOperation};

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
                rows(&records, next, names).map_or(Self::Unknown, Self::Known)
            }
            Some(SystemAnswer::Denied(_)) => Self::Denied,
            Some(_) | None => Self::Unknown,
        }
    }
}

/// The first rows for a page of records. `next` is where the next page ends, if there is a further page.
fn rows(records: &[Found], next: Option<u64>, names: Names) -> Result<Vec<[String; 4]>, Failure> {
    let earlier = Spool::default();
    let mut listing = Listing { names, earlier, last: None, room: ROWS_MAX, is_table: true, has_more: false };
    for found in records {
        found.record.entries.iter().rev().try_for_each(|entry| listing.add_entry(found, entry))?;
    }
    listing.put_last_away()?;
    let mut rows = listing.cells().skip(1).collect::<Result<Vec<_>, _>>()?;
    // The keys of the last row may go on in the next page.
    if let Some([.., change]) = rows.last_mut().filter(|_| next.is_some() && !listing.has_more) {
        change.push_str(", and perhaps more");
    }
    Ok(rows)
}
