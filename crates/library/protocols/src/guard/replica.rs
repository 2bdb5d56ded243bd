//! A replica behind the guard: everything it says is signed, and everything it receives is checked first.

use super::ballots::Ballots;
use super::evidence::Evidence;
use super::message::{Fact, Hint, Vow};
use super::presence::Presence;
use super::rule::Rule;
use super::slots::{Sight, Slots};
use super::statement::{Asked, Mandate, Promised, Proposed, Voted};
use super::states::States;
use crate::config::Config;
use crate::paxos::{self, Accepted, Ballot, Chosen};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::frame::Frame;
use synod_kernel::{
    Batch, Certificate, Digest, Encode, Input, Message, Outbox, Process, Record, ReplicaId, RequestKey, Seq, Signed,
    Statement, Status, Target,
};

/// Mandates that are kept, at most: those of the latest ballots. A mandate is the majority of promises with which the
/// leader of a ballot justifies its proposals.
pub(super) const MANDATES_MAX: usize = 4;

/// Whatever speaks as a Paxos replica does.
pub trait PaxosLike:
    Process<Vow = paxos::Vow, Fact = paxos::Fact, Hint = paxos::Hint, Timer = paxos::Timer, Rule = paxos::Rule>
{
    /// The replicas whose promises made it the leader; none if it never led.
    fn supporters(&self) -> &BTreeSet<ReplicaId>;
}

impl PaxosLike for paxos::Replica {
    fn supporters(&self) -> &BTreeSet<ReplicaId> {
        self.supporters()
    }
}

/// What a node does with the messages that it receives.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Stance {
    /// It checks them.
    Guarding,
    /// It believes them, as Paxos does, and only signs its own so that others can check.
    Trusting,
}

/// A replica behind the guard.
#[derive(Clone, Debug, Hash)]
pub struct Guarded<P: PaxosLike> {
    pub(super) core: P,
    pub(super) config: Config,
    pub(super) stance: Stance,
    pub(super) ballots: Ballots,
    pub(super) slots: Slots,
    /// The promises for our ballot: at most one from each replica.
    pub(super) promises: BTreeMap<ReplicaId, Signed<Promised>>,
    /// The mandates of leaders, our own included.
    pub(super) mandates: BTreeMap<Ballot, Signed<Mandate>>,
    /// What others say about their states.
    pub(super) states: States,
    pub(super) presence: Presence,
    /// The first evidence against each replica.
    pub(super) evidence: BTreeMap<ReplicaId, Evidence>,
    /// The vow that was signed last, so that logging it and sending it take only one signature.
    pub(super) last_vow: Option<Vow>,
    /// The inputs that have passed the guard in this step. Empty between steps.
    pub(super) core_inputs: Vec<Input<P>>,
}

pub(super) type Out<P> = Outbox<Guarded<P>>;

/// How the replica behind the guard takes a step.
pub type Drive<'a, P> = &'a mut dyn FnMut(&mut P, Input<P>, &mut Outbox<P>);

impl<P: PaxosLike> Guarded<P> {
    /// Puts a replica that has not started behind the guard.
    pub fn new(core: P, config: Config, stance: Stance) -> Self {
        Self {
            core,
            config,
            stance,
            ballots: Ballots::default(),
            slots: Slots::default(),
            promises: BTreeMap::new(),
            mandates: BTreeMap::new(),
            states: States::default(),
            presence: Presence::default(),
            evidence: BTreeMap::new(),
            last_vow: None,
            core_inputs: Vec::new(),
        }
    }

