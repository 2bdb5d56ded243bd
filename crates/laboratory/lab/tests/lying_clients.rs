//! Lying clients, with every protocol: replicas apply the rules against them, and honest clients are served as usual.

use std::sync::LazyLock;
use synod_lab::{Attack, Protocol, Setup, run_seed};
use synod_sim::options::{MILLISECOND, SECOND};
use synod_sim::{Count, Counters, Report, Rule};
use synod_testkit::chooser::Seeded;

/// Runs of each attack on each protocol.
const SEEDS: u64 = 3;
const LIARS: usize = 2;

/// What shows that an attack took place.
#[derive(Clone, Copy)]
enum Mark {
    /// Honest replicas apply this rule more often than without the attack.
    Rule(&'static str),
    /// This is counted more often than without the attack.
    More(Count),
    /// This is counted, and never without the attack.
    Only(Count),
}

/// The counters of the same runs with honest clients only, for each protocol.
static HONEST: LazyLock<Vec<Counters>> =
    LazyLock::new(|| Protocol::ALL.iter().map(|protocol| survives(*protocol, Attack::NONE, 0)).collect());

/// The counters of some runs in which clients lie like this. No rule is broken in any of them, and all requests of
/// honest clients are answered.
fn survives(protocol: Protocol, clients: Attack, liars: usize) -> Counters {
    let membership = protocol.membership(protocol.usual_replicas(), 1).unwrap();
    let mut counters = Counters::default();
    for seed in 0..SEEDS {
        let setup = Setup::draw(protocol, membership, Attack::NONE, 0, seed).with_lying_clients(clients, liars);
        let trial = run_seed(&setup);
        assert_eq!(trial.defect, None, "{protocol}, {clients}, seed {seed}");
        assert!(trial.report.is_good(), "{protocol}, {clients}: {}", trial.report);
        counters.merge(&trial.report.counters);
    }
    counters
}

fn withstood(name: &str, marks: &[Mark]) {
    let attack = Attack::named_by_clients(name).unwrap();
    for (protocol, without) in Protocol::ALL.into_iter().zip(HONEST.iter()) {
        let with = survives(protocol, attack, LIARS);
        for mark in marks {
            let (what, [with_it, without_it]) = match mark {
                Mark::Rule(rule) => (*rule, [&with, without].map(|counters| counters.rule(rule))),
                Mark::More(count) | Mark::Only(count) => {
                    (count.name(), [&with, without].map(|counters| counters.get(*count)))
                }
            };
            let is_only = matches!(mark, Mark::Only(_));
            assert!(
                with_it > without_it,
                "{protocol}, {name}: {what} {with_it} times, {without_it} without it:\n{with}"
            );
            assert!(!is_only || without_it == 0, "{protocol}: {what} {without_it} times, and nobody lies");
        }
    }
}

#[test]
fn every_attack_of_clients_is_here() {
    let tests = include_str!("lying_clients.rs");
    for attack in Attack::by_clients() {
        let call = format!("withstood(\"{attack}\", ");
        assert_eq!(tests.matches(&call).count(), 1, "{attack} is not run, or twice");
    }
}

#[test]
fn of_two_bodies_with_one_id_one_at_most_is_executed() {
    withstood("two-bodies", &[Mark::Rule("IgnoreDifferentBody"), Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn what_is_numbered_wildly_is_kept_out_by_its_session() {
    withstood("wild-ids", &[Mark::Only(Count::KeptOut), Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn what_the_primary_was_not_told_is_handed_on_and_executed() {
    withstood("backups-only", &[Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn old_requests_are_answered_from_memory() {
    withstood("old-requests", &[Mark::Rule("RepeatReply"), Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn a_flood_is_kept_only_up_to_the_capacity() {
    withstood("flood", &[Mark::Rule("IgnoreFlood"), Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn nonsense_is_executed_alike_by_all() {
    withstood("nonsense", &[Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn what_was_changed_after_it_was_signed_is_refused() {
    // Flipped bits in the memory of frail replicas also cause messages that are refused.
    withstood("garble", &[Mark::More(Count::Refused), Mark::Only(Count::LiesExecuted)]);
}

#[test]
fn what_only_liars_have_heard_of_is_decided_by_all_or_nobody() {
    let (conspire, clients) = (Attack::named("conspire", Protocol::Pbft), Attack::named_by_clients("two-bodies"));
    let membership = Protocol::Pbft.membership(4, 1).unwrap();
    let mut counters = Counters::default();
    for seed in 0..SEEDS {
        let setup = Setup::draw(Protocol::Pbft, membership, conspire.clone().unwrap(), 1, seed);
        let trial = run_seed(&setup.with_lying_clients(clients.clone().unwrap(), LIARS));
        assert!(trial.report.is_good(), "{}", trial.report);
        counters.merge(&trial.report.counters);
    }
    assert!(counters.get(Count::LiesExecuted) > 0 && counters.rule("Accuse") > 0, "{counters}");
}

/// A run whose only faults are lying clients and the first `corrupt` replicas, which conspire with them.
fn calm_conspiracy(corrupt: usize, seed: u64) -> Report {
    let membership = Protocol::Pbft.membership(4, 1).unwrap();
    let clients = Attack::named_by_clients("two-bodies").unwrap();
    let mut setup = Setup::calm(Protocol::Pbft, membership).with_lying_clients(clients, LIARS);
    setup.attack = Attack::named("conspire", Protocol::Pbft).unwrap();
    setup.options.corrupt = membership.replicas().take(corrupt).collect();
    // The lying clients have many turns in each pause of the honest one.
    setup.options.load.requests = 4;
    setup.options.load.pause_max = 100 * MILLISECOND;
    setup.options.heal_at = 100 * MILLISECOND;
    setup.options.budget = 2 * SECOND;
    setup.run(setup.owed(), &mut Seeded::new(seed))
}

/// Scripts have no lying clients, so this test runs seeds. Each of them has to show the fork.
#[test]
fn two_replicas_that_conspire_with_clients_fork_the_service_and_one_does_not() {
    for seed in 0..SEEDS {
        let report = calm_conspiracy(2, seed);
        assert!(report.tolerated.contains_key(&Rule::Agreement), "seed {seed}: {report}");
        assert!(report.counters.get(Count::LiesExecuted) > 0, "seed {seed}: {report}");
        let control = calm_conspiracy(1, seed);
        assert!(control.is_good(), "seed {seed}: {control}");
    }
}
