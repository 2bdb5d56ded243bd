//! No operation reads a collection as another type than it was stored with, or stores one that is not listed.

use super::*;
use crate::collections::shapes::{check_all, check_names};
use crate::{Events, Map};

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

/// Whether something is refused for its type, in a state with one collection of each kind, all of unsigned numbers.
fn is_refused(is_migrating: bool, act: impl FnOnce(&mut Space<'_>)) -> bool {
    let mut outcome = Ok(());
    with_an_entry(|space| {
        Item::<u32>::new("item").set(space, &7);
        Events::<u32>::new("events").emit(space, &7);
        Timers::<u8>::new("timers").set(space, &1, Duration::ZERO);
        space.0.set_past(Past { is_migrating, ..space.0.past() });
        outcome = catch_unwind(AssertUnwindSafe(|| act(space)));
    });
    outcome.is_err_and(|panic| panic_message(&*panic).contains("holds another type"))
}

#[test]
fn every_access_checks_the_type() {
    let accesses: [fn(&mut Space<'_>); 9] = [
        |space| _ = SIGNED_KEYS.contains(space, &1),
        |space| _ = SIGNED_VALUES.remove(space, &1),
        |space| _ = SIGNED_VALUES.range(space, ..).count(),
        |space| _ = Item::<i32>::new("item").get(space),
        |space| Item::<i32>::new("item").set(space, &-7),
        |space| _ = Events::<i32>::new("events").emit(space, &-7),
        |space| Timers::<i8>::new("timers").set(space, &2, Duration::ZERO),
        |space| _ = Timers::<i8>::new("timers").cancel(space, &1),
        |space| _ = Timers::<i8>::new("timers").remaining(space, &1),
    ];
    for (position, access) in accesses.into_iter().enumerate() {
        assert!(is_refused(false, access), "access {position}");
    }
}

#[test]
fn a_migration_may_give_an_item_another_type_but_not_the_entries_of_a_map() {
    assert!(!is_refused(true, |space| Item::<i32>::new("item").set(space, &-7)));
    assert!(is_refused(true, |space| Item::<i32>::new("numbers").set(space, &-7)));
}

#[test]
fn timers_take_another_type_once_their_own_collection_is_empty() {
    with_an_entry(|space| {
        let earlier = Timers::<u8>::new("a");
        earlier.set(space, &1, Duration::ZERO);
        Timers::<u8>::new("ab").set(space, &1, Duration::ZERO);
        earlier.cancel(space, &1);
        assert_eq!(Timers::<i8>::new("a").listed().check(space), Ok(()));
    });
}

#[test]
fn every_listed_collection_is_checked_and_compared_with_all_others() {
    with_an_entry(|space| assert!(check_all(&[COUNT.listed(), SIGNED_VALUES.listed(), TEXT.listed()], space).is_err()));
    assert!(check_names("numbers/1", &[UNSIGNED.listed(), COUNT.listed(), SIGNED_VALUES.listed()]).is_err());
    assert!(check_names("numbers/1", &[UNSIGNED.listed(), Events::<u8>::new("numbers").listed()]).is_ok());
}
