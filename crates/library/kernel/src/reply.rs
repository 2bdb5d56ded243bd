//! The replies of replicas, the same for every protocol. [PBFT-OSDI99 §4.1] [PBFT-TOCS02 "digest replies"]
//!
//! An [`Answer`] says where a request was executed and which result that had, by digest. A replica that executed a
//! batch signs all its answers at once: it puts its name to the root of a hash tree over them, and each client gets its
//! own answer with the path that leads from it to the root. So a signature costs a batch what it would cost a request.
//! An answer that is given again is signed alone, as a tree of one.
//!
//! The same [`Answer`] under f+1 distinct signatures is a certificate that anyone can check, whatever trees it stood
//! in. The result itself need not be trusted to anyone, as the answer names its digest, so one replica sends it and the
//! others do without.
//!
//! What keeps a path from showing what was never signed: answers and pairs of digests are hashed for different
//! purposes, so neither passes for the other; the number of answers is signed with the root, and together with an
//! index it determines how long the path is and on which side of each step it stands. A reader is not told the root:
//! it computes it, and what it computes is what must have been signed.
//!
//! An *early* answer may be given before its batch is committed, and is not signed. It names a view, and the digest of
//! the history that led to it. A client believes it only if enough replicas say the same, each on its own connection:
//! see [`AnswerKind`]. It never becomes part of a certificate.

use crate::codec::{Decode, Encode, Malformed, Reader, Writer};
use crate::digest::Digest;
use crate::id::{ReplicaId, Seq, View};
use crate::request::{MAX_BATCH_REQUESTS, MAX_RESULT_BYTES, RequestKey};
use crate::signature::{Author, Check, Signature, Signer};
use crate::statement::{Domain, Kind, Signed, Statement};
use crate::wire;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;

mod certificate;
mod tree;

pub use certificate::AnswerCertificate;
use tree::Tree;

/// Bytes of a result that is answered in full by everyone. A result stands in the place of its digest of 32 bytes, so
/// at this size a reply grows by a quarter at most, and the client need not wait for one certain replica. The results
/// of a write, and all refusals, are below it.
pub const INLINE_RESULT_BYTES: usize = 64;

/// The digest by which answers name a result.
pub fn result_digest(result: &[u8]) -> Digest {
    Digest::of("synod result v1", result)
}

/// When a replica gives an answer, and so how many equal answers a client needs. Kinds are never counted together.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AnswerKind {
    /// The batch is committed. A client needs f+1 answers.
    Signed = 0,
    /// The replica has accepted the batch. A client needs the answers of all replicas. [ZYZZYVA-07]
    Speculative = 1,
    /// The replica has sent COMMIT for the batch. A client needs a strong quorum. [PBFT-OSDI99 §5.1.2]
    Prepared = 2,
}

/// What a replica says about one request: its sequence number, and the digest of its result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Answer {
    /// The request that is answered.
    pub request: RequestKey,
    /// Where it was executed, or refused, in the agreed order.
    pub seq: Seq,
    /// The digest of the result.
    pub result: Digest,
}

wire!(struct Answer { request, seq, result });

/// What a replica signs: so many answers, in this tree.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct AnswerRoot {
    /// How many.
    pub count: u16,
    /// The root of the tree over them.
    pub root: Digest,
}

impl Statement for AnswerRoot {
    const KIND: Kind = Kind { protocol: 0, statement: 3 };

    /// Never: answers are given again, alone or with others, and a refusal is one each time at another sequence number.
    fn contradicts(&self, _: &Self) -> bool {
        false
    }
}

wire!(struct AnswerRoot { count, root });

/// One replica's signature under an answer: the position of the answer among those that were signed together, the path
/// from there to the root, and the signature of the root.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Voucher {
    index: u16,
    /// At least one more than the index, at most [`MAX_BATCH_REQUESTS`].
    count: u16,
    /// As long as index and count say.
    path: Vec<Digest>,
    signature: Signature,
}

impl Voucher {
    /// What must have been signed, if this is a voucher for `answer`.
    fn check(&self, signer: ReplicaId, answer: &Answer, domain: &Domain) -> Check {
        let root = tree::root(answer, self.index.into(), self.count.into(), &self.path);
        let statement = AnswerRoot { count: self.count, root };
        let digest = domain.digest(AnswerRoot::KIND, &statement.to_bytes());
        Check { author: Author::Replica(signer), digest, signature: self.signature }
    }
}

