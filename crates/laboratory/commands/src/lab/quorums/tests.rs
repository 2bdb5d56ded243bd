//! Quorums, for all small clusters.

use super::Quorum;

#[test]
fn a_right_quorum_exists_from_3f_plus_1_on_and_is_that_of_a_cluster() {
    for (n, f) in (1..=20_u16).flat_map(|n| (0..n).map(move |f| (n, f))) {
        let right = (1..=n).map(|size| Quorum::new(size, n, f)).find(|quorum| quorum.is_right());
        assert_eq!(right.is_some(), n > 3 * f, "{n} and {f}");
        let members = synod_kernel::Membership::new(n, synod_kernel::Faults::Byzantine(f)).ok();
        assert_eq!(right.map(|quorum| quorum.size.into()), members.map(|members| members.strong()));
    }
}
