//! A cluster of real processes with a retention: its authors, an undo, an erasure, and a witness.

use super::earlier::found_without_edition;
use super::governance::{found, json, propose_replacement};
use super::operators::{NAMES, Site};
use serde_json::{Value, json};
use std::fs;
use std::process::Command;
use std::time::{Duration, Instant};
use synod_client::snapshot::{self, Header, Reader};
use synod_folders::{ClientFolder, read_key};
use synod_kernel::Seq;
use synod_kernel::ed25519::SecretKey;
use synod_state::map::MerkleMap;

/// What a command has printed, as one line.
pub(crate) fn flowed(text: &str) -> String {
    text.split_whitespace().collect::<Vec<_>>().join(" ")
}

/// Has two operators run a command, and returns what the second one was told.
pub(crate) fn decide(site: &Site, line: &str) -> String {
    site.run(&format!("{line} --dir alice"));
    flowed(&site.run(&format!("{line} --dir bob")))
}

pub(crate) fn register(site: &Site, name: &str, rights: &str) {
    site.run(&format!("client init --name {name} --descriptor shop/descriptor.toml --dir {name}"));
    decide(site, &format!("client add {name}/{name}.card {rights}"));
}

/// Some fields of the changes that `audit log` lists.
fn changes(site: &Site, options: &str, fields: &[&str]) -> Value {
    let log = json(site, &format!("audit log {options} --json --dir carol"));
    let row = |change: &Value| fields.iter().map(|field| change[field].clone()).collect::<Value>();
    log["changes"].as_array().unwrap().iter().map(row).collect()
}

#[test]
fn the_writes_of_a_stolen_key_are_attributed_and_undone_and_a_leaked_value_is_erased() {
    let site = found_without_edition("etcd/level-2", "shop/shop.card --retention 1day --history-budget 8GiB");
    for line in ["put shop/hat red --timeout 1m", "put shop/cap blue", "put shop/tie green"] {
        site.run(&format!("kv --dir shop {line}"));
    }
    register(&site, "till", "--write shop/ --live-budget 1MiB --history-budget 1MiB");
    for line in ["del shop/hat", "put shop/cap stolen", "put shop/tie stolen", "put shop/\x1b[2J stolen"] {
        site.run(&format!("kv --dir till {line}"));
    }
    site.run("kv --dir shop put shop/tie yellow");
    let of_hat = json!([[5, "till", "delete"], [2, "shop", "put"]]);
    assert_eq!(changes(&site, "--key shop/hat", &["revision", "client", "kind"]), of_hat);
    assert_eq!(changes(&site, "--client till --from 6 --until 7", &["key"]), json!([["shop/tie"], ["shop/cap"]]));
    let table = site.run("audit log --dir dave");
    assert!(
        table.contains(r"put `shop/\u{1b}[2J`") && table.contains("the last that it needed: register till"),
        "{table}"
    );
    assert!(site.ends_with(1, "audit log --key shop/hat --values --dir dave").contains("lacks the right"));
    assert!(site.ends_with(1, "audit log --dir till").contains("for operators"));
    site.run("proof make shop/cap --author --dir shop --out cap.proof");
    let proved = json(&site, "proof verify cap.proof --descriptor shop/descriptor.toml --json");
    assert_eq!(proved["claim"]["author"]["client"], "till");

    fs::write(site.path("large"), "x".repeat(400_000)).unwrap();
    let flood = || site.command("kv --dir till put shop/large --file large").output();
    assert!((0..10).any(|_| !flood().unwrap().status.success()), "the budget has no end");
    assert!(site.run("audit status --dir alice").contains("FULL"));
    site.run("kv --dir shop put shop/sock grey");

    site.run("client suspend till --dir alice");
    let preview = json(&site, "undo --to 4 --client till --dry-run --json --dir alice");
    assert_eq!((&preview["restored"], &preview["conflicts"]), (&json!(["shop/cap", "shop/hat"]), &json!(["shop/tie"])));
    assert!(site.run("undo --to 4 --client till --dir alice").contains("1 of 2 votes"));
    site.ends_with(1, "kv --dir shop get shop/hat");
    assert!(flowed(&site.agree("vote 2 --dir bob")).contains("keys that get an earlier value back: 2"));
    let entries = json(&site, "kv --dir shop --json range shop/ shop0");
    let values: Vec<_> = entries["entries"].as_array().unwrap().iter().map(|entry| &entry["value"]).collect();
    assert_eq!(values, ["blue", "red", "grey", "yellow"]);
    assert_eq!(changes(&site, "--key shop/hat --limit 1", &["by_vote"]), json!([[true]]));
    assert!(flowed(&site.ends_with(1, "undo --to 99 --dir alice")).contains("has only reached revision"));

    for (line, why) in [("shop/tie --revision 9", "still has that value"), ("shop/hat --revision 5", "got no value")] {
        assert!(flowed(&site.ends_with(1, &format!("erase {line} --dir alice"))).contains(why));
    }
    assert!(decide(&site, "erase shop/tie --revision 4").contains("The value is erased"));
    let history = json(&site, "audit log --key shop/tie --values --until 7 --json --dir shop");
    assert_eq!((&history["changes"][0]["value"], &history["changes"][1]["erased"]), (&json!("stolen"), &json!(true)));
    assert!(flowed(&site.ends_with(1, "audit witness seen --dir shop")).contains("nothing was checked"));
    site.ends_with(78, "audit witness cap.proof --seals-only --dir shop");
    register(&site, "reader", "--read=");
    assert!(flowed(&site.run("audit witness seen --dir reader")).contains(" match their digests"));
}

