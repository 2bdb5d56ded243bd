//! An edition fills in what the operators have left at the old defaults, and replaces nothing that they have chosen.

use super::*;
use crate::ceremony::capacity;
use crate::ceremony::safeguards::Safeguards;
use synod_kernel::descriptor::{Descriptor, Edition};
use synod_stores::quota::Quota;

pub(super) const DAY: u64 = 24 * 3600;

pub(super) fn with(safeguards: Safeguards) -> Terms {
    Terms { safeguards, ..Terms::default() }
}

pub(super) fn retaining(days: u64, history_budget: &str) -> Safeguards {
    let (governance, retention) = (Some(Deciders::Joint), Some(GivenRetention::Seconds(days * DAY)));
    let history_budget = history_budget.parse().ok().map(Quota::bytes);
    Safeguards { governance, retention, history_budget, ..Safeguards::default() }
}

/// The protocol, whether governance is joint, the days of the retention, and the gibibytes of history.
pub(super) fn terms_of(descriptor: &Descriptor) -> (Protocol, bool, Option<(u64, u64)>) {
    let retention = descriptor.retention().map(|it| (it.seconds / DAY, it.budget.history_bytes >> 30));
    (descriptor.protocol, descriptor.is_joint(), retention)
}

pub(super) fn first(terms: &Terms) -> Draft {
    compose((0..4).map(card).collect(), terms, None).unwrap()
}

/// The descriptor after a change that names the edition.
fn adopted(Draft { descriptor: before, service }: Draft) -> Descriptor {
    let mut after = before.clone();
    let terms = with(Safeguards { edition: Some(Edition::NEWEST), ..Safeguards::default() });
    terms.apply(&mut after, Some(&before), service.as_ref()).unwrap();
    after
}

#[test]
fn a_draft_gets_all_that_is_recommended_unless_an_option_says_otherwise() {
    let speculative = Protocol::SpeculativePbft;
    let none = Safeguards::default();
    for (terms, expected) in [
        (Terms::default(), (speculative, true, Some((7, 32)))),
        (with(Safeguards { edition: Some(Edition::NEWEST), ..none }), (speculative, true, Some((7, 32)))),
        (Terms { protocol: Some(Protocol::Pbft), ..Terms::default() }, (Protocol::Pbft, true, Some((7, 32)))),
        (with(Safeguards { retention: Some(GivenRetention::None), ..none }), (speculative, true, None)),
        (with(Safeguards { governance: Some(Deciders::Individual), ..none }), (speculative, false, None)),
        (with(retaining(30, "")), (speculative, true, Some((30, 160)))),
    ] {
        let descriptor = first(&terms).descriptor;
        assert_eq!((terms_of(&descriptor), descriptor.edition()), (expected, Some(Edition::NEWEST)), "{terms:?}");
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
        assert_eq!(terms_of(&adopted(draft_without_edition(4, &before))), expected, "{before:?}");
    }
}

#[test]
fn a_cluster_that_has_the_edition_is_not_changed_by_naming_it_again() {
    let safeguards = Safeguards { retention: Some(GivenRetention::None), ..Safeguards::default() };
    let chosen = Terms { protocol: Some(Protocol::Pbft), ..with(safeguards) };
    assert_eq!(terms_of(&adopted(first(&chosen))), (Protocol::Pbft, true, None));
}

#[test]
fn the_review_says_what_rate_the_budgets_allow_and_how_much_disk_they_need() {
    let review = capacity::describe(&draft_without_edition(4, &with(retaining(7, ""))));
    assert!(review.contains("8GiB in 7days, which is about 10 puts of 256 bytes a second"), "{review}");
    assert!(review.contains("20GiB of disk, and 24GiB more for each client that writes"), "{review}");
}
