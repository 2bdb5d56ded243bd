//! A cluster begins only with a first state that is whole, and that its service can read.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{ClusterBuilder, Context, Protocol};

struct Idle;

impl Service for Idle {
    const NAME: &'static str = "idle/1";
    type Operation = ();
    type Answer = ();

    fn apply(&self, _: &mut Space<'_>, _: &Context, (): ()) {}
}

#[test]
fn there_is_no_first_state_that_lacks_a_refused_write() {
    let made = FirstState::of::<Idle>(|space| space.set(&[0; 2000], b""));
    assert_eq!(made.unwrap_err(), Failure::KeyTooLong { bytes: 2000 });
}

#[test]
fn no_cluster_is_made_that_would_misread_or_ignore_its_first_state() {
    let first = FirstState::of::<Idle>(|space| space.set(b"owner", b"ann")).unwrap();
    let place = tempfile::tempdir().unwrap();
    let folder = place.path().join("try");
    let other_version = ClusterBuilder::edition_2028().starting_with(&first).create_for("idle/2", &folder);
    assert!(matches!(other_version, Err(Error::OtherFirstState { .. })));
    for builder in [ClusterBuilder::edition_2027(), ClusterBuilder::edition_2028().protocol(Protocol::GuardedPaxos)] {
        assert!(matches!(builder.starting_with(&first).create::<Idle>(&folder), Err(Error::NoFirstState)));
    }
    assert!(!folder.exists());
}