/// Writes the snapshot `forged`: the state of another snapshot with some change, which its signers date later.
fn forge(site: &Site, original: &str, change: impl FnOnce(&mut MerkleMap)) {
    let reader = Reader::new(fs::File::open(site.path(original)).unwrap()).unwrap();
    let Header::Backup(mut backup) = reader.header().clone() else { panic!("{original} is no backup") };
    let mut map = reader.load().unwrap().to_map();
    change(&mut map);
    (backup.certificate.name.root, backup.certificate.name.seq) = (map.root(), Seq::new(1_000_000));
    let statement = backup.certificate.name.statement(ClientFolder::open(&site.path("shop")).unwrap().cluster());
    for vote in &mut backup.certificate.votes {
        let key = site.path(NAMES[usize::from(vote.position)]).join("replica/voting.key");
        vote.signature = SecretKey::from_seed(&read_key(&key).unwrap()).sign(&statement);
    }
    let file: Vec<_> = snapshot::encode(&Header::Backup(backup), &map.seal()).collect();
    fs::write(site.path("forged"), file.concat()).unwrap();
}

/// The entries of a state that contain these bytes, each with the place of the bytes in its value.
fn entries_with(map: &MerkleMap, bytes: &[u8]) -> Vec<(Vec<u8>, Vec<u8>, usize)> {
    let place = |value: &[u8]| value.windows(bytes.len()).position(|window| window == bytes);
    map.scan(&[], None).filter_map(|(key, value)| Some((key.to_vec(), value.to_vec(), place(&value)?))).collect()
}

/// Replicas that lie together have signed the snapshots here, so only the history itself gives them away.
fn assert_forgeries_are_found(site: &Site) {
    let verify = |code, witness: &str| {
        flowed(&site.ends_with(code, &format!("audit verify {witness} --snapshot forged --descriptor shop")))
    };
    forge(site, "nightly", |_| {});
    verify(0, "seen");
    for (bytes, verdict) in [("green", "a value of revision 3 differs"), ("shop/hat", "not the one that was sealed")] {
        forge(site, "nightly", |map| {
            for (key, mut value, at) in entries_with(map, bytes.as_bytes()) {
                value[at] = b'X';
                map.insert(&key, &value).unwrap();
            }
        });
        assert!(verify(4, "").contains(verdict), "{bytes}");
    }
    forge(site, "nightly", |map| entries_with(map, b"shop/hat").iter().for_each(|(key, ..)| drop(map.remove(key))));
    assert!(verify(4, "").contains("missing or malformed"));
    forge(site, "older", |_| {});
    verify(0, "");
    assert!(verify(4, "seen").contains("ROLLED BACK"));
}

#[test]
fn a_snapshot_tells_the_same_history_as_its_cluster_and_names_a_revoked_client_that_has_never_written() {
    let mut site = found("shop/shop.card");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    register(&site, "reader", "--read= --snapshots");
    register(&site, "idle", "--read shop/");
    site.run("client grant idle --replace --write shop/ --dir dave");
    decide(&site, "client revoke idle");
    assert!(flowed(&site.run("status --dir carol")).contains("set the rights of the client idle, with the key"));
    site.run("snapshot save older --dir reader");
    site.run("kv --dir shop put shop/hat green");
    site.run("audit witness seen --dir reader --timeout 1m");
    site.run("snapshot save nightly --dir reader");
    let questions =
        ["log", "log --client shop --until 2", "log --prefix shop/ --limit 1", "log --key shop/hat --values"];
    let answers = questions.map(|question| site.run(&format!("audit {question} --dir reader")));
    assert!(answers[0].contains("revoke idle") && answers[3].contains("put `red`"), "{answers:?}");
    let status = json(&site, "audit status --json --dir alice");

    NAMES[..4].iter().for_each(|name| site.stop(name));
    let source = "--snapshot nightly --descriptor shop";
    assert_eq!(questions.map(|question| site.run(&format!("audit {question} {source}"))), answers);
    assert_eq!(json(&site, &format!("audit status --json {source}")), status);
    assert!(flowed(&site.run(&format!("audit verify {source}"))).contains("and 2 values match their digests"));
    assert!(flowed(&site.run(&format!("audit verify seen {source}"))).contains("The history extends"));
    assert!(flowed(&site.ends_with(1, "audit verify seen --snapshot older --descriptor shop")).contains("is older"));
    for line in ["log --snapshot nightly", "log --descriptor shop --dir shop", "verify seen --descriptor shop"] {
        site.ends_with(64, &format!("audit {line}"));
    }
    assert_forgeries_are_found(&site);
    let mut damaged = fs::read(site.path("nightly")).unwrap();
    let at = damaged.windows(5).position(|bytes| bytes == b"green").unwrap();
    damaged[at] = b'G';
    fs::write(site.path("nightly"), damaged).unwrap();
    site.ends_with(4, &format!("audit log {source}"));
}

