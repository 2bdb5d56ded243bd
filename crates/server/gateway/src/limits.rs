//! Says which limit an operation has exceeded, and how long an operation may take.
//!
//! The store refuses with etcd's general errors, and old logs have to replay with these. Here each refusal gets the
//! limit that it stands for. The text begins with etcd's.

use crate::responses::refused;
use std::time::Duration;
use synod_etcd::{
    AlarmRequest, AuthRequest, Error, MAX_ALARMS, MAX_CHANGES, MAX_KEY_BYTES, MAX_NAME_BYTES, MAX_ROLE_PERMISSIONS,
    MAX_TXN_VISITED, MAX_USER_ROLES, MAX_USERS, Operation, RequestOp, TxnRequest,
};
use synod_kernel::request::{MAX_REQUEST_BYTES, MAX_RESULT_BYTES};
use tonic::Status;

/// How long an operation may take. etcd gives up after the same time.
const TIMEOUT: Duration = Duration::from_secs(7);
/// The same for an operation that may change or look at a million keys.
pub(crate) const LARGE_TIMEOUT: Duration = Duration::from_secs(60);

/// The kinds of operations that have limits of their own.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Limited {
    Put,
    Deletion,
    Txn,
    TxnThatKeepsValues,
    Users,
    RolesOfUser,
    Permissions,
    Alarms,
    Other,
}

impl Limited {
    pub(crate) fn of(operation: &Operation) -> Self {
        match operation {
            Operation::Put(_) => Self::Put,
            Operation::DeleteRange(_) => Self::Deletion,
            Operation::Txn(_) if operation.keeps_values() => Self::TxnThatKeepsValues,
            Operation::Txn(_) => Self::Txn,
            Operation::Auth(AuthRequest::UserAdd { .. } | AuthRequest::RoleAdd { .. }) => Self::Users,
            Operation::Auth(AuthRequest::UserGrantRole { .. }) => Self::RolesOfUser,
            Operation::Auth(AuthRequest::RoleGrantPermission { .. }) => Self::Permissions,
            Operation::Alarm(AlarmRequest::Raise(_)) => Self::Alarms,
            _ => Self::Other,
        }
    }

    /// The store has refused an operation of this kind.
    pub(crate) fn refused(self, error: Error) -> Status {
        let limit = match (error, self) {
            (Error::RequestTooLarge, Self::Deletion) => format!("a deletion removes at most {MAX_CHANGES} keys"),
            (Error::RequestTooLarge, Self::Txn) => {
                format!("a transaction changes at most {MAX_CHANGES} keys, and looks at {MAX_TXN_VISITED}")
            }
            (Error::RequestTooLarge, Self::TxnThatKeepsValues) => format!(
                "under the edition, a transaction keeps at most {} KiB of values with ignore_value; any transaction \
                 changes at most {MAX_CHANGES} keys, and looks at {MAX_TXN_VISITED}",
                MAX_REQUEST_BYTES >> 10
            ),
            (Error::AnswerTooLarge, _) => {
                format!("a transaction or deletion returns at most {} MiB", MAX_RESULT_BYTES >> 20)
            }
            (Error::TooManyRequests, Self::Put | Self::Txn | Self::TxnThatKeepsValues) => {
                format!("a lease has at most {MAX_CHANGES} keys")
            }
            (Error::TooManyRequests, Self::Users) => format!("there are at most {MAX_USERS} users, and as many roles"),
            (Error::TooManyRequests, Self::RolesOfUser) => format!("a user has at most {MAX_USER_ROLES} roles"),
            (Error::TooManyRequests, Self::Permissions) => {
                format!("a role has at most {MAX_ROLE_PERMISSIONS} permissions")
            }
            (Error::TooManyRequests, Self::Alarms) => format!("at most {MAX_ALARMS} alarms are raised at a time"),
            _ => return refused(error),
        };
        beyond(error, &limit)
    }
}

/// An error of etcd's, followed by the limit that is its cause.
pub(crate) fn beyond(error: Error, limit: &str) -> Status {
    Status::new(refused(error).code(), format!("{error}: {limit}"))
}

/// Checks what makes an operation invalid whatever the store has.
pub(crate) fn check(operation: &Operation) -> Result<(), Status> {
    operation.check().map_err(|error| match (error, operation) {
        (Error::RequestTooLarge, Operation::Auth(_)) => {
            beyond(error, &format!("a name has at most {MAX_NAME_BYTES} bytes, and a key {MAX_KEY_BYTES}"))
        }
        (Error::RequestTooLarge, _) => beyond(error, &format!("a key has at most {MAX_KEY_BYTES} bytes")),
        _ => refused(error),
    })
}

/// How long the gateway waits for the answer to an operation.
pub(crate) fn timeout_of(operation: &Operation) -> Duration {
    let may_be_large = match operation {
        Operation::DeleteRange(request) => !request.range.is_one(),
        Operation::Txn(request) => has_range(request),
        _ => matches!(operation, Operation::LeaseRevoke { .. }),
    };
    if may_be_large { LARGE_TIMEOUT } else { TIMEOUT }
}

/// Whether a transaction compares, reads or deletes more than single keys.
fn has_range(request: &TxnRequest) -> bool {
    request.compare.iter().any(|compare| !compare.range.is_one())
        || request.success.iter().chain(&request.failure).any(|operation| match operation {
            RequestOp::Range(request) => !request.range.is_one(),
            RequestOp::DeleteRange(request) => !request.range.is_one(),
            RequestOp::Txn(request) => has_range(request),
            RequestOp::Put(_) | RequestOp::Empty => false,
        })
}
