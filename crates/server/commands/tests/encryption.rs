//! Real replicas hold values that they cannot read, and the owner gets these values back after losing every gateway.

use super::governance::{Gateway, found, http, json};
use super::history::{decide, flowed, register};
use super::operators::{NAMES, Site};
use std::fs;
use std::path::Path;

/// `shop/key` and `planted by a gateway`, in base64.
const KEY: &str = "c2hvcC9rZXk=";
const VALUE: &str = "cGxhbnRlZCBieSBhIGdhdGV3YXk=";

/// Whether a file, or any file below a folder, has this text.
fn has_text(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_text(&entry.path(), text)),
        // A replica may have removed the file meanwhile.
        Err(_) => fs::read(path).is_ok_and(|bytes| bytes.windows(text.len()).any(|it| it == text.as_bytes())),
    }
}

fn counts(site: &Site, code: i32, folder: &str) -> [u64; 4] {
    let ended = site.command(&format!("keyring check --json --dir {folder}")).output().unwrap();
    assert_eq!(ended.status.code(), Some(code), "{}", String::from_utf8_lossy(&ended.stderr));
    let report: serde_json::Value = serde_json::from_slice(&ended.stdout).unwrap();
    ["current", "earlier", "plain", "unreadable"].map(|name| report[name].as_u64().unwrap())
}

