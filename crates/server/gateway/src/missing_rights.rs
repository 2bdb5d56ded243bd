//! Logs which right the gateway's key lacks when the store denies a call. etcd's clients learn only `permission
//! denied`, which is also what a user without a role gets.

use crate::gateway::Gateway;
use std::collections::BTreeSet;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use synod_etcd::{AlarmRequest, AuthRequest, Operation};
use synod_governance::{Registration, Rights};
use tokio::sync::Notify;
use tokio::time::{sleep, timeout};

/// How long the replicas have to tell the rights, and how long denials are then collected before the next lines.
const PATIENCE: Duration = Duration::from_secs(10);
const PAUSE: Duration = Duration::from_secs(60);

/// What a kind of call needs of the gateway's key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Need {
    /// To read or write the keys that the call names.
    Keys,
    /// To read or write all keys.
    AllKeys,
    Logins,
    Users,
    /// No right suffices under joint governance.
    Vote,
}

/// The kinds of calls that were denied since the last lines of the log.
#[derive(Default)]
pub(crate) struct Denials {
    needs: Mutex<BTreeSet<Need>>,
    news: Notify,
}

impl Need {
    pub(crate) fn of(operation: &Operation) -> Self {
        match operation {
            Operation::Auth(AuthRequest::UserPassword { .. }) => Self::Logins,
            Operation::Auth(AuthRequest::Enable | AuthRequest::Disable)
            | Operation::Alarm(AlarmRequest::Raise(_) | AlarmRequest::Disarm(_)) => Self::Vote,
            Operation::Auth(_) if !operation.is_read_only() => Self::Users,
            Operation::Auth(_) | Operation::Compact { .. } | Operation::Hash(_) => Self::AllKeys,
            _ => Self::Keys,
        }
    }

    /// What is missing and what helps. None if these rights suffice, so that the caller's roles were the cause.
    pub(crate) fn explained(self, name: &str, rights: &Rights) -> Option<String> {
        let name = quoted(name.as_bytes());
        let grant = |option| format!("the operators can add it with `synod client grant {name} --add {option}`");
        match self {
            Self::Logins if !rights.logins && !rights.users => {
                Some(format!("a login was refused, because this gateway's key lacks a right; {}", grant("--logins")))
            }
            Self::Users if !rights.users => Some(format!(
                "a change of users or roles was refused; under joint governance this gateway's key needs a right for \
                 that, and {}",
                grant("--users")
            )),
            Self::Vote => Some(
                "a change of authentication or of an alarm was refused; under joint governance the operators vote on \
                 that, with `synod auth` or `synod alarm`"
                    .to_owned(),
            ),
            Self::AllKeys if !rights.are_full() => Some(format!(
                "a call about the whole store, such as a compaction, was refused, because this gateway's key lacks the \
                 right to all keys; {}",
                grant("--write ''")
            )),
            Self::Keys if !rights.are_full() => Some(format!(
                "a call was refused, and this gateway's key may use only some keys. If the call needs a further \
                 prefix, {}",
                grant("--write PREFIX")
            )),
            Self::Logins | Self::Users | Self::AllKeys | Self::Keys => None,
        }
    }
}

/// One word for Bash, whatever the bytes are.
fn quoted(bytes: &[u8]) -> String {
    let is_plain = !bytes.is_empty() && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || b"/._-".contains(byte));
    match bytes.escape_ascii().to_string() {
        text if is_plain => text,
        text if text.contains('\\') => format!("$'{text}'"),
        text => format!("'{text}'"),
    }
}

impl Denials {
    /// The store has denied a call with this need.
    pub(crate) fn note(&self, need: Need) {
        self.needs.lock().unwrap_or_else(PoisonError::into_inner).insert(need);
        self.news.notify_one();
    }
}

impl Gateway {
    /// Explains denials in the log, each kind at most once a minute. Never returns.
    pub(crate) async fn follow_denials(self) {
        loop {
            self.denials.news.notified().await;
            // A suspension denies every call, and has a line of its own.
            let ask =
                async { self.check_suspension().await.ok().and(self.backend.administration.registration().await) };
            let registration = timeout(PATIENCE, ask).await.ok().flatten();
            let needs = std::mem::take(&mut *self.denials.needs.lock().unwrap_or_else(PoisonError::into_inner));
            let explain = |Registration { name, rights, .. }| {
                needs.iter().filter_map(|need| need.explained(&name, &rights)).collect::<Vec<_>>()
            };
            let sentences = registration.map(explain).unwrap_or_default();
            for sentence in &sentences {
                tracing::warn!("{sentence}");
            }
            sleep(if sentences.is_empty() { PATIENCE } else { PAUSE }).await;
        }
    }
}

#[cfg(test)]
mod tests;