    /// The evidence that it holds.
    pub fn evidence(&self) -> impl Iterator<Item = &Evidence> + '_ {
        self.evidence.values()
    }

    pub(super) fn sign<S: Statement>(&self, statement: S) -> Signed<S> {
        Signed::sign(statement, self.config.domain(), self.config.signer())
    }

    pub(super) fn owner(&self, ballot: Ballot) -> ReplicaId {
        ballot.owner(self.config.membership())
    }

    /// The replica behind the guard.
    pub fn core(&self) -> &P {
        &self.core
    }

    /// Takes an input as [`Process::step`] does, and lets `drive` step the core, so that an attack can corrupt it.
    pub fn step_by(&mut self, input: Input<Self>, out: &mut Outbox<Self>, drive: Drive<'_, P>) {
        self.check_input(input, out);
        for input in core::mem::take(&mut self.core_inputs) {
            let mut inner = Outbox::default();
            drive(&mut self.core, input, &mut inner);
            self.relay_effects(inner, out);
        }
    }

    /// Lets an input through to the core, which gets it at the end of this step.
    fn pass(&mut self, input: Input<P>) {
        self.core_inputs.push(input);
    }

    fn pass_hint(&mut self, from: ReplicaId, hint: paxos::Hint) {
        self.pass(Input::Deliver { from, message: Message::Hint(hint) });
    }

    /// Convicts the culprit, unless it is convicted already: logs the evidence, and shows it to the others.
    fn accuse(&mut self, evidence: Evidence, out: &mut Out<P>) {
        let culprit = evidence.culprit();
        if self.is_convicted(culprit) {
            return;
        }
        out.applied(Rule::Accuse);
        out.remember(Fact::Evidence(evidence.clone()));
        out.hint(Target::Others, Hint::Evidence(evidence.clone()));
        self.evidence.insert(culprit, evidence);
        // What the culprit has sent earlier must not take effect later.
        self.slots.drop_held(culprit);
        self.states.forget(culprit);
    }

    fn on_vow(&mut self, from: ReplicaId, vow: Vow, out: &mut Out<P>) {
        let plain = vow.plain();
        match vow {
            Vow::Promise(promise) if promise.signer() == from => {
                self.check_for_hidden_votes(&promise, out);
                let is_for_us = self.owner(promise.statement().0.ballot) == self.config.id();
                if is_for_us && !self.is_convicted(from) {
                    self.note_promise(promise);
                }
            }
            Vow::Accepted(vote) if vote.signer() == from => {
                // Only a few votes of each replica are kept in a slot. If votes in ballots that nobody leads were among
                // them, a faulty replica could push out the real vote that it wants to hide.
                if self.mandates.contains_key(&vote.statement().0.ballot) {
                    self.note_vote(vote, out);
                }
            }
            Vow::Promise(_) | Vow::Accepted(_) => {
                out.applied(Rule::IgnoreUnwanted);
                return;
            }
        }
        // This very vow may have convicted its sender.
        if !self.is_convicted(from) {
            self.pass(Input::Deliver { from, message: Message::Vow(plain) });
        }
    }

    /// Keeps a promise for our mandate, if it is for the core's latest ballot.
    fn note_promise(&mut self, promise: Signed<Promised>) {
        let ours = self.promises.get(&self.config.id()).map(|own| own.statement().0.ballot);
        if ours == Some(promise.statement().0.ballot) {
            self.promises.insert(promise.signer(), promise);
        }
    }

    fn note_vote(&mut self, vote: Signed<Voted>, out: &mut Out<P>) {
        if let Err(pair) = self.slots.vote(vote, self.config.window()) {
            self.accuse_if_guarding(Evidence::Votes(pair), out);
        }
    }

    /// Accuses the author of a promise that hides a vote which is known here.
    fn check_for_hidden_votes(&mut self, promise: &Signed<Promised>, out: &mut Out<P>) {
        let hidden = self.slots.votes_of(promise.signer()).find_map(|vote| Evidence::hidden(vote, promise));
        if let Some(evidence) = hidden {
            self.accuse_if_guarding(evidence, out);
        }
    }

    /// Accuses the culprit, unless this node has the stance [`Stance::Trusting`].
    fn accuse_if_guarding(&mut self, evidence: Evidence, out: &mut Out<P>) {
        if self.stance == Stance::Guarding {
            self.accuse(evidence, out);
        }
    }

    pub(super) fn is_convicted(&self, id: ReplicaId) -> bool {
        self.evidence.contains_key(&id)
    }

    fn on_hint(&mut self, from: ReplicaId, hint: Hint, out: &mut Out<P>) {
        match hint {
            Hint::Prepare(asked) => self.on_prepare(from, &asked, out),
            Hint::Mandate(mandate) => self.on_mandate(mandate, out),
            Hint::FetchMandate(ballot) => match self.mandates.get(&ballot) {
                Some(mandate) => out.hint(Target::One(from), Hint::Mandate(mandate.clone())),
                None => out.applied(Rule::IgnoreUnwanted),
            },
            Hint::Accept { proposal, value } => self.on_accept(from, proposal, value, out),
            Hint::Echo(proposal) => {
                self.note_proposal(from, proposal, out);
            }
            Hint::Chosen(proof) => {
                let chosen = self.learn(&proof);
                self.pass_hint(from, paxos::Hint::Chosen(chosen));
            }
            Hint::Learned { proof, value, more } => {
                let chosen = self.learn(&proof);
                self.pass_hint(from, paxos::Hint::Learned { chosen, value, more });
            }
            Hint::Evidence(evidence) => self.accuse_if_guarding(evidence, out),
            Hint::Reached { seq, state } => self.states.note_announced(from, seq, state),
            // This answers the guard's own question from `watch_states`, so the core does not get it.
            Hint::Plain(paxos::Hint::Latest { .. }) => self.presence.hear_answer(from),
            Hint::Plain(paxos::Hint::Progress(progress)) => {
                let progress = self.check_progress(from, progress);
                self.pass_hint(from, paxos::Hint::Progress(progress));
            }
            // The core's bound on memory assumes that no batch is larger than agreed.
            Hint::Plain(paxos::Hint::Value(value)) if self.config.is_oversized(&value) => {
                out.applied(Rule::IgnoreUnwanted);
            }
            Hint::Plain(hint) => self.pass_hint(from, hint),
        }
    }

    /// 1a: somebody asks for promises.
    fn on_prepare(&mut self, from: ReplicaId, asked: &Signed<Asked>, out: &mut Out<P>) {
        let ballot = asked.statement().0;
        if asked.signer() != from || self.owner(ballot) != from {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        if self.stance == Stance::Guarding
            && let Err(refusal) = self.ballots.admit(from, ballot, self.config.membership())
        {
            out.applied(refusal);
            return;
        }
        self.pass_hint(from, paxos::Hint::Prepare(ballot));
    }

    /// "1c": a leader shows the promises that justify its ballot.
    fn on_mandate(&mut self, mandate: Signed<Mandate>, out: &mut Out<P>) {
        let ballot = mandate.statement().ballot();
        if mandate.signer() != self.owner(ballot) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        // Promises go only to the candidate, so this is where other replicas can compare them with the votes they know.
        for promise in mandate.statement().promises() {
            self.check_for_hidden_votes(promise, out);
        }
        self.ballots.prove(mandate.signer(), ballot);
        self.keep_mandate(mandate);
    }

    /// 2a: a leader proposes a value.
    fn on_accept(&mut self, from: ReplicaId, proposal: Signed<Proposed>, value: Batch, out: &mut Out<P>) {
        let accepted = proposal.statement().0;
        let is_from_owner = proposal.signer() == from && self.owner(accepted.ballot) == from;
        if !is_from_owner || self.config.is_oversized(&value) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        if self.stance == Stance::Trusting {
            let Accepted { ballot, seq, .. } = accepted;
            self.pass_hint(from, paxos::Hint::Accept { ballot, seq, value });
            return;
        }
        let Some(mandate) = self.mandates.get(&accepted.ballot) else {
            // The proposal is dropped. The leader will repeat it, and by then the mandate should be here.
            out.applied(Rule::FetchMandate);
            out.hint(Target::One(from), Hint::FetchMandate(accepted.ballot));
            return;
        };
        if let Some(evidence) = Evidence::unfounded(&proposal, mandate) {
            self.accuse(evidence, out);
            return;
        }
        if self.note_proposal(from, proposal, out) {
            // The core gets the proposal only when the other replicas have confirmed that they have the same one.
            out.applied(Rule::HoldProposal);
            self.slots.hold(accepted, value);
            self.release_proposals(out);
        }
    }

    /// The replica `by` has sent or echoed a proposal. Returns whether the proposal is kept, and contradicts nothing
    /// that is known here.
    fn note_proposal(&mut self, by: ReplicaId, proposal: Signed<Proposed>, out: &mut Out<P>) -> bool {
        let proposer = proposal.signer();
        if self.owner(proposal.statement().0.ballot) != proposer {
            out.applied(Rule::IgnoreUnwanted);
            return false;
        }
        if self.is_convicted(proposer) {
            out.applied(Rule::IgnoreConvicted);
            return false;
        }
        match self.slots.see(by, proposal.clone(), self.config.window()) {
            Ok(Sight::First) => {
                // The echoes bring the two proposals of an equivocating leader together at one replica.
                for id in self.config.membership().replicas() {
                    if id != proposer && id != self.config.id() {
                        out.hint(Target::One(id), Hint::Echo(proposal.clone()));
                    }
                }
            }
            Ok(Sight::Again) => {}
            Ok(Sight::NotKept) => return false,
            Err(pair) => {
                self.accuse_if_guarding(Evidence::Proposals(pair), out);
                return false;
            }
        }
        // This may be the last confirmation for which a held proposal has waited.
        self.release_proposals(out);
        true
    }

    /// The other replicas that were heard lately and are not convicted.
    fn reachable_peers(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        let own = self.config.id();
        let others = self.config.membership().replicas().filter(move |id| *id != own);
        others.filter(move |id| self.presence.is_reachable(*id) && !self.is_convicted(*id))
    }

    /// Passes to the wrapped replica the proposals that every reachable replica has seen, or that have waited too long.
    fn release_proposals(&mut self, out: &mut Out<P>) {
        let others: BTreeSet<ReplicaId> = self.reachable_peers().collect();
        for (proposal, value) in self.slots.release(&others) {
            let Accepted { ballot, seq, .. } = proposal.statement().0;
            out.applied(Rule::ReleaseProposal);
            self.pass_hint(proposal.signer(), paxos::Hint::Accept { ballot, seq, value });
        }
    }

    /// Takes note of a certificate, and returns the decision in the form that the core knows.
    fn learn(&mut self, proof: &Certificate<Voted>) -> Chosen {
        self.decide(proof);
        Chosen { accepted: proof.statement().0, acceptors: proof.signers().collect() }
    }

    fn on_start(&mut self, records: Vec<Record<Self>>, executed: Seq, state: Digest) {
        // This comes first, because votes from the log are kept only in slots near the last executed one.
        self.slots.execute(executed, self.config.window());
        let mut plain = Vec::new();
        for record in records {
            match record {
                Record::Vow(vow) => {
                    self.note_own(&vow);
                    plain.push(Record::Vow(vow.plain()));
                }
                Record::Fact(Fact::Core(fact)) => plain.push(Record::Fact(fact)),
                Record::Fact(Fact::Evidence(evidence)) => {
                    self.evidence.insert(evidence.culprit(), evidence);
                }
            }
        }
        self.pass(Input::Start { records: plain, executed, state });
    }

    /// Checks an input, and adds whatever the core may get of it to `core_inputs`.
    fn check_input(&mut self, input: Input<Self>, out: &mut Out<P>) {
        if let Input::Deliver { from, .. } = &input {
            if self.is_convicted(*from) {
                out.applied(Rule::IgnoreConvicted);
                return;
            }
            self.presence.hear(*from);
        }
        match input {
            Input::Start { records, executed, state } => self.on_start(records, executed, state),
            Input::Deliver { from, message: Message::Vow(vow) } => self.on_vow(from, vow, out),
            Input::Deliver { from, message: Message::Hint(hint) } => self.on_hint(from, hint, out),
            Input::Request { from, request } => self.pass(Input::Request { from, request }),
            Input::Timeout(timer) => {
                self.on_status_interval(out);
                self.pass(Input::Timeout(timer));
            }
            Input::Done(completion) => {
                self.note_state(&completion, out);
                self.pass(Input::Done(completion));
            }
        }
    }

    fn on_status_interval(&mut self, out: &mut Out<P>) {
        self.ballots.on_status_interval();
        self.slots.on_status_interval();
        self.presence.on_status_interval();
        self.watch_states(out);
        // Evidence is repeated, because a replica that has missed it may still follow the faulty one.
        for evidence in self.evidence.values() {
            out.hint(Target::Others, Hint::Evidence(evidence.clone()));
        }
        self.release_proposals(out);
    }
}

