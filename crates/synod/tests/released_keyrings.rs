//! This version decrypts the values of a released version, with its keyring, with a copy of that, and with its shares.

use crate::released::{Released, opens_whole};
use std::fs;

/// The release has encrypted one of these values with each generation of the keyring.
fn reads_both_generations(cluster: &Released, client: &str) {
    for (key, value) in [("secret/first", "of the first generation"), ("secret/3", "value 17 ")] {
        assert_eq!(cluster.kv(client, &["get", "--raw", key]).expect(0, &[]).output, value);
    }
}

fn encrypted_goes_on(commit: &str) {
    let cluster = opens_whole(&format!("{commit}/etcd-encrypted"));
    reads_both_generations(&cluster, "client");

    // The second client has no keyring yet, so this shows that the stored values are not plain.
    let stored = cluster.kv("client-2", &["--json", "get", "secret/first"]).expect(0, &[]).output;
    assert!(!stored.contains("of the first generation"), "{stored}");
    cluster.run("keyring recover shares/share-1.toml shares/share-3.toml --dir client-2").expect(0, &[]);
    reads_both_generations(&cluster, "client-2");

    // The release has noted in `client.key` that this folder needs a keyring.
    fs::remove_file(cluster.dir.join("client/keyring.toml")).unwrap();
    cluster.kv("client", &["put", "secret/plain", "yes"]).expect(78, &["keyring.toml"]);
    cluster.run("keyring import copy.keyring --dir client").expect(0, &[]);
    reads_both_generations(&cluster, "client");

    cluster.verifies("snapshot", "current.snapshot");
    cluster.run("snapshot restore current.snapshot --descriptor first-descriptor.toml --out new.state").expect(0, &[]);
}

#[test]
fn encrypted_store_of_3dedb038() {
    encrypted_goes_on("3dedb038");
}
