//! The keys of an etcd, in a map that moves to the disk if they are too many for memory.

use crate::messages;
use bytes::Bytes;
use prost::Message;
use std::collections::BTreeSet;
use synod_etcd::{KeyValue, LeaseId, MAX_KEY_BYTES, Revision, Version};
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_state::map::MerkleMap;

/// Keys with their values, in order.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Keys {
    /// The rest of etcd's message, by the key.
    map: MerkleMap,
    /// The keys that the store cannot take.
    pub(crate) too_long: BTreeSet<Bytes>,
}

impl Keys {
    /// Creates an empty set of keys. They will lie in a clone of this empty map.
    pub(crate) fn within(empty: &MerkleMap) -> Self {
        Self { map: empty.clone(), too_long: BTreeSet::new() }
    }

    /// Sets a key. Of a value that is too long for the store, only enough is kept to see that.
    pub(crate) fn insert(&mut self, mut kv: messages::KeyValue) {
        let key = std::mem::take(&mut kv.key);
        if key.len() > MAX_KEY_BYTES {
            self.too_long.insert(key);
        } else {
            kv.value.truncate(MAX_REQUEST_BYTES + 1);
            self.map.insert(&key, &kv.encode_to_vec()).expect("the limits of the store are below those of the map");
        }
    }

    pub(crate) fn remove(&mut self, key: &[u8]) {
        self.too_long.remove(key);
        self.map.remove(key);
    }

    pub(crate) fn messages(&self) -> impl Iterator<Item = messages::KeyValue> {
        self.map.scan(&[], None).map(|(key, rest)| {
            let rest = messages::KeyValue::decode(rest.into_owned()).expect("it was encoded here");
            messages::KeyValue { key: key.into_owned().into(), ..rest }
        })
    }

    /// The keys, one after the other.
    pub fn iter(&self) -> impl Iterator<Item = KeyValue> {
        self.messages().map(|messages::KeyValue { key, create_revision, mod_revision, version, value, lease }| {
            let [create_revision, mod_revision] = [create_revision, mod_revision].map(Revision::new);
            let version = Version::new(version);
            let lease = LeaseId::new(lease);
            KeyValue { key, create_revision, mod_revision, version, value, lease }
        })
    }

    /// How many keys there are.
    pub fn count(&self) -> usize {
        self.map.len()
    }
}
