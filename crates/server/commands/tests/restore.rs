//! A cluster that was made by the manual has backups, and comes back from one after it has lost all its disks.

use super::governance::{Gateway, found, http};
use super::operators::{NAMES, Site, make_cards};
use serde_json::Value;
use std::fs;
use std::time::{Duration, Instant};
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;

const CARDS: &str = "alice/alice.card bob/bob.card carol/carol.card dave/dave.card";
const SIGNATURES: &str = "alice.signature bob.signature carol.signature dave.signature";
const NO_BACKUPS: &str = "No client may save a backup";

fn report(site: &Site, line: &str) -> Value {
    serde_json::from_slice(&site.command(line).arg("--json").output().unwrap().stdout).unwrap()
}

/// Registers a client for backups, and saves one.
fn back_up(site: &Site) {
    let deadline = Instant::now() + Duration::from_secs(60);
    while !site.run("status --dir alice --timeout 20s").contains(NO_BACKUPS) {
        assert!(Instant::now() < deadline, "the status does not miss the backups");
    }
    let last_success = || fs::read_to_string(site.path("backup.prom")).unwrap();
    site.ends_with(78, "snapshot save nightly --dir shop --metrics-file backup.prom");
    assert!(last_success().ends_with("} 0\n"));

    site.run("client init --name backup --descriptor alice/client/descriptor.toml --dir backup");
    site.run("client add backup/backup.card --snapshots --dir alice");
    site.run("client add backup/backup.card --snapshots --dir bob");
    assert!(!site.run("status --dir alice --timeout 20s").contains(NO_BACKUPS));
    site.run("client suspend backup --dir carol");
    while !site.run("status --dir alice --timeout 20s").contains(NO_BACKUPS) {
        assert!(Instant::now() < deadline, "the status counts a suspended client");
    }
    site.run("client resume backup --dir alice");
    site.run("client resume backup --dir carol");
    site.run("snapshot save nightly --dir backup --metrics-file backup.prom");
    assert!(!last_success().ends_with("} 0\n"));
    site.ends_with(78, "snapshot save other --dir backup --metrics-file backup/descriptor.toml");
}

#[test]
fn a_restore_takes_three_commands_of_each_operator_and_one_of_each_client() {
    let mut site = found("shop/shop.card");
    site.run("kv --dir shop --timeout 1m put shop/hat red");
    back_up(&site);
    let gateway = Gateway::start(&site, "shop");
    fs::copy(site.path("alice/client/descriptor.toml"), site.path("old")).unwrap();
    for name in &NAMES[..4] {
        site.stop(name);
        fs::remove_file(site.path(&format!("{name}.signature"))).unwrap();
    }
    for name in NAMES {
        fs::remove_dir_all(site.path(name)).unwrap();
    }
    assert!(site.ends_with(3, "kv --dir shop --timeout 1s get shop/hat").contains("--restored"));
    assert!(site.ends_with(3, "snapshot save later --dir backup --timeout 1s").contains("--restored"));

    make_cards(&site);
    site.run("snapshot restore nightly --descriptor old --out first");
    site.run("client init --name shop --write shop/ --dir namesake");
    let draft = format!("genesis draft {CARDS} --from first --out new");
    assert!(site.ends_with(78, &format!("{draft} namesake/shop.card")).contains("two clients"));
    let digest = report(&site, &draft)["digest"].as_str().unwrap().to_owned();
    let sign = "genesis sign new --restore nightly --descriptor old";
    site.ends_with(1, &format!("{sign} --remove-client shop --dir alice"));
    for name in &NAMES[..4] {
        let review = site.agree(&format!("{sign} --dir {name}"));
        assert!(!review.contains(NO_BACKUPS) && !review.contains("First clients"), "{review}");
    }
    for name in &NAMES[..4] {
        site.spawn(name, &format!("join new {SIGNATURES} --dir {name} --start"));
    }

    let join = format!("join new {SIGNATURES} --dir shop");
    site.ends_with(78, &format!("{join} --name {digest}"));
    site.ends_with(78, &format!("{join} --restored --name {}", "0".repeat(64)));
    site.run(&format!("{join} --restored --name {digest}"));
    assert_eq!(site.run("kv --dir shop --timeout 1m get shop/hat"), "red\n");
    let deadline = Instant::now() + Duration::from_secs(60);
    while !fs::read_to_string(site.path("gateway.log")).unwrap().contains("starts anew") {
        assert!(Instant::now() < deadline, "the gateway at {} stays with the old cluster", gateway.address);
        site.run("kv --dir shop get shop/hat");
    }
}

#[test]
fn one_owner_makes_a_cluster_whose_replicas_make_their_own_keys_and_sees_what_a_grant_takes_away() {
    let mut site = Site::new();
    site.run("init --name owner --operator-only --dir owner");
    site.run("client init --name shop --write shop/ --dir shop");
    let ports = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
    let mut cards = String::new();
    for (name, at) in NAMES.iter().zip(ports.endpoints) {
        site.run(&format!(
            "init --name owner --address {} --admin {} --replica-only --dir {name}",
            at.address, at.admin
        ));
        cards += &format!(" {name}/owner-replica.card");
    }
    site.agree(&format!("endorse {cards} --dir owner"));
    let review = site.run(&format!("genesis draft owner/owner.card shop/shop.card {cards} --out draft"));
    assert!(review.contains(NO_BACKUPS) && !review.contains("checkpoint interval"), "{review}");
    assert!(site.agree("genesis sign draft --dir owner --full").contains("checkpoint interval"));
    for name in &NAMES[..4] {
        site.spawn(name, &format!("join draft owner.signature --dir {name} --start"));
    }
    site.run("join draft owner.signature --dir owner");
    site.run("join draft owner.signature --dir shop");
    site.run("kv --dir shop --timeout 1m put shop/hat red");

    assert!(!site.run("client grant shop --add --read prices/ --dir owner").contains("LOSES"));
    site.run("kv --dir shop put shop/hat green");
    assert!(site.run("client grant shop --replace --snapshots --dir owner").contains("LOSES"));
    let gateway = Gateway::start(&site, "shop");
    let deadline = Instant::now() + Duration::from_secs(60);
    while !http(&gateway.address, "GET /metrics", "").contains("synod_gateway_may_write 0") {
        assert!(Instant::now() < deadline, "the metrics do not say that the gateway may not write");
    }
}
