//! A question for the calls of others is not ordered, whatever it is bundled with.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_governance::audit::Filter;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Domain, Epoch, Faults, Membership, RequestId, SessionId};
use synod_testkit::symbolic::Referee;

/// Whether a request with these operations is taken from a client that may not see the calls of others.
fn admits(operations: &[&Bytes]) -> bool {
    let client = ClientId::new([1; 32]);
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let signer = Referee::new(0, members, [client]).signer(Author::Client(client));
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let operations = operations.iter().copied().cloned().collect();
    let request = Request::sign(SessionId::new(1), RequestId::new(1), operations, &domain, &signer).unwrap();
    Privacy::OfCalls.admits(&request, &PeerDirectory::default())
}

#[test]
fn a_question_for_any_page_of_records_is_refused_at_any_place_in_a_request() {
    let call = Bytes::from_static(b"count");
    assert!(admits(&[&call, &call]));
    for before in [1, u64::MAX] {
        let question = SystemOperation::Audit(AuditQuestion::Records { before, filter: Filter::ALL }).encoded();
        assert!(!admits(&[&question, &call]));
        assert!(!admits(&[&call, &question]));
    }
}
