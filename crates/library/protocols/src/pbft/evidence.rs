//! Evidence against faulty replicas, and how every correct replica learns of it.
//!
//! Two contradictory statements signed by one key are evidence that needs no further proof. A replica logs the first
//! evidence that it finds against each peer, and sends it to all. Each progress report lists whom its sender accuses,
//! and the receivers answer with evidence that the sender lacks. So a contradiction that one correct replica finds
//! becomes known to all of them in the end, whatever messages are lost.

use super::message::{Fact, Hint};
use super::replica::{Out, Replica};
use super::rule::Rule;
use super::statement::{Checkpoint, Commit, Prepare, ViewChange};
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::collections::btree_map::Entry;
use core::fmt;
use synod_kernel::{Decode, Encode, Equivocation, Malformed, Reader, ReplicaId, Target, Writer, wire};

/// Two statements one replica may never both make, by kind.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[allow(clippy::large_enum_variant, reason = "evidence is rare, and programs match these variants")]
pub enum Evidence {
    /// Two pre-prepares or prepares with different batches for one sequence number in one view.
    Prepare(Equivocation<Prepare>),
    /// Two such commits.
    Commit(Equivocation<Commit>),
    /// Two CHECKPOINT messages with different states after one batch.
    Checkpoint(Equivocation<Checkpoint>),
    /// Two different VIEW-CHANGE messages for one view.
    ViewChange(Equivocation<ViewChange>),
}

impl Evidence {
    /// Whose key signed both.
    pub fn culprit(&self) -> ReplicaId {
        match self {
            Self::Prepare(pair) => pair.culprit(),
            Self::Commit(pair) => pair.culprit(),
            Self::Checkpoint(pair) => pair.culprit(),
            Self::ViewChange(pair) => pair.culprit(),
        }
    }
}

wire!(enum Evidence("evidence") {
    1 => Prepare(pair),
    2 => Commit(pair),
    3 => Checkpoint(pair),
    4 => ViewChange(pair),
});

// `kernel` does not do this for every `Box<T>`, because programs may implement both traits for boxes of their own.
impl Encode for Box<Evidence> {
    fn encode(&self, writer: &mut Writer) {
        (**self).encode(writer);
    }
}

impl Decode for Box<Evidence> {
    fn decode(reader: &mut Reader<'_>) -> Result<Self, Malformed> {
        Evidence::decode(reader).map(Self::new)
    }
}

/// A set of members, in 16 bytes: no cluster has more than 100, so an id above 127 is in no set.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Members([u64; 2]);

impl Members {
    const WORD_BITS: usize = u64::BITS as usize;

    /// Whether the set has this replica.
    pub fn contains(self, id: ReplicaId) -> bool {
        let Some(word) = self.0.get(id.index() / Self::WORD_BITS) else { return false };
        let bit = 1 << (id.index() % Self::WORD_BITS);
        word & bit != 0
    }
}

impl FromIterator<ReplicaId> for Members {
    fn from_iter<T: IntoIterator<Item = ReplicaId>>(ids: T) -> Self {
        let mut members = Self::default();
        for id in ids {
            if let Some(word) = members.0.get_mut(id.index() / Self::WORD_BITS) {
                *word |= 1 << (id.index() % Self::WORD_BITS);
            }
        }
        members
    }
}

impl fmt::Debug for Members {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let all = (0..128).map(ReplicaId::new).filter(|id| self.contains(*id));
        f.debug_list().entries(all.map(ReplicaId::get)).finish()
    }
}

wire!(struct Members(words: with(write_words, read_words)));

fn write_words(words: &[u64; 2], writer: &mut Writer) {
    for word in words {
        word.encode(writer);
    }
}

fn read_words(reader: &mut Reader<'_>) -> Result<[u64; 2], Malformed> {
    Ok([u64::decode(reader)?, u64::decode(reader)?])
}

/// The first evidence against each replica: at most n.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Accusations {
    first: BTreeMap<ReplicaId, Evidence>,
}

impl Accusations {
    /// All evidence, ascending by culprit.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Evidence> {
        self.first.values()
    }

    /// The replicas that there is evidence against.
    pub(crate) fn accused(&self) -> impl Iterator<Item = ReplicaId> {
        self.first.keys().copied()
    }

    /// This replica received two statements of one author that contradict each other.
    pub(crate) fn accuse(&mut self, evidence: Evidence, out: &mut Out) {
        out.applied(Rule::Accuse);
        if self.keep(&evidence, out) {
            out.hint(Target::Others, Hint::Evidence(Box::new(evidence)));
        }
    }

    /// A peer shows evidence that it holds.
    pub(crate) fn on_evidence(&mut self, evidence: &Evidence, out: &mut Out) {
        if self.keep(evidence, out) {
            out.applied(Rule::Accuse);
        } else {
            out.applied(Rule::IgnoreUnwanted);
        }
    }

    /// Logs and keeps evidence if it is the first against its culprit. Returns whether it was kept.
    fn keep(&mut self, evidence: &Evidence, out: &mut Out) -> bool {
        let Entry::Vacant(vacant) = self.first.entry(evidence.culprit()) else { return false };
        out.remember(Fact::Evidence(evidence.clone()));
        vacant.insert(evidence.clone());
        true
    }

    /// Takes back what was recorded before a crash.
    pub(crate) fn restore(&mut self, evidence: Evidence) {
        self.first.entry(evidence.culprit()).or_insert(evidence);
    }

    /// Evidence against a replica other than `peer` and those in `known`, which `peer` accuses already. A progress
    /// report is answered with only one piece, because a piece may be as large as two view-change messages, and a
    /// faulty peer may ask for ever.
    pub(crate) fn news_for(&self, peer: ReplicaId, known: Members) -> Option<&Evidence> {
        let is_news = |evidence: &&Evidence| evidence.culprit() != peer && !known.contains(evidence.culprit());
        self.all().find(is_news)
    }
}

impl Replica {
    /// The evidence this replica holds.
    pub fn evidence(&self) -> impl Iterator<Item = &Evidence> {
        self.evidence.all()
    }
}

#[cfg(test)]
mod tests;
