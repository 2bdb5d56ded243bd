//! Names and numbers tell protocols apart, and sizes are the smallest that are allowed.

use super::*;

#[test]
fn names_and_numbers_tell_protocols_apart() {
    for (position, protocol) in Protocol::ALL.into_iter().enumerate() {
        assert_eq!(Protocol::named(protocol.name()), Some(protocol));
        assert_eq!(usize::from(protocol.number()), position + 1);
    }
    assert_eq!(Protocol::named("raft"), None);
}

#[test]
fn nobody_is_told_that_a_protocol_for_crashes_survives_lies() {
    for protocol in Protocol::ALL {
        assert_eq!(protocol.harm().contains("lie"), protocol.survives_lies(), "{protocol}");
    }
}

#[test]
fn the_most_faults_are_the_most_that_are_allowed() {
    for protocol in Protocol::ALL {
        for replicas in 1..=20 {
            let most = protocol.most_faults(replicas);
            assert!(protocol.membership(replicas, most).is_ok() && protocol.membership(replicas, most + 1).is_err());
            assert!(protocol.fewest_replicas(most) <= u32::from(replicas));
            assert!(protocol.fewest_replicas(most + 1) > u32::from(replicas));
        }
        assert_eq!(protocol.fewest_replicas(1), u32::from(protocol.usual_replicas()));
    }
}
