//! The steps of `spec/states.ivy` and `spec/epochs.ivy` by which replicas come to have states.
//!
//! A state is a sequence of batches, so two replicas that execute the same batches have the same value. The digest
//! that a service computes only names such a sequence.

use crate::steps::Steps;
use crate::{Conformance, Verdict, id};
use std::collections::BTreeMap;
use synod_kernel::{Certificate, Digest, ReplicaId, Seq, View};
use synod_protocols::pbft::Checkpoint;
use synod_spec::Value;

/// The empty sequence.
const FIRST: Value = 0;
/// Stands for a state that no correct replica has computed.
pub(crate) const UNKNOWN: Value = 1;

/// The sequences of batches that correct replicas have executed.
pub(crate) struct States {
    /// All states, indexed by their value in the specification.
    all: Vec<State>,
    /// What comes of a state and a batch.
    next: BTreeMap<(Value, Digest), Value>,
    /// The digests that services have given to states.
    names: BTreeMap<Seq, BTreeMap<Digest, Value>>,
    /// The state that has closed the epoch, once a replica has said so.
    closed: Option<Value>,
    /// The stable checkpoints.
    pub(crate) stable: BTreeMap<Seq, Value>,
    pub(crate) replicas: Vec<Holder>,
}

#[derive(Clone, Copy)]
struct State {
    seq: Seq,
    before: Value,
    /// Its last batch.
    batch: Digest,
    /// What the history of the next batch begins with.
    history: Digest,
}

/// The states of one replica.
#[derive(Clone)]
pub(crate) struct Holder {
    /// The state that the replica's service has.
    present: Value,
    /// The committed state that the replica has had last at each number.
    pub(crate) committed: BTreeMap<Seq, Value>,
    /// The copies that the replica's service has.
    ahead: BTreeMap<Seq, Value>,
    /// All copies that the replica has computed, by their number and their history.
    pub(crate) copies: BTreeMap<(Seq, Digest), Value>,
}

impl States {
    pub(crate) fn new(replicas: usize, steps: &mut Steps) -> Self {
        steps.give("reaches", &[FIRST, 0]);
        let first = State { seq: Seq::default(), before: FIRST, batch: Digest::ZERO, history: Digest::ZERO };
        let committed = BTreeMap::from([(Seq::default(), FIRST)]);
        let holder = Holder { present: FIRST, committed, ahead: BTreeMap::new(), copies: BTreeMap::new() };
        Self {
            // `FIRST` and `UNKNOWN` each take a position.
            all: vec![first; 2],
            next: BTreeMap::new(),
            names: BTreeMap::new(),
            closed: None,
            stable: BTreeMap::new(),
            replicas: vec![holder; replicas],
        }
    }

    pub(crate) fn name_first(&mut self, digest: Digest) {
        self.names.entry(Seq::default()).or_default().insert(digest, FIRST);
    }

    fn get(&self, state: Value) -> State {
        self.all[usize::try_from(state).expect("a position")]
    }

    /// The state that this replica has had at this number.
    pub(crate) fn of(&self, at: ReplicaId, seq: Seq) -> Value {
        self.replicas[at.index()].committed.get(&seq).copied().unwrap_or(UNKNOWN)
    }

    /// The state with this digest. A crash can keep a replica from telling the digest of a state that it has saved, so
    /// the first digest at a number is taken for that of the batches that have been executed.
    fn named(&mut self, seq: Seq, digest: Digest) -> Value {
        let executed = self.replicas.iter().find_map(|replica| replica.committed.get(&seq));
        let names = self.names.entry(seq).or_default();
        if names.is_empty() {
            names.extend(executed.map(|state| (digest, *state)));
        }
        names.get(&digest).copied().unwrap_or(UNKNOWN)
    }
}

impl Conformance {
    /// The state that comes of a batch at this number, and its history. The history is computed as `wire.md` describes.
    fn extend(&mut self, before: Value, seq: Seq, batch: Digest) -> (Value, Digest) {
        let earlier = self.states.get(before);
        let states = &mut self.states;
        let history = Digest::of_parts(
            "synod history v1",
            &[earlier.history.as_bytes(), &seq.get().to_le_bytes(), batch.as_bytes()],
        );
        if before == UNKNOWN || earlier.seq.get().checked_add(1) != Some(seq.get()) {
            return (UNKNOWN, history);
        }
        let new = states.all.len() as Value;
        let state = *states.next.entry((before, batch)).or_insert(new);
        if state == new {
            let is_checkpoint = seq.get().is_multiple_of(self.setting.checkpoint_interval);
            states.all.push(State { seq, before, batch, history: if is_checkpoint { Digest::ZERO } else { history } });
            let batch = self.steps.value(batch);
            let history = self.steps.value(history);
            self.steps.give("follows", &[state, before, seq.get(), batch]);
            self.steps.give("reaches", &[state, seq.get()]);
            self.steps.give("history_of", &[state, history]);
            if is_checkpoint {
                self.steps.give("at_checkpoint", &[state]);
            }
        }
        (state, history)
    }

    pub(crate) fn on_execute(&mut self, at: ReplicaId, seq: Seq, batch: Digest) -> Verdict {
        let before = self.states.replicas[at.index()].present;
        let (state, _) = self.extend(before, seq, batch);
        let digest = self.steps.value(batch);
        self.try_certify_commit(seq, batch);
        self.steps.take("execute_batch", &[id(at), before, seq.get(), digest, state])?;
        let holder = &mut self.states.replicas[at.index()];
        if holder.ahead.remove(&seq) != Some(state) {
            holder.ahead.clear();
        }
        holder.committed.insert(seq, state);
        holder.present = state;
        Ok(())
    }

