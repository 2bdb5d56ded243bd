//! Everything at once, by seed: messages lost and reordered, timers at any moment, crashes. The checkers of the cluster
//! watch all of it; when the storm is over, everybody has to execute everything.

use crate::cluster::Cluster;
use synod_testkit::chooser::{Chooser, Seeded};

fn act(cluster: &mut Cluster, submitted: &mut u64, choose: &mut Seeded) {
    let at = u16::try_from(choose.choose("replica", usize::from(cluster.positions().end))).unwrap();
    match choose.choose("action", 100) {
        0..72 => {
            let waiting = cluster.in_flight();
            if waiting > 0 {
                cluster.overtake(choose.choose("message", waiting));
                match choose.choose("fate", 10) {
                    0 => drop(cluster.next_input()),
                    _ => drop(cluster.deliver_one()),
                }
            }
        }
        72..80 => {
            let number = 1 + choose.choose("request", usize::try_from(*submitted).unwrap() + 1) as u64;
            *submitted = number.max(*submitted);
            if cluster.node(at).up {
                cluster.submit(at, number);
            }
        }
        80..96 => cluster.fire(at),
        96..98 => cluster.crash(at),
        _ if !cluster.node(at).up => cluster.reboot(at),
        _ => {}
    }
}

fn storms(n: u16, seeds: std::ops::Range<u64>, steps: usize) {
    for seed in seeds {
        let (mut cluster, mut submitted, mut choose) = (Cluster::new(n), 0, Seeded::new(seed));
        (0..steps).for_each(|_| act(&mut cluster, &mut submitted, &mut choose));
        for at in cluster.positions() {
            if !cluster.node(at).up {
                cluster.reboot(at);
            }
        }
        for round in 0.. {
            (1..=submitted).for_each(|number| cluster.submit(0, number));
            cluster.tick(10);
            if cluster.positions().all(|at| cluster.executed(at).len() as u64 == submitted) {
                break;
            }
            assert!(round < 300, "seed {seed}: {submitted} submitted: {:#?}", cluster.summary());
        }
    }
}

#[test]
fn paxos_2_4_after_every_storm_everything_is_executed_by_three() {
    storms(3, 0..100, 2_000);
}

#[test]
fn paxos_2_4_after_every_storm_everything_is_executed_by_four_and_five() {
    storms(4, 100..130, 2_000);
    storms(5, 200..240, 3_000);
}
