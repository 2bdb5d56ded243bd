//! Takes over the state of the key-value store, and that of a backup.

use super::{Contents, encryption};
use crate::answer::KeyValue;
use crate::number::{LeaseId, Revision, Version};
use crate::tables::{GRANTEES, OWNERS};
use synod_state::Space;

/// Replaces the state of [`synod_kv`] in a space by the same keys in etcd's data model, and removes everything else.
///
/// Each key keeps its value, its revisions and its version, and the store keeps its revision. That store has no
/// history, so its revision is the oldest one that can be read, and events begin with the next one.
pub fn import_key_value_store(space: &mut Space<'_>) {
    let mut before = space.to_map();
    let before = Space::new(&mut before);
    let (revision, keys) = synod_kv::contents(&before);
    let convert = |synod_kv::KeyValue { key, value, create_revision, mod_revision, version }| {
        let [create_revision, mod_revision] = [create_revision, mod_revision].map(|it| Revision::new(signed(it.get())));
        let version = Version::new(signed(version));
        KeyValue { key, create_revision, mod_revision, version, value, lease: LeaseId::NONE }
    };
    space.remove_range(&[], None);
    Contents { revision: Revision::new(signed(revision.get())), ..Contents::default() }
        .write_with(keys.map(convert), space);
}

/// Turns the state of a backup into the first state of a new cluster, at a later revision. What remains is the
/// [`Contents`], the encrypted prefixes, and which restricted client each lease was granted to.
pub fn restore(space: &mut Space<'_>, revision: impl FnOnce(Revision) -> Revision) {
    let contents = Contents::without_keys(space);
    let mut before = space.to_map();
    let before = Space::new(&mut before);
    space.remove_range(&[OWNERS], None);
    space.remove_range(&[], Some(&[GRANTEES]));
    encryption::restore(&before, space);
    Contents { revision: revision(contents.revision), ..contents }.write_with(Contents::keys_of(&before), space);
}

fn signed(count: u64) -> i64 {
    i64::try_from(count).expect("no store has executed so many operations")
}
