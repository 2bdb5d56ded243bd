//! Snapshots and databases: whole, damaged and made up.

use crate::harness::{Decoder, flipped, patched};
use crate::{check, fixture, read};
use sha2::{Digest, Sha256};
use std::hash::Hasher;
use synod_etcd::{KeyRange, KeyValue, LeaseId, Permission, PermissionKind, Seconds};
use synod_import::{FileError, Source, read_file};

const PAGE: usize = 4096;

fn refusal(file: &[u8]) -> String {
    read(file).map(drop).unwrap_err().to_string()
}

/// A snapshot without its checksum.
fn database(release: &str) -> Vec<u8> {
    let snapshot = fixture(release);
    snapshot[..snapshot.len() - 32].to_vec()
}

/// Where the first page with these flags begins.
fn page_with(database: &[u8], flags: u8) -> usize {
    (2 * PAGE..database.len()).step_by(PAGE).find(|at| database[at + 8..at + 10] == [flags, 0]).unwrap()
}

fn page(number: u64, flags: u16, count: usize) -> Vec<u8> {
    [&number.to_le_bytes()[..], &flags.to_le_bytes(), &u16::try_from(count).unwrap().to_le_bytes(), &[0; 4]].concat()
}

fn leaf(number: u64, flags: usize, entries: &[(&[u8], &[u8])]) -> Vec<u8> {
    let (mut node, mut data) = (page(number, 2, entries.len()), Vec::new());
    for (index, (key, value)) in entries.iter().enumerate() {
        let element = [flags, 16 * (entries.len() - index) + data.len(), key.len(), value.len()];
        node.extend(element.into_iter().flat_map(|field| u32::try_from(field).unwrap().to_le_bytes()));
        data.extend([*key, *value].concat());
    }
    [node, data].concat()
}

/// A meta page, for a database of four pages.
fn meta(root: u64, transaction: u64) -> Vec<u8> {
    let fields = [0x2_ED0C_DAED, PAGE as u64, root, 0, u64::MAX, 4, transaction].map(u64::to_le_bytes).concat();
    let mut checksum = fnv::FnvHasher::default();
    checksum.write(&fields);
    [page(0, 4, 0), fields, checksum.finish().to_le_bytes().to_vec()].concat()
}

/// The page with the buckets, all of them inline. Only one has an entry.
fn buckets(number: u64, (bucket, key, value): (&str, &[u8], &[u8])) -> Vec<u8> {
    let inline = |name| [vec![0; 16], leaf(0, 0, &[(key, value)][..usize::from(name == bucket)])].concat();
    let all = ["alarm", "auth", "authRoles", "authUsers", "key", "lease", "meta"].map(|name| (name, inline(name)));
    leaf(number, 1, &all.each_ref().map(|(name, inline)| (name.as_bytes(), &inline[..])))
}

fn file(pages: [Vec<u8>; 4]) -> Vec<u8> {
    pages.into_iter().flat_map(|page| page.into_iter().chain(std::iter::repeat(0)).take(PAGE)).collect()
}

fn with_entry(entry: (&str, &[u8], &[u8])) -> Vec<u8> {
    file([meta(2, 1), meta(2, 0), buckets(2, entry), Vec::new()])
}

fn place(revision: i64) -> Vec<u8> {
    [&revision.to_be_bytes()[..], b"_", &[0; 8]].concat()
}

#[test]
fn snapshots_of_all_releases_have_what_etcd_itself_lists() {
    let line = |KeyValue { key, create_revision, mod_revision, version, value, lease }: &KeyValue| {
        let (key, value) = (hex::encode(key), hex::encode(&Sha256::digest(value)[..8]));
        format!("{key} {create_revision} {mod_revision} {version} {lease} {value}\n")
    };
    let permission = |kind, key: &'static str, end: &'static str| Permission {
        kind,
        range: KeyRange { key: key.into(), range_end: end.into() },
    };
    for release in ["3.4", "3.5", "3.6", "3.7"] {
        let import = read(&fixture(release)).unwrap();
        assert_eq!((&import.source, import.losses.len(), import.alarms.len()), (&Source::Snapshot, 0, 0));
        let contents = import.into_contents();
        let keys: String = contents.keys.iter().map(line).collect();
        assert_eq!(format!("revision {}\n{keys}", contents.revision), include_str!("keys.txt"));
        assert_eq!(
            contents.leases,
            [(7, 3600), (8, 86400)].map(|(id, ttl)| (LeaseId::new(id), Seconds::new(ttl))).into()
        );
        let app =
            [permission(PermissionKind::ReadWrite, "/app/", "/app0"), permission(PermissionKind::Read, "/large", "")];
        assert_eq!(contents.roles, [("app".to_owned(), app.to_vec()), ("root".to_owned(), Vec::new())].into());
        let roles: Vec<_> =
            contents.users.iter().map(|(name, user)| format!("{name}:{}", user.roles.concat())).collect();
        assert_eq!(roles, ["ann:app", "machine:app", "root:root"]);
        assert!(contents.is_auth_enabled && contents.users["machine"].password.is_none());
        let hash = str::from_utf8(contents.users["ann"].password.as_ref().unwrap()).unwrap();
        let login = |password: &str| synod_import::Login { user: "ann".to_owned(), password: password.to_owned() };
        assert!(login("ann's secret").matches(hash.as_bytes()) && !login("another").matches(hash.as_bytes()));
        let without_checksum = read(&database(release)).unwrap();
        assert_eq!((without_checksum.source.clone(), without_checksum.into_contents()), (Source::Database, contents));
    }
}

