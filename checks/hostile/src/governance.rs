//! Reads and encodes the table `governance` of a development cluster of an edition.

use crate::codec::Out;
use crate::descriptor::{ClientEntry, Key};
use serde::Deserialize;

/// Who governs, and by which rules.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Governance {
    faulty_operators: u16,
    threshold: u16,
    administrators: Vec<Key>,
    rules: Rules,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Rules {
    edition: u16,
    #[serde(default)]
    joint: bool,
    retention: Option<Retention>,
    registry: Vec<Grant>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Retention {
    seconds: u64,
    budget: Budget,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct Budget {
    live_bytes: u64,
    history_bytes: u64,
}

#[derive(Debug, Deserialize)]
struct Grant {
    #[serde(flatten)]
    client: ClientEntry,
    rights: Rights,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Rights {
    read: Vec<String>,
    write: Vec<String>,
    users: bool,
    snapshots: bool,
    logins: bool,
}

impl Governance {
    /// The clients of the registry.
    pub(crate) fn clients(&self) -> impl Iterator<Item = &ClientEntry> {
        self.rules.registry.iter().map(|grant| &grant.client)
    }

    /// Appends the last option of a draft.
    pub(crate) fn encode(&self, out: Out) -> Out {
        let Rules { edition, joint, retention, registry } = &self.rules;
        let out = out.u8(1).u16(self.faulty_operators).u16(self.threshold);
        let out = out.list(&self.administrators, |out, key| out.raw(&key.0)).u8(3).u8(3).u16(*edition);
        let out = match retention {
            Some(Retention { seconds, budget }) => {
                out.u8(2).u64(*seconds).u64(budget.live_bytes).u64(budget.history_bytes)
            }
            None => out.bool(*joint),
        };
        out.u8(1).list(registry, |out, grant| grant.rights.encode(grant.client.encode(out))).u8(0)
    }
}

impl Rights {
    fn encode(&self, out: Out) -> Out {
        let prefixes = |out: Out, all: &[String]| out.list(all, |out, prefix| out.bytes(prefix.as_bytes()));
        let flags = 2 * u8::from(self.users) + 4 * u8::from(self.snapshots) + 8 * u8::from(self.logins);
        prefixes(prefixes(out, &self.read), &self.write).u8(flags)
    }
}
