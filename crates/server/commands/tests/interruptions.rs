//! A command whose replicas stop answering says how far it has come, and how to go on.

use super::governance::{found, json};
use super::history::{flowed, register};
use super::operators::{NAMES, Site};
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read};
use std::process::{Child, Stdio};
use std::time::{Duration, Instant};

fn begin(site: &Site, line: &str) -> Child {
    site.command(line).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap()
}

/// Stops all replicas until a command has given up, and returns its error.
fn interrupt(site: &mut Site, command: Child) -> String {
    for name in &NAMES[..4] {
        site.stop(name);
    }
    let ended = command.wait_with_output().unwrap();
    let error = flowed(&String::from_utf8(ended.stderr).unwrap());
    assert_eq!(ended.status.code(), Some(3), "{error}");
    for name in &NAMES[..4] {
        site.start(name);
    }
    site.run("kv --dir shop --timeout 1m put shop/alive yes");
    error
}

#[test]
fn a_backup_and_an_undo_that_lose_their_replicas_say_how_far_they_have_come() {
    let mut site = found("shop/shop.card");
    // These keys take several chunks of a backup, and several steps of an undo.
    let line = |number: usize| format!("shop/k{number}\t{number:0200}\n");
    fs::write(site.path("lines"), (0..12_000).map(line).collect::<String>()).unwrap();
    let mut import = site.command("kv --dir shop --timeout 1m import");
    assert!(import.stdin(File::open(site.path("lines")).unwrap()).output().unwrap().status.success());
    register(&site, "backup", "--snapshots");

    let mut save = begin(&site, "snapshot save - --dir backup");
    save.stdout.as_mut().unwrap().read_exact(&mut [0; 16]).unwrap();
    let error = interrupt(&mut site, save);
    assert!(error.contains("entries. Run the command again; it begins anew"), "{error}");

    site.run("undo --to 1 --prefix shop/k --dir alice");
    let mut undo = begin(&site, "undo --to 1 --prefix shop/k --dir bob --timeout 8s");
    assert!(BufReader::new(undo.stdout.as_mut().unwrap()).lines().any(|line| line.unwrap().contains("has begun")));
    let error = interrupt(&mut site, undo);
    assert!(error.contains("HAS BEGUN") && !error.contains("nothing was done"), "{error}");

    let deadline = Instant::now() + Duration::from_secs(120);
    while !flowed(&site.run("audit status --dir alice")).contains("The last undo has ended") {
        assert!(Instant::now() < deadline, "the undo does not go on by itself");
    }
    site.ends_with(1, "kv --dir shop get shop/k7");
    let take_back = error[error.find("undo --to").unwrap()..].replace('\'', "").replace("--dir FOLDER", "");
    let preview = json(&site, &format!("{take_back} --dry-run --json --dir alice"));
    assert_eq!(preview["restored"].as_array().unwrap().len(), 12_000);
}
