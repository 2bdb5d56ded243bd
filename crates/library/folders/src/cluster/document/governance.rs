//! The table `governance`, which descriptors have from format 2 on.

use super::{digest, key};
use crate::FileProblem;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use synod_kernel::descriptor::{
    Budget, ClientEntry, Edition, Governance, Grant, Origin, Registry, Retention, Rights, Rules, Succession,
    UnknownEdition,
};
use synod_kernel::{ClientId, Seq};

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub(super) struct GovernanceTable {
    faulty_operators: u16,
    threshold: u16,
    administrators: Vec<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    succession: Option<SuccessionTable>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    origin: Option<OriginTable>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    rules: Option<RulesTable>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct OriginTable {
    seq: u64,
    state: String,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct SuccessionTable {
    cluster: String,
    predecessor: String,
    proposed_ms: u64,
    expires_ms: u64,
    last_seq: u64,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct RulesTable {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    edition: Option<u16>,
    joint: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    retention: Option<RetentionTable>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    registry: Option<Vec<GrantTable>>,
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct RetentionTable {
    seconds: u64,
    budget: BudgetTable,
}

#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct BudgetTable {
    live_bytes: u64,
    history_bytes: u64,
}

impl BudgetTable {
    fn of(Budget { live_bytes, history_bytes }: Budget) -> Self {
        Self { live_bytes, history_bytes }
    }

    fn read(self) -> Budget {
        Budget { live_bytes: self.live_bytes, history_bytes: self.history_bytes }
    }
}

#[derive(Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
struct GrantTable {
    name: String,
    key: String,
    transport_key: String,
    rights: RightsTable,
}

/// The rights of a client in a descriptor or on a card. They never include the right to administer.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields)]
pub struct RightsTable {
    read: Vec<Prefix>,
    write: Vec<Prefix>,
    users: bool,
    snapshots: bool,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    logins: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    budget: Option<BudgetTable>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    account: Option<String>,
}

/// A string, or a list of numbers if the bytes are no UTF-8.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(untagged)]
enum Prefix {
    Text(String),
    Bytes(Vec<u8>),
}

impl From<&Rights> for RightsTable {
    fn from(Rights { read, write, administer: _, users, snapshots, logins, budget, account }: &Rights) -> Self {
        let prefix = |it: &Bytes| str::from_utf8(it).map_or(Prefix::Bytes(it.to_vec()), |it| Prefix::Text(it.into()));
        let [read, write] = [read, write].map(|prefixes| prefixes.iter().map(prefix).collect());
        let budget = budget.map(BudgetTable::of);
        Self { read, write, users: *users, snapshots: *snapshots, logins: *logins, budget, account: account.clone() }
    }
}

impl From<RightsTable> for Rights {
    fn from(RightsTable { read, write, users, snapshots, logins, budget, account }: RightsTable) -> Self {
        let bytes = |prefix| match prefix {
            Prefix::Text(text) => Bytes::from(text),
            Prefix::Bytes(bytes) => Bytes::from(bytes),
        };
        let [read, write] = [read, write].map(|prefixes| prefixes.into_iter().map(bytes).collect());
        Self {
            read,
            write,
            administer: false,
            users,
            snapshots,
            logins,
            budget: budget.map(BudgetTable::read),
            account,
        }
    }
}

impl RulesTable {
    fn of(Rules { is_joint, registry, retention, edition }: Rules) -> Self {
        let grant = |Grant { client: ClientEntry { name, key, transport_key }, rights }| GrantTable {
            name,
            key: hex::encode(key),
            transport_key: hex::encode(transport_key),
            rights: RightsTable::from(&rights),
        };
        let retention = retention.map(|it| RetentionTable { seconds: it.seconds, budget: BudgetTable::of(it.budget) });
        Self {
            edition: edition.map(Edition::year),
            joint: is_joint,
            retention,
            registry: registry.map(|registry| registry.grants.into_iter().map(grant).collect()),
        }
    }

    fn read(self) -> Result<Rules, FileProblem> {
        let grant = |GrantTable { name, key: digits, transport_key, rights }| {
            let transport_key = key(&transport_key, || format!("transport_key of client {name}"))?;
            let key = key(&digits, || format!("key of client {name}"))?;
            Ok(Grant { client: ClientEntry { name, key, transport_key }, rights: rights.into() })
        };
        let grants = self.registry.map(|grants| grants.into_iter().map(grant).collect::<Result<_, FileProblem>>());
        let retention = self.retention.map(|it| Retention { seconds: it.seconds, budget: it.budget.read() });
        let unknown = |year| FileProblem::Value { place: format!("edition = {year}"), why: UnknownEdition::WHY };
        let edition = self.edition.map(|year| Edition::of_year(year).map_err(|_| unknown(year))).transpose()?;
        let registry = grants.transpose()?.map(|grants| Registry { grants });
        Ok(Rules { is_joint: self.joint, retention, registry, edition })
    }
}

impl GovernanceTable {
    pub(super) fn format(&self) -> u32 {
        match (&self.rules, &self.origin) {
            (Some(rules), _) if rules.edition.is_some() => 6,
            (Some(rules), _) => 4 + u32::from(rules.retention.is_some()),
            (None, Some(_)) => 3,
            (None, None) => 2,
        }
    }

    pub(super) fn of(governance: Governance) -> Self {
        let Governance { faulty_operators, threshold, administrators, succession, origin, rules } = governance;
        let origin = origin.map(|it| OriginTable { seq: it.seq.get(), state: hex::encode(it.state.0) });
        let succession = succession.map(|it| SuccessionTable {
            cluster: hex::encode(it.cluster.0),
            predecessor: hex::encode(it.predecessor.0),
            proposed_ms: it.proposed_ms,
            expires_ms: it.expires_ms,
            last_seq: it.last_seq.get(),
        });
        let administrators = administrators.iter().map(|client| hex::encode(client.as_bytes())).collect();
        Self { faulty_operators, threshold, administrators, succession, origin, rules: rules.map(RulesTable::of) }
    }

    pub(super) fn read(self) -> Result<Governance, FileProblem> {
        let Self { faulty_operators, threshold, administrators, succession, origin, rules } = self;
        let rules = rules.map(RulesTable::read).transpose()?;
        let origin = origin.map(|it| digest(&it.state, "state").map(|state| Origin { seq: Seq::new(it.seq), state }));
        let administrator = |digits: &String| key(digits, || "administrators".to_owned()).map(ClientId::new);
        let administrators = administrators.iter().map(administrator).collect::<Result<_, _>>()?;
        let succession = match succession {
            None => None,
            Some(SuccessionTable { cluster, predecessor, proposed_ms, expires_ms, last_seq }) => {
                let cluster = digest(&cluster, "cluster")?;
                let predecessor = digest(&predecessor, "predecessor")?;
                Some(Succession { cluster, predecessor, proposed_ms, expires_ms, last_seq: Seq::new(last_seq) })
            }
        };
        Ok(Governance { faulty_operators, threshold, administrators, succession, origin: origin.transpose()?, rules })
    }
}
