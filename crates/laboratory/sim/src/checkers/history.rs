//! Linearizability, checked from what clients can observe: when they sent a request, when they got the answer, and
//! which sequence number they were told.
//!
//! Since the order is known, no search is needed. A history is linearizable if the order respects real time and the
//! results are those of the order; the reference checks the results. The order respects real time if every request has
//! a higher sequence number than everything that was acknowledged before the request was sent. Sequence numbers are
//! those of batches, and no batch contains a request that was sent after the batch was answered. A request with an
//! unknown outcome may be anywhere after that, or nowhere. Overlapping requests may have either order. Each event costs
//! logarithmic time.

use super::reference::Submission;
use super::{Rule, Violation};
use std::collections::BTreeMap;
use synod_kernel::Seq;

/// What clients sent and learned, in the order of real time.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// The highest sequence number that was acknowledged so far.
    reached: Seq,
    /// For each pending request, the value of `reached` when it was sent.
    open: BTreeMap<Submission, Seq>,
    /// The sequence number of each acknowledged request.
    acknowledged: BTreeMap<Submission, Seq>,
}

impl History {
    /// A client sends a request.
    pub fn asked(&mut self, submission: Submission) {
        self.open.insert(submission, self.reached);
    }

    /// A client learns the sequence number of its request.
    ///
    /// # Errors
    /// If the order contradicts real time, the client was told another number before, or it never sent the request.
    pub fn told(&mut self, submission: Submission, seq: Seq) -> Result<(), Violation> {
        if let Some(&earlier) = self.acknowledged.get(&submission)
            && earlier != seq
        {
            return out_of_order(submission, &format!("is told to stand at {seq}, and was told to stand at {earlier}"));
        }
        if let Some(reached) = self.open.remove(&submission) {
            after(submission, seq, reached)?;
        } else if !self.acknowledged.contains_key(&submission) {
            return out_of_order(submission, &format!("is told to stand at {seq}, and was never asked"));
        }
        self.acknowledged.insert(submission, seq);
        self.reached = self.reached.max(seq);
        Ok(())
    }

    /// A client learns that its request is finished without a sequence number of its own: it was refused, or it is
    /// identical to an earlier one.
    pub fn dismissed(&mut self, submission: Submission) {
        self.open.remove(&submission);
    }

    /// The highest sequence number that anybody was told so far.
    pub fn reached(&self) -> Seq {
        self.reached
    }

    /// A client believes the state after batch `seq`, which no replica had ordered for it. When it asked, `reached` had
    /// been told to anybody, and by now honest replicas have executed up to `newest`, for good.
    ///
    /// # Errors
    /// If that state is older than what was told before, or does not exist.
    pub fn read(&mut self, (client, number): Submission, reached: Seq, seq: Seq, newest: Seq) -> Result<(), Violation> {
        let violation = |rule, what| Err(Violation::of(rule, format!("query {number} of client {client} {what}")));
        if seq > newest {
            return violation(
                Rule::Results,
                format!("shows the state after {seq}, which nobody has executed for good"),
            );
        }
        if seq < reached {
            let what = format!("shows the state after {seq}, and {reached} had been acknowledged before it began");
            return violation(Rule::RealTime, what);
        }
        self.reached = self.reached.max(seq);
        Ok(())
    }

    /// Checks the end of a run. `seq_of` returns the sequence number of a request in the agreed order, if it has one.
    ///
    /// # Errors
    /// If a request with an unknown outcome comes before one that had been acknowledged when it was sent, or if a
    /// request is not where its client was told.
    pub fn end(&self, seq_of: impl Fn(&Submission) -> Option<Seq>) -> Result<(), Violation> {
        for (&submission, &reached) in &self.open {
            seq_of(&submission).map_or(Ok(()), |seq| after(submission, seq, reached))?;
        }
        for (&submission, &told) in &self.acknowledged {
            if seq_of(&submission) != Some(told) {
                return out_of_order(submission, &format!("was told to stand at {told}, and does not"));
            }
        }
        Ok(())
    }
}

fn after(submission: Submission, seq: Seq, reached: Seq) -> Result<(), Violation> {
    if seq > reached {
        return Ok(());
    }
    out_of_order(submission, &format!("stands at {seq}, and was asked after {reached} had been acknowledged"))
}

fn out_of_order((client, number): Submission, what: &str) -> Result<(), Violation> {
    Err(Violation::of(Rule::RealTime, format!("number {number} of client {client} {what}")))
}

#[cfg(test)]
mod tests;
