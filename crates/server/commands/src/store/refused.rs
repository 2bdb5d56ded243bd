//! Says why etcd's data model has refused an operation of the key-value store.
//!
//! That model has one error for a lack of space and one for a lack of rights, as etcd has. So the cause takes further
//! questions to the replicas.

use super::usage::{QuotaUsage, budget_usages, raised_alarms};
use crate::session::SUSPENDED;
use bytes::Bytes;
use synod_client::Client;
use synod_etcd::{Answer, Error};
use synod_governance::audit::Pressure;
use synod_terminal::failure::{Cause, Failure};

/// The refusal, if `result` is one. It says only what the result shows.
pub fn refusal(result: &Bytes) -> Option<Failure> {
    let sentence = match error_of(result)? {
        Error::NoSpace => "a write was refused for lack of space; `synod status` says why, and what helps".to_owned(),
        Error::Compacted => {
            "the store has forgotten this revision meanwhile, because somebody has compacted it; read again".to_owned()
        }
        Error::PermissionDenied => {
            "the store refused, because this client lacks the right; `synod client list` shows its rights".to_owned()
        }
        why => format!("the store refused: {}", why.text()),
    };
    Some(Failure::new(Cause::Failed, sentence))
}

/// The refusal, if `result` is one, with the cause that holds for this client.
pub(crate) async fn explained_refusal(client: &Client, result: &Bytes) -> Option<Failure> {
    let cause = match error_of(result)? {
        Error::NoSpace => lack_of_space(client).await,
        Error::PermissionDenied => lack_of_all_rights(client),
        _ => None,
    };
    match cause {
        Some(cause) => Some(Failure::new(Cause::Failed, format_args!("the store refused, because {cause}"))),
        None => refusal(result),
    }
}

fn error_of(result: &Bytes) -> Option<Error> {
    match Answer::parse(result) {
        Ok(Answer::Refused(why)) => Some(why),
        _ => None,
    }
}

/// What stops the client's writes. `None` if the replicas do not tell, or if only this write was too large.
async fn lack_of_space(client: &Client) -> Option<String> {
    let advice = "`synod status` says what helps";
    if QuotaUsage::ask(client, &client.cluster()).await.is_some_and(QuotaUsage::is_full) {
        return Some(format!("the store is full; {advice}"));
    }
    if raised_alarms(client).await.is_some_and(|alarms| !alarms.is_empty()) {
        return Some(format!("an alarm is raised; {advice}"));
    }
    client.cluster().contents().retention()?;
    let usages = budget_usages(client).await?;
    let own = usages.iter().find(|usage| usage.client.key == *client.identity().as_bytes())?;
    let (kind, _) = own.budgets().into_iter().find(|(_, budget)| budget.pressure() == Pressure::Full)?;
    Some(format!("the {kind} budget of this client is full; {advice}"))
}

/// Why the client has no right to any key, whatever it was granted.
pub(crate) fn lack_of_all_rights(client: &Client) -> Option<String> {
    if client.is_suspended() {
        return Some(SUSPENDED.to_owned());
    }
    let is_of_replica = client.cluster().contents().replica_clients().contains(&client.identity());
    is_of_replica.then(|| "this is a replica's own client; give the folder of another client as --dir".to_owned())
}

#[cfg(test)]
mod tests;
