//! Clients that share an account share its budgets, and nothing else.

use crate::budgets::{CLIENTS, change_something};
use crate::cluster::{BUDGET, Cluster, HONEST, OTHER, RETENTION, THIEF, store, text, undo_of};
use crate::governed::{GUEST, Governed, id};
use crate::joint::{ALICE, BOB, register};
use synod_etcd::history::{HistoryAnswer, HistoryRequest};
use synod_etcd::{Answer, AuthRequest, Operation, PutRequest};
use synod_governance::audit::{AuditAnswer, AuditQuestion, account_id};
use synod_governance::{Action, BudgetChange, Denial, Rights, SystemAnswer, SystemOperation};
use synod_kernel::descriptor::{Budget, Edition};
use synod_testkit::chooser::{Chooser, Seeded};

fn with_shop(clients: &[u8]) -> Cluster {
    let mut it = Cluster::of_edition();
    clients.iter().for_each(|client| it.join(*client, Some("shop")));
    it
}

fn in_shop(budget: Option<Budget>) -> Rights {
    Rights { account: Some("shop".to_owned()), budget, ..Rights::full() }
}

#[test]
fn the_clients_of_an_account_are_refused_together_and_one_vote_raises_their_budget() {
    let mut it = with_shop(&[HONEST, THIEF]);
    let value = "x".repeat(10_000);
    for key in 0.. {
        if !it.put(THIEF, &format!("{key}"), &value) {
            break;
        }
    }
    assert!(!it.put(HONEST, "key", "") && it.put(OTHER, "key", ""));
    assert_eq!(it.usage(HONEST).live, it.usage(THIEF).live);
    it.decide(Action::Budget {
        client: id(THIEF),
        change: BudgetChange { live_bytes: Some(1 << 20), history_bytes: None },
    });
    assert!(it.put(HONEST, "key", "") && it.usage(OTHER).live.budget_bytes < 1 << 20);
}

#[test]
fn the_update_of_another_clients_value_is_a_delta_within_an_account() {
    let cost_with = |sharers: &[u8]| {
        let mut it = with_shop(sharers);
        it.put(HONEST, "key", &"x".repeat(10_000));
        it.put(OTHER, "key", &"x".repeat(10_001));
        it.service.audit_log().account(account_id("shop")).unwrap().history_bytes
    };
    assert!(cost_with(&[HONEST, OTHER]) < 300 && cost_with(&[HONEST]) > 10_000);
}

#[test]
fn a_value_stays_whole_if_its_writer_replaces_it_from_another_account() {
    let mut it = with_shop(&[HONEST]);
    it.put(HONEST, "key", &"x".repeat(10_000));
    it.join(HONEST, Some("till"));
    it.put(HONEST, "key", &"x".repeat(10_001));
    assert!(it.service.audit_log().account(account_id("shop")).unwrap().history_bytes > 10_000);
}

#[test]
fn without_accounts_the_size_of_the_store_does_not_tell_how_alike_two_values_are() {
    let sizes = ["x", "y"].map(|guess| {
        let mut it = Governed::joint().running(store(5000)).adopt_edition();
        assert!(it.put(HONEST, "key", &"x".repeat(500)) && it.put(HONEST, "key", &guess.repeat(500)));
        it.run(HONEST, Operation::Status)
    });
    assert_eq!(sizes[0], sizes[1]);
}

#[test]
fn each_client_of_an_account_is_an_author_that_can_be_suspended_undone_and_revoked_alone() {
    let mut it = with_shop(&[HONEST, THIEF]);
    let good = "good".repeat(100);
    it.put(HONEST, "price", &good);
    it.put(THIEF, "price", &format!("{good}, or not"));
    it.put(HONEST, "stock", "7");
    it.govern(ALICE, &SystemOperation::Suspend { client: id(THIEF) }).unwrap();
    assert!(!it.put(THIEF, "stock", "0") && it.put(HONEST, "stock", "6"));
    it.decide(Action::Revoke { client: id(THIEF) });
    let answer = it.ask(HistoryRequest::Author { key: text("price") });
    assert!(matches!(answer, HistoryAnswer::Author { by: Some(by), .. } if by.client.name == "thief"));
    it.undo(undo_of(id(THIEF), 1));
    assert_eq!([it.get("price").unwrap(), it.get("stock").unwrap()], [good, "6".to_owned()]);
    assert!(it.put(HONEST, "stock", "5"));
}

#[test]
fn an_account_has_one_pair_of_budgets_and_no_operator() {
    let mut it = with_shop(&[HONEST]);
    let larger = Some(Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 });
    let denied = |it: &mut Cluster, client, rights| it.propose(ALICE, Action::Grant { client: id(client), rights });
    assert_eq!(denied(&mut it, OTHER, in_shop(larger)), SystemAnswer::Denied(Denial::OtherBudgets));
    assert_eq!(denied(&mut it, BOB, in_shop(None)), SystemAnswer::Denied(Denial::OperatorShares));
    // The only client of an account can change its budgets by a grant.
    it.decide(Action::Grant { client: id(HONEST), rights: in_shop(larger) });
    it.decide(Action::Grant { client: id(OTHER), rights: in_shop(larger) });
}

#[test]
fn before_the_edition_2028_an_account_is_as_malformed_as_it_was_for_earlier_releases() {
    for mut it in [Cluster::before_edition(5000), Cluster::ample(Edition::E2027)] {
        let answer = it.propose(ALICE, Action::Grant { client: id(HONEST), rights: in_shop(None) });
        assert_eq!(answer, SystemAnswer::Denied(Denial::Malformed));
    }
}