/// Turns encryption on while a gateway runs, and encrypts what is there.
fn adopt(site: &Site) {
    site.run("kv --dir shop --timeout 1m put shop/early seen-by-all");
    let gateway = Gateway::start(site, "shop");
    site.ends_with(64, "keyring add shop/ --dir shop");
    site.ends_with(64, "keyring add shop/ --shares 3 --threshold 1 --out shares --dir shop");
    assert!(!site.path("shop/keyring.toml").exists());
    site.run("keyring add shop/ --shares 3 --threshold 2 --out shares --dir shop");

    let put = http(&gateway.address, "POST /v3/kv/put", &format!(r#"{{"key":"{KEY}","value":"{VALUE}"}}"#));
    assert!(put.contains("revision"), "{put}");
    assert_eq!(site.run("kv --dir shop get shop/key"), "planted by a gateway\n");
    assert!(http(&gateway.address, "POST /v3/kv/range", &format!(r#"{{"key":"{KEY}"}}"#)).contains(VALUE));

    assert_eq!(counts(site, 1, "shop"), [1, 0, 1, 0]);
    assert!(site.ends_with(1, "keyring check --metrics-file check.prom --dir shop").contains("shop/early"));
    assert!(fs::read_to_string(site.path("check.prom")).unwrap().ends_with("check.prom\"} 1\n"));
    assert!(!site.run("keyring rewrite --dir shop").contains("plain"));
    assert_eq!(counts(site, 0, "shop"), [2, 0, 0, 0]);
}

/// A second client gets the keyring, and both go through a rotation.
fn rotate(site: &Site) {
    register(site, "till", "--write shop/");
    site.run("keyring export first.keyring --dir shop");
    site.run("keyring import first.keyring --dir till");
    site.run("kv --dir till put shop/hat planted-red");
    site.ends_with(1, "kv --dir shop cas shop/hat --value planted-green planted-blue");

    site.run("keyring rotate --shares 3 --threshold 2 --out later --dir shop");
    let waiting = site.run("keyring show --json --dir shop");
    site.run("keyring recover later/share-1.toml later/share-2.toml --dir shop");
    assert_eq!(site.run("keyring show --json --dir shop"), waiting, "a trial of the shares has activated them");
    assert!(flowed(&site.ends_with(78, "keyring rewrite --dir shop")).contains("keyring activate"));
    site.run("keyring export second.keyring --dir shop");
    site.run("keyring activate --dir shop");
    site.run("kv --dir shop cas shop/hat --value planted-red planted-blue");
    assert!(site.ends_with(4, "kv --dir till get shop/hat").contains("lacks"));
    site.run("keyring import second.keyring --dir till");
    assert_eq!(site.run("kv --dir till get shop/hat"), "planted-blue\n");
    assert_eq!(counts(site, 0, "shop"), [1, 2, 0, 0]);
    let history = site.run("audit log --key shop/hat --values --dir till");
    assert!(history.contains("planted-red") && history.contains("planted-blue"), "{history}");
}

#[test]
fn values_stay_hidden_from_replicas_and_come_back_from_a_backup_and_shares() {
    let mut site = found("shop/shop.card");
    adopt(&site);
    rotate(&site);

    site.run("client init --name backup --descriptor shop/descriptor.toml --dir backup");
    decide(&site, "client add backup/backup.card --snapshots");
    site.run("snapshot save full --dir backup");
    site.run("snapshot save current --current --dir backup");
    for name in NAMES[..4].iter().chain(&["full"]) {
        assert!(has_text(&site.path(name), "seen-by-all"), "the search does not look into {name}");
        assert!(!has_text(&site.path(name), "planted"), "{name} has a value");
    }
    assert!(!has_text(&site.path("current"), "seen-by-all") && !has_text(&site.path("current"), "planted"));

    fs::remove_file(site.path("till/keyring.toml")).unwrap();
    assert!(site.ends_with(78, "kv --dir till put shop/hat open").contains("keyring recover"));
    site.ends_with(78, "gateway --dir till --listen 127.0.0.1:0");
    site.ends_with(78, "keyring add shop/ --without-shares --dir till");
    // A copy from before the rotation must not become the source of new shares or copies.
    fs::remove_file(site.path("shop/keyring.toml")).unwrap();
    site.ends_with(78, "keyring import first.keyring --dir shop");
    for command in ["split --shares 2 --threshold 2 --out outdated", "export outdated", "show", "activate"] {
        assert!(flowed(&site.ends_with(78, &format!("keyring {command} --dir shop"))).contains("lacks the secret"));
    }
    assert!(!site.path("outdated").exists());

    for name in &NAMES[..4] {
        site.stop(name);
    }
    fs::remove_dir_all(site.path("shop")).unwrap();
    site.run("snapshot restore current --descriptor backup --out first");
    let ports = synod_folders::genesis::DevOptions::on_free_ports(synod_kernel::Protocol::Pbft, 1, 0).unwrap().unwrap();
    let (_, port) = ports.endpoints[0].address.rsplit_once(':').unwrap();
    site.run(&format!("genesis dev --from first --replicas 1 --base-port {port} --dir drill"));
    site.spawn("drill", "start --dir drill/replica-0");

    site.ends_with(78, "keyring recover later/share-1.toml --dir drill/client");
    site.ends_with(78, "keyring recover later/share-1.toml shares/share-2.toml --dir drill/client");
    site.run("keyring recover shares/share-1.toml shares/share-2.toml --dir drill/client");
    site.run("kv --dir drill/client --timeout 1m get shop/early");
    assert_eq!(counts(&site, 1, "drill/client"), [2, 0, 0, 1]);
    let advice = flowed(&site.ends_with(1, "keyring check --dir drill/client"));
    assert!(advice.find("keyring import").unwrap() < advice.find("undo").unwrap(), "{advice}");
    site.run("keyring recover later/share-3.toml later/share-1.toml --dir drill/client");
    assert_eq!(counts(&site, 0, "drill/client"), [1, 2, 0, 0]);
    assert_eq!(json(&site, "kv --dir drill/client --json get shop/hat")["entry"]["value"], "planted-blue");
}

#[test]
fn shares_from_before_a_prefix_are_seen_to_be_outdated() {
    let site = found("shop/shop.card");
    site.run("keyring add shop/old/ --shares 2 --threshold 2 --out shares --dir shop");
    site.run("keyring add shop/new/ --without-shares --dir shop");
    site.run("kv --dir shop --timeout 1m put shop/new/key secret");
    site.run("kv --dir shop put shop/open plain");
    site.run("keyring check --all-keys --dir shop");
    let recover = "keyring recover shares/share-1.toml shares/share-2.toml";
    let outdated = flowed(&site.ends_with(1, &format!("{recover} --dir shop")));
    assert!(outdated.contains("lack generation 1 of `shop/new/`"), "{outdated}");

    register(&site, "till", "--write shop/");
    assert!(site.run(&format!("{recover} --dir till")).contains("--all-keys"));
    assert!(site.run("keyring check --dir till").contains("below `shop/old/`"));
    assert!(site.ends_with(1, "keyring check --all-keys --dir till").contains("shop/new/key"));
}

#[test]
fn a_wrong_folder_a_wrong_path_and_a_lost_keyring_get_advice_that_fits() {
    let site = found("shop/shop.card");
    assert!(site.run("keyring add shop/ --without-shares --dir alice").contains("NO GATEWAY"));
    assert!(!site.run("keyring add shop/ --shares 2 --threshold 2 --out shares --dir shop").contains("NO GATEWAY"));
    for path in ["shares", "mistyped"] {
        assert!(site.ends_with(78, &format!("keyring recover {path} --dir shop")).contains("share-1.toml"));
    }

    site.run("kv --dir shop --timeout 1m put shop/key secret");
    let gateway = Gateway::start(&site, "shop");
    fs::remove_file(site.path("shop/keyring.toml")).unwrap();
    for _ in 0..2 {
        http(&gateway.address, "POST /v3/kv/put", &format!(r#"{{"key":"{KEY}","value":"{VALUE}"}}"#));
    }
    assert_eq!(fs::read_to_string(site.path("gateway.log")).unwrap().matches("keyring.toml is missing").count(), 1);
    let advice = flowed(&site.ends_with(78, "keyring show --dir shop"));
    assert!(advice.contains("keyring recover") && !advice.contains("keyring add"), "{advice}");
}
