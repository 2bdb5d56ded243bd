//! The evidence of PBFT and Byzantine Paxos in plain words. Both sign the same statements, under other names.

use super::contradiction::{Contradiction, Row, digits};
use std::collections::BTreeSet;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Certificate, Digest, Encode, Equivocation, ReplicaId, Seq, Statement, View};
use synod_protocols::pbft::{Checkpoint, Evidence, ViewChange};

/// What a protocol calls things.
pub(super) struct Names {
    view: &'static str,
    primary: &'static str,
    pre_prepare: &'static str,
    prepare: &'static str,
    commit: &'static str,
    view_change: &'static str,
}

pub(super) const PBFT: Names = Names {
    view: "view",
    primary: "primary",
    pre_prepare: "proposal (PRE-PREPARE)",
    prepare: "vote (PREPARE)",
    commit: "commit (COMMIT)",
    view_change: "report (VIEW-CHANGE)",
};

pub(super) const BYZANTINE_PAXOS: Names = Names {
    view: "ballot",
    primary: "leader",
    pre_prepare: "proposal (2a)",
    prepare: "echo (2av)",
    commit: "vote (2b)",
    view_change: "report (1b)",
};

/// The culprit, and what it has signed.
pub(super) fn describe(evidence: &Evidence, cluster: &Cluster, names: &Names) -> (ReplicaId, Contradiction) {
    let words = Words { cluster, names };
    let contradiction = match evidence {
        Evidence::Prepare(pair) => {
            let [first, second] = both(pair);
            let batches = TwoBatches { view: first.view, seq: first.seq, digests: [first.digest, second.digest] };
            if cluster.scope().membership.primary(first.view) == pair.culprit() {
                let verb = format!("was the {} and proposed", names.primary);
                words.batches("two-proposals", names.pre_prepare, &verb, batches)
            } else {
                words.batches("two-votes", names.prepare, "voted for", batches)
            }
        }
        Evidence::Commit(pair) => {
            let [first, second] = both(pair);
            let batches = TwoBatches { view: first.view, seq: first.seq, digests: [first.digest, second.digest] };
            words.batches("two-commits", names.commit, "committed to", batches)
        }
        Evidence::Checkpoint(pair) => words.checkpoints(both(pair)),
        Evidence::ViewChange(pair) => words.view_changes(both(pair)),
    };
    (evidence.culprit(), contradiction)
}

fn both<S: Statement>(pair: &Equivocation<S>) -> [&S; 2] {
    [pair.first.statement(), pair.second.statement()]
}

struct Words<'a> {
    cluster: &'a Cluster,
    names: &'a Names,
}

/// Two different batches that a replica has signed for one sequence number in one view.
#[derive(Clone, Copy)]
struct TwoBatches {
    view: View,
    seq: Seq,
    digests: [Digest; 2],
}

impl Words<'_> {
    /// The number that clients and `status` know: a protocol counts from the start of its epoch. A liar can sign any
    /// number, so the sum is wider.
    fn number(&self, seq: Seq) -> u128 {
        u128::from(self.cluster.start().get()) + u128::from(seq.get())
    }

    fn batches(&self, kind: &'static str, message: &'static str, verb: &str, batches: TwoBatches) -> Contradiction {
        let TwoBatches { view, seq, digests } = batches;
        let term = self.names.view;
        let number = self.number(seq);
        let rows = vec![
            Row::context("message", [message; 2]),
            Row::context(term, [view; 2]),
            Row::context("number", [number; 2]),
            Row::compared("batch", digests.map(digits)),
        ];
        Contradiction { kind, deed: format!("{verb} two different batches as number {number} in {term} {view}"), rows }
    }

    fn checkpoints(&self, pair: [&Checkpoint; 2]) -> Contradiction {
        let number = self.number(pair[0].seq);
        let rows = vec![
            Row::context("message", ["checkpoint"; 2]),
            Row::context("number", [number; 2]),
            Row::compared("state", pair.map(|checkpoint| digits(checkpoint.state))),
        ];
        let deed = format!("announced two different states after batch {number}");
        Contradiction { kind: "two-checkpoints", deed, rows }
    }

    fn view_changes(&self, pair: [&ViewChange; 2]) -> Contradiction {
        let term = self.names.view;
        let view = pair[0].view();
        let stable = |report: &ViewChange| match report.stable() {
            Some(stable) => format!("after batch {}, {}", self.number(stable.statement().seq), signers(stable)),
            None => "none".to_owned(),
        };
        let mut rows = vec![
            Row::context("message", [self.names.view_change; 2]),
            Row::context(term, [view; 2]),
            Row::compared("checkpoint", pair.map(stable)),
            Row::compared("prepared", pair.map(|report| format!("batches: {}", report.prepared().len()))),
        ];
        let [one, other] = pair.map(|report| report.prepared().iter().collect::<BTreeSet<_>>());
        if let Some(seq) = one.symmetric_difference(&other).map(|certificate| certificate.statement().seq).min() {
            rows.push(Row::context("number", [self.number(seq); 2]));
            rows.push(Row::compared("batch", pair.map(|report| self.prepared_at(report, seq))));
        }
        // This differs even if only the signatures in a certificate do.
        let whole = |report: &ViewChange| digits(Digest::of("synod evidence report v1", &report.to_bytes()));
        rows.push(Row::compared("digest", pair.map(whole)));
        let deed = format!("gave two different reports of its earlier votes for {term} {view}");
        Contradiction { kind: "two-reports", deed, rows }
    }

    fn prepared_at(&self, report: &ViewChange, seq: Seq) -> String {
        match report.prepared().iter().find(|certificate| certificate.statement().seq == seq) {
            Some(certificate) => {
                let vote = certificate.statement();
                format!("{} in {} {}, {}", digits(vote.digest), self.names.view, vote.view, signers(certificate))
            }
            None => "not reported".to_owned(),
        }
    }
}

fn signers<S>(certificate: &Certificate<S>) -> String {
    format!("signed by {}", certificate.signers().map(|id| id.to_string()).collect::<Vec<_>>().join(", "))
}
