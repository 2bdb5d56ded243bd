//! Under an edition, a client gets a bounded share of large results in each batch, and its other requests wait.

use crate::fixture::{ask_as, count};
use crate::governed::{Governed, id};
use crate::joint::{BOB, SHOP};
use synod_governance::SystemOperation;
use synod_kernel::ExecutionOutcome::{Deferred, Executed, Repeated};
use synod_kernel::{Batch, ExecutionOutcome, Request, Seq};
use synod_state::is_postponement;

fn large(sender: u8, number: u64) -> Request {
    ask_as(id(sender), 1000, number, &[b"fill 3000000"])
}

fn fates(it: &mut Governed, requests: &[Request]) -> Vec<ExecutionOutcome> {
    it.seq += 1;
    let outcomes = it.service.execute(Seq::new(it.seq), &Batch::new(requests.to_vec()));
    for (outcome, request) in outcomes.iter().zip(requests) {
        assert_eq!(is_postponement(&outcome.result, request), outcome.fate == Deferred);
    }
    outcomes.iter().map(|outcome| outcome.fate).collect()
}

#[test]
fn requests_beyond_the_share_change_nothing_and_are_executed_in_a_later_batch() {
    let mut it = Governed::retaining_for(600).with_edition();
    let mut requests = Vec::from([1, 2, 3, 4, 1].map(|number| large(SHOP, number)));
    let list = SystemOperation::Clients { after: None }.encoded();
    requests.extend([large(BOB, 1), ask_as(id(SHOP), 1000, 5, &[&list])]);
    let before = count(&it.service);
    assert_eq!(fates(&mut it, &requests), [Executed, Executed, Deferred, Deferred, Repeated, Executed, Executed]);
    assert_eq!(count(&it.service), before + 2, "the operator may not write");
    assert_eq!(fates(&mut it, &requests[..4]), [Repeated, Repeated, Executed, Executed]);
}

#[test]
fn without_an_edition_no_request_is_postponed() {
    let requests = [1, 2, 3, 4].map(|number| large(SHOP, number));
    let mut it = Governed::retaining_for(600);
    assert_eq!(fates(&mut it, &requests), [Executed; 4]);
    assert_eq!(count(&it.service), 4);
}
