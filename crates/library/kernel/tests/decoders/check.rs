//! What must hold of any input to the decoders of this crate.

use crate::checker;
use crate::verdict::Verdict;
use synod_kernel::frame::{HEADER_BYTES, Header};
use synod_kernel::reply::{AnswerCertificate, result_digest};
use synod_kernel::request::{MAX_BATCH_REQUESTS, MAX_OPERATIONS, MAX_REQUEST_BYTES};
use synod_kernel::{Batch, Encode, Reply, Request, Status, Writer};

pub(crate) mod samples;

/// Keeps its bounds, whether believed or not.
fn assert_bounded(request: &Request) {
    let operations = request.operations();
    assert!((1..=MAX_OPERATIONS).contains(&operations.len()));
    assert!(operations.map(|operation| operation.len()).sum::<usize>() <= MAX_REQUEST_BYTES);
}

/// A client's request.
pub(crate) fn request(input: &[u8]) -> Verdict {
    let (verdict, value) = checker::check::<Request>(input);
    if let Some(request) = value {
        assert_bounded(&request);
        assert_eq!(request.size(), input.len(), "what it adds to a batch");
    }
    verdict
}

/// A batch of requests.
pub(crate) fn batch(input: &[u8]) -> Verdict {
    let (verdict, value) = checker::check::<Batch>(input);
    if let Some(batch) = value {
        assert!(batch.requests().len() <= MAX_BATCH_REQUESTS);
        batch.requests().iter().for_each(assert_bounded);
        assert_eq!(Batch::new(batch.requests().to_vec()).digest(), batch.digest(), "its name is its content's");
    }
    verdict
}

/// A replica's reply.
pub(crate) fn reply(input: &[u8]) -> Verdict {
    let (verdict, value) = checker::check::<Reply>(input);
    if let Some(reply) = value {
        let is_named = |result: &bytes::Bytes| result_digest(result) == reply.answer().result;
        assert!(reply.result().is_none_or(is_named), "the result that was signed");
    }
    verdict
}

/// The proof of an answer.
pub(crate) fn certificate(input: &[u8]) -> Verdict {
    let (verdict, value) = checker::check::<AnswerCertificate>(input);
    if let Some(certificate) = value {
        let members = checker::scope().membership;
        assert!(certificate.signers().len() >= members.weak() && certificate.signers().all(|id| members.contains(id)));
    }
    verdict
}

/// What a replica tells its operator. Unsigned, so whatever is well-formed is valid.
pub(crate) fn status(input: &[u8]) -> Verdict {
    let (verdict, value) = checker::check::<Status>(input);
    if let Some(status) = value {
        let is_member = |&id| checker::scope().membership.contains(id);
        assert!(status.state.len() <= 32 && status.accused.iter().all(is_member));
    }
    verdict
}

/// Bytes as they are.
struct Raw<'a>(&'a [u8]);

impl Encode for Raw<'_> {
    fn encode(&self, writer: &mut Writer) {
        writer.raw(self.0);
    }
}

/// The header of a frame. Whatever is meant for us is valid.
pub(crate) fn header(input: &[u8]) -> Verdict {
    let header = Header { domain: checker::scope().domain, protocol: samples::PROTOCOL };
    let Ok(kind) = header.kind_of(input) else { return Verdict::Malformed };
    assert_eq!(header.frame(kind, &Raw(&input[HEADER_BYTES..]))[4..], *input, "one header, one encoding");
    Verdict::Valid
}
