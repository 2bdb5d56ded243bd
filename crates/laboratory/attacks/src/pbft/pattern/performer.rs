//! Carries the moves of a pattern out at one faulty replica.

use super::moves::{Claim, Content, Move, Peers, Requests, Senders, Signatory, Size, Treatment};
use super::needs::Needs;
use super::trickle::Trickle;
use crate::pbft::pace::{HELD_MAX, SESSION, TIMER};
use crate::strings::{receivers, say, wishes};
use alloc::collections::BTreeMap;
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use core::time::Duration;
use synod_kernel::{
    Address, Batch, Effect, Input, Message, Outbox, Process, ReplicaId, Request, RequestId, Seq, Signed, Target,
};
use synod_protocols::pbft::{
    Hint, Inquiry, JustifiedViewChange, PrePrepare, Prepare, Replica, Suspect, ViewChange, Vow,
};
use synod_testkit::adversary::ByzantineReplicas;

type Byzantine = ByzantineReplicas<Replica>;
type Out = Outbox<Replica>;

/// The pause after a repetition of a pattern that has no wait of its own.
const PAUSE: Duration = Duration::from_millis(100);
/// For how long a replica lies low, which is long enough for its peers to forget what it has done.
const LYING_LOW: Duration = Duration::from_secs(60);
/// The most requests that a replica keeps in order to repeat them.
const REPLAYED_MAX: usize = 32;
/// By how many batches a replica claims to be ahead.
const FAR: u64 = 1 << 20;
/// An id that no new session may begin with. So a cluster that takes every key for a client's refuses an invented
/// request in the same way as a cluster that does not know the key.
const FAR_ID: RequestId = RequestId::new(1 << 20);

/// The state of one faulty replica.
#[derive(Clone, Debug, Hash)]
pub(super) struct Performer {
    at: ReplicaId,
    /// The index of the next move, and how often the pattern was repeated before.
    next: usize,
    repetition: usize,
    served: Senders,
    /// The first requests that this replica has received, at most [`REPLAYED_MAX`].
    first_requests: Vec<Request>,
    /// The requests that it holds back from its core, at most [`HELD_MAX`].
    held: Vec<(Address, Request)>,
    withheld: BTreeMap<Content, (Treatment, Vec<ReplicaId>)>,
    /// The effects that it delays, at most [`HELD_MAX`].
    delayed: Vec<Effect<Replica>>,
    claim: Claim,
    trickle: Trickle,
    needs: Needs,
    /// The milliseconds that its waits have taken since it has last lain low.
    attacked_ms: u32,
    /// Whether it lies low, and so follows the protocol whatever its moves have decided.
    lies_low: bool,
    /// The checkpoint intervals that it has yet to fill with null requests.
    unfilled: u32,
    /// The last number at which its core has proposed something.
    proposed: Seq,
    /// How many keys it has invented, and how many requests its accomplice has signed.
    invented: u64,
    colluded: u64,
    /// How many requests it has repeated.
    replayed: usize,
}

impl Performer {
    pub(super) fn new(at: ReplicaId) -> Self {
        Self {
            at,
            next: 0,
            repetition: 0,
            served: Senders::Nobody,
            first_requests: Vec::new(),
            held: Vec::new(),
            withheld: BTreeMap::new(),
            delayed: Vec::new(),
            claim: Claim::Truth,
            trickle: Trickle::default(),
            needs: Needs::default(),
            attacked_ms: 0,
            lies_low: false,
            unfilled: 0,
            proposed: Seq::default(),
            invented: 0,
            colluded: 0,
            replayed: 0,
        }
    }

    /// The replica receives an input.
    pub(super) fn step(&mut self, moves: &[Move], byzantine: &mut Byzantine, input: Input<Replica>, out: &mut Out) {
        self.trickle.overhear(&input);
        self.needs.overhear(&input);
        match input {
            Input::Start { .. } => {
                self.feed_core(byzantine, input, out);
                out.arm(TIMER, PAUSE);
            }
            Input::Timeout(TIMER) => self.perform_until_wait(moves, byzantine, out),
            Input::Request { from, request } => self.on_request(byzantine, from, request, out),
            input => self.feed_core(byzantine, input, out),
        }
        self.fill_interval(byzantine, out);
    }

    fn leads(&self, byzantine: &mut Byzantine) -> bool {
        let view = byzantine.core(self.at).view();
        byzantine.membership().primary(view) == self.at
    }

