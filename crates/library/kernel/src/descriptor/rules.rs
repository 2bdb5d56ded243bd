//! What descriptors of format 4 add: joint governance, and the clients with which an epoch begins.
//!
//! The format itself is a term, too. A switch to such a descriptor needs the consent of every replica whose keys change
//! in any way, and nothing that a single administrator has put into the registry can prevent it.

use super::{ClientEntry, Descriptor, DescriptorError, Edition, MAX_ENTRIES, MAX_TEXT_BYTES, Retention, Rights};
use super::{read_key, read_text, write_key, write_text};
use crate::ed25519::PublicKey;
use crate::{ClientId, Decode, Encode, Malformed, Reader, Writer, wire};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

/// The rules of governance, which a descriptor has from format 4 on.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Rules {
    /// Whether the operators govern jointly. Each operator then has one administrator, which has the operator's name
    /// and position. An administrator decides nothing alone: it votes, and g+1 votes decide.
    pub is_joint: bool,
    /// The clients with which the epoch begins; `None` if the registered clients stay as they are.
    pub registry: Option<Registry>,
    /// The retention; `None` before format 5. It needs joint governance, and no successor can drop it.
    pub retention: Option<Retention>,
    /// The edition; `None` before format 6.
    pub edition: Option<Edition>,
}

/// The clients that have rights to data when an epoch begins, besides administrators that decide alone.
///
/// A first descriptor registers these clients. A successor keeps those of them that are registered at the switch, gives
/// them these rights, and revokes all others.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Registry {
    /// The clients.
    pub grants: Vec<Grant>,
}

/// A client and its rights, which never include the right to administer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Grant {
    /// The client.
    pub client: ClientEntry,
    /// What it may do.
    pub rights: Rights,
}

/// What the rules begin with. An edition is followed by one of the other variants.
enum Deciders {
    Individual,
    Joint,
    JointWith(Retention),
    Edition(Edition),
}

impl Encode for Rules {
    fn encode(&self, writer: &mut Writer) {
        if let Some(edition) = self.edition {
            Deciders::Edition(edition).encode(writer);
        }
        let plain = if self.is_joint { Deciders::Joint } else { Deciders::Individual };
        self.retention.map_or(plain, Deciders::JointWith).encode(writer);
        self.registry.encode(writer);
    }
}

impl Decode for Rules {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let (edition, deciders) = match Deciders::decode(reader)? {
            Deciders::Edition(edition) => (Some(edition), Deciders::decode(reader)?),
            deciders @ (Deciders::Individual | Deciders::Joint | Deciders::JointWith(_)) => (None, deciders),
        };
        let (is_joint, retention) = match deciders {
            Deciders::Individual => (false, None),
            Deciders::Joint => (true, None),
            Deciders::JointWith(retention) => (true, Some(retention)),
            Deciders::Edition(_) => return Err(Malformed::Inconsistent("a descriptor has two editions")),
        };
        Ok(Self { is_joint, registry: Decode::decode(reader)?, retention, edition })
    }
}

wire!(enum Deciders("kind of governance") {
    0 => Individual,
    1 => Joint,
    2 => JointWith(retention),
    3 => Edition(edition),
});
wire!(struct Registry { grants: list("clients of a registry", MAX_ENTRIES) });
wire!(struct Grant { client, rights });
wire!(
    struct ClientEntry {
        name: with(write_text, read_text),
        key: with(write_key, read_key),
        transport_key: with(write_key, read_key),
    }
);

impl Rules {
    pub(super) fn check(&self, descriptor: &Descriptor, administrators: &[ClientId]) -> Result<(), DescriptorError> {
        let names: BTreeMap<_, _> = descriptor.clients.iter().map(|it| (ClientId::new(it.key), &it.name)).collect();
        let voters = administrators.iter().map(|client| names.get(client).copied());
        let has_voters = voters.eq(descriptor.operators.iter().map(|operator| Some(&operator.name)));
        let has_clocks = descriptor.replica_clients().len() == descriptor.replicas.len();
        let grants = descriptor.grants();
        let rights = || grants.iter().map(|grant| &grant.rights);
        let rules = [
            (!self.is_joint || has_voters, "joint governance needs exactly one administrator for each operator"),
            (!self.is_joint || has_clocks, "joint governance needs a client for each replica"),
            (grants.len() <= MAX_ENTRIES, "the registry has too many clients"),
            (
                rights().all(Rights::are_within_limits),
                "a client has at most 32 prefixes of 256 bytes, and the name of its account 1 to 64 bytes",
            ),
            (rights().all(|rights| !rights.administer), "a client of the registry cannot administer"),
            (
                self.is_joint || !rights().any(Rights::need_joint_governance),
                "the rights to users and to snapshots need joint governance",
            ),
            (self.is_joint || self.retention.is_none(), "a retention needs joint governance"),
            (self.retention.is_none_or(Retention::is_within_limits), "a retention lasts from a second to ten years"),
            (
                self.retention.is_some() || !rights().any(Rights::need_retention),
                "budgets and the right to logins need a retention",
            ),
            (
                self.edition >= Some(Edition::E2028) || rights().all(|rights| rights.account.is_none()),
                "shared accounts need the edition 2028",
            ),
            (have_one_budget_for_each_account(grants), "the clients of one account need the same budgets"),
            (are_apart(descriptor), "each client of the registry needs a name and two valid keys of its own"),
        ];
        rules.iter().find(|(holds, _)| !holds).map_or(Ok(()), |(_, why)| Err(DescriptorError::Parameter(why)))
    }
}

