//! Checks what a client holds as proof of an outcome, as a third party would: the request, the results and the
//! certificate.

use super::{Rule, Violation, liars};
use bytes::Bytes;
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::{Encode, Request, Scope, Seq, Unverified, Verifier};
use synod_state::{ReplyBody, Resolution};

/// What a client believes to have happened to its request.
#[derive(Clone, Copy, Debug)]
pub struct BelievedOutcome<'a> {
    /// The request as the client has sent it.
    pub request: &'a Request,
    /// The sequence number at which the request was executed.
    pub seq: Seq,
    /// The results of the request's operations.
    pub results: &'a [Bytes],
}

/// Whether this certificate, decoded from its bytes, proves that this request was executed at this sequence number with
/// these results. Only the members and their keys are known.
///
/// # Errors
/// If it does not.
pub fn convinces(
    certificate: &AnswerCertificate,
    outcome: BelievedOutcome<'_>,
    scope: &Scope,
    verifier: &dyn Verifier,
) -> Result<(), Violation> {
    let BelievedOutcome { request, seq, results } = outcome;
    let refuse = |why: String| Violation::of(Rule::Certificates, format!("{:?} at {seq}: {why}", request.key()));
    let read = Unverified::<AnswerCertificate>::decode(certificate.to_bytes().into(), scope);
    let read = read.map_err(|error| refuse(error.to_string()))?;
    let read = read.verify(verifier).map_err(|error| refuse(error.to_string()))?;
    if read.signers().len() <= usize::from(liars(&scope.membership)) {
        return Err(refuse("it has no more signers than there may be faulty replicas".to_owned()));
    }
    if read.answer().request != request.key() || read.answer().seq != seq {
        return Err(refuse(format!("another answer is proved: {:?}", read.answer())));
    }
    let resolution = Resolution::encoded(request, ReplyBody::Executed(results.to_vec()));
    if !read.proves(&resolution) {
        return Err(refuse("other results are proved".to_owned()));
    }
    Ok(())
}

#[cfg(test)]
mod tests;
