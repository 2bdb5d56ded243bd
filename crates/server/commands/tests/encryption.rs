//! Real replicas hold values that they cannot read, and the owner gets these values back after losing every folder.

use super::consent::Question;
use super::edition::{develop_with, wait_for};
use super::governance::{Gateway, found, http, json};
use super::history::{decide, flowed, register};
use super::operators::{NAMES, Site};
use std::fs;
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};

/// `shop/key` and `planted by a gateway`, in base64.
const KEY: &str = "c2hvcC9rZXk=";
const VALUE: &str = "cGxhbnRlZCBieSBhIGdhdGV3YXk=";
const SHARES: &str = "shares/share-1.toml shares/share-3.toml";

/// Whether a file, or any file below a folder, has this text.
fn has_text(path: &Path, text: &str) -> bool {
    match fs::read_dir(path) {
        Ok(entries) => entries.flatten().any(|entry| has_text(&entry.path(), text)),
        // A replica may have removed the file meanwhile.
        Err(_) => fs::read(path).is_ok_and(|bytes| bytes.windows(text.len()).any(|it| it == text.as_bytes())),
    }
}

fn counts(site: &Site, code: i32, options: &str) -> [u64; 4] {
    let ended = site.command(&format!("keyring check --json {options}")).output().unwrap();
    assert_eq!(ended.status.code(), Some(code), "{}", String::from_utf8_lossy(&ended.stderr));
    let report: serde_json::Value = serde_json::from_slice(&ended.stdout).unwrap();
    ["current", "earlier", "plain", "unreadable"].map(|name| report[name].as_u64().unwrap())
}

fn fingerprint(site: &Site, folder: &str) -> String {
    site.run(&format!("keyring show --fingerprint --dir {folder}")).trim().to_owned()
}

fn admit(site: &Site, owner: &str, reader: &str) {
    site.run(&format!("keyring admit {} --prefix shop/ --dir {owner}", fingerprint(site, reader)));
    site.run(&format!("keyring trust {} --dir {reader}", fingerprint(site, owner)));
}

fn copy_folder(site: &Site, from: &str, to: &str) {
    assert!(Command::new("cp").arg("-a").args([site.path(from), site.path(to)]).status().unwrap().success());
}

fn put(gateway: &Gateway) -> String {
    http(&gateway.address, "POST /v3/kv/put", &format!(r#"{{"key":"{KEY}","value":"{VALUE}"}}"#))
}

fn get(gateway: &Gateway) -> String {
    http(&gateway.address, "POST /v3/kv/range", &format!(r#"{{"key":"{KEY}"}}"#))
}

/// Runs a command while a gateway writes and reads, and asserts that none of its calls fails.
fn under_load(site: &Site, gateway: &Gateway, line: &str) {
    let has_ended = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            while !has_ended.load(Ordering::Relaxed) {
                let answers = [put(gateway), get(gateway)];
                assert!(answers[0].contains("revision") && answers[1].contains(VALUE), "{answers:?}");
            }
        });
        let ended = site.command(line).output().unwrap();
        has_ended.store(true, Ordering::Relaxed);
        assert!(ended.status.success(), "{line}\n{}", String::from_utf8_lossy(&ended.stderr));
    });
}

/// Turns encryption on while a gateway runs that has never heard of it.
fn turn_on(site: &Site, gateway: &Gateway) {
    site.run("kv --dir shop --timeout 1m put shop/early seen-by-all");
    site.ends_with(64, "keyring add shop/ --dir owner");
    site.ends_with(64, "keyring add shop/ --shares 3 --threshold 1 --out shares --dir owner");
    site.ends_with(78, "keyring add shop/ --without-shares --dir alice");
    assert!(!site.path("owner/keyring.toml").exists());
    site.run("keyring add shop/ --shares 3 --threshold 2 --out shares --dir owner");

    site.run("kv --dir owner put shop/key planted-first");
    assert!(put(gateway).contains("keyring admit") && get(gateway).contains("keyring admit"));
    for line in ["kv --dir shop put shop/key planted", "kv --dir shop get shop/key", "kv --dir shop range shop/ shop0"]
    {
        assert!(flowed(&site.ends_with(78, line)).contains(&fingerprint(site, "owner")));
    }
    assert!(flowed(&site.ends_with(78, "keyring add shop/ --without-shares --dir shop")).contains("encrypted already"));

    admit(site, "owner", "shop");
    wait_for("revision", || put(gateway));
    assert_eq!(site.run("kv --dir owner get shop/key"), "planted by a gateway\n");
    assert_eq!(counts(site, 1, "--dir shop"), [1, 0, 1, 0]);
    assert!(site.ends_with(1, "keyring check --metrics-file check.prom --dir shop").contains("shop/early"));
    assert!(fs::read_to_string(site.path("check.prom")).unwrap().ends_with("check.prom\"} 1\n"));
    site.run("keyring rewrite --dir owner");
    assert_eq!(counts(site, 0, "--dir shop"), [2, 0, 0, 0]);
}

