//! What clients may rely on: an acknowledged request stays at its sequence number, with its results, and at the end
//! every request is answered.

use super::reference::{Effect, Model, Reference, Submission};
use super::{Agreement, Rule, Violation};
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_kernel::request::RequestKey;
use synod_kernel::{ReplicaId, Seq};
use synod_state::Refusal;

/// What honest clients submitted and learned.
#[derive(Clone, Debug, Default)]
pub struct Clients {
    open: BTreeMap<Submission, u64>,
}

impl Clients {
    /// An honest client submits a request, at this time.
    pub fn submit(&mut self, submission: Submission, at: u64) {
        self.open.insert(submission, at);
    }

    /// An honest client learns that its submission is finished without results.
    pub fn refuse(&mut self, submission: Submission) {
        self.open.remove(&submission);
    }

    /// Checks why a client was refused that remembers all its earlier requests.
    ///
    /// # Errors
    /// If its request was not executed: only clients that reuse a key may be refused. Or if it was executed and its
    /// results cannot have been forgotten: a session keeps as many as its clients ask for here.
    pub fn excuse<M: Model>(
        submission: Submission,
        refusal: &Refusal,
        reference: &Reference<M>,
    ) -> Result<(), Violation> {
        if let Refusal::ResultForgotten { seq } = refusal
            && reference.may_have_forgotten(&submission, *seq)
        {
            return Ok(());
        }
        let (client, number) = submission;
        let sentence = format!("number {number} of client {client} is refused, and it reused no key: {refusal}");
        Err(Violation::of(Rule::Results, sentence))
    }

    /// An honest client learns that its request is committed.
    ///
    /// # Errors
    /// If the agreed order does not have it there, or the model has other results.
    pub fn acknowledge<M: Model>(
        &mut self,
        submission: Submission,
        key: RequestKey,
        seq: Seq,
        results: &[Bytes],
        reference: &Reference<M>,
    ) -> Result<(), Violation> {
        self.open.remove(&submission);
        match reference.effect(&key) {
            Some(effect) if effect.seq != seq => {
                let sentence =
                    format!("{key:?} was acknowledged at {seq}, and the agreed order has it at {}", effect.seq);
                Err(Violation::of(Rule::AcknowledgedWrites, sentence))
            }
            Some(Effect { results: expected, .. }) if expected != results => {
                let sentence = format!("a client believes {results:?} of {key:?}; the model has {expected:?}");
                Err(Violation::of(Rule::Results, sentence))
            }
            Some(_) => Ok(()),
            None => {
                let sentence = format!("{key:?} was acknowledged at {seq}, and no honest replica executed it");
                Err(Violation::of(Rule::AcknowledgedWrites, sentence))
            }
        }
    }

    /// Checks the end of a run.
    ///
    /// # Errors
    /// If a request is unanswered, or an honest replica lags behind the others.
    pub fn check_end(
        &self,
        honest: impl IntoIterator<Item = ReplicaId>,
        agreement: &Agreement,
        now: u64,
    ) -> Result<(), Violation> {
        if let Some(((client, number), submitted)) = self.open.first_key_value() {
            let open = self.open.len();
            let now = now / 1000;
            let submitted = submitted / 1000;
            let sentence = format!(
                "{open} requests are unanswered at {now} ms; number {number} of client {client} since {submitted} ms"
            );
            return Err(Violation::of(Rule::Liveness, sentence));
        }
        let end = agreement.order().len() as u64;
        for id in honest {
            let executed = agreement.executed(id);
            if executed.get() != end {
                let sentence = format!("replica {id} ends at {executed}, and others at {end}");
                return Err(Violation::of(Rule::Liveness, sentence));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
