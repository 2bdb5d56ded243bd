//! One request, and the answers of the replicas to it.
//!
//! For each replica the latest answer counts, not the first. A refused request is refused again each time it is
//! ordered, at another sequence number, so a correct replica may give several answers, and two correct replicas agree
//! only on the last one. Late answers are recognized by their sequence number. It is safe to count matching answers of
//! distinct replicas, whichever of their answers are compared, because a correct replica signs only what is true.
//!
//! Answers contain the digest of the result, and one replica sends the result itself. Results that are too large to be
//! included in every answer are kept once for each different answer. Until f+1 replicas agree, these are at most f
//! false ones and the right one; afterwards the false ones are dropped. [PBFT-TOCS02 "digest replies"]

use super::early::EarlyAnswers;
use super::{ClientEffect, ClientTimer, Destination, Outcome, ResultWait, Ticket, Timeouts};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use synod_kernel::plain;
use synod_kernel::reply::{Answer, AnswerCertificate};
use synod_kernel::{Membership, ReplicaId, Reply, Request, RequestKey, Seq, SessionId};
use synod_state::{ReplyBody, Resolution, is_postponement};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Pending {
    pub(super) request: Request,
    /// The replica that has to send the result.
    pub(super) replier: ReplicaId,
    pub(super) destination: Destination,
    pub(super) phase: Phase,
    /// How often the request was sent since it was submitted or retried.
    pub(super) attempt: u32,
    /// Whether the request was sent under its current key.
    pub(super) is_sent: bool,
    /// Whether the caller has [stored](super::stored) the request, so that it must keep its key.
    pub(super) is_stored: bool,
    /// Messages with the request that may have reached a replica.
    pub(super) in_doubt: u64,
    /// How long the request waits before it asks all replicas for signed answers; none once it has.
    pub(super) patience: Option<Duration>,
    pub(super) early: EarlyAnswers,
    /// When the request was sent first under its current key.
    pub(super) sent_at: Duration,
    /// Since when enough replicas agree on a result that none of them has sent.
    agreed_at: Option<Duration>,
    /// Whether a replica has answered.
    heard: bool,
    /// The latest signed answer of each replica.
    replies: BTreeMap<ReplicaId, Reply>,
    /// The answer that f+1 replicas have signed and whose result is missing.
    lacking: Option<Answer>,
    /// Whether all replicas were asked for the result.
    asked_in_full: bool,
    /// The last batch in which each replica has postponed the request.
    postponements: BTreeMap<ReplicaId, Seq>,
}

/// What follows from an answer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Heard {
    Nothing,
    /// Enough replicas agree: the certificate, and its content.
    Agreed(AnswerCertificate, ReplyBody),
    /// f+1 replicas agree on the digest of a result, but the replica that has to send it has not answered yet.
    ResultMissing,
    /// The same, but that replica has answered without the result, or differently.
    ResultWithheld,
    /// f+1 replicas have postponed the request in a later batch than before.
    Postponed,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) enum Phase {
    /// Somebody waits for the outcome, but the request is not sent until its session is known to be usable.
    Held,
    /// The request was sent, and somebody waits for the outcome.
    Active,
    /// Nobody waits any more, because the deadline has passed. Or nobody waits yet for a stored request.
    Unknown,
    /// The outcome arrived after the deadline.
    Completed(Outcome),
}

impl Pending {
    pub(super) fn new(
        request: Request,
        replier: ReplicaId,
        destination: Destination,
        patience: Option<Duration>,
    ) -> Self {
        Self {
            early: EarlyAnswers::new(request.asks_for()),
            request,
            replier,
            destination,
            phase: Phase::Held,
            attempt: 0,
            is_sent: false,
            is_stored: false,
            in_doubt: 0,
            patience,
            sent_at: Duration::ZERO,
            agreed_at: None,
            heard: false,
            replies: BTreeMap::new(),
            lacking: None,
            asked_in_full: false,
            postponements: BTreeMap::new(),
        }
    }

    /// Whether the request may still be executed in this session.
    pub(super) fn is_unresolved_in(&self, session: SessionId) -> bool {
        self.request.key().session == session && !matches!(self.phase, Phase::Completed(_))
    }

