//! What whoever carries a change or a vote might try, and what comes of it.

use crate::fixture::{ask_as, count};
use crate::governed::{ADMINISTRATOR, GUEST, Governed, OPERATOR, WORKER, client, governance, id, public, secret};
use crate::joint::{ALICE, BOB, CAROL, register};
use synod_governance::{Denial, Proposal, SystemAnswer, SystemOperation};
use synod_kernel::change::{ChangeError, Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{DescriptorError, OperatorEntry};
use synod_kernel::{Batch, Seq};

/// The switch to a successor, with a consent for each position that the key with this number has signed.
fn switch(successor: &Successor, signers: [u8; 4]) -> SystemOperation {
    let digest = successor.draft.digest();
    let consent = |(position, key)| Endorsement { position, signature: secret(key).sign(&consent_statement(&digest)) };
    SystemOperation::Switch { successor: digest, consents: (0..).zip(signers).map(consent).collect() }
}

/// A cluster with an announced change.
fn changing() -> (Governed, Successor) {
    let mut it = Governed::new(Some(governance()));
    let successor = it.successor(1, |_| ());
    it.announce(&successor).unwrap();
    (it, successor)
}

#[test]
fn one_replica_cannot_consent_for_the_others() {
    let (mut it, successor) = changing();
    assert_eq!(it.govern(ADMINISTRATOR, &switch(&successor, [10; 4])), Err(Denial::TooFewConsents));
    assert_eq!(it.govern(ADMINISTRATOR, &switch(&successor, [10, 11, 12, 13])), Ok(()));
}

#[test]
fn a_request_behind_the_switch_in_its_batch_is_not_executed() {
    let (mut it, successor) = changing();
    let switch = ask_as(id(ADMINISTRATOR), 1, 3, &[&switch(&successor, [10, 11, 12, 13]).encoded()]);
    let batch = Batch::new(vec![switch, ask_as(id(WORKER), 1, 1, &[b"add"])]);
    assert_eq!(it.service.execute(Seq::new(2), &batch).len(), 1);
    assert_eq!(count(&it.service), 0);
}

#[test]
fn a_successor_cannot_drop_the_rules() {
    let it = Governed::joint();
    let successor = it.successor(1, |draft| draft.descriptor.governance.as_mut().unwrap().rules = None);
    assert_eq!(successor.review(&it.cluster), Err(ChangeError::EarlierFormat));
}

#[test]
fn a_successor_cannot_give_an_operator_a_second_vote() {
    let it = Governed::joint();
    let successor = it.successor(1, |draft| {
        draft.descriptor.clients.push(client(GUEST));
        draft.descriptor.governance.as_mut().unwrap().administrators.push(id(GUEST));
    });
    let why = "joint governance needs exactly one administrator for each operator";
    assert_eq!(successor.review(&it.cluster), Err(ChangeError::Descriptor(DescriptorError::Parameter(why))));
}

#[test]
fn a_vote_does_not_fit_a_later_proposal_of_the_same_action() {
    let mut it = Governed::joint();
    let SystemAnswer::Pending(proposal) = it.propose(ALICE, register("guest", GUEST)) else { panic!() };
    let later = Proposal { number: proposal.number + 1, ..proposal.clone() };
    assert_ne!(later.digest(&it.cluster), proposal.digest(&it.cluster));
}

#[test]
fn where_two_operators_may_be_faulty_it_takes_three_to_decide() {
    let mut descriptor = Governed::joint().cluster.contents().clone();
    descriptor.operators.push(OperatorEntry { name: GUEST.to_string(), key: public(OPERATOR + 4) });
    descriptor.clients.push(client(GUEST));
    let governance = descriptor.governance.as_mut().unwrap();
    governance.administrators.push(id(GUEST));
    governance.faulty_operators = 2;
    let mut it = Governed::of(descriptor);
    let answers = [ALICE, BOB, CAROL].map(|voter| it.propose(voter, register("newcomer", 34)));
    assert!(matches!(answers, [SystemAnswer::Pending(_), SystemAnswer::Pending(_), SystemAnswer::Done]), "{answers:?}");
}
