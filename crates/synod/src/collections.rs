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
//! value's type needs a new [`NAME`](crate::Service::NAME) and an [upgrade](crate::Service::upgrade). An access as
//! another type than was stored panics, and so does the write of a value that could not be decoded again.

mod key;
mod page;
pub(crate) mod shapes;

pub use key::{Key, OwnedKey, TupleKey};
pub use page::Page;
pub use shapes::Collection;

use crate::Space;
use crate::service::{NOT_DECODABLE, decode, encode, encode_checked};
use bytes::Bytes;
use serde::Serialize;
use serde::de::DeserializeOwned;
use shapes::{Family, NoKey};
use std::borrow::{Borrow, Cow};
use std::marker::PhantomData;
use std::ops::{Bound, RangeBounds};
use std::panic::Location;
use synod_state::map;

/// Between the name of a collection and a key. No name contains it, so no collection has keys of another.
pub(crate) const SEPARATOR: u8 = 0;
const ANOTHER_TYPE: &str = "holds something of another type; did the service change without a new name?";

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

impl<K: Key, V: Serialize + DeserializeOwned> Map<K, V> {
    /// The map of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), entry: PhantomData }
    }

    /// A map of the library, whose name begins with a zero byte.
    pub(crate) const fn reserved(name: &'static str) -> Self {
        Self { name: Name(name), entry: PhantomData }
    }

    /// This map with its types, for [`Service::collections`](crate::Service::collections).
    pub fn listed(&self) -> Collection {
        Collection::new::<K, V>(self.name, Family::Values)
    }

    /// The value of a key.
    #[track_caller]
    pub fn get<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        Some(self.name.read(&space.0.value(&self.name.of(key))?))
    }

    /// Whether there is a value.
    #[track_caller]
    pub fn contains<Q: Key + ?Sized>(&self, space: &Space<'_>, key: &Q) -> bool
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        space.0.value(&self.name.of(key)).is_some()
    }

    /// Sets the value of a key.
    #[track_caller]
    pub fn insert<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q, value: &V)
    where
        K: Borrow<Q>,
    {
        self.listed().check_write(space);
        space.set(&self.name.of(key), &self.name.written(space, value));
    }

    /// Removes a key, and returns the value it had.
    #[track_caller]
    pub fn remove<Q: Key + ?Sized>(&self, space: &mut Space<'_>, key: &Q) -> Option<V>
    where
        K: Borrow<Q>,
    {
        self.listed().check_read(space);
        Some(self.name.read(&space.remove(&self.name.of(key))?))
    }

    /// Removes all entries, whatever their types. A migration does this with a map that its version no longer has.
    pub fn clear(&self, space: &mut Space<'_>) {
        space.0.remove_range(&self.name.prefix(), Some(&self.name.end()));
    }

    /// All entries, in the order of their keys; `rev` gives the opposite order. To stop early costs nothing.
    #[track_caller]
    pub fn iter<'s>(&self, space: &'s Space<'_>) -> impl DoubleEndedIterator<Item = (K, V)> + use<'s, '_, K, V>
    where
        K: OwnedKey,
    {
        self.between(space, self.name.prefix(), self.name.end())
    }

    /// The entries from a key on, like [`Map::iter`].
    #[track_caller]
    pub fn iter_from<'s, Q: Key + ?Sized>(
        &self,
        space: &'s Space<'_>,
        first: &Q,
    ) -> impl DoubleEndedIterator<Item = (K, V)> + use<'s, '_, K, V, Q>
    where
        K: OwnedKey + Borrow<Q>,
    {
        self.between(space, self.name.of(first), self.name.end())
    }

    /// The entries in a range of keys, such as `10..20` or `..=last`, like [`Map::iter`].
    #[track_caller]
    pub fn range<'s, R: RangeBounds<K>>(
        &self,
        space: &'s Space<'_>,
        keys: R,
    ) -> impl DoubleEndedIterator<Item = (K, V)> + use<'s, '_, K, V, R>
    where
        K: OwnedKey,
    {
        let behind = |key| [self.name.of(key), vec![0]].concat();
        let from = match keys.start_bound() {
            Bound::Included(key) => self.name.of(key),
            Bound::Excluded(key) => behind(key),
            Bound::Unbounded => self.name.prefix(),
        };
        let to = match keys.end_bound() {
            Bound::Included(key) => behind(key),
            Bound::Excluded(key) => self.name.of(key),
            Bound::Unbounded => self.name.end(),
        };
        self.between(space, from, to)
    }

    /// The entries whose keys are tuples with this first part, like [`Map::iter`].
    #[track_caller]
    pub fn under<'s, Q: Key + ?Sized>(
        &self,
        space: &'s Space<'_>,
        first: &Q,
    ) -> impl DoubleEndedIterator<Item = (K, V)> + use<'s, '_, K, V, Q>
    where
        K: OwnedKey + TupleKey<First: Borrow<Q>>,
    {
        let mut from = self.name.prefix();
        key::write_part(first, &mut from);
        // A part ends with a zero byte.
        let to = [&from[..from.len() - 1], &[1]].concat();
        self.between(space, from, to)
    }

    #[track_caller]
    fn between<'s>(
        &self,
        space: &'s Space<'_>,
        from: Vec<u8>,
        to: Vec<u8>,
    ) -> impl DoubleEndedIterator<Item = (K, V)> + use<'s, '_, K, V>
    where
        K: OwnedKey,
    {
        self.listed().check_read(space);
        let name = self.name;
        let skip = self.name.prefix().len();
        let begun = Location::caller();
        let entries = Entries { ahead: space.0.scan(&from, Some(&to)), space, from, to, taken: None };
        entries
            .map(move |(key, value)| K::read(&key[skip..]).zip(decode(&value)).unwrap_or_else(|| name.fail_in(begun)))
    }
}