    fn on_request(&mut self, byzantine: &mut Byzantine, from: Address, request: Request, out: &mut Out) {
        let client = request.key().client;
        if self.first_requests.len() < REPLAYED_MAX && !self.first_requests.contains(&request) {
            self.first_requests.push(request.clone());
        }
        let first_client = self.first_requests[0].key().client;
        let is_served = match self.served {
            Senders::Nobody => false,
            Senders::Backups => matches!(from, Address::Replica(_)),
            Senders::Others => client != first_client,
            Senders::Everybody => true,
        };
        if is_served || self.lies_low {
            self.feed_core(byzantine, Input::Request { from, request }, out);
        } else if self.leads(byzantine) && self.held.len() < HELD_MAX {
            // A backup drops the request instead, or its core would propose it as soon as it leads.
            self.held.push((from, request));
        }
    }

    fn perform_until_wait(&mut self, moves: &[Move], byzantine: &mut Byzantine, out: &mut Out) {
        self.lies_low = false;
        // One pass comes to a wait, if the pattern has any.
        for _ in 0..moves.len() {
            let next = moves[self.next];
            self.perform(next, byzantine, out);
            self.next = (self.next + 1) % moves.len();
            if self.next == 0 {
                self.repetition += 1;
            }
            if self.lies_low {
                return out.arm(TIMER, LYING_LOW);
            }
            if let Move::Wait(milliseconds) = next {
                self.attacked_ms = self.attacked_ms.saturating_add(milliseconds);
                return out.arm(TIMER, Duration::from_millis(milliseconds.into()));
            }
        }
        out.arm(TIMER, PAUSE);
    }

    fn perform(&mut self, next: Move, byzantine: &mut Byzantine, out: &mut Out) {
        let view = byzantine.core(self.at).view();
        match next {
            Move::Wait(_) => {}
            Move::Serve(senders) => {
                self.served = senders;
                self.release_held(byzantine, out);
            }
            Move::Propose(requests) => self.propose(requests, byzantine, out),
            Move::Send(requests, peers) => {
                let requests = self.sign(requests, byzantine);
                forward(&requests, &self.resolve(peers, byzantine), out);
            }
            Move::Relay(peers) => {
                let requests: Vec<Request> = self.held.iter().map(|(_, request)| request.clone()).collect();
                forward(&requests, &self.resolve(peers, byzantine), out);
            }
            Move::Fill(intervals) => self.unfilled = intervals,
            Move::Offer(peers) => {
                if let Some((seq, batch)) = self.another_batch(byzantine) {
                    self.tell(peers, &Message::Hint(Hint::Offer { view, seq, batch }), byzantine, out);
                    self.propose(self.one_request(byzantine), byzantine, out);
                }
            }
            Move::Equivocate(peers) => {
                if let Some((seq, batch)) = self.another_batch(byzantine) {
                    self.tell(peers, &self.pre_prepare(seq, batch, byzantine), byzantine, out);
                    self.propose(self.one_request(byzantine), byzantine, out);
                }
            }
            Move::Skip(peers) => {
                if let Some((seq, batch)) = self.another_batch(byzantine) {
                    self.tell(peers, &self.pre_prepare(seq.next(), batch, byzantine), byzantine, out);
                }
            }
            Move::Withhold(treatment, content, peers) => {
                self.withheld.insert(content, (treatment, self.resolve(peers, byzantine)));
                self.send_delayed(out);
            }
            Move::Pass(content) => {
                self.withheld.remove(&content);
                self.send_delayed(out);
            }
            Move::Prove(peers) => {
                for peer in self.resolve(peers, byzantine) {
                    self.trickle.send_next(byzantine, self.at, peer, out);
                }
            }
            Move::Claim(claim) => self.claim = claim,
            Move::Suspect => {
                let vote = Signed::sign(Suspect { view }, byzantine.domain(), byzantine.signer(self.at));
                // Backups would take a primary's suspicion of itself for a handover.
                if !self.leads(byzantine) {
                    out.hint(Target::Others, Hint::Suspect(vote));
                }
            }
            Move::AskForView => {
                if !self.leads(byzantine) {
                    out.hint(Target::Others, Hint::Inquiry(Inquiry::Ask { nonce: 0, view, wanted: view.next() }));
                }
            }
            Move::AskForHelp(count, need) => {
                if let Some(question) = self.needs.question(need, byzantine.core(self.at)) {
                    for _ in 0..count {
                        out.hint(Target::Others, question.clone());
                    }
                }
            }
            Move::LieLow(after_ms) => {
                if self.attacked_ms >= after_ms {
                    self.attacked_ms = 0;
                    self.lies_low = true;
                    self.send_delayed(out);
                    self.release_held(byzantine, out);
                }
            }
        }
    }

