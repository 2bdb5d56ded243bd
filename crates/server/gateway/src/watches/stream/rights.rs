//! Ends the watches of keys that their client may not read any more.

use super::Watches;
use crate::api::etcdserverpb as pb;
use crate::watches::permits::is_denial;
use crate::watches::wanted::hull;
use synod_etcd::{Caller, KeyRange, MAX_TXN_OPERATIONS, Revision};
use tonic::Status;

impl Watches {
    /// Checks all watches of the stream. Returns false if a read got no answer.
    pub(super) async fn check_rights(&mut self) -> Result<bool, Status> {
        // The login was good when each watch began. As in etcd, a new password ends no watch: clients do not renew
        // them.
        let gateway = match &self.gateway.caller {
            Some(Caller::User { name, .. }) => {
                self.gateway.on_behalf_of(Caller::User { name: name.clone(), login: None })
            }
            Some(Caller::Anonymous | Caller::Unproven) | None => self.gateway.clone(),
        };
        // All streams check at the same time, and mostly one read can answer them.
        let Some(all) = hull(self.watches.values().map(|watch| &watch.wanted)) else { return Ok(true) };
        match gateway.share_permit(&all.range).await {
            Ok(Some(_)) => return Ok(true),
            Ok(None) => {}
            Err(status) if is_denial(&status) => {}
            Err(_) => return Ok(false),
        }

        let all: Vec<(i64, KeyRange)> = self.watches.iter().map(|(id, it)| (*id, it.wanted.range.clone())).collect();
        for some in all.chunks(MAX_TXN_OPERATIONS) {
            match gateway.may_read(some.iter().map(|(_, range)| range.clone())).await {
                Ok(_) => continue,
                Err(status) if is_denial(&status) => {}
                Err(_) => return Ok(false),
            }
            for (id, range) in some {
                match gateway.may_read([range.clone()]).await {
                    Ok(_) => {}
                    Err(status) if is_denial(&status) => self.deny(*id, self.head.revision, &status).await?,
                    Err(_) => return Ok(false),
                }
            }
        }
        Ok(true)
    }

    /// Cancels a watch of keys that may not be read.
    pub(super) async fn deny(&mut self, watch_id: i64, revision: Revision, why: &Status) -> Result<(), Status> {
        let why = pb::WatchResponse { cancel_reason: reason(why), ..pb::WatchResponse::default() };
        self.cancel(watch_id, revision, why).await
    }
}

/// A refusal as etcd words it in a watch. By the whole of it clients know that they have to log in again.
pub(super) fn reason(status: &Status) -> String {
    format!("rpc error: code = {:?} desc = {}", status.code(), status.message())
}
