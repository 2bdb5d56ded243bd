//! Whether a process ignores SIGHUP.

use super::*;

#[test]
fn whoever_is_started_to_go_on_without_a_terminal_is_known() {
    let status = |mask: &str| format!("Name:\tsynod\nSigBlk:\t0000000000000001\nSigIgn:\t{mask}\nSigCgt:\t1\n");
    assert!(ignores_hangup(&status("0000000000001001")));
    assert!(!ignores_hangup(&status("0000000000001000")));
    assert!(!ignores_hangup("Name:\tsynod\n"));
}