    /// Whether the request was sent under this key, and has no outcome yet.
    pub(super) fn awaits(&self, key: RequestKey) -> bool {
        self.is_sent && self.request.key() == key && self.is_unresolved_in(key.session)
    }

    /// Whether certainly no replica has received the request.
    pub(super) fn reached_nobody(&self) -> bool {
        self.in_doubt == 0 && !self.heard
    }

    /// Continues with the same operations under another key.
    pub(super) fn replace(&mut self, request: Request, replier: ReplicaId) {
        self.request = request;
        self.replier = replier;
        self.is_sent = false;
        self.forget_answers();
    }

    /// Begins to count answers anew.
    pub(super) fn forget_answers(&mut self) {
        self.attempt = 0;
        self.replies.clear();
        self.postponements.clear();
        self.early = EarlyAnswers::new(self.request.asks_for());
        self.lacking = None;
        self.agreed_at = None;
        self.asked_in_full = false;
    }

    /// Sends the request, and sets a timer to send it again. Replicas that have answered it before answer in full now.
    pub(super) fn send(
        &mut self,
        ticket: Ticket,
        targets: &[ReplicaId],
        timeouts: &Timeouts,
        out: &mut Vec<ClientEffect>,
    ) {
        self.send_untimed(ticket, targets, out);
        let pause = timeouts.pause(self.attempt);
        let after = self.patience.map_or(pause, |patience| patience.min(pause));
        out.push(ClientEffect::Arm { timer: ClientTimer::Retransmit(ticket), after });
    }

    /// Sends the request, and leaves its timer as it is.
    pub(super) fn send_untimed(&mut self, ticket: Ticket, targets: &[ReplicaId], out: &mut Vec<ClientEffect>) {
        // This repetition asks for the missing result, so the answers that follow must not cause another one.
        if self.lacking.is_some() {
            self.asked_in_full = true;
        }
        self.is_sent = true;
        self.in_doubt += targets.len() as u64;
        for &to in targets {
            out.push(ClientEffect::Send { ticket, to, request: self.request.clone() });
        }
    }

    /// Processes an answer.
    pub(super) fn hear(&mut self, reply: Reply, members: &Membership) -> Heard {
        if let Some(result) = reply.result() {
            // A postponement is no outcome, so it is counted apart from the answers.
            if is_postponement(result, &self.request) {
                return self.hear_postponement(reply.signer(), reply.answer().seq, members);
            }
            // One of f+1 signers is correct, and its results are well-formed, so a malformed one need not be counted.
            let Ok(resolution) = plain::decode::<Resolution>(result.clone()) else { return Heard::Nothing };
            if resolution.request != self.request.digest() {
                // Another incarnation with this key may have used the same request key for other operations. Its
                // answers are not for us, and neither is any other answer with the same digest.
                self.forget_answer(reply.answer());
                return Heard::Nothing;
            }
        }
        // A replica has the request, so the deadline must not report it as unavailable.
        self.heard = true;
        // Only early answers name a history. They are never counted together with signed ones.
        if reply.history().is_some() { self.hear_early(reply, members) } else { self.hear_signed(reply, members) }
    }

    /// Stops counting the signed replies with this answer, and waiting for its result.
    fn forget_answer(&mut self, answer: &Answer) {
        self.replies.retain(|_, known| known.answer() != answer);
        if self.lacking == Some(*answer) {
            self.lacking = None;
        }
    }

    /// Counts an early answer. These have their own quorums, and no signatures for a certificate.
    fn hear_early(&mut self, reply: Reply, members: &Membership) -> Heard {
        let agreed = self.early.hear(reply, self.replier, members);
        match agreed {
            Some((answer, result)) => Heard::Agreed(AnswerCertificate::unsigned(answer), body_in(result)),
            None => Heard::Nothing,
        }
    }

