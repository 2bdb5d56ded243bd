//! Takes a replica from one epoch to the next, whatever the protocols are.
//!
//! An epoch is an instance of a protocol that starts from the closed state of the epoch before. [`Handover`] decides
//! when a replica runs that instance. The `EpochCoordinator` of the crate `synod-driver` tells it what happens, and
//! describes a change step by step.
//!
//! # The rules
//! 1. **Closing.** A replica that holds a [closed](synod_governance) state durably signs that it does. It goes on
//!    running the old instance, so that the others get there, too.
//! 2. **Proof.** The signatures of a strong quorum make a [`Link`]. A replica that has the link leaves the old
//!    instance, and gives the link to whoever asks.
//! 3. **State.** A member runs an epoch only with a state of that epoch. If it has none, it fetches the state that the
//!    link names, or a later one that f+1 members name. A newcomer does the same before the switch. In the first
//!    epoch of a restored cluster, the descriptor names that state.
//! 4. **Consent.** A replica consents to a successor only if it has a recent state, remembers its votes, and has every
//!    key that the successor gives it.
//! 5. **Leaving.** A replica that is no member any more serves link and state until a strong quorum of the new members
//!    holds the link and a state of their epoch.
//! 6. **Vouching.** A member signs the names of its durable states of the current epoch for whoever makes a backup.
//!    The signatures of f+1 members make a [`StateCertificate`].
//!
//! # Why it is safe
//! A correct replica signs only the closing that it has executed, so an epoch has one link, and the next epoch starts
//! from a state with every write that was acknowledged. Votes name their epoch, so those of an earlier epoch count for
//! nothing. A state that f+1 members name is that of a correct one.
//!
//! Replicas ask and are never told: so a faulty one cannot make others do more than they want to.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod consent;
pub mod evidence;
mod fetch;
#[cfg(test)]
#[path = "../../state/src/fixture.rs"]
#[allow(dead_code, reason = "other crates use the rest")]
mod fixture;
#[cfg(test)]
#[path = "../../governance/tests/all/governed.rs"]
#[allow(dead_code, reason = "the tests of governance use the rest")]
mod governed;
mod message;
mod vouch;

pub use consent::{Objection, Trial};
pub use message::{Answer, Consent, MAX_ANSWER_BYTES, Question, Report, StateName};
pub use vouch::{StateCertificate, Voucher, Withheld};

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use fetch::Fetch;
use synod_governance::SystemTables;
use synod_kernel::change::{Chain, Closing, Endorsement, Link};
use synod_kernel::descriptor::{Cluster, Draft, ReplicaEntry};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Epoch, ReplicaId, Seq};
use synod_map::Snapshot;

/// The decisions of one replica about epochs.
#[derive(Debug)]
pub struct Handover {
    chain: Chain,
    /// The voting keys of this replica: one, or two while it rotates them.
    keys: Vec<SecretKey>,
    /// The states that are durable here.
    states: BTreeMap<Seq, Snapshot>,
    /// The epoch of the newest of them; 0 if that state is not the one that the chain proves.
    state_epoch: Epoch,
    /// This replica's statement about that state, if it is closed.
    closing: Option<(Closing, Endorsement)>,
    /// The replicas of the next epoch, if that state is closed.
    successors: Vec<ReplicaEntry>,
    /// What each address has reported last in this epoch, and the transport key that has answered there.
    reports: BTreeMap<String, ([u8; 32], Report)>,
    /// The signatures under our own closing statement.
    votes: BTreeMap<u16, Endorsement>,
    fetch: Fetch,
    /// The earliest state that it has begun to fetch since this process started.
    earliest_fetched: Option<Seq>,
    /// The newest epoch that was seen to be running since this process started.
    seen_epoch: Option<Epoch>,
}

/// What a replica has to do now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Duty {
    /// Run the protocol of the current epoch as this member.
    Run(ReplicaId),
    /// Fetch a state: it is a newcomer, or a member without a state of the current epoch.
    Fetch,
    /// Serve link and state: it has left, and the new members may need it.
    Serve,
    /// End: it has left, and nobody needs it.
    Leave,
}

impl Handover {
    /// A replica with this chain, these voting keys and these durable states.
    pub fn new(chain: Chain, keys: Vec<SecretKey>, states: BTreeMap<Seq, Snapshot>) -> Self {
        let mut handover = Self {
            chain,
            keys,
            states: BTreeMap::new(),
            state_epoch: Epoch::default(),
            closing: None,
            successors: Vec::new(),
            reports: BTreeMap::new(),
            votes: BTreeMap::new(),
            fetch: Fetch::default(),
            earliest_fetched: None,
            seen_epoch: None,
        };
        handover.hold(states);
        handover
    }