/// The folder `till` is stolen, and a backup is saved before it is shut out.
fn shut_a_thief_out(site: &Site, gateway: &Gateway) {
    register(site, "till", "--write shop/");
    admit(site, "owner", "till");
    site.run("kv --dir till put shop/hat planted-red");
    site.ends_with(1, "kv --dir shop cas shop/hat --value planted-green planted-blue");
    site.run("snapshot save before --dir backup");
    copy_folder(site, "till", "stolen");

    decide(site, "client revoke till");
    assert!(flowed(&site.run("status --dir shop")).contains("A ROTATION IS DUE"));
    wait_for("synod_gateway_rotations_due 1", || http(&gateway.address, "GET /metrics", ""));
    site.ends_with(1, "keyring check --dir shop");
    under_load(site, gateway, "keyring rotate --dir owner");
    assert!(!flowed(&site.run("status --dir shop")).contains("A ROTATION IS DUE"));

    site.run("kv --dir shop cas shop/hat --value planted-red planted-blue");
    assert_eq!(counts(site, 0, "--dir shop"), [2, 1, 0, 0]);
    let history = site.run("audit log --key shop/hat --values --dir shop");
    assert!(history.contains("planted-red") && history.contains("planted-blue"), "{history}");
}

/// Starts a development cluster from a backup, and moves these clients there.
fn restore(site: &mut Site, backup: &str, options: &str, clients: &[&str]) {
    site.run(&format!("snapshot restore {backup} --descriptor backup {options} --out {backup}.state"));
    let port = synod_folders::ports::free(2).unwrap();
    site.run(&format!("genesis dev --from {backup}.state --replicas 1 --base-port {port} --dir drill"));
    site.spawn("drill", "start --dir drill/replica-0");
    site.run("kv --dir drill/client --timeout 1m put drill running");
    let name = json(site, "status --json --dir drill/client")["cluster"].as_str().unwrap().to_owned();
    for client in clients {
        site.run(&format!("join drill/client/descriptor.toml --restored --name {name} --dir {client}"));
    }
}

#[test]
fn values_stay_hidden_from_replicas_and_thieves_and_come_back_from_a_backup_and_shares() {
    let mut site = found("shop/shop.card");
    register(&site, "owner", "--write shop/ --timeout 1m");
    register(&site, "backup", "--snapshots");
    let gateway = Gateway::start(&site, "shop");
    turn_on(&site, &gateway);
    shut_a_thief_out(&site, &gateway);
    drop(gateway);

    site.run("snapshot save full --dir backup");
    site.run("snapshot save current --current --dir backup");
    for name in NAMES[..4].iter().chain(&["full"]) {
        assert!(has_text(&site.path(name), "seen-by-all"), "the search does not look into {name}");
        assert!(!has_text(&site.path(name), "planted"), "{name} has a value");
    }
    assert!(!has_text(&site.path("current"), "seen-by-all") && !has_text(&site.path("current"), "planted"));
    NAMES[..4].iter().for_each(|name| site.stop(name));

    // An earlier backup brings the thief back as a client and as a reader.
    copy_folder(&site, "stolen", "thief");
    restore(&mut site, "before", "", &["shop", "owner", "thief"]);
    assert!(flowed(&site.ends_with(78, "kv --dir shop put shop/hat planted-white")).contains("keyring rotate"));
    assert!(flowed(&site.run("status --dir shop")).contains("A ROTATION IS DUE"));
    assert_eq!(site.run("kv --dir thief get shop/hat"), "planted-red\n");
    site.run("keyring rotate --dir owner");
    site.run("kv --dir shop put shop/hat planted-white");
    site.ends_with(78, "kv --dir thief get shop/hat");
    site.stop("drill");
    fs::remove_dir_all(site.path("drill")).unwrap();

    // All folders are lost, and the shares are those of the first day.
    restore(&mut site, "current", "", &[]);
    site.ends_with(78, "keyring recover shares/share-1.toml --dir drill/client");
    assert_eq!(counts(&site, 0, &format!("--shares {SHARES} --dir drill/client")), [2, 1, 0, 0]);
    assert!(!site.path("drill/client/keyring.toml").exists());
    site.run(&format!("keyring recover {SHARES} --dir drill/client"));
    assert_eq!(json(&site, "kv --dir drill/client --json get shop/hat")["entry"]["value"], "planted-blue");
    site.run("kv --dir drill/client put shop/hat planted-black");
}