    /// Lets those of the requests that it holds back through that it serves by now.
    fn release_held(&mut self, byzantine: &mut Byzantine, out: &mut Out) {
        for (from, request) in core::mem::take(&mut self.held) {
            self.on_request(byzantine, from, request, out);
        }
    }

    fn pre_prepare(&self, seq: Seq, batch: Batch, byzantine: &mut Byzantine) -> Message<Replica> {
        let proposal = Prepare { view: byzantine.core(self.at).view(), seq, digest: batch.digest() };
        let vote = Signed::sign(proposal, byzantine.domain(), byzantine.signer(self.at));
        Message::Vow(Vow::PrePrepare(PrePrepare::new(vote, batch)))
    }

    fn resolve(&self, peers: Peers, byzantine: &Byzantine) -> Vec<ReplicaId> {
        let correct: Vec<ReplicaId> = byzantine.honest().collect();
        peers.among(&correct, self.repetition)
    }

    fn tell(&self, peers: Peers, message: &Message<Replica>, byzantine: &Byzantine, out: &mut Out) {
        for peer in self.resolve(peers, byzantine) {
            say(peer, message.clone(), out);
        }
    }

    fn propose(&mut self, requests: Requests, byzantine: &mut Byzantine, out: &mut Out) {
        if !self.leads(byzantine) {
            return;
        }
        for request in self.sign(requests, byzantine) {
            let from = Address::Client(request.key().client);
            self.feed_core(byzantine, Input::Request { from, request }, out);
        }
    }

    /// New requests. There are none if the replica lacks the kind of key.
    fn sign(&mut self, requests: Requests, byzantine: &Byzantine) -> Vec<Request> {
        (0..requests.count).map_while(|_| self.sign_one(requests.size, requests.signatory, byzantine)).collect()
    }

    fn sign_one(&mut self, size: Size, signatory: Signatory, byzantine: &Byzantine) -> Option<Request> {
        let (count, bytes) = size.operations();
        let operations = vec![Bytes::from(vec![0; bytes]); count];
        match signatory {
            Signatory::Invented => {
                self.invented += 1;
                let key = byzantine.invent_client(self.at, self.invented)?;
                Request::sign(SESSION, FAR_ID, operations, byzantine.domain(), &*key).ok()
            }
            Signatory::Replayed => {
                self.replayed += 1;
                self.first_requests.get(self.replayed.checked_rem(self.first_requests.len())?).cloned()
            }
            Signatory::Accomplice => {
                // Each request opens a session of its own, so it can be executed whatever became of those before it.
                self.colluded += 1;
                let session = SESSION.plus(self.colluded);
                Request::sign(session, RequestId::new(1), operations, byzantine.domain(), byzantine.client(self.at)?)
                    .ok()
            }
        }
    }

    /// The next free number, and a batch that the core will not propose there. None unless the replica leads.
    fn another_batch(&mut self, byzantine: &mut Byzantine) -> Option<(Seq, Batch)> {
        if !self.leads(byzantine) {
            return None;
        }
        let seq = self.proposed.max(byzantine.core(self.at).status().executed).next();
        let requests = self.sign(self.one_request(byzantine), byzantine);
        (!requests.is_empty()).then(|| (seq, Batch::new(requests)))
    }

    /// One small request. Only a cluster with governance takes an invented key, so a known key is preferred.
    fn one_request(&self, byzantine: &Byzantine) -> Requests {
        let signatory = if byzantine.client(self.at).is_some() { Signatory::Accomplice } else { Signatory::Invented };
        Requests { count: 1, size: Size::Small, signatory }
    }

    /// Has the core fill an interval, if one is due. The core does that only while nothing is in flight.
    fn fill_interval(&mut self, byzantine: &mut Byzantine, out: &mut Out) {
        if self.unfilled == 0 {
            return;
        }
        let mut proposals = Outbox::default();
        byzantine.core(self.at).fill_interval(&mut proposals);
        let effects = proposals.take();
        if !effects.is_empty() {
            self.unfilled -= 1;
        }
        for effect in effects {
            self.emit(effect, byzantine, out);
        }
    }

    fn feed_core(&mut self, byzantine: &mut Byzantine, input: Input<Replica>, out: &mut Out) {
        for effect in wishes(byzantine, self.at, input) {
            self.emit(effect, byzantine, out);
        }
    }

    fn send_delayed(&mut self, out: &mut Out) {
        for effect in core::mem::take(&mut self.delayed) {
            self.withhold_or_send(effect, out);
        }
    }

