//! Reads go by the earlier frontier exactly until the log is durable.

use super::*;

fn at(seq: u64) -> Option<Seq> {
    Some(Seq::new(seq))
}

#[test]
fn a_lower_frontier_counts_only_when_its_step_is_durable() {
    let mut earlier = EarlierFrontier::default();
    earlier.moved(at(9), at(5));
    assert_eq!((earlier.apply(at(5)), earlier.apply(at(12)), earlier.apply(None)), (at(9), at(12), None));
    earlier.durable(3, 4);
    assert_eq!(earlier.apply(at(5)), at(9));
    earlier.durable(4, 7);
    assert_eq!(earlier.apply(at(5)), at(5));
}

#[test]
fn a_replica_answers_no_read_before_its_recovery_is_durable() {
    let mut earlier = EarlierFrontier::default();
    earlier.moved(None, at(5));
    earlier.moved(at(5), at(2));
    assert_eq!(earlier.apply(at(2)), None);
    earlier.durable(2, 2);
    assert_eq!(earlier.apply(at(2)), at(2));
}

#[test]
fn a_higher_frontier_counts_at_once() {
    let mut earlier = EarlierFrontier::default();
    earlier.moved(at(5), at(9));
    assert_eq!(earlier.apply(at(3)), at(3));
}
