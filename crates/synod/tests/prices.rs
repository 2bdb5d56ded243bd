//! `synod lab prices` with real clusters: the report is complete, and nothing is left behind.

use crate::support::{command, synod};
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::process::{Command, Stdio};
use std::thread;

#[test]
fn every_protocol_has_its_price() {
    let folder = tempfile::tempdir().unwrap();
    let arguments = ["lab", "prices", "--rounds", "1", "--duration", "1", "--warmup", "0", "--json"];
    let mut prices = command(&[&arguments[..], &["--clients", "1", "--outstanding", "1"]].concat());
    let ended: crate::support::Ended = prices.env("TMPDIR", folder.path()).output().unwrap().into();
    let list = ended.expect(0, &["round 1 of 1: one server, n = 1", "round 1 of 1: pbft, n = 4"]).json();
    let services = list["services"].as_array().unwrap();
    let described = services.iter().map(|service| format!("{} {}", service["protocol"], service["replicas"]));
    let expected = ["\"paxos\" 1", "\"paxos\" 3", "\"byzantine-paxos\" 4", "\"pbft\" 4"];
    assert!(described.eq(expected), "{list:#}");
    let price = |position: usize, key: &str| {
        let price = services[position]["medians"][key].as_f64();
        price.unwrap_or_else(|| panic!("no {key} of {position} in {list:#}"))
    };
    for position in 0..4 {
        for key in ["ops_per_second", "p50_us", "cpu_us_per_op", "messages_per_op", "fsyncs_per_op"] {
            assert!(price(position, key) > 0.0, "{key} of {position} in {list:#}");
        }
    }
    assert!(price(0, "messages_per_op_replicas") == 0.0, "one server speaks to no other: {list:#}");
    // Each request has one operation and each batch one request: the client signs the request, and at most three
    // replicas sign the answer.
    assert!(price(1, "signatures_made_per_op") < 5.0, "{list:#}");
    for position in [2, 3] {
        // At least a strong quorum of replicas signs an answer and two votes.
        assert!(price(position, "signatures_made_per_op") > 9.0, "{list:#}");
    }
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "the clusters are gone");
}

#[test]
fn whoever_interrupts_it_ends_its_replicas() {
    let folder = tempfile::tempdir().unwrap();
    let mut prices = command(&["lab", "prices", "--warmup", "3600"]);
    prices.env("TMPDIR", folder.path()).stdout(Stdio::null()).stderr(Stdio::piped());
    let mut prices = prices.spawn().unwrap();
    let mut lines = BufReader::new(prices.stderr.take().unwrap()).lines().map_while(Result::ok);
    assert!(lines.any(|line| line.contains("warming up")), "it ended with {:?}", prices.wait());
    let place = folder.path().read_dir().unwrap().next().unwrap().unwrap().path();
    let lock = File::open(place.join("cluster/replica-0/data/log.lock")).unwrap();
    assert!(lock.try_lock().is_err(), "the replica runs");
    assert!(Command::new("kill").args(["-TERM", &prices.id().to_string()]).status().unwrap().success());
    let rest = thread::spawn(move || lines.collect::<Vec<_>>());
    assert_eq!(prices.wait().unwrap().code(), Some(2));
    assert!(rest.join().unwrap().iter().any(|line| line.contains("SIGTERM: ended before everything was measured")));
    lock.try_lock().expect("the replica is gone");
    assert_eq!(folder.path().read_dir().unwrap().count(), 0, "and so is its folder");
}

#[test]
fn what_makes_no_sense_is_refused() {
    synod(&["lab", "prices", "--faults", "0"]).expect(64, &["0 is not in 1..=33"]);
    synod(&["lab", "prices", "--rounds", "0"]).expect(64, &["0 is not in 1..=1000"]);
    synod(&["lab", "prices", "--clients", "64"]).expect(64, &["64 is not in 1..=63"]);
    synod(&["lab", "prices", "--duration", "0"]).expect(64, &["between 1 and 3600 seconds are possible"]);
}
