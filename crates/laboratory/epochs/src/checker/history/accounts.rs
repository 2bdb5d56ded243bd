//! Which account pays for each client. A vote can move a client to another one, and its past stays with the old one.

use crate::plan::Plan;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::ClientId;

/// The moves so far. A client that has not moved has the account that the plan gives it.
#[derive(Default)]
pub(super) struct Accounts {
    current: BTreeMap<ClientId, ClientId>,
    /// Each client with each account to which it has ever moved.
    joined: BTreeSet<(ClientId, ClientId)>,
}

impl Accounts {
    /// The account that pays for what this client does now.
    pub(super) fn of(&self, plan: &Plan, client: ClientId) -> ClientId {
        self.current.get(&client).copied().unwrap_or_else(|| plan.account_of(client))
    }

    /// Whether this account pays for this client, or has ever done so.
    pub(super) fn has_paid_for(&self, plan: &Plan, account: ClientId, client: ClientId) -> bool {
        plan.account_of(client) == account || self.joined.contains(&(client, account))
    }

    /// A vote has given a client this account.
    pub(super) fn join(&mut self, client: ClientId, account: ClientId) {
        self.current.insert(client, account);
        self.joined.insert((client, account));
    }

    /// A registry has set the rights of all clients anew.
    pub(super) fn reset(&mut self) {
        self.current.clear();
    }
}
