//! Evidence is sound: an honest replica is never accused, even if it crashed, restarted or repeated itself, or if
//! others lie about it. And evidence is complete: a replica that sends two conflicting vows to one replica is accused
//! by it.

use super::{Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::process::Question;
use synod_kernel::{Digest, ReplicaId};

/// Checks the replicas that an honest replica holds evidence against.
///
/// # Errors
/// If one of them is honest.
pub fn accuses(by: ReplicaId, accused: &[ReplicaId], is_honest: impl Fn(ReplicaId) -> bool) -> Result<(), Violation> {
    match accused.iter().find(|&&id| is_honest(id)) {
        None => Ok(()),
        Some(victim) => {
            let sentence = format!("replica {by} accuses replica {victim}, which did nothing wrong");
            Err(Violation::of(Rule::SoundEvidence, sentence))
        }
    }
}

/// The vows of faulty replicas, as each honest replica received them.
#[derive(Clone, Debug)]
pub struct Testimony {
    replicas: Vec<Told>,
}

#[derive(Clone, Debug, Default)]
struct Told {
    life: u64,
    answers: BTreeMap<(ReplicaId, Question), Digest>,
}

/// A vow that a replica has received.
#[derive(Clone, Copy, Debug)]
pub struct HeardVow {
    /// The author of the vow.
    pub by: ReplicaId,
    /// The question that the vow answers.
    pub question: Question,
    /// The digest of the answer.
    pub answer: Digest,
}

impl Testimony {
    /// The checker before any message, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { replicas: vec![Told::default(); replicas] }
    }

    /// An honest replica, in this life, has processed the answer of another replica to a question, and accuses
    /// `accused`.
    ///
    /// # Errors
    /// If it received a different answer from the same author before, and does not accuse the author.
    pub fn told(&mut self, at: ReplicaId, life: u64, vow: HeardVow, accused: &[ReplicaId]) -> Result<(), Violation> {
        let HeardVow { by, question, answer } = vow;
        let told = &mut self.replicas[at.index()];
        if told.life != life {
            *told = Told { life, answers: BTreeMap::new() };
        }
        let earlier = *told.answers.entry((by, question)).or_insert(answer);
        if earlier == answer || accused.contains(&by) {
            return Ok(());
        }
        let sentence = format!(
            "replica {by} answered {question:?} with {earlier} and with {answer}, and replica {at}, which was told \
             both, does not accuse it"
        );
        Err(Violation::of(Rule::CompleteEvidence, sentence))
    }
}

#[cfg(test)]
mod tests;