fn have_one_budget_for_each_account(grants: &[Grant]) -> bool {
    let mut budgets = BTreeMap::new();
    for Grant { rights, .. } in grants {
        if let Some(account) = &rights.account
            && *budgets.entry(account).or_insert(rights.budget) != rights.budget
        {
            return false;
        }
    }
    true
}

/// Whether no client of the registry shares a name or a key with anybody, except with its own entry in the descriptor.
fn are_apart(descriptor: &Descriptor) -> bool {
    let mut keys: BTreeSet<[u8; 32]> = descriptor.keys().into_keys().collect();
    let mut names: BTreeSet<&str> = descriptor.clients.iter().map(|client| client.name.as_str()).collect();
    let mut listed: BTreeMap<_, _> = descriptor.clients.iter().map(|client| (client.key, client)).collect();
    for Grant { client, .. } in descriptor.grants() {
        let has_valid_name = (1..=MAX_TEXT_BYTES).contains(&client.name.len()) && !client.name.starts_with("replica-");
        if !has_valid_name {
            return false;
        }
        // An entry of the descriptor is taken out, so that a second grant for the same client fails.
        if listed.remove(&client.key) == Some(client) {
            continue;
        }
        for key in [client.key, client.transport_key] {
            if PublicKey::parse(key).is_err() || !keys.insert(key) {
                return false;
            }
        }
        if !names.insert(&client.name) {
            return false;
        }
    }
    true
}

impl Descriptor {
    /// The rules of governance; `None` before format 4.
    pub fn rules(&self) -> Option<&Rules> {
        self.governance.as_ref()?.rules.as_ref()
    }

    /// Whether the operators govern jointly.
    pub fn is_joint(&self) -> bool {
        self.rules().is_some_and(|rules| rules.is_joint)
    }

    /// The retention; `None` before format 5.
    pub fn retention(&self) -> Option<Retention> {
        self.rules()?.retention
    }

    /// The edition; `None` before format 6.
    pub fn edition(&self) -> Option<Edition> {
        self.rules()?.edition
    }

    /// The number of the descriptor's format.
    pub fn format(&self) -> u32 {
        let Some(governance) = &self.governance else { return 1 };
        match &governance.rules {
            None if governance.origin.is_none() => 2,
            None => 3,
            Some(rules) if rules.edition.is_some() => 6,
            Some(rules) if rules.retention.is_some() => 5,
            Some(_) => 4,
        }
    }

    /// The clients with which the epoch begins, if the descriptor names them.
    pub fn registry(&self) -> Option<&Registry> {
        self.rules()?.registry.as_ref()
    }

    /// The clients in the descriptor's registry; empty if there is none.
    pub fn grants(&self) -> &[Grant] {
        self.registry().map_or(&[], |registry| &registry.grants)
    }

    /// The clients that the descriptor names as administrators.
    pub fn administrators(&self) -> &[ClientId] {
        self.governance.as_ref().map_or(&[], |governance| &governance.administrators)
    }

    /// g+1: how many operators have to vote for a proposal under joint governance.
    pub fn votes_needed(&self) -> usize {
        self.governance.as_ref().map_or(0, |governance| usize::from(governance.faulty_operators)) + 1
    }

    /// Whether an operator or an administrator of `before` has no such place in this descriptor.
    pub fn dismisses_somebody_of(&self, before: &Self) -> bool {
        before.operators.iter().any(|old| self.operators.iter().all(|new| new.name != old.name))
            || before.administrators().iter().any(|old| !self.administrators().contains(old))
    }
}

#[cfg(test)]
mod tests;
