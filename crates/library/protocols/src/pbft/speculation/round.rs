//! Rounds of votes for several batches, and what their certificates prove about each sequence number.
//!
//! Votes for a round stand at its last sequence number, and name its digest where other votes name a batch. The two
//! kinds of digest are hashed for different purposes, so no batch can be found for the digest of a round, nor a round
//! for that of a batch.

use crate::pbft::statement::{Commit, Prepare};
use alloc::sync::Arc;
use alloc::vec::Vec;
use synod_kernel::descriptor::MAX_ROUND;
use synod_kernel::digest::Hasher;
use synod_kernel::{Certificate, Decode, Digest, Encode, Malformed, Reader, Seq, Statement, View, Writer};

/// The batches at consecutive sequence numbers on which one round of PREPARE and COMMIT votes. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Round {
    last: Seq,
    batches: Arc<[Digest]>,
    digest: Digest,
}

impl Round {
    /// The round of these batches, of which the last one has the number `last`.
    ///
    /// # Errors
    /// If there is no batch, or there are more than a round may have, or more than there are numbers.
    pub fn new(last: Seq, batches: Vec<Digest>) -> Result<Self, Malformed> {
        // Sequence numbers begin at 1, so no more than `last` batches can end at `last`.
        let batches_max = last.get().min(MAX_ROUND as u64);
        if batches.is_empty() || batches.len() as u64 > batches_max {
            return Err(Malformed::Inconsistent("a round without batches, or with too many"));
        }
        let mut hasher = Hasher::new("synod round v1");
        hasher.update(&last.get().to_le_bytes());
        for batch in &batches {
            hasher.update(batch.as_bytes());
        }
        Ok(Self { last, batches: batches.into(), digest: hasher.finish() })
    }

    /// The sequence number of its first batch.
    pub fn first(&self) -> Seq {
        self.last.minus(self.batches.len() as u64 - 1)
    }

    /// The sequence number of its last batch.
    pub fn last(&self) -> Seq {
        self.last
    }

    /// What votes name it by.
    pub fn digest(&self) -> Digest {
        self.digest
    }

    /// Its batches with their sequence numbers, ascending.
    pub fn batches(&self) -> impl Iterator<Item = (Seq, Digest)> + '_ {
        (0..).zip(self.batches.iter()).map(|(index, batch)| (self.first().plus(index), *batch))
    }

    /// Whether a vote is for this round.
    fn is_named_by(&self, vote: &impl Vote) -> bool {
        let (_, seq, digest) = vote.parts();
        seq == self.last && digest == self.digest
    }
}

impl Encode for Round {
    fn encode(&self, writer: &mut Writer) {
        self.last.encode(writer);
        writer.list(self.batches.iter());
    }
}

impl Decode for Round {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let last = Seq::decode(reader)?;
        let batches = reader.list("batches of a round", MAX_ROUND)?;
        Self::new(last, batches)
    }
}

/// PREPARE or COMMIT.
pub trait Vote: Statement {
    /// Its view, its sequence number, and the batch or round that it names.
    fn parts(&self) -> (View, Seq, Digest);
}

impl Vote for Prepare {
    fn parts(&self) -> (View, Seq, Digest) {
        (self.view, self.seq, self.digest)
    }
}

impl Vote for Commit {
    fn parts(&self) -> (View, Seq, Digest) {
        (self.view, self.seq, self.digest)
    }
}

/// The batch at one sequence number, with a certificate for that batch alone or for a round that has it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Certified<S> {
    seq: Seq,
    batch: Digest,
    certificate: Certificate<S>,
    round: Option<Round>,
}

impl<S: Vote> From<Certificate<S>> for Certified<S> {
    fn from(certificate: Certificate<S>) -> Self {
        let (_, seq, batch) = certificate.statement().parts();
        Self { seq, batch, certificate, round: None }
    }
}

impl<S: Vote> Certified<S> {
    /// What a certificate proves about each of its sequence numbers, ascending. If its votes name `round`, that is each
    /// batch of the round. Otherwise it is a single batch.
    pub fn each(certificate: Certificate<S>, round: Option<&Round>) -> Vec<Self> {
        match round {
            Some(round) if round.is_named_by(certificate.statement()) => {
                let certified =
                    |(seq, batch)| Self { seq, batch, certificate: certificate.clone(), round: Some(round.clone()) };
                round.batches().map(certified).collect()
            }
            Some(_) | None => Vec::from([certificate.into()]),
        }
    }

    /// The view of the votes.
    pub fn view(&self) -> View {
        let (view, _, _) = self.certificate.statement().parts();
        view
    }

    /// The sequence number.
    pub fn seq(&self) -> Seq {
        self.seq
    }

    /// The digest of the batch there.
    pub fn batch(&self) -> Digest {
        self.batch
    }

    /// The votes.
    pub fn certificate(&self) -> &Certificate<S> {
        &self.certificate
    }

    /// The round that the votes name, unless they name the batch itself.
    pub fn round(&self) -> Option<&Round> {
        self.round.as_ref()
    }

    /// What the votes name, if they stand at this very sequence number.
    pub(crate) fn voted_here(&self) -> Option<Digest> {
        let (_, last, digest) = self.certificate.statement().parts();
        if last == self.seq { Some(digest) } else { None }
    }
}

impl<S: Vote> Encode for Certified<S> {
    fn encode(&self, writer: &mut Writer) {
        self.seq.encode(writer);
        self.certificate.encode(writer);
        self.round.encode(writer);
    }
}

impl<S: Vote> Decode for Certified<S> {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        let seq = Seq::decode(reader)?;
        let certificate = Certificate::<S>::decode(reader)?;
        let round = Option::<Round>::decode(reader)?;
        // The batch is not encoded. It follows from what was signed, so that a peer cannot name another one.
        let (_, voted_at, digest) = certificate.statement().parts();
        let batch = match &round {
            None if seq == voted_at => Some(digest),
            Some(round) if round.is_named_by(certificate.statement()) => {
                round.batches().find(|(at, _)| *at == seq).map(|(_, batch)| batch)
            }
            Some(_) | None => None,
        };
        let Some(batch) = batch else {
            return Err(Malformed::Inconsistent("a certificate for another round or sequence number"));
        };
        Ok(Self { seq, batch, certificate, round })
    }
}
