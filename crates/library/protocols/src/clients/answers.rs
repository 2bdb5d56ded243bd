//! Answers to clients: one for each request that is executed, and repeated ones within the client's share
//! ([`super::repeats`]).
//!
//! The answers to a batch are signed at once. What a client asks for again goes out in full: it missed something.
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

    /// If this very request was answered and the answer is here, its client gets it again, and nobody else does.
    /// Returns whether it was.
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
        let is_answered = self.answered.reply_to(request).is_some();
        match asked {
            Asked::Here if is_answered => {
                self.repeat(request.key(), view, config, out);
            }
            Asked::Elsewhere if is_answered => out.applied(Rule::IgnoreSettled.into()),
            Asked::Here | Asked::Elsewhere => {}
        }
        is_answered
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
        let (key, view) = (request.key(), reply.view());
        let is_known = execution == ExecutionOutcome::Repeated && self.answered.reply_to(request).is_some();
        let known = is_known.then(|| self.answered.signed(&key, config)).flatten();
        let is_kept = execution != ExecutionOutcome::Deferred;
        if known.is_none() && is_kept {
            self.answered.keep(request.digest(), reply.clone());
        }
        // What this replica remembers has its result, which the service may have forgotten.
        let reply = known.unwrap_or(reply).in_view(view);
        let reply = if asked == Asked::Here { reply } else { reply.abridged() };
        if self.repeats.may_answer(key.client, asked, cost(&reply)) {
            self.repeats.charge(key.client, cost(&reply));
            return out.reply(reply);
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
        self.answered.signed(&key, config).into_iter().for_each(|reply| out.reply(reply.in_view(view)));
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

    /// Answers a request of which the service remembers this, unless its client has used up its share. A refusal is not
    /// kept here: what it says can change with the client's sessions, and only replicas that say the same convince the
    /// client.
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
        let (client, bytes) = (request.key().client, cost_of_signing(outcome.result.len()));
        if !self.repeats.may_answer(client, Asked::Here, bytes) {
            return out.applied(Rule::DeferReply.into());
        }
        self.repeats.charge(client, bytes);
        let is_kept = outcome.fate == ExecutionOutcome::Repeated;
        for reply in sign(Vec::from([outcome]), view, config) {
            if is_kept {
                self.answered.keep(request.digest(), reply.clone());
            }
            out.reply(reply);
        }
    }

    /// Shares are whole again.
    pub(crate) fn forget_spent(&mut self) {
        self.repeats.forget_spent();
    }
}

/// Signs the answers to a batch, with one signature.
pub(crate) fn sign(outcomes: Vec<Executed>, view: View, config: &Config) -> Vec<Reply> {
    let answers = outcomes.into_iter().map(|Executed { request, seq, result, .. }| (request, seq, result));
    Reply::sign_all(view, answers, config.domain(), config.signer())
}
