//! A program holds a ceremony, changes the cluster and votes. It reads only exit codes and what `--json` prints.

use super::operators::{NAMES, Site, make_cards};
use serde_json::{Value, json};
use std::fs;
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;

const CARDS: &str = "alice/alice.card bob/bob.card carol/carol.card dave/dave.card";

/// Runs a step with `--json`, and returns its report. All of standard output has to be one object with this outcome.
fn step(site: &Site, outcome: &str, line: &str) -> Value {
    let ended = site.command(line).arg("--json").output().unwrap();
    let report: Value = serde_json::from_slice(&ended.stdout).unwrap_or_else(|_| panic!("{line}: {ended:?}"));
    assert_eq!(report["outcome"], outcome, "{line}: {report}");
    assert_eq!(ended.status.code().map(i64::from), report["code"].as_i64().or(Some(0)), "{line}");
    assert_eq!(ended.status.success(), outcome != "failed", "{line}");
    if let Some(password) = report["password"].as_str() {
        assert!(!String::from_utf8(ended.stderr).unwrap().contains(password));
    }
    report
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap()
}

/// One field of each report, as words of a command line.
fn words(reports: &[Value], key: &str) -> String {
    reports.iter().map(|report| text(&report[key])).collect::<Vec<_>>().join(" ")
}

fn hold_the_ceremony(site: &mut Site) {
    let ports = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
    let mut cards = Vec::new();
    for (name, at) in NAMES.iter().zip(ports.endpoints) {
        let init = format!("init --name {name} --address {} --admin {} --dir {name}", at.address, at.admin);
        cards.push(step(site, "done", &init));
    }
    let terms = "--edition 2027 --window 16";
    let draft = step(site, "done", &format!("genesis draft {} {terms} --out draft", words(&cards, "card")));
    let (file, digest) = (text(&draft["file"]), text(&draft["digest"]));
    let mut signed = Vec::new();
    for (position, card) in cards.iter().enumerate() {
        let sign = format!("genesis sign {file} --dir {}", text(&card["folders"]["operator"]));
        let review = step(site, "reviewed", &format!("{sign} --dry-run"));
        assert_eq!(review["digest"], digest);
        assert_eq!(text(&review["descriptor"]["replicas"][position]["fingerprint"]), card["fingerprints"]["replica"]);
        assert!(review["warnings"].to_string().contains("share the host"), "{review}");
        signed.push(step(site, "done", &format!("{sign} --digest {digest}")));
    }
    step(site, "failed", &format!("join {file} {} --dir alice", words(&signed[..3], "signature")));
    for name in &NAMES[..4] {
        let join = format!("join {file} {} --dir {name} --name {digest}", words(&signed, "signature"));
        let joined = step(site, "done", &join);
        site.start_in(name, text(&joined["folders"]["replica"]));
    }
}

/// Has Alice propose, and Bob review and vote. Returns the report of Bob's vote.
fn decide(site: &Site, line: &str) -> Value {
    let proposed = step(site, "pending", &format!("{line} --dir alice --timeout 1m"));
    let vote = format!("vote {} --dir bob --timeout 1m", proposed["proposal"]["number"]);
    assert_eq!(step(site, "reviewed", &format!("{vote} --dry-run"))["action"], proposed["action"]);
    step(site, "done", &format!("{vote} --digest {}", text(&proposed["digest"])))
}