#[test]
fn the_shares_replace_a_stolen_owner_and_leaked_shares_are_replaced() {
    let (site, _) = develop_with("--clients 3 --window 16", |_| ());
    site.run("keyring add shop/ --shares 3 --threshold 2 --out shares --dir client --timeout 1m");
    site.run(&format!("keyring add later/ --reader {} --dir client", fingerprint(&site, "client-2")));
    admit(&site, "client", "client-2");
    site.run("kv --dir client-2 put later/key first");
    let gateway = Gateway::start(&site, "client-2");

    let before = fs::read(site.path("client/keyring.toml")).unwrap();
    assert!(site.run(&format!("keyring recover {SHARES} --dir client")).contains("NOTHING WAS CHANGED"));
    assert_eq!(fs::read(site.path("client/keyring.toml")).unwrap(), before);
    site.ends_with(64, &format!("keyring recover {SHARES} --dir client-3"));
    let reader = fingerprint(&site, "client-2");
    let recover = format!("keyring recover {SHARES} --reader {reader} --prefix shop/ --prefix later/ --dir client-3");
    under_load(&site, &gateway, &recover);
    site.ends_with(78, "kv --dir client get shop/key");
    site.ends_with(78, "keyring rotate --dir client");
    assert_eq!(site.run("kv --dir client-3 get later/key"), "first\n");

    let replace = format!("keyring rotate --old-shares {SHARES} --shares 2 --threshold 2 --out new --dir client-3");
    under_load(&site, &gateway, &replace);
    site.ends_with(1, &format!("keyring recover {SHARES} --without-readers --dir client"));
    assert_eq!(counts(&site, 0, "--shares new/share-1.toml new/share-2.toml --dir client"), [1, 1, 0, 0]);
}

#[test]
fn each_tenant_checks_alone_and_a_false_declaration_is_undone() {
    let site = found("shop/shop.card");
    register(&site, "bank", "--write bank/ --timeout 1m");
    register(&site, "thief", "--write=");
    site.run("keyring add bank/ --without-shares --dir bank");
    site.run("kv --dir bank put bank/key secret");
    site.ends_with(78, "keyring add bank/inner/ --without-shares --dir thief");
    let revision = json(&site, "kv --dir shop --json put shop/hat red")["revision"].clone();

    site.run("keyring add shop/ --without-shares --dir thief");
    site.ends_with(78, "kv --dir shop put shop/hat green");
    assert!(site.run("audit log --client thief --dir alice").contains("declare-encryption"));
    assert_eq!(counts(&site, 0, "--dir bank"), [1, 0, 0, 0]);
    decide(&site, &format!("undo --client thief --to {revision}"));
    site.run("kv --dir shop put shop/hat green");

    decide(&site, "keyring remove bank/");
    assert_eq!(json(&site, "keyring remove bank/ --json --dir carol")["outcome"], "unchanged");
    assert!(flowed(&site.ends_with(78, "kv --dir bank put bank/key secret")).contains("keyring rotate"));
    let withdraw = format!("keyring trust {} --withdraw bank/ --dir bank", fingerprint(&site, "bank"));
    assert!(flowed(&site.ends_with(1, &withdraw)).contains("last secret"));
    site.run("kv --dir bank del bank/key");
    site.run(&withdraw);
    site.run("kv --dir bank put bank/key plain");

    let mistaken = format!("keyring trust {} --dir shop", fingerprint(&site, "thief"));
    site.run(&mistaken);
    site.run(&format!("{mistaken} --withdraw"));
    assert_eq!(json(&site, "keyring show --json --dir shop")["awaited_owners"], serde_json::json!([]));
}

