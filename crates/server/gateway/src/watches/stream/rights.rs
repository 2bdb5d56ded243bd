//! Ends a stream that has a watch of keys which its client may not read any more.

use super::{Watches, denied};
use crate::watches::permits::is_denial;
use crate::watches::wanted::{Wanted, hull};
use synod_etcd::{Caller, MAX_TXN_OPERATIONS};
use tonic::Status;

impl Watches {
    /// Checks all watches of the stream. Returns false if a read got no answer.
    pub(super) async fn check_rights(&self) -> Result<bool, Status> {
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

        // The hull may have keys that no watch wants, so its refusal proves nothing yet.
        let all: Vec<&Wanted> = self.watches.values().map(|watch| &watch.wanted).collect();
        for some in all.chunks(MAX_TXN_OPERATIONS) {
            let ranges: Vec<_> = some.iter().map(|wanted| wanted.range.clone()).collect();
            match gateway.may_read(ranges).await {
                Ok(_) => continue,
                Err(status) if is_denial(&status) => {}
                Err(_) => return Ok(false),
            }
            // The refusal of a transaction does not say which range is denied, and the error has to name the watch.
            for wanted in some {
                match gateway.may_read([wanted.range.clone()]).await {
                    Ok(_) => {}
                    Err(status) if is_denial(&status) => {
                        self.tell_positions().await;
                        return Err(denied(wanted, &status));
                    }
                    Err(_) => return Ok(false),
                }
            }
        }
        Ok(true)
    }
}
