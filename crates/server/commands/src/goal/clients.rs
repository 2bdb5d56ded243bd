//! The votes that give a running cluster the clients of its file, in a safe order.
//!
//! Each step is worked out from the present state alone, and no step changes what a later one is. So operators make the
//! same proposals however far the plan has come, and the rest of an interrupted plan has only steps of that plan.

use super::file::{self, Goal, Theft, normalized};
use crate::audit::auditor::Auditor;
use crate::ceremony::connection;
use crate::ceremony::names::Names;
use crate::ceremony::text::label;
use crate::client::{check_live_budget, check_rights};
use crate::failure::{Cause, Failure};
use crate::undo::{self, Preview};
use crate::vote;
use std::collections::BTreeMap;
use synod_client::Client;
use synod_etcd::encryption::Fingerprint;
use synod_governance::audit::budget_of;
use synod_governance::{Action, BudgetChange, Item, Proposal, Registration, Rights};
use synod_kernel::descriptor::{Budget, ClientEntry, Descriptor, Grant};
use synod_kernel::{ClientId, Digest, Encode};

/// The clients and the agenda of a running cluster.
pub(super) struct Present {
    /// All that are served, except those of the replicas.
    pub(super) clients: Vec<Registration>,
    pub(super) agenda: Vec<Item>,
}

impl Present {
    /// Asks as an operator, because nobody else is told.
    pub(super) async fn read(client: &Client) -> Result<Self, Failure> {
        // The agenda comes first. A step that is decided in between then looks done, and not as if it had no votes.
        let agenda = vote::agenda(&vote::joint(client.clone())?).await?;
        let mut clients = connection::clients(client).await?;
        clients.retain(|client| !client.is_replica);
        Ok(Self { clients, agenda })
    }

    pub(super) fn proposals(&self) -> impl Iterator<Item = &Proposal> {
        self.agenda.iter().filter_map(|item| match item {
            Item::Proposal { proposal, .. } => Some(proposal),
            Item::Suspended { .. } | Item::Spent(_) => None,
        })
    }

    /// Each client that is suspended, and the operator who has done that.
    pub(super) fn suspensions(&self) -> impl Iterator<Item = (&ClientEntry, &str)> {
        self.agenda.iter().filter_map(|item| match item {
            Item::Suspended { client, by } => Some((client, by.as_str())),
            Item::Proposal { .. } | Item::Spent(_) => None,
        })
    }
}

/// One proposal of a plan.
pub(super) struct Step {
    pub(super) action: Action,
    /// Stands for what the step does, and for the state from which it starts.
    pub(super) digest: Digest,
    /// What an undo would change now.
    pub(super) preview: Option<Preview>,
}

impl Step {
    fn new(action: Action, start: &[u8]) -> Self {
        Self { digest: Digest::of_parts("synod step v1", &[&action.to_bytes(), start]), action, preview: None }
    }
}

/// The steps, and the clients as they leave them.
#[derive(Default)]
pub(super) struct Votes {
    pub(super) steps: Vec<Step>,
    pub(super) grants: Vec<Grant>,
}

/// Thefts come first, then revocations, and what gives rights last. So an interrupted plan has taken away before it
/// gives.
pub(super) async fn votes(goal: &Goal, client: &Client, present: &Present) -> Result<Votes, Failure> {
    let cluster = client.cluster();
    let ask = async |question| connection::query(client, &question).await;
    let names = Names::recall(&client.chain(), ask).await;
    let mut comparison = Comparison::new(goal, cluster.contents(), present, &names)?;
    for wanted in &goal.clients {
        if let Some(theft) = wanted.theft {
            comparison.answer_theft(client, wanted, theft).await?;
        }
        let served = comparison.served.get(&wanted.identity.fingerprint);
        if served.is_none_or(|served| served.rights.budget != wanted.rights.budget) {
            let checked = check_live_budget(client, wanted.rights.budget.map(|budget| budget.live_bytes));
            checked.map_err(|why| goal.error(wanted.identity.line, why.message().unwrap_or_default()))?;
        }
    }
    comparison.remove_omitted();
    comparison.give_rights()?;
    Ok(comparison.votes)
}

struct Comparison<'a> {
    goal: &'a Goal,
    descriptor: &'a Descriptor,
    present: &'a Present,
    names: &'a Names,
    served: BTreeMap<Fingerprint, &'a Registration>,
    votes: Votes,
}

