//! What a proposal would change for a client: its rights now and afterwards, what it loses, and what the disks need.
//!
//! A proposal names only the new rights. The old ones are read at the time of each vote, because they may have changed
//! since the proposal was made.

use crate::ceremony::text::{label, say, size};
use crate::ceremony::{capacity, consent, json, review};
use crate::failure::Failure;
use crate::reporting::{Reporting, warn};
use bytes::Bytes;
use serde_json::{Value, json};
use synod_governance::audit::budget_of;
use synod_governance::{Action, Registration, Rights};
use synod_kernel::ClientId;
use synod_kernel::descriptor::{Budget, Cluster, Descriptor, Retention};
use synod_node::disk_plan;

/// The effect of an action on one client.
pub(crate) struct Effect {
    client: ClientId,
    name: String,
    /// `None` for a client that is not registered.
    before: Option<Rights>,
    after: Option<Rights>,
    /// Whether the action ends a suspension. The client has kept its rights and its budgets, and could not use them.
    resumes: bool,
    retention: Option<Retention>,
    /// The other clients of the accounts that the client has before and after.
    sharers: Vec<Registration>,
    /// Whether those get the client's new budgets, too.
    is_for_account: bool,
}

impl Effect {
    /// `None` if the action concerns no client that the replicas serve, and registers none.
    pub(crate) fn of(action: &Action, served: &[Registration], descriptor: &Descriptor) -> Option<Self> {
        let retention = descriptor.retention();
        if let Action::Register { name, keys, rights } = action {
            let client = ClientId::new(keys[0].key);
            let after = Some(rights.clone());
            let sharers = sharers(client, [None, after.as_ref()], served);
            let name = name.clone();
            return Some(Self {
                client,
                name,
                before: None,
                after,
                resumes: false,
                retention,
                sharers,
                is_for_account: false,
            });
        }
        let Registration { client, name, rights: now, .. } =
            served.iter().find(|registration| Some(registration.client) == action.client())?;
        let after = match action {
            Action::Grant { rights, .. } => {
                // An operator keeps its vote, whatever the others grant it.
                let administer = rights.administer || (descriptor.is_joint() && now.administer);
                Some(Rights { administer, ..rights.clone() })
            }
            Action::Budget { change, .. } => Some(change.applied_to(now.clone(), retention?)),
            Action::Revoke { .. } => None,
            Action::Resume { .. } => Some(now.clone()),
            Action::Register { .. } | Action::Execute { .. } | Action::Renew { .. } => return None,
        };
        let resumes = matches!(action, Action::Resume { .. });
        Some(Self {
            client: *client,
            name: name.clone(),
            sharers: sharers(*client, [Some(now), after.as_ref()], served),
            is_for_account: matches!(action, Action::Budget { .. }),
            before: Some(now.clone()),
            after,
            resumes,
            retention,
        })
    }

    /// Whether the client has the same rights and budgets afterwards.
    pub(super) fn keeps_rights(&self) -> bool {
        self.before == self.after
    }

    /// Prints the effect. `served` has all clients, whose budgets share the quota and the disks.
    pub(super) fn show(&self, served: &[Registration], cluster: &Cluster) -> Result<(), Failure> {
        let descriptor = cluster.contents();
        say(self.describe(descriptor))?;
        let lost: String = self.lost().iter().map(|loss| format!("  {loss}\n")).collect();
        if !lost.is_empty() {
            warn(format_args!("{} LOSES:\n{lost}", label(&self.name)))?;
        }
        if let Some(after) = &self.after {
            let others = served.iter().filter(|registration| registration.client != self.client);
            // The first client of an account stands for it, so this one comes first with its new budgets.
            let rights = [after].into_iter().chain(others.map(|registration| &registration.rights));
            if let Some(warning) = capacity::overbooking(descriptor, cluster.service(), rights, 0) {
                warn(format_args!("Warning: {warning}\n"))?;
            }
        }
        say("\n")
    }

    /// Goes on only if the client loses nothing, or if a person at a terminal confirms the losses.
    pub(super) fn confirm_losses(&self, reporting: &Reporting) -> Result<(), Failure> {
        if self.lost().is_empty() {
            return Ok(());
        }
        let question = format!("Take this away from {}?", label(&self.name));
        let confirmed = consent::confirm(&question, reporting, "to take this away, add --replace");
        confirmed.map_err(|why| why.and("to keep all that the client has now, use --add"))
    }