    /// The chain, as far as it is known. A driver makes it durable before it runs a new epoch.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// Replaces the voting keys.
    pub fn use_keys(&mut self, keys: Vec<SecretKey>) {
        self.keys = keys;
    }

    /// These states are durable now, and no others. Returns those that were durable before.
    pub fn hold(&mut self, states: BTreeMap<Seq, Snapshot>) -> BTreeMap<Seq, Snapshot> {
        let before = core::mem::replace(&mut self.states, states);
        self.close();
        before
    }

    /// The sequence number of the oldest durable state.
    pub fn oldest(&self) -> Option<Seq> {
        self.states.keys().next().copied()
    }

    /// The folder was opened anew, so what was fetched is forgotten. `salvaged` is what is left of a damaged state, or
    /// of an interrupted fetch.
    pub fn reopen(&mut self, salvaged: Option<Snapshot>) {
        self.fetch = Fetch::with_salvaged(salvaged);
    }

    /// The protocol of the current epoch has found enough other members to take part.
    pub fn note_epoch_seen(&mut self) {
        self.seen_epoch = Some(self.chain.epoch());
    }

    /// Whether this process has seen the epoch before the current one running.
    pub fn has_seen_switch(&self) -> bool {
        self.seen_epoch.is_some_and(|epoch| epoch.next() == self.chain.epoch())
    }

    /// What the replica has to do now.
    pub fn duty(&self) -> Duty {
        let cluster = self.chain.current();
        match self.member_of(cluster) {
            Some((id, _)) if self.has_state() => Duty::Run(id),
            Some(_) => Duty::Fetch,
            None if self.chain.clusters().iter().all(|past| self.member_of(past).is_none()) => Duty::Fetch,
            None => {
                // A member without the link may need this replica's signature, or its link.
                let entered = self.reports_of_members().filter(|it| it.epoch.min(it.state_epoch) >= cluster.epoch());
                if entered.count() >= cluster.scope().membership.strong() { Duty::Leave } else { Duty::Serve }
            }
        }
    }

    /// Whether clients wait for the answers of other replicas, so that a driver should ask often.
    pub fn is_urgent(&self) -> bool {
        match self.duty() {
            Duty::Run(_) => self.state_epoch > self.chain.epoch(),
            Duty::Fetch => self.member_of(self.chain.current()).is_some(),
            Duty::Serve | Duty::Leave => false,
        }
    }

    /// Whether the replica has a reason of its own to ask the others. A driver also asks when the protocol finds too
    /// few members, or one of a later epoch.
    pub fn is_curious(&self) -> bool {
        self.is_urgent() || !matches!(self.duty(), Duty::Run(_))
    }

    /// The addresses to ask: those of the members, and those of the epoch before while this replica needs a state.
    /// With a closed state it also asks the next epoch, because the only replica that has the link may have moved.
    pub fn addresses(&self) -> Vec<String> {
        let epochs = if self.duty() == Duty::Fetch { 2 } else { 1 };
        let entries = self.chain.clusters().iter().rev().take(epochs).flat_map(|it| &it.contents().replicas);
        let others = entries.chain(&self.successors).filter(|entry| self.key_of(entry).is_none());
        let mut addresses: Vec<String> = others.map(|entry| entry.address.clone()).collect();
        addresses.sort();
        addresses.dedup();
        addresses
    }

    /// What to ask this address next. A driver has one question to each address in flight, and passes its end to
    /// [`Handover::hear`]. It asks for chunks without a pause.
    pub fn question(&mut self, address: &str) -> Question {
        let wants_states = self.duty() == Duty::Fetch;
        if wants_states
            && let Some((_, report)) = self.reports.get(address)
            && let Some(for_chunk) = self.fetch.ask(address, &report.states)
        {
            return for_chunk;
        }
        Question::Survey { epoch: self.chain.epoch(), wants_states }
    }

    /// Whether the next question to this address is for a chunk.
    pub fn has_work_for(&self, address: &str) -> bool {
        let Some((_, report)) = self.reports.get(address) else { return false };
        self.duty() == Duty::Fetch && self.fetch.is_among(&report.states)
    }

    /// The end of a question: the transport key that has answered and its answer, or none after an error or a timeout.
    pub fn hear(&mut self, address: &str, answer: Option<([u8; 32], Answer)>) {
        match answer {
            Some((key, Answer::Report(report))) => self.on_report(address, key, *report),
            Some((_, Answer::Chunk(Some(chunk)))) => {
                let is_good = self.fetch.store(address, &chunk);
                if !is_good {
                    self.reports.remove(address);
                }
            }
            // Without its report, the address is asked for no chunk until it has answered another survey.
            Some(_) | None => {
                self.reports.remove(address);
            }
        }
        self.fetch.forget(address);
        if self.duty() == Duty::Fetch {
            self.choose_state();
        }
    }

