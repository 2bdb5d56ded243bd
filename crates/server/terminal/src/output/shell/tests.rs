//! A shell reads every printed path as the path that was meant.
#![allow(clippy::unwrap_used)]

use super::*;
use std::os::unix::ffi::OsStringExt;
use std::process::Command;

#[test]
fn a_shell_reads_back_every_path() {
    let names: [&[u8]; 12] = [
        b"plain/cluster-1",
        b"my cluster",
        b"it's \"quoted\"",
        b"$HOME `id` $(id) !! \\",
        b"*?[a]{b,c}~#&|;<>()",
        b"",
        b"-rf",
        b"line\nand tab\t",
        b"\x1b]0;title\x07",
        b"\xff1",
        "\u{e4}\u{1f642}".as_bytes(),
        "\u{202e}drow".as_bytes(),
    ];
    for name in names {
        let path = std::ffi::OsString::from_vec(name.to_vec());
        let typed = typed(Path::new(&path));
        assert!(!typed.chars().any(is_active), "{typed:?}");
        let said = Command::new("bash").args(["-c", &format!("printf %s {typed}")]).output().unwrap();
        let said = said.stdout.strip_prefix(b"./").unwrap_or(&said.stdout);
        assert_eq!(said, name, "{typed}");
    }
}