    fn describe(&self, descriptor: &Descriptor) -> String {
        let name = label(&self.name);
        let mut text = match (&self.before, &self.after) {
            (_, Some(after)) if self.resumes => {
                format!("Now {name} is suspended. Afterwards it may:\n{}", self.listed(after))
            }
            (Some(before), Some(after)) => {
                format!("Now {name} may:\n{}Afterwards it may:\n{}", self.listed(before), self.listed(after))
            }
            (None, Some(after)) => format!("Afterwards {name} may:\n{}", self.listed(after)),
            (_, None) => String::new(),
        };
        let budget = self.budget(self.after.as_ref());
        if let Some((budget, retention)) = budget.zip(self.retention)
            && Some(budget) != self.budget(self.before.as_ref())
        {
            text += &format!("Its budget lets it {}.\n", capacity::rate(budget, retention, descriptor));
        }
        let sharers: Vec<_> = self.sharers_under(self.after.as_ref()).map(|it| label(&it.name)).collect();
        if !sharers.is_empty() {
            text += &format!("It shares these budgets with {}.\n", sharers.join(", "));
        } else if self.after.as_ref().is_some_and(|rights| rights.account.is_some()) {
            text += "No other client has this account yet.\n";
        }
        if self.added_disk_bytes() > 0 {
            text += &format!("Each replica needs up to {} more of disk for that.\n", size(self.added_disk_bytes()));
        }
        text
    }

    /// One line for each right. A client that writes has a budget, even if its rights name none.
    fn listed(&self, rights: &Rights) -> String {
        review::allowed(&Rights { budget: self.budget(Some(rights)).or(rights.budget), ..rights.clone() })
    }

    /// The budget of a client that may write.
    fn budget(&self, rights: Option<&Rights>) -> Option<Budget> {
        let rights = rights.filter(|rights| !rights.write.is_empty())?;
        Some(budget_of(rights, self.retention?))
    }

    /// The other clients of the account that the client has with these rights.
    fn sharers_under(&self, rights: Option<&Rights>) -> impl Iterator<Item = &Registration> {
        let account = rights.and_then(|rights| rights.account.clone());
        self.sharers.iter().filter(move |sharer| sharer.rights.account == account)
    }

    fn added_disk_bytes(&self) -> u64 {
        let history = |rights: Option<&Rights>| {
            // The disks have room for an account for which another client writes, whoever joins or leaves it.
            let is_planned = !self.is_for_account && self.sharers_under(rights).any(|it| !it.rights.write.is_empty());
            if is_planned { 0 } else { self.budget(rights).map_or(0, |budget| budget.history_bytes) }
        };
        disk_plan::growth_bytes(0, history(self.after.as_ref()).saturating_sub(history(self.before.as_ref())))
    }

    /// A phrase for everything that the client may do now, and may not do afterwards.
    pub(crate) fn lost(&self) -> Vec<String> {
        let Some(before) = &self.before else { return Vec::new() };
        let after = self.after.clone().unwrap_or_default();
        let uncovered = |prefixes: &[Bytes], by: &[Bytes]| -> Vec<Bytes> {
            let is_covered = |prefix: &Bytes| by.iter().any(|wider| prefix.starts_with(wider));
            prefixes.iter().filter(|prefix| !is_covered(prefix)).cloned().collect()
        };
        let gone = Rights {
            read: uncovered(&before.read, &after.read),
            write: uncovered(&before.write, &after.write),
            administer: before.administer && !after.administer,
            users: before.users && !after.users,
            snapshots: before.snapshots && !after.snapshots,
            logins: before.logins && !after.logins,
            budget: None,
            account: if before.account == after.account { None } else { before.account.clone() },
        };
        let mut lost: Vec<String> = review::all_rights(&gone).iter().map(|it| format!("the right to {it}")).collect();
        if self.after.is_some()
            && let Some(retention) = self.retention
        {
            let old = budget_of(before, retention);
            let new = budget_of(&after, retention);
            let budgets = [("live", old.live_bytes, new.live_bytes), ("history", old.history_bytes, new.history_bytes)];
            for (kind, old, new) in budgets.into_iter().filter(|(_, old, new)| new < old) {
                lost.push(format!(
                    "its {kind} budget of {}, which falls to {}",
                    review::exact(old),
                    review::exact(new)
                ));
            }
        }
        lost
    }

    pub(crate) fn to_json(&self) -> Value {
        // A suspended client can use none of its rights.
        let before = if self.resumes { Some(Rights::default()) } else { self.before.clone() };
        json!({
            "before": before.as_ref().map(json::rights),
            "after": self.after.as_ref().map(json::rights),
            "lost": self.lost(),
            "added_disk_bytes": self.added_disk_bytes(),
        })
    }
}

/// The clients besides `client` that have the account of one of these rights.
fn sharers(client: ClientId, rights: [Option<&Rights>; 2], served: &[Registration]) -> Vec<Registration> {
    let accounts: Vec<&str> = rights.into_iter().flatten().filter_map(|rights| rights.account.as_deref()).collect();
    let shares = |other: &&Registration| other.shared_account().is_some_and(|account| accounts.contains(&account));
    served.iter().filter(shares).filter(|other| other.client != client).cloned().collect()
}

#[cfg(test)]
mod tests;
