//! A migration keeps the limits of the state, and goes exactly as far as the switch.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{Context, Item};
use synod_state::Terms;

const FILE: Item<Vec<u8>> = Item::new("file");
const IS_THIRD: Item<bool> = Item::new("is-third");

type Change = fn(&mut Space<'_>);

/// Only this version has a quota of its own.
struct First;
/// These two have the migration to the second version.
struct Second(Change);
struct Third(Change);

impl Service for First {
    const NAME: &'static str = "files/1";
    const QUOTA_BYTES: u64 = 8 << 30;
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}
}

impl Service for Second {
    const NAME: &'static str = "files/2";
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(First, self.0))
    }
}

impl Service for Third {
    const NAME: &'static str = "files/3";
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}

    fn upgrade(&self) -> Option<Upgrade> {
        Some(Upgrade::new(Second(self.0), |space| IS_THIRD.set(space, &true)))
    }
}

/// Whether the program of the third version migrates from the first one to the version `To`.
fn migrates<To: Service>(mut space: Space<'_>, to_second: Change) -> bool {
    let program = Program::of(Arc::new(Third(to_second))).unwrap();
    let migrations = program.migrations_from(Some(&service::name::<First>())).unwrap();
    space.0.set_past(Past { is_checked: true, ..Past::default() });
    migrations.run(&mut space, Some(&service::name::<To>()))
}

#[test]
fn a_quota_that_a_skipped_version_has_lost_fails_the_trial_and_not_the_switch() {
    let mut state = MerkleMap::new();
    let trial = Space(synod_state::Space::new(&mut state).on_terms(Terms { is_trial: true, ..Terms::default() }));
    assert!(!migrates::<Third>(trial, |_| ()));
    assert!(migrates::<Third>(Space::in_map(&mut MerkleMap::new()), |_| ()));
}

#[test]
fn what_a_migration_writes_counts_towards_the_quota() {
    let mut state = MerkleMap::new();
    assert!(migrates::<Third>(Space::in_map(&mut state), |space| FILE.set(space, &vec![0; 3000])));
    let stored = quota::stored(&Space::in_map(&mut state));
    assert!((3000..4000).contains(&stored), "{stored}");
}

#[test]
fn a_migration_fails_if_one_of_its_writes_is_refused() {
    assert!(!migrates::<Third>(Space::in_map(&mut MerkleMap::new()), |space| space.set(&[0; 2000], b"")));
}

#[test]
fn a_switch_to_an_earlier_version_of_the_program_runs_no_later_migration() {
    let mut state = MerkleMap::new();
    assert!(migrates::<Second>(Space::in_map(&mut state), |_| ()));
    assert_eq!(IS_THIRD.get(&Space::in_map(&mut state)), None);
}
