//! The effects of an agreed order, and wrong reports about them.
#![allow(clippy::unwrap_used)]

use super::{Model, Reference};
use crate::checkers::Rule;
use crate::checkers::fixture::{batch, replica, request, request_in};
use bytes::Bytes;
use synod_kernel::process::{Executed, ExecutionOutcome};
use synod_kernel::{Request, RequestId, Seq};
use synod_state::{Refusal, ReplyBody, Resolution};

/// Answers each operation with itself.
#[derive(Clone, Debug)]
pub(crate) struct Echo;

impl Model for Echo {
    fn execute(&mut self, _: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        Ok(request.operations().collect())
    }
}

fn outcome(request: &Request, seq: u64, body: &ReplyBody) -> Executed {
    let result = Resolution::encoded(request, body.clone());
    Executed {
        request: request.key(),
        fate: ExecutionOutcome::Executed,
        seq: Seq::new(seq),
        result,
        floor: RequestId::default(),
    }
}

fn echoed(request: &Request) -> ReplyBody {
    ReplyBody::Executed(request.operations().collect())
}

/// A reference in which this request took effect at 1.
fn after(request: &Request) -> Reference<Echo> {
    let mut reference = Reference::new(Echo);
    reference.submit((0, 1), request);
    assert_eq!(reference.extend(Seq::new(1), &batch(&[request])), Ok(0));
    reference
}

#[test]
fn what_nobody_submitted_is_a_violation() {
    let (one, forged) = (request(1, "a"), request(1, "b"));
    let mut reference = Reference::new(Echo);
    reference.submit((0, 1), &one);
    assert_eq!(reference.extend(Seq::new(1), &batch(&[&forged])).unwrap_err().rule, Rule::Validity);
}

#[test]
fn a_repetition_has_no_effect_of_its_own() {
    let one = request(1, "a");
    let mut reference = after(&one);
    assert_eq!(reference.extend(Seq::new(2), &batch(&[&one])), Ok(1));
    assert_eq!(reference.effect(&one.key()).unwrap().seq, Seq::new(1));
    let twice = batch(&[&one]);
    let at = replica(0);
    let repeated = Executed { fate: ExecutionOutcome::Repeated, ..outcome(&one, 1, &echoed(&one)) };
    reference.check(at, Seq::new(2), &twice, std::slice::from_ref(&repeated)).unwrap();
    let as_work = reference.check(at, Seq::new(2), &twice, &[outcome(&one, 1, &echoed(&one))]);
    assert_eq!(as_work.unwrap_err().rule, Rule::Results, "it is no work");
    let first = reference.check(at, Seq::new(1), &twice, &[repeated]);
    assert_eq!(first.unwrap_err().rule, Rule::Results, "the first time it is");
    let again = reference.check(at, Seq::new(2), &twice, &[outcome(&one, 2, &echoed(&one))]);
    assert_eq!(again.unwrap_err().rule, Rule::Validity);
    let stale = ReplyBody::Refused(Refusal::Stale { floor: RequestId::new(9) });
    let refused = Executed { fate: ExecutionOutcome::Refused, ..outcome(&one, 2, &stale) };
    reference.check(at, Seq::new(2), &twice, &[refused]).unwrap();
    reference.check_refusal(at, &outcome(&one, 0, &stale)).unwrap();
    for (seq, body) in [(2, &stale), (0, &ReplyBody::Refused(Refusal::TooFarAhead)), (0, &echoed(&one))] {
        assert_eq!(reference.check_refusal(at, &outcome(&one, seq, body)).unwrap_err().rule, Rule::Results);
    }
    let first = reference.check(at, Seq::new(1), &twice, &[outcome(&one, 1, &stale)]);
    assert_eq!(first.unwrap_err().rule, Rule::Results, "the first time it must be executed");
}

#[test]
fn one_submission_under_two_keys_takes_effect_once() {
    let (one, again) = (request(1, "a"), request_in(2, 1, "a"));
    let mut reference = after(&one);
    reference.submit((0, 1), &again);
    assert_eq!(reference.extend(Seq::new(2), &batch(&[&again])).unwrap_err().rule, Rule::Validity);
}

#[test]
fn what_a_client_was_told_was_not_sent_takes_no_effect() {
    let (one, other) = (request(1, "a"), request(2, "b"));
    let mut reference = after(&one);
    assert_eq!(reference.rule_out((0, 1)).unwrap_err().rule, Rule::Validity, "it had taken effect");
    reference.submit((0, 2), &other);
    assert_eq!(reference.rule_out((0, 2)), Ok(()));
    assert_eq!(reference.extend(Seq::new(2), &batch(&[&other])).unwrap_err().rule, Rule::Validity);
}

