//! A key and its value as a change keeps them. The value may be a delta, so only the store can show it.

use crate::answer::KeyValue;
use crate::number::{LeaseId, Revision, Version};
use crate::operation::Position;
use bytes::Bytes;

/// The fields of a [`KeyValue`], with the value as it is stored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct StoredKeyValue {
    pub(crate) key: Bytes,
    pub(crate) create_revision: Revision,
    pub(crate) mod_revision: Revision,
    pub(crate) version: Version,
    pub(crate) value: StoredValue,
    pub(crate) lease: LeaseId,
}

/// How a value is stored. A current value is always whole.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StoredValue {
    /// The value itself.
    Whole(Bytes),
    /// A [delta](crate::delta) against the value of the put that has replaced this one.
    Delta { successor: Position, delta: Bytes },
    /// The value was a delta against one that has been erased. It is whole again, and is charged to nobody.
    Released(Bytes),
}

impl StoredValue {
    /// The bytes that are stored.
    pub(crate) fn stored(&self) -> &Bytes {
        match self {
            Self::Whole(bytes) | Self::Delta { delta: bytes, .. } | Self::Released(bytes) => bytes,
        }
    }

    /// The value, unless it is a delta.
    pub(crate) fn whole(&self) -> Option<&Bytes> {
        match self {
            Self::Whole(value) | Self::Released(value) => Some(value),
            Self::Delta { .. } => None,
        }
    }

    /// The value of a change that nothing has replaced.
    pub(crate) fn current(&self) -> &Bytes {
        self.whole().expect("only a replaced value is a delta")
    }

    /// The bytes that its writer pays for.
    pub(crate) fn charged_bytes(&self) -> usize {
        match self {
            Self::Whole(bytes) | Self::Delta { delta: bytes, .. } => bytes.len(),
            Self::Released(_) => 0,
        }
    }
}

impl StoredKeyValue {
    /// The key with this value.
    pub(crate) fn with_value(self, value: Bytes) -> KeyValue {
        let Self { key, create_revision, mod_revision, version, value: _, lease } = self;
        KeyValue { key, create_revision, mod_revision, version, value, lease }
    }

    /// The key of a change that nothing has replaced.
    pub(crate) fn into_current(self) -> KeyValue {
        let value = self.value.current().clone();
        self.with_value(value)
    }
}

impl From<KeyValue> for StoredKeyValue {
    fn from(KeyValue { key, create_revision, mod_revision, version, value, lease }: KeyValue) -> Self {
        Self { key, create_revision, mod_revision, version, value: StoredValue::Whole(value), lease }
    }
}