impl Encode for Voucher {
    fn encode(&self, writer: &mut Writer) {
        self.index.encode(writer);
        self.count.encode(writer);
        for digest in &self.path {
            digest.encode(writer);
        }
        self.signature.encode(writer);
    }
}

impl Decode for Voucher {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let index = u16::decode(reader)?;
        let count = u16::decode(reader)?;
        if usize::from(count) > MAX_BATCH_REQUESTS {
            let length = count.into();
            let maximum = MAX_BATCH_REQUESTS as u64;
            return Err(Malformed::TooLong { what: "answers signed together", length, maximum });
        }
        if index >= count {
            return Err(Malformed::Inconsistent("an answer beyond those that were signed"));
        }
        let steps = tree::siblings(index.into(), count.into());
        let path = steps.map(|_| Digest::decode(reader)).collect::<Result<_, _>>()?;
        Ok(Self { index, count, path, signature: Decode::decode(reader)? })
    }
}

/// What stands behind an answer.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Backing {
    /// A signature, because the batch is committed. Shared, because replies are kept as well as sent.
    Voucher(Arc<Voucher>),
    /// The digest of the batches that the replica has executed or accepted, up to the one that it answers.
    Accepted(Digest),
    /// The history of an answer when prepared: a digest of the batches that the replica has executed or has sent COMMIT
    /// for.
    Prepared(Digest),
}

/// One replica's answer. In a signed answer, the view is only a hint about where to send the next request.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Reply {
    view: View,
    answer: Answer,
    result: Option<Bytes>,
    signer: ReplicaId,
    backing: Backing,
}

/// The view and the history in which a replica has accepted a batch.
#[derive(Clone, Copy, Debug)]
pub struct AcceptedIn {
    /// The view in which the batch was offered.
    pub view: View,
    /// The digest of all batches since the last checkpoint, up to and including the accepted batch.
    pub history: Digest,
}

impl Reply {
    /// Signs one answer.
    ///
    /// # Panics
    /// As [`Reply::sign_all`] does.
    pub fn sign(
        view: View,
        request: RequestKey,
        seq: Seq,
        result: Bytes,
        domain: &Domain,
        signer: &dyn Signer,
    ) -> Self {
        let mut replies = Self::sign_all(view, [(request, seq, result)], domain, signer);
        replies.pop().expect("one reply for one answer")
    }

    /// Signs answers with one signature. The replies, in the same order; none for none.
    ///
    /// # Panics
    /// If there are more than [`MAX_BATCH_REQUESTS`], or the key is a client's: both are our own mistakes.
    pub fn sign_all(
        view: View,
        answers: impl IntoIterator<Item = (RequestKey, Seq, Bytes)>,
        domain: &Domain,
        signer: &dyn Signer,
    ) -> Vec<Self> {
        let answer = |(request, seq, result): (RequestKey, Seq, Bytes)| {
            (Answer { request, seq, result: result_digest(&result) }, result)
        };
        let answers: Vec<(Answer, Bytes)> = answers.into_iter().map(answer).collect();
        if answers.is_empty() {
            return Vec::new();
        }
        assert!(answers.len() <= MAX_BATCH_REQUESTS, "more answers than a batch has requests");
        let count = u16::try_from(answers.len()).expect("a batch has fewer than u16::MAX requests");
        let tree = Tree::new(answers.iter().map(|(answer, _)| answer));
        let signed = Signed::sign(AnswerRoot { count, root: tree.root() }, domain, signer);
        let reply = |(index, (answer, result)): (u16, (Answer, Bytes))| {
            let voucher = Voucher { index, count, path: tree.path(index.into()), signature: signed.signature() };
            let backing = Backing::Voucher(Arc::new(voucher));
            Self { view, answer, result: Some(result), signer: signed.signer(), backing }
        };
        (0..count).zip(answers).map(reply).collect()
    }

    /// The speculative answer of replica `by` to a request in a batch that the replica has accepted.
    pub fn speculative(by: ReplicaId, accepted: AcceptedIn, request: RequestKey, seq: Seq, result: Bytes) -> Self {
        let AcceptedIn { view, history } = accepted;
        let answer = Answer { request, seq, result: result_digest(&result) };
        Self { view, answer, result: Some(result), signer: by, backing: Backing::Accepted(history) }
    }

    /// Turns this early answer into an answer that is given when its batch is prepared.
    #[must_use]
    pub fn when_prepared(self) -> Self {
        Self { backing: self.history().map_or(self.backing, Backing::Prepared), ..self }
    }

