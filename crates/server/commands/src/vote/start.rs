//! The state from which an action starts: the part of the cluster that decides what the action means.
//!
//! An undo and an erasure name their revisions themselves, and their commands find out whether they change anything.
//! The keys that an undo finds are no part of its start, or no vote for it could be cast while programs write.

use super::effect::Effect;
use crate::ceremony::connection::{self, unexpected_answer};
use crate::failure::{Cause, Failure};
use crate::genesis::is_etcd;
use crate::session::{Mailbox, untold};
use bytes::Bytes;
use synod_client::Client;
use synod_etcd::encryption::{EncryptionRequest, Rule, RuleState};
use synod_etcd::{Alarm, AlarmRequest, Answer, AuthRequest, AuthResponse, Operation, Request};
use synod_governance::{Action, Item, Registration};
use synod_kernel::Encode;

/// What an action finds.
#[derive(Default)]
pub(super) struct Start {
    /// Changes whenever the action would do something else than before.
    pub(super) state: Vec<u8>,
    /// Whether the action would leave everything as it is.
    pub(super) is_goal: bool,
}

impl Start {
    pub(super) async fn read(
        client: &Client,
        action: &Action,
        served: &[Registration],
        agenda: &[Item],
    ) -> Result<Self, Failure> {
        let cluster = client.cluster();
        let descriptor = cluster.contents();
        let concerned = served.iter().find(|registration| Some(registration.client) == action.client());
        let rights = concerned.map(|registration| registration.rights.to_bytes()).unwrap_or_default();
        Ok(match action {
            Action::Register { name, keys, rights } => {
                let is_same = |it: &Registration| {
                    *it.client.as_bytes() == keys[0].key && it.name == *name && it.rights == *rights
                };
                Self { state: Vec::new(), is_goal: served.iter().any(is_same) }
            }
            Action::Grant { .. } | Action::Budget { .. } => {
                let keeps_rights = Effect::of(action, served, descriptor).is_some_and(|it| it.keeps_rights());
                // An administrator that decides alone takes the client over by a grant, even of the same rights.
                Self { state: rights, is_goal: keeps_rights && descriptor.is_joint() }
            }
            Action::Revoke { .. } => Self::default(),
            Action::Resume { client } => {
                let is_its =
                    |item: &Item| matches!(item, Item::Suspended { client: it, .. } if it.key == *client.as_bytes());
                Self { state: rights, is_goal: concerned.is_some() && !agenda.iter().any(is_its) }
            }
            Action::Renew { operator } => {
                let is_its = |item: &Item| matches!(item, Item::Spent(name) if name == operator);
                Self { state: Vec::new(), is_goal: !agenda.iter().any(is_its) }
            }
            Action::Execute { operations } if cluster.service().is_some_and(is_etcd) => {
                Self::of_operations(client, operations).await?
            }
            Action::Execute { .. } => Self::default(),
        })
    }

    async fn of_operations(client: &Client, operations: &[Bytes]) -> Result<Self, Failure> {
        let mut all = Self { state: Vec::new(), is_goal: true };
        for operation in operations {
            let start = match Request::parse(operation) {
                Ok(request) => Self::of_operation(client, request.operation).await?,
                Err(_) => Self::default(),
            };
            all.state.extend(start.state);
            all.is_goal &= start.is_goal;
        }
        Ok(all)
    }

    async fn of_operation(client: &Client, operation: Operation) -> Result<Self, Failure> {
        let is_goal = match operation {
            Operation::Auth(AuthRequest::Enable) => requires_logins(client).await? == Some(true),
            Operation::Auth(AuthRequest::Disable) => requires_logins(client).await? == Some(false),
            Operation::Alarm(AlarmRequest::Raise(alarm)) => alarms(client).await?.contains(&alarm),
            Operation::Alarm(AlarmRequest::Disarm(alarm)) => !alarms(client).await?.contains(&alarm),
            Operation::Encryption(request) => match *request {
                EncryptionRequest::End { prefix } => {
                    let rule = rule_of(client, &prefix).await?.filter(|rule| rule.state != RuleState::Ended);
                    let state = rule.as_ref().map(|rule| rule.declaration.0.to_vec()).unwrap_or_default();
                    return Ok(Self { state, is_goal: rule.is_none() });
                }
                EncryptionRequest::Remove { prefix, .. } => rule_of(client, &prefix).await?.is_none(),
                _ => false,
            },
            _ => false,
        };
        Ok(Self { state: vec![u8::from(is_goal)], is_goal })
    }
}

async fn rule_of(client: &Client, prefix: &Bytes) -> Result<Option<Rule>, Failure> {
    let rules = synod_keyring::rules(&Mailbox::of(client)).await.map_err(untold)?;
    Ok(rules.into_iter().find(|rule| rule.prefix == *prefix))
}

/// The alarms that are raised.
pub(crate) async fn alarms(client: &Client) -> Result<Vec<Alarm>, Failure> {
    match ask(client, Operation::Alarm(AlarmRequest::List)).await? {
        Answer::Alarms { alarms, .. } => Ok(alarms),
        Answer::Refused(why) => Err(Failure::new(Cause::Failed, format_args!("the store has refused: {why}"))),
        _ => Err(unexpected_answer()),
    }
}

/// Whether the gateways require a login. None if the store does not tell this client.
async fn requires_logins(client: &Client) -> Result<Option<bool>, Failure> {
    Ok(match ask(client, Operation::Auth(AuthRequest::Status)).await? {
        Answer::Auth { response: AuthResponse::Status { enabled, .. }, .. } => Some(enabled),
        _ => None,
    })
}

async fn ask(client: &Client, question: Operation) -> Result<Answer, Failure> {
    let results = connection::call(client, vec![question.to_bytes().into()]).await?;
    results.first().and_then(|result| Answer::parse(result).ok()).ok_or_else(unexpected_answer)
}
