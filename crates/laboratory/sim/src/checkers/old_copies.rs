//! An older copy of a log is noticed whenever an honest replica that answers holds a later vote.
//!
//! A replica that starts with a log asks the others what they hold of it. This checker knows which votes each of them
//! has received, and so which answer has to give the copy away. If none does, the replica may begin unaware, but not
//! before it has given the others their chance. It then counts as faulty, unless its operator tells it.

use super::{Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::Question;
use synod_kernel::{Membership, ReplicaId, Seq, View};

/// The view and the sequence number of a vote.
type Slot = (View, Seq);

/// What honest replicas have signed, who holds it, and who has lost it without knowing.
#[derive(Clone, Debug)]
pub struct OldCopies {
    strong: usize,
    replicas: Vec<Author>,
}

#[derive(Clone, Debug, Default)]
struct Author {
    /// Its last vote, and the last one when its disk was copied.
    signed: Slot,
    copied: Slot,
    /// Its last vote at each honest peer, with the life in which that peer received it.
    held: BTreeMap<ReplicaId, (u64, Slot)>,
    unaware: Option<Unaware>,
}

/// A replica that has an older copy of its log, and does not know it.
#[derive(Clone, Debug, Default)]
struct Unaware {
    /// The peers that hold a later vote, with their lives.
    holders: BTreeSet<(ReplicaId, u64)>,
    /// The peers that have answered since it started, and one of them that holds a later vote.
    answered: BTreeSet<ReplicaId>,
    shown_by: Option<ReplicaId>,
}

fn slot(question: &Question) -> Option<Slot> {
    question.view.zip(question.seq)
}

impl OldCopies {
    /// The checker before any vote, for these members.
    pub fn new(members: &Membership) -> Self {
        Self { strong: members.strong(), replicas: vec![Author::default(); usize::from(members.size())] }
    }

    /// An honest replica writes its answer to a question to its log.
    pub fn signed(&mut self, at: ReplicaId, question: &Question) {
        let signed = &mut self.replicas[at.index()].signed;
        *signed = slot(question).unwrap_or_default().max(*signed);
    }

    /// An honest replica, in this life, receives a vow that it has to keep.
    pub fn received(&mut self, author: ReplicaId, by: ReplicaId, life: u64, question: &Question) {
        let held = self.replicas[author.index()].held.entry(by).or_default();
        *held = (life, slot(question).unwrap_or_default()).max(*held);
    }

    /// The disk of a replica is copied.
    pub fn copied(&mut self, at: ReplicaId) {
        let author = &mut self.replicas[at.index()];
        author.copied = author.signed;
    }

    /// The last copy is put back.
    pub fn put_back(&mut self, at: ReplicaId) {
        let author = &mut self.replicas[at.index()];
        let later = author.held.iter().filter(|(_, (_, slot))| *slot > author.copied);
        let holders = later.map(|(by, (life, _))| (*by, *life)).collect();
        author.unaware = Some(Unaware { holders, ..Unaware::default() });
    }

    /// Whether a replica has an older copy of its log, and does not know it.
    pub fn is_unaware(&self, at: ReplicaId) -> bool {
        self.replicas[at.index()].unaware.is_some()
    }

    /// A replica starts, and asks anew.
    pub fn started(&mut self, at: ReplicaId) {
        if let Some(unaware) = &mut self.replicas[at.index()].unaware {
            *unaware = Unaware { holders: std::mem::take(&mut unaware.holders), ..Unaware::default() };
        }
    }

    /// A replica receives an answer to the question of this start, from a peer that is now in this life.
    pub fn answered(&mut self, at: ReplicaId, by: ReplicaId, life: u64) {
        if let Some(unaware) = &mut self.replicas[at.index()].unaware {
            unaware.answered.insert(by);
            unaware.shown_by = unaware.shown_by.or(unaware.holders.contains(&(by, life)).then_some(by));
        }
    }

    /// A replica knows that it has forgotten votes: it has noticed, or its operator has said so.
    pub fn told(&mut self, at: ReplicaId) {
        self.replicas[at.index()].unaware = None;
    }

    /// After a step a replica still does not know.
    ///
    /// # Errors
    /// If it has had the answer of a peer that holds a later vote.
    pub fn unnoticed(&self, at: ReplicaId) -> Result<(), Violation> {
        let Some(by) = self.replicas[at.index()].unaware.as_ref().and_then(|unaware| unaware.shown_by) else {
            return Ok(());
        };
        let sentence = format!("replica {at} takes an older copy for its log, and replica {by} holds a later vote");
        Err(Violation::of(Rule::NoticedOldCopy, sentence))
    }

    /// A replica that does not know that its log is an older copy begins to take part.
    ///
    /// # Errors
    /// If too few have answered.
    pub fn begun(&self, at: ReplicaId) -> Result<(), Violation> {
        let is_hasty = |unaware: &&Unaware| unaware.answered.len() + 1 < self.strong;
        let Some(unaware) = self.replicas[at.index()].unaware.as_ref().filter(is_hasty) else { return Ok(()) };
        let answers = unaware.answered.len();
        let sentence = format!("replica {at} begins with an older copy of its log after only {answers} answers");
        Err(Violation::of(Rule::NoticedOldCopy, sentence))
    }
}

#[cfg(test)]
mod tests;
