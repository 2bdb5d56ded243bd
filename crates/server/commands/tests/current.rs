//! A backup of the current state is small, restores to what a full one does, and is verified as strictly.

use super::governance::{Gateway, found, http, json};
use super::history::decide;
use super::operators::Site;
use sha2::{Digest, Sha256};
use std::fs;

/// The frames of a snapshot, each with its length, and what comes before the first.
fn frames(file: &[u8]) -> Vec<&[u8]> {
    let (first_line, mut rest) = file.split_at("synod snapshot 2\n".len());
    let mut frames = vec![first_line];
    // The zeros and the checksum that end the file are no frame.
    while rest.len() > 32 && rest[..rest.len() - 32].iter().any(|byte| *byte != 0) {
        let length = u32::from_le_bytes(*rest.first_chunk().unwrap());
        let (frame, later) = rest.split_at(4 + length as usize);
        frames.push(frame);
        rest = later;
    }
    frames
}

/// Writes a file of these frames with a correct checksum, as a forger would.
fn forge(site: &Site, frames: &[&[u8]]) {
    let mut file = frames.concat();
    file.resize(file.len().next_multiple_of(512), 0);
    file.extend(Sha256::digest(&file));
    fs::write(site.path("forged"), file).unwrap();
}

#[test]
fn a_current_backup_has_the_live_keys_and_no_part_of_it_can_be_left_out() {
    let site = found("shop/shop.card");
    site.run("client init --name backup --descriptor shop/descriptor.toml --dir backup");
    site.run("kv --dir shop --timeout 1m put shop/gone soon");
    site.run("kv --dir shop del shop/gone");
    decide(&site, "client add backup/backup.card --snapshots");
    // These are more keys than one proof has, and each has earlier values.
    let line = |number: usize| format!("shop/{}\t{}\n", number % 300, format!("{number:04}").repeat(250));
    fs::write(site.path("lines"), (0..1500).map(line).collect::<String>()).unwrap();
    let mut import = site.command("kv --dir shop --timeout 1m import");
    assert!(import.stdin(fs::File::open(site.path("lines")).unwrap()).output().unwrap().status.success());
    let gateway = Gateway::start(&site, "shop");
    assert!(http(&gateway.address, "POST /v3/lease/grant", r#"{"TTL":3600,"ID":7}"#).contains("3600"));
    let leased = http(&gateway.address, "POST /v3/kv/put", r#"{"key":"c2hvcC9rZXk=","value":"dg==","lease":7}"#);
    assert!(leased.contains("revision"), "{leased}");

    let full = json(&site, "snapshot save full --dir backup --json");
    let current = json(&site, "snapshot save current --current --dir backup --json");
    assert!(current["bytes"].as_u64().unwrap() * 3 < full["bytes"].as_u64().unwrap(), "{current} {full}");
    let verified = json(&site, "snapshot verify current --current --descriptor backup --json");
    assert_eq!((&verified["keys"], &verified["current_only"]), (&301.into(), &true.into()));
    site.run("snapshot verify full --descriptor backup");
    assert!(site.ends_with(4, "snapshot verify current --descriptor backup").contains("history"));
    assert!(site.ends_with(4, "snapshot verify current --full --descriptor backup").contains("history"));
    site.run("snapshot restore full --descriptor backup --out first");
    site.run("snapshot restore current --descriptor backup --check first");
    assert!(site.ends_with(4, "audit log --snapshot current --descriptor backup").contains("--current"));

    let file = fs::read(site.path("current")).unwrap();
    let frames = frames(&file);
    forge(&site, &frames);
    site.run("snapshot verify forged --current --descriptor backup");
    assert!(frames.len() >= 7, "the values are in one chunk");
    for missing in 2..frames.len() {
        forge(&site, &[&frames[..missing], &frames[missing + 1..]].concat());
        site.ends_with(4, "snapshot verify forged --current --descriptor backup");
    }
    forge(&site, &[&[&b"synod snapshot 1\n"[..]], &frames[1..]].concat());
    site.ends_with(4, "snapshot verify forged --current --descriptor backup");
}
