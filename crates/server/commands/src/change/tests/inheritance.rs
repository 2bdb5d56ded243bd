//! A restored cluster has the terms of the edition, and those of the old cluster that are safer or larger.

use super::edition::{DAY, first, retaining, terms_of, with};
use super::*;
use crate::ceremony::inheritance::differences;
use crate::ceremony::safeguards::Safeguards;

const SPECULATIVE: Protocol = Protocol::SpeculativePbft;

/// The draft of a cluster of four that is restored from `old` with these options.
fn restored(old: &Draft, given: &Terms) -> Draft {
    let service = given.service(old.service.as_ref()).unwrap();
    first(&Terms { service: service.clone(), ..given.inheriting(old, service.as_ref()) })
}

fn running(protocol: Protocol) -> Terms {
    Terms { protocol: Some(protocol), ..Terms::default() }
}

#[test]
fn every_term_that_was_raised_stays() {
    let chosen = Terms {
        safeguards: Safeguards { live_budget: Some(1536 << 20), ..retaining(30, "200GiB") },
        quota: "8GiB".parse().ok(),
        window: Some(512),
        checkpoint_interval: Some(200),
        pipeline: Some(16),
        batch_bytes: Some(2 << 20),
        view_timeout_ms: Some(9000),
        status_interval_ms: Some(3000),
        ..running(Protocol::LinearPbft)
    };
    let old = first(&chosen);
    assert_eq!(differences(&old, &restored(&old, &Terms::default())), []);
    assert_eq!(differences(&old, &first(&Terms::default())).len(), 11);
}

#[test]
fn the_edition_replaces_what_is_less_safe_or_was_only_an_old_default() {
    let individual = with(Safeguards { governance: Some(Deciders::Individual), ..Safeguards::default() });
    for (old, expected) in [
        (draft_without_edition(4, &Terms::default()), (SPECULATIVE, true, Some((7, 32)))),
        (draft_without_edition(4, &with(retaining(30, ""))), (SPECULATIVE, true, Some((30, 160)))),
        (first(&individual), (SPECULATIVE, true, Some((7, 32)))),
        (first(&running(Protocol::Paxos)), (SPECULATIVE, true, Some((7, 32)))),
        (first(&running(Protocol::Pbft)), (Protocol::Pbft, true, Some((7, 32)))),
        // A small budget protects the disks, but must not throttle a client under a longer retention.
        (first(&with(retaining(7, "3GiB"))), (SPECULATIVE, true, Some((7, 3)))),
        (first(&with(retaining(1, "3GiB"))), (SPECULATIVE, true, Some((7, 32)))),
    ] {
        assert_eq!(terms_of(&restored(&old, &Terms::default()).descriptor), expected);
    }
}

#[test]
fn options_override_the_old_terms() {
    let old = first(&Terms { safeguards: retaining(30, "200GiB"), window: Some(512), ..Terms::default() });
    let after = |given: Terms| terms_of(&restored(&old, &given).descriptor);
    assert_eq!(after(with(retaining(2, ""))), (SPECULATIVE, true, Some((2, 200))));
    assert_eq!(after(with(retaining(70, ""))), (SPECULATIVE, true, Some((70, 320))));
    assert_eq!(after(with(retaining(30, "1GiB"))), (SPECULATIVE, true, Some((30, 1))));
    let individual = Safeguards { governance: Some(Deciders::Individual), ..Safeguards::default() };
    assert_eq!(after(with(individual)), (SPECULATIVE, false, None));

    let new = restored(&old, &Terms { window: Some(16), quota: "8GiB".parse().ok(), ..Terms::default() }).descriptor;
    let retention = new.retention().unwrap();
    assert_eq!((new.parameters.window, retention.seconds, retention.budget.live_bytes), (16, 30 * DAY, 4 << 30));
}

#[test]
fn as_many_operators_may_be_faulty_as_before_if_there_are_enough_of_them() {
    let draft = |size, terms: &Terms| compose((0..size).map(card).collect(), terms, None).unwrap();
    let old = draft(5, &Terms { faulty_operators: Some(2), ..Terms::default() });
    let terms = Terms::default().inheriting(&old, old.service.as_ref());
    assert_eq!([5, 4].map(|size| draft(size, &terms).descriptor.votes_needed()), [3, 2]);
}
