//! The jobs for which the manual uses the file, with as many commands as it says.

use super::{flowed, with_shop};
use crate::operators::{NAMES, Site, make_cards};
use serde_json::json;
use std::fs;
use std::time::SystemTime;

fn operators(names: &[&str]) -> String {
    names.iter().map(|name| format!("[operators.{name}]\ncard = '{name}/{name}.card'\n")).collect()
}

fn set_up(site: &mut Site) {
    make_cards(site);
    site.write_file(&operators(&NAMES[..4]));
    site.add_client("gateway", "write = ['']");
    site.add_client("backup", "snapshots = true");
    let name = site.plan("")["digest"].as_str().unwrap().to_owned();
    assert!(site.ends_with(64, "apply cluster.toml --dir alice").contains("nothing was signed"));
    assert!(!site.path("cluster.signed").exists());
    assert!(site.apply("alice", &name).contains("these operators: bob, carol, dave."));
    assert!(!site.apply("alice", &name).contains("You have signed"));
    for party in ["gateway", "bob", "carol", "dave", "alice", "bob", "carol", "gateway", "backup"] {
        site.apply(party, &name);
    }
    assert!(site.apply("dave", &name).contains("nothing to do"));
    for name in &NAMES[..4] {
        site.start(name);
    }
    site.run("kv --dir gateway put hat red --timeout 1m");
}

/// The plan has a vote and a change, and Bob's key is offline.
fn replace_dave(site: &mut Site) {
    site.stop("dave");
    site.edit(&operators(&["dave"]), &operators(&["erin"]));
    site.add_client("shop", "write = ['shop/']");
    let digest = site.digest();
    assert!(site.apply("alice", &digest).contains("approvals of 2 of these operators: bob, carol, dave."));
    site.apply("erin", &digest);
    site.start("erin");
    assert!(site.apply("bob/client", &digest).contains("also with the operator's folder of bob"));
    assert!(site.apply("bob/operator", &digest).contains("You have approved"));
    // The votes are decided by now, and Carol still knows the plan by its digest.
    assert!(site.apply("carol", &digest).contains("The cluster is in epoch 1"));
    site.apply("shop", &digest);
    site.run("kv --dir shop put shop/hat blue --timeout 1m");
    site.run("plan cluster.toml --dir erin");
}

fn rotate_keys_of_bob(site: &Site) {
    site.run("rotate --dir bob/replica");
    site.run("rotate --dir bob/operator");
    let next = "'bob/operator/bob-next.card'\nreplicas = [{ card = 'bob/replica/replica-1-next.card' }]";
    site.edit("'bob/bob.card'", next);
    let digest = site.digest();
    for name in ["alice", "carol", "bob"] {
        site.apply(name, &digest);
    }
    assert!(!site.path("bob/operator/next").exists());
    site.run("plan cluster.toml --dir alice --timeout 1m");
}

/// The file has revoked one client and restricted another since the backup.
fn restore(site: &mut Site) {
    site.run("snapshot save nightly.snapshot --dir backup");
    site.run("client suspend gateway --dir alice");
    site.export();
    let file = site.file();
    let clients = &file[file.find("[clients.").unwrap()..file.find("[clients.shop]").unwrap()];
    for name in ["alice", "bob", "carol", "erin"] {
        site.stop(name);
    }
    for name in NAMES {
        fs::rename(site.path(name), site.path(&format!("old-{name}"))).unwrap();
    }
    make_cards(site);
    let now = humantime::format_rfc3339_seconds(SystemTime::now());
    site.write_file(&format!("[restore]\ntime = {now}\n{}{clients}", operators(&NAMES[..4])));
    site.edit("write = [\"\"]", "read = ['']");
    let backup = "--restore nightly.snapshot --descriptor old-alice";
    assert!(site.ends_with(78, &format!("plan cluster.toml {backup}")).contains("this client is suspended"));
    site.edit("suspended = true", "");
    let name = site.plan(backup)["digest"].as_str().unwrap().to_owned();
    assert!(site.apply_ends_with(78, "old-alice", &name).contains("belongs to another cluster"));
    for operator in &NAMES[..4] {
        site.apply(&format!("{operator} {backup}"), &name);
    }
    for operator in &NAMES[..4] {
        site.spawn(operator, &format!("apply cluster.toml --dir {operator} --start"));
    }
    for client in ["gateway", "shop"] {
        site.apply(client, &name);
    }
    assert_eq!(site.run("kv --dir gateway get shop/hat --timeout 1m"), "blue\n");
    site.ends_with(1, "kv --dir gateway put hat green");
    assert!(!site.run("client list --dir alice").contains("shop"));
    site.run("plan cluster.toml --dir bob");
}

