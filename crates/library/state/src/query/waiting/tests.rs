//! How long reads wait, and how many.
#![allow(clippy::unwrap_used)]

use super::*;

#[test]
fn a_read_is_refused_when_its_state_does_not_come_in_time() {
    let (executed, begun) = (Seq::new(5), Duration::from_secs(7));
    let mut waiting = Waiting::new(executed);
    waiting.add("read", Need::new(None, Some(Seq::new(7)), begun).unwrap(), &());
    assert_eq!(waiting.take_ready(executed, begun + TIMEOUT / 2), []);
    assert_eq!(waiting.deadline(), Some(begun + TIMEOUT));
    assert_eq!(waiting.take_ready(executed, begun + TIMEOUT), [("read", None)]);
    assert_eq!(waiting.deadline(), None);
}

#[test]
fn a_state_is_visible_when_the_votes_before_it_are_durable() {
    let mut visible = Visible::up_to(Seq::new(4));
    visible.executes(Seq::new(5), 3);
    visible.executes(Seq::new(6), 8);
    assert_eq!([2, 3, 7, 8].map(|durable| visible.durable(durable).get()), [4, 5, 5, 6]);
}

#[test]
fn one_client_cannot_take_the_budget_of_the_others() {
    let (mut budget, client) = (QueryBudget::default(), |number| ClientId::new([number; 32]));
    assert_eq!((0..200).filter(|_| budget.take(client(0), 1)).count(), QueryBudget::READS_EACH);
    (0..QueryBudget::READS_EACH).for_each(|_| budget.give_back(client(0), 1));
    assert!(budget.clients.is_empty());
    assert!(budget.take(client(0), QueryBudget::BYTES_EACH) && !budget.take(client(0), 1));
    let others = (1..20).filter(|number| budget.take(client(*number), QueryBudget::BYTES_EACH)).count();
    assert_eq!(others, QueryBudget::BYTES / QueryBudget::BYTES_EACH - 1);
    budget.give_back(client(0), QueryBudget::BYTES_EACH);
    assert!(budget.take(client(30), 1));
}