    /// Passes on an effect of the core, as the moves so far have decided.
    fn emit(&mut self, effect: Effect<Replica>, byzantine: &Byzantine, out: &mut Out) {
        let Effect::Send { to, mut message } = effect else { return self.withhold_or_send(effect, out) };
        if let Some(seq) = proposed_number(&message) {
            self.proposed = self.proposed.max(seq);
        }
        if !self.lies_low {
            self.falsify(&mut message, byzantine);
        }
        if self.withheld.is_empty() {
            return out.append([Effect::Send { to, message }]);
        }
        for peer in receivers(byzantine, self.at, to) {
            self.withhold_or_send(Effect::Send { to: Target::One(peer), message: message.clone() }, out);
        }
    }

    /// Puts the replica's claim into a message that it concerns.
    fn falsify(&self, message: &mut Message<Replica>, byzantine: &Byzantine) {
        match (self.claim, message) {
            (Claim::Ahead, Message::Hint(Hint::Progress(progress))) => progress.ordered = progress.ordered.plus(FAR),
            (Claim::Behind, Message::Hint(Hint::Progress(progress))) => {
                progress.stable = Seq::default();
                progress.ordered = Seq::default();
                progress.stuck = true;
            }
            (Claim::Slow, Message::Hint(Hint::Pong { sync, .. })) => *sync = 3_600_000_000,
            (Claim::Ignorance, Message::Vow(Vow::ViewChange(justified))) => {
                let empty = ViewChange::new(justified.view(), None, Vec::new(), byzantine.membership());
                let empty = empty.expect("a replica may have nothing to report");
                let vote = Signed::sign(empty, byzantine.domain(), byzantine.signer(self.at));
                *justified = JustifiedViewChange::new(vote, justified.proof().clone()).expect("the view is the same");
            }
            _ => {}
        }
    }

    fn withhold_or_send(&mut self, effect: Effect<Replica>, out: &mut Out) {
        match self.treatment_of(&effect) {
            None => out.append([effect]),
            Some(Treatment::Delay) if self.delayed.len() < HELD_MAX => self.delayed.push(effect),
            Some(Treatment::Delay | Treatment::Drop) => {}
        }
    }

    /// How an effect is withheld, if it is.
    fn treatment_of(&self, effect: &Effect<Replica>) -> Option<Treatment> {
        if self.lies_low {
            return None;
        }
        if matches!(effect, Effect::Reply { .. }) {
            return self.withheld.get(&Content::Answers).map(|(treatment, _)| *treatment);
        }
        let Effect::Send { to: Target::One(peer), message } = effect else { return None };
        let rules = [content_of(message), Content::Everything].map(|content| self.withheld.get(&content));
        let (treatment, _) = rules.into_iter().flatten().find(|(_, peers)| peers.contains(peer))?;
        Some(*treatment)
    }
}

fn forward(requests: &[Request], peers: &[ReplicaId], out: &mut Out) {
    for request in requests {
        for peer in peers {
            out.forward(*peer, request.clone());
        }
    }
}

/// The number at which a message proposes a batch, if it does.
fn proposed_number(message: &Message<Replica>) -> Option<Seq> {
    match message {
        Message::Vow(Vow::PrePrepare(proposal)) => Some(proposal.vote().statement().seq),
        Message::Hint(Hint::Proposal(vote)) => Some(vote.statement().seq),
        Message::Hint(Hint::Offer { seq, .. }) => Some(*seq),
        Message::Vow(_) | Message::Hint(_) => None,
    }
}

fn content_of(message: &Message<Replica>) -> Content {
    match message {
        Message::Vow(Vow::PrePrepare(_)) | Message::Hint(Hint::Proposal(_) | Hint::Offer { .. } | Hint::Body(_)) => {
            Content::Proposals
        }
        Message::Hint(Hint::Round { .. }) => Content::Rounds,
        Message::Vow(Vow::Prepare(_)) | Message::Hint(Hint::Prepares(_)) => Content::Prepares,
        Message::Vow(Vow::Commit(_))
        | Message::Hint(Hint::Commits(_) | Hint::Decided { .. } | Hint::DecidedInRound { .. }) => Content::Commits,
        Message::Vow(Vow::Checkpoint(_)) | Message::Hint(Hint::Stable(_) | Hint::Chunk { .. }) => Content::Checkpoints,
        Message::Vow(Vow::ViewChange(_) | Vow::NewView(_)) | Message::Hint(Hint::Suspect(_) | Hint::NewView(_)) => {
            Content::Views
        }
        Message::Hint(_) => Content::Reports,
    }
}
