//! The commands take keys and values in rare states, and say truly why they refuse one.

use super::edition::develop_with;

#[test]
fn options_take_keys_and_values_that_begin_with_a_dash() {
    let (site, _) = develop_with("", |_| ());
    site.run("kv --dir client put -- -k -v");
    site.run("kv --dir client cas --value -v -- -k -w");
    for subject in ["--key -k", "--prefix -k"] {
        assert_eq!(site.run(&format!("audit log {subject} --dir client")).matches(" put ").count(), 2);
    }
    assert!(site.run("undo --to 1 --prefix -k --dry-run --dir alice").contains("`-k`"));
    for (subject, file) in [("--prefix -k", "one"), ("--range -k -l", "two")] {
        assert!(site.run(&format!("proof make {subject} --out {file} --dir client")).contains("`-k`"));
    }
}

#[test]
fn a_refusal_names_its_reason_in_a_few_words() {
    let (site, _) = develop_with("", |_| ());
    site.run(&format!("kv --dir client put hat {}", "v".repeat(1000)));
    assert!(site.ends_with(1, "kv --dir client cas hat --absent red").contains("holds a value of 1000 bytes"));
    let proof = format!("proof make {} --author --out proof --dir client", "k".repeat(1001));
    assert!(site.ends_with(64, &proof).contains("at most 1000 bytes"));
    let erasure = site.command("erase --revision 1 --dir alice").arg("").output().unwrap();
    assert!(String::from_utf8(erasure.stderr).unwrap().contains("the key is empty"));
}
