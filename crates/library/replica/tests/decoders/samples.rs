//! Evidence of each kind, signed with real keys.

use crate::check::{OPERATOR, TRUSTED, replica, secret};
use bytes::Bytes;
use synod_handover::evidence::EvidenceFile;
use synod_kernel::change::{Chain, Endorsement, Link, Possession, Successor};
use synod_kernel::descriptor::{Descriptor, Draft, Governance, Succession};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{
    Certificate, Digest, Encode, Equivocation, Protocol, ReplicaId, Seq, Signed, Statement, Tally, View,
};
use synod_protocols::guard::{self, Mandate, Promised, Proposed, Voted};
use synod_protocols::paxos::{Accepted, Ballot, Promise};
use synod_protocols::pbft::{self, Checkpoint, Commit, Prepare, ViewChange};

pub(crate) const A: Digest = Digest([0xaa; 32]);
pub(crate) const B: Digest = Digest([0xbb; 32]);

/// The newest epoch of a chain, with the keys of its replicas.
pub(crate) struct Signers {
    pub(crate) chain: Chain,
    keys: [u8; 4],
}

impl Signers {
    pub(crate) fn of_pbft() -> Self {
        Self { chain: TRUSTED[0].clone(), keys: [10, 11, 12, 13] }
    }

    pub(crate) fn of_guarded_paxos() -> Self {
        Self { chain: TRUSTED[1].clone(), ..Self::of_pbft() }
    }

    /// The epoch after the first one of PBFT. It begins after batch 100, and key 14 has replaced that of replica 1. Its
    /// link has a proof of possession that is none, as a faulty client can add one.
    pub(crate) fn of_successor(protocol: Protocol) -> Self {
        let (mut chain, keys) = (TRUSTED[0].clone(), [10, 14, 12, 13]);
        let first = chain.current().clone();
        let (cluster, last_seq) = (first.digest(), Seq::new(1000));
        let succession = Some(Succession { cluster, predecessor: cluster, proposed_ms: 1, expires_ms: 2, last_seq });
        let (replicas, governance) =
            (keys.map(replica).to_vec(), Some(Governance { succession, ..Governance::usual(1, 1) }));
        let descriptor = Descriptor { epoch: 1, protocol, replicas, governance, ..first.contents().clone() };
        let draft = Draft { descriptor, service: None };
        let approvals = vec![Endorsement { position: 0, signature: secret(OPERATOR).sign(&draft.digest()) }];
        let mut possessions = [14, 114].map(|key| Possession::prove(&secret(key))).to_vec();
        possessions.push(Possession { key: [7; 32], ..possessions[0] });
        let successor = Successor { draft, possessions, approvals };
        let mut link = Link { successor, seq: Seq::new(100), state: A, votes: Vec::new() };
        let closing = link.closing().digest(&first);
        link.votes =
            (0..3).map(|at| Endorsement { position: at.into(), signature: secret(10 + at).sign(&closing) }).collect();
        chain.extend(link).unwrap();
        Self { chain, keys }
    }

    pub(crate) fn sign<S: Statement>(&self, position: u16, statement: S) -> Signed<S> {
        let signer = Ed25519Signer::replica(ReplicaId::new(position), secret(self.keys[usize::from(position)]));
        Signed::sign(statement, &self.chain.current().scope().domain, &signer)
    }

    /// Two statements of replica 1.
    pub(crate) fn pair<S: Statement>(&self, [first, second]: [S; 2]) -> Equivocation<S> {
        Equivocation { first: self.sign(1, first), second: self.sign(1, second) }
    }

    pub(crate) fn file(&self, evidence: &impl Encode) -> Bytes {
        EvidenceFile::new(&self.chain, evidence.to_bytes().into()).render().into()
    }

    /// A report for this view of a batch that these replicas have prepared, if they are any.
    pub(crate) fn report(&self, view: u64, signers: &[u16]) -> ViewChange {
        let (mut tally, members) = (Tally::default(), &self.chain.current().scope().membership);
        signers.iter().for_each(|position| tally.cast(self.sign(*position, prepare(0, 5, A))).unwrap());
        let prepared: Option<Certificate<_>> = tally.certificate(&prepare(0, 5, A), members);
        ViewChange::new(View::new(view), None, prepared.into_iter().collect(), members).unwrap()
    }

    /// Files against replica 1 of each kind that PBFT and Byzantine Paxos have.
    pub(crate) fn pbft_files(&self) -> Vec<(&'static str, Bytes)> {
        let commit = |digest| Commit { view: View::new(0), seq: Seq::new(5), digest };
        let checkpoint = |state| Checkpoint { seq: Seq::new(128), state };
        let all = [
            ("two-proposals", pbft::Evidence::Prepare(self.pair([A, B].map(|digest| prepare(1, 5, digest))))),
            ("two-votes", pbft::Evidence::Prepare(self.pair([A, B].map(|digest| prepare(0, 5, digest))))),
            ("two-commits", pbft::Evidence::Commit(self.pair([A, B].map(commit)))),
            ("two-checkpoints", pbft::Evidence::Checkpoint(self.pair([A, B].map(checkpoint)))),
            ("two-reports", pbft::Evidence::ViewChange(self.pair([self.report(1, &[0, 1, 2]), self.report(1, &[])]))),
        ];
        all.map(|(kind, evidence)| (kind, self.file(&evidence))).to_vec()
    }

    /// Files against replica 1 of each kind that guarded Paxos has.
    pub(crate) fn guard_files(&self) -> Vec<(&'static str, Bytes)> {
        let promises =
            vec![self.sign(0, promise(&[])), self.sign(2, promise(&[accepted(0, A)])), self.sign(3, promise(&[]))];
        let mandate = Mandate::new(Ballot::new(1), promises, &self.chain.current().scope().membership).unwrap();
        let (proposal, mandate) = (self.sign(1, Proposed(accepted(1, B))), self.sign(1, mandate));
        let (vote, promise) = (self.sign(1, Voted(accepted(0, A))), self.sign(1, promise(&[])));
        let all = [
            ("two-proposals", guard::Evidence::Proposals(self.pair([A, B].map(|value| Proposed(accepted(1, value)))))),
            ("two-votes", guard::Evidence::Votes(self.pair([A, B].map(|value| Voted(accepted(1, value)))))),
            ("hidden-vote", guard::Evidence::Hidden { vote, promise }),
            ("unfounded-proposal", guard::Evidence::Unfounded { proposal, mandate }),
        ];
        all.map(|(kind, evidence)| (kind, self.file(&evidence))).to_vec()
    }
}

pub(crate) fn prepare(view: u64, seq: u64, digest: Digest) -> Prepare {
    Prepare { view: View::new(view), seq: Seq::new(seq), digest }
}

/// A value in slot 5.
pub(crate) fn accepted(ballot: u64, value: Digest) -> Accepted {
    Accepted { ballot: Ballot::new(ballot), seq: Seq::new(5), value }
}

/// A promise for ballot 1.
pub(crate) fn promise(told: &[Accepted]) -> Promised {
    Promised(Promise { ballot: Ballot::new(1), checkpoint: Seq::default(), accepted: told.to_vec() })
}
