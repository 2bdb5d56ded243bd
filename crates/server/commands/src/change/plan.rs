//! The plan of a change: every difference between a descriptor and its successor, in words.
//!
//! A plan is computed from the two descriptors alone, so whoever proposes a change cannot hide a part of it.

use crate::ceremony::members::{Member, Members};
use crate::ceremony::review;
use crate::ceremony::text::{shown, spelled};
use std::fmt;
use std::time::{Duration, SystemTime};
use synod_kernel::Protocol;
use synod_kernel::change::{Chain, Successor};
use synod_kernel::descriptor::{Cluster, Draft, ReplicaEntry, ServiceName, Succession};
use synod_stores::migration::can_migrate;
use synod_stores::store::Store;

/// How far the clock of whoever proposes may be ahead, in milliseconds.
const CLOCK_SKEW_MS: u64 = 10 * 60 * 1000;
/// The end of the year 9999, after which no date can be printed.
const PRINTABLE_MS_MAX: u64 = 253_402_300_799_000;

/// A successor that can follow the current descriptor, if operators approve it.
#[derive(Debug)]
pub(super) struct Plan<'a> {
    cluster: &'a Cluster,
    before: Draft,
    after: &'a Draft,
    succession: Succession,
}

impl<'a> Plan<'a> {
    /// Refuses a successor that is none, or that would stop the cluster.
    pub(super) fn new(chain: &'a Chain, successor: &'a Successor) -> Result<Self, String> {
        let (cluster, after) = (chain.current(), &successor.draft);
        successor.review(cluster).map_err(|why| format!("the change cannot be made: {why}"))?;
        let succession = *after.descriptor.succession().expect("a successor names its predecessor");
        let before = Draft { descriptor: cluster.contents().clone(), service: cluster.service().cloned() };
        let (from, to) = (before.service.as_ref(), after.service.as_ref());
        // Only the program of somebody's own service knows its migrations, and the replicas consent only if they can.
        let is_store = |name: &ServiceName| Store::named(name).is_some();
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
        let (current, keys) = (before.descriptor.keys(), after.descriptor.keys());
        let mut earlier = chain.clusters().iter().flat_map(|cluster| cluster.contents().keys().into_keys());
        if earlier.any(|key| keys.contains_key(&key) && !current.contains_key(&key)) {
            return Err("a key that has left the cluster cannot come back; make new keys and a new card".to_owned());
        }
        if Members::of(&after.descriptor).clients.is_empty() {
            return Err("no client would be left to apply another change; add --administrator CARD".to_owned());
        }
        Ok(Self { cluster, before, after, succession })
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

    /// Whether the successor has the same members and terms.
    pub(super) fn is_empty(&self) -> bool {
        let terms = |draft| [review::main_terms(draft), review::other_terms(draft)];
        self.differences().is_empty() && terms(&self.before) == terms(self.after)
    }

    /// The members that leave, come or change.
    pub(super) fn differences(&self) -> Vec<String> {
        let (before, after) = (Members::of(&self.before.descriptor), Members::of(&self.after.descriptor));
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
                ("operator", shown(&old.operator.name), shown(&new.operator.name)),
                ("address", shown(&old.entry.address), shown(&new.entry.address)),
                ("admin address", shown(&old.entry.admin), shown(&new.entry.admin)),
            ];
            let changed = details.into_iter().filter(|(_, old, new)| old != new);
            lines.extend(changed.map(|(what, old, new)| format!("~ replica {position}: {what} {old} becomes {new}")));
        }
        lines
    }

    fn warnings(&self) -> Vec<String> {
        let (before, after) = (&self.before.descriptor, &self.after.descriptor);
        let mut warnings = review::warnings(after);
        if after.faults < before.faults {
            warnings.push("The cluster will tolerate fewer faults than now.".to_owned());
        }
        let is_moved = |new: &&ReplicaEntry| {
            before.replicas.iter().any(|old| old.voting_key == new.voting_key && old.address != new.address)
        };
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
        let quota = |draft: &Draft| draft.service.as_ref().and_then(Store::named).map(|(_, quota)| quota.bytes());
        if quota(self.after).is_some_and(|after| quota(&self.before).is_none_or(|before| after < before)) {
            warnings.push("If the store is larger than the new quota, it refuses writes until it shrinks.".to_owned());
        }
        if after.protocol != before.protocol
            && matches!(after.protocol, Protocol::SpeculativePbft | Protocol::LinearPbft)
        {
            warnings.push("This protocol locks out all programs from before 0.6.0, for good.".to_owned());
        }
        if before.governance.is_none() {
            let sentence = "This first change locks out clients, gateways and replicas of earlier releases. \
                            Upgrade all of them before it is applied.";
            warnings.push(sentence.to_owned());
        }
        if after.dev {
            let keys = after.keys();
            let left = self.cluster.dev_keys().iter().filter(|key| keys.contains_key(*key)).count();
            warnings.push(format!("It stays a development cluster: {left} keys of `genesis dev` remain in use."));
        }
        warnings
    }
}

impl fmt::Display for Plan<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (before, after) = (&self.before.descriptor, &self.after.descriptor);
        writeln!(f, "Plan for epoch {} of the cluster\n  {}", after.epoch, spelled(&self.succession.cluster))?;
        let differences = self.differences();
        if !differences.is_empty() {
            writeln!(f, "Members (- leaves, + comes, ~ changes):\n  {}", differences.join("\n  "))?;
        }
        writeln!(f, "{:22} {:22} after", "Terms:", "before")?;
        let main = review::main_terms(&self.before).into_iter().zip(review::main_terms(self.after));
        let other = review::other_terms(&self.before).into_iter().zip(review::other_terms(self.after));
        for ((name, old), (_, new)) in main.chain(other.filter(|(old, new)| old != new)) {
            let mark = if old == new { ' ' } else { '~' };
            writeln!(f, "{mark} {name:20} {old:22} {new}")?;
        }
        f.write_str(&review::paragraph(&self.warnings()))?;
        if before.dev && !after.dev {
            writeln!(f, "No key of `genesis dev` remains, so it will be a development cluster no longer.")?;
        }
        let names: Vec<_> = before.operators.iter().map(|operator| shown(&operator.name)).collect();
        writeln!(f, "It needs the approval of {} of these operators: {}.", before.threshold(), names.join(", "))?;
        let Succession { proposed_ms, expires_ms, last_seq, .. } = self.succession;
        let (proposed, expires, last) = (date(proposed_ms), date(expires_ms), last_seq.get());
        writeln!(f, "It was proposed at {proposed}, and expires at {expires} or after batch {last}.")?;
        writeln!(f, "Digest of the change:\n  {}", spelled(&self.after.digest()))
    }
}

/// The replica with the same keys among other members, and its position there.
fn counterpart<'a>(members: &'a Members, member: &Member) -> Option<(usize, &'a Member)> {
    let keys = |member: &Member| (member.entry.voting_key, member.entry.transport_key);
    members.replicas.iter().enumerate().find(|(_, other)| keys(other) == keys(member))
}

fn date(milliseconds: u64) -> String {
    let time = SystemTime::UNIX_EPOCH + Duration::from_millis(milliseconds.min(PRINTABLE_MS_MAX));
    humantime::format_rfc3339_seconds(time).to_string()
}
