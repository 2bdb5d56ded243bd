//! This version decrypts the values of a released version, with its keyring, with a copy of that, and with its shares.

use crate::gateway::Gateway;
use crate::released::{Released, opens_whole};
use crate::released_2_0::RELEASE;
use crate::support::text;
use serde_json::json;
use std::fs;
use std::path::Path;

const VERIFY_CURRENT: &str =
    "snapshot verify current.snapshot --current --descriptor first-descriptor.toml --allow development --json";

/// The release has encrypted one of these values with each generation of the keyring.
fn reads_both_generations(cluster: &Released, client: &str) {
    for (key, value) in [("secret/first", "of the first generation"), ("secret/3", "value 17 ")] {
        assert_eq!(cluster.kv(client, &["get", "--raw", key]).expect(0, &[]).output, value);
    }
}

/// At level 3, a range at an earlier revision finds a deleted key through the list of the latest deletions.
fn finds_the_deleted_key(cluster: &Released) {
    let gateway = Gateway::start(text(&cluster.dir.join("client")));
    let count_at = |revision: u64| {
        // These are the keys that begin with `secret/`.
        let range = json!({ "key": "c2VjcmV0Lw==", "range_end": "c2VjcmV0MA==", "revision": revision });
        gateway.call("/v3/kv/range", &range)["kvs"].as_array().unwrap().len()
    };
    let deletion = cluster.read("expected.json")["revision"].as_u64().unwrap();
    assert_eq!((count_at(deletion - 1), count_at(deletion)), (7, 6));
}

/// The release has noted in `client.key` that the folder needs a keyring, and which secrets that must have.
fn refuses_to_write_without_its_secrets(cluster: &Released) {
    let keyring = cluster.dir.join("client/keyring.toml");
    let other = Path::new(env!("CARGO_MANIFEST_DIR")).join("../server/keyring/tests/format-1/keyring.toml");
    fs::write(&keyring, fs::read(other).unwrap()).unwrap();
    cluster.kv("client", &["put", "secret/foreign", "yes"]).expect(78, &["has encrypted before"]);
    fs::remove_file(keyring).unwrap();
    cluster.kv("client", &["put", "secret/plain", "yes"]).expect(78, &["keyring.toml"]);
}

/// One command puts the prefix under the rule of the store. Folders with the old keyring go on until a rotation.
fn is_adopted(cluster: &Released) {
    assert!(cluster.run("keyring show --dir client-2").expect(0, &[]).output.contains("--adopt"));
    cluster.run("keyring add secret/ --without-shares --dir client").expect(78, &["--adopt"]);
    cluster.run("keyring add --adopt --shares 2 --threshold 2 --out new-shares --dir client").expect(0, &[]);
    cluster.kv("client-2", &["put", "secret/adopted", "yes"]).expect(0, &[]);

    cluster.run("keyring rotate --dir client").expect(0, &[]);
    cluster.kv("client-2", &["put", "secret/retired", "yes"]).expect(78, &["admit"]);
    let [owner, reader] = ["client", "client-2"].map(|dir| {
        let shown = cluster.run(&format!("keyring show --fingerprint --dir {dir}")).expect(0, &[]);
        shown.output.trim().to_owned()
    });
    cluster.run(&format!("keyring admit {reader} --prefix secret/ --dir client")).expect(0, &[]);
    cluster.run(&format!("keyring trust {owner} --dir client-2")).expect(0, &[]);
    cluster.kv("client-2", &["put", "secret/rotated", "yes"]).expect(0, &[]);
    reads_both_generations(cluster, "client-2");
    let old_shares = "shares/share-1.toml shares/share-2.toml";
    cluster.run(&format!("keyring check --shares {old_shares} --dir client")).expect(1, &["outdated"]);
    cluster.run("keyring check --shares new-shares/share-1.toml new-shares/share-2.toml --dir client").expect(0, &[]);
}

fn encrypted_goes_on(commit: &str) {
    let cluster = opens_whole(&format!("{commit}/etcd-encrypted"));
    reads_both_generations(&cluster, "client");
    finds_the_deleted_key(&cluster);

    // The second client has no keyring yet, so this shows that the stored values are not plain.
    let stored = cluster.kv("client-2", &["--json", "get", "secret/first"]).expect(0, &[]).output;
    assert!(!stored.contains("of the first generation"), "{stored}");
    cluster.run("keyring recover shares/share-1.toml shares/share-3.toml --dir client-2").expect(0, &[]);
    reads_both_generations(&cluster, "client-2");

    refuses_to_write_without_its_secrets(&cluster);
    cluster.run("keyring recover copy.keyring --dir client").expect(0, &[]);
    reads_both_generations(&cluster, "client");
    is_adopted(&cluster);

    cluster.reports(VERIFY_CURRENT, "current.snapshot.json");
    cluster.run("snapshot restore current.snapshot --descriptor first-descriptor.toml --out new.state").expect(0, &[]);
}

#[test]
fn encrypted_store_of_3dedb038() {
    encrypted_goes_on("3dedb038");
}

/// The store has the declaration, so the reader needs only its folder, and the shares give a new owner all secrets.
#[test]
fn encrypted_store_of_2_0() {
    let cluster = opens_whole(&format!("{RELEASE}/etcd-encrypted"));
    for reader in ["client", "client-3"] {
        reads_both_generations(&cluster, reader);
    }
    finds_the_deleted_key(&cluster);
    assert_ne!(cluster.kv("client-2", &["put", "secret/plain", "yes"]).code, 0);
    let shares = "shares/share-1.toml shares/share-3.toml";
    cluster.run(&format!("keyring recover {shares} --without-readers --dir client-2")).expect(0, &[]);
    reads_both_generations(&cluster, "client-2");
    cluster.reports(VERIFY_CURRENT, "current.snapshot.json");
    cluster.run("snapshot restore current.snapshot --descriptor first-descriptor.toml --out new.state").expect(0, &[]);
}
