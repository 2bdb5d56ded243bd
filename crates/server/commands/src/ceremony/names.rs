//! The names of clients, wherever a vote, the agenda or the audit log has only a key.
//!
//! A name can be given again once its client is revoked. So no two clients get the same label.

use super::retention::has_name;
use super::review;
use super::text::{fingerprint, label, misuse, shown};
use crate::failure::{Cause, Failure};
use std::collections::BTreeMap;
use synod_governance::audit::OPERATORS;
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::ClientId;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::ClientEntry;

/// What is known of the clients that a cluster has or had.
#[derive(Debug, Default)]
pub(crate) struct Names {
    /// The clients that are served or have something charged to them.
    entries: BTreeMap<ClientId, ClientEntry>,
    /// Every name that the descriptors or the registry have for a key. A revoked client may be known only here.
    recalled: BTreeMap<ClientId, String>,
}

impl Names {
    /// The names in the descriptors, and those that the registry remembers. `read` answers a question without having
    /// it ordered. Replicas do not tell the registry's names to every client.
    pub(crate) async fn recall(chain: &Chain, read: impl AsyncFn(SystemOperation) -> Option<SystemAnswer>) -> Self {
        let mut names = Self::default();
        for descriptor in chain.clusters().iter().map(|cluster| cluster.contents()) {
            let listed = descriptor.clients.iter().chain(descriptor.grants().iter().map(|grant| &grant.client));
            names.recalled.extend(listed.map(|entry| (ClientId::new(entry.key), entry.name.clone())));
        }
        names.add(chain.current().contents().clients.iter().cloned());
        let mut after = String::new();
        while let Some(SystemAnswer::Names(page)) = read(SystemOperation::Names { after: after.clone() }).await
            && let Some(last) = page.last().filter(|last| last.name > after)
        {
            after = last.name.clone();
            names.recalled.extend(page.into_iter().map(|named| (named.client, named.name)));
        }
        names
    }

    /// Adds clients that are served or have something charged to them. An entry without a name adds nothing.
    pub(crate) fn add(&mut self, entries: impl IntoIterator<Item = ClientEntry>) {
        let named = entries.into_iter().filter(|entry| !entry.name.is_empty());
        self.entries.extend(named.map(|entry| (ClientId::new(entry.key), entry)));
    }

    /// The name of a client, if it is known.
    pub(crate) fn name(&self, client: ClientId) -> Option<&str> {
        self.entries.get(&client).map(|entry| &entry.name).or(self.recalled.get(&client)).map(String::as_str)
    }

    /// The client with this name, this fingerprint or this key.
    ///
    /// A client that has only deleted keys has nothing charged to it, because their writers have paid for that. So it
    /// may be known only by a name that is recalled, or by its key in the audit log.
    pub(crate) fn find(&self, name: &str) -> Result<ClientId, Failure> {
        if name == "(operators)" {
            return Ok(OPERATORS);
        }
        let mut found: Vec<&ClientId> =
            self.entries.iter().filter(|(_, entry)| has_name(entry, name)).map(|(id, _)| id).collect();
        if found.is_empty() {
            // A label has the beginning of the key if the name is not enough.
            let is_meant = |id: &ClientId, recalled: &str| recalled == name || id.to_string() == name;
            found.extend(self.recalled.iter().filter(|(id, recalled)| is_meant(id, recalled)).map(|(id, _)| id));
        }
        match found[..] {
            [id] => Ok(*id),
            [] => synod_folders::parse_hex(name).map(ClientId::new).ok_or_else(|| {
                let why = format_args!(
                    "there is no client {}; give the name of a client from `synod audit status` and not that of a \
                     shared account, or a `client_key` from `synod audit log --json`",
                    shown(name)
                );
                Failure::new(Cause::Failed, why)
            }),
            _ => Err(misuse(format_args!(
                "several clients are or were called {name}; give the fingerprint from `synod audit status`, or the \
                 `client_key` from `synod audit log --json`"
            ))),
        }
    }

    /// A client for a table. No name of a client is shown with parentheses.
    pub(crate) fn label(&self, client: ClientId) -> String {
        let Some(name) = self.name(client) else {
            return if client == OPERATORS { "(operators)".to_owned() } else { format!("(key {client})") };
        };
        let has_namesake = self.entries.iter().any(|(other, entry)| *other != client && entry.name == name);
        let has_former_namesake = || self.recalled.iter().any(|(other, it)| *other != client && it == name);
        match self.entries.get(&client) {
            Some(entry) if has_namesake => {
                format!("{}({})", label(name), fingerprint(&[entry.key, entry.transport_key]))
            }
            None if has_namesake || has_former_namesake() => format!("{}(key {client})", label(name)),
            Some(_) | None => label(name),
        }
    }

    /// A client for a proposal, so that no other client can be taken for it: with its fingerprint, or else its key.
    pub(crate) fn identify(&self, client: ClientId) -> String {
        let key = hex::encode(client.as_bytes());
        match (self.entries.get(&client), self.name(client)) {
            (Some(entry), _) => review::entry(entry),
            (None, Some(name)) => format!("{}, with the key {key}", label(name)),
            (None, None) if client == OPERATORS => self.label(client),
            (None, None) => format!("with the key {key}"),
        }
    }
}

#[cfg(test)]
mod tests;
