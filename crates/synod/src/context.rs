//! Who asks a service for an operation.

use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::Arc;
use synod_kernel::{ClientId, Seq};

/// Who asked for an operation, and its position in the agreed order.
#[derive(Clone, Debug)]
pub struct Context {
    client: ClientId,
    name: Arc<str>,
    batch: Seq,
}

/// The id of a client, which is its public key. A service can store it, use it as a key, and put it into operations
/// and answers. It is never given to another client.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct Caller(pub(crate) [u8; 32]);

impl Context {
    pub(crate) fn named(context: &synod_state::Context, name: Arc<str>) -> Self {
        Self { client: context.client, name, batch: context.seq }
    }

    /// The client that signed the operation.
    pub fn caller(&self) -> Caller {
        self.client.into()
    }

    /// The name of that client, which the operators or an administrator have given it. Once a client is revoked, an
    /// administrator can give its name to another client. So let the [`Caller`] own things, and show the name to
    /// people.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The same as [`Context::caller`], as descriptors and receipts name a client.
    pub fn client(&self) -> ClientId {
        self.client
    }

    /// The number of the batch that the operation is in. It never decreases, and several operations may share it.
    pub fn batch(&self) -> u64 {
        self.batch.get()
    }
}

impl From<&synod_state::Context> for Context {
    /// The client has the empty name.
    fn from(context: &synod_state::Context) -> Self {
        Self::named(context, Arc::default())
    }
}

impl From<ClientId> for Caller {
    fn from(client: ClientId) -> Self {
        Self(*client.as_bytes())
    }
}

impl fmt::Display for Caller {
    /// The first eight hexadecimal digits of the key.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        ClientId::new(self.0).fmt(f)
    }
}

impl fmt::Debug for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Caller({self})")
    }
}
