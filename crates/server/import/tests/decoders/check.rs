//! Properties of the reader of etcd's files, for any input.

use crate::verdict::Verdict;
use std::io::Cursor;
use synod_etcd::Contents;
use synod_import::read_database;
use synod_state::Space;
use synod_state::map::MerkleMap;

/// Checks a file. Its checksum would stop nearly all damage, so it is also read as a database without one.
pub(crate) fn snapshot(input: &[u8]) -> Verdict {
    let whole = read_database(Cursor::new(input), &MerkleMap::new());
    let mut database = input.to_vec();
    database.resize(input.len().next_multiple_of(512), 0);
    let Ok(import) = read_database(Cursor::new(database), &MerkleMap::new()) else {
        assert!(whole.is_err() || !input.len().is_multiple_of(512), "the same bytes have the same fate");
        return Verdict::Malformed;
    };
    let contents = import.into_contents();
    let bytes: usize = contents.keys.iter().map(|kv| kv.key.len() + kv.value.len()).sum();
    assert!(bytes <= input.len() + 512, "no byte of the file is taken twice");
    let mut map = MerkleMap::new();
    contents.clone().write_to(&mut Space::new(&mut map));
    assert_eq!(Contents::of(&mut Space::new(&mut map)), contents, "the store holds all that was taken");
    if whole.is_ok() { Verdict::Valid } else { Verdict::Forged }
}
