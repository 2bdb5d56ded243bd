//! The plan of a change: every difference between a descriptor and its successor, in words.
//!
//! A plan is computed from the two descriptors, so whoever proposes a change cannot hide a part of it. The cards in the
//! file only say who has signed for the new entries.

use crate::ceremony::card::Card;
use crate::ceremony::members::{Member, Members};
use crate::ceremony::provenance::{self, Unsigned};
use crate::ceremony::review;
use crate::ceremony::text::{date, label, say, spelled};
use crate::ceremony::{self, capacity};
use crate::failure::Failure;
use crate::genesis::is_etcd;
use crate::reporting::{note_warning, path_json};
use serde_json::{Value, json};
use std::fmt;
use std::path::Path;
use std::time::Duration;
use synod_kernel::Protocol;
use synod_kernel::change::{Chain, Successor};
use synod_kernel::descriptor::{Cluster, Draft, ReplicaEntry, ServiceName, Succession};
use synod_stores::migration::can_migrate;
use synod_stores::name::{Store, StoreName};

/// How far the clock of whoever proposes may be ahead, in milliseconds.
const CLOCK_SKEW_MS: u64 = 10 * 60 * 1000;

/// A successor that can follow the current descriptor, if operators approve it.
#[derive(Debug)]
pub(crate) struct Plan<'a> {
    cluster: &'a Cluster,
    before: Draft,
    after: &'a Draft,
    succession: Succession,
    unsigned: Unsigned,
}

impl<'a> Plan<'a> {
    /// Refuses a successor that is none, or that would stop the cluster.
    pub(super) fn new(chain: &'a Chain, successor: &'a Successor, cards: &[Card]) -> Result<Self, String> {
        let cluster = chain.current();
        let after = &successor.draft;
        successor.review(cluster).map_err(|why| format!("the change cannot be made: {why}"))?;
        let succession = *after.descriptor.succession().expect("a successor names its predecessor");
        let before = Draft { descriptor: cluster.contents().clone(), service: cluster.service().cloned() };
        let from = before.service.as_ref();
        let to = after.service.as_ref();
        // Only the program of somebody's own service knows its migrations, and the replicas consent only if they can.
        let is_store = |name: &ServiceName| StoreName::parse(Some(name)).is_some();
        if from != to && (from.is_some_and(is_store) || to.is_none_or(is_store)) && !can_migrate(from, to) {
            return Err("the state cannot be migrated to this service; leave out --service".to_owned());
        }
        // A replica whose program is too old stops at the switch. With the same replicas, those that consent are
        // enough.
        let voters = |draft: &Draft| draft.descriptor.replicas.iter().map(|entry| entry.voting_key).collect::<Vec<_>>();
        if from != to && !to.is_none_or(is_store) && voters(&before) != voters(after) {
            return Err("a new version of a service needs a change of its own; change the replicas before or after it"
                .to_owned());
        }
        review::check_service(after)?;
        provenance::check_texts(Some(&before.descriptor), &after.descriptor)?;
        if chain.has_retired_a_key_of(&after.descriptor) {
            return Err("a key that has left the cluster cannot come back; make new keys and a new card".to_owned());
        }
        if Members::of(&after.descriptor).clients.is_empty() {
            return Err("no client would be left to apply another change; add --administrator CARD".to_owned());
        }
        let unsigned = Unsigned::find(Some(&before.descriptor), &after.descriptor, cards);
        Ok(Self { cluster, before, after, succession, unsigned })
    }

    /// Prints the plan, and keeps its warnings for the JSON.
    pub(crate) fn show(&self) -> Result<(), Failure> {
        for warning in self.warnings() {
            note_warning(warning);
        }
        say(self)
    }

    /// The report of a step about the change in `file`.
    pub(super) fn report(&self, outcome: &str, file: &Path) -> Value {
        json!({
            "outcome": outcome,
            "file": path_json(file),
            "cluster": hex::encode(self.succession.cluster.0),
            "digest": hex::encode(self.after.digest().0),
            "before": ceremony::json::descriptor(&self.before),
            "after": ceremony::json::descriptor(self.after),
            "approvals_needed": self.before.descriptor.threshold(),
            "proposed": date(self.succession.proposed_ms),
            "expires": date(self.succession.expires_ms),
            "last_batch": self.succession.last_seq.get(),
        })
    }

