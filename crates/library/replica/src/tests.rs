//! Which memory limit is reported as too low.

use super::*;

#[test]
fn the_one_with_the_least_memory_is_named_if_it_is_too_little() {
    let less = |machine: Option<u64>, group: Option<u64>| {
        less_memory(1000 << 20, machine.map(|mebibytes| mebibytes << 20), group.map(|mebibytes| mebibytes << 20))
    };
    let (machine, group) = (
        Some("this machine has 500 MiB of memory".to_owned()),
        Some("this container or service is allowed 300 MiB of memory".to_owned()),
    );
    assert_eq!(less(Some(500), None), machine);
    assert_eq!(less(Some(500), Some(900)), machine);
    assert_eq!(less(Some(500), Some(300)), group);
    assert_eq!(less(Some(2000), Some(300)), group);
    assert_eq!(less(Some(2000), Some(1000)), None);
    assert_eq!(less(None, None), None);
}
