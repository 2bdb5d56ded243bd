//! The output of the system is parsed, and anything else is ignored.

use super::*;

#[test]
fn memory_is_read() {
    assert_eq!(parse_memory("MemTotal:       16384 kB\nMemFree:  1 kB\n"), Some(16 << 20));
    assert_eq!(parse_memory("MemFree: 1 kB\n"), None);
    assert_eq!(parse_memory("MemTotal: much\n"), None);
}
