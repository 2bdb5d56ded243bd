//! Who asks a service for an operation.

use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::cell::Cell;
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;
use std::time::{Duration, SystemTime};
use synod_kernel::{ClientId, Seq};

/// Who asked for an operation, and its position in the agreed order.
#[derive(Clone, Debug)]
pub struct Context {
    caller: Caller,
    name: Arc<str>,
    batch: Seq,
    time_ms: Option<u64>,
    is_user: bool,
}

/// The id of a client or a user, which is its public key. A service can store it, use it as a key, and put it into
/// operations and answers. It is never given to another client.
///
/// As text it has 64 hexadecimal digits, which `{:#}` prints and `parse` reads. `{}` prints the first eight.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Caller(pub(crate) [u8; 32]);

/// Why a text is no [`Caller`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a caller has 64 hexadecimal digits; `synod client list --json` shows them as the `key` of each client")]
#[non_exhaustive]
pub struct ParseCallerError;

/// How serde sees a caller, except in the JSON of the gateway. Shapes know it by [this name](synod_schema::CALLER).
#[derive(Serialize, Deserialize)]
#[serde(rename = "synod::Caller")]
struct Encoded([u8; 32]);

thread_local! {
    /// Set while the gateway reads or writes JSON. It does not go by the format, because a service may have stored JSON
    /// with callers in it, and has to replay with the same bytes.
    pub(crate) static AS_TEXT: Cell<bool> = const { Cell::new(false) };
}

impl Serialize for Caller {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if AS_TEXT.get() {
            serializer.collect_str(&format_args!("{self:#}"))
        } else {
            Encoded(self.0).serialize(serializer)
        }
    }
}

impl<'de> Deserialize<'de> for Caller {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match AS_TEXT.get() {
            true => String::deserialize(deserializer)?.parse().map_err(serde::de::Error::custom),
            false => Encoded::deserialize(deserializer).map(|Encoded(key)| Self(key)),
        }
    }
}

impl FromStr for Caller {
    type Err = ParseCallerError;

    fn from_str(text: &str) -> Result<Self, ParseCallerError> {
        let mut key = [0; 32];
        hex::decode_to_slice(text, &mut key).map(|()| Self(key)).or(Err(ParseCallerError))
    }
}

impl Context {
    pub(crate) fn named(context: &synod_state::Context, name: Arc<str>, time_ms: Option<u64>) -> Self {
        Self { caller: Caller::of(context.client), name, batch: context.seq, time_ms, is_user: false }
    }

    /// The same for the operation of a user. The client that has carried it lends it nothing.
    pub(crate) fn of_user(self, user: Caller) -> Self {
        Self { caller: user, name: Arc::default(), is_user: true, ..self }
    }

    /// The client or the [user](crate::User) that signed the operation.
    pub fn caller(&self) -> Caller {
        self.caller
    }

    /// The name of that client, which the operators or an administrator have given it. Once a client is revoked, an
    /// administrator can give its name to another client. So let the [`Caller`] own things, and show the name to
    /// people. A user has the empty name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The number of the batch that the operation is in. It never decreases, and several operations may share it.
    pub fn batch(&self) -> u64 {
        self.batch.get()
    }

    /// Whether a [user](crate::User) has signed the operation, and not a client.
    pub fn is_user(&self) -> bool {
        self.is_user
    }

    /// A time that has passed: the wall clock of a correct replica has shown it before this operation. It never
    /// decreases.
    ///
    /// It is usually about a minute old at most, but after an outage or under a faulty primary it can be of any age.
    /// So it proves that something has expired, and never that something is still valid. There is none in the first
    /// minute of a cluster, and none without a retention or before the edition 2028.
    pub fn time(&self) -> Option<SystemTime> {
        SystemTime::UNIX_EPOCH.checked_add(Duration::from_millis(self.time_ms?))
    }
}

impl Caller {
    /// The client with this public key.
    pub const fn new(key: [u8; 32]) -> Self {
        Self(key)
    }

    /// Its public key.
    pub const fn as_bytes(&self) -> &[u8; 32] {
        &self.0
    }

    pub(crate) fn of(client: ClientId) -> Self {
        Self(*client.as_bytes())
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if f.alternate() { f.write_str(&hex::encode(self.0)) } else { ClientId::new(self.0).fmt(f) }
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Caller({self})")
    }
}
