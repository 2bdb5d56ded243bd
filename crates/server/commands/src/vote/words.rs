//! Says what a proposal would do. An operator votes only for what can be said here in full.

use crate::ceremony::names::Names;
use crate::ceremony::review;
use crate::ceremony::text::{date, label, quoted};
use crate::failure::{Cause, Failure};
use crate::undo::{self, erasure::Erasure};
use bytes::Bytes;
use serde::Serialize;
use synod_etcd::encryption::{EncryptionRequest, EncryptionResponse};
use synod_etcd::history::HistoryRequest;
use synod_etcd::{Alarm, AlarmKind, AlarmRequest, Answer, AuthRequest, Error, Operation, Request};
use synod_governance::{Action, Ballot, BudgetChange, Item, Proposal};
use synod_kernel::descriptor::{ClientEntry, Descriptor};

/// What stands for an action that cannot be said in full.
const UNKNOWN: &str = "do something that this program cannot show; do not vote for it";

/// What waits for the operators.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Agenda {
    proposals: Vec<Open>,
    suspended: Vec<Suspended>,
    /// The operators that have used their suspension.
    spent_suspensions: Vec<String>,
}

/// A proposal that waits for votes.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Open {
    number: u64,
    proposer: String,
    action: String,
    votes: Vec<Cast>,
    votes_needed: usize,
}

#[derive(Clone, Debug, Serialize)]
struct Cast {
    operator: String,
    expires: String,
}

#[derive(Clone, Debug, Serialize)]
struct Suspended {
    client: String,
    by: String,
}

impl Agenda {
    pub(crate) fn new(descriptor: &Descriptor, items: &[Item], names: &Names) -> Self {
        let mut agenda = Self::default();
        for item in items {
            match item {
                Item::Proposal { proposal, .. } => agenda.proposals.push(Open::new(descriptor, proposal, names)),
                Item::Suspended { client, by } => {
                    agenda.suspended.push(Suspended { client: client.name.clone(), by: by.clone() });
                }
                Item::Spent(operator) => agenda.spent_suspensions.push(operator.clone()),
            }
        }
        agenda
    }

    pub(crate) fn to_text(&self) -> String {
        let none = self.proposals.is_empty().then(|| "No proposal waits for a vote.\n".to_owned());
        let spent = self.spent_suspensions.iter().map(|name| format!("{} has no suspension left.\n", label(name)));
        self.proposals.iter().map(Open::to_text).chain(none).chain(self.suspensions()).chain(spent).collect()
    }

    /// A line for each suspended client.
    pub(crate) fn suspensions(&self) -> impl Iterator<Item = String> {
        self.suspended.iter().map(|it| format!("The client {} is SUSPENDED by {}.\n", label(&it.client), label(&it.by)))
    }
}

impl Open {
    pub(crate) fn new(descriptor: &Descriptor, proposal: &Proposal, names: &Names) -> Self {
        let cast = |it: &Ballot| Cast { operator: operator(descriptor, it.operator), expires: date(it.expires_ms) };
        let phrase = action(descriptor, &proposal.action, names, &voter(descriptor, proposal.proposer));
        Self {
            number: proposal.number,
            proposer: operator(descriptor, proposal.proposer),
            action: phrase.unwrap_or(UNKNOWN.to_owned()),
            votes: proposal.ballots.iter().map(cast).collect(),
            votes_needed: descriptor.votes_needed(),
        }
    }

    /// Whether all that the proposal does can be said.
    pub(super) fn is_understood(&self) -> bool {
        self.action != UNKNOWN
    }

    pub(crate) fn to_text(&self) -> String {
        let votes: Vec<_> =
            self.votes.iter().map(|it| format!("{} until {}", label(&it.operator), it.expires)).collect();
        let heading = format!("Proposal {} by {}:\n  {}\n", self.number, label(&self.proposer), self.action);
        format!("{heading}  It has {} of {} votes: {}.\n", votes.len(), self.votes_needed, votes.join(", "))
    }
}

/// The name of an operator. The answer that names it may be of a later epoch than the descriptor.
fn operator(descriptor: &Descriptor, position: u16) -> String {
    descriptor.operators.get(usize::from(position)).map_or(position.to_string(), |entry| entry.name.clone())
}

/// The name of an operator as one word of a sentence.
pub(super) fn voter(descriptor: &Descriptor, position: u16) -> String {
    label(&operator(descriptor, position))
}

