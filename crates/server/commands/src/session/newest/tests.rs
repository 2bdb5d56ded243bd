//! Which answers show that a cluster has fallen behind.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_folders::genesis::{self, DevOptions};
use synod_kernel::Protocol;

#[test]
fn an_answer_from_before_what_was_proved_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let options = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
    let folder = ClientFolder::open(
        &genesis::Ungoverned::default().create(&dir.path().join("cluster"), &options).unwrap().client,
    )
    .unwrap();
    let first = Newest::read(&folder);
    first.vouched(5).unwrap();
    // The answers of one command may come in any order, and so may those of two at a time.
    first.vouched(4).unwrap();
    let next = Newest::read(&folder);
    assert_eq!(next.seq(), 5);
    next.vouched(6).unwrap();
    let refused = next.vouched(5).unwrap_err();
    assert_eq!(refused.cause(), Cause::Unverified);
    assert!(refused.message().unwrap().contains("fallen behind"), "{refused:?}");
    // Nobody goes on before the operator has acted, however far the cluster comes.
    Newest::read(&folder).check().unwrap_err();
    std::fs::remove_file(next.file.path()).unwrap();
    Newest::read(&folder).vouched(1).unwrap();
}
