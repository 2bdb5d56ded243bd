//! Operators keep a cluster of real processes in one file: all five jobs, and what a cheater cannot gain.

mod cheating;
mod jobs;
mod mistakes;

use super::edition::develop_with;
use super::history::flowed;
use super::operators::Site;
use serde_json::Value;
use std::fs;

impl Site {
    fn file(&self) -> String {
        fs::read_to_string(self.path("cluster.toml")).unwrap()
    }

    fn write_file(&self, text: &str) {
        fs::write(self.path("cluster.toml"), text).unwrap();
    }

    fn edit(&self, old: &str, new: &str) {
        assert!(self.file().contains(old), "{old}\n{}", self.file());
        self.write_file(&self.file().replacen(old, new, 1));
    }

    fn export(&self) {
        let exported = self.command("export --dir alice").output().unwrap();
        assert!(exported.status.success(), "{exported:?}");
        fs::write(self.path("cluster.toml"), exported.stdout).unwrap();
    }

    /// Makes the keys of a client, and adds it to the file.
    fn add_client(&self, name: &str, rights: &str) {
        self.run(&format!("client init --name {name} --dir {name}"));
        self.write_file(&format!("{}\n[clients.{name}]\ncard = '{name}/{name}.card'\n{rights}\n", self.file()));
    }

    /// The report of a plan that would change something.
    fn plan(&self, options: &str) -> Value {
        let planned = self.command(&format!("plan cluster.toml --json {options}")).output().unwrap();
        assert_eq!(planned.status.code(), Some(5), "{planned:?}");
        serde_json::from_slice(&planned.stdout).unwrap()
    }

    fn digest(&self) -> String {
        self.plan("--dir alice")["digest"].as_str().unwrap().to_owned()
    }

    fn apply(&self, dir: &str, digest: &str) -> String {
        self.apply_ends_with(0, dir, digest)
    }

    fn apply_ends_with(&self, code: i32, dir: &str, digest: &str) -> String {
        flowed(&self.ends_with(code, &format!("apply cluster.toml --dir {dir} --expect {digest} --timeout 1m")))
    }

    /// Has two operators apply the file, which must need nothing but votes.
    fn decide_file(&self) -> String {
        let digest = self.digest();
        self.apply("alice", &digest);
        self.apply("bob", &digest);
        self.run("plan cluster.toml --dir carol");
        digest
    }

    fn has_no_proposals(&self) -> bool {
        !self.run("vote --dir alice").contains("Proposal ")
    }
}

/// A development cluster with its file, to which the client `shop` was added.
fn with_shop(options: &str) -> Site {
    let (site, _) = develop_with(options, |_| ());
    site.export();
    site.run("plan cluster.toml --dir alice");
    site.add_client("shop", "write = ['shop/']");
    let digest = site.decide_file();
    site.apply("shop", &digest);
    site
}