#[test]
fn shares_go_to_pipes_and_come_from_them_and_a_failed_command_is_finished_by_the_next() {
    let (site, _) = develop_with("--window 16", |_| ());
    let add = "keyring add s/ --shares 2 --threshold 2 --dir client --timeout 1m --out first.toml --out";
    assert!(!site.command(&format!("{add} /dev/full")).output().unwrap().status.success());
    site.run("kv --dir client put s/key open");
    assert_eq!(json(&site, "status --json --dir client")["encrypted"], serde_json::json!([]));

    let second = site.command(&format!("{add} -")).output().unwrap();
    assert!(second.status.success(), "{}", String::from_utf8_lossy(&second.stderr));
    assert!(!fs::read_to_string(site.path("client/keyring.toml")).unwrap().contains("recovery_secret"));
    site.run("keyring rotate --rewrite --dir client");
    let mut check = site.command("keyring check --shares first.toml - --dir client");
    let mut check = check.stdin(Stdio::piped()).stdout(Stdio::null()).spawn().unwrap();
    check.stdin.take().unwrap().write_all(&second.stdout).unwrap();
    assert!(check.wait().unwrap().success());

    for path in ["client", "mistyped"] {
        assert!(site.ends_with(78, &format!("keyring recover {path} --dir client")).contains("share-1.toml"));
    }
    let owner = fingerprint(&site, "client");
    fs::remove_file(site.path("client/keyring.toml")).unwrap();
    for line in ["kv --dir client put s/key open", "gateway --dir client --listen 127.0.0.1:0"] {
        assert!(flowed(&site.ends_with(78, line)).contains("keyring trust"));
    }
    site.run(&format!("keyring trust {owner} --dir client"));
    site.run("keyring rotate --dir client");
    assert_eq!(site.run("kv --dir client get s/key"), "open\n");
}

#[test]
fn an_import_encrypts_its_values_and_does_not_encrypt_ciphertext_again() {
    let (site, _) = develop_with("--clients 2 --window 16", |_| ());
    site.run("keyring add s/ --without-shares --dir client --timeout 1m");
    let import = |client: &str, value: &str| {
        fs::write(site.path("lines"), format!("{{\"key\":\"s/a\",\"value\":{value}}}\n")).unwrap();
        let mut command = site.command(&format!("kv --dir {client} import"));
        command.stdin(fs::File::open(site.path("lines")).unwrap()).output().unwrap().status.code()
    };
    assert_eq!(import("client-2", "\"planted\""), Some(78));
    assert_eq!(import("client", "\"planted\""), Some(0));
    assert_eq!(site.run("kv --dir client get s/a"), "planted\n");
    assert!(!has_text(&site.path("replica-0"), "planted"));

    let ciphertext = hex::encode([&b"\0synod\x01"[..], &[7; 70]].concat());
    assert_eq!(import("client", &format!("{{\"hex\":\"{ciphertext}\"}}")), Some(4));
}

#[test]
fn shares_that_are_made_later_are_not_of_the_key_that_the_folder_has_kept() {
    let (site, _) = develop_with("--window 16", |_| ());
    site.run("keyring add s/ --without-shares --dir client --timeout 1m");
    site.run("kv --dir client put s/key secret");
    let kept = fs::read_to_string(site.path("client/keyring.toml")).unwrap();
    let kept = synod_keyring::Memory::parse(&kept).unwrap().kept.unwrap();

    site.ends_with(64, "keyring add t/ --shares 3 --threshold 2 --out shares --dir client");
    site.run("keyring rotate --shares 3 --threshold 2 --out shares --dir client");
    let share = fs::read_to_string(site.path("shares/share-1.toml")).unwrap();
    assert!(!synod_keyring::Share::parse(&share).unwrap().is_of(&kept));
    assert_eq!(counts(&site, 0, &format!("--shares {SHARES} --dir client")), [0, 1, 0, 0]);
    assert_eq!(json(&site, "keyring show --json --dir client")["has_recovery_key"], false);
}

