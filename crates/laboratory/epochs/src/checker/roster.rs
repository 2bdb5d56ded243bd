//! What each client has to be allowed: its rights, its suspension, and what a switch makes of both.

use super::{Verdict, ensure};
use crate::plan::{HEIR, PARTIES, Plan, Shape, number, operator_name};
use std::collections::{BTreeMap, BTreeSet};
use synod_governance::{Action, Rights, SystemAnswer};
use synod_kernel::ClientId;

/// What a client may do with data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Standing {
    Unknown,
    Revoked,
    Nothing,
    Reader,
    Writer,
}

/// The clients after the last request.
pub(crate) struct Roster {
    /// What each client may do with data, regardless of suspensions.
    standings: [Standing; PARTIES],
    /// The clients that an administrator has made administrators.
    deputies: BTreeSet<usize>,
    /// The clients that were registered with a transport key that is not theirs.
    disguised: BTreeSet<usize>,
    /// For each suspended client, the operators that have suspended it.
    suspended: BTreeMap<usize, BTreeSet<usize>>,
    /// The operators that have used their suspension.
    spent: BTreeSet<usize>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

impl Standing {
    /// Whether replicas take the requests of such a client.
    pub(crate) fn is_served(self) -> bool {
        !matches!(self, Self::Unknown | Self::Revoked)
    }

    pub(crate) fn may_read(self) -> bool {
        matches!(self, Self::Reader | Self::Writer)
    }

    fn of(rights: &Rights) -> Self {
        let is_all = |prefixes: &[bytes::Bytes]| prefixes.iter().any(|prefix| prefix.is_empty());
        match (is_all(&rights.read), is_all(&rights.write)) {
            (true, true) => Self::Writer,
            (true, false) => Self::Reader,
            (false, _) => Self::Nothing,
        }
    }
}

impl Roster {
    pub(super) fn new(plan: &Plan) -> Self {
        let government = &plan.shapes[0].government;
        let mut standings =
            std::array::from_fn(|client| match government.registry.as_ref().and_then(|it| it.get(&client)) {
                Some(rights) => Standing::of(rights),
                None if plan.lists(0, client) && government.is_joint() => Standing::Nothing,
                None if plan.lists(0, client) || plan.is_inherited(client) => Standing::Writer,
                None => Standing::Unknown,
            });
        for (client, rights) in plan.past.iter().flat_map(|past| &past.grants) {
            standings[*client] = rights.as_ref().map_or(Standing::Revoked, Standing::of);
        }
        let (deputies, disguised, suspended, spent, events) = Default::default();
        Self { standings, deputies, disguised, suspended, spent, events }
    }

    pub(crate) fn standing(&self, client: usize) -> Standing {
        if self.is_suspended(client) { Standing::Nothing } else { self.standings[client] }
    }

    pub(crate) fn is_unknown(&self, client: usize) -> bool {
        self.standings[client] == Standing::Unknown
    }

    pub(crate) fn is_suspended(&self, client: usize) -> bool {
        self.suspended.contains_key(&client)
    }

    pub(crate) fn has_suspended(&self, operator: usize) -> bool {
        self.spent.contains(&operator)
    }

    /// Whether a client may change other clients without anybody's vote.
    pub(super) fn decides_alone(&self, Shape { government, .. }: &Shape, client: usize) -> bool {
        !government.is_joint() && (government.administrators.contains(&client) || self.deputies.contains(&client))
    }

    /// Whether an action can be carried out now, if it is decided. None if that depends on keys that are not modelled.
    pub(super) fn allows(&self, shape: &Shape, action: &Action) -> Option<bool> {
        let is_joint = shape.government.is_joint();
        match action {
            Action::Register { rights, .. } | Action::Grant { rights, .. } if is_joint && rights.administer => {
                Some(false)
            }
            Action::Register { keys, .. } => {
                let client = number(ClientId::new(keys[0].key))?;
                let is_new = self.standings[client] == Standing::Unknown;
                // The key of the heir is reserved while a change that names it is announced.
                if is_new && client == HEIR { None } else { Some(is_new) }
            }
            Action::Grant { client, .. } if is_joint && number(*client).is_some() => {
                Some(self.standings[number(*client)?].is_served())
            }
            Action::Grant { client, .. } | Action::Revoke { client } => self.is_changeable(shape, *client),
            Action::Resume { client } => Some(number(*client).is_some_and(|it| self.is_suspended(it))),
            Action::Renew { operator } => Some(self.spent.iter().any(|it| operator_name(*it) == *operator)),
            Action::Execute { .. } => Some(true),
            Action::Budget { client, .. } => {
                let has_terms = shape.government.edition.is_some() && shape.government.retention.is_some();
                Some(has_terms && self.standings[number(*client)?].is_served())
            }
        }
    }

    /// Whether a client is served, and neither an administrator of the descriptor nor the client of a replica.
    fn is_changeable(&self, shape: &Shape, client: ClientId) -> Option<bool> {
        if shape.members.iter().any(|member| member.clock() == client) {
            return Some(false);
        }
        number(client).map(|it| self.standings[it].is_served() && !shape.government.administrators.contains(&it))
    }

