//! Typed collections in the state of a service, so that it needs no layout of keys and bytes of its own.
//!
//! A collection is a constant. Its name is a prefix of its keys in the [`Space`], so each has a name of its own:
//!
//! ```
//! use synod::{Counter, Map};
//!
//! const ACCOUNTS: Map<String, u64> = Map::new("accounts");
//! const TRANSFERS: Counter = Counter::new("transfers");
//! ```
//!
//! A key or value that is too long makes the operation fail ([`Failure`](crate::Failure)), with nothing changed, so no
//! method returns an error. Values are encoded with [postcard](https://docs.rs/postcard); a service that changes a
//! value's type needs a new [`NAME`](crate::Service::NAME).

use crate::service::{decode, encode};
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Borrow;
use std::marker::PhantomData;
use synod_state::Space;

/// Between the name of a collection and a key. No name contains it, so no collection has keys of another.
const SEPARATOR: u8 = 0;

/// An ordered map. Iteration is in the order of the keys.
#[derive(Debug)]
pub struct Map<K, V> {
    name: Name,
    entry: PhantomData<fn() -> (K, V)>,
}

/// A single value.
#[derive(Debug)]
pub struct Item<V> {
    name: Name,
    value: PhantomData<fn() -> V>,
}

/// A number that starts at zero.
#[derive(Debug)]
pub struct Counter(Item<u64>);

/// A key of a [`Map`]: text, bytes, or an unsigned number.
///
/// Encodings are in the order of the keys, and no two keys share one.
pub trait Key {
    /// Appends the encoded key.
    fn write(&self, to: &mut Vec<u8>);
}

/// A key that can be read back, for iteration.
pub trait OwnedKey: Key + Sized {
    /// Decodes what [`Key::write`] has written.
    fn read(bytes: &[u8]) -> Option<Self>;
}

impl<K: Key, V: Serialize + DeserializeOwned> Map<K, V> {
    /// The map of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), entry: PhantomData }
    }

    /// The value of a key.
    pub fn get<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        space.get(&self.name.of(key)).map(|value| self.name.read(value))
    }

    /// Whether there is a value.
    pub fn contains<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        space.get(&self.name.of(key)).is_some()
    }

    /// Sets the value of a key.
    pub fn insert<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q, value: &V)
    where
        K: Borrow<Q>,
    {
        space.set(&self.name.of(key), &self.name.written(value));
    }

    /// Removes a key, and returns the value it had.
    pub fn remove<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        space.remove(&self.name.of(key)).map(|value| self.name.read(&value))
    }

    /// All entries, in the order of their keys. To stop early costs nothing.
    pub fn iter<'s>(&self, space: &'s Space<'_>) -> impl Iterator<Item = (K, V)> + use<'s, '_, K, V>
    where
        K: OwnedKey,
    {
        self.range(space, None)
    }

    /// The entries from a key on, in the order of their keys.
    pub fn iter_from<'s, Q: Key + ?Sized>(
        &self,
        space: &'s Space<'_>,
        first: &Q,
    ) -> impl Iterator<Item = (K, V)> + use<'s, '_, K, V, Q>
    where
        K: OwnedKey + Borrow<Q>,
    {
        self.range(space, Some(self.name.of(first)))
    }

    fn range<'s>(&self, space: &'s Space<'_>, from: Option<Vec<u8>>) -> impl Iterator<Item = (K, V)> + use<'s, '_, K, V>
    where
        K: OwnedKey,
    {
        let (name, first) = (self.name, self.name.prefix());
        let (from, skip) = (from.unwrap_or_else(|| first.clone()), first.len());
        space.range(&from, Some(&name.end())).map(move |(key, value)| {
            let key = K::read(&key[skip..]).unwrap_or_else(|| name.is_of_another_type());
            (key, name.read(value))
        })
    }
}

