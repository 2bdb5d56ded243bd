//! No table is missing from a restore by oversight.
#![allow(clippy::unwrap_used)]

use super::*;

/// The tables that a restore does without, or gets by reference. Whoever adds a table has to list it here, or else give
/// snapshots a new format, because the ranges of format 2 cannot change.
const LEFT_OUT: [&str; 10] =
    ["DELETED", "CHANGES", "REPLACED", "OWNERS", "SETTINGS", "UNDO", "ERASED", "UNDONE", "OLDEST_DELETIONS", "RECENT"];

#[test]
fn every_table_is_in_the_current_state_or_is_left_out_on_purpose() {
    let tables = include_str!("../tables.rs").lines().filter_map(|line| {
        let (name, number) = line.strip_prefix("pub(crate) const ")?.strip_suffix(';')?.split_once(": u8 = ")?;
        Some((name, number.parse::<u8>().unwrap()))
    });
    let missing = tables.filter(|(_, number)| !current_state().has_in_range(&map_key(&[*number])));
    assert_eq!(missing.map(|(name, _)| name).collect::<Vec<_>>(), LEFT_OUT);
}
