//! A cluster is backed up and lost, and its clients go on with the one that is restored.

use crate::gateway::{Gateway, wait_until};
use crate::support::{Cluster, Ended, synod, text};
use serde_json::{Value, json};
use std::fs;
use synod_kernel::Protocol;

/// Checkpoints are close together, so that a backup needs few requests.
const QUICK: [&str; 2] = ["--checkpoint-interval", "8"];
/// In base64: the keys `k`, `leased` and `z`, and the value `v`.
const K: &str = "aw==";
const LEASED: &str = "bGVhc2Vk";
const Z: &str = "eg==";
const V: &str = "dg==";

/// Runs a command line in which `@` stands for the folder of a cluster.
fn run(cluster: &Cluster, line: &str) -> Ended {
    let words: Vec<String> = line.split(' ').map(|word| word.replace('@', text(&cluster.path("")))).collect();
    synod(&words.iter().map(String::as_str).collect::<Vec<_>>())
}

/// Restores the cluster's file `backup`, and gives the old client the new descriptor.
fn restore(old: &Cluster) -> Cluster {
    run(old, "snapshot restore @backup --descriptor @client --out @first").expect(0, &[]);
    let new = Cluster::with(4, &["--from", text(&old.path("first"))]);
    fs::copy(new.path("client/descriptor.toml"), old.path("client/descriptor.toml")).unwrap();
    // The others fetch it.
    ["replica-1", "replica-2"].iter().for_each(|name| fs::remove_file(new.path(name).join("first.state")).unwrap());
    new
}

fn number(text: &Value) -> u64 {
    text.as_str().unwrap().parse().unwrap()
}

#[test]
fn after_a_restore_watchers_list_again_and_leases_still_end() {
    let old = Cluster::with(4, &QUICK);
    let (replicas, gateway) = (old.run(), Gateway::start(text(&old.path("client"))));
    run(&old, "kv --dir @client put k old --timeout 1m").expect(0, &[]);
    gateway.call("/v3/kv/put", &json!({ "key": K, "value": V }));
    gateway.call("/v3/lease/grant", &json!({ "ID": 7, "TTL": 600 }));
    gateway.call("/v3/kv/put", &json!({ "key": LEASED, "value": V, "lease": 7 }));
    gateway.call("/v3/auth/user/add", &json!({ "name": "erin", "options": { "no_password": true } }));
    let before_z = json!({ "key": "AA==", "range_end": Z });
    let saved = gateway.call("/v3/kv/range", &before_z);
    gateway.call("/v3/lease/grant", &json!({ "ID": 8, "TTL": 4 }));
    gateway.call("/v3/kv/put", &json!({ "key": Z, "value": V, "lease": 8 }));
    run(&old, "snapshot save @backup --dir @client").expect(0, &[]);
    let last = number(&gateway.call("/v3/kv/put", &json!({ "key": K, "value": K }))["header"]["revision"]);
    drop((replicas, gateway));

    let new = restore(&old);
    let (_replicas, gateway) = (new.run(), Gateway::start(text(&old.path("client"))));
    run(&old, "kv --dir @client get k --timeout 1m").expect(0, &[]);
    let restored = gateway.call("/v3/kv/range", &before_z);
    assert_eq!(restored["kvs"], saved["kvs"]);
    assert!(number(&restored["header"]["revision"]) > last + 1_000_000_000);
    assert_eq!(gateway.call("/v3/auth/user/list", &json!({}))["users"], json!(["erin"]));
    let watch = json!({ "create_request": { "key": K, "start_revision": last + 1 } });
    assert!(gateway.stream("/v3/watch", &watch).take(2).any(|line| line.contains("compact_revision")));
    wait_until(|| run(&old, "kv --dir @client get z").code == 1);
    gateway.call("/v3/lease/revoke", &json!({ "ID": 7 }));
    run(&old, "kv --dir @client get leased").expect(1, &[]);
}

#[test]
fn backups_are_compared_and_checked_and_a_restored_key_value_store_goes_on() {
    let old = Cluster::plain(Protocol::Pbft);
    let replicas = old.run();
    run(&old, "kv --dir @client put color blue --timeout 1m").expect(0, &[]);
    run(&old, "snapshot save @earlier --dir @client").expect(0, &[]);
    run(&old, "kv --dir @client put color \u{1b}[31mred").expect(0, &[]);
    run(&old, "snapshot save @backup --dir @client").expect(0, &[]);
    run(&old, "state diff @replica-0 @backup").expect(78, &["this replica runs"]);
    drop(replicas);
    let diff = run(&old, "state diff @earlier @backup").expect(1, &[]).output;
    assert!(["key `color`", "`blue`", "`\\u{1b}[31mred`"].iter().all(|part| diff.contains(part)), "{diff}");
    let verify = "snapshot verify @backup --descriptor @client --allow development --json";
    let report = run(&old, verify).expect(0, &[]).json();
    assert_eq!((&report["keys"], &report["revision"]), (&json!(1), &json!(3)));
    let diff = run(&old, &format!("state diff @replica-{} @backup", report["signers"][0])).expect(0, &[]).output;
    assert!(diff.contains("only a checkpoint was compared"), "{diff}");

    let new = restore(&old);
    run(&old, "snapshot restore @backup --descriptor @operator --check @first").expect(0, &[]);
    let report =
        run(&old, "snapshot restore @backup --descriptor @operator --check @first --json").expect(0, &[]).json();
    assert_eq!((&report["outcome"], report["digest"].as_str().map(str::len)), (&json!("done"), Some(64)));
    run(&old, "snapshot restore @backup --descriptor @operator --out - --json").expect(64, &["give --out a file"]);
    run(&old, "status --dir @operator").expect(78, &["this is the operator's folder"]);
    run(&old, "snapshot restore @earlier --descriptor @operator --check @first").expect(1, &["do not sign"]);
    run(&old, "snapshot verify @backup --descriptor @client").expect(4, &["it is of cluster"]);
    run(&old, "snapshot verify @first --descriptor @client").expect(4, &["first state"]);
    run(&old, "genesis dev --from @backup --dir @third").expect(78, &["snapshot restore"]);
    let _replicas = new.run();
    run(&old, "kv --dir @client cas color green --mod-revision 3 --timeout 1m").expect(0, &[]);
    assert!(run(&new, "client list --dir @alice").expect(0, &[]).output.contains("dev.old"));
    run(&old, "client revoke client --dir @client").expect(1, &["administrator"]);
}
