//! A vote counts only for what its voter has seen, and no operator alone reverses a decision.

use super::edition::develop_with;
use super::governance::{found, json, propose_replacement};
use super::history::{decide, flowed};
use super::operators::Site;
use serde_json::{Value, json};

fn develop() -> Site {
    develop_with("", |_| ()).0
}

fn report(site: &Site, line: &str, operator: &str) -> Value {
    json(site, &format!("{line} --json --dir {operator}"))
}

fn waiting(site: &Site) -> Vec<Value> {
    let agenda = report(site, "vote", "alice");
    agenda["proposals"].as_array().unwrap().iter().map(|proposal| proposal["number"].clone()).collect()
}

#[test]
fn a_third_operator_who_repeats_a_decided_command_opens_no_proposal() {
    let site = develop();
    site.run("client init --name shop --descriptor client/descriptor.toml --dir shop");
    let password = report(&site, "auth reset-root", "alice");
    site.agree(&format!("vote {} --dir bob", password["proposal"]["number"]));
    site.run("kv --dir client put hat stolen");
    site.run("client suspend client --dir dave");
    for line in [
        "undo --to 2 --client client",
        "client resume client",
        "client renew-suspension dave",
        "client add shop/shop.card --write shop/",
        "client grant shop --write shop/ --write prices/",
        "client grant shop --add --read stock/",
        "client budget shop --history-budget 4GiB",
        "auth enable",
        "auth disable",
        "alarm raise nospace",
        "alarm disarm",
    ] {
        let outcomes = ["alice", "bob", "carol"].map(|operator| report(&site, line, operator)["outcome"].clone());
        assert_eq!(outcomes, ["pending", "done", "unchanged"], "{line}");
    }
    assert!(waiting(&site).is_empty());
}

#[test]
fn every_command_that_proposes_can_be_tried_without_a_vote() {
    let site = develop();
    site.run("client init --name shop --descriptor client/descriptor.toml --dir shop");
    site.run("keyring add secret/ --without-shares --dir client");
    site.run("kv --dir client put hat green");
    site.run("client suspend client --dir dave");
    site.run("client revoke client --dir dave");
    for line in [
        "client add shop/shop.card --write shop/",
        "client grant client --replace --read shop/",
        "client budget client --history-budget 4GiB",
        "client revoke client",
        "client resume client",
        "client renew-suspension dave",
        "auth enable",
        "auth reset-root",
        "alarm raise corrupt",
        "erase hat --revision 2",
        "keyring remove secret/",
        "change propose --quota 4GiB --out change",
    ] {
        let tried = report(&site, &format!("{line} --dry-run"), "alice");
        assert_eq!((&tried["outcome"], &tried["password"]), (&json!("reviewed"), &Value::Null), "{line}");
    }
    assert_eq!(waiting(&site), [1]);
    assert!(!site.path("change").exists());
    assert!(flowed(&site.run("client revoke client --dry-run --dir bob")).contains("would vote for a proposal"));
}

#[test]
fn a_decision_ends_the_proposals_that_it_has_overtaken() {
    let site = develop();
    site.run("client grant client --replace --write stock/ --dir carol");
    let said = decide(&site, "client grant client --replace --write shop/");
    assert!(said.contains("Proposal 1 has ended"), "{said}");
    assert!(waiting(&site).is_empty());
    site.ends_with(1, "kv --dir client put stock/hat 1");
}

#[test]
fn a_vote_that_names_a_digest_is_not_cast_after_a_later_decision() {
    // Under the newest edition the decision would end the proposal.
    let (site, _) = develop_with("--edition 2027", |_| ());
    decide(&site, "client grant client --replace --write shop/ --write prices/");
    let addition = "client grant client --add --read stock/";
    let planned = report(&site, &format!("{addition} --dry-run"), "carol");
    let proposed = report(&site, addition, "carol");
    assert_eq!(planned["digest"], proposed["digest"]);
    let vote = format!("vote 2 --digest {}", proposed["digest"].as_str().unwrap());
    assert_eq!(report(&site, &format!("{vote} --dry-run"), "dave")["digest"], proposed["digest"]);

    let said = decide(&site, "client grant client --remove --write prices/");
    assert!(said.contains("Proposal 2 decides the same matter") && said.contains("the vote of carol"), "{said}");
    assert!(site.ends_with(1, &format!("{vote} --dir dave")).contains("another digest"));
    site.ends_with(1, "kv --dir client put prices/hat 1");

    let seen = report(&site, "vote 2 --dry-run", "dave");
    site.run(&format!("vote 2 --digest {} --dir dave", seen["digest"].as_str().unwrap()));
    site.run("kv --dir client put prices/hat 1");
}

#[test]
fn a_later_vote_withdraws_the_earlier_one_that_it_contradicts() {
    let site = develop();
    site.run("client grant client --replace --write shop/ --write prices/ --dir alice");
    site.run("alarm raise nospace --dir alice");
    site.run("client grant client --replace --write shop/ --dir bob");
    assert!(flowed(&site.run("vote 3 --dry-run --dir alice")).contains("proposal 1 would be withdrawn"));
    assert_eq!(waiting(&site), [1, 2, 3]);
    site.agree("vote 3 --dir alice");
    assert_eq!(waiting(&site), [2]);
}

#[test]
fn a_client_that_is_resumed_loses_nothing_and_needs_no_more_disk() {
    let site = develop();
    decide(&site, "client budget client --live-budget 1MiB --history-budget 1MiB");
    site.run("client suspend client --dir dave");
    let effect = &report(&site, "client resume client", "alice")["effect"];
    assert_eq!((&effect["lost"], &effect["added_disk_bytes"]), (&json!([]), &json!(0)));
}

#[test]
fn a_change_is_refused_if_it_would_undo_a_later_vote() {
    let mut site = found("shop/shop.card");
    site.run("kv --dir shop put shop/hat red --timeout 1m");
    propose_replacement(&mut site);
    let apply = site.approve("change");
    decide(&site, "client grant shop --replace --read shop/");
    site.ends_with(78, &apply.replace("--dir alice", "--dir shop"));
    let said = flowed(&site.ends_with(1, &apply));
    assert!(said.contains("a vote has changed the rights of shop"), "{said}");

    site.run("change propose --replace 3=erin/erin.card --remove-operator dave --dir alice --out again");
    site.run(&site.approve("again"));
    assert!(site.ends_with(1, "kv --dir shop put shop/hat green --timeout 1m").contains("lacks the right"));
}

#[test]
fn a_suspension_and_a_disarming_withdraw_the_votes_that_would_undo_them() {
    let site = found("shop/shop.card");
    site.run("client suspend shop --dir bob --timeout 1m");
    site.run("client resume shop --dir alice");
    site.run("alarm raise corrupt --dir alice");
    assert!(site.run("client suspend shop --dir alice").contains("proposal 1 is withdrawn"));
    assert!(site.run("alarm disarm --dir alice").contains("proposal 2 is withdrawn"));

    site.run("client resume shop --dir dave");
    site.ends_with(1, "kv --dir shop get shop/hat");
}
