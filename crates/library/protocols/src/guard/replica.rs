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
use alloc::collections::btree_map::Entry;
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use synod_kernel::{
    Batch, Certificate, Digest, Encode, Input, Message, Outbox, Process, Record, ReplicaId, RequestKey, Seq, Signed,
    Statement, Status, Target, frame,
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
    /// What was vowed last: it is recorded first and sent then, and signed once.
    pub(super) vowed: Option<Vow>,
    /// What the core is to hear in this step. Empty between steps.
    pub(super) due: Vec<Input<P>>,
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
            vowed: None,
            due: Vec::new(),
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

    /// Takes an input as [`Process::step`] does, and lets `drive` step the core: for those who own it.
    pub fn step_by(&mut self, input: Input<Self>, out: &mut Outbox<Self>, drive: Drive<'_, P>) {
        self.look_at(input, out);
        for input in core::mem::take(&mut self.due) {
            let mut inner = Outbox::default();
            drive(&mut self.core, input, &mut inner);
            inner.take().into_iter().for_each(|effect| self.utter(effect, out));
        }
    }

    fn pass(&mut self, input: Input<P>) {
        self.due.push(input);
    }

    fn pass_hint(&mut self, from: ReplicaId, hint: paxos::Hint) {
        self.pass(Input::Deliver { from, message: Message::Hint(hint) });
    }

    fn accuse(&mut self, evidence: Evidence, out: &mut Out<P>) {
        let culprit = evidence.culprit();
        if let Entry::Vacant(vacant) = self.evidence.entry(culprit) {
            out.applied(Rule::Accuse);
            out.remember(Fact::Evidence(evidence.clone()));
            out.hint(Target::Others, Hint::Evidence(evidence.clone()));
            vacant.insert(evidence);
            self.slots.drop_held(culprit);
            self.states.forget(culprit);
        }
    }

    fn on_vow(&mut self, from: ReplicaId, vow: Vow, out: &mut Out<P>) {
        let plain = vow.plain();
        match vow {
            Vow::Promise(promise) if promise.signer() == from => {
                self.compare_promise(&promise, out);
                if !self.is_convicted(from) && self.owner(promise.statement().0.ballot) == self.config.id() {
                    self.note_promise(promise);
                }
            }
            Vow::Accepted(vote) if vote.signer() == from => {
                // There are as many ballots to vote in as somebody likes, and few that anybody leads: what its author
                // has to answer for is not pushed out by the others.
                if self.mandates.contains_key(&vote.statement().0.ballot) {
                    self.note_vote(vote, out);
                }
            }
            Vow::Promise(_) | Vow::Accepted(_) => return out.applied(Rule::IgnoreUnwanted),
        }
        if !self.is_convicted(from) {
            self.pass(Input::Deliver { from, message: Message::Vow(plain) });
        }
    }

    /// A promise for the ballot in which we ask.
    fn note_promise(&mut self, promise: Signed<Promised>) {
        let ours = self.promises.get(&self.config.id()).map(|own| own.statement().0.ballot);
        if ours == Some(promise.statement().0.ballot) {
            self.promises.insert(promise.signer(), promise);
        }
    }

    fn note_vote(&mut self, vote: Signed<Voted>, out: &mut Out<P>) {
        if let Err(pair) = self.slots.vote(vote, self.config.window()) {
            self.convict(Evidence::Votes(pair), out);
        }
    }

    /// Looks whether a promise hides a vote that is known here.
    fn compare_promise(&mut self, promise: &Signed<Promised>, out: &mut Out<P>) {
        let hidden = self.slots.votes_of(promise.signer()).find_map(|vote| Evidence::hidden(vote, promise));
        if let Some(evidence) = hidden {
            self.convict(evidence, out);
        }
    }

    /// Accuses, if this node guards itself.
    fn convict(&mut self, evidence: Evidence, out: &mut Out<P>) {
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
                self.see(from, proposal, out);
            }
            Hint::Chosen(proof) => {
                let chosen = self.learn(&proof);
                self.pass_hint(from, paxos::Hint::Chosen(chosen));
            }
            Hint::Learned { proof, value, more } => {
                let chosen = self.learn(&proof);
                self.pass_hint(from, paxos::Hint::Learned { chosen, value, more });
            }
            Hint::Evidence(evidence) => self.convict(evidence, out),
            Hint::Reached { seq, state } => self.states.tell(from, seq, state),
            Hint::Plain(paxos::Hint::Latest { .. }) => self.presence.hear_answer(from),
            Hint::Plain(paxos::Hint::Progress(progress)) => {
                let progress = self.believable(from, progress);
                self.pass_hint(from, paxos::Hint::Progress(progress));
            }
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
            return out.applied(Rule::IgnoreUnwanted);
        }
        if self.stance == Stance::Guarding
            && let Err(refusal) = self.ballots.ask(from, ballot, self.config.membership())
        {
            return out.applied(refusal);
        }
        self.pass_hint(from, paxos::Hint::Prepare(ballot));
    }

    /// "1c": a leader shows on what its ballot rests.
    fn on_mandate(&mut self, mandate: Signed<Mandate>, out: &mut Out<P>) {
        let ballot = mandate.statement().ballot();
        if mandate.signer() != self.owner(ballot) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        for promise in mandate.statement().promises().to_vec() {
            self.compare_promise(&promise, out);
        }
        self.ballots.prove(mandate.signer(), ballot);
        self.keep_mandate(mandate);
    }

    /// 2a: a leader proposes a value.
    fn on_accept(&mut self, from: ReplicaId, proposal: Signed<Proposed>, value: Batch, out: &mut Out<P>) {
        let accepted = proposal.statement().0;
        if proposal.signer() != from || self.owner(accepted.ballot) != from || self.config.is_oversized(&value) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        if self.stance == Stance::Trusting {
            let Accepted { ballot, seq, .. } = accepted;
            return self.pass_hint(from, paxos::Hint::Accept { ballot, seq, value });
        }
        let Some(mandate) = self.mandates.get(&accepted.ballot) else {
            // It is sent again, and until then there is time to learn on what it rests.
            out.applied(Rule::FetchMandate);
            return out.hint(Target::One(from), Hint::FetchMandate(accepted.ballot));
        };
        if let Some(evidence) = Evidence::unfounded(&proposal, mandate) {
            return self.accuse(evidence, out);
        }
        if self.see(from, proposal, out) {
            out.applied(Rule::HoldProposal);
            self.slots.hold(accepted, value);
            self.release(out);
        }
    }

    /// Somebody shows what was proposed. Whoever sees it first shows it to the others, so that they can compare. True
    /// if it contradicts nothing that is known here.
    fn see(&mut self, by: ReplicaId, proposal: Signed<Proposed>, out: &mut Out<P>) -> bool {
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
                let others =
                    self.config.membership().replicas().filter(|id| *id != proposer && *id != self.config.id());
                others.for_each(|id| out.hint(Target::One(id), Hint::Echo(proposal.clone())));
            }
            Ok(Sight::Again) => {}
            Ok(Sight::Nowhere) => return false,
            Err(pair) => {
                self.convict(Evidence::Proposals(pair), out);
                return false;
            }
        }
        self.release(out);
        true
    }

    /// The other replicas that were heard lately and have not lied.
    fn there(&self) -> impl Iterator<Item = ReplicaId> + '_ {
        let own = self.config.id();
        let others = self.config.membership().replicas().filter(move |id| *id != own);
        others.filter(move |id| self.presence.is_there(*id) && !self.is_convicted(*id))
    }

    /// Passes to the wrapped replica the proposals that every reachable replica has seen.
    fn release(&mut self, out: &mut Out<P>) {
        let others: BTreeSet<ReplicaId> = self.there().collect();
        for (proposal, value) in self.slots.release(&others) {
            let Accepted { ballot, seq, .. } = proposal.statement().0;
            out.applied(Rule::ReleaseProposal);
            self.pass_hint(proposal.signer(), paxos::Hint::Accept { ballot, seq, value });
        }
    }

    /// Something is proved to be chosen.
    fn learn(&mut self, proof: &Certificate<Voted>) -> Chosen {
        self.decide(proof);
        Chosen { accepted: proof.statement().0, acceptors: proof.signers().collect() }
    }

    fn on_start(&mut self, records: Vec<Record<Self>>, executed: Seq, state: Digest) {
        // First of all, so that what is noted lies where something is kept.
        self.slots.execute(executed, self.config.window());
        let mut plain = Vec::new();
        for record in records {
            match record {
                Record::Vow(vow) => {
                    self.note_own(&vow);
                    plain.push(Record::Vow(vow.plain()));
                }
                Record::Fact(Fact::Core(fact)) => plain.push(Record::Fact(fact)),
                Record::Fact(Fact::Evidence(evidence)) => drop(self.evidence.insert(evidence.culprit(), evidence)),
            }
        }
        self.pass(Input::Start { records: plain, executed, state });
    }

    /// What the guard makes of an input. What the core is to hear of it is due afterwards.
    fn look_at(&mut self, input: Input<Self>, out: &mut Out<P>) {
        if let Input::Deliver { from, .. } = &input {
            if self.is_convicted(*from) {
                return out.applied(Rule::IgnoreConvicted);
            }
            self.presence.hear(*from);
        }
        match input {
            Input::Start { records, executed, state } => self.on_start(records, executed, state),
            Input::Deliver { from, message: Message::Vow(vow) } => self.on_vow(from, vow, out),
            Input::Deliver { from, message: Message::Hint(hint) } => self.on_hint(from, hint, out),
            Input::Request { from, request } => self.pass(Input::Request { from, request }),
            Input::Timeout(timer) => {
                self.grow_old(out);
                self.pass(Input::Timeout(timer));
            }
            Input::Done(completion) => {
                self.note_state(&completion, out);
                self.pass(Input::Done(completion));
            }
        }
    }

    fn grow_old(&mut self, out: &mut Out<P>) {
        self.ballots.grow_old();
        self.slots.grow_old();
        self.presence.grow_old();
        self.watch_states(out);
        // A replica that has not heard of it may still follow the faulty one.
        self.evidence.values().for_each(|evidence| out.hint(Target::Others, Hint::Evidence(evidence.clone())));
        self.release(out);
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

    fn later_kind(hint: &Hint) -> Option<u8> {
        // Earlier guards refuse all of Paxos's later hints as malformed, also those that plain Paxos sends as
        // `RECOVERY_HINT`.
        matches!(hint, Hint::Plain(plain) if P::later_kind(plain).is_some()).then_some(frame::DELTA_HINT)
    }

    fn fill_interval(&mut self, out: &mut Outbox<Self>) {
        let mut inner = Outbox::default();
        self.core.fill_interval(&mut inner);
        inner.take().into_iter().for_each(|effect| self.utter(effect, out));
    }

    fn hand_over(&mut self, out: &mut Outbox<Self>) -> bool {
        let mut inner = Outbox::default();
        let is_done = self.core.hand_over(&mut inner);
        inner.take().into_iter().for_each(|effect| self.utter(effect, out));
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
