//! An edition fills in what the operators have left at the old defaults, and replaces nothing that they have chosen.

use super::*;
use crate::ceremony::capacity;
use crate::ceremony::safeguards::{Deciders, GivenRetention, Safeguards};
use synod_kernel::descriptor::{Descriptor, Draft};

const DAY: u64 = 24 * 3600;

fn with(safeguards: Safeguards) -> Terms {
    Terms { safeguards, ..Terms::default() }
}

fn retaining(days: u64, history_budget: &str) -> Safeguards {
    let (governance, retention) = (Some(Deciders::Joint), Some(GivenRetention::Seconds(days * DAY)));
    Safeguards { governance, retention, history_budget: history_budget.parse().ok(), ..Safeguards::default() }
}

/// The protocol, whether governance is joint, the days of the retention, and the gibibytes of history.
fn terms_of(descriptor: &Descriptor) -> (Protocol, bool, Option<(u64, u64)>) {
    let retention = descriptor.retention().map(|it| (it.seconds / DAY, it.budget.history_bytes >> 30));
    (descriptor.protocol, descriptor.is_joint(), retention)
}

fn first(terms: &Terms) -> Result<Draft, crate::failure::Failure> {
    compose((0..4).map(card).collect(), terms, None)
}

/// The descriptor after a cluster with these terms has adopted the edition.
fn adopted(terms: &Terms) -> Descriptor {
    let Draft { descriptor: before, service } = first(terms).unwrap();
    let mut after = before.clone();
    with(Safeguards::recommended()).apply(&mut after, Some(&before), service.as_ref()).unwrap();
    after
}

#[test]
fn a_draft_gets_all_that_is_recommended_unless_an_option_says_otherwise() {
    let (speculative, edition) = (Protocol::SpeculativePbft, Safeguards::recommended());
    for (terms, expected) in [
        (Terms::default(), (Protocol::Pbft, false, None)),
        (with(retaining(7, "")), (Protocol::Pbft, true, Some((7, 8)))),
        (with(edition.clone()), (speculative, true, Some((7, 32)))),
        (Terms { protocol: Some(Protocol::Pbft), ..with(edition.clone()) }, (Protocol::Pbft, true, Some((7, 32)))),
        (with(Safeguards { retention: Some(GivenRetention::None), ..edition }), (speculative, true, None)),
        (with(Safeguards { governance: Some(Deciders::Individual), ..edition }), (speculative, false, None)),
        (with(Safeguards { edition: edition.edition, ..retaining(30, "") }), (speculative, true, Some((30, 160)))),
    ] {
        let descriptor = first(&terms).unwrap().descriptor;
        assert_eq!((terms_of(&descriptor), descriptor.edition()), (expected, terms.safeguards.edition), "{terms:?}");
    }
}

#[test]
fn a_change_to_the_edition_keeps_what_the_operators_have_chosen() {
    let speculative = Protocol::SpeculativePbft;
    for (before, expected) in [
        (Terms::default(), (speculative, true, Some((7, 32)))),
        (with(retaining(7, "")), (speculative, true, Some((7, 32)))),
        (with(retaining(1, "3GiB")), (speculative, true, Some((1, 3)))),
        (Terms { protocol: Some(Protocol::Paxos), ..Terms::default() }, (Protocol::Paxos, true, Some((7, 32)))),
    ] {
        assert_eq!(terms_of(&adopted(&before)), expected, "{before:?}");
    }
}

#[test]
fn a_cluster_that_has_the_edition_is_not_changed_by_naming_it_again() {
    let safeguards = Safeguards { retention: Some(GivenRetention::None), ..Safeguards::recommended() };
    let chosen = Terms { protocol: Some(Protocol::Pbft), ..with(safeguards) };
    assert_eq!(terms_of(&adopted(&chosen)), (Protocol::Pbft, true, None));
}

#[test]
fn the_review_says_what_rate_the_budgets_allow_and_how_much_disk_they_need() {
    let review = capacity::describe(&first(&with(retaining(7, ""))).unwrap());
    assert!(review.contains("8GiB in 7days, which is about 11 puts of 256 bytes a second"), "{review}");
    assert!(review.contains("20GiB of disk, and 24GiB more for each client that writes"), "{review}");
}
