//! Which proposals an operator cannot support at the same time.

use super::are_rivals;
use synod_etcd::{AuthRequest, Operation};
use synod_governance::{Action, BudgetChange, Rights};
use synod_kernel::{ClientId, Encode};

const SHOP: ClientId = ClientId::new([1; 32]);
const TILL: ClientId = ClientId::new([2; 32]);

fn password(name: &str, hash: &'static str) -> Action {
    let request = AuthRequest::UserChangePassword { name: name.to_owned(), password: hash.into() };
    Action::Execute { operations: vec![Operation::Auth(request).to_bytes().into()] }
}

#[test]
fn actions_are_rivals_if_they_set_the_same_thing_differently() {
    let all = Action::Grant { client: SHOP, rights: Rights::full() };
    let none = Action::Grant { client: SHOP, rights: Rights::default() };
    let other_client = Action::Grant { client: TILL, rights: Rights::default() };
    let live = Action::Budget { client: SHOP, change: BudgetChange { live_bytes: Some(1), history_bytes: None } };
    let history = Action::Budget { client: SHOP, change: BudgetChange { live_bytes: None, history_bytes: Some(1) } };
    for pair in [[&all, &none], [&all, &live], [&history, &all], [&password("root", "a"), &password("root", "b")]] {
        assert!(are_rivals(pair), "{pair:?}");
    }
    for pair in [[&all, &all], [&all, &other_client], [&live, &history], [&password("a", "a"), &password("b", "b")]] {
        assert!(!are_rivals(pair), "{pair:?}");
    }
}
