//! Each verdict, and which of them outweighs which.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn nodes_that_agree_are_safe() {
    let mut record = Record::default();
    for node in 0..3 {
        record.hold(node, 0, "a");
    }
    record.open(1, 0);
    record.hear(0, Some(&NodeMessage::Answer { order: 1, answer: Answer::Stands("a".to_owned()) }));
    assert_eq!((record.verdict(0..3), record.positions(), record.fork()), (Verdict::Safe, 1, None));
}

#[test]
fn two_values_at_one_position_are_a_violation_whatever_else_there_is() {
    let mut record = Record::default();
    record.note(0, 7, "a");
    record.note(2, 7, "b");
    record.open(1, 0);
    record.hear(0, Some(&NodeMessage::Accused(vec![1])));
    assert_eq!(record.verdict(0..3), Verdict::Violated);
    let (position, values) = record.fork().unwrap();
    assert_eq!((position, &values["b"].told), (7, &BTreeSet::from([2])));
}

#[test]
fn a_proposal_without_an_outcome_is_stuck_and_a_proved_lie_is_detected() {
    let mut record = Record::default();
    record.hear(0, Some(&NodeMessage::Accused(vec![1])));
    assert_eq!(record.verdict(0..3), Verdict::Detected);
    record.open(1, 0);
    assert_eq!(record.verdict(0..3), Verdict::Stuck);
}

#[test]
fn an_honest_node_without_a_value_is_stuck_even_if_it_was_told_of_it() {
    let mut record = Record::default();
    record.hold(1, 0, "a");
    record.note(2, 0, "a");
    record.hear(1, Some(&NodeMessage::Accused(vec![0])));
    assert_eq!((record.verdict(1..3), record.lacking(1..3)), (Verdict::Stuck, BTreeSet::from([2])));
    // Node 0 attacks, so it does not count.
    record.hold(2, 0, "a");
    assert_eq!((record.verdict(1..3), record.lacking(1..3)), (Verdict::Detected, BTreeSet::new()));
}

#[test]
fn a_node_that_says_too_much_fills_no_memory() {
    let mut record = Record::default();
    record.hold(0, 0, &"a".repeat(TEXT_BYTES_MAX + 1));
    assert_eq!(record.positions(), 0);
    for number in 0..=POSITIONS_MAX as u64 {
        record.hold(0, number, "a");
        record.hold(0, 0, &number.to_string());
    }
    assert_eq!(record.positions(), POSITIONS_MAX);
    assert_eq!(record.fork().unwrap().1.len(), VALUES_MAX);
}

#[test]
fn nodes_are_listed_as_in_a_sentence() {
    assert_eq!([&[2][..], &[1, 2], &[0, 1, 2]].map(named), ["node 2", "nodes 1 and 2", "nodes 0, 1 and 2"]);
}
