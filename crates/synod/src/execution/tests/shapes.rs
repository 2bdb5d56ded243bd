//! No operation reads a collection as another type than it was stored with, or stores one that is not listed.

use super::*;
use crate::Map;

const UNSIGNED: Map<u8, u32> = Map::new("numbers");
/// These decode from the same bytes, with another meaning.
const SIGNED_VALUES: Map<u8, i32> = Map::new("numbers");
const SIGNED_KEYS: Map<i8, u32> = Map::new("numbers");

/// Does something with a collection that has one entry of the type [`UNSIGNED`].
fn with_an_entry(act: impl FnOnce(&mut Space<'_>)) {
    let mut map = MerkleMap::new();
    let mut space = Space::in_map(&mut map);
    space.0.set_past(machine().setting.past);
    UNSIGNED.insert(&mut space, &1, &7);
    act(&mut space);
}

#[test]
#[should_panic = "`value` was stored as u32, and is now i32"]
fn a_write_does_not_change_the_type_of_the_other_entries() {
    with_an_entry(|space| SIGNED_VALUES.insert(space, &2, &-7));
}

#[test]
#[should_panic = "its keys were stored as u8, and are now i8"]
fn keys_are_not_read_as_another_type() {
    with_an_entry(|space| _ = SIGNED_KEYS.get(space, &1));
}

/// Lists one type, and writes another.
struct Careless;

impl Service for Careless {
    const NAME: &'static str = "careless/1";
    type Operation = ();
    type Answer = ();

    fn apply(&self, space: &mut Space<'_>, _: &Context, (): ()) {
        SIGNED_VALUES.insert(space, &1, &-7);
    }

    fn collections(&self) -> Vec<Collection> {
        vec![UNSIGNED.listed()]
    }
}

#[test]
fn an_operation_is_undone_if_it_fills_an_empty_collection_with_an_unlisted_type() {
    // The service keeps the journal that tells whether an operation has written.
    let service = state::Service::new(Arc::new(Machine::new(Arc::new(Careless), machine().setting)));
    let answer = service.inspect(ClientId::new([7; 32]), Seq::new(1), &Bytes::new());
    assert_eq!(answer, Some(failure::<Careless>(Failure::Panicked)));
}
