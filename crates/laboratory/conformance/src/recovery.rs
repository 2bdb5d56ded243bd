//! The steps of `spec/recovery.ivy`, and the suspicions on which its argument rests.

use crate::{Conformance, Verdict, id};
use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::{ReplicaId, View};
use synod_protocols::pbft::{Hint, Inquiry, Prepare};
use synod_spec::Value;

/// The questions of replicas that have started.
#[derive(Default)]
pub(crate) struct Inquiries {
    /// The value of each replica's nonces, from 1 on.
    nonces: BTreeMap<(ReplicaId, u64), Value>,
    /// The last question of each replica.
    last: BTreeMap<ReplicaId, Value>,
    /// The questions that are steps.
    asked: BTreeSet<Value>,
    /// For each question, the correct replicas that have answered it, each with the view in its first answer.
    answered: BTreeMap<Value, BTreeMap<ReplicaId, View>>,
    /// For each question, the replicas whose answers have reached the asker, each with the lowest view in them.
    heard: BTreeMap<Value, BTreeMap<ReplicaId, View>>,
    /// The replicas that have lost their log, and have not shown their first view since.
    lost: BTreeSet<ReplicaId>,
}

impl Inquiries {
    fn value(&mut self, asker: ReplicaId, nonce: u64) -> Value {
        let next = self.nonces.len() as Value + 1;
        *self.nonces.entry((asker, nonce)).or_insert(next)
    }

    pub(crate) fn hear(&mut self, at: ReplicaId, hint: &Hint, from: ReplicaId) {
        if let Hint::Inquiry(Inquiry::Tell { nonce, view, is_sure: true, .. }) = *hint {
            let question = self.value(at, nonce);
            let lowest = self.heard.entry(question).or_default().entry(from).or_insert(view);
            *lowest = view.min(*lowest);
        }
    }
}

impl Conformance {
    pub(crate) fn on_forgot(&mut self, at: ReplicaId) -> Verdict {
        self.inquiries.lost.insert(at);
        self.votes.replicas[at.index()].is_recovering = true;
        self.disks[at.index()].stable = None;
        self.steps.take("lose_log", &[id(at)])?;
        self.begin_log(at);
        Ok(())
    }

    /// A replica repeats its question, and its peers answer each time. Later answers name no lower view than the first
    /// answer, so that is the only one which matters.
    pub(crate) fn on_hint(&mut self, at: ReplicaId, to: Option<ReplicaId>, hint: &Hint) -> Verdict {
        match (hint, to) {
            (Hint::Suspect(vote), _) => self.steps.take("suspect", &[id(at), vote.statement().view.get()])?,
            (Hint::Inquiry(Inquiry::Ask { nonce, wanted, .. }), _) => {
                let question = self.inquiries.value(at, *nonce);
                if self.inquiries.asked.insert(question) {
                    self.inquiries.last.insert(at, question);
                    self.steps.take("inquire", &[id(at), question])?;
                }
                if *wanted > View::default() {
                    self.learn_first_view(at, *wanted)?;
                }
            }
            (Hint::Inquiry(Inquiry::Tell { nonce, view, is_sure: true, .. }), Some(asker))
                if self.is_correct(asker) =>
            {
                let question = self.inquiries.value(asker, *nonce);
                if let Entry::Vacant(first) = self.inquiries.answered.entry(question).or_default().entry(at) {
                    self.steps.take("tell", &[id(at), question, view.get()])?;
                    first.insert(*view);
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// A replica asks for a view or is about to enter it. If it has lost its log, that shows its first view.
    pub(crate) fn learn_first_view(&mut self, at: ReplicaId, view: View) -> Verdict {
        if self.inquiries.lost.contains(&at) {
            let question = self.inquiries.last.get(&at).copied().unwrap_or_default();
            let quorum = self.steps.quorum(self.answerers(at, question, view), None).map_err(|why| {
                format!("the step learn_first_view lacks answers to the last question with views below {view}: {why}")
            })?;
            self.steps.take("learn_first_view", &[id(at), question, view.get(), quorum])?;
            self.inquiries.lost.remove(&at);
        }
        Ok(())
    }

    /// The replicas from which this replica has heard an answer to the question, with a lower view than `first`. If its
    /// trace does not show what it has heard, these are all replicas that may have sent such an answer.
    fn answerers(&self, at: ReplicaId, question: Value, first: View) -> Vec<ReplicaId> {
        let below = |answers: &BTreeMap<Value, BTreeMap<ReplicaId, View>>| {
            let answers = answers.get(&question).into_iter().flatten();
            answers.filter(|(_, view)| **view < first).map(|(id, _)| *id).collect::<BTreeSet<_>>()
        };
        if self.partly_traced.contains(&at) {
            return below(&self.inquiries.answered).union(&self.setting.faulty).copied().collect();
        }
        below(&self.inquiries.heard).into_iter().collect()
    }

    /// Takes the steps for the certificates that the replica has adopted, and leaves it to the guards of
    /// `finish_recovery` to say whether anything is missing.
    pub(crate) fn on_recovery_finished(&mut self, at: ReplicaId) -> Verdict {
        let voter = &self.votes.replicas[at.index()];
        let view = voter.view;
        let beginning = voter.beginning.clone();
        let kept = voter.memory.certificates.clone();
        for &Prepare { seq, digest, .. } in &beginning.proposals {
            if let Some(&view) = beginning.certified.get(&(seq, digest)).filter(|view| kept.get(&seq) >= Some(view)) {
                drop(self.vote("hold", at, &Prepare { view, seq, digest }));
            }
        }
        self.steps.take("finish_recovery", &[id(at), view.get(), beginning.quorum])?;
        self.votes.replicas[at.index()].is_recovering = false;
        Ok(())
    }
}