/// All that an action does; none if that cannot be said. `proposer` has the words for the operator that proposes it.
pub(super) fn action(descriptor: &Descriptor, action: &Action, names: &Names, proposer: &str) -> Option<String> {
    Some(match action {
        Action::Register { name, keys, rights } => {
            let client = ClientEntry { name: name.clone(), key: keys[0].key, transport_key: keys[1].key };
            format!("register the client {}: {}", review::entry(&client), review::granted(rights))
        }
        Action::Grant { client, rights } => {
            format!("set the rights of the client {}: {}", names.identify(*client), review::granted(rights))
        }
        Action::Budget { client, change } => {
            format!("give the client {}, {}", names.identify(*client), budgets(*change))
        }
        Action::Revoke { client } => format!("revoke the client {}", names.identify(*client)),
        Action::Resume { client } => format!("resume the client {}", names.identify(*client)),
        Action::Renew { operator } => format!("let {} suspend a client again", label(operator)),
        Action::Execute { operations } => {
            let is_history = operations.iter().any(|operation| HistoryRequest::parse(operation).is_some());
            if is_history && descriptor.retention().is_none() {
                return None;
            }
            of_store(operations, names, proposer)?
        }
    })
}

/// The budgets that a proposal sets.
pub(crate) fn budgets(BudgetChange { live_bytes, history_bytes }: BudgetChange) -> String {
    let phrase = |(kind, bytes): (&str, Option<u64>)| Some(format!("a {kind} budget of {}", review::exact(bytes?)));
    let phrases: Vec<_> = [("live", live_bytes), ("history", history_bytes)].into_iter().filter_map(phrase).collect();
    phrases.join(" and ")
}

/// All that the operations of a proposal do to a store; none if that cannot be said. `proposer` has the words for the
/// operator that has made the proposal.
pub(crate) fn of_store(operations: &[Bytes], names: &Names, proposer: &str) -> Option<String> {
    if let Some(erasure) = Erasure::of(operations) {
        return Some(erasure.phrase());
    }
    if let [only] = operations
        && let Some(request) = HistoryRequest::parse(only)
    {
        return undo::phrase(&request, names);
    }
    let phrases = operations.iter().map(|operation| of_etcd(operation, proposer));
    Some(phrases.collect::<Option<Vec<_>>>()?.join("; ")).filter(|phrases| !phrases.is_empty())
}

/// The operations that `synod auth`, `synod alarm` and `synod keyring remove` propose.
fn of_etcd(bytes: &Bytes, proposer: &str) -> Option<String> {
    let name = |Alarm { kind, .. }: Alarm| match kind {
        AlarmKind::NoSpace => "NOSPACE, which stops puts",
        AlarmKind::Corrupt => "CORRUPT, which stops all writes",
    };
    let password = format!("a password that {proposer} knows");
    Some(match Request::parse(bytes).ok().filter(|request| request.caller.is_none())?.operation {
        Operation::Alarm(AlarmRequest::Raise(alarm)) => format!("raise the alarm {}", name(alarm)),
        Operation::Alarm(AlarmRequest::Disarm(alarm)) => format!("disarm the alarm {}", name(alarm)),
        Operation::Auth(AuthRequest::Enable) => {
            "require a login at every gateway, which locks out all programs that have no credentials".to_owned()
        }
        Operation::Auth(AuthRequest::Disable) => "let every gateway serve everybody without a login".to_owned(),
        Operation::Auth(AuthRequest::UserAdd { name, password: Some(_) }) => {
            format!("add the user {} with {password}, unless it exists", label(&name))
        }
        Operation::Auth(AuthRequest::UserChangePassword { name, .. }) => format!("give {} {password}", label(&name)),
        Operation::Auth(AuthRequest::UserGrantRole { name, role }) => {
            format!("give {} the role {}", label(&name), label(&role))
        }
        Operation::Encryption(request) => match *request {
            EncryptionRequest::End { prefix } => {
                format!("let the store take plain values below {} again", quoted(&prefix))
            }
            EncryptionRequest::Remove { prefix, .. } => {
                format!("delete the declaration of {} for good, if its rule has ended", quoted(&prefix))
            }
            _ => return None,
        },
        _ => return None,
    })
}

/// Fails if the store has refused some of these operations. A user that exists already is no obstacle.
pub(crate) fn check_results(results: &[Bytes]) -> Result<(), Failure> {
    let refusal = |result| match Answer::parse(result) {
        Ok(Answer::Refused(Error::RootUserNotFound | Error::RootRoleNotGranted)) => {
            Some("there is no user root with the role root; run `synod auth reset-root` first")
        }
        Ok(Answer::Refused(why)) if why != Error::UserExists => Some(why.text()),
        Ok(Answer::Encryption { response, .. }) if matches!(*response, EncryptionResponse::Declined(_)) => {
            Some("the prefix has been declared again since the proposal")
        }
        Ok(_) => None,
        Err(_) => Some("it does not know the operation"),
    };
    let refused: Vec<_> = (1..).zip(results).filter_map(|(step, result)| Some((step, refusal(result)?))).collect();
    let sentence = match refused[..] {
        [] => return Ok(()),
        [(_, why), ..] if refused.len() == results.len() => format!("the store has refused: {why}"),
        _ => {
            let steps: Vec<_> = refused.iter().map(|(step, why)| format!("step {step} ({why})")).collect();
            format!("the store has refused {}, and has carried out the other steps", steps.join(" and "))
        }
    };
    Err(Failure::new(Cause::Failed, sentence))
}
