//! The default limits of a simulation.
#![allow(clippy::unwrap_used)]

use super::{Audience, SEEDS, Sim, TIME_LIMIT};
use clap::Parser;
use std::time::Duration;

#[derive(Parser)]
struct Line {
    #[command(flatten)]
    sim: Sim,
}

/// The limits on the number of seeds and on the time.
fn limits(options: &[&str], audience: Audience) -> (Option<u64>, Option<Duration>) {
    let line = Line::parse_from([&["sim"], options].concat());
    let plan = line.sim.campaign.plan_for(audience).unwrap();
    (plan.series.seeds, plan.time)
}

#[test]
fn a_person_who_says_nothing_waits_for_a_minute_and_scripts_get_every_seed() {
    assert_eq!(limits(&[], Audience::Person), (Some(SEEDS), Some(TIME_LIMIT)));
    assert_eq!(limits(&["--attack", "any"], Audience::Script), (Some(SEEDS), None));
    for option in [&["--shrink"][..], &["--fail-fast"], &["--json"], &["--complete"], &["--shard", "0/2"]] {
        assert_eq!(limits(option, Audience::Person), (Some(SEEDS), None), "{option:?} is about all seeds");
    }
    assert_eq!(limits(&["--seeds", "7"], Audience::Person), (Some(7), None));
    assert_eq!(limits(&["--duration", "2m"], Audience::Person), (None, Some(2 * TIME_LIMIT)));
    assert_eq!(limits(&["--duration", "2m"], Audience::Person), (None, Some(2 * TIME_LIMIT)));
}