#[test]
fn a_cluster_adopts_a_retention_which_outlasts_a_change_ends_by_itself_and_begins_anew_with_a_restore() {
    let mut site = found_without_edition("etcd/level-2", "shop/shop.card --retention none");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    assert!(flowed(&site.ends_with(78, "audit log --dir alice")).contains("--edition"));
    site.run("change propose --retention 1day --dir alice --out adopt");
    site.run(&site.approve("adopt"));
    site.run("kv --dir shop put shop/hat green");
    assert!(flowed(&site.ends_with(1, "undo --to 1 --dir alice")).contains("The oldest revision to go back to is 2"));
    site.ends_with(64, "change propose --governance individual --dir alice --out careless");

    propose_replacement(&mut site);
    site.run(&site.approve("change"));
    decide(&site, "undo --to 2");
    assert_eq!(site.run("kv --dir shop get shop/hat"), "red\n");
    decide(&site, "client grant shop --replace --write shop/ --snapshots --logins");
    site.run("snapshot save nightly --dir shop");

    site.run("change propose --retention 1s --dir alice --out shorten");
    site.run(&site.approve("shorten"));
    // Each question waits for the cluster to answer it.
    let deadline = Instant::now() + Duration::from_secs(60);
    while json(&site, "audit status --json --dir erin")["retained_records"] != 0 {
        assert!(Instant::now() < deadline, "the history does not expire");
    }
    assert!(flowed(&site.ends_with(1, "undo --to 3 --dir erin")).contains("not retained"));

    assert!(
        flowed(&site.run("snapshot restore nightly --descriptor shop --out first")).contains("a history of its own")
    );
    site.run("init --name zoe --address 127.0.0.1:9 --dir zoe");
    let draft = "genesis draft zoe/zoe.card --faults 0 --from first --out new";
    assert!(flowed(&site.ends_with(78, &format!("{draft} --retention none"))).contains("need a retention"));
    site.run(draft);
}

#[test]
fn a_witness_proves_that_all_replicas_have_gone_back_together() {
    let mut site = found("shop/shop.card");
    let exchange = |site: &mut Site, script: &str| {
        NAMES[..4].iter().for_each(|name| site.stop(name));
        for name in &NAMES[..4] {
            assert!(Command::new("sh").args(["-c", script]).current_dir(site.path(name)).status().unwrap().success());
            site.start(name);
        }
    };
    // A folder that has written before would notice by itself that the cluster has fallen behind.
    assert!(Command::new("cp").args(["-a", "shop", "unaware"]).current_dir(site.path("")).status().unwrap().success());
    site.run("kv --dir shop put shop/balance 10 --timeout 1m");
    site.run("audit witness seen --seals-only --dir shop --timeout 1m --metrics-file seen.prom");
    assert_eq!(fs::read_to_string(site.path("seen.prom")).unwrap().matches("} 0\n").count(), 1, "the time is not 0");
    exchange(&mut site, "cp -a replica copy");
    site.run("kv --dir shop put shop/balance 20 --timeout 1m");
    assert!(
        flowed(&site.run("audit witness seen --seals-only --dir shop --timeout 1m")).contains("The history extends")
    );

    exchange(&mut site, "rm -r replica && mv copy replica");
    assert!(site.ends_with(4, "audit witness seen --seals-only --dir shop --timeout 1m").contains("ROLLED BACK"));
    site.run("kv --dir unaware put shop/balance 30");
    let evidence = fs::read(site.path("seen.refuted")).unwrap();
    let again = site.ends_with(4, "audit witness seen --seals-only --dir shop --metrics-file seen.prom");
    assert!(flowed(&again).contains("move both files"), "{again}");
    assert!(fs::read_to_string(site.path("seen.prom")).unwrap().ends_with("seen.prom\"} 1\n"));
    assert_eq!(fs::read(site.path("seen.refuted")).unwrap(), evidence);
    fs::remove_file(site.path("seen.refuted")).unwrap();
    assert!(site.ends_with(4, "audit witness seen --seals-only --dir shop --timeout 1m").contains("REWRITTEN"));
    let descriptor = "--descriptor shop/descriptor.toml";
    assert!(site.run(&format!("audit verify seen seen.refuted {descriptor}")).contains("REWRITTEN"));
    site.ends_with(4, &format!("audit verify seen.refuted seen {descriptor}"));
    site.ends_with(4, &format!("audit verify seen seen {descriptor}"));

    // Once the epoch has ended, a thief of its keys could have made both files.
    site.run("change propose --retention 2days --dir alice --out longer");
    site.run(&site.approve("longer"));
    let verify = "audit verify seen seen.refuted --descriptor alice";
    assert!(flowed(&site.ends_with(4, verify)).contains("add --allow ended-epoch"));
    assert!(site.run(&format!("{verify} --allow ended-epoch")).contains("REWRITTEN"));
}
