//! No command prints a character that nobody sees, or that controls a terminal.

use super::edition::develop_with;
use super::history::decide;
use std::fs;

#[test]
fn text_json_toml_and_errors_escape_what_nobody_sees() {
    let (site, _) = develop_with("", |_| ());
    let key = "shop/\u{200b}\u{202e}\u{9b}\u{e0041}\"";
    site.run(&format!("kv --dir client put {key} red"));
    let granted = decide(&site, &format!("client grant client --replace --write shop/ --write {key}"));
    let exported = site.run("export --dir alice");
    let outputs = [
        granted,
        exported.clone(),
        site.run("audit log --dir alice"),
        site.run("audit log --json --dir alice"),
        site.run(&format!("keyring add {key} --without-shares --dir client")),
        site.ends_with(64, &format!("kv get hat {key}")),
    ];
    for output in outputs {
        assert!(output.is_ascii(), "{output:?}");
    }
    // The escaped file still says what the cluster is.
    fs::write(site.path("cluster.toml"), exported).unwrap();
    site.run("plan cluster.toml --dir alice");
}
