//! Whoever carries the files of a ceremony or a change exchanges them, and no operator signs or joins the wrong thing.

use super::operators::{NAMES, Site, make_cards};
use std::fs;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

const CARDS: &str = "alice/alice.card bob/bob.card carol/carol.card dave/dave.card";

/// The sections of a card whose heading begins in one of these ways.
fn sections(site: &Site, card: &str, headings: &[&str]) -> String {
    let text = fs::read_to_string(site.path(card)).unwrap();
    let wanted = text.split("\n[").filter(|section| headings.iter().any(|heading| section.starts_with(heading)));
    wanted.map(|section| format!("\n[{section}")).collect()
}

/// Has four operators sign a draft that lies in `folder`. Returns the arguments with which it is joined.
fn sign(site: &Site, folder: &str, homes: &str) -> String {
    NAMES[..4].iter().for_each(|name| _ = site.agree(&format!("genesis sign {folder}/draft.toml --dir {homes}{name}")));
    let signatures = NAMES[..4].iter().map(|name| format!(" {folder}/{name}.signature"));
    format!("{folder}/draft.toml{}", signatures.collect::<String>())
}

fn draft(site: &Site, folder: &str, arguments: &str) {
    fs::create_dir_all(site.path(folder)).unwrap();
    _ = fs::remove_file(site.path(&format!("{folder}/draft.toml")));
    site.run(&format!("genesis draft {arguments} --out {folder}/draft.toml"));
}

#[test]
fn no_folder_joins_a_cluster_with_its_own_keys_and_the_assemblers_operators() {
    let site = Site::new();
    make_cards(&site);
    draft(&site, "real", CARDS);
    let real = sign(&site, "real", "");
    for name in &NAMES[..4] {
        site.run(&format!("init --name {name} --address 127.0.0.1:9 --dir fake/{name}"));
        let operator = sections(&site, &format!("fake/{name}/{name}.card"), &["operator"]);
        let rest = sections(&site, &format!("{name}/{name}.card"), &["replica", "client"]);
        fs::write(site.path(&format!("fake/{name}/operator/own.card")), format!("name = '{name}'{operator}{rest}"))
            .unwrap();
    }
    draft(&site, "fake", &NAMES[..4].iter().map(|name| format!(" fake/{name}/operator/own.card")).collect::<String>());
    let fake = sign(&site, "fake", "fake/");
    site.run(&format!("join {fake} --dir fake/alice/operator"));
    let signed = "fake/alice/operator/descriptor.toml";
    for arguments in [&fake, signed, &real.replace("real/draft.toml", signed)] {
        for folder in ["alice", "alice/replica", "alice/client", "alice/operator"] {
            site.ends_with(78, &format!("join {arguments} --dir {folder}"));
        }
    }
    site.ends_with(78, &format!("join {real} --dir alice --name {}", "00".repeat(32)));
    assert!(!site.run(&format!("join {real} --dir alice")).contains("Compare the name"));
}

#[test]
fn an_operator_signs_what_it_has_reviewed_and_joins_what_it_has_signed_last() {
    let site = Site::new();
    make_cards(&site);
    draft(&site, "first", CARDS);
    let reviewed = site.reviewed("genesis sign first/draft.toml --dir alice");
    draft(&site, "first", &format!("{CARDS} --threshold 2"));
    assert!(site.ends_with(1, &reviewed).contains("another digest"));
    site.ends_with(64, "genesis sign first/draft.toml --dir alice");
    assert!(!site.path("first/alice.signature").exists());
    let abandoned = sign(&site, "first", "");
    draft(&site, "second", CARDS);
    let agreed = sign(&site, "second", "");
    assert!(site.ends_with(78, &format!("join {abandoned} --dir alice")).contains("signed last"));
    site.run(&format!("join {agreed} --dir alice"));
}

