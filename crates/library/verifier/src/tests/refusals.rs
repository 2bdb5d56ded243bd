//! Receipts in which every signature is valid, and which still prove nothing about the request.

use super::notary::Unsigned;
use super::*;
use synod_state::{ReplyBody, Resolution};

fn verifier() -> Verifier {
    Verifier::open(&trust_file(&first_epoch()).to_vec(), false).unwrap()
}

/// The verifier's read, as it was executed in a batch.
fn executed(cluster: &Notary, batch: u64) -> Unsigned {
    cluster.executed(batch, &[(request(&verifier()), vec![0])])
}

fn verdict(verifier: &mut Verifier, receipt: Vec<u8>) -> Result<Verified, Error> {
    verifier.verify(&request(verifier), verifier.progress().unwrap(), receipt)
}

fn refusal(why: ProofError) -> Result<Verified, Error> {
    Err(Error::Unverified(format!("the receipt does not verify: {why}")))
}

#[test]
fn the_receipt_of_an_earlier_read_of_the_same_operation_is_refused() {
    let cluster = first_epoch();
    let earlier = cluster.executed(5, &[(verifier().read("null", &[1; 16]).unwrap(), vec![0])]);
    let verdict = verdict(&mut verifier(), cluster.prove(&[earlier]));
    assert!(matches!(&verdict, Err(Error::Unverified(why)) if why.ends_with("another request")), "{verdict:?}");
}

#[test]
fn a_result_that_the_replicas_have_not_signed_is_refused() {
    let cluster = first_epoch();
    let true_one = executed(&cluster, 5);
    let mut receipt = synod_kernel::Writer::default();
    true_one.request.encode(&mut receipt);
    receipt.bytes(&Resolution::encoded(&true_one.request, ReplyBody::Executed(vec![vec![1].into()])));
    cluster.certificate(&true_one).encode(&mut receipt);
    let file = notary::file(&cluster.lineage(), &[receipt.into_bytes()]);
    assert_eq!(verdict(&mut verifier(), file), refusal(ProofError::Mismatch));
}

/// The gateway signs the requests, and so it can give two of them the same number.
#[test]
fn the_result_of_another_request_with_the_same_number_is_refused() {
    let cluster = first_epoch();
    let other = cluster.executed(5, &[(b"other".to_vec(), vec![0])]);
    let swapped = Unsigned { request: executed(&cluster, 5).request, ..other };
    assert_eq!(verdict(&mut verifier(), cluster.prove(&[swapped])), refusal(ProofError::Mismatch));
}

#[test]
fn an_epoch_that_has_ended_while_the_request_was_under_way_proves_no_batch_after_its_end() {
    let first = first_epoch();
    let second = first.changed(100, |_| {});
    let mut verifier = verifier();
    let before = verifier.progress().unwrap();
    verdict(&mut verifier, second.prove(&[executed(&second, 105)])).unwrap();
    let late = verifier.verify(&request(&verifier), before, first.prove(&[executed(&first, 101)]));
    assert!(matches!(late, Err(Error::Unverified(_))), "{late:?}");
    verifier.verify(&request(&verifier), before, first.prove(&[executed(&first, 100)])).unwrap();
}

/// One replica of that epoch could have made up the link that ends it.
#[test]
fn an_epoch_that_tolerates_no_lies_vouches_for_no_successor() {
    let weak = first_epoch().changed(100, |draft| draft.descriptor.protocol = Protocol::Paxos);
    let strong = weak.changed(200, |draft| draft.descriptor.protocol = Protocol::Pbft);
    let verdict = verdict(&mut verifier(), strong.prove(&[executed(&strong, 205)]));
    assert!(matches!(&verdict, Err(Error::Trust(why)) if why.contains("tolerates no lies")), "{verdict:?}");
}

#[test]
fn the_answer_of_another_version_of_the_service_is_not_read() {
    let upgraded = first_epoch().changed(100, |draft| draft.service = ServiceName::new("promises/2").ok());
    let verdict = verdict(&mut verifier(), upgraded.prove(&[executed(&upgraded, 105)]));
    assert!(matches!(&verdict, Err(Error::Trust(why)) if why.contains("another version")), "{verdict:?}");
}

#[test]
fn a_development_cluster_is_trusted_only_on_request() {
    let file = trust_file(&Notary::new(|draft| draft.descriptor.dev = true)).to_vec();
    assert!(matches!(Verifier::open(&file, false), Err(Error::Trust(why)) if why.contains("development")));
    assert!(Verifier::open(&file, true).is_ok());
}

#[test]
fn a_late_answer_of_an_ended_epoch_does_not_revive_that_epoch() {
    let first = first_epoch();
    let second = first.changed(100, |_| {});
    let mut verifier = verifier();
    let before = verifier.progress().unwrap();
    verdict(&mut verifier, second.prove(&[executed(&second, 105)])).unwrap();
    verifier.verify(&request(&verifier), before, first.prove(&[executed(&first, 99)])).unwrap();
    let made_up = verdict(&mut verifier, first.prove(&[executed(&first, 106)]));
    assert!(matches!(made_up, Err(Error::Unverified(_))), "{made_up:?}");
}

#[test]
fn no_receipt_of_a_proof_may_lie_after_the_end_of_its_epoch() {
    let first = first_epoch();
    let second = first.changed(100, |_| {});
    let file = first.prove(&[executed(&first, 99), executed(&first, 101), executed(&first, 100)]);
    let verified = Proof::from_file(&file.into()).unwrap().verify(&second.chain, &Weakness::ALL);
    assert!(matches!(verified, Err(ProofError::AfterEnd { .. })));
}

/// The replicas of a later epoch sign what they find in their state, which one replica may have made up before.
#[test]
fn no_receipt_of_a_proof_may_be_executed_by_an_epoch_that_tolerates_no_lies() {
    let weak = first_epoch().changed(100, |draft| draft.descriptor.protocol = Protocol::Paxos);
    let strong = weak.changed(200, |draft| draft.descriptor.protocol = Protocol::Pbft);
    let verify = |batches: [u64; 3]| {
        let file = strong.prove(&batches.map(|batch| executed(&strong, batch)));
        Proof::from_file(&file.into()).unwrap().verify(&strong.chain, &[]).err()
    };
    assert_eq!(verify([201, 100, 202]), None);
    assert_eq!(verify([201, 200, 202]), Some(ProofError::Weak(vec![Weakness::SingleReplica])));
}

#[test]
fn the_version_that_has_executed_a_request_counts_and_not_the_one_that_signs() {
    let upgraded = first_epoch().changed(100, |draft| draft.service = ServiceName::new("promises/2").ok());
    let file = TrustFile { service: "promises/2".to_owned(), ..trust_file(&first_epoch()) };
    let mut verifier = Verifier::open(&file.to_vec(), false).unwrap();
    let earlier = upgraded.executed(100, &[(request(&verifier), vec![0])]);
    let verdict = verdict(&mut verifier, upgraded.prove(&[earlier]));
    assert!(matches!(&verdict, Err(Error::Trust(why)) if why.contains("another version")), "{verdict:?}");
}