/// The entries with `from <= key < to`, from both ends.
struct Entries<'s> {
    space: &'s Space<'s>,
    ahead: map::Entries<'s>,
    from: Vec<u8>,
    /// It moves down to each key that is taken from the back.
    to: Vec<u8>,
    /// The last key that was taken from the front.
    taken: Option<Cow<'s, [u8]>>,
}

impl<'s> Iterator for Entries<'s> {
    type Item = map::Entry<'s>;

    fn next(&mut self) -> Option<Self::Item> {
        self.ahead.next().filter(|(key, _)| **key < *self.to).inspect(|(key, _)| self.taken = Some(key.clone()))
    }
}

impl DoubleEndedIterator for Entries<'_> {
    fn next_back(&mut self) -> Option<Self::Item> {
        let last = self.space.0.last(&self.from, &self.to).filter(|(key, _)| Some(key) > self.taken.as_ref());
        last.inspect(|(key, _)| self.to = key.to_vec())
    }
}

impl<V: Serialize + DeserializeOwned> Item<V> {
    /// The value of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self { name: Name::new(name), value: PhantomData }
    }

    /// A value of the library, whose name begins with a zero byte.
    pub(crate) const fn reserved(name: &'static str) -> Self {
        Self { name: Name(name), value: PhantomData }
    }

    /// This item with its type, for [`Service::collections`](crate::Service::collections).
    pub fn listed(&self) -> Collection {
        Collection::new::<NoKey, V>(self.name, Family::Values)
    }

    /// The value, if it was set.
    #[track_caller]
    pub fn get(&self, space: &Space<'_>) -> Option<V> {
        self.listed().check_read(space);
        Some(self.name.read(&space.0.value(&self.name.prefix())?))
    }

    /// Sets the value. In a migration, it may replace one of another type.
    #[track_caller]
    pub fn set(&self, space: &mut Space<'_>, value: &V) {
        if space.0.past().is_migrating && self.name.has_no_keys(space) {
            self.listed().store(space);
        } else {
            self.listed().check_write(space);
        }
        space.set(&self.name.prefix(), &self.name.written(space, value));
    }
}

impl Counter {
    /// The counter of this name. Names are not empty and contain no zero byte.
    pub const fn new(name: &'static str) -> Self {
        Self(Item::new(name))
    }

    /// This counter, for [`Service::collections`](crate::Service::collections).
    pub fn listed(&self) -> Collection {
        self.0.listed()
    }

    /// The number.
    #[track_caller]
    pub fn get(&self, space: &Space<'_>) -> u64 {
        self.0.get(space).unwrap_or(0)
    }

