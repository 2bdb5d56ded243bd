//! Turns the state of one of synod's stores into that of another, when a change names another service.
//!
//! | from | to | what happens |
//! |---|---|---|
//! | the key-value store | the same with another quota, or none | its bytes are counted anew |
//! | the key-value store | etcd's data model | its keys are taken over, without history |
//! | etcd's data model | the same with another quota or level | it keeps its level, unless the name's is higher |
//!
//! A migration depends on nothing but the state and the two names, and its work is linear in the state. It does not
//! look at the new quota: a store that is beyond it is full.

use crate::level;
use crate::name::{Store, StoreName};
use crate::quota::LimitedStore;
use synod_etcd::import_key_value_store;
use synod_kernel::descriptor::ServiceName;
use synod_state::Space;

/// Whether this program can turn the state of the service `from` into that of the service `to`, and run that. The
/// key-value store without a quota has no name.
pub fn can_migrate(from: Option<&ServiceName>, to: Option<&ServiceName>) -> bool {
    StoreName::parse(from).zip(StoreName::parse(to)).is_some_and(|(from, to)| {
        (from.store, to.store) != (Store::Etcd, Store::KeyValue) && level::check_known(to.first_level()).is_ok()
    })
}

/// Turns the state of the store `from` into that of the service `successor`. Returns false if there is no way.
///
/// A level that this program does not know is no reason to refuse: newer programs would get another state.
pub(crate) fn migrate(space: &mut Space<'_>, from: StoreName, successor: Option<&ServiceName>) -> bool {
    let Some(to) = StoreName::parse(successor) else { return false };
    match (from.store, to.store) {
        (Store::KeyValue, Store::KeyValue) if to.quota().is_some() => LimitedStore::count_bytes(space),
        (Store::KeyValue, Store::KeyValue) => LimitedStore::forget_bytes(space),
        (Store::KeyValue, Store::Etcd) => import_key_value_store(space),
        (Store::Etcd, Store::Etcd) => from.first_level().or_raised(space).max(to.first_level()).record(space),
        (Store::Etcd, Store::KeyValue) => return false,
    }
    true
}

#[cfg(test)]
mod tests;