#[test]
fn no_operation_raises_what_counts_for_another_account_and_all_is_refunded_whoever_joins_or_leaves() {
    for seed in 0..20 {
        let mut it = Cluster::of_edition();
        let mut dice = Seeded::new(seed);
        let used = |it: &Cluster| CLIENTS.map(|client| it.usage(client).budgets().map(|(_, budget)| budget.used_bytes));
        for step in 0..200 {
            let client = CLIENTS[dice.choose("client", 3)];
            if step % 10 == 0 {
                let account = [None, Some("shop"), Some("till")][dice.choose("account", 3)].map(str::to_owned);
                it.decide(Action::Grant {
                    client: id(client),
                    rights: Rights { account, users: true, ..Rights::full() },
                });
            }
            let before = used(&it);
            let sender = match dice.choose("operation", 12) {
                0 => {
                    it.expire(1 + dice.choose("lease", 3) as i64);
                    continue;
                }
                1 => {
                    it.run(client, Operation::Auth(AuthRequest::RoleAdd { role: format!("{step}") }));
                    client
                }
                _ => change_something(&mut it, &mut dice),
            };
            for ((client, before), after) in CLIENTS.into_iter().zip(before).zip(used(&it)) {
                let is_own = it.usage(client).account_id() == it.usage(sender).account_id();
                assert!(is_own || after[0] <= before[0] && after[1] <= before[1], "seed {seed}, step {step}");
            }
            if step == 150 {
                it.undo(undo_of(id(THIEF), 1));
            }
        }
        (0..6).for_each(|key| assert!(it.delete(OTHER, &format!("key-{key}"))));
        (1..=3).for_each(|lease| it.revoke(OTHER, lease));
        it.pass(RETENTION + 200);
        assert_eq!(it.accounts(), [], "seed {seed}");
        assert!(it.service.seal().map().scan(&[0, 26], Some(&[0, 29])).next().is_none(), "seed {seed}: a bill is left");
    }
}

#[test]
fn the_puts_of_one_request_count_together_against_a_shared_budget() {
    let mut it = with_shop(&[THIEF]);
    let value = text(&"x".repeat(10_000));
    let put = |key: &str| Operation::Put(PutRequest { key: text(key), value: value.clone(), ..PutRequest::default() });
    let answers = it.run_together(THIEF, &["a", "b", "c", "d", "e", "f", "g"].map(put));
    let written = answers.iter().filter(|answer| matches!(answer, Answer::Put(_))).count();
    assert_eq!(written as u64, BUDGET.live_bytes / 10_000);
}

#[test]
fn the_deletions_of_an_outsider_do_not_get_the_clients_of_an_account_refused() {
    let mut it = with_shop(&[HONEST]);
    for letter in 'a'..='j' {
        assert!(it.put(HONEST, "key", &letter.to_string().repeat(10_000)));
    }
    assert!(it.delete(THIEF, "key"));
    let charged = it.service.audit_log().account(account_id("shop")).unwrap();
    assert!(charged.history_bytes > BUDGET.history_bytes, "{charged:?}");
    assert!(it.put(HONEST, "key", ""));
}

#[test]
fn a_vote_on_the_budget_of_an_account_leaves_each_client_its_own_rights() {
    let mut it = with_shop(&[HONEST]);
    let confined = Rights { write: vec![text("own/")], ..in_shop(None) };
    it.decide(Action::Grant { client: id(THIEF), rights: confined });
    let change = BudgetChange { live_bytes: Some(1 << 20), history_bytes: None };
    it.decide(Action::Budget { client: id(HONEST), change });
    assert_eq!(it.usage(THIEF).live.budget_bytes, 1 << 20);
    assert!(it.put(THIEF, "own/key", ""));
    assert!(!it.put(THIEF, "key", ""));
}

#[test]
fn a_new_client_cannot_bring_budgets_of_its_own_into_an_account() {
    let mut it = with_shop(&[HONEST]);
    let Action::Register { name, keys, .. } = register("guest", GUEST) else { unreachable!() };
    let rights = in_shop(Some(Budget { live_bytes: 1 << 30, history_bytes: 1 << 30 }));
    assert_eq!(it.propose(ALICE, Action::Register { name, keys, rights }), SystemAnswer::Denied(Denial::OtherBudgets));
}

#[test]
fn an_auditor_sees_all_accounts_and_revoked_sharers_and_any_other_client_only_its_account() {
    let mut it = Cluster::of_edition();
    it.put(OTHER, "early", "on its own account");
    for client in [THIEF, OTHER] {
        it.decide(Action::Grant { client: id(client), rights: Rights { read: Vec::new(), ..in_shop(None) } });
        assert!(it.put(client, "key", "value"));
    }
    it.decide(Action::Revoke { client: id(THIEF) });
    let mut seen_by = |client| {
        let answer = it.answer(client, &SystemOperation::Audit(AuditQuestion::Accounts { after: None }));
        let SystemAnswer::Audit(AuditAnswer::Accounts(accounts)) = answer else { panic!("{answer:?}") };
        Vec::from_iter(accounts.iter().map(|account| (account.client.name.clone(), account.is_charged())))
    };
    assert_eq!(seen_by(OTHER), [("shop".to_owned(), true)]);
    let all = seen_by(ALICE);
    for (name, is_charged) in [("shop", true), ("other", true), ("thief", false)] {
        assert!(all.contains(&(name.to_owned(), is_charged)), "{name} in {all:?}");
    }
}
