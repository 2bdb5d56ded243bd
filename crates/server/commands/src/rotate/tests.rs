//! Keys that wait for a change are never replaced.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{cluster, joined_folder};

#[test]
fn a_second_rotation_gives_the_card_of_the_keys_that_wait() {
    let home = tempfile::tempdir().unwrap();
    let dir = joined_folder(home.path(), Role::Operator, &cluster());
    assert_eq!(operator(&dir).unwrap(), operator(&dir).unwrap());
    let dir = joined_folder(home.path(), Role::Replica, &cluster());
    assert_eq!(replica(&dir).unwrap(), replica(&dir).unwrap());
}
