//! Keeps the answers to the latest questions, and finds those that f+1 replicas contradict.
//!
//! Only the client opens a question, and each replica has its own room in it. So a faulty replica can neither make the
//! tally grow nor push the answers of others out.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::{Membership, ReplicaId};

/// The most questions that wait for late answers. Beyond that, the oldest one is forgotten.
pub(super) const QUESTIONS_MAX: usize = 1024;
/// The most answers of one replica to one question that are kept. A correct replica usually gives one or two.
pub(super) const CLAIMS_OF_REPLICA_MAX: usize = 4;

/// A replica says that this is the answer in this state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Claim<S, A> {
    pub(super) state: S,
    pub(super) answer: A,
}

/// The questions that not all replicas have answered alike. Later questions have higher keys.
#[derive(Clone, Debug)]
pub(super) struct Tally<K, S, A> {
    members: Membership,
    questions: BTreeMap<K, Question<S, A>>,
}

#[derive(Clone, Debug)]
struct Question<S, A> {
    /// No entry is repeated, so equal claims are those of different replicas.
    claims: Vec<(ReplicaId, Claim<S, A>)>,
    /// The replicas that were reported for this question already.
    reported: Vec<ReplicaId>,
}

impl<K: Ord, S: Copy + Eq, A: Copy + Eq> Tally<K, S, A> {
    pub(super) fn new(members: Membership) -> Self {
        Self { members, questions: BTreeMap::new() }
    }

    /// Opens a question, unless it is open.
    pub(super) fn expect(&mut self, key: K) {
        self.questions.entry(key).or_insert(Question { claims: Vec::new(), reported: Vec::new() });
        if self.questions.len() > QUESTIONS_MAX {
            self.questions.pop_first();
        }
    }

    /// Takes a claim, and returns the replicas that are outvoted on this question and were not before.
    pub(super) fn hear(&mut self, key: K, from: ReplicaId, claim: Claim<S, A>) -> Vec<ReplicaId> {
        let Some(question) = self.questions.get_mut(&key) else { return Vec::new() };
        if !question.has_room_for(from, claim) {
            return Vec::new();
        }
        question.claims.push((from, claim));
        // Paxos believes a single replica. If one lies there all the same, it must not outvote the others.
        let needed = self.members.weak().max(2);
        let outvoted = question.report_outvoted(claim.state, needed);
        // This keeps the tally of a healthy cluster small, which makes it cheap.
        if question.support(claim) == usize::from(self.members.size()) {
            self.questions.remove(&key);
        }
        outvoted
    }
}

impl<S: Copy + Eq, A: Copy + Eq> Question<S, A> {
    fn has_room_for(&self, from: ReplicaId, claim: Claim<S, A>) -> bool {
        let kept = self.claims.iter().filter(|(replica, _)| *replica == from).count();
        kept < CLAIMS_OF_REPLICA_MAX && !self.claims.contains(&(from, claim))
    }

    /// How many replicas make this claim.
    fn support(&self, claim: Claim<S, A>) -> usize {
        self.claims.iter().filter(|(_, other)| *other == claim).count()
    }

    /// The replicas whose answers in this state differ from that of `needed` replicas, unless they were reported.
    fn report_outvoted(&mut self, state: S, needed: usize) -> Vec<ReplicaId> {
        let in_state = || self.claims.iter().filter(|(_, claim)| claim.state == state);
        let Some((_, right)) = in_state().find(|(_, claim)| self.support(*claim) >= needed) else { return Vec::new() };
        let mut outvoted = Vec::new();
        for (replica, claim) in in_state() {
            if claim.answer != right.answer && !self.reported.contains(replica) {
                self.reported.push(*replica);
                outvoted.push(*replica);
            }
        }
        outvoted
    }
}
