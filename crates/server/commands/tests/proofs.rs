//! Proofs and receipts of real clusters, verified in a folder that has nothing but them and the first descriptor.

mod claims;
#[path = "../../../library/state/tests/decoders/notary.rs"]
mod notary;
mod vectors;

use super::earlier::found_without_edition;
use super::governance::found;
use super::operators::{NAMES, Site};
use serde_json::{Value, json};
use std::fmt::Write;
use std::fs;

/// A running cluster of four operators, and the place of somebody who has its first descriptor.
struct Parties {
    cluster: Site,
    outsider: Site,
}

impl Parties {
    fn new(cluster: Site) -> Self {
        let outsider = Site::new();
        fs::copy(cluster.path("alice/client/descriptor.toml"), outsider.path("descriptor.toml")).unwrap();
        cluster.run("kv --dir alice/client put color blue --timeout 1m");
        Self { cluster, outsider }
    }

    /// Runs a command that writes `it.proof`, and returns the report that the outsider gets for that file.
    fn report(&self, code: i32, line: &str) -> Value {
        self.cluster.ends_with(code, &format!("{line} it.proof --timeout 1m"));
        fs::rename(self.cluster.path("it.proof"), self.outsider.path("it.proof")).unwrap();
        serde_json::from_str(&self.outsider.run("proof verify it.proof --descriptor descriptor.toml --json")).unwrap()
    }

    fn claim(&self, what: &str) -> Value {
        self.report(0, &format!("proof make --dir alice/client {what} --out"))["claim"].take()
    }

    /// The words that the outsider reads about the last proof.
    fn sentence(&self) -> String {
        let text = self.outsider.run("proof verify it.proof --descriptor descriptor.toml");
        assert!(text.lines().all(|line| line.len() <= 80), "{text}");
        text.split_whitespace().collect::<Vec<_>>().join(" ")
    }

    fn is_refused(&self, code: i32, what: &str, why: &str) {
        let said = self.cluster.ends_with(code, &format!("proof make {what} --out none.proof"));
        assert!(said.split_whitespace().collect::<Vec<_>>().join(" ").contains(why), "{said}");
        let mut names = fs::read_dir(self.cluster.path("")).unwrap().map(|entry| entry.unwrap().file_name());
        assert!(!names.any(|name| name == "none.proof" || name.to_string_lossy().ends_with(".partial")));
    }

    fn prove_keys_and_writes(&self) {
        assert_eq!(self.claim("color")["entry"]["value"], "blue");
        let said = self.sentence();
        let clause = "signed in epoch 0 that key `color` had the value `blue` at revision 2; that does not prove that";
        assert!(said.contains(clause) && said.ends_with("this is still so."), "{said}");
        assert!(NAMES.iter().filter(|name| said.contains(&format!("({name})"))).count() >= 2, "{said}");
        assert_eq!(self.claim("size"), json!({ "kind": "absent", "key": "size", "revision": 2 }));

        let write = |code, what| self.report(code, &format!("kv --dir alice/client {what} --receipt"))["claim"].take();
        assert_eq!(write(0, "put size 9"), json!({ "kind": "put", "key": "size", "value": "9", "revision": 3 }));
        assert_eq!(write(1, "cas size --value 8 10")["swapped"], false);
        assert_eq!(write(0, "cas size --value 9 10")["swapped"], true);
        assert_eq!(write(0, "del size"), json!({ "kind": "delete", "key": "size", "existed": true, "revision": 5 }));

        self.cluster.ends_with(64, "kv --dir alice/client put color red --receipt draft");
        self.cluster.ends_with(74, "kv --dir alice/client put color red --receipt nowhere/it.proof");
        assert_eq!(self.cluster.run("kv --dir alice/client get color"), "blue\n", "no write without its receipt");
    }

    /// Either store needs several pages for so many keys.
    fn prove_ranges(&self) {
        let lines = (0..2_500).fold(String::new(), |mut lines, number| {
            writeln!(lines, "shop/{number:04}\t{number}").unwrap();
            lines
        });
        fs::write(self.cluster.path("keys"), lines).unwrap();
        let mut import = self.cluster.command("kv --dir alice/client import --timeout 1m");
        assert!(import.stdin(fs::File::open(self.cluster.path("keys")).unwrap()).output().unwrap().status.success());
        let count = |what| self.claim(what)["entries"].as_array().unwrap().len();
        assert_eq!(count("--prefix shop/"), 2_500);
        assert!(self.sentence().contains("had exactly 2500 keys with the prefix `shop/` at revision 2505"));
        assert_eq!([count("--prefix="), count("--range shop/0010 shop/0020"), count("--prefix x")], [2_501, 10, 0]);
        self.is_refused(64, "--dir alice/client --range b a", "FROM must come before TO");
    }

    fn prove_as_a_restricted_client(&self) {
        self.cluster.run("client add shop/shop.card --read shop/ --dir alice");
        assert_eq!(self.report(0, "proof make --dir shop --prefix shop/000 --out")["claim"]["kind"], "range");
        for what in ["color", "absent", "--prefix=", "--range shop/ t"] {
            self.is_refused(1, &format!("--dir shop {what}"), "may not read");
        }
    }
}

#[test]
fn an_outsider_verifies_what_the_key_value_store_has_answered() {
    let parties = Parties::new(found_without_edition("", "--governance individual"));
    parties.prove_keys_and_writes();
    parties.prove_ranges();
    parties.prove_as_a_restricted_client();
    parties.is_refused(64, "--dir alice/client color --revision 2", "needs etcd's data model");
}

#[test]
fn an_outsider_verifies_old_revisions_of_etcds_data_model_across_epochs() {
    let parties = Parties::new(found("--governance individual"));
    parties.prove_keys_and_writes();
    parties.prove_ranges();
    parties.prove_as_a_restricted_client();
    parties.is_refused(1, "--dir alice/client color --revision 9999", "has not reached this revision");

    let Parties { cluster, .. } = &parties;
    cluster.run("change propose --protocol byzantine-paxos --dir alice --out change.toml");
    cluster.run(&cluster.approve("change.toml"));
    // This client still has the first descriptor.
    let report = parties.report(0, "proof make --dir dave/client size --revision 3 --out");
    assert_eq!((&report["epoch"], &report["claim"]["entry"]["value"]), (&json!(1), &json!("9")));
    assert_eq!(parties.claim("size --revision 2")["kind"], "absent");
    assert_eq!(parties.claim("--prefix= --revision 4")["entries"].as_array().unwrap().len(), 2);
}
