//! Without any option, a cluster is the recommended one, and a restore keeps its terms and its removals.

use super::earlier::found_without_edition;
use super::edition::{develop_with, wait_for};
use super::governance::{found, json};
use super::history::{decide, flowed};
use super::operators::{NAMES, Site};
use std::fs;
use synod_folders::ClusterFile;
use synod_kernel::Protocol;
use synod_kernel::descriptor::Edition;
use synod_stores::name::{Store, StoreName};

/// Makes the cards of four operators in `folder`, whose replicas are on this host. Returns the cards' paths.
pub(crate) fn cards_at(site: &Site, folder: &str, host: &str) -> String {
    let mut cards = String::new();
    for (name, port) in NAMES[..4].iter().zip((7000..).step_by(10)) {
        site.run(&format!("init --name {name} --address {host}:{port} --dir {folder}/{name}"));
        cards += &format!(" {folder}/{name}/{name}.card");
    }
    cards
}

/// Starts a development cluster of one replica from the state `first`, in the folder `new`.
fn start_restored(site: &mut Site) -> String {
    let port = synod_folders::ports::free(2).unwrap();
    let made = site.run(&format!("genesis dev --from first --replicas 1 --window 16 --base-port {port} --dir new"));
    site.start_in("restored", "new/replica-0");
    flowed(&made)
}

#[test]
fn every_new_cluster_is_the_recommended_one() {
    let site = Site::new();
    let cards = cards_at(&site, "own", "127.0.0.1");
    site.run("genesis dev --dir plain");
    site.run("genesis dev --edition 2028 --dir named");
    site.run(&format!("genesis draft {cards} --out draft"));
    for path in ["plain/client/descriptor.toml", "named/client/descriptor.toml", "draft"] {
        let file = ClusterFile::read(&site.path(path)).unwrap();
        let descriptor = file.contents();
        assert_eq!((descriptor.edition(), descriptor.protocol), (Some(Edition::NEWEST), Protocol::SpeculativePbft));
        assert_eq!((descriptor.is_joint(), descriptor.votes_needed()), (true, 2), "{path}");
        assert_eq!(descriptor.retention().unwrap().seconds, 7 * 24 * 3600, "{path}");
        let store = StoreName::parse(file.service()).unwrap();
        assert_eq!((store.store, store.first_level()), (Store::Etcd, synod_etcd::Level::NEWEST), "{path}");
    }
    for service in ["kv", "kv/quota-1GiB", "kv --quota 1GiB"] {
        for command in ["genesis dev --dir none", &format!("genesis draft {cards} --out none")] {
            assert!(flowed(&site.ends_with(64, &format!("{command} --service {service}"))).contains("plain key-value"));
        }
    }
    for options in ["--replicas 3", "--replicas 2 --protocol paxos", "--address alpha,beta"] {
        assert!(flowed(&site.ends_with(64, &format!("genesis dev {options} --dir none"))).contains("add --faults 0"));
    }
    assert!(!site.path("none").exists());
}

#[test]
fn no_operator_of_a_development_cluster_decides_alone_however_few_replicas_it_has() {
    let site = Site::new();
    for (folder, options) in [("three", "--replicas 3 --faults 0"), ("one", "--replicas 1")] {
        site.run(&format!("genesis dev {options} --dir {folder}"));
        let file = ClusterFile::read(&site.path(folder).join("client/descriptor.toml")).unwrap();
        assert_eq!(file.contents().votes_needed(), 2, "{options}");
    }
}

#[test]
fn every_protocol_runs_and_only_guarded_paxos_lacks_the_edition() {
    for protocol in Protocol::ALL {
        let (site, _) = develop_with(&format!("--protocol {protocol} --replicas 4"), |_| ());
        assert_eq!(site.run("kv --dir client get hat"), "red\n", "{protocol}");
        let has_edition = json(&site, "status --json --dir client --timeout 1m")["edition"] == 2028;
        let said = flowed(&site.run(&format!("genesis dev --protocol {protocol} --dir other")));
        let is_guarded = protocol == Protocol::GuardedPaxos;
        assert_eq!((has_edition, said.contains("no undo")), (!is_guarded, is_guarded), "{said}");
    }
}

