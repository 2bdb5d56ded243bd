//! The bound grows with what it depends on, and is no surprise for the default.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::Faults;

#[test]
fn the_default_for_three_is_published() {
    let members = Membership::new(3, Faults::Crash(1)).unwrap();
    assert_eq!(memory_max(&Parameters::default(), &members) >> 20, 3922);
}
