//! Every attack that we know of, and what comes of it: for people to read, and for tests to check.

use synod_lab::grid;

/// The list. Its verdicts are those of the runs that it names.
pub fn attacks() -> String {
    include_str!("attacks.txt").to_owned() + &grid::table().expect("what is written down is complete")
}
