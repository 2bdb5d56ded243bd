//! Talks to a running cluster about the cluster itself, whatever service it runs.

use super::folders::{self, Role};
use super::text::shown;
use crate::failure::{Cause, Failure};
use crate::session::{MAYBE_RESTORED, Session};
use bytes::Bytes;
use std::collections::BTreeMap;
use std::fmt::Display;
use std::path::Path;
use std::time::Duration;
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_governance::{Denial, Registration, SystemAnswer, SystemOperation};
use synod_handover::{Answer, Question};
use synod_net::handover;
use synod_state::Refusal;
use tokio::task::JoinSet;

/// How long a replica may take to answer a question.
pub(crate) const ANSWER_MAX: Duration = Duration::from_secs(3);

/// The transport key that has answered and its answer, or why there is none.
pub(crate) type Reply = Result<([u8; 32], Answer), String>;

/// Opens a client's folder, and brings its chain up to date.
pub(crate) async fn open(dir: &Path) -> Result<ClientFolder, Failure> {
    let dir = Role::Client.folder(dir)?;
    folders::chain(&dir)?;
    Ok(ClientFolder::open(&dir)?.catch_up(ANSWER_MAX).await)
}

/// Connects a client whose requests wait for `timeout` at most.
pub(crate) async fn connect(folder: &ClientFolder, timeout: Duration) -> Result<Client, Failure> {
    Ok(Session::observe(folder.path(), timeout).await?.client)
}

/// Asks at all these addresses at once.
pub(crate) async fn ask_all(
    folder: &ClientFolder,
    addresses: impl IntoIterator<Item = String>,
    question: &Question,
) -> BTreeMap<String, Reply> {
    let mut asked = JoinSet::new();
    for address in addresses {
        let transport = folder.transport().clone();
        let question = question.clone();
        asked.spawn(async move {
            let reply = handover::ask(&transport, &address, &question, ANSWER_MAX).await;
            (address, reply.map_err(|error| shown(&error.to_string())))
        });
    }
    asked.join_all().await.into_iter().collect()
}

/// Has an operation ordered. The answer is never a denial.
pub(crate) async fn order(client: &Client, operation: &SystemOperation) -> Result<SystemAnswer, Failure> {
    match call(client, vec![operation.encoded()]).await?.first().and_then(SystemAnswer::parse) {
        Some(SystemAnswer::Denied(why)) => Err(Failure::new(Cause::Failed, why)),
        Some(answer) => Ok(answer),
        None => Err(Failure::new(
            Cause::Failed,
            "the replicas have not accepted the operation; upgrade all of them, and propose the change again",
        )),
    }
}

/// The answer to a question that is not ordered; none if the replicas do not give one.
pub(crate) async fn query(client: &Client, question: &SystemOperation) -> Option<SystemAnswer> {
    SystemAnswer::parse(&client.query(question.encoded()).await?.result)
}

/// All clients that this client may see, in the order of their names.
pub(crate) async fn clients(client: &Client) -> Result<Vec<Registration>, Failure> {
    let mut all: Vec<Registration> = Vec::new();
    loop {
        let after = all.last().map(|last| last.client);
        let SystemAnswer::Clients { clients, more } = order(client, &SystemOperation::Clients { after }).await? else {
            return Err(unexpected_answer());
        };
        all.extend(clients);
        if !more {
            all.sort_by(|one, other| one.name.cmp(&other.name));
            return Ok(all);
        }
    }
}

/// The failure for an answer to another question.
pub(crate) fn unexpected_answer() -> Failure {
    Failure::new(Cause::Unverified, Denial::Malformed)
}

/// Has operations ordered as one request, and returns their results.
pub(crate) async fn call(client: &Client, operations: Vec<Bytes>) -> Result<Vec<Bytes>, Failure> {
    let fail = |cause, why: &str| Err(Failure::new(cause, why));
    match client.call(operations).await.map_err(|error| Failure::new(Cause::Failed, error))? {
        Outcome::Committed { results, .. } => Ok(results),
        Outcome::Rejected(_) | Outcome::Unavailable | Outcome::Unknown if client.is_shut_out() => Err(shut_out()),
        Outcome::Rejected(
            why @ (Refusal::ResultForgotten { .. } | Refusal::Stale { .. } | Refusal::SessionEvicted { .. }),
        ) => fail(Cause::Unreachable, &format!("the request may or may not have taken effect: {why}")),
        Outcome::Rejected(why) => fail(Cause::Failed, &format!("the replicas have refused the request: {why}")),
        Outcome::Unavailable if client.connected().is_empty() => {
            let why = format!("no replica can be reached, so nothing was done; start them; {MAYBE_RESTORED}");
            fail(Cause::Unreachable, &why)
        }
        Outcome::Unavailable => fail(Cause::Unreachable, "too few replicas answer, so nothing was done; start them"),
        Outcome::Unknown => fail(
            Cause::Unreachable,
            "too few replicas have answered, so the request may or may not take effect; run the command again",
        ),
    }
}

/// The failure of a request in the middle of a command. `so_far` says how far the command has come, and how to go on.
///
/// What [`call`] says about a missing answer holds for that one request, and would be taken for the whole command.
pub(crate) fn interrupted(failure: Failure, so_far: impl Display) -> Failure {
    if failure.cause() == Cause::Unreachable {
        return Failure::new(Cause::Unreachable, format_args!("too few replicas answer; {so_far}"));
    }
    failure.and(so_far)
}

/// The failure for a client that the replicas do not serve.
pub(crate) fn shut_out() -> Failure {
    let why = "the replicas do not know this client, or it was revoked; use the folder of another client";
    Failure::new(Cause::Configuration, why)
}