#[test]
fn an_owner_that_has_lost_its_shares_makes_new_ones_after_a_vote() {
    let (site, _) = develop_with("--clients 2 --window 16", |_| ());
    site.run("keyring add s/ --shares 2 --threshold 2 --out lost --dir client --timeout 1m");
    let digest_of_removal = || json(&site, "keyring remove s/ --dry-run --json --dir carol")["digest"].clone();
    let reviewed = digest_of_removal();
    site.run(&format!("keyring admit {} --prefix s/ --dir client", fingerprint(&site, "client-2")));
    assert_ne!(digest_of_removal(), reviewed, "a vote counts only for the declaration that was reviewed");
    site.run(&format!("keyring trust {} --dir client-2", fingerprint(&site, "client")));
    site.run("kv --dir client-2 put s/key secret");
    let renew = "keyring rotate --shares 3 --threshold 2 --out shares --dir client";
    site.ends_with(64, renew);
    decide(&site, "keyring remove s/");
    let trust = format!("keyring trust {}", fingerprint(&site, "client"));
    assert!(flowed(&site.run(renew).replace('\\', "")).contains(&format!("{trust} --replace s/")));

    assert!(flowed(&site.ends_with(78, "kv --dir client-2 put s/key later")).contains("keyring trust"));
    assert!(flowed(&site.ends_with(1, &format!("{trust} --dir client-2"))).contains("another recovery key"));
    site.run(&format!("{trust} --replace s/ --dir client-2"));
    site.run("kv --dir client-2 put s/other later");
    assert_eq!(counts(&site, 0, &format!("--shares {SHARES} --dir client")), [1, 1, 0, 0]);
}

/// The prefixes whose secrets a folder has, once it has asked the store.
fn secrets_of(site: &Site, reader: &str, owner: &str) -> Vec<String> {
    site.run(&format!("keyring trust {} --dir {reader}", fingerprint(site, owner)));
    let shown = json(site, &format!("keyring show --json --dir {reader}"));
    let readable = shown["prefixes"].as_array().unwrap().iter().filter(|it| it["has_secret"] == true);
    readable.map(|it| it["prefix"].as_str().unwrap().to_owned()).collect()
}

#[test]
fn no_command_gives_a_tenant_the_secret_of_another_one_unless_it_names_that_prefix() {
    let site = found("shop/shop.card");
    register(&site, "owner", "--write= --timeout 1m");
    register(&site, "heir", "--write=");
    register(&site, "bank", "--write bank/ --read shop/prices/");
    site.run("keyring add bank/ shop/ --shares 3 --threshold 2 --out shares --dir owner");
    let [owner, bank, shop] = ["owner", "bank", "shop"].map(|folder| fingerprint(&site, folder));
    site.ends_with(64, &format!("keyring admit {bank} --dir owner"));
    site.ends_with(64, &format!("keyring add --adopt --reader {bank} --dir owner"));

    let advice = site.run(&format!("keyring trust {owner} --dir bank")).replace('\\', "");
    site.run(&advice[advice.find("keyring admit").unwrap()..].replace("OWNER", "owner"));
    assert_eq!(secrets_of(&site, "bank", "owner"), ["bank/"]);

    let recover = format!("keyring recover {SHARES} --reader {bank} --reader {shop} --dir heir");
    assert!(site.ends_with(64, &recover).contains(&shop));
    admit(&site, "owner", "shop");
    // A thief of the owner's folder could have admitted these readers to any prefix.
    assert!(flowed(&site.ends_with(64, &recover)).contains("--prefix"));
    site.ends_with(64, &format!("{recover} --prefix bank/ --prefix shop/"));
    assert!(flowed(&site.ends_with(1, &format!("{recover} --prefix bank"))).contains("but only `bank/`"));
    let alone = Question::of(&site, &format!("keyring recover {SHARES} --reader {bank} --dir heir"));
    assert!(alone.screen.split_once("shut out").is_some_and(|(_, rest)| rest.contains(&shop)), "{}", alone.screen);
    assert_eq!(alone.answer("n"), Some(1));
    let partly = format!("keyring recover {SHARES} --reader {shop} --prefix shop/ --dir heir");
    assert!(flowed(&site.run(&partly)).contains("STILL HAS `bank/`"));
    let question = Question::of(&site, &recover);
    assert!(question.screen.contains(&format!("{bank} would read `bank/`.")), "{}", question.screen);
    assert_eq!(question.answer("y"), Some(0));
    assert_eq!(secrets_of(&site, "bank", "heir"), ["bank/"]);
    assert_eq!(secrets_of(&site, "shop", "heir"), ["shop/"]);
}

