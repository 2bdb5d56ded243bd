//! Reads a running etcd, and makes sure that nothing has changed meanwhile.
//!
//! Keys are read in pages at one revision. Leases, users and roles have no revisions to be read at, so they are read
//! before and after the keys and have to be the same. Nothing is written to etcd, apart from a login.

mod connection;
mod verifier;

pub use connection::{Access, Identity, Login};

use crate::fit::{Impossible, fit};
use crate::found::{Auth, Found, Import, Source, User};
use crate::keys::Keys;
use crate::messages::{
    AlarmResponse, Empty, Header, LeaseName, LeasesResponse, Name, NamesResponse, RangeRequest, RangeResponse, Role,
    TimeToLiveResponse,
};
use bytes::Bytes;
use connection::Connection;
use futures_util::{StreamExt, TryStreamExt, stream};
use std::collections::BTreeMap;
use std::path::PathBuf;
use synod_kernel::Digest;
use synod_state::map::MerkleMap;

/// Keys in a page, at first and at most.
const PAGE_KEYS_FIRST: i64 = 16;
const PAGE_KEYS_MAX: i64 = 1024;
/// The next page has twice as many keys if this one has fewer bytes of values, and otherwise half as many.
const PAGE_BYTES_USUAL: usize = 4 << 20;
/// Questions about leases that are under way, at most.
const LEASE_CALLS_MAX: usize = 32;
/// The cost of bcrypt that etcd and the gateway use.
const PASSWORD_COST: u32 = 10;
/// The way that remains if `etcdctl` accepts more certificates than the TLS library does.
const WITHOUT_TLS: &str =
    "if etcdctl reaches this etcd, save a file with `etcdctl snapshot save` and give it as --file";

