//! Texts that are small on the disk and large in the parser, and the densest file that synod writes.
#![allow(clippy::unwrap_used)]

use super::check;
use crate::ClusterFile;
use crate::cluster::MAX_BYTES;

/// As many copies of a piece as the largest descriptor's file can have.
fn filled_with(piece: &str) -> String {
    piece.repeat(usize::try_from(MAX_BYTES).unwrap() / piece.len() - 1)
}

#[test]
fn a_text_of_little_else_than_punctuation_is_refused_before_it_is_parsed() {
    let wide = format!("x = [{}]", filled_with("1000,"));
    let refusal = ClusterFile::parse(&wide).unwrap_err().to_string();
    assert!(refusal.contains("more than 512 MiB of memory"), "{refusal}");
    for piece in ["\n", "a ", "{abcdefgh=1},", "[[abcdefgh]]\n", "abcdefgh.abcdefgh=1\n", "[[a]]\n[a.b.c.d.e.f]\n"] {
        assert!(check(&filled_with(piece)).is_err(), "{piece:?}");
    }
}

#[test]
fn the_largest_file_passes_if_it_has_nothing_but_the_clients_of_changes() {
    let key = "0".repeat(64);
    let table = "successor.governance.rules.registry";
    let client = format!(
        "[[{table}]]\nname = \"a\"\nkey = \"{key}\"\ntransport_key = \"{key}\"\n\n\
         [{table}.rights]\nread = [\"a\"]\nwrite = [\"a\"]\nusers = false\nsnapshots = false\n\n"
    );
    assert!(check(&filled_with(&client)).is_ok());
}

#[test]
fn an_error_does_not_repeat_a_long_text() {
    let long = "x".repeat(100_000);
    for text in [format!("{long} = 1"), format!("format = \"{long}\"")] {
        assert!(ClusterFile::parse(&text).unwrap_err().to_string().len() < 2000);
    }
}

#[test]
fn files_with_secrets_and_all_other_files_of_toml_have_the_same_bound() {
    let mut file = tempfile::NamedTempFile::new().unwrap();
    let path = file.path().to_owned();
    std::fs::write(&path, "{".repeat(500_000)).unwrap();
    let as_secret = crate::durable::read_secret(file.as_file_mut(), &path, "a share", MAX_BYTES).map(drop);
    let as_public = crate::read_toml::<toml::Table>(&path, "a card", MAX_BYTES).map(drop);
    for read in [as_secret, as_public] {
        assert!(read.is_err_and(|error| error.to_string().contains("so many values")));
    }
}
