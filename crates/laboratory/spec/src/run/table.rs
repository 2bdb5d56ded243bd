//! The contents of one relation during a run.

use super::Value;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

/// The maximum number of arguments of a relation.
pub(super) const ARITY_MAX: usize = 5;

/// Arguments, followed by zeros.
pub(super) type Key = [Value; ARITY_MAX];

/// The tuples for which a relation holds.
///
/// Many relations hold for all values of their last argument up to a bound, such as "of view V or a later view". Their
/// keys lack that argument, and have the bound as their value.
#[derive(Clone, Debug, Default)]
pub(super) struct Table(pub(super) BTreeMap<Key, Value>);

pub(super) fn key(values: impl IntoIterator<Item = Value>) -> Key {
    let mut key = Key::default();
    for (place, value) in key.iter_mut().zip(values) {
        *place = value;
    }
    key
}

impl Table {
    /// Adds a key, or raises its bound.
    pub(super) fn raise(&mut self, key: Key, bound: Value) {
        let known = self.0.entry(key).or_default();
        *known = bound.max(*known);
    }

    /// The keys that begin with the first `known` values of `prefix`, and go on with a value in the range `next`.
    pub(super) fn scan(&self, prefix: Key, known: usize, next: RangeInclusive<Value>) -> impl Iterator<Item = &Key> {
        let mut first = prefix;
        let mut last = prefix;
        first[known..].fill(0);
        last[known..].fill(Value::MAX);
        if known < ARITY_MAX {
            first[known] = *next.start();
            last[known] = *next.end();
        }
        // `BTreeMap::range` panics if the range ends before it starts.
        (first <= last).then(|| self.0.range(first..=last)).into_iter().flatten().map(|(key, _)| key)
    }
}