impl<'a> Comparison<'a> {
    /// Refuses an entry whose name and keys belong to different clients.
    fn new(
        goal: &'a Goal,
        descriptor: &'a Descriptor,
        present: &'a Present,
        names: &'a Names,
    ) -> Result<Self, Failure> {
        let fingerprint_of =
            |client: &Registration| Fingerprint::of(&[*client.client.as_bytes(), client.transport_key]);
        let served: BTreeMap<_, _> = present.clients.iter().map(|client| (fingerprint_of(client), client)).collect();
        let by_name: BTreeMap<_, _> = served.iter().map(|(fingerprint, client)| (&client.name, fingerprint)).collect();
        for file::Client { name, identity, .. } in &goal.clients {
            let why = match (served.get(&identity.fingerprint), by_name.get(name)) {
                (Some(client), _) if client.name != *name => {
                    format!("the cluster calls this client {}, and a client cannot be renamed", label(&client.name))
                }
                (None, Some(fingerprint)) => format!(
                    "the cluster's client of this name has the fingerprint {fingerprint}; new keys need a new name"
                ),
                (Some(_), _) | (None, None) => continue,
            };
            return Err(goal.error(identity.line, why));
        }
        Ok(Self { goal, descriptor, present, names, served, votes: Votes::default() })
    }

    /// Undoes the changes of a stolen key and revokes it, so that the thief can write nothing that the undo misses.
    async fn answer_theft(&mut self, client: &Client, wanted: &file::Client, theft: Theft) -> Result<(), Failure> {
        let at_line = |failure: Failure| match failure.cause() {
            Cause::Unreachable => failure,
            _ => self.goal.error(wanted.identity.line, failure.message().unwrap_or_default()),
        };
        let served = self.served.get(&wanted.identity.fingerprint).copied();
        if served.is_some_and(|served| served.rights.administer) {
            let why = "an administrator cannot be revoked; give its operator a new card, and use `synod undo`";
            return Err(self.goal.error(wanted.identity.line, why));
        }
        let key = match served {
            Some(served) => served.client,
            None => revoked_key(client, wanted).await.map_err(at_line)?,
        };
        let undo =
            undo::Stolen { client: key, after: theft.after, overwrites: theft.overwrites, is_served: served.is_some() };
        let preview = undo.outstanding(client).await.map_err(at_line)?;
        let undo = preview.map(|preview| {
            let step = Step::new(preview.action(), &[]);
            Step { preview: Some(preview), ..step }
        });
        let revocation = served.map(|_| Step::new(Action::Revoke { client: key }, &[]));
        let suspender = self.present.suspensions().find(|(suspended, _)| suspended.key == *key.as_bytes());
        let Some((_, operator)) = suspender else {
            // The thief can write until the key is revoked.
            self.votes.steps.extend(revocation.into_iter().chain(undo));
            return Ok(());
        };
        // The thief can write nothing, and its leases do not expire until the key is revoked.
        self.votes.steps.extend(undo);
        let renewal = Action::Renew { operator: operator.to_owned() };
        let is_spent = self.present.agenda.contains(&Item::Spent(operator.to_owned()));
        if is_spent && self.votes.steps.iter().all(|step| step.action != renewal) {
            self.votes.steps.push(Step::new(renewal, &[]));
        }
        self.votes.steps.extend(revocation);
        Ok(())
    }

    /// Revokes the clients that the file does not have. An administrator keeps its vote, and loses its other rights.
    fn remove_omitted(&mut self) {
        let mut omitted = self.served.clone();
        for wanted in &self.goal.clients {
            omitted.remove(&wanted.identity.fingerprint);
        }
        let mut omitted: Vec<_> = omitted.into_values().collect();
        omitted.sort_by_key(|client| &client.name);
        for Registration { client, rights, .. } in omitted {
            if !rights.administer {
                self.votes.steps.push(Step::new(Action::Revoke { client: *client }, &[]));
            } else if normalized(rights) != Rights::default() {
                let grant = Action::Grant { client: *client, rights: Rights::default() };
                self.votes.steps.push(Step::new(grant, &rights.to_bytes()));
            }
        }
    }

    fn give_rights(&mut self) -> Result<(), Failure> {
        let mut accounts: BTreeMap<&str, Vec<&file::Client>> = BTreeMap::new();
        for wanted in self.goal.clients.iter().filter(|client| client.theft.is_none()) {
            let checked = check_rights(self.descriptor, &wanted.rights);
            checked.map_err(|why| self.goal.error(wanted.identity.line, why.message().unwrap_or_default()))?;
            match &wanted.rights.account {
                Some(account) => accounts.entry(account).or_default().push(wanted),
                None => self.give(wanted, wanted.rights.budget, wanted.rights.budget)?,
            }
        }
        for (account, members) in accounts {
            self.give_account(account, &members)?;
        }
        Ok(())
    }

