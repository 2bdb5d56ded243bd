//! What the receipts of a user's counter and of its requests prove.

use super::notary::secret;
use super::*;

/// A verifier to which batch 10 was proved.
fn verifier() -> Verifier {
    let mut verifier = Verifier::open(&trust_file(&first_epoch()).to_vec(), false).unwrap();
    let read = request(&verifier);
    verdict(&mut verifier, &read, 10, &[0]).unwrap();
    verifier
}

/// The answer in the receipt of a request that was executed in this batch, with this result.
fn verdict(verifier: &mut Verifier, request: &[u8], batch: u64, result: &[u8]) -> Result<Value, Error> {
    let cluster = first_epoch();
    let receipt = cluster.prove(&[cluster.executed(batch, &[(request.to_vec(), result.to_vec())])]);
    Ok(verifier.verify(request, verifier.progress()?, receipt)?.answer)
}

#[test]
fn a_request_that_was_not_taken_is_told_from_one_that_has_failed_for_good() {
    let mut verifier = verifier();
    let signed = verifier.sign(&secret(1), 0, "null").unwrap();
    assert_eq!(verdict(&mut verifier, &signed, 11, &[1]), Err(Error::Refused(Value::Null)));
    assert_eq!(verdict(&mut verifier, &signed, 12, &[0, 1]), Err(Error::Failed(Value::Null)));
    assert_eq!(verdict(&mut verifier, &signed, 13, &[0, 0]), Ok(Value::Null));
}

#[test]
fn an_earlier_batch_shows_a_loss_in_the_receipt_of_a_counter_and_none_in_that_of_a_request() {
    let mut verifier = verifier();
    let signed = verifier.sign(&secret(1), 0, "null").unwrap();
    assert_eq!(verdict(&mut verifier, &signed, 5, &[0, 0]), Ok(Value::Null));
    let counter = verifier.counter([1; 32], &[0; 16]);
    assert!(matches!(verdict(&mut verifier, &counter, 6, &[0, 3]), Err(Error::Behind(_))));
}

#[test]
fn an_answer_that_was_on_its_way_when_a_loss_was_noticed_is_refused() {
    let mut verifier = verifier();
    let counter = verifier.counter([1; 32], &[0; 16]);
    let before = verifier.progress().unwrap();
    assert!(matches!(verdict(&mut verifier, &counter, 6, &[0, 3]), Err(Error::Behind(_))));

    let cluster = first_epoch();
    let receipt = cluster.prove(&[cluster.executed(20, &[(counter.clone(), vec![0, 3])])]);
    assert!(matches!(verifier.verify(&counter, before, receipt), Err(Error::Behind(_))));
}

#[test]
fn no_earlier_receipt_fits_a_question_for_a_counter() {
    let verifier = verifier();
    assert_ne!(verifier.counter([1; 32], &[0; 16]), verifier.counter([1; 32], &[1; 16]));
}
