//! No ballot and no change from before a decision takes that decision back.

use crate::governed::{Governed, id, secret};
use crate::joint::{CAROL, DAVE, SHOP, grant};
use synod_governance::{Action, BudgetChange, Denial, Rights, SystemAnswer, rights_after};
use synod_kernel::change::Possession;
use synod_kernel::descriptor::{Budget, Edition, Grant, Registry};

fn of(edition: Edition) -> Governed {
    let mut it = Governed::retaining_for(600);
    it.change_rules(|rules| rules.edition = Some(edition));
    it
}

fn to_give(rights: Rights) -> Action {
    Action::Grant { client: id(SHOP), rights }
}

#[test]
fn a_faulty_operator_cannot_complete_a_proposal_that_a_decision_has_overtaken() {
    for (edition, is_taken_back) in [(Edition::E2027, true), (Edition::E2028, false)] {
        let mut it = of(edition);
        it.propose(CAROL, to_give(Rights::full()));
        it.decide(to_give(Rights::default()));
        it.propose(DAVE, to_give(Rights::full()));
        assert_eq!(it.may_write(SHOP), is_taken_back, "{edition}");
    }
}

#[test]
fn a_decision_leaves_the_proposals_on_other_matters_open() {
    let mut it = of(Edition::NEWEST);
    let budget = |live_bytes, history_bytes| Action::Budget {
        client: id(SHOP),
        change: BudgetChange { live_bytes, history_bytes },
    };
    let others = [budget(Some(1), None), Action::Revoke { client: id(SHOP) }];
    others.iter().for_each(|action| drop(it.propose(CAROL, action.clone())));
    it.decide(budget(None, Some(1)));
    for action in others {
        assert_eq!(it.propose(DAVE, action), SystemAnswer::Done);
    }
}

#[test]
fn a_grant_and_a_change_of_either_budget_of_the_same_client_overtake_each_other() {
    let changes = [
        BudgetChange { live_bytes: Some(1), history_bytes: None },
        BudgetChange { live_bytes: None, history_bytes: Some(1) },
    ];
    for change in changes {
        let budget = Action::Budget { client: id(SHOP), change };
        let grant = to_give(Rights::default());
        assert!(overtakes(&grant, &budget), "{change:?}");
        assert!(overtakes(&budget, &grant), "{change:?}");

        let grant_to_another = Action::Grant { client: id(CAROL), rights: Rights::default() };
        assert!(!overtakes(&grant_to_another, &budget), "{change:?}");
    }
}

#[test]
fn a_budget_overtakes_the_proposals_that_name_another_client_of_its_account() {
    let mut it = of(Edition::NEWEST);
    for client in [40, 41] {
        let keys = Box::new([client, client + 100].map(|key| Possession::prove(&secret(key))));
        let rights = Rights { account: Some("shared".to_owned()), ..Rights::full() };
        it.decide(Action::Register { name: format!("sharer-{client}"), keys, rights });
    }
    let budget = |client, bytes| Action::Budget {
        client: id(client),
        change: BudgetChange { live_bytes: None, history_bytes: Some(bytes) },
    };
    it.open(CAROL, budget(40, 1));
    it.decide(budget(41, 1_000_000));
    assert!(matches!(it.propose(DAVE, budget(40, 1)), SystemAnswer::Pending(_)));
}

/// Whether a decision ends an earlier proposal, so that a second vote does not complete it.
fn overtakes(decided: &Action, earlier: &Action) -> bool {
    let mut it = of(Edition::NEWEST);
    it.open(CAROL, earlier.clone());
    it.decide(decided.clone());
    match it.propose(DAVE, earlier.clone()) {
        SystemAnswer::Pending(_) => true,
        SystemAnswer::Done => false,
        other => panic!("{other:?}"),
    }
}

#[test]
fn the_registry_of_a_change_does_not_give_back_what_a_later_vote_has_taken() {
    for (edition, is_taken_back) in [(Edition::E2027, true), (Edition::E2028, false)] {
        let mut it = of(edition);
        it.decide(to_give(Rights::default()));
        it.change_rules(|rules| rules.registry = Some(Registry { grants: vec![grant(SHOP)] }));
        assert_eq!(it.may_write(SHOP), is_taken_back, "{edition}");
    }
}

