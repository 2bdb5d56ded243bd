//! What an attack on the pace costs over a long time, with the parameters of a real cluster.

use crate::cluster::attack;
use synod_clusters::{Attack, Protocol, Rule, Setup};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Faults, Membership, ReplicaId};
use synod_sim::options::{MILLISECOND, SECOND};
use synod_testkit::chooser::Seeded;

/// The microseconds in which one client has so many requests executed, one after the other. Under attack the first
/// primary is corrupted. In peace a backup is, and behaves, because a corrupted replica waits for no disk.
fn time_for(requests: u64, attack: Attack) -> u64 {
    let mut setup = Setup::calm(Protocol::Pbft, Membership::new(4, Faults::Byzantine(1)).unwrap());
    (setup.attack, setup.sizes.parameters) = (attack, Parameters::default());
    let options = &mut setup.options;
    options.corrupt.push(ReplicaId::new(if attack == Attack::NONE { 3 } else { 0 }));
    (options.load.requests, options.load.outstanding, options.load.widen) = (requests, 1, 300 * MILLISECOND);
    (options.speed.sync_min, options.speed.sync_max) = (20 * MILLISECOND, 20 * MILLISECOND);
    (options.heal_at, options.budget, options.audit_every, options.wire) = (0, 3600 * SECOND, 0, false);
    let report = setup.run(&[Rule::Agreement, Rule::Liveness], &mut Seeded::new(0));
    assert!(report.is_good(), "{report}");
    report.ended_at
}

#[test]
fn a_slow_primary_that_asks_for_views_costs_less_than_a_tenth_of_ten_minutes() {
    let requests = 14_500;
    let peaceful = 10 * time_for(requests / 10, Attack::NONE);
    let attacked = time_for(requests, attack("ask-for-views"));
    println!("{} s in peace, {} s under attack", peaceful / SECOND, attacked / SECOND);
    assert!(peaceful >= 600 * SECOND && attacked > peaceful);
    assert!(9 * attacked <= 10 * peaceful, "{attacked} µs instead of {peaceful}");
}
