//! Demands a login where the replicas would not: for the members and the status, and of strangers.
//!
//! A *stranger* has come in at an address that other machines can reach, and has shown no certificate. While
//! authentication is off the replicas execute anybody's operations. So the operation of a stranger without a login is
//! never sent to them, and no race with a vote that disables authentication can let it in.

use crate::gateway::{GLANCE, Gateway, unexpected};
use crate::responses::{no_leader, refused};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use synod_etcd::{AlarmRequest, Answer, AuthRequest, AuthResponse, Caller, Error, Operation};
use tokio::time::{Instant, timeout};
use tonic::Status;

/// For how long strangers with a login are served before the gateway asks again whether authentication is enabled.
const FRESH_FOR: Duration = Duration::from_secs(1);

/// Whether the store tells users apart.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Authentication {
    Enabled,
    Disabled,
}

/// What the replicas have said last about authentication, and when they were asked.
#[derive(Default)]
pub(crate) struct LastAuthentication(Mutex<Option<(Authentication, Instant)>>);

impl LastAuthentication {
    fn get(&self) -> Option<(Authentication, Instant)> {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn note(&self, authentication: Authentication, asked_at: Instant) {
        let mut last = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        // Answers can overtake each other.
        if last.is_none_or(|(_, earlier)| earlier <= asked_at) {
            *last = Some((authentication, asked_at));
        }
    }
}

impl Gateway {
    /// Asks the replicas whether authentication is enabled, and at which revision users and roles are.
    pub(crate) async fn auth_status(&self) -> Result<AuthResponse, Status> {
        let asked_at = Instant::now();
        let answer = self.itself().send(Operation::Auth(AuthRequest::Status), None).await?;
        let Answer::Auth { response: response @ AuthResponse::Status { enabled, .. }, .. } = answer else {
            return Err(unexpected());
        };
        let authentication = if enabled { Authentication::Enabled } else { Authentication::Disabled };
        self.last_authentication.note(authentication, asked_at);
        Ok(response)
    }

    /// Refuses a stranger, unless it has a login and authentication is enabled. The replicas decide the rest.
    pub(crate) async fn check_stranger(&self) -> Result<(), Status> {
        // Without a caller the operation is the gateway's own, such as the read of a hash for a stranger's login.
        if !self.is_for_stranger || self.caller.is_none() {
            return Ok(());
        }
        // Without a quorum nobody can disable authentication, and users may still read what is stale.
        let is_still_enabled = self.last_authentication.get().is_some_and(|(authentication, asked_at)| {
            authentication == Authentication::Enabled
                && (asked_at.elapsed() < FRESH_FOR || !self.backend.health.has_quorum())
        });
        if !is_still_enabled {
            // Boxed, because the future of every call has room for this one.
            Box::pin(self.auth_status()).await?;
        }
        self.check_by_last_authentication()
    }

    /// Refuses a caller without a login while authentication is enabled, unless the operator has waived that.
    pub(crate) async fn check_login_for_status(&self) -> Result<(), Status> {
        if !self.options.status_needs_login {
            return Ok(());
        }
        if self.backend.health.has_quorum() {
            // Every user may list the alarms.
            match timeout(GLANCE, self.call(Operation::Alarm(AlarmRequest::List))).await {
                Ok(Ok(_)) => return Ok(()),
                Ok(Err(refusal)) if is_about_login(&refusal) => return Err(refusal),
                Ok(Err(_)) | Err(_) if self.last_authentication.get().is_none() => return Err(no_leader()),
                Ok(Err(_)) | Err(_) => {}
            }
        }
        // These calls matter most while the replicas do not answer.
        self.check_by_last_authentication()
    }

    /// Decides by what the gateway knows itself: a token proves a login, although the password may have changed since.
    /// A gateway that has never heard from the replicas has nothing of theirs to tell.
    fn check_by_last_authentication(&self) -> Result<(), Status> {
        match self.last_authentication.get() {
            Some((Authentication::Enabled, _)) => match self.caller {
                Some(Caller::Anonymous) => Err(refused(Error::UserEmpty)),
                Some(Caller::Unproven) => Err(refused(Error::InvalidAuthToken)),
                Some(Caller::User { .. }) | None => Ok(()),
            },
            Some((Authentication::Disabled, _)) if self.is_for_stranger => Err(closed_to_strangers()),
            None if self.is_for_stranger => Err(no_leader()),
            Some((Authentication::Disabled, _)) | None => Ok(()),
        }
    }
}

fn closed_to_strangers() -> Status {
    Status::permission_denied(
        "synod: authentication is off, and this gateway asks for no certificate, so it serves only callers at a \
         loopback address or Unix socket; on its machine connect to 127.0.0.1, and otherwise enable authentication, or \
         start the gateway with --trusted-ca-file or --admit-everybody",
    )
}

/// Whether a call has failed for its caller, and not for the gateway's key or for want of an answer.
fn is_about_login(refusal: &Status) -> bool {
    let of_store = [Error::UserEmpty, Error::InvalidAuthToken, Error::PermissionDenied];
    of_store.iter().any(|error| refusal.message() == error.text())
        || refusal.message() == closed_to_strangers().message()
}

#[cfg(test)]
mod tests;
