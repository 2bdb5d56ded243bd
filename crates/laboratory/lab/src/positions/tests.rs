//! Which value has which position.
#![allow(clippy::unwrap_used)]

use super::*;
use std::sync::Mutex;
use synod_kernel::{ClientId, Seq};
use synod_state::map::MerkleMap;

fn ask(map: &mut MerkleMap, machine: &impl StateMachine, operation: &Bytes) -> Decision {
    let context = Context { client: ClientId::new([1; 32]), seq: Seq::new(1), index: 0, room: 1 << 10 };
    Decision::decode(&machine.apply(&mut Space::new(map), &context, operation)).unwrap()
}

fn proposal(position: u64, value: &'static str) -> Bytes {
    Proposal { position, value: Bytes::from_static(value.as_bytes()) }.encode()
}

#[test]
fn the_first_value_stays_and_positions_are_filled_in_order() {
    let told = std::sync::Arc::new(Mutex::new(Vec::new()));
    let notes = told.clone();
    let machine = Positions(move |position, value: &Bytes| notes.lock().unwrap().push((position, value.clone())));
    let mut map = MerkleMap::default();
    assert_eq!(ask(&mut map, &machine, &proposal(0, "a")), Decision::Stands("a".into()));
    assert_eq!(ask(&mut map, &machine, &proposal(0, "b")), Decision::Stands("a".into()));
    assert_eq!(ask(&mut map, &machine, &proposal(2, "c")), Decision::Future(1));
    assert_eq!(ask(&mut map, &machine, &proposal(u64::MAX, "c")), Decision::Future(1));
    assert_eq!(ask(&mut map, &machine, &proposal(1, "b")), Decision::Stands("b".into()));
    assert_eq!(*told.lock().unwrap(), [(0, "a".into()), (1, "b".into())]);
}

#[test]
fn what_is_no_proposal_is_refused() {
    let mut map = MerkleMap::default();
    let long = Proposal { position: 0, value: vec![0; VALUE_BYTES_MAX + 1].into() }.encode();
    for operation in [Bytes::new(), Bytes::from_static(b"1234567"), long] {
        assert_eq!(ask(&mut map, &Positions(|_, _: &Bytes| ()), &operation), Decision::Refused);
    }
    assert_eq!(Decision::decode(&Bytes::from_static(b">123")), None);
}
