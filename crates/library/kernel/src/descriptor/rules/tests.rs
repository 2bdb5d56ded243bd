//! The accounts that the clients of a registry share.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::descriptor::{Budget, Governance, MAX_ACCOUNT_BYTES};
use crate::fixture::{descriptor, secret};
use crate::plain;

const BUDGET: Budget = Budget { live_bytes: 1 << 20, history_bytes: 1 << 30 };

fn client(name: String, seed: u8) -> ClientEntry {
    ClientEntry { name, key: secret(seed).public().to_bytes(), transport_key: secret(seed + 100).public().to_bytes() }
}

fn of_account(name: &str, budget: Option<Budget>) -> Rights {
    Rights { account: Some(name.to_owned()), budget, ..Rights::full() }
}

/// A descriptor of the edition 2028 with a client for each of these rights, after `edit` has changed its rules.
fn granting(rights: &[Rights], edit: impl FnOnce(&mut Rules)) -> Descriptor {
    let mut descriptor = descriptor();
    let voters = descriptor.operators.iter().map(|operator| operator.name.clone());
    let names = voters.chain((0..4).map(Descriptor::replica_client_name));
    descriptor.clients = names.zip(50..).map(|(name, seed)| client(name, seed)).collect();

    let grant =
        |(rights, seed): (&Rights, u8)| Grant { client: client(format!("shop-{seed}"), seed), rights: rights.clone() };
    let mut rules = Rules {
        is_joint: true,
        registry: Some(Registry { grants: rights.iter().zip(60..).map(grant).collect() }),
        retention: Some(Retention { seconds: 60, budget: BUDGET }),
        edition: Some(Edition::E2028),
    };
    edit(&mut rules);
    let administrators = descriptor.clients[..2].iter().map(|voter| ClientId::new(voter.key)).collect();
    descriptor.governance = Some(Governance { administrators, rules: Some(rules), ..Governance::usual(2, 0) });
    descriptor
}

fn is_good(rights: &[Rights]) -> bool {
    granting(rights, |_| ()).check_unsigned().is_ok()
}

#[test]
fn all_clients_of_an_account_have_the_same_budgets_wherever_they_stand() {
    let first = of_account("shop", Some(BUDGET));
    let stranger = of_account("other", None);
    assert!(is_good(&[stranger.clone(), first.clone(), first.clone()]));
    for budget in [None, Some(Budget { live_bytes: 1, ..BUDGET }), Some(Budget { history_bytes: 1, ..BUDGET })] {
        let second = of_account("shop", budget);
        assert!(!is_good(&[first.clone(), stranger.clone(), second.clone()]), "{budget:?}");
        assert!(!is_good(&[stranger.clone(), second.clone(), first.clone()]), "{budget:?}");
        assert!(first.contradict_budget_of(&second) && second.contradict_budget_of(&first), "{budget:?}");
    }
}

#[test]
fn clients_without_an_account_may_have_different_budgets() {
    let own = Rights { budget: Some(BUDGET), ..Rights::full() };
    assert!(!own.contradict_budget_of(&Rights::full()));
    assert!(is_good(&[own, Rights::full()]));
}

#[test]
fn an_account_needs_the_edition_2028() {
    for edition in [None, Some(Edition::E2027)] {
        let descriptor = granting(&[Rights::full(), of_account("shop", None)], |rules| rules.edition = edition);
        assert_eq!(
            descriptor.check_unsigned(),
            Err(DescriptorError::Parameter("shared accounts need the edition 2028"))
        );
    }
}

#[test]
fn an_account_needs_a_retention() {
    assert!(of_account("shop", None).need_retention());
}

#[test]
fn the_name_of_an_account_is_bounded_in_a_descriptor_and_on_the_wire() {
    for (length, is_allowed) in [(0, false), (1, true), (MAX_ACCOUNT_BYTES, true), (MAX_ACCOUNT_BYTES + 1, false)] {
        let rights = of_account(&"a".repeat(length), None);
        assert_eq!(plain::decode::<Rights>(rights.to_bytes().into()).is_ok(), is_allowed, "{length} bytes");
        assert_eq!(is_good(&[rights]), is_allowed, "{length} bytes");
    }
}
