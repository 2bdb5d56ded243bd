//! Chooses the clients that outlast a departure, the adoption of joint governance, or a restore.
//!
//! A client that one administrator has registered may be that administrator's own. So it stays only if that
//! administrator is still trusted to decide alone, or if it is named.

use super::text::{fingerprint, label, misuse, parse_name};
use crate::failure::Failure;
use crate::reporting::warn;
use synod_etcd::encryption::Fingerprint;
use synod_governance::Registration;
use synod_kernel::descriptor::ClientEntry;

/// Clients that are listed one by one as left out, at most. A faulty administrator can register thousands.
const LISTED_MAX: usize = 50;

/// The names or fingerprints that were given with `--keep` and with `--remove-client`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Choice<'a> {
    pub(crate) keep: &'a [String],
    pub(crate) remove: &'a [String],
}

impl Choice<'_> {
    /// Whether one of the options names this client.
    pub(crate) fn names(self, client: &Registration) -> bool {
        self.keep.iter().chain(self.remove).any(|name| is_called(client, name))
    }

    /// Divides clients into those that stay and those that do not. `is_trusted` decides for clients that are not named.
    pub(crate) fn divide(
        self,
        mut clients: Vec<Registration>,
        is_trusted: impl Fn(&Registration) -> bool,
    ) -> Result<(Vec<Registration>, Vec<Registration>), Failure> {
        clients.retain(|client| !client.is_replica);
        clients.sort_by(|one, other| one.name.cmp(&other.name));
        for name in self.keep.iter().chain(self.remove) {
            match clients.iter().filter(|client| is_called(client, name)).count() {
                0 => return Err(misuse(format_args!("there is no client {name}"))),
                1 => {}
                _ => return Err(misuse(format_args!("several clients are called {name}; give the fingerprint"))),
            }
        }
        let is_among = |client: &Registration, names: &[String]| names.iter().any(|name| is_called(client, name));
        if let Some(client) = clients.iter().find(|it| is_among(it, self.keep) && is_among(it, self.remove)) {
            return Err(misuse(format_args!("{} is both kept and removed; leave one option out", client.name)));
        }
        Ok(clients
            .into_iter()
            .partition(|it| !is_among(it, self.remove) && (is_among(it, self.keep) || is_trusted(it))))
    }
}

/// The fingerprint of both keys of a client.
pub(crate) fn fingerprint_of(client: &Registration) -> String {
    fingerprint(&[*client.client.as_bytes(), client.transport_key])
}

/// Whether a client has this name or this fingerprint. What looks like a fingerprint is never taken for a name, or two
/// clients that are named after each other's fingerprints could not be told apart.
pub(crate) fn is_called(client: &Registration, name: &str) -> bool {
    has_name(&client.entry(), name)
}

/// Whether the entry of a client, which may be revoked, has this name or this fingerprint.
pub(crate) fn has_name(client: &ClientEntry, name: &str) -> bool {
    name == if is_fingerprint(name) { fingerprint(&[client.key, client.transport_key]) } else { client.name.clone() }
}

fn is_fingerprint(name: &str) -> bool {
    name.parse::<Fingerprint>().is_ok()
}

/// Whether a client's name can stand in a command that people paste. Clients choose their names, so a name could be
/// code for the shell, an option, or the fingerprint of another client.
pub(crate) fn is_safe_argument(name: &str) -> bool {
    parse_name(name).is_ok() && !is_fingerprint(name)
}

/// A client in a command that people paste: its name if that is safe, and otherwise its fingerprint.
pub(crate) fn as_argument(client: &ClientEntry) -> String {
    if is_safe_argument(&client.name) { client.name.clone() } else { fingerprint(&[client.key, client.transport_key]) }
}

/// Prints a sentence and the clients that it is about; nothing if there are none.
pub(crate) fn tell_of(sentence: &str, clients: &[Registration]) -> Result<(), Failure> {
    if clients.is_empty() {
        return Ok(());
    }
    let line = |client: &Registration| format!("  {}, {}\n", label(&client.name), fingerprint_of(client));
    let more = clients.len().checked_sub(LISTED_MAX + 1).map(|more| format!("  and {} more\n", more + 1));
    warn(format_args!("{sentence}\n{}", clients.iter().take(LISTED_MAX).map(line).chain(more).collect::<String>()))
}

#[cfg(test)]
mod tests;