/// Why a running etcd cannot be imported. Texts from etcd are as it sent them, so escape them.
#[derive(Debug, thiserror::Error)]
pub enum RunningError {
    /// The endpoint and the files for TLS do not go together.
    #[error("{0}")]
    Options(&'static str),
    /// A file for TLS cannot be read.
    #[error("{}: {why}", .path.display())]
    File {
        /// The file.
        path: PathBuf,
        /// What is wrong.
        why: String,
    },
    /// The files for TLS cannot be used.
    #[error("the certificates or the key cannot be used: {0}; {WITHOUT_TLS}")]
    Tls(String),
    /// The certificate that etcd shows does not pass.
    #[error("etcd's certificate is not accepted: {0}; {WITHOUT_TLS}")]
    Untrusted(String),
    /// There is no connection, or no answer in time.
    #[error("etcd does not answer: {0}")]
    Unreachable(String),
    /// etcd does not know the caller, or does not let it read everything.
    #[error("{0}; log in as a user with the role root")]
    Denied(String),
    /// etcd has refused a call for another reason.
    #[error("etcd has refused a call: {0}")]
    Refused(String),
    /// An answer has more bytes than any is allowed.
    #[error("an answer of etcd has more than {} MiB; import from a snapshot", connection::ANSWER_BYTES_MAX >> 20)]
    TooLarge,
    /// Somebody has written, or a lease has expired.
    #[error("{0} while etcd was read; stop all its clients and try again")]
    Changed(Changed),
    /// The revision that was being read is gone.
    #[error("etcd was written to and compacted while it was read; stop all its clients and try again")]
    Compacted,
    /// No etcd gives such answers.
    #[error("the answers are not those of an etcd: {0}")]
    Impossible(#[from] Impossible),
}

/// What has changed while an etcd was read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Changed {
    /// The revision has.
    #[error("keys were written or have expired")]
    Keys,
    /// The leases have.
    #[error("a lease was granted or has ended")]
    Leases,
    /// The users or the roles have.
    #[error("users or roles were changed")]
    Users,
}

/// Reads a running etcd. Each call may take a minute. The keys go into a clone of the map `empty`.
///
/// Whoever reads has the role `root` if authentication is enabled, and can log in to the result in the same way: a
/// certificate names the same user, and a password is hashed anew. No other user has a password that works.
///
/// # Errors
/// If etcd cannot be read to the end, or changes meanwhile.
pub async fn read_running(access: &Access, empty: &MerkleMap) -> Result<Import, RunningError> {
    let etcd = Connection::open(access).await?;
    let RangeResponse { header, count, .. } =
        etcd.call("KV/Range", &RangeRequest { count_only: true, ..all() }).await?;
    let leases = read_leases(&etcd).await?;
    let (mut auth, auth_revision) = read_auth(&etcd).await?;
    let keys = read_keys(&etcd, header.revision, count, Keys::within(empty)).await?;
    let alarms: AlarmResponse = etcd.call("Maintenance/Alarm", &Empty {}).await?;
    // A linearizable read also brings the member up to date, which answers about leases from what it has applied.
    check_revision(&etcd, &header).await?;
    if read_leases(&etcd).await? != leases {
        return Err(RunningError::Changed(Changed::Leases));
    }
    let (auth_again, auth_revision_again) = read_auth(&etcd).await?;
    if auth_again != auth || auth_revision_again != auth_revision {
        return Err(RunningError::Changed(Changed::Users));
    }
    check_revision(&etcd, &header).await?;
    let login = etcd.accepted_login();
    if let Some(login) = login {
        let user =
            auth.users.get_mut(login.user.as_bytes()).ok_or(Impossible("the user who logged in is not listed"))?;
        user.password = Some(hash(login, &header));
    }
    let alarms = alarms.alarms.iter().map(|alarm| alarm.kind).collect();
    let source = Source::Running { logged_in: login.map(|login| login.user.clone()) };
    Ok(fit(Found { revision: header.revision, keys, leases, auth, alarms }, source)?)
}

/// The request for all keys.
fn all() -> RangeRequest {
    let least = Bytes::from_static(b"\0");
    RangeRequest { key: least.clone(), range_end: least, ..RangeRequest::default() }
}

async fn check_revision(etcd: &Connection<'_>, first: &Header) -> Result<(), RunningError> {
    let request = RangeRequest { range_end: Bytes::new(), count_only: true, ..all() };
    let RangeResponse { header, .. } = etcd.call("KV/Range", &request).await?;
    if header.revision == first.revision { Ok(()) } else { Err(RunningError::Changed(Changed::Keys)) }
}

/// Reads exactly `count` keys, so the pages come to an end.
async fn read_keys(etcd: &Connection<'_>, revision: i64, count: u64, mut keys: Keys) -> Result<Keys, RunningError> {
    let mut taken = 0;
    let mut request = RangeRequest { limit: PAGE_KEYS_FIRST, revision, ..all() };
    loop {
        let RangeResponse { header, kvs, more, .. } = match etcd.call("KV/Range", &request).await {
            Err(RunningError::TooLarge) if request.limit > 1 => {
                request.limit = (request.limit / PAGE_KEYS_FIRST).max(1);
                continue;
            }
            answer => answer?,
        };
        if header.revision != revision {
            return Err(RunningError::Changed(Changed::Keys));
        }
        let is_small = kvs.iter().map(|kv| kv.value.len()).sum::<usize>() < PAGE_BYTES_USUAL;
        request.limit = if is_small { request.limit * 2 } else { request.limit / 2 }.clamp(1, PAGE_KEYS_MAX);
        let next = kvs.last().map(|last| Bytes::from([&last.key[..], b"\0"].concat()));
        if !kvs.is_sorted_by(|one, next| one.key < next.key) || kvs.first().is_some_and(|it| it.key < request.key) {
            return Err(Impossible("the keys are out of order").into());
        }
        taken += kvs.len() as u64;
        for kv in kvs {
            keys.insert(kv);
        }
        match next {
            _ if !more && taken == count => return Ok(keys),
            Some(next) if more && taken < count && next > request.key => request.key = next,
            _ => return Err(Impossible("the pages do not add up to the number of keys").into()),
        }
    }
}

async fn read_leases(etcd: &Connection<'_>) -> Result<BTreeMap<i64, i64>, RunningError> {
    let LeasesResponse { leases } = etcd.call("Lease/LeaseLeases", &Empty {}).await?;
    let granted = async |lease: LeaseName| match etcd.call("Lease/LeaseTimeToLive", &lease).await? {
        TimeToLiveResponse { granted_ttl: 0 } => Err(RunningError::Changed(Changed::Leases)),
        TimeToLiveResponse { granted_ttl } => Ok((lease.id, granted_ttl)),
    };
    stream::iter(leases).map(granted).buffer_unordered(LEASE_CALLS_MAX).try_collect().await
}

/// The users and roles, and a number that grows when they or their passwords change.
async fn read_auth(etcd: &Connection<'_>) -> Result<(Auth, u64), RunningError> {
    let status = etcd.auth_status().await?;
    let mut auth = Auth { is_enabled: status.is_enabled, ..Auth::default() };
    for name in etcd.call::<NamesResponse>("Auth/UserList", &Empty {}).await?.names {
        let NamesResponse { names: roles } = etcd.call("Auth/UserGet", &Name { name: name.clone() }).await?;
        auth.users.insert(name, User { password: Some(Bytes::new()), roles });
    }
    for name in etcd.call::<NamesResponse>("Auth/RoleList", &Empty {}).await?.names {
        let Role { permissions } = etcd.call("Auth/RoleGet", &Name { name: name.clone() }).await?;
        auth.roles.insert(name, permissions);
    }
    Ok((auth, status.revision))
}

impl Login {
    /// Whether a hash from anywhere is that of this password. A hash that would take long to check is not.
    pub fn matches(&self, hash: &[u8]) -> bool {
        let is_cheap = |hash: &&str| hash.parse::<bcrypt::HashParts>().is_ok_and(|parts| parts.get_cost() <= 16);
        str::from_utf8(hash).ok().filter(is_cheap).is_some_and(|it| bcrypt::verify(&self.password, it).unwrap_or(false))
    }
}

/// Hashes a password. The salt is not drawn, so that the same etcd gives the same state. It still differs for each
/// cluster, revision and user.
fn hash(Login { user, password }: &Login, header: &Header) -> Bytes {
    let parts = [&header.cluster.to_le_bytes()[..], &header.revision.to_le_bytes(), user.as_bytes()];
    let salt = *Digest::of_parts("synod import salt v1", &parts).0.first_chunk().expect("a digest has 32 bytes");
    bcrypt::hash_with_salt(password, PASSWORD_COST, salt).expect("the cost is valid").to_string().into()
}