#[test]
fn who_asks_the_same_again_word_for_word_asks_nothing_new() {
    let (one, other) = (request(1, "a"), request(1, "b"));
    let mut reference = after(&one);
    assert_eq!(reference.submit((0, 7), &one), (0, 1), "the first submission stands for both");
    assert_eq!(reference.submit((0, 7), &other), (0, 7), "the same key does not make it the same");
    assert_eq!(reference.seq_of(&(0, 7)), None);
}

#[test]
fn wrong_results_and_missing_outcomes_are_violations() {
    let (one, two) = (request(1, "a"), request(2, "b"));
    let reference = after(&one);
    let (at, seq, asked) = (replica(0), Seq::new(1), batch(&[&one]));
    reference.check(at, seq, &asked, &[outcome(&one, 1, &echoed(&one))]).unwrap();
    for outcomes in [vec![], vec![outcome(&one, 1, &echoed(&two))], vec![outcome(&two, 1, &echoed(&two))]] {
        assert_eq!(reference.check(at, seq, &asked, &outcomes).unwrap_err().rule, Rule::Results);
    }
    assert_eq!(reference.check_repetition(at, &outcome(&two, 1, &echoed(&two))).unwrap_err().rule, Rule::Results);
}

#[test]
fn what_its_session_keeps_out_has_no_effect_although_it_is_ordered() {
    let (far, one, near) = (request(100, "far"), request(40, "one"), request(100, "near"));
    let mut reference = Reference::new(Echo);
    for (number, request) in (1..).zip([&far, &one, &near]) {
        reference.submit((0, number), request);
    }
    // The same key is accepted once the window has moved, in the same batch, with another body.
    let asked = batch(&[&far, &one, &near]);
    assert_eq!(reference.extend(Seq::new(1), &asked), Ok(0));
    assert_eq!(reference.effect(&far.key()).unwrap().request, near.digest());
    let ahead =
        Executed { fate: ExecutionOutcome::Deferred, ..outcome(&far, 1, &ReplyBody::Refused(Refusal::TooFarAhead)) };
    let [done, last] = [&one, &near].map(|request| outcome(request, 1, &echoed(request)));
    let check = |outcomes: &[Executed]| reference.check(replica(0), Seq::new(1), &asked, outcomes);
    check(&[ahead.clone(), done.clone(), last.clone()]).unwrap();
    let early = outcome(&far, 1, &echoed(&far));
    assert_eq!(check(&[early, done.clone(), last]).unwrap_err().rule, Rule::Results);
    assert_eq!(check(&[ahead.clone(), done, ahead]).unwrap_err().rule, Rule::Results);
}

#[test]
fn a_replica_forgets_no_results_for_which_there_is_space() {
    let one = request(1, "a");
    let forgotten = ReplyBody::Refused(Refusal::ResultForgotten { seq: Seq::new(1) });
    let found = after(&one).check_repetition(replica(0), &outcome(&one, 1, &forgotten));
    assert_eq!(found.unwrap_err().rule, Rule::Results);
}

#[test]
fn of_two_bodies_with_one_key_each_is_told_what_became_of_it() {
    let (one, other) = (request(1, "a"), request(1, "b"));
    let mut reference = after(&one);
    reference.submit((0, 2), &other);
    let (seq, asked) = (Seq::new(2), batch(&[&one, &other]));
    assert_eq!(reference.extend(seq, &asked), Ok(2));
    let refused = ReplyBody::Refused(Refusal::DifferentBody);
    let told = |[of_one, of_other]: [&ReplyBody; 2]| {
        let repeated = Executed { fate: ExecutionOutcome::Repeated, ..outcome(&one, 1, of_one) };
        let kept_out = Executed { fate: ExecutionOutcome::Refused, ..outcome(&other, 1, of_other) };
        reference.check(replica(0), seq, &asked, &[repeated, kept_out]).map_err(|found| found.rule)
    };
    assert_eq!(told([&echoed(&one), &refused]), Ok(()));
    assert_eq!(told([&refused, &refused]), Err(Rule::Results), "it is the same request");
    assert_eq!(told([&echoed(&one), &echoed(&one)]), Err(Rule::Results), "these are the results of the other");
    let swapped = [&other, &one]
        .map(|request| Executed { fate: ExecutionOutcome::Repeated, ..outcome(request, 1, &echoed(&one)) });
    assert_eq!(reference.check(replica(0), seq, &asked, &swapped).unwrap_err().rule, Rule::Results);
}