#[test]
fn a_folder_that_has_signed_nothing_believes_other_machines_only_by_the_name_of_their_cluster() {
    let site = Site::new();
    let cards = cards_at(&site, ".", "far.example");
    site.run("client init --name shop --write shop/ --dir shop");
    let draft = json(&site, &format!("genesis draft {cards} shop/shop.card --out draft --json"));
    let (name, other) = (draft["digest"].as_str().unwrap(), "0".repeat(64));
    NAMES[..4].iter().for_each(|name| _ = site.agree(&format!("genesis sign draft --dir {name}")));
    let join = "join draft alice.signature bob.signature carol.signature dave.signature";
    site.run(&format!("{join} --dir alice"));

    let refusal = flowed(&site.ends_with(64, &format!("{join} --dir shop")));
    assert!(refusal.contains("add --name DIGEST") && !refusal.contains(&name[..8]), "{refusal}");
    assert!(!site.path("shop/descriptor.toml").exists());
    site.run(&format!("{join} --dir shop --name {name}"));
    site.run(&format!("{join} --dir shop"));

    // Anybody can call a cluster one for development.
    site.run("genesis dev --address a.example,b.example,c.example,d.example --dir trial");
    let init = "client init --name late --dir late --descriptor";
    for descriptor in ["alice/client/descriptor.toml", "trial/client/descriptor.toml"] {
        assert!(flowed(&site.ends_with(64, &format!("{init} {descriptor}"))).contains("add --cluster DIGEST"));
        site.ends_with(78, &format!("{init} {descriptor} --cluster {other}"));
    }
    assert!(!site.path("late").exists());
    site.run(&format!("{init} alice/client/descriptor.toml --cluster {name}"));
}

#[test]
fn a_restore_keeps_the_terms_and_the_removals_of_the_newest_descriptor() {
    let site = found("shop/shop.card --retention 30days --history-budget 200GiB");
    for (name, rights) in [("gone", "--write="), ("narrowed", "--write="), ("backup", "--snapshots")] {
        site.run(&format!("client init --name {name} --descriptor shop/descriptor.toml --dir {name}"));
        decide(&site, &format!("client add {name}/{name}.card {rights} --timeout 1m"));
    }
    site.run("snapshot save nightly --dir backup");
    fs::copy(site.path("backup/descriptor.toml"), site.path("stale")).unwrap();
    decide(&site, "client grant narrowed --replace --read prices/");
    site.run("change propose --remove-client gone --quota 8GiB --dir alice --out change");
    site.run(&site.approve("change"));

    let said = flowed(&site.run("snapshot restore nightly --descriptor alice --out first"));
    let (before, kept) = said.split_once("Wrote the first state").unwrap();
    assert!(before.contains("so they stay out: gone, ") && !kept.contains("gone"), "{said}");
    assert!(kept.contains(": read keys that begin with `prices/`") && !kept.contains("all keys"), "{said}");
    let brought_back = json(&site, "snapshot restore nightly --descriptor alice --keep gone --out other --json");
    assert!(brought_back["clients"].to_string().contains("gone"));

    let cards = cards_at(&site, "new", "127.0.0.1");
    let draft = format!("genesis draft {cards} --from first");
    let review = flowed(&site.run(&format!("{draft} --out new/draft")));
    for words in ["quota 8GiB", "retention 30days", "history budget 200GiB"] {
        assert!(review.contains(words), "{review}");
    }
    site.run(&format!("{draft} --retention 1day --out new/shorter"));
    let sign = "--restore nightly --dir new/alice --descriptor";
    let review = flowed(&site.run(&format!("genesis sign new/shorter {sign} alice --dry-run")));
    assert!(review.contains("~ retention 30days 1day"), "{review}");

    // Whoever makes the first state cannot bring the client back with an older descriptor.
    site.run("snapshot restore nightly --descriptor stale --out forgetful");
    site.run(&format!("genesis draft {cards} --from forgetful --out new/forgetful"));
    assert!(flowed(&site.ends_with(1, &format!("genesis sign new/forgetful {sign} alice"))).contains("epoch"));
    let compared = flowed(&site.ends_with(1, "snapshot restore nightly --descriptor alice --check forgetful"));
    assert!(compared.contains("You have the newer descriptor") && compared.contains("gone, "), "{compared}");
    let states = || {
        let entries = fs::read_dir(site.path("new/alice/operator")).unwrap();
        entries.filter(|entry| entry.as_ref().unwrap().path().extension().is_some_and(|it| it == "state")).count()
    };
    assert_eq!(states(), 0, "only a signature leaves all data in the operator's folder");

    site.run(&format!("genesis sign new/draft {sign} alice --dry-run"));
    for name in &NAMES[..4] {
        site.agree(&format!("genesis sign new/draft --restore nightly --descriptor alice --dir new/{name}"));
    }
    assert_eq!(states(), 1);
    site.run(
        "join new/draft new/alice.signature new/bob.signature new/carol.signature new/dave.signature --dir new/alice",
    );
    assert_eq!((states(), site.path("new/alice/replica/first.state").exists()), (0, true));
}

