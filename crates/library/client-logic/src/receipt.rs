//! Proofs for somebody who has only the cluster's first descriptor. `docs/reference/proof-format.md` has the format.
//!
//! A *receipt* is a request, its encoded [`Resolution`], and the signatures of f+1 replicas under their answer. A
//! [`Proof`] is one or more receipts that were signed in one epoch, with the links that lead to that epoch.
//!
//! Every byte of a proof is covered by a signature that is checked, or decides what is checked. A proof says only that
//! these operations were executed with these results. What that means is left to whoever knows the service.

mod error;
mod weakness;

pub use error::ProofError;
pub use weakness::Weakness;

use alloc::collections::BTreeSet;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::change::{Chain, Lineage, Possession};
use synod_kernel::descriptor::Cluster;
use synod_kernel::plain;
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Encode, Malformed, ReplicaId, Request, Seq, Unverified, wire};
use synod_state::{ReplyBody, Resolution};

/// Bytes of the file of a proof, at most.
pub const MAX_PROOF_BYTES: usize = 64 << 20;
/// Receipts in a proof, at most.
pub const MAX_RECEIPTS: usize = 4096;

/// What the files of all formats begin with.
const KIND: &[u8] = b"synod proof ";
/// The rest of the first line in this format.
const FORMAT: &[u8] = b"1\n";

/// Receipts of one epoch, not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    lineage: Lineage,
    receipts: Vec<EncodedReceipt>,
}

/// A proof that was verified, and what it proves.
#[derive(Clone, Debug)]
pub struct Proved {
    proof: Proof,
    chain: Chain,
    executions: Vec<Execution>,
    weaknesses: BTreeSet<Weakness>,
}

/// What one receipt proves.
#[derive(Clone, Debug)]
pub struct Execution {
    /// The cluster in the epoch that executed the request, whose service gives the operations their meaning. Replicas
    /// of a later epoch may have signed the receipt, because they answer a request that is repeated after a switch.
    pub cluster: Arc<Cluster>,
    /// The batch of the request.
    pub seq: Seq,
    /// The client that signed the request.
    pub client: ClientId,
    /// Each operation with its result, in order; at least one.
    pub steps: Vec<(Bytes, Bytes)>,
    /// The replicas that signed, ascending, by their positions in [`Proved::signing_cluster`].
    pub signers: Vec<ReplicaId>,
}

/// An encoded [`Receipt`]. It can be decoded only when the members of its epoch are known.
#[derive(Clone, Debug, PartialEq, Eq)]
struct EncodedReceipt(Bytes);

struct Receipt {
    request: Request,
    resolution: Bytes,
    certificate: AnswerCertificate,
}

wire!(struct Proof { lineage, receipts: list("receipts", MAX_RECEIPTS) });
wire!(struct EncodedReceipt(receipt: bytes("receipt", MAX_PROOF_BYTES)));
wire!(struct Receipt { request, resolution: bytes("resolution", MAX_RESULT_BYTES), certificate });

impl Proof {
    /// The proof of one request, whose answer was signed in the newest epoch of `chain`.
    pub fn new(chain: &Chain, request: Request, body: ReplyBody, certificate: AnswerCertificate) -> Self {
        let mut lineage = Lineage::of(chain, chain.epoch());
        for link in &mut lineage.links {
            // Whoever hands a link on can add needless proofs of possession, which the chain has not looked at.
            link.successor.possessions.retain(Possession::is_valid);
        }
        let receipt = Receipt { resolution: Resolution::encoded(&request, body), request, certificate };
        Self { lineage, receipts: Vec::from([EncodedReceipt(receipt.to_bytes().into())]) }
    }

    /// Adds the receipts of another proof behind those of this one.
    ///
    /// # Errors
    /// [`ProofError::MixedEpochs`] or [`ProofError::TooLarge`].
    pub fn join(mut self, other: Self) -> Result<Self, ProofError> {
        if self.lineage != other.lineage {
            return Err(ProofError::MixedEpochs);
        }
        self.receipts.extend(other.receipts);
        self.check_size()?;
        Ok(self)
    }

    /// The content of the proof's file.
    pub fn to_file(&self) -> Vec<u8> {
        [KIND, FORMAT, &self.to_bytes()].concat()
    }

    /// Reads the content of a file.
    ///
    /// # Errors
    /// If it is too large, no proof, of another format, or malformed.
    pub fn from_file(file: &Bytes) -> Result<Self, ProofError> {
        let rest = file.strip_prefix(KIND).ok_or(ProofError::NoProof)?;
        let Some(body) = rest.strip_prefix(FORMAT) else {
            return Err(match format_number(rest) {
                Some(number) if number > 1 => ProofError::NewerFormat(number),
                Some(_) | None => ProofError::NoProof,
            });
        };
        if file.len() > MAX_PROOF_BYTES {
            return Err(ProofError::TooLarge);
        }
        Ok(plain::decode(file.slice_ref(body))?)
    }

