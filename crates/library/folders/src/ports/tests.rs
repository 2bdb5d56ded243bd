//! Ports are handed out once, although nobody listens on them yet.
#![allow(clippy::unwrap_used)]

use super::*;
use std::collections::BTreeSet;

/// No other test of this crate may reserve ports, because its reservations would displace those of this test.
#[test]
fn ports_are_handed_out_once_and_reservations_are_bounded() {
    let count = 2 * BLOCK;
    for _ in 0..10 {
        let firsts: Vec<u16> = (0..RESERVED_MAX / 2).map(|_| free(count).unwrap()).collect();
        let ports: BTreeSet<u16> = firsts.iter().flat_map(|first| *first..first + count).collect();
        assert_eq!(ports.len(), firsts.len() * usize::from(count), "{firsts:?}");
        assert_eq!(RESERVED.lock().unwrap().len(), RESERVED_MAX);
    }
    let first = free(1).unwrap();
    TcpListener::bind((Ipv4Addr::LOCALHOST, first)).expect("a reservation does not hinder a replica");
}

#[test]
fn more_ports_than_there_are_are_refused() {
    assert_eq!([free(PORTS.end - PORTS.start + 1), free(u16::MAX)], [None, None]);
}