#[test]
fn a_gateway_does_not_start_with_the_folder_of_an_owner() {
    let site = found("shop/shop.card");
    site.run("keyring add shop/ --without-shares --dir shop --timeout 1m");
    // A gateway that took the folder would end, too, because this address is not free.
    let taken = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let line = format!("gateway --dir shop --listen {}", taken.local_addr().unwrap());
    let said = flowed(&site.ends_with(78, &line));
    assert!(said.contains("owns `shop/`") && said.contains("keyring admit"), "{said}");

    site.run(&format!("keyring trust {} --withdraw --dir shop", fingerprint(&site, "shop")));
    assert!(flowed(&site.ends_with(74, &line)).contains("cannot listen"));
}

#[test]
fn a_reader_of_a_cluster_that_was_put_back_to_copies_is_told_that_the_owner_has_to_rotate() {
    let mut site = Site::new();
    let port = synod_folders::ports::free(2).unwrap();
    site.run(&format!("genesis dev --replicas 1 --clients 2 --base-port {port} --dir ."));
    site.start_in("alice", "replica-0");
    site.run("keyring add shop/ --without-shares --dir client --timeout 1m");
    admit(&site, "client", "client-2");
    site.stop("alice");
    copy_folder(&site, "replica-0", "copy");
    site.start_in("alice", "replica-0");
    site.run("keyring rotate --dir client");
    site.run("kv --dir client-2 put shop/hat red");
    site.stop("alice");

    site.start_in("alice", "copy");
    for client in ["client", "client-2"] {
        fs::remove_file(site.path(client).join("newest")).unwrap();
    }
    let trust = format!("keyring trust {} --dir client-2", fingerprint(&site, "client"));
    assert!(flowed(&site.ends_with(1, &trust)).contains("keyring rotate"));
    assert!(flowed(&site.ends_with(78, "kv --dir client-2 put shop/hat blue")).contains("keyring rotate"));
    site.run("keyring rotate --dir client");
    site.run(&trust);
    site.run("kv --dir client-2 put shop/hat blue");
}

#[test]
fn a_rotation_shuts_out_the_named_and_the_suspended_readers_and_no_other() {
    let (site, _) = develop_with("--clients 4 --window 16", |_| ());
    let [named, suspended, staying] = ["client-2", "client-3", "client-4"].map(|folder| fingerprint(&site, folder));
    let readers = format!("--reader {named} --reader {suspended} --reader {staying}");
    site.run(&format!("keyring add shop/ --without-shares {readers} --dir client --timeout 1m"));
    site.run("client suspend client-3 --dir alice");
    for unfit in [&suspended, &fingerprint(&site, "replica-0/client")] {
        let refusal = flowed(&site.ends_with(1, &format!("keyring admit {unfit} --prefix shop/ --dir client")));
        assert!(refusal.contains(&format!("the client {unfit} is ")), "{refusal}");
    }

    // A mistyped fingerprint may leave a thief among the readers, so the command fails after the rotation.
    let mistyped = named.replace(|digit: char| digit.is_ascii_hexdigit(), "0");
    site.ends_with(1, &format!("keyring rotate --without {named} --without {mistyped} --dir client"));
    let shown = site.run("keyring show --json --dir client");
    assert_eq!([named, suspended, staying].map(|reader| shown.contains(&reader)), [false, false, true]);
}