#[test]
fn a_cluster_is_set_up_changed_and_restored_by_its_file() {
    let mut site = Site::new();
    set_up(&mut site);
    replace_dave(&mut site);
    rotate_keys_of_bob(&site);
    restore(&mut site);
}

#[test]
fn one_command_of_each_voter_undoes_a_theft_and_revokes_the_key() {
    for is_suspended in [true, false] {
        let site = with_shop("");
        site.run("kv --dir shop put shop/hat red");
        site.run("kv --dir shop put shop/hat stolen");
        if is_suspended {
            site.run("client suspend shop --dir alice");
        }
        site.export();
        site.edit("[clients.shop]\n", "[clients.shop]\nstolen_after = 3\n");
        let plan = site.plan("--dir bob");
        let kinds: Vec<_> = plan["votes"].as_array().unwrap().iter().map(|vote| &vote["action"]["kind"]).collect();
        let order =
            if is_suspended { json!(["undo", "renew-suspension", "revoke"]) } else { json!(["revoke", "undo"]) };
        assert_eq!(json!(kinds), order);

        let digest = site.digest();
        site.apply("alice", &digest);
        // This is how far a second voter has come that is killed after its first vote.
        site.agree("vote 2 --dir bob");
        assert!(site.apply("bob", &digest).contains("The cluster is as its file says"));
        assert_eq!(site.run("kv --dir client get shop/hat"), "red\n");
        assert!(!site.run("client list --dir alice").contains("shop"));
        assert!(site.apply("alice", &digest).contains("nothing to do") && site.has_no_proposals());
        site.run("client suspend client --dir alice");
    }
}

#[test]
fn one_plan_has_many_clients_and_a_new_budget_for_their_account() {
    let site = with_shop("");
    site.edit("write = ['shop/']", "write = ['shop/']\naccount = 'shop'");
    site.decide_file();
    let rights = "account = 'shop'\nlive_budget = '8MiB'\nhistory_budget = '64MiB'";
    site.edit("account = 'shop'", rights);
    for number in 0..40 {
        site.add_client(&format!("shop-{number}"), &format!("write = ['shop/']\n{rights}"));
    }
    let plan = site.plan("--dir alice");
    assert_eq!(plan["votes"][40]["effect"]["lost"].as_array().unwrap().len(), 2);
    site.decide_file();
    assert!(site.has_no_proposals());
}

#[test]
fn under_the_earlier_edition_the_voters_of_a_large_plan_take_turns() {
    let site = with_shop("--edition 2027");
    for number in 0..20 {
        site.add_client(&format!("reader-{number}"), "read = ['']");
    }
    let digest = site.digest();
    assert!(site.apply("alice", &digest).contains("no room for more"));
    site.apply("bob", &digest);
    assert!(site.apply("alice", &digest).contains("The cluster is as its file says"));
}

#[test]
fn keys_are_made_once() {
    let site = Site::new();
    let commands = ["init --name alice --address 127.0.0.1 --dir alice", "client init --name shop --dir shop"];
    for (command, card) in commands.into_iter().zip(["alice/alice.card", "shop/shop.card"]) {
        site.run(command);
        let first = fs::read(site.path(card)).unwrap();
        assert!(flowed(&site.run(command)).contains("nothing was made"));
        assert_eq!(fs::read(site.path(card)).unwrap(), first);
    }
    assert!(site.ends_with(78, "init --name alice --address 127.0.0.2 --dir alice").contains("other options"));
    site.ends_with(78, "client init --name shop --snapshots --dir shop");
    site.ends_with(78, "client init --name other --dir shop");
}
