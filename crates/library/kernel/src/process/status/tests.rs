//! Whatever a replica does has a word that others can read.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::codec::{Encode, decode_own};
use crate::fixture::{scope, status};

#[test]
fn every_state_is_a_word_that_is_sent_and_understood() {
    let diverging = |differing| ReplicaState::Diverging { differing, checkpoints: u8::MAX };
    let plain = [ReplicaState::Normal, ReplicaState::CatchingUp, ReplicaState::ViewChange, ReplicaState::Transfer];
    let others = [ReplicaState::TransferAndViewChange, diverging(0), diverging(u8::MAX)];
    for state in plain.into_iter().chain(others) {
        let sent = Status { state: state.to_string(), ..status() };
        let read: Status = decode_own(sent.to_bytes().into(), &scope()).unwrap();
        assert_eq!(read.replica_state(), Some(state), "{state}");
    }
}

#[test]
fn other_words_are_no_state() {
    for word in
        ["", "Normal", "transfer, view-change", "diverging", "diverging:03/8", "diverging:+3/8", "diverging:300/8"]
    {
        assert_eq!(ReplicaState::from_word(word), None, "{word}");
    }
}
