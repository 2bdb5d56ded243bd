//! Each rule finds what it is there for, in files that exist only here.

use super::{Complaint, Files, check};

const MANIFEST: &str = "[lints]\nworkspace = true\n[package]\nname = ";

/// What is said about these files, beside some that are good.
fn complaints(files: &[(&str, &str)]) -> Vec<Complaint> {
    let good = [
        ("docs/auditing/papers.md", "### [PBFT-OSDI99]\n"),
        ("crates/server/kv/tests/a.rs", "//! Tests.\n#[test]\nfn it_works() {}\n"),
        ("crates/server/kv/tests/main.rs", "//! All tests.\nmod a;\n"),
    ];
    check(&good.iter().chain(files).map(|(path, text)| ((*path).to_owned(), (*text).to_owned())).collect::<Files>())
}

#[test]
fn each_rule_finds_what_it_is_there_for() {
    let (wide, long) = (format!("//! A.\n// {}\n", "x".repeat(118)), "//! A.\n".repeat(601));
    let arrow = format!("{MANIFEST}\"synod-kv\"\n[dependencies]\nsynod-node.workspace = true\nblake3 = \"1\"\n");
    let cases = [
        ("crates/server/kv/src/wide.rs", wide.as_str(), "120 columns"),
        ("crates/server/kv/src/long.rs", &long, "600 lines"),
        ("crates/server/kv/src/silent.rs", "fn a() {}\n", "start with `//!`"),
        ("crates/server/kv/src/unfinished.rs", concat!("//! A.\n// TO", "DO: more\n"), "unfinished"),
        ("crates/server/kv/src/later.rs", concat!("//! Good for", " now.\n"), "without saying when"),
        ("crates/server/kv/src/inline.rs", "//! A.\n    #[test]\n", "files of their own"),
        ("crates/server/kv/src/module.rs", "//! A.\nmod tests {\n", "files of their own"),
        (
            "crates/server/kv/src/sleepy/tests.rs",
            concat!("//! A.\n    thread::sle", "ep(second);\n"),
            "wait for events",
        ),
        ("crates/server/kv/src/packed.rs", "//! A.\n    let (a, b) = (1, 2);\n", "one statement does one thing"),
        ("crates/laboratory/sim/src/hidden.rs", "//! A.\n    a.filter(|_| b)\n", "hides a branch"),
        ("crates/server/kv/src/edition.rs", "//! A.\n    if a.edition().is_some() {\n", "ask the `Rulebook`"),
        ("crates/server/kv/src/chain.rs", "//! A.\n    a\n        .edition()\n", "ask the `Rulebook`"),
        ("crates/server/kv/src/arm.rs", "//! A.\n    Level::LARGE_OPERATIONS => a,\n", "ask the `Rulebook`"),
        (
            "crates/server/kv/src/number.rs",
            "//! A.\n    if self.levels.of(space).number >= 3 {\n",
            "ask the `Rulebook`",
        ),
        ("crates/server/kv/src/named.rs", "//! A.\n    a < rulebook::LEVEL_OF_LONG_HISTORIES\n", "ask the `Rulebook`"),
        ("crates/server/kv/src/lib.rs", "//! A.\n", "no_std"),
        ("crates/server/kv/tests/lost.rs", "//! Tests.\n", "add `mod lost;`"),
        ("crates/server/kv/src/cites.rs", concat!("//! [NOBODY", "-99 §1]\n"), "not in docs/auditing/papers.md"),
        ("crates/server/kv/Cargo.toml", &arrow, "synod-kv may not depend on synod-node"),
        ("crates/new/Cargo.toml", "[package]\nname = \"new\"\n", "LAYERS"),
        ("Cargo.toml", "[workspace.lints.rust]\nunsafe_code = \"warn\"\n[workspace.dependencies]\n", "not forbidden"),
        ("docs/foreign.md", concat!("see /wo", "rk/a\n"), "one machine"),
        ("docs/a.md", "[a](../b.md)", "`../b.md` leads nowhere"),
        ("crates/laboratory/lab/faults.md", "| C-02 | a | b | server/kv/tests/a.rs::it_fails |\n", "no test it_fails"),
    ];
    let said = complaints(&cases.map(|(path, text, _)| (path, text)));
    for (path, _, expected) in cases {
        assert!(said.iter().any(|(at, _, why)| at == path && why.contains(expected)), "{path}: {said:#?}");
    }
    let others = ["write `blake3.workspace = true`", "C-01 has no row", "add `[lints]`"];
    assert!(others.iter().all(|other| said.iter().any(|(_, _, why)| why.contains(other))), "{said:#?}");
    assert_eq!(said.len(), cases.len() + others.len(), "{said:#?}");
}

#[test]
fn what_is_written_as_it_should_be_is_good() {
    let links =
        "[a](auditing/papers.md#x \"title\") [b](https://example.org) `[c](d)`\n```\n[e](f)\n```\n[g](../crates)";
    let down = "[dependencies]\nsynod-kernel.workspace = true\n[dev-dependencies]\nsynod.workspace = true\n";
    let files = [
        ("crates/server/kv/Cargo.toml", &*format!("{MANIFEST}\"synod-kv\"\n{down}")),
        ("crates/server/kv/src/a.rs", "//! [PBFT-OSDI99 §4.4]\n#[cfg(test)]\nmod tests;\n"),
        ("crates/server/kv/src/b/tests.rs", "//! B.\nthread::sleep(second); // sleep: the kernel reports nothing\n"),
        ("crates/server/kv/src/c.rs", "//! C.\n    /// It begins at [`Level::LARGE_OPERATIONS`].\n"),
        ("crates/server/kv/src/legacy.rs", "//! Earlier rules.\n    a.edition()\n"),
        ("docs/a.md", links),
        (
            "crates/laboratory/lab/faults.md",
            "| C-01 | a | b | server/kv/tests/a.rs::it_works, ::it_works |\n| C-02 | a | waits | |\n",
        ),
    ];
    assert_eq!(complaints(&files), []);
}
