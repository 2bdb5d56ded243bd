//! What a crash has left of a write neither stops the next write nor outlasts it, and no read is cut off.
#![allow(clippy::unwrap_used)]

use super::*;
use std::io::Write;

#[test]
fn a_write_takes_the_place_of_the_unfinished_file_that_a_crash_has_left() {
    let writes: [fn(&Path); 2] =
        [|path| write_new(path, 0o600, "new").unwrap(), |path| write_anew(path, 0o600, "new").unwrap()];
    for write in writes {
        for name in ["left", "replica.key"] {
            let folder = tempfile::tempdir().unwrap();
            let left = folder.path().join(format!("{name}.unfinished"));
            fs::write(&left, "a longer content").unwrap();
            fs::set_permissions(&left, Permissions::from_mode(0o644)).unwrap();

            let path = folder.path().join(name);
            write(&path);
            assert_eq!(fs::read_to_string(&path).unwrap(), "new");
            assert_eq!(fs::metadata(&path).unwrap().permissions().mode() & 0o777, 0o600);
            assert_eq!(fs::read_dir(&folder).unwrap().count(), 1, "more than {name} is there");
        }
    }
}

#[test]
fn a_write_leaves_the_unfinished_files_of_other_names_alone() {
    let folder = tempfile::tempdir().unwrap();
    let others = ["replica.unfinished", "replica.toml.unfinished"].map(|name| folder.path().join(name));
    for other in &others {
        fs::write(other, "").unwrap();
    }
    write_new(&folder.path().join("replica.key"), 0o600, "new").unwrap();
    assert!(others.iter().all(|other| other.exists()));
}

#[test]
fn a_pipe_with_more_than_the_maximum_is_refused_and_not_cut_off() {
    let read = |text: &str| {
        let (reader, mut writer) = std::io::pipe().unwrap();
        writer.write_all(text.as_bytes()).unwrap();
        drop(writer);
        read_secret(&mut File::from(std::os::fd::OwnedFd::from(reader)), Path::new("-"), "the share", 5)
    };
    assert_eq!(*read("12345").unwrap(), "12345");
    assert!(read("123456").is_err());
}
