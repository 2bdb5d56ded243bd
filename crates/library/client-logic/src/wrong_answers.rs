//! Finds the replicas that give this client wrong answers.
//!
//! Correct replicas give the same answer to the same question from the same state. One of f+1 replicas that agree is
//! correct. So a replica is faulty if it gives another answer than f+1 replicas *from the same state*. That holds
//! whether its answer comes before or after the client has accepted theirs.
//!
//! | Answer | What names its state |
//! |---|---|
//! | signed | Nothing has to: a request is executed once in the agreed order. |
//! | early | The digest of the history, which covers every batch up to that of the request. |
//! | to a read that is not ordered | The last batch, which is committed. |
//!
//! Only results are compared. Whether a correct replica refuses or postpones a request, or has no time for a read,
//! depends on when it is asked. Nothing here affects what the client accepts, and nothing here convinces anybody else.

mod tally;

use alloc::vec::Vec;
use synod_kernel::{Digest, Membership, ReplicaId, Reply, RequestKey, Seq};
use synod_state::is_refusal_or_postponement;
use synod_state::query::{HashedResults, NEWEST};
use tally::{Claim, Tally};

/// Compares the answers that the replicas of one epoch give to one client.
#[derive(Clone, Debug)]
pub struct AnswerComparison {
    /// The state is the history of an early answer. The answer is a sequence number and the digest of a result.
    requests: Tally<RequestKey, Option<Digest>, (Seq, Digest)>,
    reads: Reads,
    /// Reads that may be stale have numbers of their own.
    stale_reads: Reads,
}

/// Reads by their numbers. The answer is one digest of all results.
type Reads = Tally<u64, Seq, Digest>;

impl AnswerComparison {
    /// Creates a comparison that expects no answer yet.
    pub fn new(members: Membership) -> Self {
        Self { requests: Tally::new(members), reads: Tally::new(members), stale_reads: Tally::new(members) }
    }

    /// The client sends a request, for the first time or again.
    pub fn expect_replies(&mut self, request: RequestKey) {
        self.requests.expect(request);
    }

    /// The client sends the query with this number, which asks for the state `at`.
    pub fn expect_results(&mut self, number: u64, at: Option<Seq>) {
        self.reads_at(at).expect(number);
    }

    /// Takes a reply from the authenticated connection to a replica. Returns the replicas whose answers to that request
    /// have now turned out to be wrong.
    pub fn hear_reply(&mut self, from: ReplicaId, reply: &Reply) -> Vec<ReplicaId> {
        // Refusals and postponements are short, so no correct replica sends only their digests.
        if reply.result().is_some_and(|result| is_refusal_or_postponement(result)) {
            return Vec::new();
        }
        let answer = reply.answer();
        let claim = Claim { state: reply.history(), answer: (answer.seq, answer.result) };
        self.requests.hear(answer.request, from, claim)
    }

    /// The same for a replica's results to the query with this number, which has asked for the state `at`.
    pub fn hear_results(
        &mut self,
        from: ReplicaId,
        number: u64,
        at: Option<Seq>,
        results: &HashedResults,
    ) -> Vec<ReplicaId> {
        let mut digests = Vec::with_capacity(results.digests().len() * size_of::<Digest>());
        for digest in results.digests() {
            // A correct replica leaves results out when it is busy.
            let Some(digest) = digest else { return Vec::new() };
            digests.extend_from_slice(digest.as_bytes());
        }
        let claim = Claim { state: results.seq(), answer: Digest::of("synod read results v1", &digests) };
        self.reads_at(at).hear(number, from, claim)
    }

    fn reads_at(&mut self, at: Option<Seq>) -> &mut Reads {
        if at == Some(NEWEST) { &mut self.stale_reads } else { &mut self.reads }
    }
}

#[cfg(test)]
mod tests;