impl<V: Serialize + DeserializeOwned> Item<V> {
    /// The value of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), value: PhantomData }
    }

    /// The value, if it was set.
    pub fn get(&self, space: &Space<'_>) -> Option<V> {
        space.get(&self.name.prefix()).map(|value| self.name.read(value))
    }

    /// Sets the value.
    pub fn set(&self, space: &mut Space<'_>, value: &V) {
        space.set(&self.name.prefix(), &self.name.written(value));
    }
}

impl Counter {
    /// The counter of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self(Item::new(name))
    }

    /// The number.
    pub fn get(&self, space: &Space<'_>) -> u64 {
        self.0.get(space).unwrap_or(0)
    }

    /// Adds to the number, and returns the sum.
    ///
    /// # Panics
    /// Beyond [`u64::MAX`].
    pub fn add(&self, space: &mut Space<'_>, more: u64) -> u64 {
        let sum = self.get(space).checked_add(more).expect("the sum fits into 64 bits");
        self.0.set(space, &sum);
        sum
    }

    /// Adds one, and returns the sum: 1, 2, 3 and so on, each once.
    pub fn next(&self, space: &mut Space<'_>) -> u64 {
        self.add(space, 1)
    }
}

/// The name of a collection.
#[derive(Clone, Copy, Debug)]
struct Name(&'static str);

impl Name {
    const fn new(name: &'static str) -> Self {
        let bytes = name.as_bytes();
        assert!(!bytes.is_empty(), "a collection needs a name");
        let mut at = 0;
        while at < bytes.len() {
            assert!(bytes[at] != SEPARATOR, "the name of a collection contains no zero byte");
            at += 1;
        }
        Self(name)
    }

    /// What all its keys begin with.
    fn prefix(self) -> Vec<u8> {
        let mut prefix = self.0.as_bytes().to_vec();
        prefix.push(SEPARATOR);
        prefix
    }

    /// The first key after all of its own.
    fn end(self) -> Vec<u8> {
        let mut end = self.0.as_bytes().to_vec();
        end.push(SEPARATOR + 1);
        end
    }

    fn of<K: Key + ?Sized>(self, key: &K) -> Vec<u8> {
        let mut bytes = self.prefix();
        key.write(&mut bytes);
        bytes
    }

    fn written<V: Serialize>(self, value: &V) -> Vec<u8> {
        encode(value).unwrap_or_else(|error| panic!("a value of `{}` cannot be encoded: {error}", self.0)).into()
    }

    fn read<V: DeserializeOwned>(self, bytes: &[u8]) -> V {
        decode(bytes).unwrap_or_else(|| self.is_of_another_type())
    }

    fn is_of_another_type(self) -> ! {
        panic!("`{}` holds something of another type; did the service change without a new name?", self.0)
    }
}

impl Key for str {
    fn write(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(self.as_bytes());
    }
}

impl Key for String {
    fn write(&self, to: &mut Vec<u8>) {
        self.as_str().write(to);
    }
}

impl OwnedKey for String {
    fn read(bytes: &[u8]) -> Option<Self> {
        Self::from_utf8(bytes.to_vec()).ok()
    }
}

impl Key for [u8] {
    fn write(&self, to: &mut Vec<u8>) {
        to.extend_from_slice(self);
    }
}

impl Key for Vec<u8> {
    fn write(&self, to: &mut Vec<u8>) {
        self.as_slice().write(to);
    }
}

impl OwnedKey for Vec<u8> {
    fn read(bytes: &[u8]) -> Option<Self> {
        Some(bytes.to_vec())
    }
}

macro_rules! numbers {
    ($($number:ty)*) => {$(
        impl Key for $number {
            fn write(&self, to: &mut Vec<u8>) {
                to.extend_from_slice(&self.to_be_bytes());
            }
        }

        impl OwnedKey for $number {
            fn read(bytes: &[u8]) -> Option<Self> {
                bytes.try_into().ok().map(Self::from_be_bytes)
            }
        }
    )*};
}

numbers!(u8 u16 u32 u64 u128);

#[cfg(test)]
mod tests;
