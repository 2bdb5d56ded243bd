//! No command agrees to what its arguments do not spell out, unless it gets a digest or a person confirms it.

use super::edition::develop_with;
use super::governance::json;
use super::history::{decide, flowed};
use super::operators::Site;
use rustix::fs::{Mode, OFlags, open};
use rustix::io::{FdFlags, fcntl_setfd};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::process::Child;

/// A command at a terminal that waits for the answer to its question.
pub(crate) struct Question {
    process: Child,
    keyboard: File,
    /// All that the command has printed so far.
    pub(crate) screen: String,
}

impl Question {
    pub(crate) fn of(site: &Site, line: &str) -> Self {
        let mut keyboard = File::from(openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).unwrap());
        fcntl_setfd(&keyboard, FdFlags::CLOEXEC).unwrap();
        grantpt(&keyboard).and_then(|()| unlockpt(&keyboard)).unwrap();
        let flags = OFlags::RDWR | OFlags::NOCTTY | OFlags::CLOEXEC;
        let device = open(ptsname(&keyboard, Vec::new()).unwrap(), flags, Mode::empty()).unwrap();
        let process = site.command(line).stdin(device.try_clone().unwrap()).stdout(device).spawn().unwrap();
        let mut screen = Vec::new();
        while !screen.ends_with(b"[y/N] ") {
            let mut byte = [0];
            let is_running = keyboard.read_exact(&mut byte).is_ok();
            assert!(is_running, "`{line}` has asked nothing:\n{}", String::from_utf8_lossy(&screen));
            screen.extend(byte);
        }
        Self { process, keyboard, screen: flowed(&String::from_utf8(screen).unwrap()) }
    }

    /// Types a line, and returns the exit code.
    pub(crate) fn answer(mut self, line: &str) -> Option<i32> {
        writeln!(self.keyboard, "{line}").unwrap();
        // Reading fails when the command has ended. Until then it must not wait for a full terminal.
        _ = self.keyboard.read_to_end(&mut Vec::new());
        self.process.wait().unwrap().code()
    }
}

#[test]
fn a_vote_shows_its_proposal_first_and_is_cast_only_after_a_yes() {
    let (site, _) = develop_with("", |_| ());
    site.run("kv --dir client put color blue");
    site.run("undo --to 1 --dir carol");
    let said = flowed(&site.ends_with(64, "vote 1 --dir bob"));
    assert!(said.contains("Proposal 1 by carol") && said.contains("add --digest"), "{said}");
    site.ends_with(64, "vote 1 --dir bob --json");
    let question = Question::of(&site, "vote 1 --dir bob");
    assert!(question.screen.contains("Proposal 1 by carol") && question.screen.contains("`color`"));
    assert_eq!(question.answer(""), Some(1));
    assert_eq!(site.run("kv --dir client get color"), "blue\n");

    assert_eq!(Question::of(&site, "vote 1 --dir bob").answer("y"), Some(0));
    site.ends_with(1, "kv --dir client get color");
}

#[test]
fn a_yes_does_not_count_after_another_decision_has_changed_the_effect() {
    // Under the newest edition the decision would end the proposal.
    let (site, _) = develop_with("--edition 2027", |_| ());
    site.run("client grant client --replace --write stock/ --dir carol");
    let question = Question::of(&site, "vote 1 --dir dave");
    decide(&site, "client grant client --replace --read shop/");
    assert_eq!(question.answer("y"), Some(1));
    site.ends_with(1, "kv --dir client put stock/hat red");
}

#[test]
fn a_change_is_approved_only_with_its_digest_or_after_a_yes() {
    let (site, _) = develop_with("", |_| ());
    site.run("change propose --quota 3GiB --dir dave --out change");
    let approve = "change approve change --dir alice";
    let reviewed = site.reviewed(approve);
    fs::remove_file(site.path("change")).unwrap();
    site.run("change propose --retention 1s --dir dave --out change");
    assert!(site.ends_with(1, &reviewed).contains("another digest"));
    site.ends_with(64, approve);
    assert_eq!(Question::of(&site, approve).answer("n"), Some(1));
    assert!(!site.path("alice.approval").exists());
    assert_eq!(Question::of(&site, approve).answer("y"), Some(0));
    assert!(site.path("alice.approval").exists());
}

#[test]
fn neither_the_keys_of_a_carried_card_nor_the_loss_of_a_right_get_a_vote_unseen() {
    let (site, _) = develop_with("", |_| ());
    let made = json(&site, "client init --name shop --descriptor client/descriptor.toml --dir shop --json");
    let fingerprint = made["fingerprints"]["client"].as_str().unwrap();
    site.run("client init --name shop --descriptor client/descriptor.toml --dir forger");
    let add = "client add shop.card --write shop/";
    fs::copy(site.path("forger/shop.card"), site.path("shop.card")).unwrap();
    site.ends_with(64, &format!("{add} --dir alice"));
    site.ends_with(78, &format!("{add} --fingerprint {fingerprint} --dir alice"));
    fs::copy(site.path("shop/shop.card"), site.path("shop.card")).unwrap();
    decide(&site, &format!("{add} --fingerprint {fingerprint}"));

    assert!(site.ends_with(64, "client grant shop --read prices/ --dir alice").contains("--replace"));
    assert!(!site.run("vote --dir bob").contains("Proposal "));
    decide(&site, "client grant shop --write shop/ --read prices/");
}
