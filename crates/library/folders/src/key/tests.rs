//! Key files can be read back, and other files are refused.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::FileProblem;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;
use tempfile::TempDir;

fn folder() -> (TempDir, PathBuf) {
    let folder = TempDir::new().unwrap();
    let path = folder.path().join("voting.key");
    (folder, path)
}

fn write_with(path: &Path, mode: u32, content: &str) {
    fs::write(path, content).unwrap();
    fs::set_permissions(path, fs::Permissions::from_mode(mode)).unwrap();
}

#[test]
fn a_key_comes_back_and_is_private() {
    let (_folder, path) = folder();
    let seed = Zeroizing::new([7; 32]);
    write_key(&path, "voting key of replica 0", &seed).unwrap();
    assert_eq!(*read_key(&path).unwrap(), [7; 32]);
    assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.starts_with("# synod secret, keep private: voting key of replica 0"), "{text}");
    assert_eq!(text.lines().count(), 2);
    assert_eq!(fs::read_dir(path.parent().unwrap()).unwrap().count(), 2, "only .gitignore is beside it");
}

#[test]
fn a_key_is_never_overwritten() {
    let (_folder, path) = folder();
    write_key(&path, "first", &Zeroizing::new([1; 32])).unwrap();
    let error = write_key(&path, "second", &Zeroizing::new([2; 32])).unwrap_err();
    assert!(matches!(error.problem, FileProblem::Occupied), "{error}");
    assert_eq!(*read_key(&path).unwrap(), [1; 32]);
}

#[test]
fn a_key_is_for_its_owner_and_for_the_group_of_root() {
    const USER: u32 = 1000;
    for mode in [0o600, 0o400, 0o700] {
        assert!(!is_exposed(mode, USER) && !is_exposed(mode, 0), "{mode:o}");
    }
    for mode in [0o640, 0o440] {
        assert!(is_exposed(mode, USER) && !is_exposed(mode, 0), "{mode:o}");
    }
    for mode in [0o604, 0o620, 0o602, 0o644, 0o660, 0o666, 0o610, 0o601] {
        assert!(is_exposed(mode, USER) && is_exposed(mode, 0), "{mode:o}");
    }
}

#[test]
fn a_key_that_others_can_reach_is_refused() {
    let digits = "07".repeat(32);
    let cases = [
        (0o644, "every user of this machine can read this"),
        (0o622, "every user of this machine can change this"),
        (0o666, "every user of this machine can read and change this"),
        (0o620, "its group can change this"),
        (0o660, "its group can read and change this"),
        (0o660, "fsGroupChangePolicy"),
    ];
    for (mode, who) in cases {
        let (_folder, path) = folder();
        write_with(&path, mode, &digits);
        let error = read_key(&path).unwrap_err();
        assert!(matches!(error.problem, FileProblem::Exposed { mode: found } if found == mode), "{mode:o}: {error}");
        assert!(["chmod 600", who].iter().all(|word| error.to_string().contains(word)), "{error}");
    }
    for mode in [0o600, 0o400] {
        let (_folder, path) = folder();
        write_with(&path, mode, &digits);
        assert_eq!(*read_key(&path).unwrap(), [7; 32]);
    }
}

#[test]
fn a_key_is_read_as_people_save_it() {
    let digits = "07".repeat(32);
    let marked = format!("\u{feff}# mine\n{digits}\n");
    let wide = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let blank = format!("\r\n# mine\r\n\r\n  {digits} \r\n\r\n");
    for content in [digits.into_bytes(), blank.into_bytes(), marked.into_bytes(), wide] {
        let (_folder, path) = folder();
        write_key(&path, "mine", &Zeroizing::new([0; 32])).unwrap();
        fs::write(&path, &content).unwrap();
        assert_eq!(*read_key(&path).unwrap(), [7; 32], "{content:?}");
    }
}

#[test]
fn a_missing_key_says_so() {
    let (_folder, path) = folder();
    let error = read_key(&path).unwrap_err();
    assert!(matches!(error.problem, FileProblem::Missing { .. }), "{error}");
    assert!(error.to_string().contains("voting.key"), "{error}");
}

#[test]
fn what_is_no_key_is_refused() {
    let good = "ab".repeat(32);
    let cases = [
        String::new(),
        "# only a comment\n".to_owned(),
        "ab".repeat(31),
        "ab".repeat(33),
        "AB".repeat(32),
        format!("{}zz", "ab".repeat(31)),
        format!("{good}\n{good}\n"),
        "x".repeat(2000),
    ];
    for content in cases {
        let (_folder, path) = folder();
        write_with(&path, 0o600, &content);
        let error = read_key(&path).unwrap_err();
        let fits = matches!(error.problem, FileProblem::BadKeyFile { .. } | FileProblem::TooLarge { .. });
        assert!(fits, "{content:?}: {error}");
        assert!(!error.to_string().contains("abab"), "an error never shows the secret: {error}");
    }
    let (_folder, path) = folder();
    fs::write(&path, [0xFF; 64]).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o600)).unwrap();
    assert!(matches!(read_key(&path).unwrap_err().problem, FileProblem::Syntax { .. }));
}