#[test]
fn a_snapshot_that_is_changed_or_cut_off_is_refused() {
    let snapshot = fixture("3.6");
    for at in (0..snapshot.len()).step_by(61).chain(snapshot.len() - 32..snapshot.len()) {
        assert!(read(&flipped(&snapshot, at)).is_err(), "byte {at}");
    }
    assert!(matches!(read(&flipped(&snapshot, 3 * PAGE)), Err(FileError::Checksum)));
    for length in (512..snapshot.len() - 32).step_by(32).chain([snapshot.len() - 1]) {
        assert_eq!(refusal(&snapshot[..length]), "the file is cut off", "{length} bytes");
    }
    for other in [&b""[..], b"synod snapshot 1\n", &[b'x'; 5000]] {
        assert!(matches!(read(other), Err(FileError::Foreign)));
    }
}

#[test]
fn pages_that_lie_are_refused_with_the_cause() {
    let database = database("3.5");
    let branch = page_with(&database, 1);
    let child = u64::from_le_bytes(database[branch + 24..branch + 32].try_into().unwrap());
    let leaf = usize::try_from(child).unwrap() * PAGE;
    let lies: [(usize, &[u8], &str); 9] = [
        (branch + 24, &database[branch..branch + 8], "do not form a tree"),
        (branch + 40, &child.to_le_bytes(), "out of order"),
        (branch + 24, &[0xff; 8], "outside the database"),
        (leaf, &[0xff], "the number of another"),
        (leaf + 12, &[0xff; 4], "too many overflow pages"),
        (leaf + 10, &[0xff; 2], "not in its place"),
        (leaf + 28, &[0xff; 4], "not in its place"),
        (56, &[0xff; 8], "wrong checksum"),
        (PAGE + 64, &[0xff; 8], "second meta page"),
    ];
    for (at, lie, cause) in lies {
        let refusal = refusal(&patched(&database, at, lie));
        assert!(refusal.contains(cause), "{cause}: {refusal}");
    }
}

#[test]
fn the_younger_meta_page_counts() {
    let [old, new] = [(2, 5), (3, 6)].map(|(number, revision)| buckets(number, ("key", &place(revision), b"")));
    for [first, second] in [[meta(2, 8), meta(3, 9)], [meta(3, 10), meta(2, 9)]] {
        assert_eq!(read(&file([first, second, old.clone(), new.clone()])).unwrap().contents.revision.get(), 6);
    }
}

#[test]
fn a_compaction_or_a_bump_may_be_all_that_is_left_of_the_revision() {
    let place = &place(77)[..];
    for entry in
        [("meta", &b"finishedCompactRev"[..], place), ("meta", b"scheduledCompactRev", place), ("key", place, b"")]
    {
        let contents = read(&with_entry(entry)).unwrap().into_contents();
        assert_eq!((contents.revision.get(), contents.keys.len()), (77, 0));
    }
}

#[test]
fn alarms_are_named_and_a_newer_format_is_refused() {
    assert_eq!(read(&with_entry(("alarm", &[8, 5, 16, 1], b""))).unwrap().alarms, ["NOSPACE"].into());
    // `snapshot import` knows a possible loss by this name.
    assert_eq!(read(&with_entry(("alarm", &[8, 5, 16, 2], b""))).unwrap().alarms, ["CORRUPT"].into());
    for newer in ["3.8.0", "3.70.0", "4.7.0"] {
        assert!(matches!(read(&with_entry(("meta", b"storageVersion", newer.as_bytes()))), Err(FileError::Newer)));
    }
    assert!(refusal(&with_entry(("auth", b"authEnabled", &[1]))).contains("no user root"));
}

#[test]
fn a_file_that_etcd_has_locked_is_refused() {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), database("3.4")).unwrap();
    assert!(read_file(file.path(), &Default::default()).is_ok());
    file.as_file().lock().unwrap();
    assert!(matches!(read_file(file.path(), &Default::default()), Err(FileError::InUse)));
    assert!(matches!(read_file(tempfile::tempdir().unwrap().path(), &Default::default()), Err(FileError::NotRegular)));
}

#[test]
fn the_reader_survives_seeded_damage() {
    // The harness tries extremes only near the beginning, where a database has little but zeros.
    let database = database("3.6");
    for at in (2 * PAGE..database.len()).step_by(PAGE).flat_map(|page| (page..page + 64).step_by(4)) {
        check::snapshot(&patched(&database, at, &[0xff; 4]));
    }
    Decoder { target: "etcd_snapshot", check: check::snapshot, written: Vec::new, rounds: 300 }.test();
}
