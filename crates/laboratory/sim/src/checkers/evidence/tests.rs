//! Accusations that are right, wrong or missing.
#![allow(clippy::unwrap_used)]

use super::{HeardVow, Testimony, accuses};
use crate::checkers::Rule;
use crate::checkers::fixture::replica;
use synod_kernel::process::Question;
use synod_kernel::{Digest, Seq};

#[test]
fn liars_are_accused_rightly() {
    assert_eq!(accuses(replica(0), &[], |_| true), Ok(()));
    assert_eq!(accuses(replica(0), &[replica(2)], |id| id != replica(2)), Ok(()));
}

#[test]
fn an_accusation_of_somebody_honest_is_a_violation() {
    let violation = accuses(replica(0), &[replica(2), replica(3)], |id| id != replica(2)).unwrap_err();
    assert_eq!(violation.rule, Rule::SoundEvidence);
    assert!(violation.sentence.contains("accuses replica 3"), "{violation}");
}

#[test]
fn a_replica_that_is_told_two_things_and_says_nothing_is_flagged() {
    let question = |seq| Question { statement: 1, view: None, seq: Some(Seq::new(seq)) };
    let (one, other) = (Digest::ZERO, Digest::of("test", b"other"));
    let mut testimony = Testimony::new(2);
    let mut told = |life, seq, answer, accused: &[_]| {
        testimony.told(replica(1), life, HeardVow { by: replica(3), question: question(seq), answer }, accused)
    };
    told(1, 1, one, &[]).unwrap();
    told(1, 1, one, &[]).unwrap();
    told(1, 2, other, &[]).unwrap();
    told(1, 1, other, &[replica(3)]).unwrap();
    // The replica may have lost the first answer in a crash.
    told(2, 1, other, &[]).unwrap();
    let violation = told(2, 1, one, &[replica(2)]).unwrap_err();
    assert_eq!(violation.rule, Rule::CompleteEvidence);
    assert!(violation.sentence.contains("replica 1, which was told both"), "{violation}");
}