    /// The replicas refuse a client whose budgets differ from those of its account. So the clients first get their
    /// rights with the budgets that the account has, and one last step sets the budgets of all.
    fn give_account(&mut self, account: &str, members: &[&file::Client]) -> Result<(), Failure> {
        let wanted = members[0].rights.budget;
        let sharers: Vec<_> = self.present.clients.iter().filter(|it| it.shared_account() == Some(account)).collect();
        let now = sharers.first().map_or(wanted, |sharer| sharer.rights.budget);
        let retention = self.descriptor.retention().expect("the rights were checked");
        let new = budget_of(&members[0].rights, retention);
        let old = now.unwrap_or(retention.budget);
        let afterwards = if new == old { now } else { Some(new) };
        let first_step = self.votes.steps.len();
        for member in members {
            self.give(member, now, afterwards)?;
        }
        if new == old {
            return Ok(());
        }
        // A grant and a new budget for the same client would be rivals, of which each ends the other.
        let change = BudgetChange { live_bytes: Some(new.live_bytes), history_bytes: Some(new.history_bytes) };
        let is_steady = |sharer: &&&Registration| {
            members.iter().any(|member| member.name == sharer.name)
                && self.votes.steps[first_step..].iter().all(|step| step.action.client() != Some(sharer.client))
        };
        let possible: Vec<_> =
            sharers.iter().filter(is_steady).map(|sharer| Action::Budget { client: sharer.client, change }).collect();
        let waiting = self.present.proposals().map(|proposal| &proposal.action).find(|it| possible.contains(it));
        let Some(action) = waiting.or(possible.first()).cloned() else {
            let why = format_args!(
                "no client of the account {account} stays as it is, so its budgets cannot change in the same plan; \
                 change them afterwards"
            );
            return Err(self.goal.error(members[0].identity.line, why));
        };
        // Any of these clients will do, so the digest names the account.
        let digest =
            Digest::of_parts("synod step of an account v1", &[account.as_bytes(), &old.to_bytes(), &new.to_bytes()]);
        self.votes.steps.push(Step { action, digest, preview: None });
        Ok(())
    }

    /// Registers a client or replaces its rights, with this `budget`. In the end it has that of `afterwards`.
    fn give(
        &mut self,
        wanted: &file::Client,
        budget: Option<Budget>,
        afterwards: Option<Budget>,
    ) -> Result<(), Failure> {
        let rights = Rights { budget, ..wanted.rights.clone() };
        let refuse = |why| Err(self.goal.error(wanted.identity.line, why));
        let served = self.served.get(&wanted.identity.fingerprint);
        let keys = wanted.identity.card.as_ref().and_then(|card| card.client);
        let (client, kept) = match (served, keys) {
            (Some(served), _) if served.rights.administer && rights.account.is_some() => {
                return refuse("an operator's client cannot share an account");
            }
            (Some(served), _) if normalized(&served.rights) == rights => (served.entry(), served.rights.clone()),
            (Some(served), _) => {
                let grant = Action::Grant { client: served.client, rights: rights.clone() };
                self.votes.steps.push(Step::new(grant, &served.rights.to_bytes()));
                (served.entry(), rights)
            }
            (None, Some(keys)) if self.names.name(ClientId::new(keys.signing.key)).is_none() => {
                let name = wanted.name.clone();
                let register = Action::Register { name, keys: Box::new(keys.possessions()), rights: rights.clone() };
                self.votes.steps.push(Step::new(register, &[]));
                (keys.entry(wanted.name.clone()), rights)
            }
            (None, Some(_)) => return refuse("this key was revoked, and can never be used again; remove the entry"),
            (None, None) => {
                return refuse(
                    "the cluster serves no client with this fingerprint; remove the entry if the client was revoked, \
                     or give the card of a new one",
                );
            }
        };
        self.votes.grants.push(Grant { client, rights: Rights { budget: afterwards, administer: false, ..kept } });
        Ok(())
    }
}

/// The key of a stolen client that is revoked already. A client that has only deleted keys is known only by its name.
async fn revoked_key(client: &Client, wanted: &file::Client) -> Result<ClientId, Failure> {
    if let Some(keys) = wanted.identity.card.as_ref().and_then(|card| card.client) {
        return Ok(ClientId::new(keys.signing.key));
    }
    let names = Auditor::of(client.clone())?.names().await?;
    names.find(&wanted.identity.fingerprint.to_string()).or_else(|_| names.find(&wanted.name))
}

#[cfg(test)]
mod tests;