    /// A state that was fetched. The driver makes it durable, and tells [`Handover::hold`].
    pub fn take_fetched(&mut self) -> Option<(Seq, Snapshot)> {
        self.fetch.take_complete()
    }

    /// What the disk has so far of a large state that is being fetched. A driver keeps it for [`Handover::reopen`].
    pub fn partly_fetched(&self) -> Option<Snapshot> {
        self.fetch.stored_part()
    }

    /// The earliest state of which a fetch may have left something on the disk.
    pub fn earliest_fetched(&self) -> Option<Seq> {
        self.earliest_fetched
    }

    /// How many entries of the state that is being fetched are here, and of how many.
    pub fn fetched(&self) -> (u64, u64) {
        self.fetch.progress()
    }

    /// The answer to a survey by somebody who knows the chain up to `epoch`, and the states that the answer names. A
    /// driver keeps those for the asker, and names none to an asker that may not read everything.
    pub fn report(&self, epoch: Epoch, wants_states: bool) -> (Report, BTreeMap<Seq, Snapshot>) {
        let states = if wants_states { self.states_to_offer() } else { BTreeMap::new() };
        let report = Report {
            version: env!("CARGO_PKG_VERSION").into(),
            epoch: self.chain.epoch(),
            link: self.chain.link_after(epoch).map(|link| Link::clone(link)),
            state_epoch: self.state_epoch,
            vote: self.closing.map(|(_, vote)| vote),
            states: states.iter().map(|(&seq, state)| StateName { seq, root: state.root() }).collect(),
        };
        (report, states)
    }

    /// The newest durable states, and the state from which the epoch has started. The chain proves the latter, so an
    /// asker can fetch it even if no other member names it.
    fn states_to_offer(&self) -> BTreeMap<Seq, Snapshot> {
        let newest = self.states.iter().rev().take(message::STATES_MAX - 1);
        let start = self.states.get_key_value(&self.chain.current().start());
        newest.chain(start).map(|(seq, state)| (*seq, state.clone())).collect()
    }

    /// The newest durable state.
    pub fn newest(&self) -> Option<(Seq, &Snapshot)> {
        self.states.last_key_value().map(|(seq, state)| (*seq, state))
    }

    /// Whether a state of the current epoch is here. In a restored cluster the empty state is none.
    fn has_state(&self) -> bool {
        let cluster = self.chain.current();
        let newest = self.newest().map_or(Seq::default(), |(seq, _)| seq);
        self.state_epoch >= cluster.epoch() && (cluster.contents().origin().is_none() || newest >= cluster.start())
    }

    fn key_of(&self, entry: &ReplicaEntry) -> Option<&SecretKey> {
        self.keys.iter().find(|key| key.public().to_bytes() == entry.voting_key)
    }

    fn member_of(&self, cluster: &Cluster) -> Option<(ReplicaId, &SecretKey)> {
        (0..).zip(&cluster.contents().replicas).find_map(|(id, entry)| Some((ReplicaId::new(id), self.key_of(entry)?)))
    }

    /// One report of each member of the current epoch that has given one, at whatever address.
    fn reports_of_members(&self) -> impl Iterator<Item = &Report> {
        let of = |entry: &ReplicaEntry| self.reports.values().find(|(key, _)| *key == entry.transport_key);
        self.chain.current().contents().replicas.iter().filter_map(of).map(|(_, report)| report)
    }

    /// Finds the epoch of the newest durable state, and signs the closing statement if that state is closed.
    fn close(&mut self) {
        self.state_epoch = self.epoch_of_newest_state();
        let next = self.next_draft();
        let signed = next.as_ref().and_then(|next| self.sign_closing(next));
        self.successors = next.map(|next| next.descriptor.replicas).unwrap_or_default();
        if signed != self.closing {
            // The signatures that were collected are under another statement.
            self.votes.clear();
            if let Some((_, own)) = signed {
                self.votes.insert(own.position, own);
            }
            self.closing = signed;
        }
        // A late chunk would complete a state that the protocol overtakes, and that a driver adopts an epoch later.
        if self.duty() != Duty::Fetch {
            self.fetch = Fetch::default();
        }
        self.prove();
    }

    /// The epoch of the newest durable state, or 0 if there is none that may be used.
    fn epoch_of_newest_state(&self) -> Epoch {
        let Some((seq, state)) = self.newest() else { return Epoch::default() };
        // A replica whose closed state differs from the one that the link proves has to fetch the proved one.
        let contradicts_link =
            self.chain.links().last().is_some_and(|link| link.seq == seq && link.state != state.root());
        if contradicts_link { Epoch::default() } else { SystemTables::of(state.map()).epoch() }
    }

