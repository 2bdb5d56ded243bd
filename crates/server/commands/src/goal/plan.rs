//! The plan for a running cluster: its votes and its change, in words and as JSON.

use super::clients::{self, Present, Step, Votes};
use super::file::Goal;
use super::members;
use super::signed::Record;
use crate::ceremony::text::{label, say, spelled};
use crate::ceremony::{self, capacity, review};
use crate::change::Proposed;
use crate::failure::Failure;
use crate::reporting::warn;
use crate::vote::{self, Effect, Outcome};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use synod_client::Client;
use synod_governance::{Action, Proposal, Registration};
use synod_kernel::descriptor::{Cluster, Draft, Grant, Registry};
use synod_kernel::{ClientId, Digest, Encode};

/// What it takes to make a running cluster what its file says. The votes come first, because a change ends all
/// proposals.
pub(super) struct Plan {
    pub(super) cluster: Arc<Cluster>,
    pub(super) present: Present,
    pub(super) steps: Vec<Step>,
    pub(super) change: Option<Proposed>,
    /// The cluster afterwards, with all its clients in the registry.
    outcome: Draft,
    clients_digest: Digest,
    /// The names of the clients whose keys are stolen.
    stolen: Vec<String>,
}

impl Plan {
    pub(super) async fn make(goal: &Goal, client: &Client) -> Result<Self, Failure> {
        let present = Present::read(client).await?;
        let chain = client.chain();
        let cluster = client.cluster();
        let Votes { steps, grants } = clients::votes(goal, client, &present).await?;
        let change = members::change(goal, &chain, &present, &grants)?;
        let unchanged = || Draft { descriptor: cluster.contents().clone(), service: cluster.service().cloned() };
        let mut outcome = change.as_ref().map_or_else(unchanged, |change| change.successor.draft.clone());
        let rules = outcome.descriptor.governance.as_mut().and_then(|governance| governance.rules.as_mut());
        rules.expect("joint governance has rules").registry = Some(Registry { grants });
        let stolen = goal.clients.iter().filter(|client| client.theft.is_some()).map(|it| it.name.clone()).collect();
        Ok(Self { cluster, present, steps, change, outcome, clients_digest: goal.clients_digest(), stolen })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.steps.is_empty() && self.change.is_none()
    }

    /// What the digest of this plan stands for.
    pub(super) fn record(&self) -> Record {
        let votes = self.steps.iter().map(|step| step.digest);
        Record::new(self.cluster.digest(), self.clients_digest, votes, self.change.as_ref().map(Proposed::content))
    }

    /// The proposal that waits for each step, if one does.
    pub(super) fn waiting(&self) -> Vec<Option<&Proposal>> {
        let open: BTreeMap<_, _> = self.present.proposals().map(|it| (it.action.to_bytes(), it)).collect();
        self.steps.iter().map(|step| open.get(&step.action.to_bytes()).copied()).collect()
    }

    /// The operators who have not voted for every step that is left.
    pub(super) fn missing_voters(&self) -> Vec<String> {
        let waiting = self.waiting();
        let has_voted = |position| waiting.iter().all(|open| open.is_some_and(|open| open.has_ballot_of(position)));
        let operators = (0..).zip(&self.cluster.contents().operators);
        operators.filter(|(position, _)| !has_voted(*position)).map(|(_, it)| it.name.clone()).collect()
    }

    /// Says how many votes are missing, and whose.
    pub(super) fn describe_votes(&self) -> String {
        let fewest = self.waiting().into_iter().map(|open| open.map_or(0, |open| open.ballots.len())).min();
        let count = self.cluster.contents().votes_needed().saturating_sub(fewest.unwrap_or(0));
        format!("The plan still needs the votes of {count} of these operators: {}.", listed(&self.missing_voters()))
    }

    /// Prints the plan, with the digest under which it is applied.
    pub(super) fn show(&self, digest: &Digest) -> Result<(), Failure> {
        self.show_revocations()?;
        self.show_rights()?;
        for step in &self.steps {
            if let Some(preview) = &step.preview {
                let undo = preview.undo();
                let client = undo.client.map(|client| self.name_of(client)).unwrap_or_default();
                say(format_args!("The changes of {client} after revision {} ARE UNDONE.", undo.to))?;
                preview.print()?;
            }
            if let Action::Renew { operator } = &step.action {
                say(format_args!("The operator {} gets its suspension back.", label(operator)))?;
            }
        }
        if self.steps.iter().any(|step| matches!(step.action, Action::Revoke { .. })) {
            say("If a revoked client could read encrypted values, their owner then runs \
                 `synod keyring rotate --rewrite`.")?;
        }
        if let Some(change) = &self.change {
            change.plan().expect("it was checked").show_outline()?;
        }
        self.warn_of_suspensions()?;
        say(capacity::describe(&self.outcome))?;
        if !self.steps.is_empty() {
            say(self.describe_votes())?;
        }
        say(format_args!("Digest of the plan:\n  {}", spelled(digest)))
    }