#[test]
fn a_change_that_is_dated_ahead_is_not_approved_before_its_date() {
    let mut site = Site::new();
    make_cards(&site);
    draft(&site, "files", &format!("{CARDS} --governance individual"));
    let signed = sign(&site, "files", "");
    for name in &NAMES[..4] {
        site.run(&format!("join {signed} --dir {name}"));
        site.start(name);
    }
    site.run("kv --dir alice/client put color blue --timeout 1m");
    site.run("change propose --quota 3GiB --dir dave --out change.toml");
    let date = SystemTime::now() + Duration::from_secs(2);
    let text = fs::read_to_string(site.path("change.toml")).unwrap();
    let line = text.lines().find(|line| line.starts_with("proposed_ms")).unwrap();
    let ahead = format!("proposed_ms = {}", date.duration_since(UNIX_EPOCH).unwrap().as_millis() + 1);
    fs::write(site.path("change.toml"), text.replace(line, &ahead)).unwrap();
    site.agree("change approve change.toml --dir alice");
    assert!(SystemTime::now() >= date);
}

#[test]
fn a_further_replica_is_an_operators_only_with_its_endorsement() {
    let site = Site::new();
    make_cards(&site);
    site.run("init --name alice --address 127.0.0.1:9 --replica-only --dir second");
    let cards = format!("{CARDS} second/alice-replica.card");
    draft(&site, "files", &format!("{cards} --governance individual"));
    assert!(site.agree("genesis sign files/draft.toml --dir alice").contains("alice has NOT SIGNED"));
    draft(&site, "files", &format!("{cards} --governance joint"));
    site.ends_with(78, "genesis sign files/draft.toml --dir alice");
    site.ends_with(78, "endorse second/alice-replica.card --dir dave");
    let card = fs::read(site.path("second/alice-replica.card")).unwrap();
    site.ends_with(64, "endorse second/alice-replica.card --dir alice");
    site.ends_with(1, &format!("endorse second/alice-replica.card --dir alice --digest {}", "0".repeat(64)));
    assert_eq!(fs::read(site.path("second/alice-replica.card")).unwrap(), card);
    site.agree("endorse second/alice-replica.card --dir alice");
    draft(&site, "files", &format!("{cards} --governance joint"));
    assert!(!site.run("genesis sign files/draft.toml --dir alice --dry-run").contains("NOT SIGNED"));
}

#[test]
fn a_forged_rotation_gets_neither_its_owners_approval_nor_the_replicas_consent() {
    let mut site = Site::new();
    make_cards(&site);
    draft(&site, "files", &format!("{CARDS} --governance individual --window 16"));
    let signed = sign(&site, "files", "");
    for name in &NAMES[..4] {
        site.run(&format!("join {signed} --dir {name}"));
        site.start(name);
    }
    site.run("kv --dir alice/client put color blue --timeout 1m");
    let head = |card| fs::read_to_string(site.path(card)).unwrap().split("\n[").next().unwrap().to_owned();

    site.run("rotate --dir alice/operator");
    let forged = head("alice/operator/alice-next.card") + &sections(&site, "erin/erin.card", &["operator"]);
    fs::write(site.path("operator.card"), forged).unwrap();
    site.run("change propose --rotate operator.card --dir dave --out operator.toml");
    assert!(site.ends_with(78, "change approve operator.toml --dir alice").contains("not in your folder"));

    // A thief has the key of carol's replica, and so can sign a rotation.
    fs::create_dir(site.path("thief")).unwrap();
    for file in ["descriptor.toml", "voting.key"] {
        fs::copy(site.path("carol/replica").join(file), site.path("thief").join(file)).unwrap();
    }
    site.run("rotate --dir thief");
    site.run("change propose --rotate thief/replica-2-next.card --dir dave --out stolen.toml");
    assert!(site.ends_with(78, "change approve stolen.toml --dir carol").contains("not in your folder"));

    site.run("rotate --dir bob/replica");
    let card = "bob/replica/replica-1-next.card";
    let own = sections(&site, card, &["replica]", "replica.keys.signing", "replica.client"]);
    let forged = head(card) + &own + &sections(&site, "erin/erin.card", &["replica.keys.transport"]);
    fs::write(site.path("replica.card"), forged).unwrap();
    assert!(
        site.run("change propose --rotate replica.card --dir dave --out replica.toml").contains("bob has NOT SIGNED")
    );
    let refusal = site.ends_with(3, &site.approve("replica.toml").replace("1m", "3s"));
    assert!(refusal.contains("replica 1 at"), "{refusal}");
    site.run("kv --dir alice/client put color red --timeout 1m");
}