#[test]
fn a_backup_is_restored_by_the_name_of_its_cluster_if_every_descriptor_is_lost() {
    let (mut site, _) = develop_with("--window 16", |_| ());
    site.run("kv --dir client put hat red --timeout 1m");
    assert!(site.run("snapshot save nightly --dir client").contains("client/descriptor.toml"));
    let name = json(&site, "status --json --dir client")["cluster"].as_str().unwrap().to_owned();

    let asked = flowed(&site.ends_with(64, "snapshot restore nightly --out first"));
    assert!(asked.replace(' ', "").contains(&name), "{asked}");
    site.ends_with(4, &format!("snapshot restore nightly --name {} --out first", "0".repeat(64)));
    site.run(&format!("snapshot restore nightly --name {name} --out first"));
    start_restored(&mut site);
    assert_eq!(site.run("kv --dir new/client get hat --timeout 1m"), "red\n");
}

#[test]
fn a_restore_can_start_at_a_small_revision_and_its_first_state_does_not_stay() {
    let (mut site, _) = develop_with("--clients 2 --window 16", |_| ());
    site.ends_with(78, "snapshot save nightly --dir client-2");
    site.run("client suspend client-2 --dir dave");
    site.run("snapshot save nightly --dir client");
    let restore = "snapshot restore nightly --descriptor client --out first --first-revision";
    assert!(flowed(&site.ends_with(64, &format!("{restore} 2"))).contains("the backup is at revision 2"));
    let restored = json(&site, &format!("{restore} 1000000 --json"));
    assert!(!restored["clients"].to_string().contains("client-2"), "{restored}");

    start_restored(&mut site);
    assert!(site.run("kv --dir new/client put hat green --timeout 1m").contains(" 1000001"));
    wait_for("false", || {
        site.run("kv --dir new/client put hat blue");
        site.path("new/replica-0/first.state").exists().to_string()
    });
    site.stop("restored");
    site.start_in("restored", "new/replica-0");
    assert_eq!(site.run("kv --dir new/client get hat --timeout 1m"), "blue\n");
}

#[test]
fn a_plain_store_is_restored_as_a_plain_store_with_the_edition() {
    let mut site = found_without_edition("", "--governance individual");
    site.run("kv --dir alice put hat red --timeout 1m");
    site.run("snapshot save nightly --dir alice");
    site.run("snapshot restore nightly --descriptor alice --out first");
    let made = start_restored(&mut site);
    assert!(made.contains("~ edition none 2028") && made.contains("~ governance individual joint"), "{made}");
    assert_eq!(site.run("kv --dir new/client get hat --timeout 1m"), "red\n");
    let status = json(&site, "status --json --dir new/client");
    assert_eq!(status["service"], "kv");
    // New clients need this name, so the status has to show it.
    let name = status["cluster"].as_str().unwrap();
    assert!(made.contains(name) && site.run("status --dir new/client").replace(' ', "").contains(name));
}