    /// Under joint governance, refuses new entries in the name of an operator that has not signed for them, unless that
    /// operator is `excused`. Such an entry can give somebody a second vote or a second replica.
    pub(super) fn check_signatures(&self, excused: &[String]) -> Result<(), String> {
        let is_operator = |name: &str| self.before.descriptor.operators.iter().any(|operator| operator.name == name);
        self.unsigned.check(|name| self.is_joint() && is_operator(name), excused)
    }

    /// Refuses a change that has expired, or whose date would supersede the changes of the days to come.
    pub(super) fn check_time(&self, now_ms: u64) -> Result<(), String> {
        let Succession { proposed_ms, expires_ms, .. } = self.succession;
        let now = date(now_ms);
        if now_ms > expires_ms {
            return Err(format!("the change expired at {}, and it is {now}; propose it again", date(expires_ms)));
        }
        if proposed_ms > now_ms.saturating_add(CLOCK_SKEW_MS) {
            let proposed = date(proposed_ms);
            return Err(format!("the change is dated {proposed}, and it is {now}; set the clocks, and propose again"));
        }
        Ok(())
    }

    /// How long it is until the date of the change.
    pub(super) fn time_until_date(&self, now_ms: u64) -> Duration {
        Duration::from_millis(self.succession.proposed_ms.saturating_sub(now_ms))
    }

    /// Whether the cluster is governed jointly before or after the change.
    pub(super) fn is_joint(&self) -> bool {
        self.before.descriptor.is_joint() || self.after.descriptor.is_joint()
    }

    /// Whether the successor has the same members and terms.
    pub(crate) fn is_empty(&self) -> bool {
        let terms = |draft| [review::main_terms(draft), review::other_terms(draft)];
        self.differences().is_empty()
            && self.after.descriptor.registry().is_none()
            && terms(&self.before) == terms(self.after)
    }

    /// For whoever proposes an edition: how to keep a term, and where the cluster will differ from the recommendation.
    pub(super) fn advice_on_edition(&self) -> String {
        let after = &self.after.descriptor;
        let is_plain_store = Store::of_service(self.after.service.as_ref()) == Some(Store::KeyValue);
        let differences = [
            (is_plain_store, "--service etcd"),
            (after.protocol != Protocol::SpeculativePbft, "--protocol speculative-pbft"),
            (!after.is_joint(), "--governance joint"),
            (after.retention().is_none(), "--retention 7days"),
        ];
        let options: Vec<_> = differences.into_iter().filter(|(differs, _)| *differs).map(|(_, it)| it).collect();
        let rest = (!options.is_empty()).then(|| format!(" The manual also recommends {}.", options.join(" and ")));
        format!(
            "\nThe plan marks with ~ every term that changes. To keep a term, propose the change again with the option \
             that sets it, such as --protocol pbft or --retention none.{}",
            rest.unwrap_or_default()
        )
    }

    /// The members that leave, come or change.
    pub(super) fn differences(&self) -> Vec<String> {
        let before = Members::of(&self.before.descriptor);
        let after = Members::of(&self.after.descriptor);
        let mut lines = Vec::new();
        for (sign, one, other) in [('-', &before, &after), ('+', &after, &before)] {
            let operators = one.operators.iter().filter(|operator| !other.operators.contains(operator));
            lines.extend(operators.map(|operator| format!("{sign} {}", review::operator(operator))));
            for (position, member) in one.replicas.iter().enumerate() {
                let same = counterpart(other, member).map(|(_, same)| same);
                if same.is_none() {
                    lines.push(format!("{sign} {}", review::replica(position, member)));
                }
                let kept = same.and_then(|same| same.client.as_ref()).map(|it| (it.key, it.transport_key));
                if let Some(client) = member.client.as_ref().filter(|it| Some((it.key, it.transport_key)) != kept) {
                    lines.push(format!("{sign} {}", review::replica_client(position, client)));
                }
            }
            let others: Vec<_> = other.clients.iter().map(|client| review::client(other, client)).collect();
            let clients = one.clients.iter().map(|client| review::client(one, client));
            lines.extend(clients.filter(|line| !others.contains(line)).map(|line| format!("{sign} {line}")));
        }
        for (position, old) in before.replicas.iter().enumerate() {
            let Some((new_position, new)) = counterpart(&after, old) else { continue };
            let details = [
                ("number", position.to_string(), new_position.to_string()),
                ("operator", label(&old.operator.name), label(&new.operator.name)),
                ("address", label(&old.entry.address), label(&new.entry.address)),
                ("admin address", label(&old.entry.admin), label(&new.entry.admin)),
            ];
            let changed = details.into_iter().filter(|(_, old, new)| old != new);
            lines.extend(changed.map(|(what, old, new)| format!("~ replica {position}: {what} {old} becomes {new}")));
        }
        lines
    }