    /// The service takes the copy before this number if it has one, whichever view that copy is from.
    pub(crate) fn on_speculate(&mut self, at: ReplicaId, seq: Seq, batch: Digest) -> Verdict {
        let holder = &self.states.replicas[at.index()];
        let view = self.votes.replicas[at.index()].view;
        let before = holder.ahead.get(&seq.minus(1)).copied().unwrap_or(holder.present);
        let (state, history) = self.extend(before, seq, batch);
        let batch = self.steps.value(batch);
        self.steps.take("speculate", &[id(at), view.get(), before, seq.get(), batch, state])?;
        let holder = &mut self.states.replicas[at.index()];
        holder.ahead.retain(|earlier, _| *earlier < seq);
        holder.ahead.insert(seq, state);
        holder.copies.insert((seq, history), state);
        Ok(())
    }

    /// The steps by which a copy is prepared, from the last state before it that the replica has committed.
    pub(crate) fn extend_prepared(&mut self, at: ReplicaId, view: View, copy: Value) -> Verdict {
        let is_uncommitted =
            |state: &Value| *state != UNKNOWN && self.states.of(at, self.states.get(*state).seq) != *state;
        let earlier = std::iter::successors(Some(copy), |state| Some(self.states.get(*state).before));
        let uncommitted: Vec<Value> = earlier.take_while(is_uncommitted).collect();
        for state in uncommitted.into_iter().rev() {
            let State { seq, before, batch, .. } = self.states.get(state);
            let batch = self.steps.value(batch);
            self.steps.take("extend_prepared", &[id(at), view.get(), before, seq.get(), batch, state])?;
        }
        Ok(())
    }

    /// A replica starts from a state that it has saved, or from one that it has fetched between two epochs.
    pub(crate) fn on_start(&mut self, at: ReplicaId, seq: Seq, digest: Digest) -> Verdict {
        let state = self.states.named(seq, digest);
        if state == UNKNOWN || state != self.states.of(at, seq) {
            self.on_install(at, seq, digest)?;
        }
        let holder = &mut self.states.replicas[at.index()];
        holder.present = state;
        holder.ahead = BTreeMap::new();
        self.start_from(at, seq, state)
    }

    pub(crate) fn on_install(&mut self, at: ReplicaId, seq: Seq, digest: Digest) -> Verdict {
        let state = self.states.named(seq, digest);
        self.steps.take("install", &[id(at), state])?;
        let holder = &mut self.states.replicas[at.index()];
        holder.present = state;
        holder.ahead = BTreeMap::new();
        holder.committed.insert(seq, state);
        if self.partly_traced.contains(&at) { self.save(at, seq, state) } else { Ok(()) }
    }

    pub(crate) fn on_saved(&mut self, at: ReplicaId, seq: Seq, digest: Digest) -> Verdict {
        let state = self.states.of(at, seq);
        if state == UNKNOWN {
            return Ok(());
        }
        if self.states.named(seq, digest) != state {
            return Err(format!(
                "the service has another state after batch {seq} than others: it is not deterministic"
            ));
        }
        self.save(at, seq, state)
    }

    pub(crate) fn on_announcement(&mut self, at: ReplicaId, checkpoint: &Checkpoint) -> Verdict {
        let state = self.states.named(checkpoint.seq, checkpoint.state);
        self.steps.take("announce", &[id(at), state])
    }

    /// The step for the certificate of a checkpoint. Returns its state.
    pub(crate) fn stabilize(&mut self, certificate: &Certificate<Checkpoint>) -> Result<Value, String> {
        let state = self.states.named(certificate.statement().seq, certificate.statement().state);
        let quorum = self.steps.quorum(certificate.signers().collect(), None)?;
        self.steps.take("stabilize", &[quorum, state])?;
        self.states.stable.insert(certificate.statement().seq, state);
        Ok(state)
    }

    pub(crate) fn on_closed(&mut self, at: ReplicaId, seq: Seq) -> Verdict {
        let state = self.states.of(at, seq);
        if state != UNKNOWN && *self.states.closed.get_or_insert(state) != state {
            return Err(format!("the service closes the epoch after batch {seq}, and others close it elsewhere"));
        }
        Ok(())
    }

    /// Tells the specification whether a state has executed the switch, as far as the switch is known.
    pub(crate) fn note_switch(&mut self, state: Value) {
        let Some(closed) = self.states.closed else { return };
        let mut earlier = state;
        while self.states.get(earlier).seq > self.states.get(closed).seq {
            earlier = self.states.get(earlier).before;
        }
        if earlier == closed {
            self.steps.give("ended", &[state]);
        }
        if earlier == closed && state != closed {
            self.steps.give("overrun", &[state]);
        }
    }

    /// A correct party accepts a link with genuine signatures of these replicas.
    pub(crate) fn on_link(&mut self, seq: Seq, digest: Digest, signers: &[ReplicaId]) -> Verdict {
        let state = self.states.named(self.in_epoch(seq), digest);
        self.note_switch(state);
        for &signer in signers.iter().filter(|signer| !self.setting.faulty.contains(signer)) {
            // A member may have fetched the closed state without running the protocol.
            self.steps.try_take("install", &[id(signer), state]);
            self.steps.take("sign_closing", &[id(signer), state])?;
        }
        self.steps.take("link", &[state])
    }
}