    pub(super) fn carry_out(&mut self, plan: &Plan, action: &Action) {
        match action {
            Action::Register { keys, rights, .. } => {
                let [client, other] = [0, 1].map(|it| number(ClientId::new(keys[it].key)));
                // A key that serves as somebody's transport key is lost as a signing key.
                if let Some(other) = other {
                    self.standings[other] = Standing::Revoked;
                }
                self.disguised.extend(client.filter(|it| plan.entry(*it).transport_key != keys[1].key));
                self.set(client, Some(rights));
                if client.is_none_or(|it| it == HEIR) {
                    self.events.push("keys of newcomers registered by the faulty operator");
                }
            }
            Action::Grant { client, rights } => self.set(number(*client), Some(rights)),
            Action::Revoke { client } => self.set(number(*client), None),
            Action::Resume { client } => {
                self.suspended.retain(|it, _| Some(*it) != number(*client));
                self.events.push("suspensions lifted by vote");
            }
            Action::Renew { operator } => {
                self.spent.retain(|it| operator_name(*it) != *operator);
                self.events.push("suspensions renewed");
            }
            Action::Execute { .. } | Action::Budget { .. } => {}
        }
    }

    /// Gives a client rights, or revokes it.
    fn set(&mut self, client: Option<usize>, rights: Option<&Rights>) {
        let Some(client) = client else { return };
        self.standings[client] = rights.map_or(Standing::Revoked, Standing::of);
        self.deputies.remove(&client);
        self.deputies.extend(rights.is_some_and(|it| it.administer).then_some(client));
        self.suspended.retain(|it, _| self.standings[*it].is_served());
    }

    /// Under joint governance, an operator has asked to suspend a client.
    pub(super) fn suspend(
        &mut self,
        shape: &Shape,
        operator: usize,
        client: ClientId,
        answer: &SystemAnswer,
    ) -> Verdict {
        let target = if self.is_changeable(shape, client) == Some(true) { number(client) } else { None };
        let is_repeated = target.and_then(|it| self.suspended.get(&it)).is_some_and(|by| by.contains(&operator));
        let is_due = target.is_some() && (is_repeated || !self.has_suspended(operator));
        ensure!(
            is_due == (*answer == SystemAnswer::Done),
            Suspensions,
            "operator {operator} suspends client {:?} with {answer:?}, and {:?} have used their suspension",
            number(client),
            self.spent
        );
        let Some(target) = target else {
            self.events.push("suspensions denied for their target");
            return Ok(());
        };
        if is_repeated {
            return Ok(());
        }
        self.events.push(if is_due { "suspensions" } else { "further suspensions denied" });
        if is_due {
            self.spent.insert(operator);
            self.suspended.entry(target).or_default().insert(operator);
        }
        Ok(())
    }

    /// The epoch `next` begins.
    pub(super) fn switch(&mut self, plan: &Plan, next: usize) {
        let government = &plan.shapes[next].government;
        for client in 0..PARTIES {
            let before = self.standings[client];
            let after = self.standing_in(plan, next, client);
            self.events.extend(match (before.is_served(), after.is_served()) {
                (true, false) if !plan.lists(next - 1, client) => {
                    Some("registered clients that a registry has left out")
                }
                (false, true) if before == Standing::Revoked => Some("operators admitted although their key was burnt"),
                _ => None,
            });
            self.standings[client] = after;
        }
        self.deputies.retain(|it| government.registry.is_none() && self.standings[*it].is_served());
        let stays = |operator: &usize| government.is_joint() && government.operators.contains(operator);
        self.spent.retain(stays);
        self.suspended.retain(|client, operators| {
            let is_shared = operators.len() > 1 && !operators.iter().all(stays);
            operators.retain(stays);
            let lasts = !operators.is_empty() && self.standings[*client].is_served();
            self.events.push(if lasts { "suspensions across a switch" } else { "suspensions ended by a switch" });
            self.events.extend((lasts && is_shared).then_some("suspensions that outlast one of their operators"));
            lasts
        });
    }

    /// What a client may do when the epoch `next` begins.
    fn standing_in(&self, plan: &Plan, next: usize, client: usize) -> Standing {
        let government = &plan.shapes[next].government;
        let before = self.standings[client];
        let kept = match &government.registry {
            _ if !before.is_served() => None,
            Some(_) if self.disguised.contains(&client) => None,
            Some(registry) if plan.sets_rights(next) => registry.get(&client).map(Standing::of),
            Some(registry) => registry.contains_key(&client).then_some(before),
            None if plan.lists(next - 1, client) && !plan.lists(next, client) => None,
            None => Some(before),
        };
        match government.administrators.contains(&client) {
            true if government.is_joint() => kept.unwrap_or(Standing::Nothing),
            true if before != Standing::Revoked => Standing::Writer,
            _ if !before.is_served() => before,
            _ => kept.unwrap_or(if plan.lists(next, client) { Standing::Nothing } else { Standing::Revoked }),
        }
    }
}
