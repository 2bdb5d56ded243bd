//! Changed view-change and NEW-VIEW messages. Changed votes are tested in whole clusters.
#![allow(clippy::unwrap_used)]

use super::*;
use alloc::sync::Arc;
use synod_kernel::certificate::Threshold;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{Domain, Epoch, Faults, Membership, Scope, Statement, Tally};
use synod_protocols::pbft::Config;
use synod_testkit::chooser::Seeded;
use synod_testkit::symbolic::Referee;

/// Four replicas, of which the second is corrupted and leads the next view.
struct Bench {
    referee: Referee,
    byzantine: ByzantineReplicas<Replica>,
}

const LIAR: ReplicaId = ReplicaId::new(1);
const NEXT: View = View::new(1);

impl Bench {
    fn new() -> Self {
        let membership = Membership::new(4, Faults::Byzantine(1)).unwrap();
        let domain = Domain { cluster: Digest::of("test", b"cluster"), epoch: Epoch::new(0) };
        let scope = Scope { domain, membership, window: Parameters::default().window };
        let referee = Referee::new(0, membership, []);
        let signer = Arc::new(referee.signer(Author::Replica(LIAR)));
        let mut byzantine = ByzantineReplicas::new(domain, membership);
        byzantine.corrupt(LIAR, Replica::new(Config::of(scope, Parameters::default(), signer.clone())), signer);
        Self { referee, byzantine }
    }

    /// A certificate of three replicas for this statement.
    fn proof<S: Statement, T: Threshold>(&self, statement: &S) -> Certificate<S, T> {
        let mut tally = Tally::<S, T>::default();
        for id in self.byzantine.membership().replicas().take(3) {
            let signer = self.referee.signer(Author::Replica(id));
            tally.cast(Signed::sign(statement.clone(), self.byzantine.domain(), &signer)).unwrap();
        }
        tally.certificate(statement, self.byzantine.membership()).unwrap()
    }

    /// The view-change message of a replica that leaves the first view with these sequence numbers prepared.
    fn justified_view_change(&self, from: ReplicaId, slots: &[u64]) -> JustifiedViewChange {
        let proof =
            |&seq: &u64| self.proof(&Prepare { view: View::default(), seq: Seq::new(seq), digest: Digest::ZERO });
        let view_change =
            ViewChange::new(NEXT, None, slots.iter().map(proof).collect(), self.byzantine.membership()).unwrap();
        let reason = self.proof(&Suspect { view: View::default() });
        let signer = self.referee.signer(Author::Replica(from));
        JustifiedViewChange::new(Signed::sign(view_change, self.byzantine.domain(), &signer), reason).unwrap()
    }

    /// The sequence numbers that the corrupted replica reports after a change.
    fn reported(&self, slots: &[u64], view_changes: &ViewChanges, shuffle: Shuffle) -> Vec<u64> {
        let message = Message::Vow(Vow::ViewChange(self.justified_view_change(LIAR, slots)));
        let reshuffling = Reshuffling { view_changes: &mut view_changes.clone(), shuffle };
        let told = reshuffled(&self.byzantine, LIAR, &message, reshuffling, &mut Seeded::new(1)).unwrap();
        let Message::Vow(Vow::ViewChange(justified)) = told else { panic!("{told:?}") };
        assert_eq!(justified.vote().signer(), LIAR);
        justified.vote().statement().prepared().iter().map(|proof| proof.statement().seq.get()).collect()
    }
}

#[test]
fn a_view_change_message_lacks_one_proof() {
    let bench = Bench::new();
    assert_eq!(bench.reported(&[2, 3, 5], &ViewChanges::default(), less).len(), 2);
    assert!(bench.reported(&[], &ViewChanges::default(), less).is_empty());
}

#[test]
fn a_view_change_message_takes_a_proof_from_another() {
    let (bench, mut view_changes) = (Bench::new(), ViewChanges::default());
    assert_eq!(bench.reported(&[2, 5], &view_changes, others), [2, 5]);
    view_changes.note(&bench.justified_view_change(ReplicaId::new(3), &[4]));
    assert_eq!(bench.reported(&[2, 5], &view_changes, others), [2, 4, 5]);
}

#[test]
fn a_view_begins_without_one_view_change_message() {
    let (bench, mut view_changes) = (Bench::new(), ViewChanges::default());
    bench.byzantine.membership().replicas().for_each(|id| view_changes.note(&bench.justified_view_change(id, &[])));
    let begun = view_changes.new_view(&bench.byzantine, LIAR, NEXT, |_| 0).unwrap();
    let message = Message::Vow(Vow::NewView(begun));
    let left_out = (0..20).map(|seed| {
        let reshuffling = Reshuffling { view_changes: &mut view_changes.clone(), shuffle: less };
        let told = reshuffled(&bench.byzantine, LIAR, &message, reshuffling, &mut Seeded::new(seed)).unwrap();
        let Message::Vow(Vow::NewView(told)) = told else { panic!("{told:?}") };
        let reporters: Vec<ReplicaId> = told.statement().view_changes().iter().map(Signed::signer).collect();
        bench.byzantine.honest().find(|id| !reporters.contains(id)).unwrap()
    });
    let left_out: alloc::collections::BTreeSet<ReplicaId> = left_out.collect();
    assert_eq!(left_out.len(), 3, "each of the others in some run");
}