    /// What one party could do with the change, or could go on doing after it.
    fn warnings_about_governance(&self) -> impl Iterator<Item = String> {
        let before = &self.before.descriptor;
        let after = &self.after.descriptor;
        let dismisses = after.dismisses_somebody_of(before);
        let adopts = after.is_joint() && !before.is_joint();
        let begins_retention = after.retention().is_some() && before.retention().is_none();
        let retentions = before.retention().zip(after.retention());
        let warnings = [
            (before.is_joint() && !after.is_joint(), "JOINT GOVERNANCE ENDS, and all suspensions with it."),
            (dismisses && before.is_joint(), "A client that stays is no longer suspended by an operator that leaves."),
            (
                after.is_joint() && before.is_joint() && after.votes_needed() < before.votes_needed(),
                "Proposals will need fewer votes than now.",
            ),
            (
                dismisses && after.registry().is_none() && before.governance.is_some(),
                "The change does not name the clients that stay, so those that were registered by whoever leaves go on \
                 working. Have it proposed again.",
            ),
            (
                before.votes_needed() == 1
                    && after.votes_needed() > 1
                    && after.is_joint()
                    && after.registry().is_none(),
                "The change does not name the clients that stay, although one operator could register them alone.",
            ),
            (
                dismisses && !after.grants().is_empty(),
                "Whoever leaves must not hold the keys of a client that stays, as the host of a gateway does.",
            ),
            (
                (dismisses || adopts) && self.before.service.as_ref().is_some_and(is_etcd),
                "etcd's users, passwords and alarms stay, whoever has set or knows them. `synod auth reset-root` and \
                 `synod alarm disarm` take them back after the switch.",
            ),
            (
                after.renewed_since(before) != after.awaited_since(before),
                "Nothing proves that the replicas hold the new keys of their clients, and a replica that lacks them \
                 cannot start. Have the change proposed again.",
            ),
            (
                begins_retention && !after.grants().iter().any(|grant| grant.rights.logins),
                "No gateway will be allowed to check logins, except with the right to change users. If etcd's \
                 authentication is enabled, propose the change with --logins NAME for each gateway.",
            ),
            (
                retentions.is_some_and(|(old, new)| new.seconds < old.seconds),
                "THE RETENTION GETS SHORTER. Older changes are gone at once, and can no longer be undone.",
            ),
            (
                after.retention().is_some()
                    && after.edition().is_some()
                    && (begins_retention || before.edition().is_none()),
                "The replicas will compact the store when history expires. No program can then read a revision that \
                 is older than the retention.",
            ),
            (
                before.edition() < after.edition(),
                "No later change can take this edition back. Upgrade all replicas, gateways and clients first, \
                 because a program that does not know the edition cannot follow the cluster.",
            ),
            (
                retentions.is_some_and(|(old, new)| old.budget == new.budget)
                    && self.before.service != self.after.service,
                "The clients' budgets stay as they are, whatever the quota is. --live-budget changes the usual one.",
            ),
        ];
        warnings.into_iter().filter(|(applies, _)| *applies).map(|(_, sentence)| sentence.to_owned())
    }

