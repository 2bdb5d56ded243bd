//! No export and no import makes a key with a lease last for ever, unless it is told to.

use super::edition::develop_with;
use super::governance::{Gateway, http, json};
use super::history::flowed;
use super::operators::Site;
use std::fs::{self, File};

/// Imports a file with this text, checks the exit code, and returns the printed keys and the messages.
fn import(site: &Site, code: i32, options: &str, text: &str) -> (String, String) {
    fs::write(site.path("input"), text).unwrap();
    let mut command = site.command(&format!("kv --dir client --timeout 1m import {options}"));
    let ended = command.stdin(File::open(site.path("input")).unwrap()).output().unwrap();
    let messages = flowed(&String::from_utf8(ended.stderr).unwrap());
    assert_eq!(ended.status.code(), Some(code), "{messages}");
    (String::from_utf8(ended.stdout).unwrap(), messages)
}

#[test]
fn a_lock_ends_with_its_lease_whatever_is_exported_and_imported() {
    let (site, _) = develop_with("", |_| ());
    let gateway = Gateway::start(&site, "client");
    let call = |path: &str, body: &str| {
        let answer = http(&gateway.address, &format!("POST /v3/{path}"), body);
        assert!(answer.contains(" 200 "), "{answer}");
    };
    // The key `lock` gets the value `held`.
    let take_lock = |lease: u32| {
        call("lease/grant", &format!(r#"{{"ID":{lease},"TTL":3600}}"#));
        call("kv/put", &format!(r#"{{"key":"bG9jaw==","value":"aGVsZA==","lease":{lease}}}"#));
    };
    take_lock(7);

    let exported = site.run("kv --dir client range a --jsonl");
    let lines = [r#"{"key":"hat","value":"red"}"#, r#"{"key":"lock","value":"held","lease":true}"#];
    assert_eq!(exported.lines().collect::<Vec<_>>(), lines);
    assert_eq!(json(&site, "kv --dir client --json range lock")["entries"][0]["lease"], true);
    assert!(flowed(&site.ends_with(64, "kv --dir client range a")).contains("cannot represent its lease"));
    assert_eq!(site.run("kv --dir client range a --without-leases"), "hat\tred\nlock\theld\n");

    // The key comes twice and in several requests, so that a line waits for one that is not written.
    let others: String = (0..70).map(|number| format!("other-{number}\tx\n")).collect();
    let (keys, messages) = import(&site, 1, "", &format!("lock\tstale\n{others}lock\tstale\n"));
    assert!(keys.lines().count() == 70 && !keys.contains("lock"), "{keys}");
    assert!(messages.contains("key `lock` has a lease") && messages.contains("70 keys were written"), "{messages}");
    assert_eq!(site.run("kv --dir client get lock"), "held\n");

    call("lease/revoke", r#"{"ID":7}"#);
    let (keys, messages) = import(&site, 0, "", &exported);
    assert!(keys == "hat\n" && messages.contains("1 key that had a lease was skipped"), "{keys}{messages}");
    site.ends_with(1, "kv --dir client get lock");

    take_lock(8);
    import(&site, 0, "--without-leases", &exported);
    call("lease/revoke", r#"{"ID":8}"#);
    assert_eq!(site.run("kv --dir client get lock"), "held\n");
    assert!(import(&site, 0, "", "").1.contains("0 keys were written"));
}
