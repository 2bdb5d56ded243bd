//! Attacks by a single replica on Paxos, with and without a guard, and on Byzantine Paxos, which needs none. A
//! script arranges the harm of each attack, and a few seeds try to do the same where it is prevented.
//! `synod sim --protocol paxos --attack NAME --beyond-f` runs any number.

use super::rare_effects::play;
use std::collections::BTreeSet;
use std::ops::Range;
use synod_kernel::Protocol;
use synod_lab::script::Ending;
use synod_lab::{Attack, Setup, Verdict, run_seed};
use synod_sim::Rule;

/// The rules that one corrupted replica breaks in these seeds, and how often honest replicas proved it to be faulty.
fn told(protocol: Protocol, replicas: u16, attack: &str, seeds: Range<u64>) -> (BTreeSet<Rule>, u64) {
    let members = protocol.membership(replicas, protocol.most_faults(replicas)).unwrap();
    let attack = Attack::named(attack, protocol).unwrap();
    let (mut broken, mut accused) = (BTreeSet::new(), 0);
    for seed in seeds {
        let trial = run_seed(&Setup::draw(protocol, members, attack, 1, seed));
        assert_eq!(trial.defect, None, "{attack}, seed {seed}");
        broken.extend(trial.broken().map(|(rule, _)| rule));
        accused += trial.report.counters.rule("Accuse");
    }
    (broken, accused)
}

/// How one of the scripts ends.
fn ending(script: &str) -> Ending {
    let path = format!("{}/scripts/{script}.txt", env!("CARGO_MANIFEST_DIR"));
    play(&std::fs::read_to_string(path).unwrap()).ending
}

#[test]
fn a_leader_with_two_values_forks_paxos_and_is_convicted_by_a_guard() {
    assert!(ending("paxos/two_values").broken.contains(&Rule::Agreement));
    assert_eq!(ending("guarded-paxos/two_values").accused.len(), 1);
    for replicas in [3, 5] {
        let (broken, _) = told(Protocol::GuardedPaxos, replicas, "two-values", 0..2);
        assert!(broken.is_empty(), "{replicas} replicas: {broken:?}");
    }
}

#[test]
fn whoever_outbids_everybody_stops_paxos_and_not_a_guarded_one() {
    for (attack, script) in [("climb", "paxos/climb"), ("largest-ballot", "paxos/largest_ballot")] {
        assert!(ending(script).broken.contains(&Rule::Liveness), "{attack} costs nothing");
        let (broken, _) = told(Protocol::GuardedPaxos, 3, attack, 1..3);
        assert_eq!(Verdict::of(broken, &BTreeSet::new()), Verdict::Safe, "{attack} costs time, and no more");
    }
}

#[test]
fn what_nobody_accepted_is_believed_unless_votes_have_to_be_shown() {
    assert!(ending("paxos/early_commit").broken.contains(&Rule::Agreement));
    assert_eq!(told(Protocol::GuardedPaxos, 3, "early-commit", 0..2).0, BTreeSet::new());
}

#[test]
fn a_guard_accuses_no_honest_replica() {
    for (attack, seeds) in [("none", 10..14), ("silent", 20..21), ("delay", 22..23)] {
        assert_eq!(told(Protocol::GuardedPaxos, 3, attack, seeds), (BTreeSet::new(), 0), "{attack}");
    }
}

#[test]
fn byzantine_paxos_withstands_lies_without_a_guard() {
    for (seed, attack) in (0..).zip(["equivocate", "silent", "two-new-views", "shade-reports", "suspect-always"]) {
        assert_eq!(told(Protocol::ByzantinePaxos, 4, attack, seed..seed + 1).0, BTreeSet::new(), "{attack}");
    }
}
