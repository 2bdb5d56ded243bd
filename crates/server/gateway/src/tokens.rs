//! Tokens, which users show instead of their passwords once they have logged in.
//!
//! A token says whose it is, and proves it by a keyed hash. So the gateway keeps none, and accepts those that it gave
//! before it was started anew, and those of other gateways with the same client's key. Whether the password has changed
//! since is for the replicas to say.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::{Duration, Instant, SystemTime};
use synod_etcd::{AuthRevision, Caller};
use synod_kernel::Digest;

/// Tokens of which the gateway remembers when they were used, at most.
const USED_MAX: usize = 100_000;

pub(crate) struct Tokens {
    key: [u8; 32],
    /// How long a token lasts from its latest use on. After a start or at another gateway its first use counts as the
    /// latest.
    lifetime: Duration,
    used: Mutex<BTreeMap<Digest, Instant>>,
}

impl Tokens {
    pub(crate) fn new(key: [u8; 32], lifetime: Duration) -> Self {
        Self { key, lifetime, used: Mutex::default() }
    }

    /// The token of a user who has proved its password.
    pub(crate) fn issue(&self, name: &str, login: AuthRevision) -> String {
        let claim = format!("{}.{:x}.{:x}", hex::encode(name), login.get(), now());
        format!("{claim}.{}", hex::encode(self.mac(&claim).as_bytes()))
    }

    fn mac(&self, claim: &str) -> Digest {
        Digest::of_parts("synod gateway token v1", &[&self.key, claim.as_bytes()])
    }

    /// Who shows this token.
    pub(crate) fn caller(&self, token: &str) -> Caller {
        self.read(token).unwrap_or(Caller::Unproven)
    }

    fn read(&self, token: &str) -> Option<Caller> {
        let (claim, given) = token.rsplit_once('.')?;
        let mac = self.mac(claim);
        if !is_same(&hex::encode(mac.as_bytes()), given) {
            return None;
        }
        let mut parts = claim.split('.');
        let name = String::from_utf8(hex::decode(parts.next()?).ok()?).ok()?;
        let login = AuthRevision::new(i64::from_str_radix(parts.next()?, 16).ok()?);
        let issued = u64::from_str_radix(parts.next()?, 16).ok()?;
        self.is_fresh(mac, issued).then_some(Caller::User { name, login: Some(login) })
    }

    /// Whether a token was issued or used not too long ago. Counts as a use if so.
    fn is_fresh(&self, mac: Digest, issued: u64) -> bool {
        let mut used = self.used.lock().unwrap_or_else(PoisonError::into_inner);
        let age = used.get(&mac).map_or_else(|| Duration::from_secs(now().saturating_sub(issued)), Instant::elapsed);
        if age > self.lifetime {
            used.remove(&mac);
            return false;
        }
        if used.len() >= USED_MAX && !used.contains_key(&mac) {
            used.retain(|_, at| at.elapsed() <= self.lifetime);
            // A token that is forgotten only counts from its issue again, so its user may have to log in sooner.
            if used.len() >= USED_MAX {
                used.pop_first();
            }
        }
        used.insert(mac, Instant::now());
        true
    }
}

/// Seconds since 1970.
fn now() -> u64 {
    SystemTime::now().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs()
}

/// Compares in a time that does not tell where they differ.
fn is_same(one: &str, other: &str) -> bool {
    let differences = one.bytes().zip(other.bytes()).fold(0, |all, (one, other)| all | (one ^ other));
    one.len() == other.len() && differences == 0
}
