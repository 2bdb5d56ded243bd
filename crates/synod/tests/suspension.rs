//! The large requests of a suspended client reach no log, and the client learns why.

use crate::gateway::{Gateway, wait_until};
use crate::support::{Cluster, synod, text};
use serde_json::json;
use std::fs;

/// Whether the log of any replica has this text.
fn is_logged(cluster: &Cluster, wanted: &str) -> bool {
    let files = (0..4).flat_map(|id| fs::read_dir(cluster.path(&format!("replica-{id}/data"))).unwrap());
    let mut logs = files.flatten().filter(|file| file.file_name().to_string_lossy().starts_with("log-"));
    logs.any(|log| String::from_utf8_lossy(&fs::read(log.path()).unwrap_or_default()).contains(wanted))
}

#[test]
fn a_suspended_client_is_refused_without_its_values_being_ordered_until_it_is_resumed() {
    let cluster = Cluster::new();
    let _running = cluster.run();
    let run = |folder: &str, words: &[&str]| synod(&[words, &["--dir", text(&cluster.path(folder))]].concat());
    run("client", &["kv", "put", "key", "small"]).expect(0, &[]);
    let gateway = Gateway::start(text(&cluster.path("client")));
    // `ZmF0` is `fat` in Base64.
    let large_put = || gateway.call("/v3/kv/put", &json!({ "key": "YQ==", "value": "ZmF0".repeat(10_000) }));

    run("alice", &["client", "suspend", "client"]).expect(0, &[]);
    // The command has waited for only f+1 replicas.
    let value = "x".repeat(10_000);
    wait_until(|| run("client", &["kv", "put", "key", &value]).errors.contains("this client is suspended by"));
    run("client", &["kv", "put", "key", "small"]).expect(1, &["is suspended"]);
    assert_eq!(large_put()["message"], "etcdserver: permission denied");
    assert!(!is_logged(&cluster, "fatfatfat"));

    for operator in ["alice", "bob"] {
        run(operator, &["client", "resume", "client"]).expect(0, &[]);
    }
    wait_until(|| large_put()["header"].is_object());
    assert!(is_logged(&cluster, "fatfatfat"));
}