    /// Which kind of answer this is.
    pub fn kind(&self) -> AnswerKind {
        match self.backing {
            Backing::Voucher(_) => AnswerKind::Signed,
            Backing::Accepted(_) => AnswerKind::Speculative,
            Backing::Prepared(_) => AnswerKind::Prepared,
        }
    }

    /// The history of an early answer; none if the answer is signed.
    pub fn history(&self) -> Option<Digest> {
        match self.backing {
            Backing::Voucher(_) => None,
            Backing::Accepted(history) | Backing::Prepared(history) => Some(history),
        }
    }

    fn voucher(&self) -> Option<&Arc<Voucher>> {
        match &self.backing {
            Backing::Voucher(voucher) => Some(voucher),
            Backing::Accepted(_) | Backing::Prepared(_) => None,
        }
    }

    /// The same without the result, unless that is no larger than [`INLINE_RESULT_BYTES`].
    #[must_use]
    pub fn abridged(mut self) -> Self {
        self.result = self.result.filter(|result| result.len() <= INLINE_RESULT_BYTES);
        self
    }

    /// The same, said in another view.
    #[must_use]
    pub fn in_view(self, view: View) -> Self {
        Self { view, ..self }
    }

    /// The view the replica was in.
    pub fn view(&self) -> View {
        self.view
    }

    /// What is vouched for.
    pub fn answer(&self) -> &Answer {
        &self.answer
    }

    /// By whom.
    pub fn signer(&self) -> ReplicaId {
        self.signer
    }

    /// The signature, which other answers may share. The signature of an early answer is all zeros, and proves nothing.
    pub fn signature(&self) -> Signature {
        self.voucher().map_or(Signature([0; 64]), |voucher| voucher.signature)
    }

    /// The result, if it came along: the one that the answer names by digest.
    pub fn result(&self) -> Option<&Bytes> {
        self.result.as_ref()
    }
}

const BY_DIGEST: u8 = 0;
const IN_FULL: u8 = 1;
/// The flags that are added to `BY_DIGEST` or `IN_FULL` for a speculative answer, and for an answer when prepared.
const SPECULATIVE: u8 = 2;
const PREPARED: u8 = 4;

impl Encode for Reply {
    fn encode(&self, writer: &mut Writer) {
        self.view.encode(writer);
        self.answer.request.encode(writer);
        self.answer.seq.encode(writer);
        let kind = match self.kind() {
            AnswerKind::Signed => 0,
            AnswerKind::Speculative => SPECULATIVE,
            AnswerKind::Prepared => PREPARED,
        };
        match &self.result {
            // The receiver computes the digest from the result, so the two cannot differ.
            Some(result) => {
                (kind | IN_FULL).encode(writer);
                writer.bytes(result);
            }
            None => {
                (kind | BY_DIGEST).encode(writer);
                self.answer.result.encode(writer);
            }
        }
        self.signer.encode(writer);
        match &self.backing {
            Backing::Voucher(voucher) => voucher.encode(writer),
            Backing::Accepted(history) | Backing::Prepared(history) => history.encode(writer),
        }
    }
}

impl Decode for Reply {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let view = View::decode(reader)?;
        let request = RequestKey::decode(reader)?;
        let seq = Seq::decode(reader)?;
        let tag = u8::decode(reader)?;
        let early: Option<fn(Digest) -> Backing> = match tag & !IN_FULL {
            0 => None,
            SPECULATIVE => Some(Backing::Accepted),
            PREPARED => Some(Backing::Prepared),
            _ => return Err(Malformed::UnknownTag { what: "result", tag }),
        };
        let (digest, result) = if tag & IN_FULL == BY_DIGEST {
            (Digest::decode(reader)?, None)
        } else {
            let result = reader.bytes("result", MAX_RESULT_BYTES)?;
            (result_digest(&result), Some(result))
        };
        let answer = Answer { request, seq, result: digest };
        let signer = ReplicaId::decode(reader)?;
        if let Some(backing) = early {
            return Ok(Self { view, answer, result, signer, backing: backing(Digest::decode(reader)?) });
        }
        let voucher = Voucher::decode(reader)?;
        let Check { author, digest, signature } = voucher.check(signer, &answer, &reader.scope().domain);
        reader.expect(author, digest, signature);
        Ok(Self { view, answer, result, signer, backing: Backing::Voucher(Arc::new(voucher)) })
    }
}

#[cfg(test)]
mod tests;
