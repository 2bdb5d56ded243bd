//! The types that collections have stored, and the checks of a program's types against them.
//!
//! The first write to a collection stores its [`Types`], and every access compares. A difference counts only while the
//! collection has entries, because nothing else can be misread.

use super::{Key, Name, SEPARATOR};
use crate::service::{decode, encode};
use crate::{Error, Space};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::any::TypeId;
use std::borrow::Cow;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError, RwLock};
use synod_schema::{SHAPES_PREFIX, Shape};
use synod_state::events::Stream;

/// The types of each kind of collection that this process has used, because tracing them is slow.
static TRACED: RwLock<BTreeMap<TypeId, Arc<Traced>>> = RwLock::new(BTreeMap::new());

/// A collection with its types, for [`Service::collections`](crate::Service::collections). Its method `listed` makes
/// this.
#[derive(Clone, Debug)]
pub struct Collection {
    name: Name,
    family: Family,
    traced: Arc<Traced>,
}

/// Collections of different families may have the same name.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Family {
    /// Maps, items and counters.
    Values = 0,
    Events = 1,
    Timers = 2,
}

#[derive(Debug)]
struct Traced {
    types: Types,
    encoded: Bytes,
}

/// What the state keeps of a collection.
#[derive(Debug, Serialize, Deserialize)]
struct Types {
    key: String,
    value: Shape,
}

/// The key of a collection that has no keys.
pub(crate) struct NoKey;

impl Key for NoKey {
    fn write(&self, _: &mut Vec<u8>) {}

    fn describe() -> String {
        "none".to_owned()
    }
}

impl Types {
    fn difference_from(&self, stored: &Self) -> Option<String> {
        if self.key != stored.key {
            return Some(format!("its keys were stored as {}, and are now {}", stored.key, self.key));
        }
        self.value.difference_from(&stored.value)
    }
}

impl Collection {
    pub(crate) fn new<K: Key, V: DeserializeOwned>(name: Name, family: Family) -> Self {
        let id = typeid::of::<(K, V)>();
        let known = TRACED.read().unwrap_or_else(PoisonError::into_inner).get(&id).cloned();
        let traced = known.unwrap_or_else(|| {
            let types = Types { key: K::describe(), value: Shape::of::<V>() };
            let traced = Arc::new(Traced { encoded: encode(&types).expect("a shape can be encoded"), types });
            TRACED.write().unwrap_or_else(PoisonError::into_inner).insert(id, traced.clone());
            traced
        });
        Self { name, family, traced }
    }

    /// Panics if this program would misread the entries.
    #[track_caller]
    pub(crate) fn check_read(&self, space: &Space<'_>) {
        if let Err(why) = self.check(space) {
            panic!("{why}");
        }
    }

    /// The same before a write, whose types are stored.
    #[track_caller]
    pub(crate) fn check_write(&self, space: &mut Space<'_>) {
        if self.is_checked(space) && space.0.value(&self.key()).as_deref() != Some(&self.traced.encoded) {
            self.check_read(space);
            self.store(space);
        }
    }

    /// Stores the types, whatever the collection had before.
    pub(crate) fn store(&self, space: &mut Space<'_>) {
        if self.is_checked(space) {
            space.set(&self.key(), &self.traced.encoded);
        }
    }

    /// Stores the types for entries from before the cluster had shapes.
    pub(crate) fn store_if_missing(&self, space: &mut Space<'_>) {
        if space.0.value(&self.key()).is_none() && self.has_entries(space) {
            self.store(space);
        }
    }

    /// Says how this program would misread the entries, if it would.
    pub(crate) fn check(&self, space: &Space<'_>) -> Result<(), String> {
        if !self.is_checked(space) {
            return Ok(());
        }
        let stored = space.0.value(&self.key());
        match stored.and_then(|stored| self.misreading(&stored)) {
            Some(why) if self.has_entries(space) => Err(why),
            Some(_) | None => Ok(()),
        }
    }

    /// Says how this program would misread entries with these encoded types, if it would.
    pub(crate) fn misreading(&self, stored: &Bytes) -> Option<String> {
        if *stored == self.traced.encoded {
            return None;
        }
        let difference = match decode::<Types>(stored) {
            Some(stored) => self.traced.types.difference_from(&stored)?,
            None => "its stored types cannot be read".to_owned(),
        };
        Some(format!(
            "the collection `{}` holds another type than this program has: {difference}. A new type needs a new \
             version of the service, whose migration moves the entries to a collection of another name",
            self.name.as_str()
        ))
    }

    /// The library's own collections have formats of their own.
    fn is_checked(&self, space: &Space<'_>) -> bool {
        space.0.past().is_checked && !self.name.is_reserved()
    }

    fn has_entries(&self, space: &Space<'_>) -> bool {
        match self.family {
            Family::Values => space.0.scan(&self.name.prefix(), Some(&self.name.end())).next().is_some(),
            Family::Events => Stream(self.name.as_str()).after(&space.0, 0).next().is_some(),
            Family::Timers => crate::timers::is_any_set(space, self.name),
        }
    }

    fn has_name_of(&self, other: &Self) -> bool {
        self.family == other.family && self.name.as_str() == other.name.as_str()
    }

    fn key(&self) -> Vec<u8> {
        key_of(self.family, self.name.as_str().as_bytes())
    }
}

fn key_of(family: Family, name: &[u8]) -> Vec<u8> {
    [SHAPES_PREFIX, &[family as u8], name].concat()
}

/// The encoded types of the timer with this key, which begins with the name of its collection.
pub(crate) fn of_timer(space: &Space<'_>, key: &[u8]) -> Option<Bytes> {
    let name = key.split(|byte| *byte == SEPARATOR).next()?;
    space.0.value(&key_of(Family::Timers, name)).map(Cow::into_owned)
}

/// Says how a program with these collections would misread the state, if it would.
pub(crate) fn check_all(collections: &[Collection], space: &Space<'_>) -> Result<(), String> {
    for collection in collections {
        collection.check(space)?;
    }
    Ok(())
}

/// Refuses the list of a service if two of its collections would share their entries.
pub(crate) fn check_names(service: &str, collections: &[Collection]) -> Result<(), Error> {
    for (position, collection) in collections.iter().enumerate() {
        if collections[..position].iter().any(|earlier| earlier.has_name_of(collection)) {
            let name = collection.name.as_str().to_owned();
            return Err(Error::SharedCollectionName { service: service.to_owned(), name });
        }
    }
    Ok(())
}
