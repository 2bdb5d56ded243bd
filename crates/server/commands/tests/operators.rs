//! Four operators make a cluster of real processes on this machine, change it, and govern a client.

use super::PROGRAM;
use std::collections::BTreeMap;
use std::fs::{self, File};
use std::path::PathBuf;
use std::process::{Child, Command};
use synod_folders::genesis::DevOptions;
use synod_kernel::Protocol;
use tempfile::TempDir;

pub(crate) const NAMES: [&str; 5] = ["alice", "bob", "carol", "dave", "erin"];

/// The folder in which all commands run, and the replicas that run in it.
pub(crate) struct Site {
    folder: TempDir,
    replicas: BTreeMap<&'static str, Child>,
}

impl Site {
    pub(crate) fn new() -> Self {
        Self { folder: tempfile::tempdir().unwrap(), replicas: BTreeMap::new() }
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    pub(crate) fn command(&self, line: &str) -> Command {
        let mut command = Command::new(PROGRAM);
        command.args(line.split_whitespace()).current_dir(self.folder.path());
        command
    }

    /// Runs a command, checks its exit code, and returns all that it has printed.
    pub(crate) fn ends_with(&self, code: i32, line: &str) -> String {
        let ended = self.command(line).output().unwrap();
        let text = String::from_utf8([ended.stdout, ended.stderr].concat()).unwrap();
        assert_eq!(ended.status.code(), Some(code), "{line}\n{text}");
        // On a busy machine, any command may say that it takes a while to connect.
        text.split_inclusive('\n').filter(|line| !line.starts_with("still connecting")).collect()
    }

    pub(crate) fn run(&self, line: &str) -> String {
        self.ends_with(0, line)
    }

    /// Reviews what a command would sign or vote for, and returns the command with the digest that agrees to that.
    pub(crate) fn reviewed(&self, line: &str) -> String {
        let review = self.run(&format!("{line} --dry-run"));
        let digest = review.rsplit_once("--digest ").unwrap().1.split_whitespace().next().unwrap();
        format!("{line} --digest {digest}")
    }

    /// Runs a command that signs or votes, with the digest of its review.
    pub(crate) fn agree(&self, line: &str) -> String {
        self.run(&self.reviewed(line))
    }

    pub(crate) fn start(&mut self, name: &'static str) {
        self.start_in(name, &format!("{name}/replica"));
    }

    pub(crate) fn start_in(&mut self, name: &'static str, folder: &str) {
        self.spawn(name, &format!("start --dir {folder}"));
    }

    /// Starts a command that runs a replica.
    pub(crate) fn spawn(&mut self, name: &'static str, line: &str) {
        let log = File::create(self.folder.path().join(format!("{name}.log"))).unwrap();
        let mut command = self.command(line);
        self.replicas.insert(name, command.stdout(log.try_clone().unwrap()).stderr(log).spawn().unwrap());
    }

    /// Waits for a replica that has left the cluster.
    pub(crate) fn await_end(&mut self, name: &str) {
        assert!(self.replicas.remove(name).unwrap().wait().unwrap().success());
    }

    pub(crate) fn stop(&mut self, name: &str) {
        let mut replica = self.replicas.remove(name).unwrap();
        replica.kill().unwrap();
        replica.wait().unwrap();
    }

    /// Rewrites a file as Windows does: in UTF-16, with a byte order mark and CRLF.
    fn send_through_windows(&self, name: &str) {
        let path = self.folder.path().join(name);
        let text = format!("\u{feff}{}", fs::read_to_string(&path).unwrap().replace('\n', "\r\n"));
        fs::write(path, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<_>>()).unwrap();
    }

    /// Has three operators approve a change, and returns the command that applies it.
    pub(crate) fn approve(&self, file: &str) -> String {
        for name in &NAMES[..3] {
            self.agree(&format!("change approve {file} --dir {name}"));
        }
        format!("change apply {file} alice.approval bob.approval carol.approval --dir alice --timeout 1m")
    }
}

impl Drop for Site {
    fn drop(&mut self) {
        while let Some(name) = self.replicas.keys().next().copied() {
            self.stop(name);
        }
    }
}

/// Makes the folders and the cards of all five.
pub(crate) fn make_cards(site: &Site) {
    let ports = DevOptions::on_free_ports(Protocol::Pbft, 5, 1).unwrap().unwrap();
    for (name, at) in NAMES.iter().zip(ports.endpoints) {
        site.run(&format!("init --name {name} --address {} --admin {} --dir {name}", at.address, at.admin));
    }
}

fn hold_the_ceremony(site: &mut Site) {
    make_cards(site);
    site.send_through_windows("bob/bob.card");
    let cards = "dave/dave.card bob/bob.card alice/alice.card carol/carol.card";
    site.run(&format!("genesis draft {cards} --governance individual --out draft.toml"));
    site.send_through_windows("draft.toml");
    site.ends_with(78, "genesis sign draft.toml --dir erin");
    for name in &NAMES[..4] {
        let review = site.agree(&format!("genesis sign draft.toml --dir {name}"));
        assert!(review.lines().all(|line| line.len() <= 80 || line.contains(PROGRAM)), "{review}");
    }
    site.send_through_windows("carol.signature");
    let join = "join draft.toml alice.signature bob.signature carol.signature";
    assert!(site.ends_with(78, &format!("{join} --dir alice")).contains("signatures of dave"));
    for name in &NAMES[..4] {
        site.run(&format!("{join} dave.signature --dir {name}"));
        site.start(name);
    }
}

fn replace_a_replica(site: &mut Site) {
    site.stop("dave");
    site.run("change propose --replace 3=erin/erin.card --remove-operator dave --dir bob --out replace.toml");
    site.run("join replace.toml --dir erin");
    site.start("erin");
    let apply = site.approve("replace.toml");
    site.ends_with(78, &apply.replace("carol.approval", "bob.approval"));
    assert!(site.run(&apply).contains("in epoch 1"));
    assert!(site.run(&apply).contains("applied already"));
    site.ends_with(78, "change approve replace.toml --dir erin/client");
}

fn rotate_keys(site: &Site) {
    site.run("rotate --dir bob/replica");
    site.run("rotate --dir bob/operator");
    let cards = "--rotate bob/replica/replica-1-next.card --rotate bob/operator/bob-next.card";
    site.run(&format!("change propose {cards} --dir erin --out rotate.toml"));
    assert!(site.run(&site.approve("rotate.toml")).contains("in epoch 2"));
    assert!(site.run("join alice/client/descriptor.toml --dir bob/operator").contains("deleted"));
    assert!(site.ends_with(78, "change approve replace.toml --dir bob").contains("epoch 2 already"));
}

fn govern_a_client(site: &Site) {
    site.run("client init --name shop --descriptor carol/client/descriptor.toml --dir shop");
    site.run("client add shop/shop.card --write shop/ --dir erin");
    site.run("kv --dir shop put shop/hat red");
    site.ends_with(1, "kv --dir shop put color red");
    site.ends_with(1, "client grant shop --add --administer --dir shop");
    site.run("client grant shop --replace --read shop/ --dir alice");
    site.ends_with(1, "kv --dir shop put shop/hat green");
    assert_eq!(site.run("kv --dir shop get shop/hat"), "red\n");
    site.run("client revoke shop --dir alice");
    assert!(!site.command("kv --dir shop get shop/hat --timeout 3s").output().unwrap().status.success());
    assert!(!site.run("client list --json --dir alice").contains("shop"));
}

#[test]
fn operators_make_a_cluster_and_change_it_and_it_keeps_its_data() {
    let mut site = Site::new();
    hold_the_ceremony(&mut site);
    site.run("kv --dir alice/client put color blue --timeout 1m");
    replace_a_replica(&mut site);
    rotate_keys(&site);
    govern_a_client(&site);
    // Now every quorum needs both the newcomer and the replica with the new keys.
    site.stop("carol");
    site.run("kv --dir carol/client put size large --timeout 1m");
    assert_eq!(site.run("kv --dir erin/client get color"), "blue\n");
}
