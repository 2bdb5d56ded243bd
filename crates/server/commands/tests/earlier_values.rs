//! An erasure takes the earlier values of its key along, and is never reported as complete while one is left.

use super::edition::develop_with;
use super::etcd_snapshot;
use super::governance::json;
use super::history::{decide, flowed};
use super::operators::Site;
use serde_json::json;
use std::fs::{self, File};

/// Writes a key, and returns the revision.
fn put(site: &Site, key: &str, value: &str) -> u64 {
    json(site, &format!("kv --dir client --json --timeout 1m put {key} {value}"))["revision"].as_u64().unwrap()
}

/// How often a reader finds a value in the history of the key `password`.
fn copies(site: &Site, value: &str) -> usize {
    let log = json(site, "audit log --key password --values --limit 1000 --json --dir client");
    log["changes"].as_array().unwrap().iter().filter(|change| change["value"] == value).count()
}

#[test]
fn an_erasure_lists_and_erases_the_earlier_values_and_names_the_later_ones() {
    let (site, _) = develop_with("", |_| ());
    let first = put(&site, "password", "leaked");
    site.run("kv --dir client del password");
    let second = put(&site, "password", "leaked");
    let later = put(&site, "password", "later");
    put(&site, "password", "current");

    let proposed = json(&site, &format!("erase password --revision {second} --json --dir alice"));
    assert_eq!(proposed["action"]["revisions"], json!([second, first]));
    let number = &proposed["proposal"]["number"];
    let review = flowed(&site.run(&format!("vote {number} --dry-run --dir bob")));
    assert!(review.contains(&format!("got at revisions {second} and {first},")), "{review}");
    assert!(review.contains("1 later value STAYS") && review.contains(&format!("the revision {later}.")), "{review}");

    let voted = json(&site, &(site.reviewed(&format!("vote {number} --dir bob")) + " --json"));
    assert_eq!(voted["result"]["revisions"], json!([second, first]));
    assert_eq!(["leaked", "later", "current"].map(|value| copies(&site, value)), [0, 1, 1]);
    site.ends_with(1, &format!("erase password --revision {second} --dir alice"));
}

#[test]
fn more_values_than_a_proposal_holds_take_several_and_only_the_last_one_succeeds() {
    let (site, _) = develop_with("", |_| ());
    fs::write(site.path("settings"), "password\tleaked\n".repeat(129)).unwrap();
    let mut import = site.command("kv --dir client --timeout 1m import");
    assert!(import.stdin(File::open(site.path("settings")).unwrap()).output().unwrap().status.success());
    let erase = format!("erase password --revision {}", put(&site, "password", "leaked"));
    put(&site, "password", "changed");

    let number = &json(&site, &format!("{erase} --json --dir alice"))["proposal"]["number"];
    let said = flowed(&site.ends_with(1, &site.reviewed(&format!("vote {number} --dir bob"))));
    assert!(said.contains("NOT FINISHED. The history still has 66 values"), "{said}");

    // The second operator carries one proposal out, and makes the next.
    assert!(decide(&site, &erase).contains("still has 2 values"));
    assert_eq!(copies(&site, "leaked"), 2);
    assert!(flowed(&site.run(&format!("{erase} --dir carol"))).contains("The value is erased"));
    assert_eq!(copies(&site, "leaked"), 0);
}

#[test]
fn the_same_command_votes_for_the_waiting_proposal_although_a_value_has_gone_since() {
    let (site, _) = develop_with("", |_| ());
    let first = put(&site, "password", "leaked");
    let second = put(&site, "password", "leaked");
    let third = put(&site, "password", "later");
    put(&site, "password", "current");
    // This proposal covers the others, but nobody else has asked for its later value.
    site.run(&format!("erase password --revision {third} --dir dave"));
    site.run(&format!("erase password --revision {second} --dir carol"));
    decide(&site, &format!("erase password --revision {first}"));

    let done = json(&site, &format!("erase password --revision {second} --json --dir alice"));
    assert_eq!((&done["outcome"], &done["result"]["revisions"]), (&json!("done"), &json!([second])));
    assert_eq!(copies(&site, "later"), 1);
}

/// A cluster that has begun with the keys `/app/001` and `/app/002` of an etcd.
fn imported_cluster() -> Site {
    let source = Site::new();
    fs::write(source.path("etcd.db"), etcd_snapshot("3.6")).unwrap();
    source.run("snapshot import --file etcd.db --out first.state");
    develop_with(&format!("--from {}", source.path("first.state").display()), |_| ()).0
}

fn mod_revision(site: &Site, key: &str) -> u64 {
    json(site, &format!("kv --dir client --json get {key}"))["entry"]["mod_revision"].as_u64().unwrap()
}

#[test]
fn an_erasure_is_refused_while_it_would_hide_the_revision_of_an_imported_value() {
    let site = imported_cluster();
    let imported = mod_revision(&site, "/app/001");
    let leaked = put(&site, "/app/001", "leaked");
    put(&site, "/app/001", "changed");

    let erase = format!("erase /app/001 --revision {leaked}");
    let said = flowed(&site.ends_with(1, &format!("{erase} --dir alice")));
    assert!(said.contains(&format!("etcdctl get --rev {} ", leaked - 1)), "{said}");
    assert!(!site.run("vote --dir bob").contains("/app/001"));

    decide(&site, &format!("erase /app/001 --revision {imported}"));
    assert!(decide(&site, &erase).contains("The value is erased"));
}

#[test]
fn an_imported_value_whose_revision_is_compacted_holds_up_no_erasure_and_is_not_left_in_silence() {
    let site = imported_cluster();
    let other = mod_revision(&site, "/app/002");
    let leaked = put(&site, "/app/001", "leaked");
    for key in ["/app/002", "/app/001"] {
        put(&site, key, "changed");
    }
    decide(&site, &format!("erase /app/002 --revision {other}"));

    let erase = format!("erase /app/001 --revision {leaked}");
    let said = flowed(&site.run(&format!("{erase} --dir alice")));
    assert!(said.contains(&format!("revision {leaked} would STAY")) && !said.contains("--rev "), "{said}");
    assert!(flowed(&site.ends_with(1, &format!("{erase} --dir bob"))).contains("STILL HAS its value"));
}