impl<P: PaxosLike> Process for Guarded<P> {
    type Vow = Vow;
    type Fact = Fact;
    type Hint = Hint;
    type Timer = paxos::Timer;
    type Rule = Rule;
    type Settled = ();

    fn step(&mut self, input: Input<Self>, out: &mut Outbox<Self>) {
        self.step_by(input, out, &mut |core, input, out| core.step(input, out));
    }

    fn rule_names() -> Vec<&'static str> {
        Rule::names().collect()
    }

    fn frame_for(hint: &Hint) -> Frame {
        match hint {
            Hint::Plain(plain) if P::frame_for(plain) != Frame::Message => Frame::DeltaHint,
            _ => Frame::Message,
        }
    }

    fn fill_interval(&mut self, out: &mut Outbox<Self>) {
        let mut inner = Outbox::default();
        self.core.fill_interval(&mut inner);
        self.relay_effects(inner, out);
    }

    fn hand_over(&mut self, out: &mut Outbox<Self>) -> bool {
        let mut inner = Outbox::default();
        let is_done = self.core.hand_over(&mut inner);
        self.relay_effects(inner, out);
        is_done
    }

    fn waiting(&self) -> BTreeSet<RequestKey> {
        self.core.waiting()
    }

    fn evidence_against(&self, culprit: ReplicaId) -> Option<Vec<u8>> {
        self.evidence.get(&culprit).map(Encode::to_bytes)
    }

    fn status(&self) -> Status {
        let accused = self.evidence.keys().copied().collect();
        Status { accused, ..self.core.status() }
    }
}

#[cfg(test)]
mod tests;
