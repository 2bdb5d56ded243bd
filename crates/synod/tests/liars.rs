//! What operators see of a real replica that lies.

use crate::gateway::{Gateway, wait_until};
use crate::support::{Cluster, Running, synod, text};
use serde_json::{Value, json};
use std::fs::File;
use std::time::{Duration, SystemTime};

/// Starts four replicas, of which one gives wrong answers.
fn run_with_liar(cluster: &Cluster, liar: u16) -> [Running; 4] {
    [0, 1, 2, 3].map(|id| {
        let options: &[&str] = if id == liar { &["--attack", "lying-replies"] } else { &[] };
        Running::start_with(&cluster.path(&format!("replica-{id}")), "runs", options)
    })
}

/// The first report of `status --json` that fits.
#[track_caller]
fn status_when(cluster: &Cluster, options: &[&str], fits: impl Fn(&Value) -> bool) -> Value {
    let client = cluster.path("client");
    let mut status = Value::Null;
    wait_until(|| {
        let ended = synod(&[&["status", "--json", "--dir", text(&client)], options].concat());
        status = serde_json::from_str(&ended.output).unwrap_or_default();
        fits(&status)
    });
    status
}

fn liars_in(status: &Value) -> Vec<usize> {
    (0..4).filter(|id| status["replicas"][*id]["wrong_answers"].as_u64() > Some(0)).collect()
}

fn wrong_answers_at(gateway: &Gateway, replica: usize) -> u64 {
    let operator = ["alice", "bob", "carol", "dave"][replica];
    let series = format!("synod_gateway_wrong_answers_total{{operator=\"{operator}\",replica=\"{replica}\"}} ");
    gateway.metrics().lines().find_map(|line| line.strip_prefix(&series)?.parse().ok()).unwrap()
}

#[test]
fn a_gateway_that_starts_again_still_names_a_liar_that_has_fallen_silent() {
    let cluster = Cluster::new();
    let [_first, _second, _third, liar] = run_with_liar(&cluster, 3);
    let gateway = Gateway::start(text(&cluster.path("client")));
    wait_until(|| {
        gateway.call("/v3/kv/put", &json!({ "key": "YQ==", "value": "Yg==" }));
        wrong_answers_at(&gateway, 3) >= 2
    });
    drop((gateway, liar));
    let gateway = Gateway::start(text(&cluster.path("client")));
    assert_eq!([0, 1, 2, 3].map(|replica| wrong_answers_at(&gateway, replica)), [0, 0, 0, 1]);
}

#[test]
fn a_gateway_and_the_status_name_the_replica_that_is_outvoted() {
    let cluster = Cluster::with(4, &["--edition", "2027"]);
    let _running = run_with_liar(&cluster, 3);
    let gateway = Gateway::start(text(&cluster.path("client")));
    let counted = |replica| wrong_answers_at(&gateway, replica);
    wait_until(|| {
        gateway.call("/v3/kv/put", &json!({ "key": "YQ==", "value": "Yg==" }));
        counted(3) >= 10
    });
    assert_eq!([0, 1, 2].map(counted), [0; 3]);

    let status = status_when(&cluster, &[], |status| status["taking_part"] == 4 && !liars_in(status).is_empty());
    assert_eq!(liars_in(&status), [3]);
    assert_eq!(status["tolerates"], 0);
    assert_eq!(status["writes"], "ordered");
    let alice = cluster.path("alice");
    wait_until(|| {
        let ended = synod(&["status", "--dir", text(&alice)]);
        ended.output.contains("WRONG ANSWERS: replica 3 ") && ended.code == 1
    });
    wait_until(|| synod(&["status", "--dir", text(&alice), "--may-stop", "0"]).output.starts_with("no: only 2 "));
}

#[test]
fn an_ordered_read_finds_the_liar_where_every_read_is_ordered() {
    let cluster = Cluster::with(4, &["--protocol", "byzantine-paxos"]);
    let _running = run_with_liar(&cluster, 2);
    let status = status_when(&cluster, &["--ordered-read"], |status| !liars_in(status).is_empty());
    assert_eq!(liars_in(&status), [2]);
}

#[test]
fn the_status_says_when_requests_wait_and_none_is_executed() {
    let cluster = Cluster::new();
    let [primary, _second, _third, fourth] = cluster.run();
    let client = cluster.path("client");
    synod(&["kv", "--dir", text(&client), "put", "key", "value"]).expect(0, &[]);
    assert_eq!(status_when(&cluster, &[], |status| status["taking_part"] == 4)["stalled"], false);

    // The clocks of the two backups go on sending requests, which nobody can order.
    drop((primary, fourth));
    status_when(&cluster, &[], |status| status["stalled"] == true);
}

#[test]
fn the_age_of_the_epoch_outlasts_restarts_and_is_not_one_replicas_word() {
    const DAY: u64 = 24 * 60 * 60;
    let cluster = Cluster::new();
    drop(cluster.run());
    for (id, days) in [3, 3, 3, 900].into_iter().enumerate() {
        let marker = File::open(cluster.path(&format!("replica-{id}/voted"))).unwrap();
        marker.set_modified(SystemTime::now() - Duration::from_secs(days * DAY)).unwrap();
    }
    let _running = cluster.run();
    let status = status_when(&cluster, &[], |status| status["epoch_age_seconds"].is_u64());
    assert_eq!(status["epoch_age_seconds"].as_u64().unwrap() / DAY, 3);
}