    /// Names the clients that the file has, and that cannot work.
    pub(super) fn warn_of_suspensions(&self) -> Result<(), Failure> {
        for (client, by) in self.present.suspensions() {
            if self.outcome.descriptor.grants().iter().any(|grant| grant.client == *client) {
                warn(format_args!(
                    "{} has suspended {}. It stays so, until the operators vote for `synod client resume`.",
                    label(by),
                    label(&client.name)
                ))?;
            }
        }
        Ok(())
    }

    fn served(&self, client: ClientId) -> Option<&Registration> {
        self.present.clients.iter().find(|served| served.client == client)
    }

    fn name_of(&self, client: ClientId) -> String {
        self.served(client).map_or_else(|| format!("the revoked client {client}"), |served| label(&served.name))
    }

    fn show_revocations(&self) -> Result<(), Failure> {
        let revoked = self.steps.iter().filter_map(|step| match step.action {
            Action::Revoke { client } => self.served(client),
            _ => None,
        });
        let (stolen, omitted): (Vec<_>, Vec<_>) = revoked.partition(|client| self.stolen.contains(&client.name));
        for (clients, reason) in [(omitted, "the file does not have them"), (stolen, "they are stolen")] {
            let grant = |client: &Registration| Grant { client: client.entry(), rights: client.rights.clone() };
            let lines: String = clients.into_iter().map(|it| format!("  {}\n", review::grant(&grant(it)))).collect();
            if !lines.is_empty() {
                warn(format_args!(
                    "These clients ARE REVOKED, because {reason}. Their keys can never be used again:\n{lines}"
                ))?;
            }
        }
        Ok(())
    }

    fn effect(&self, step: &Step) -> Option<Effect> {
        Effect::of(&step.action, &self.present.clients, self.cluster.contents())
    }

    fn show_rights(&self) -> Result<(), Failure> {
        let mut lines = String::new();
        for step in &self.steps {
            lines += &match (&step.action, step.action.client().and_then(|client| self.served(client))) {
                (Action::Register { name, keys, rights }, _) => {
                    let fingerprint = ceremony::text::fingerprint(&[keys[0].key, keys[1].key]);
                    format!("  + {}, {fingerprint}: {}\n", label(name), review::granted(rights))
                }
                (Action::Grant { rights, .. }, Some(client)) => format!(
                    "  ~ {}\n    before: {}\n    after: {}\n",
                    review::entry(&client.entry()),
                    review::granted(&client.rights),
                    review::granted(rights)
                ),
                (Action::Budget { change, .. }, Some(client)) => format!(
                    "  ~ all clients of the account {}: store {} live and {} of history\n",
                    label(client.shared_account().unwrap_or_default()),
                    review::exact(change.live_bytes.unwrap_or_default()),
                    review::exact(change.history_bytes.unwrap_or_default())
                ),
                _ => continue,
            };
            for loss in self.effect(step).map(|effect| effect.lost()).unwrap_or_default() {
                lines += &format!("    It LOSES {loss}.\n");
            }
        }
        if lines.is_empty() { Ok(()) } else { say(format_args!("Clients (+ comes, ~ changes):\n{lines}")) }
    }

    /// The plan as JSON. The steps are in the order in which they are voted for.
    pub(super) fn report(&self, outcome: Outcome, digest: Option<&Digest>) -> Value {
        let descriptor = self.cluster.contents();
        let step = |(step, open): (&Step, Option<&Proposal>)| {
            let voters = open.iter().flat_map(|open| &open.ballots).map(|it| usize::from(it.operator));
            json!({
                "action": vote::describe(&step.action),
                "name": step.action.client().and_then(|client| self.served(client)).map(|client| &client.name),
                "effect": self.effect(step).as_ref().map(Effect::to_json),
                "preview": step.preview.as_ref().map(|preview| preview.counts_json()),
                "voters": voters.map(|position| &descriptor.operators[position].name).collect::<Vec<_>>(),
            })
        };
        let change = self.change.as_ref().map(|change| {
            let before = Draft { descriptor: descriptor.clone(), service: self.cluster.service().cloned() };
            json!({
                "before": ceremony::json::descriptor(&before),
                "after": ceremony::json::descriptor(&change.successor.draft),
                "approvals_needed": descriptor.threshold(),
            })
        });
        let rights = self.outcome.descriptor.grants().iter().map(|grant| &grant.rights);
        json!({
            "outcome": outcome,
            "cluster": hex::encode(self.cluster.scope().domain.cluster.0),
            "digest": digest.map(|digest| hex::encode(digest.0)),
            "votes": self.steps.iter().zip(self.waiting()).map(step).collect::<Value>(),
            "votes_needed": descriptor.votes_needed(),
            "change": change,
            "missing": self.missing_voters(),
            "disk_bytes": capacity::disk_bytes(&self.outcome, rights),
        })
    }
}

/// Names for a sentence.
pub(super) fn listed(names: &[String]) -> String {
    names.iter().map(|name| label(name)).collect::<Vec<_>>().join(", ")
}