fn govern(site: &Site) {
    let shop = step(site, "done", "client init --name shop --descriptor bob/client/descriptor.toml --dir shop");
    let added = decide(site, &format!("client add {} --write=", text(&shop["card"])));
    assert_eq!(text(&added["action"]["client"]["fingerprint"]), shop["fingerprints"]["client"]);
    assert_eq!(added["action"]["rights"]["write"], json!([""]));
    site.run("kv --dir shop put hat red --timeout 1m");
    site.run("kv --dir shop put hat stolen --timeout 1m");
    let witness = "audit witness seen --dir shop --timeout 1m";
    let first = step(site, "done", witness);
    step(site, "unchanged", "undo --to 3 --dir alice");
    let undone = decide(site, "undo --to 2");
    assert_eq!(undone["preview"]["restored"], json!(["hat"]));
    assert_eq!(undone["result"]["counts"]["restored"], 1);
    step(site, "failed", "erase hat --revision 4 --dir alice");
    assert_eq!(decide(site, "erase hat --revision 3")["result"]["compacted"], 4);
    assert_eq!(step(site, "done", witness)["records_at_last_check"], first["records"].as_u64().unwrap());
    step(site, "done", "client suspend shop --dir carol");
    assert_eq!(decide(site, "client resume shop")["action"]["client"]["key"], text(&added["action"]["client"]["key"]));
    assert_eq!(text(&step(site, "failed", "auth reset-root --dir shop")["password"]).len(), 32);
    let reset = step(site, "pending", "auth reset-root --dir alice");
    assert_eq!(text(&reset["password"]).len(), 32);
    step(site, "withdrawn", &format!("vote {} --withdraw --dir alice", reset["proposal"]["number"]));
    step(site, "unchanged", "alarm disarm --dir alice");
}

fn change(site: &Site) {
    fs::create_dir(site.path("mail")).unwrap();
    let rotated = step(site, "done", "rotate --dir bob/operator");
    let edits = format!("--rotate {} --quota 4GiB", text(&rotated["card"]));
    let proposed = step(site, "done", &format!("change propose {edits} --dir alice --out mail/change"));
    let file = text(&proposed["file"]);
    let mut approved = Vec::new();
    for name in &NAMES[..usize::try_from(proposed["approvals_needed"].as_u64().unwrap()).unwrap()] {
        let plan = step(site, "reviewed", &format!("change approve {file} --dir {name} --dry-run"));
        assert_eq!([&plan["before"]["terms"]["quota"], &plan["after"]["terms"]["quota"]], [2_u64 << 30, 4 << 30]);
        assert_eq!(text(&plan["after"]["operators"][1]["fingerprint"]), rotated["fingerprints"]["operator"]);
        let approve = format!("change approve {file} --dir {name} --digest {}", text(&plan["digest"]));
        approved.push(step(site, "done", &approve));
    }
    assert!(site.agree(&format!("change approve {file} --dir dave")).contains(" mail/*.approval"));
    let apply = |approved| format!("change apply {file} {} --dir carol --timeout 1m", words(approved, "approval"));
    step(site, "failed", &apply(&approved[1..]));
    assert_eq!(step(site, "done", &apply(&approved))["epoch"], 1);
    assert_eq!(step(site, "unchanged", &apply(&approved))["digest"], text(&proposed["digest"]));
}

#[test]
fn a_ceremony_votes_and_a_change_can_be_driven_by_json() {
    let mut site = Site::new();
    hold_the_ceremony(&mut site);
    govern(&site);
    change(&site);
    assert_eq!(site.run("kv --dir shop get hat --timeout 1m"), "red\n");
}

#[test]
fn json_signs_neither_an_exchanged_draft_nor_a_card_that_was_not_endorsed() {
    let site = Site::new();
    make_cards(&site);
    let further = step(&site, "done", "init --name alice --address 127.0.0.1:1 --replica-only --dir further");
    let draft = |more: &str| {
        step(&site, "done", &format!("genesis draft {CARDS} {more} --edition 2027 --out new"));
        fs::rename(site.path("new"), site.path("draft")).unwrap();
    };
    let sign = "genesis sign draft --dir alice";
    draft(text(&further["card"]));
    assert!(step(&site, "failed", sign)["warnings"].to_string().contains("NOT SIGNED"));
    step(&site, "done", &site.reviewed(&format!("endorse {} --dir alice", text(&further["card"]))));
    draft(text(&further["card"]));
    let reviewed = site.reviewed(sign);
    draft("--quota 1GiB");
    assert!(text(&step(&site, "failed", &reviewed)["error"]).contains("another digest"));
    assert!(!site.path("alice.signature").exists());
}