    /// How many epochs have ended before the one in which the receipts claim to be signed.
    pub fn ended_epochs(&self) -> usize {
        self.lineage.links.len()
    }

    /// Verifies every link and every receipt. `trusted` needs only the first descriptor. If it has further ones, the
    /// proof must agree with them. It may have no [`Weakness`] but the `allowed` ones.
    ///
    /// # Errors
    /// The first rule that the proof breaks.
    pub fn verify(self, trusted: &Chain, allowed: &[Weakness]) -> Result<Proved, ProofError> {
        self.check_size()?;
        let chain = self.lineage.verify(trusted)?;
        // The chain checks only the proofs of possession that it needs, but no byte of a proof may go unchecked.
        for (link, cluster) in chain.links().iter().zip(&chain.clusters()[1..]) {
            if !link.successor.possessions.iter().all(Possession::is_valid) {
                return Err(ProofError::BadPossession(cluster.epoch()));
            }
        }
        let executions = self.receipts.iter().map(|receipt| receipt.verify(&chain)).collect::<Result<Vec<_>, _>>()?;
        let seq = executions.iter().map(|execution| execution.seq).max();
        let seq = seq.ok_or(Malformed::Inconsistent("a proof without receipts"))?;
        // An epoch executes nothing after its last batch, so such a receipt can only come from misused keys.
        if let Some(end) = trusted.link_after(chain.epoch())
            && seq > end.seq
        {
            return Err(ProofError::AfterEnd { epoch: chain.epoch(), end: end.seq, seq });
        }
        let mut weaknesses = Weakness::of_signatures(&chain, trusted);
        weaknesses.extend(executions.iter().flat_map(|execution| Weakness::of_epoch(&execution.cluster)));
        let refused: Vec<Weakness> = weaknesses.iter().copied().filter(|found| !allowed.contains(found)).collect();
        if !refused.is_empty() {
            return Err(ProofError::Weak(refused));
        }
        Ok(Proved { proof: self, chain, executions, weaknesses })
    }

    fn check_size(&self) -> Result<(), ProofError> {
        let head = KIND.len() + FORMAT.len() + self.lineage.to_bytes().len() + size_of::<u32>();
        let receipts: usize = self.receipts.iter().map(|receipt| size_of::<u32>() + receipt.0.len()).sum();
        let fits = self.receipts.len() <= MAX_RECEIPTS && head + receipts <= MAX_PROOF_BYTES;
        if fits { Ok(()) } else { Err(ProofError::TooLarge) }
    }
}

/// The number that stands in `text` before the first line end.
fn format_number(text: &[u8]) -> Option<u32> {
    let end = text.iter().position(|byte| *byte == b'\n')?;
    str::from_utf8(&text[..end]).ok()?.parse().ok()
}

impl EncodedReceipt {
    fn verify(&self, chain: &Chain) -> Result<Execution, ProofError> {
        let signing = chain.current();
        let Receipt { request, resolution, certificate } =
            Unverified::decode(self.0.clone(), signing.scope())?.verify(signing.verifier())?;
        let key = certificate.answer().request;
        let seq = certificate.answer().seq;
        // Valid signatures do not show that the request, the result and the certificate belong together.
        if key != request.key() || !certificate.proves(&resolution) {
            return Err(ProofError::Mismatch);
        }
        let results = match plain::decode::<Resolution>(resolution)? {
            // A faulty client can sign several requests with one key, of which only one is executed.
            Resolution { request: digest, .. } if digest != request.digest() => return Err(ProofError::Mismatch),
            Resolution { body: ReplyBody::Refused(_), .. } => return Err(ProofError::NoResults),
            Resolution { body: ReplyBody::Executed(results), .. } => results,
        };
        // Otherwise `zip` would silently leave operations or results out of what is proved.
        if results.len() != request.operations().len() {
            return Err(ProofError::Mismatch);
        }
        // The request was executed in the first epoch that had not ended before its batch.
        let ended = chain.links().iter().take_while(|link| link.seq < seq).count();
        Ok(Execution {
            cluster: chain.clusters()[ended].clone(),
            seq,
            client: key.client,
            steps: request.operations().zip(results).collect(),
            signers: certificate.signers().collect(),
        })
    }
}

impl Proved {
    /// The proof itself.
    pub fn proof(&self) -> &Proof {
        &self.proof
    }

    /// The descriptors up to the epoch in which the receipts were signed.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The cluster in that epoch.
    pub fn signing_cluster(&self) -> &Arc<Cluster> {
        self.chain.current()
    }

    /// What each receipt proves, in the order of the file; at least one.
    pub fn executions(&self) -> &[Execution] {
        &self.executions
    }

    /// The weaknesses that the proof has, and that its reader has allowed.
    pub fn weaknesses(&self) -> &BTreeSet<Weakness> {
        &self.weaknesses
    }
}
