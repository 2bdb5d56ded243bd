//! The steps of `spec/agreement.ivy` for a NEW-VIEW message in a replica's log: one for each certificate in V, one for
//! each entry of O, and `enter`.

use crate::{Conformance, Verdict, id};
use std::collections::BTreeMap;
use synod_kernel::{Batch, Digest, Encode, ReplicaId, Seq, Signed, View};
use synod_protocols::pbft::{NewView, Prepare, ViewChange};
use synod_spec::Value;

/// What a view has begun with.
#[derive(Clone, Default)]
pub(crate) struct Beginning {
    /// The senders of V.
    pub(crate) quorum: Value,
    /// O
    pub(crate) proposals: Vec<Prepare>,
    /// For each batch at each number, the highest view of a certificate in V.
    pub(crate) certified: BTreeMap<(Seq, Digest), View>,
    /// The views with which V reports each batch at each number.
    reported: BTreeMap<(Seq, Digest), Vec<View>>,
}

impl Conformance {
    pub(crate) fn on_new_view(&mut self, at: ReplicaId, message: &Signed<NewView>) -> Verdict {
        let view = message.statement().view();
        let view_changes = message.statement().view_changes();
        let proposals: Vec<Prepare> = message.statement().proposals().iter().map(|it| *it.statement()).collect();
        let checkpoints = view_changes.iter().map(|it| it.statement().stable_seq());
        let top = checkpoints.chain(proposals.last().map(|last| last.seq)).max().unwrap_or_default();
        let senders = view_changes.iter().map(Signed::signer).collect();
        let contents = Digest::of("synod traced view", &message.statement().to_bytes());
        let quorum = self.steps.quorum(senders, Some(contents))?;
        let mut beginning = Beginning { quorum, proposals, ..Beginning::default() };
        for view_change in view_changes {
            self.take_in(view_change, &mut beginning)?;
        }
        self.steps.take("gather", &[view.get(), quorum])?;
        for proposal in &beginning.proposals {
            self.propose(&beginning, proposal)?;
        }
        self.learn_first_view(at, view)?;
        self.steps.take("enter", &[id(at), view.get(), beginning.quorum, top.get()])?;
        let voter = &mut self.votes.replicas[at.index()];
        voter.view = view;
        voter.beginning = beginning;
        Ok(())
    }

    /// Takes the steps for the certificates in one message of V, and tells the specification what the message says.
    fn take_in(&mut self, message: &Signed<ViewChange>, beginning: &mut Beginning) -> Verdict {
        let q = beginning.quorum;
        let n = id(message.signer());
        let message = message.statement();
        if let Some(stable) = message.stable() {
            self.stabilize(stable)?;
        }
        for proof in message.all_prepared() {
            self.certify("certify", &proof)?;
            let highest = beginning.certified.entry((proof.seq(), proof.batch())).or_default();
            *highest = proof.view().max(*highest);
            let batch = self.steps.value(proof.batch());
            self.steps.give("carries_certificate", &[q, n, proof.seq().get(), batch, proof.view().get()]);
        }
        for accepted in &message.reports().accepted {
            beginning.reported.entry((accepted.seq, accepted.digest)).or_default().push(accepted.view);
            let batch = self.steps.value(accepted.digest);
            self.steps.give("carries_report", &[q, n, accepted.seq.get(), batch, accepted.view.get()]);
        }
        Ok(())
    }

    /// Looks for a rule by which V proposes this entry of O. A refusal is that of the first rule that was tried.
    fn propose(&mut self, beginning: &Beginning, &Prepare { view, seq, digest }: &Prepare) -> Verdict {
        let [v, q, s, d] = [view.get(), beginning.quorum, seq.get(), self.steps.value(digest)];
        if self.is_round(digest) {
            return self.steps.take("propose_round", &[v, s, d]);
        }
        let certified =
            beginning.certified.get(&(seq, digest)).map(|w| ("propose_certified", vec![v, q, s, d, w.get()]));
        let reported = beginning.reported.get(&(seq, digest)).into_iter().flatten();
        let reported = reported.map(|u| ("propose_reported", vec![v, q, s, d, u.get()]));
        let null = (digest == Batch::null().digest()).then(|| ("propose_null", vec![v, q, s, d]));
        let rules: Vec<(&str, Vec<Value>)> = certified.into_iter().chain(reported).chain(null).collect();
        if rules.iter().any(|(action, arguments)| self.steps.try_take(action, arguments)) {
            return Ok(());
        }
        // A batch that V does not name at all has too few reports.
        let unfounded = ("propose_reported", vec![v, q, s, d, 0]);
        let (action, arguments) = rules.first().unwrap_or(&unfounded);
        self.steps.take(action, arguments)
    }
}
