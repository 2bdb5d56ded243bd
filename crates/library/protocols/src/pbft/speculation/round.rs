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
        if batches.is_empty() || batches.len() as u64 > last.get().min(MAX_ROUND as u64) {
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
}

impl Encode for Round {
    fn encode(&self, writer: &mut Writer) {
        self.last.encode(writer);
        writer.list(self.batches.iter());
    }
}

impl Decode for Round {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        Self::new(Seq::decode(reader)?, reader.list("batches of a round", MAX_ROUND)?)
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
    /// What a certificate proves about each of its sequence numbers, ascending. It is one for `round` if it names that,
    /// and otherwise one for a single batch.
    pub fn each(certificate: Certificate<S>, round: Option<&Round>) -> Vec<Self> {
        let (_, last, digest) = certificate.statement().parts();
        let Some(round) = round.filter(|round| (round.last, round.digest) == (last, digest)) else {
            return Vec::from([certificate.into()]);
        };
        let certified =
            |(seq, batch)| Self { seq, batch, certificate: certificate.clone(), round: Some(round.clone()) };
        round.batches().map(certified).collect()
    }

    /// The view of the votes.
    pub fn view(&self) -> View {
        self.certificate.statement().parts().0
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

    /// The round that they name, unless they name the batch.
    pub fn round(&self) -> Option<&Round> {
        self.round.as_ref()
    }

    /// What the votes name, if they stand at this very sequence number.
    pub(crate) fn voted_here(&self) -> Option<Digest> {
        let (_, last, digest) = self.certificate.statement().parts();
        (last == self.seq).then_some(digest)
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
        let (seq, certificate) = (Seq::decode(reader)?, Certificate::<S>::decode(reader)?);
        let (round, (_, last, digest)) = (Option::<Round>::decode(reader)?, certificate.statement().parts());
        let batch = match &round {
            None => (seq == last).then_some(digest),
            Some(round) if (round.last, round.digest) != (last, digest) => None,
            Some(round) => round.batches().find(|(at, _)| *at == seq).map(|(_, batch)| batch),
        };
        let batch = batch.ok_or(Malformed::Inconsistent("a certificate for another round or sequence number"))?;
        Ok(Self { seq, batch, certificate, round })
    }
}