#[test]
fn a_restore_gives_only_the_rights_that_both_the_backup_and_a_later_registry_have() {
    let reader = |prefixes: &[&'static str]| Rights {
        read: prefixes.iter().map(|prefix| (*prefix).into()).collect(),
        ..Rights::default()
    };
    let all = Rights { users: true, snapshots: true, logins: true, ..Rights::full() };
    let within = |bytes| Rights { budget: Some(Budget { live_bytes: bytes, history_bytes: bytes }), ..Rights::full() };
    let sharing = Rights { account: Some("shared".to_owned()), ..within(1 << 30) };
    let cases = [
        // A vote has cut the budget, or has taken the client out of an account, after the change was proposed.
        (within(1 << 20), within(1 << 30), within(1 << 20)),
        (within(1 << 30), sharing, within(1 << 30)),
        // A vote has taken rights away after the change was proposed, and before the backup.
        (reader(&["a"]), all.clone(), reader(&["a"])),
        // A vote has taken them away after the backup, and before the change was proposed.
        (all, reader(&["a"]), reader(&["a"])),
        (reader(&["a", "b/1", "c"]), reader(&["a/1", "b", "d"]), reader(&["a/1", "b/1"])),
    ];
    for (in_backup, in_registry, restored) in cases {
        let mut it = of(Edition::NEWEST);
        it.decide(to_give(in_backup));
        let backed_up = it.registration_of(SHOP).unwrap();
        let before = it.cluster.clone();
        let grants = vec![Grant { rights: in_registry, ..grant(SHOP) }];
        it.change_rules(|rules| rules.registry = Some(Registry { grants }));
        assert_eq!(rights_after(&backed_up, &[before.contents(), it.cluster.contents()]), Some(restored));
    }
}

#[test]
fn an_operator_has_room_for_512_short_proposals_beside_16_long_ones() {
    let padded = |number: usize, prefixes: usize| {
        let read = (0..prefixes).map(|at| format!("{number:0250}{at}").into()).collect();
        to_give(Rights { read, ..Rights::default() })
    };
    for (edition, short_max, long_max) in [(Edition::E2027, 16, 0), (Edition::E2028, 512, 16)] {
        let mut it = of(edition);
        for (prefixes, most) in [(1, short_max), (5, long_max)] {
            for number in 0..most {
                it.open(DAVE, padded(number, prefixes));
            }
            assert_eq!(it.propose(DAVE, padded(most, prefixes)), SystemAnswer::Denied(Denial::TooManyBallots));
        }
        it.open(CAROL, to_give(Rights::full()));
    }
}

#[test]
fn a_decision_ends_all_of_its_rivals() {
    let mut it = of(Edition::NEWEST);
    let reader = Rights { write: Vec::new(), ..Rights::full() };
    for rights in [Rights::full(), reader] {
        it.open(CAROL, to_give(rights));
    }
    it.decide(to_give(Rights::default()));
    assert_eq!(it.service.system_tables().proposals().count(), 0);
}

#[test]
fn a_registry_sets_rights_where_there_is_no_retention_or_one_operator_has_decided_alone() {
    let mut without_retention = Governed::joint().with_edition();
    without_retention.decide(to_give(Rights::default()));

    let mut alone = of(Edition::NEWEST);
    alone.change(|draft| draft.descriptor.governance.as_mut().unwrap().faulty_operators = 0);
    assert_eq!(alone.propose(DAVE, to_give(Rights::default())), SystemAnswer::Done);

    for (number, mut it) in [without_retention, alone].into_iter().enumerate() {
        it.change(|draft| {
            let governance = draft.descriptor.governance.as_mut().unwrap();
            governance.faulty_operators = 1;
            governance.rules.as_mut().unwrap().registry = Some(Registry { grants: vec![grant(SHOP)] });
        });
        assert!(it.may_write(SHOP), "cluster {number}");
    }
}
