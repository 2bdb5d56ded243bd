//! The steps of `spec/states.ivy` and `spec/reads.ivy` by which replicas answer and clients believe.

use crate::states::UNKNOWN;
use crate::{Conformance, Verdict, id};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::reply::{Answer, AnswerCertificate};
use synod_kernel::{Digest, Encode, ReplicaId, Seq, View};
use synod_sim::checkers::ReadId;
use synod_spec::Value;

/// A read that stands for all reads that could arrive at a replica.
const ANY_READ: Value = 0;

/// What replicas have told clients.
#[derive(Default)]
pub(crate) struct Clients {
    /// The views and histories with which each answer was given speculatively.
    early: BTreeMap<Value, BTreeSet<[Value; 2]>>,
    /// The views and histories of each answer when prepared, with the correct replicas that have given it.
    prepared: BTreeMap<Value, BTreeMap<[Value; 2], BTreeSet<ReplicaId>>>,
    /// A query can arrive twice. These are the lowest frontier with which it has arrived, and the lowest number in an
    /// answer.
    frontiers: BTreeMap<(ReplicaId, ReadId), Seq>,
    named: BTreeMap<(ReplicaId, ReadId), Seq>,
}

/// Notes a number, and returns whether it is the lowest for this read at this replica.
fn is_lowest(lowest: &mut BTreeMap<(ReplicaId, ReadId), Seq>, at: ReplicaId, read: ReadId, seq: Seq) -> bool {
    let key = (at, read);
    let is_lowest = lowest.get(&key).is_none_or(|known| seq < *known);
    if is_lowest {
        lowest.insert(key, seq);
    }
    is_lowest
}

impl Conformance {
    fn answer(&mut self, answer: &Answer) -> Value {
        let value = self.steps.value(Digest::of("synod traced answer", &answer.to_bytes()));
        self.steps.give("names", &[value, self.in_epoch(answer.seq).get()]);
        value
    }

    /// The value of a read, and that of its answer with this result.
    fn read(&mut self, ReadId { client, number }: ReadId, result: &[u8]) -> [Value; 2] {
        let read = Digest::of_parts("synod traced read", &[&(client as u64).to_le_bytes(), &number.to_le_bytes()]);
        [read, Digest::of_parts("synod traced result", &[read.as_bytes(), result])].map(|it| self.steps.value(it))
    }

    /// A signed answer is taken from the first state that has its batch, because later states remember the answer.
    pub(crate) fn on_reply(&mut self, at: ReplicaId, answer: &Answer, early: Option<(View, Digest)>) -> Verdict {
        let a = self.answer(answer);
        let seq = self.in_epoch(answer.seq);
        let holder = &self.states.replicas[at.index()];
        let Some((view, history)) = early else {
            let state = holder.committed.range(seq..).next().map_or(UNKNOWN, |(_, state)| *state);
            self.note_switch(state);
            return self.steps.take("reply", &[id(at), a, state]);
        };
        let state = holder.copies.get(&(seq, history)).copied().unwrap_or(UNKNOWN);
        let v = view.get();
        let h = self.steps.value(history);
        self.note_switch(state);
        self.steps.take("reply_early", &[id(at), a, v, h, state])?;
        self.clients.early.entry(a).or_default().insert([v, h]);
        Ok(())
    }

    pub(crate) fn on_prepared_reply(&mut self, at: ReplicaId, answer: &Answer, view: View, history: Digest) -> Verdict {
        let a = self.answer(answer);
        let seq = self.in_epoch(answer.seq);
        let holder = &self.states.replicas[at.index()];
        let state = holder.copies.get(&(seq, history)).copied().unwrap_or(UNKNOWN);
        let v = view.get();
        let h = self.steps.value(history);
        self.note_switch(state);
        self.extend_prepared(at, view, state)?;
        self.steps.take("reply_prepared", &[id(at), a, v, h, state])?;
        self.clients.prepared.entry(a).or_default().entry([v, h]).or_default().insert(at);
        Ok(())
    }

    /// A client does not tell which view and history it has gone by, so each that a correct replica has named is tried.
    pub(crate) fn on_belief(&mut self, certificate: &AnswerCertificate) -> Verdict {
        let a = self.answer(certificate.answer());
        if certificate.signers().len() > 0 {
            return self.steps.take("believe_signed", &[a]);
        }
        if let Some(prepared) = self.clients.prepared.get(&a) {
            let (&[v, h], givers) = prepared.iter().max_by_key(|(_, givers)| givers.len()).expect("an answer");
            let quorum = self.steps.quorum(givers.union(&self.setting.faulty).copied().collect(), None)?;
            return self.steps.take("believe_prepared", &[a, v, h, quorum]);
        }
        let mut named = self.clients.early.get(&a).into_iter().flatten().copied();
        let [v, h] = named.next_back().unwrap_or_default();
        let is_believed = named.any(|[v, h]| self.steps.try_take("believe_early", &[a, v, h]));
        if is_believed { Ok(()) } else { self.steps.take("believe_early", &[a, v, h]) }
    }

    /// Checks a frontier as if a read had come.
    pub(crate) fn on_frontier(&mut self, at: ReplicaId, frontier: Seq) -> Verdict {
        self.steps.try_take("begin_read", &[ANY_READ]);
        self.receive(at, ANY_READ, frontier)
    }

    fn receive(&mut self, at: ReplicaId, read: Value, frontier: Seq) -> Verdict {
        self.steps.take("receive_read", &[id(at), read, self.votes.replicas[at.index()].view.get(), frontier.get()])
    }

    pub(crate) fn on_read_begun(&mut self, read: ReadId) -> Verdict {
        let [r, _] = self.read(read, &[]);
        self.steps.take("begin_read", &[r])
    }

    pub(crate) fn on_read_arrived(&mut self, at: ReplicaId, read: ReadId, frontier: Seq) -> Verdict {
        let [r, _] = self.read(read, &[]);
        let frontier = self.in_epoch(frontier);
        if is_lowest(&mut self.clients.frontiers, at, read, frontier) { self.receive(at, r, frontier) } else { Ok(()) }
    }

    pub(crate) fn on_state_named(&mut self, at: ReplicaId, read: ReadId, state: Seq) -> Verdict {
        let [r, _] = self.read(read, &[]);
        let seq = self.in_epoch(state);
        let is_lowest = is_lowest(&mut self.clients.named, at, read, seq);
        if is_lowest { self.steps.take("name_state", &[id(at), r, seq.get()]) } else { Ok(()) }
    }

    pub(crate) fn on_result_shown(&mut self, at: ReplicaId, read: ReadId, state: Seq, result: &[u8]) -> Verdict {
        let [_, a] = self.read(read, result);
        let seq = self.in_epoch(state);
        let state = self.states.of(at, seq);
        self.note_switch(state);
        self.steps.take("show", &[id(at), a, seq.get(), state])
    }

    pub(crate) fn on_read_returned(&mut self, read: ReadId, floor: Seq, result: &[u8]) -> Verdict {
        let [r, a] = self.read(read, result);
        self.steps.take("finish_read", &[r, a, self.in_epoch(floor).get()])
    }
}
