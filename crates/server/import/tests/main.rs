//! Imports from files that real etcds wrote, and from a gateway that stands in for a running etcd.
//!
//! The snapshots are in `fuzz/corpus/etcd_snapshot.txt`. `checks/run moving --write` has etcd 3.4 to 3.7 write them,
//! with the contents of `fill` in `checks/operating/moving.py`, and puts etcd's own list of their keys in `keys.txt`.
#![allow(clippy::unwrap_used)]

#[path = "decoders/check.rs"]
mod check;
#[path = "../../gateway/src/tests/fake.rs"]
mod fake;
mod files;
#[path = "../../../library/kernel/tests/decoders/harness.rs"]
#[allow(dead_code, reason = "only etcd can write this corpus")]
mod harness;
#[path = "../../../library/kernel/tests/decoders/mutation.rs"]
mod mutation;
mod running;
mod tls;
#[path = "../../../library/kernel/tests/decoders/verdict.rs"]
mod verdict;

use std::io::Cursor;
use synod_gateway::{Administration, Answered, Backend, BackendError, Health, Identity, News, Store};
use synod_import::{FileError, Import, read_database};
use synod_state::map::MerkleMap;

fn fixture(release: &str) -> Vec<u8> {
    synod_testkit::corpus::input("etcd_snapshot", &format!("valid-{release}"))
}

fn read(file: &[u8]) -> Result<Import, FileError> {
    read_database(Cursor::new(file), &MerkleMap::new())
}
