//! How full the budgets are, when they will be full, and how the operators raise one.

use crate::governed::{Governed, id};
use crate::joint::{ALICE, BOB, CLOCKS, SHOP};
use synod_governance::audit::{AuditAnswer, AuditQuestion, Event, MAX_TICK_MS, Pressure, Usage};
use synod_governance::{Action, BudgetChange, Denial, Rights, SystemAnswer, SystemOperation, clients};
use synod_kernel::descriptor::{Budget, Edition, Retention};

const DAY_MS: u64 = 24 * 3600 * 1000;
/// The history that one call is charged.
const CALL_BYTES: u64 = 221;

impl Governed {
    /// A cluster of the edition with a retention of a week, whose budget of history suffices for so many calls.
    fn with_budget_for(calls: u64) -> Self {
        Self::under(Edition::NEWEST, calls)
    }

    fn under(edition: Edition, calls: u64) -> Self {
        let budget = Budget { live_bytes: 1000, history_bytes: calls * CALL_BYTES };
        let mut it = Self::joint();
        it.change_rules(|rules| {
            rules.edition = Some(edition);
            rules.retention = Some(Retention { seconds: 7 * 24 * 3600, budget });
        });
        // The first tick notes the accounts.
        it.tick(MAX_TICK_MS, 0);
        it
    }

    /// Makes so many calls in each hour of these days, while the clocks report.
    fn live(&mut self, days: std::ops::Range<u64>, calls: u64) {
        for _ in 24 * days.start..24 * days.end {
            (0..calls).for_each(|_| drop(self.send(SHOP, b"add")));
            (0..12).for_each(|_| self.tick(MAX_TICK_MS, 0));
        }
    }

    fn usages(&mut self, asker: u8, day: u64) -> Vec<Usage> {
        let question = SystemOperation::Audit(AuditQuestion::Usage { after: None, now_ms: day * DAY_MS });
        let SystemAnswer::Audit(AuditAnswer::Usage(usages)) = self.answer(asker, &question) else { panic!() };
        usages
    }

    fn usage(&mut self, day: u64) -> Usage {
        self.usages(ALICE, day).into_iter().find(|usage| usage.client.key == *id(SHOP).as_bytes()).unwrap()
    }

    fn rights(&self, client: u8) -> Rights {
        let state = self.service.seal();
        clients(&self.cluster, state.map()).into_iter().find(|it| it.client == id(client)).unwrap().rights
    }
}

fn days_left(usage: &Usage) -> Option<u64> {
    usage.history.full_in_seconds.map(|seconds| (seconds * 1000 + DAY_MS / 2) / DAY_MS)
}

#[test]
fn a_budget_that_is_too_small_is_foreseen_to_the_day() {
    let mut it = Governed::with_budget_for(5 * 24);
    it.live(0..2, 1);
    let usage = it.usage(2);
    assert_eq!((usage.history.percent(), usage.history.growth_bytes_per_day), (40, 24 * CALL_BYTES));
    assert_eq!((days_left(&usage), usage.pressure()), (Some(3), Pressure::FillingUp));
    it.live(2..4, 1);
    assert_eq!(it.usage(4).pressure(), Pressure::NearlyFull);
    it.live(4..5, 1);
    assert_eq!((days_left(&it.usage(5)), it.usage(5).pressure()), (Some(0), Pressure::Full));
    assert!(!it.may_write(SHOP));
}

#[test]
fn a_budget_that_outlasts_the_retention_is_never_said_to_fill_until_the_rate_rises() {
    let mut it = Governed::with_budget_for(11 * 24);
    for day in 1..10 {
        it.live(day - 1..day, 1);
        assert_eq!(days_left(&it.usage(day)), None, "{day}: {:?}", it.usage(day));
    }
    it.live(9..10, 2);
    assert_eq!((days_left(&it.usage(10)), it.usage(10).history.percent()), (Some(3), 72));
}

#[test]
fn the_rate_fades_while_nothing_is_written_and_begins_anew_after_the_pause() {
    let mut it = Governed::with_budget_for(1000);
    it.live(0..1, 1);
    it.live(1..2, 0);
    assert_eq!(it.usage(2).history.growth_bytes_per_day, 0);
    it.live(2..3, 1);
    assert_eq!(it.usage(3).history.growth_bytes_per_day, 24 * CALL_BYTES);
}

#[test]
fn a_client_that_may_not_read_the_log_sees_only_its_own_usage() {
    let mut it = Governed::with_budget_for(100);
    it.decide(Action::Grant { client: id(SHOP), rights: Rights::default() });
    assert_eq!([ALICE, SHOP, CLOCKS[0]].map(|asker| it.usages(asker, 0).len()), [5, 1, 0]);
}

#[test]
fn a_vote_for_a_budget_restores_no_right_that_was_taken_away_while_it_waited() {
    // Under the newest edition the grant ends the proposal.
    let mut it = Governed::under(Edition::E2027, 100);
    let change = BudgetChange { live_bytes: None, history_bytes: Some(1 << 30) };
    it.propose(ALICE, Action::Budget { client: id(SHOP), change });
    let restricted = Rights { read: vec!["a".into()], ..Rights::default() };
    it.decide(Action::Grant { client: id(SHOP), rights: restricted.clone() });
    assert_eq!(it.propose(BOB, Action::Budget { client: id(SHOP), change }), SystemAnswer::Done);
    let budget = Some(Budget { live_bytes: 1000, history_bytes: 1 << 30 });
    assert_eq!(it.rights(SHOP), Rights { budget, ..restricted });

    it.decide(Action::Budget { client: id(BOB), change });
    assert_eq!(it.rights(BOB), Rights { budget, administer: true, ..Rights::default() });
    let of_replica = it.propose(ALICE, Action::Budget { client: id(CLOCKS[0]), change });
    assert_eq!(of_replica, SystemAnswer::Denied(Denial::NamedByOperators));
}

#[test]
fn without_an_edition_all_of_this_is_as_malformed_as_it_was_for_earlier_releases() {
    let mut it = Governed::retaining();
    let change = BudgetChange { live_bytes: Some(1), history_bytes: None };
    assert_eq!(it.propose(ALICE, Action::Budget { client: id(SHOP), change }), SystemAnswer::Denied(Denial::Malformed));
    let question = SystemOperation::Audit(AuditQuestion::Usage { after: None, now_ms: 0 });
    assert_eq!(it.govern(ALICE, &question), Err(Denial::Malformed));
}

#[test]
fn the_record_of_a_vote_has_the_operations_only_under_an_edition() {
    for (mut it, expected) in [(Governed::retaining(), 0), (Governed::with_budget_for(100), 1)] {
        it.propose(ALICE, Action::Execute { operations: vec!["add".into()] });
        let Some((_, Event::Vote { action: Action::Execute { operations }, .. })) = it.events().pop() else { panic!() };
        assert_eq!(operations.len(), expected);
    }
}

#[test]
fn a_vote_on_one_budget_leaves_the_other_as_it_was() {
    let mut it = Governed::with_budget_for(100);
    for (live_bytes, history_bytes) in [(Some(7), None), (None, Some(9))] {
        it.decide(Action::Budget { client: id(SHOP), change: BudgetChange { live_bytes, history_bytes } });
    }
    assert_eq!(it.rights(SHOP).budget, Some(Budget { live_bytes: 7, history_bytes: 9 }));
}
