//! What is shown of attacks that break a promise, that are noticed, and that have no effect.
#![allow(clippy::unwrap_used)]

use super::{Demonstration, Shown};
use crate::attack::Attack;
use crate::protocol::Protocol;
use crate::verdict::Verdict;
use std::ops::Range;
use synod_testkit::chooser::Fit;

fn shown(protocol: Protocol, attack: &str, seeds: Range<u64>) -> Shown {
    let replicas = protocol.usual_replicas();
    let membership = protocol.membership(replicas, protocol.most_faults(replicas)).unwrap();
    let attack = Attack::named(attack, protocol).unwrap();
    Demonstration { protocol, membership, attack }.show(seeds, |_| {})
}

#[test]
fn a_fork_is_shown_in_a_few_lines_that_play_again() {
    let shown = shown(Protocol::Paxos, "two-values", 0..1);
    assert_eq!(shown.verdict, Verdict::Violated);
    assert!(
        shown.transcript.len() < 40 && shown.transcript.last().unwrap().contains("showed"),
        "{:#?}",
        shown.transcript
    );
    let (_, sentence) = shown.broken.unwrap();
    assert!(sentence.ends_with("and replica 0 had executed A"), "{sentence}");
    let again = shown.trace.replay(Fit::Exact);
    assert_eq!((again.difference, again.outcome), (None, shown.trace.expected));
}

#[test]
fn a_liar_that_is_found_out_is_named() {
    let shown = shown(Protocol::GuardedPaxos, "two-values", 0..1);
    assert_eq!((shown.verdict, shown.broken), (Verdict::Detected, None));
    assert_eq!(shown.accused.into_iter().collect::<Vec<_>>(), shown.trace.setup.options.corrupt);
}

#[test]
fn it_finds_a_run_in_which_an_attack_does_harm() {
    let shown = shown(Protocol::Paxos, "own-value", 0..400);
    assert_eq!(shown.verdict, Verdict::Violated);
    assert_eq!(shown.trace.setup.options.corrupt.len(), 1, "one liar is enough");
}

#[test]
fn what_is_withstood_is_shown_as_well() {
    let shown = shown(Protocol::Pbft, "silent", 0..1);
    assert_eq!((shown.verdict, shown.runs), (Verdict::Safe, 5));
    assert!(!shown.transcript.is_empty());
}