    fn warnings(&self) -> Vec<String> {
        let before = &self.before.descriptor;
        let after = &self.after.descriptor;
        let mut warnings: Vec<_> = self.unsigned.warnings().chain(review::warnings(after)).collect();
        warnings.extend(self.warnings_about_governance());
        if after.faults < before.faults {
            warnings.push("The cluster will tolerate fewer faults than now.".to_owned());
        }
        let is_moved = |new: &&ReplicaEntry| {
            before.replicas.iter().any(|old| old.voting_key == new.voting_key && old.address != new.address)
        };
        for entry in after.replicas.iter().filter(is_moved) {
            let name = label(&after.operators[usize::from(entry.operator)].name);
            let address = label(&entry.address);
            warnings
                .push(format!("A replica of {name} will be down unless it is at {address}. Confirm that with {name}."));
        }
        if after.replicas.iter().filter(is_moved).count() > usize::from(after.faults) {
            let sentence = "More than f replicas move. A replica consents only if it can listen at its new address, \
                            so move replicas to other machines in several changes.";
            warnings.push(sentence.to_owned());
        }
        let stays = |old: &&ReplicaEntry| after.replicas.iter().any(|new| new.address == old.address);
        if before.replicas.iter().filter(stays).count() <= usize::from(before.faults) {
            let sentence = "Few addresses or none stay. Clients and gateways that do not run during the switch may \
                            need a copy of the new descriptor.toml.";
            warnings.push(sentence.to_owned());
        }
        let quota = |draft: &Draft| Some(StoreName::parse(draft.service.as_ref())?.quota()?.bytes());
        if quota(self.after).is_some_and(|after| quota(&self.before).is_none_or(|before| after < before)) {
            warnings.push("If the store is larger than the new quota, it refuses writes until it shrinks.".to_owned());
        }
        if after.dev {
            let keys = after.keys();
            let left = self.cluster.dev_keys().iter().filter(|key| keys.contains_key(*key)).count();
            warnings.push(format!("It stays a development cluster: {left} keys of `genesis dev` remain in use."));
        }
        warnings
    }
}

impl Plan<'_> {
    /// Prints what changes and who has to approve it, as a part of a larger plan, and keeps the warnings for the JSON.
    pub(crate) fn show_outline(&self) -> Result<(), Failure> {
        for warning in self.warnings() {
            note_warning(warning);
        }
        say(fmt::from_fn(|f| {
            self.write_differences(f)?;
            self.write_decision(f)
        }))
    }

    fn write_differences(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let after = &self.after.descriptor;
        writeln!(f, "Plan for epoch {} of the cluster\n  {}", after.epoch, spelled(&self.succession.cluster))?;
        let differences = self.differences();
        if !differences.is_empty() {
            writeln!(f, "Members (- leaves, + comes, ~ changes):\n  {}", differences.join("\n  "))?;
        }
        if after.registry().is_some() {
            let besides = if after.is_joint() { "" } else { ", besides the administrators" };
            let grants = review::grants(after);
            write!(f, "Only these clients keep rights{besides}. All others are revoked:\n{grants}")?;
        }
        writeln!(f, "{:22} {:22} after", "Terms:", "before")?;
        let main = review::main_terms(&self.before).into_iter().zip(review::main_terms(self.after));
        let other = review::other_terms(&self.before).into_iter().zip(review::other_terms(self.after));
        for ((name, old), (_, new)) in main.chain(other.filter(|(old, new)| old != new)) {
            let mark = if old == new { ' ' } else { '~' };
            writeln!(f, "{mark} {name:20} {old:22} {new}")?;
        }
        writeln!(f, "{}", review::governance(after))
    }

    fn write_decision(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let before = &self.before.descriptor;
        let after = &self.after.descriptor;
        f.write_str(&review::paragraph(&self.warnings()))?;
        if before.dev && !after.dev {
            writeln!(f, "No key of `genesis dev` remains, so it will be a development cluster no longer.")?;
        }
        let names: Vec<_> = before.operators.iter().map(|operator| label(&operator.name)).collect();
        writeln!(f, "It needs the approval of {} of these operators: {}.", before.threshold(), names.join(", "))
    }
}

impl fmt::Display for Plan<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let before = &self.before.descriptor;
        let after = &self.after.descriptor;
        self.write_differences(f)?;
        let has_other_costs = before.retention() != after.retention() || before.edition() != after.edition();
        if has_other_costs || self.before.service != self.after.service {
            f.write_str(&capacity::describe(self.after))?;
        }
        self.write_decision(f)?;
        let Succession { proposed_ms, expires_ms, last_seq, .. } = self.succession;
        let proposed = date(proposed_ms);
        let expires = date(expires_ms);
        writeln!(f, "It was proposed at {proposed}, and expires at {expires} or after batch {}.", last_seq.get())?;
        writeln!(f, "Digest of the change:\n  {}", spelled(&self.after.digest()))
    }
}

/// The replica with the same keys among other members, and its position there.
fn counterpart<'a>(members: &'a Members, member: &Member) -> Option<(usize, &'a Member)> {
    let keys = |member: &Member| (member.entry.voting_key, member.entry.transport_key);
    members.replicas.iter().enumerate().find(|(_, other)| keys(other) == keys(member))
}
