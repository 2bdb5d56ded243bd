//! The names that courses use stand for an attack on every protocol.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn every_classic_name_is_an_attack_on_every_protocol() {
    for protocol in Protocol::ALL {
        for Classic { name, .. } in CLASSICS {
            let known = attack(protocol, Some(name)).unwrap();
            assert_eq!(classic_name(known.name()), Some(name), "{protocol}");
            assert_eq!(attack(protocol, Some(&name.to_lowercase())).unwrap(), known);
        }
    }
    assert_eq!(attack(Protocol::Paxos, Some("IGNORE_PREPARED")).unwrap().name(), "own-value");
    assert_eq!(attack(Protocol::Paxos, None).unwrap(), Attack::NONE);
}

#[test]
fn attacks_that_need_the_simulator_are_refused_with_the_command_for_it() {
    assert_eq!(attack(Protocol::Pbft, Some(SCHEDULE)).unwrap().name(), SCHEDULE);
    assert!(attack_by_nodes(Protocol::Pbft, Some("keep-apart")).is_ok(), "it lies as well");
    for (name, command) in [
        (SCHEDULE, "synod lab run --protocol pbft --attack schedule"),
        (CONSPIRE, "synod sim --protocol pbft --attack conspire"),
    ] {
        let refused = attack_by_nodes(Protocol::Pbft, Some(name)).unwrap_err();
        assert!(refused.message().unwrap().contains(command), "{refused:?}");
    }
}
