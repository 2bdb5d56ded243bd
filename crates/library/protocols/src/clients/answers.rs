//! Answers to clients: one for each request that is executed, and repeated ones within the client's share
//! ([`super::repeats`]).
//!
//! The answers to a batch are signed at once. An answer that a client asks for again has the full result.
//! [PBFT-TOCS02 "digest replies"]

use super::answered::Answered;
use super::repeats::{Repeats, cost, cost_of_signing};
use super::{Asked, Rule};
use crate::config::Config;
use alloc::vec::Vec;
use synod_kernel::{Executed, ExecutionOutcome, Outbox, Process, Reply, Request, RequestKey, View};

/// The answers that were given, and how much of them was given again.
#[derive(Clone, Debug, Hash)]
pub(crate) struct Answers {
    answered: Answered,
    repeats: Repeats,
}

/// A request that was ordered and not executed, with the reason, and whether its client has asked this replica.
#[derive(Clone, Copy)]
pub(crate) struct OrderedAgain<'a> {
    pub(crate) request: &'a Request,
    pub(crate) execution: ExecutionOutcome,
    pub(crate) asked: Asked,
}

impl Answers {
    /// Creates the initial state, in which no answer has been given.
    pub(crate) fn new(config: &Config) -> Self {
        Self { answered: Answered::within(config.reply_bytes()), repeats: Repeats::default() }
    }

    /// Remembers the answer to a request that was executed just now. An early answer is signed when it is given again.
    pub(crate) fn keep(&mut self, request: &Request, reply: Reply) {
        self.answered.keep(request.digest(), reply);
    }

    /// Repeats the answer to this very request, if the answer is remembered and the client has asked for it itself.
    /// Returns whether the answer is remembered.
    pub(crate) fn answer_again<P: Process>(
        &mut self,
        request: &Request,
        asked: Asked,
        view: View,
        config: &Config,
        out: &mut Outbox<P>,
    ) -> bool
    where
        P::Rule: From<Rule>,
    {
        if self.answered.reply_to(request).is_none() {
            return false;
        }
        match asked {
            Asked::Here => {
                self.repeat(request.key(), view, config, out);
            }
            // Otherwise anybody who has seen a client's old requests could use up its share by replaying them.
            Asked::Elsewhere => out.applied(Rule::IgnoreSettled.into()),
        }
        true
    }

    /// Answers a request that was ordered and not executed: it was ordered because somebody asked again, or by a faulty
    /// primary. The answer may have to wait.
    pub(crate) fn answer_ordered_again<P: Process>(
        &mut self,
        again: OrderedAgain<'_>,
        reply: Reply,
        config: &Config,
        out: &mut Outbox<P>,
    ) where
        P::Rule: From<Rule>,
    {
        let OrderedAgain { request, execution, asked } = again;
        let key = request.key();
        let view = reply.view();
        let is_known = execution == ExecutionOutcome::Repeated && self.answered.reply_to(request).is_some();
        let known = if is_known { self.answered.signed(&key, config) } else { None };
        // A deferred request may still be executed, so this answer to it must not be repeated.
        let is_kept = execution != ExecutionOutcome::Deferred;
        let reply = match known {
            // The remembered reply has the result, which the service may have forgotten.
            Some(known) => known.in_view(view),
            None => {
                if is_kept {
                    self.answered.keep(request.digest(), reply.clone());
                }
                reply
            }
        };
        // A client that has not asked this replica gets no large result from it.
        let reply = if asked == Asked::Here { reply } else { reply.abridged() };
        if self.repeats.may_answer(key.client, asked, cost(&reply)) {
            self.repeats.charge(key.client, cost(&reply));
            out.reply(reply);
            return;
        }
        if asked == Asked::Here && is_kept {
            self.repeats.defer(key);
        }
        out.applied(Rule::DeferReply.into());
    }

    /// Gives the answer that is remembered once more, or in the next interval if its client has used up its share.
    /// Returns whether it was given now.
    fn repeat<P: Process>(&mut self, key: RequestKey, view: View, config: &Config, out: &mut Outbox<P>) -> bool
    where
        P::Rule: From<Rule>,
    {
        let Some(reply) = self.answered.get(&key) else { return false };
        if !self.repeats.may_answer(key.client, Asked::Here, cost(reply)) {
            self.repeats.defer(key);
            out.applied(Rule::DeferReply.into());
            return false;
        }
        self.repeats.charge(key.client, cost(reply));
        out.applied(Rule::RepeatReply.into());
        if let Some(reply) = self.answered.signed(&key, config) {
            // The client finds the primary by the views in replies, so the reply names the current view.
            out.reply(reply.in_view(view));
        }
        true
    }

    /// A new interval begins: clients get the answers for which they have waited.
    pub(crate) fn repeat_deferred<P: Process>(&mut self, view: View, config: &Config, out: &mut Outbox<P>)
    where
        P::Rule: From<Rule>,
    {
        self.answered.forget_old();
        for key in self.repeats.renew() {
            if self.repeat(key, view, config, out) {
                self.repeats.serve(key.client);
            }
        }
    }

    /// Answers a request with the outcome that the service remembers, unless its client has used up its share.
    pub(crate) fn answer_recalled<P: Process>(
        &mut self,
        request: &Request,
        outcome: Executed,
        view: View,
        config: &Config,
        out: &mut Outbox<P>,
    ) where
        P::Rule: From<Rule>,
    {
        let client = request.key().client;
        let bytes = cost_of_signing(outcome.result.len());
        // Only remembered replies can be deferred, and this one is not among them. So the client has to ask again.
        if !self.repeats.may_answer(client, Asked::Here, bytes) {
            out.applied(Rule::DeferReply.into());
            return;
        }
        self.repeats.charge(client, bytes);
        // A refusal is not kept. Its content can change with the client's sessions, and the client needs equal answers.
        let is_kept = outcome.fate == ExecutionOutcome::Repeated;
        for reply in sign(Vec::from([outcome]), view, config) {
            if is_kept {
                self.answered.keep(request.digest(), reply.clone());
            }
            out.reply(reply);
        }
    }

    /// Gives every client its whole share again.
    pub(crate) fn forget_spent(&mut self) {
        self.repeats.forget_spent();
    }
}

/// Signs the answers to a batch, with one signature.
pub(crate) fn sign(outcomes: Vec<Executed>, view: View, config: &Config) -> Vec<Reply> {
    let answers = outcomes.into_iter().map(|Executed { request, seq, result, .. }| (request, seq, result));
    Reply::sign_all(view, answers, config.domain(), config.signer())
}
