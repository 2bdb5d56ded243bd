//! Counting changes neither signatures nor verdicts, and signatures that are known to be good are not counted.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::Site;
use crate::verify::{BatchVerifier, Remembering};

#[test]
fn what_is_signed_and_checked_is_counted_and_nothing_else() {
    let (site, metrics) = (Site::new(), Metrics::default());
    let folder = synod_folders::ReplicaFolder::open(&site.made.replicas[1]).unwrap();
    let signer = CountedSigner::new(folder.signer().clone(), &metrics);
    assert_eq!(signer.author(), folder.signer().author());
    let digests = [b"a", b"b", b"c", b"d"].map(|content| Digest::of("test", content));
    let checks = digests.map(|digest| Check { author: signer.author(), digest, signature: signer.sign(&digest) });
    assert_eq!(checks[0].signature, folder.signer().sign(&digests[0]));
    assert_eq!(metrics.signatures().made, 4, "the signer within is not counted when it signs by itself");

    let verifier = CountedVerifier::new(BatchVerifier::new(&site.made.cluster), &metrics);
    let verifier = Remembering::new(verifier, 10);
    assert!(verifier.are_all_good(&checks[..3]));
    assert_eq!(verifier.verify(&checks), Ok(()));
    assert_eq!(metrics.signatures().checked, 4, "three together, and then the one that is new");
    let forged = Check { digest: digests[0], ..checks[1] };
    assert_eq!(verifier.verify(&[forged]), Err(Invalid::BadSignature(signer.author())));
    assert_eq!(metrics.signatures().checked, 5, "a bad one costs as much as a good one");
}
