//! The steps that lead from the clients of a cluster to those of its file.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::change::tests::fixtures::{SHOP, TILL, assert_refused, client_id, draft, served, writer};
use crate::goal::tests::{Repository, client};

const ACCOUNT: &str = "account = 'shop'\nlive_budget = '8MiB'\nhistory_budget = '64MiB'";

fn file(clients: &str) -> Goal {
    Repository::new().read(&["alice"], clients).unwrap()
}

fn compare(goal: &Goal, clients: Vec<Registration>) -> Result<Votes, Failure> {
    let descriptor = draft().descriptor;
    let present = Present { clients, agenda: Vec::new() };
    let names = Names::default();
    let mut comparison = Comparison::new(goal, &descriptor, &present, &names)?;
    comparison.remove_omitted();
    comparison.give_rights()?;
    Ok(comparison.votes)
}

fn votes_for(goal: &Goal, clients: Vec<Registration>) -> Votes {
    compare(goal, clients).unwrap()
}

fn actions(votes: &Votes) -> Vec<Action> {
    votes.steps.iter().map(|step| step.action.clone()).collect()
}

fn sharing(prefix: &'static str, budget: Option<Budget>) -> Rights {
    Rights { account: Some("shop".to_owned()), budget, ..writer(prefix) }
}

#[test]
fn an_administrator_that_the_file_omits_loses_all_rights_but_its_vote() {
    let voter = Rights { administer: true, ..Rights::default() };
    let clients = vec![served("alice", 0, voter.clone()), served("bob", 1, Rights { snapshots: true, ..voter })];
    let votes = votes_for(&file(""), clients);
    assert_eq!(actions(&votes), [Action::Grant { client: client_id(1), rights: Rights::default() }]);
}

#[test]
fn any_right_that_the_file_lacks_is_taken_away() {
    let goal = file(&client("shop", "write = ['shop/']"));
    let wanted = || writer("shop/");
    for present in [
        Rights { read: vec!["".into()], ..wanted() },
        Rights { users: true, ..wanted() },
        Rights { snapshots: true, ..wanted() },
        Rights { logins: true, ..wanted() },
        Rights { budget: Some(Budget { live_bytes: 1 << 20, history_bytes: 1 << 40 }), ..wanted() },
        sharing("shop/", None),
    ] {
        let votes = votes_for(&goal, vec![served("shop", SHOP, present.clone())]);
        assert_eq!(actions(&votes), [Action::Grant { client: client_id(SHOP), rights: wanted() }], "{present:?}");
        assert_eq!(votes.grants[0].rights, wanted(), "{present:?}");
    }
}

#[test]
fn a_step_stands_for_the_rights_and_the_budgets_from_which_it_starts() {
    let digest = |goal, now| votes_for(goal, vec![served("shop", SHOP, now)]).steps[0].digest;
    let grant = file(&client("shop", "write = ['shop/']"));
    assert_ne!(digest(&grant, writer("shop/a")), digest(&grant, writer("shop/b")));

    let budgets = file(&client("shop", &format!("write = ['shop/']\n{ACCOUNT}")));
    let lowered = Some(Budget { live_bytes: 1 << 20, history_bytes: 1 << 20 });
    assert_ne!(digest(&budgets, sharing("shop/", None)), digest(&budgets, sharing("shop/", lowered)));
}

#[test]
fn a_stolen_client_gets_no_rights_and_outlasts_no_change() {
    let goal = file(&client("shop", "write = ['']\nstolen_after = 3"));
    let votes = votes_for(&goal, vec![served("shop", SHOP, writer("shop/"))]);
    assert_eq!(actions(&votes), []);
    assert_eq!(votes.grants, []);
}

#[test]
fn an_exchanged_card_does_not_take_the_place_of_a_client() {
    let clients = vec![served("shop", TILL, writer("shop/"))];
    assert_refused(compare(&file(&client("shop", "")), clients), "new keys need a new name");
}

#[test]
fn the_budgets_of_an_account_change_last_and_through_a_client_that_stays_as_it_is() {
    let entry = |name, prefix| client(name, &format!("write = ['{prefix}']\n{ACCOUNT}"));
    let goal = file(&(entry("shop", "new/") + &entry("till", "till/")));
    let clients = vec![
        served("leaving", 12, sharing("old/", None)),
        served("shop", SHOP, sharing("old/", None)),
        served("till", TILL, sharing("till/", None)),
    ];
    let votes = votes_for(&goal, clients);
    let change = BudgetChange { live_bytes: Some(8 << 20), history_bytes: Some(64 << 20) };
    let expected = [
        Action::Revoke { client: client_id(12) },
        Action::Grant { client: client_id(SHOP), rights: sharing("new/", None) },
        Action::Budget { client: client_id(TILL), change },
    ];
    assert_eq!(actions(&votes), expected);

    // A change in the same plan must not bring the old budgets back.
    let budgets: Vec<_> = votes.grants.iter().map(|grant| grant.rights.budget).collect();
    assert_eq!(budgets, [Some(Budget { live_bytes: 8 << 20, history_bytes: 64 << 20 }); 2]);
}
