//! No new prefix takes keys from a keyring of release 1.1.0 without its secrets.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_shorter_or_a_longer_prefix_is_declared_only_together_with_the_adoption() {
    let memory = Memory::parse(include_str!("../../../../keyring/tests/format-1/keyring.toml")).unwrap();
    let (old, _) = memory.inherited.by_prefix().next().unwrap();
    let passes = |prefixes: &[&str], adopted| {
        let prefixes = prefixes.iter().map(|prefix| Bytes::copy_from_slice(prefix.as_bytes())).collect();
        check_inherited(&memory, &prefixes, adopted).is_ok()
    };
    for other in ["", &format!("{old}inner/")] {
        assert!(!passes(&[other], None), "{other}");
        assert!(!passes(&[other], Some(&memory.inherited)), "{other}");
        assert!(passes(&[other, old], Some(&memory.inherited)), "{other}");
    }
    assert!(passes(&["elsewhere/"], None));
}
