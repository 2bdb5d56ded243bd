//! How sizes are read.

use super::parse_size;

#[test]
fn only_units_with_an_i_are_binary_and_what_is_too_large_is_refused() {
    let sizes = ["512MiB", "1.5Gi", "64G", "16384PiB"].map(parse_size);
    assert_eq!(sizes, [Some(512 << 20), Some(3 << 29), Some(64_000_000_000), None]);
}

#[test]
fn a_fraction_needs_a_unit() {
    assert_eq!(["1.5", "1.5B", "1.5 b", "1.5kB"].map(parse_size), [None, None, None, Some(1500)]);
}
