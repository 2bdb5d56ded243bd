//! The verdict if several rules are broken.

use super::Verdict;
use std::collections::BTreeSet;
use synod_kernel::ReplicaId;
use synod_sim::Rule;

#[test]
fn the_worst_decides_and_evidence_only_if_nothing_is_wrong() {
    let (nobody, somebody) = (BTreeSet::new(), BTreeSet::from([ReplicaId::new(1)]));
    assert_eq!(Verdict::of([], &nobody), Verdict::Safe);
    assert_eq!(Verdict::of([], &somebody), Verdict::Detected);
    assert_eq!(Verdict::of([Rule::Liveness], &somebody), Verdict::Stuck);
    assert_eq!(Verdict::of([Rule::ViewsTerminate], &nobody), Verdict::Safe, "what takes long is done in the end");
    assert_eq!(Verdict::of([Rule::Agreement, Rule::Liveness], &somebody), Verdict::Violated);
}