    /// Counts a signed answer. The client believes f+1 matching ones, because one of their signers is correct.
    fn hear_signed(&mut self, reply: Reply, members: &Membership) -> Heard {
        let answer = *reply.answer();
        // Correct replicas may agree only on their last answers, so an older one must not replace a newer one.
        let is_late = self.replies.get(&reply.signer()).is_some_and(|known| known.answer().seq > answer.seq);
        if is_late {
            return Heard::Nothing;
        }
        self.keep(reply);
        let Some(certificate) = AnswerCertificate::gather(&answer, self.replies.values(), members) else {
            return Heard::Nothing;
        };
        // The certificate proves only the digest, and the result itself may still be on its way.
        match self.body_of(&answer) {
            Some(body) => Heard::Agreed(certificate, body),
            None => self.note_missing_result(answer),
        }
    }

    /// Each postponement that a correct replica vouches for counts once, so faulty replicas cause no repetitions.
    fn hear_postponement(&mut self, from: ReplicaId, seq: Seq, members: &Membership) -> Heard {
        let before = self.vouched_postponement(members);
        let last = self.postponements.entry(from).or_default();
        *last = seq.max(*last);
        self.heard = true;
        if self.vouched_postponement(members) > before { Heard::Postponed } else { Heard::Nothing }
    }

    /// The highest batch such that f+1 replicas have postponed the request in that batch or a later one.
    fn vouched_postponement(&self, members: &Membership) -> Option<Seq> {
        let mut seqs: Vec<Seq> = self.postponements.values().copied().collect();
        seqs.sort_unstable();
        seqs.into_iter().nth_back(members.weak() - 1)
    }

    /// Stores an answer as the latest of its signer, with its result unless that is known already or known to be wrong.
    fn keep(&mut self, mut reply: Reply) {
        let signer = reply.signer();
        let earlier = self.replies.remove(&signer);
        // If a replica repeats its answer without the result, the result that it sent before is kept.
        if let Some(earlier) = earlier
            && earlier.answer() == reply.answer()
            && reply.result().is_none()
        {
            reply = earlier;
        }
        let is_wrong = self.lacking.is_some_and(|lacking| lacking != *reply.answer());
        let is_known = self.results_of(reply.answer()).next().is_some();
        if is_wrong || is_known {
            reply = reply.abridged();
        }
        self.replies.insert(signer, reply);
    }

    fn results_of(&self, answer: &Answer) -> impl Iterator<Item = &Bytes> {
        self.replies.values().filter(move |reply| reply.answer() == answer).filter_map(Reply::result)
    }

    fn body_of(&self, answer: &Answer) -> Option<ReplyBody> {
        self.results_of(answer).next().cloned().map(body_in)
    }

    /// f+1 replicas have signed an answer whose result nobody has sent.
    fn note_missing_result(&mut self, answer: Answer) -> Heard {
        let is_new = self.lacking != Some(answer);
        self.lacking = Some(answer);
        // A correct replica has given this answer, so the large results of other answers are not needed.
        for reply in self.replies.values_mut() {
            if *reply.answer() != answer {
                *reply = reply.clone().abridged();
            }
        }
        if self.asked_in_full {
            Heard::Nothing
        } else if self.replies.contains_key(&self.replier) {
            Heard::ResultWithheld
        } else if is_new {
            Heard::ResultMissing
        } else {
            // The wait for the replier has begun already, and further answers must not extend it.
            Heard::Nothing
        }
    }

    /// Notes the time of an answer, if only the result is missing from then on.
    pub(super) fn note_time(&mut self, now: Duration) {
        if self.lacking.is_some() || self.early.lacks_result() {
            self.agreed_at.get_or_insert(now);
        }
    }

    /// The wait for the result alone, if there was one.
    pub(super) fn result_wait(&self) -> Option<ResultWait> {
        Some(ResultWait { asked: self.sent_at, agreed: self.agreed_at? })
    }

    /// How many results are held that are too large to be included in every answer.
    #[cfg(test)]
    pub(super) fn large_results(&self) -> usize {
        let inline = synod_kernel::reply::INLINE_RESULT_BYTES;
        self.replies.values().filter_map(Reply::result).filter(|result| result.len() > inline).count()
    }

    /// Whether f+1 replicas have signed an answer whose result is missing and was not requested from all replicas yet.
    pub(super) fn lacks_result(&self) -> bool {
        self.lacking.is_some() && !self.asked_in_full
    }
}

fn body_in(result: Bytes) -> ReplyBody {
    plain::decode::<Resolution>(result).expect("a result is read before it is kept").body
}