    /// Adds to the number, and returns the sum.
    ///
    /// # Panics
    /// Beyond [`u64::MAX`].
    #[track_caller]
    pub fn add(&self, space: &mut Space<'_>, more: u64) -> u64 {
        let sum = self.get(space).checked_add(more).expect("the sum fits into 64 bits");
        self.0.set(space, &sum);
        sum
    }

    /// Adds one, and returns the sum: 1, 2, 3 and so on, each once.
    #[track_caller]
    pub fn next(&self, space: &mut Space<'_>) -> u64 {
        self.add(space, 1)
    }
}

/// The name of a collection.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Name(&'static str);

impl Name {
    pub(crate) const fn new(name: &'static str) -> Self {
        let bytes = name.as_bytes();
        assert!(!bytes.is_empty(), "a collection needs a name");
        let mut at = 0;
        while at < bytes.len() {
            assert!(bytes[at] != SEPARATOR, "the name of a collection contains no zero byte");
            at += 1;
        }
        Self(name)
    }

    pub(crate) fn as_str(self) -> &'static str {
        self.0
    }

    fn is_reserved(self) -> bool {
        self.0.starts_with('\0')
    }

    /// Whether the collection has nothing but the value of an item.
    fn has_no_keys(self, space: &Space<'_>) -> bool {
        space.0.scan(&[self.prefix(), vec![0]].concat(), Some(&self.end())).next().is_none()
    }

    /// What all its keys begin with.
    pub(crate) fn prefix(self) -> Vec<u8> {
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

    pub(crate) fn of<K: Key + ?Sized>(self, key: &K) -> Vec<u8> {
        let mut bytes = self.prefix();
        key.write(&mut bytes);
        bytes
    }

    #[track_caller]
    pub(crate) fn written<V: Serialize + DeserializeOwned>(self, space: &Space<'_>, value: &V) -> Bytes {
        let encoded = if space.0.past().stores_any_value { encode(value).ok() } else { encode_checked(value) };
        let Some(encoded) = encoded else { panic!("a value of `{}` {NOT_DECODABLE}", self.0) };
        encoded
    }

    #[track_caller]
    pub(crate) fn read_key<K: OwnedKey>(self, bytes: &[u8]) -> K {
        let Some(key) = K::read(bytes) else { panic!("`{}` {ANOTHER_TYPE}", self.0) };
        key
    }

    #[track_caller]
    pub(crate) fn read<V: DeserializeOwned>(self, bytes: &[u8]) -> V {
        let Some(value) = decode(bytes) else { panic!("`{}` {ANOTHER_TYPE}", self.0) };
        value
    }

    /// Fails in an iterator, which has no caller in the service any more.
    pub(crate) fn fail_in(self, begun: &Location<'_>) -> ! {
        panic!("`{}`, which is read at {begun}, {ANOTHER_TYPE}", self.0)
    }
}

/// A key in the space, for people: its collection, and the key as text, as a number or as bytes.
pub(crate) fn readable_key(key: &[u8]) -> String {
    let own = key.strip_prefix(b"\0synod\0");
    let mut parts = own.unwrap_or(key).splitn(2, |byte| *byte == SEPARATOR);
    let name = String::from_utf8_lossy(parts.next().unwrap_or_default());
    let key = parts.next().unwrap_or_default();
    let name = format!("{}`{}`", if own.is_some() { "synod's " } else { "" }, name.escape_debug());
    match (str::from_utf8(key), u64::read(key)) {
        (Ok(""), _) => name,
        (Ok(text), _) if !text.contains(char::is_control) => format!("{name}, key {text:?}"),
        (_, Some(number)) => format!("{name}, key {number}"),
        (_, None) => format!("{name}, key {}", readable_bytes(key)),
    }
}

/// The first bytes of a value, with escapes for those that are no letters.
pub(crate) fn readable_bytes(bytes: &[u8]) -> String {
    let (shown, rest) = bytes.split_at(bytes.len().min(64));
    format!("b\"{}\"{}", shown.escape_ascii(), if rest.is_empty() { "" } else { "..." })
}

#[cfg(test)]
mod tests;