    /// The descriptor of the next epoch, if the newest durable state closes the current one.
    fn next_draft(&self) -> Option<Draft> {
        let (_, state) = self.newest()?;
        let is_closed = self.state_epoch == self.chain.epoch().next();
        if !is_closed {
            return None;
        }
        let switched = SystemTables::of(state.map()).switched()?;
        Some(switched.successor.draft)
    }

    /// Signs that the newest durable state closes the current epoch with a switch to `next`. Only a member signs.
    fn sign_closing(&self, next: &Draft) -> Option<(Closing, Endorsement)> {
        let cluster = self.chain.current();
        let (id, key) = self.member_of(cluster)?;
        let (seq, state) = self.newest()?;
        let closing = Closing { successor: next.digest(), seq, state: state.root() };
        let signature = key.sign(&closing.digest(cluster));
        Some((closing, Endorsement { position: id.get(), signature }))
    }

    /// Makes the link, once a strong quorum has signed what this replica has.
    fn prove(&mut self) {
        let Some((Closing { seq, state, .. }, _)) = self.closing else { return };
        if self.votes.len() < self.chain.current().scope().membership.strong() {
            return;
        }
        let switched = self.newest().and_then(|(_, state)| SystemTables::of(state.map()).switched());
        let successor = switched.expect("a closed state has its switch").successor;
        self.follow(Link { successor, seq, state, votes: self.votes.values().copied().collect() });
    }

    /// Enters the next epoch, unless the link is not valid.
    fn follow(&mut self, link: Link) {
        if self.chain.extend(link).is_ok() {
            self.reports.clear();
            self.close();
        }
    }

    fn on_report(&mut self, address: &str, key: [u8; 32], mut report: Report) {
        if let Some(link) = report.link.take() {
            self.reports.remove(address);
            self.follow(link);
            return;
        }
        let cluster = Arc::clone(self.chain.current());
        if report.epoch > cluster.epoch() {
            // A report of a later epoch without a link answers an earlier question, or is a lie. Its states may be of
            // that later epoch.
            self.reports.remove(address);
            return;
        }
        let vote = report.vote;
        // A late answer from the address that a member has had before its move must not hide its newer reports.
        self.reports.retain(|_, (known, _)| *known != key);
        self.reports.insert(address.into(), (key, report));
        // A strong quorum without a closed state shares a correct member with that of any link, so there is none yet.
        let is_open = |report: &&Report| report.epoch == cluster.epoch() && report.state_epoch <= cluster.epoch();
        if self.reports_of_members().filter(is_open).count() >= cluster.scope().membership.strong() {
            self.note_epoch_seen();
        }
        // A vote counts only under the statement that this replica has signed itself.
        if let Some(vote) = vote
            && !self.votes.contains_key(&vote.position)
            && let Some((closing, _)) = self.closing
            && closing.is_signed(&cluster, &vote)
        {
            self.votes.insert(vote.position, vote);
            self.prove();
        }
    }

    /// Fetches the newest state that is certain. A state that is being fetched is given up only when all who still have
    /// it may be faulty.
    fn choose_state(&mut self) {
        let cluster = self.chain.current();
        let own = self.newest().map_or(Seq::default(), |(seq, _)| seq);
        let weak = cluster.scope().membership.weak();
        let vouchers = |name: &StateName| self.reports_of_members().filter(|it| it.states.contains(name)).count();
        let proved = self.chain.origin().map(|origin| StateName { seq: origin.seq, root: origin.state });
        let named = self.reports.values().flat_map(|(_, report)| &report.states).copied();
        // A state is certain if the chain proves it, or if f+1 members name it, of whom one is correct.
        let certain = named.filter(|name| Some(*name) == proved || vouchers(name) >= weak);
        let newest = certain.filter(|name| name.seq >= cluster.start()).max_by_key(|name| name.seq);
        let Some(newest) = newest else { return };
        if newest.seq <= own && self.state_epoch >= cluster.epoch() {
            self.fetch.note_current();
            return;
        }
        let holders = self.reports_of_members().filter(|report| self.fetch.is_among(&report.states)).count();
        let is_of_earlier_epoch = self.fetch.seq().is_some_and(|seq| seq < cluster.start());
        if holders < weak || is_of_earlier_epoch {
            self.fetch.aim_at(newest, self.states.values().next_back());
            self.earliest_fetched = Some(self.earliest_fetched.map_or(newest.seq, |seq| seq.min(newest.seq)));
        }
    }
}

#[cfg(test)]
mod tests;
