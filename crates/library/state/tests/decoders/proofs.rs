//! No change of a proof goes unnoticed. The rules one by one are tested by the vectors in `checks/vectors`.
#![allow(clippy::unwrap_used)]

use crate::check::{self, ANSWERED, FIRST_EPOCH};
use crate::harness::{Files, flipped, patched, with_damage};
use crate::notary::{self, Notary, Unsigned};
use crate::verdict::Verdict;
use bytes::Bytes;
use synod_client_logic::receipt::{MAX_PROOF_BYTES, MAX_RECEIPTS, Proof, ProofError};
use synod_kernel::Signature;
use synod_kernel::change::Possession;
use synod_state::ReplyBody;
use synod_testkit::chooser::{Chooser, Seeded};

fn answered(notary: &Notary) -> Unsigned {
    notary.executed(5, &[(ANSWERED.0.to_vec(), ANSWERED.1.to_vec())])
}

/// The cluster with a new replica, and with a proof of possession that nobody needs.
fn second_epoch(needless: Possession) -> Notary {
    let mut link = FIRST_EPOCH.link(3, |draft| draft.descriptor.replicas[1] = notary::replica(1, 14));
    link.successor.possessions.push(needless);
    let mut notary = FIRST_EPOCH.clone();
    notary.chain.extend(link).unwrap();
    notary
}

fn made(notary: &Notary) -> Proof {
    let (unsigned, body) = (answered(notary), ReplyBody::Executed(vec![Bytes::from_static(ANSWERED.1)]));
    Proof::new(&notary.chain, unsigned.request.clone(), body, notary.certificate(&unsigned))
}

fn across_epochs() -> Vec<u8> {
    made(&second_epoch(Possession::prove(&notary::secret(15)))).to_file()
}

pub(crate) fn corpus() -> Files {
    let first = FIRST_EPOCH.prove(&[answered(&FIRST_EPOCH)]);
    let mut files = with_damage("first-epoch", &first);
    files.extend([
        ("valid-second-epoch".to_owned(), across_epochs()),
        ("forged-cluster".to_owned(), flipped(&first, 20)),
        ("forged-signature".to_owned(), flipped(&first, first.len() - 40)),
        ("malformed-format".to_owned(), patched(&first, 12, b"2")),
        ("malformed-count-of-links".to_owned(), patched(&first, 46, &[0xff; 4])),
    ]);
    files
}

#[test]
fn a_change_of_any_byte_is_noticed() {
    let (file, mut chooser) = (across_epochs(), Seeded::new(1));
    assert_eq!(check::proof(&file), Verdict::Valid);
    for (at, byte) in file.iter().enumerate() {
        let change = 1 + u8::try_from(chooser.choose("change", 255)).unwrap();
        assert_ne!(check::proof(&patched(&file, at, &[byte ^ change])), Verdict::Valid, "byte {at} ^ {change}");
    }
}

#[test]
fn a_file_that_is_cut_at_any_length_is_refused() {
    let file = across_epochs();
    for length in 0..file.len() {
        assert_eq!(check::proof(&file[..length]), Verdict::Malformed, "{length} bytes");
    }
}

#[test]
fn a_faulty_replica_cannot_spoil_a_proof_with_the_link_that_it_hands_on() {
    let notary = second_epoch(Possession { key: notary::public(15), signature: Signature([0; 64]) });
    assert_eq!(check::proof(&notary.prove(&[answered(&notary)])), Verdict::Forged);
    assert_eq!(check::proof(&made(&notary).to_file()), Verdict::Valid);
}

#[test]
fn receipts_are_joined_within_one_epoch_and_within_the_limits() {
    let one = made(&FIRST_EPOCH);
    assert_eq!(one.clone().join(made(&FIRST_EPOCH.changed(3, |_| {}))), Err(ProofError::MixedEpochs));
    let full = (0..MAX_RECEIPTS.ilog2()).fold(one.clone(), |proof, _| proof.clone().join(proof).unwrap());
    assert_eq!(Proof::from_file(&full.to_file().into()).as_ref(), Ok(&full));
    assert_eq!(full.join(one), Err(ProofError::TooLarge));

    let file = |bytes| Bytes::from(notary::file(&FIRST_EPOCH.lineage(), &[vec![0; bytes]]));
    let half = Proof::from_file(&file(MAX_PROOF_BYTES / 2)).unwrap();
    assert_eq!(half.clone().join(half), Err(ProofError::TooLarge));
    assert_eq!(Proof::from_file(&file(MAX_PROOF_BYTES)), Err(ProofError::TooLarge));
}
