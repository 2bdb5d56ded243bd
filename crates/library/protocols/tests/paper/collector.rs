//! Linear PBFT does not depend on its collector. [SBFT-19]

use crate::support::{Cluster, hint};

#[test]
fn backups_that_have_waited_for_certificates_in_vain_get_the_next_votes_directly() {
    let mut cluster = Cluster::linear();
    cluster.lose(|from, _, message| from == 0 && hint(message).is_some());
    cluster.run([1]);
    cluster.assert_executed(1..4, &[]);
    cluster.tick(2);
    cluster.run([2]);
    cluster.assert_executed(1..4, &[1, 2]);
}
