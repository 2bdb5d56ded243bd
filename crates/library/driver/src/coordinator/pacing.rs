//! Makes a member wait whose questions on handover connections exceed its [allowances](Allowance).
//!
//! A question is charged just before it is answered, and to the key that has asked. So neither further connections nor
//! answers that are never read bring a faulty member more. A question that still waits costs nothing, or a correct
//! member that gives up and asks again would never get out of debt. The newcomers of a change are exempt: they fetch
//! one state after the other until the switch, and the operators have voted for them.

use super::{Asker, EpochCoordinator};
use alloc::collections::BTreeMap;
use core::time::Duration;
use synod_handover::{Answer, Question, evidence};
use synod_kernel::allowance::{Allowance, Rate};
use synod_kernel::{Address, Encode, ReplicaId};

/// What a question costs that reads neither a state nor a file, in bytes.
const QUESTION_BYTES: usize = 1024;

/// What the members and their own clients have asked for, by their transport keys.
#[derive(Debug, Default)]
pub(super) struct Pacing(BTreeMap<[u8; 32], Used>);

/// The allowances of one member. A member that waits for a state keeps asking, which must not slow its chunks down.
#[derive(Clone, Copy, Debug, Default)]
struct Used {
    chunks: Allowance,
    questions: Allowance,
    /// When the member has asked last.
    at: Duration,
}

/// What answering a question takes.
#[derive(Clone, Copy, Debug)]
enum Work {
    /// A chunk of up to `bytes` bytes, of a state that has `state_bytes`.
    Chunk { bytes: usize, state_bytes: usize },
    /// Any other answer, which counts as so many bytes.
    Other { bytes: usize },
}

impl Work {
    fn of(question: &Question, asker: &Asker, chunk_bytes: usize) -> Self {
        match question {
            Question::Chunk { seq, .. } | Question::Values { seq, .. } => match asker.states().get(seq) {
                Some(state) => Self::Chunk { bytes: chunk_bytes, state_bytes: state.map().bytes() },
                None => Self::Other { bytes: QUESTION_BYTES },
            },
            Question::Evidence(evidence::Question::Piece { .. }) => Self::Other { bytes: evidence::PIECE_BYTES },
            Question::Survey { .. }
            | Question::Consent(_)
            | Question::ClientKeys
            | Question::Vouch { .. }
            | Question::Evidence(evidence::Question::List) => Self::Other { bytes: QUESTION_BYTES },
        }
    }
}

impl Used {
    /// Returns how long work that is asked for at `now` has to wait. Charges it if that is no time.
    fn charge(&mut self, work: Work, now: Duration) -> Duration {
        self.chunks.pass_time(now.saturating_sub(self.at));
        self.questions.pass_time(now.saturating_sub(self.at));
        self.at = now;
        let (allowance, rate, bytes) = match work {
            Work::Chunk { bytes, state_bytes } => {
                (&mut self.chunks, Rate::of_state(state_bytes), bytes.min(state_bytes).max(QUESTION_BYTES))
            }
            Work::Other { bytes } => (&mut self.questions, Rate::ANSWERS, bytes),
        };
        let wait = allowance.wait(rate);
        if wait.is_zero() {
            allowance.charge(rate, bytes);
        }
        wait
    }
}

impl EpochCoordinator {
    /// Returns after how long this has to be called again for a question. Zero means that the question is charged, and
    /// may be answered now. A chunk has up to `chunk_bytes`.
    pub fn pace(&mut self, asker: &Asker, question: &Question, chunk_bytes: usize, now: Duration) -> Duration {
        let is_member = |key: &[u8; 32]| match self.directory.find(key) {
            Some(Address::Replica(_)) => true,
            Some(Address::Client(client)) => self.directory.belongs_to_replica(client),
            None => false,
        };
        self.pacing.0.retain(|key, _| is_member(key));
        if !is_member(&asker.transport_key()) {
            return Duration::ZERO;
        }
        self.pacing.0.entry(asker.transport_key()).or_default().charge(Work::of(question, asker, chunk_bytes), now)
    }

    /// The member that asks, if a replica of this epoch does.
    pub fn replica_of(&self, asker: &Asker) -> Option<ReplicaId> {
        match self.directory.find(&asker.transport_key())? {
            Address::Replica(id) => Some(id),
            Address::Client(_) => None,
        }
    }

    /// Charges the bytes of an answer whose size the question has not shown. The asker's next question waits for them.
    pub fn charge_answer(&mut self, asker: &Asker, answer: &Answer) {
        let is_paid = matches!(answer, Answer::Chunk(_) | Answer::Evidence(evidence::Answer::Piece(_)));
        if !is_paid && let Some(used) = self.pacing.0.get_mut(&asker.transport_key()) {
            used.questions.charge(Rate::ANSWERS, answer.to_bytes().len().saturating_sub(QUESTION_BYTES));
        }
    }
}

#[cfg(test)]
mod tests;
