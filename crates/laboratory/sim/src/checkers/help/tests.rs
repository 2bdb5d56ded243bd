//! The bound grows with the time and with what is ordered, and holds for each pair of replicas.

use super::*;

const LINK: (ReplicaId, ReplicaId) = (ReplicaId::new(0), ReplicaId::new(3));

#[test]
fn only_time_and_ordered_batches_allow_more_than_the_burst() {
    let mut help = Help::default();
    assert_eq!(help.sent(LINK, 48 << 20, 0), Ok(()));
    assert_eq!(help.sent((ReplicaId::new(1), LINK.1), 48 << 20, 0), Ok(()));
    assert_eq!(help.sent(LINK, 6 << 20, 4 * SECOND), Ok(()));
    assert_eq!(help.sent(LINK, 1, 4 * SECOND).map_err(|it| it.rule), Err(Rule::BoundedHelp));
    help.ordered(&Batch::null());
    assert_eq!(help.sent(LINK, 1000, 4 * SECOND), Ok(()));
}
