//! Reading ahead fills the cache, and nothing else comes of it.
#![allow(clippy::unwrap_used)]

use super::*;
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Domain, Epoch, Faults, Membership, RequestId, SessionId};
use synod_state::Context;
use synod_storage::{StateOptions, scratch_map};
use synod_testkit::disk::MemoryDisk;
use synod_testkit::symbolic::Referee;

/// Reads the key that an operation is, and then does what reading ahead should not do.
struct Careless;

impl StateMachine for Careless {
    fn apply(&self, _: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        unreachable!("nothing is executed")
    }

    fn read_ahead(&self, space: &mut Space<'_>, key: &Bytes) {
        space.remove(key).expect("a panic that must not end the replica");
    }
}

fn batch_of(keys: [u8; 2]) -> Batch {
    let (client, domain) = (ClientId::new([1; 32]), Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) });
    let referee = Referee::new(0, Membership::new(4, Faults::Byzantine(1)).unwrap(), [client]);
    let (signer, operations) = (referee.signer(Author::Client(client)), keys.map(|key| Bytes::from(vec![key])));
    Batch::new(vec![Request::sign(SessionId::new(1), RequestId::new(1), operations.into(), &domain, &signer).unwrap()])
}

#[test]
fn a_waiting_batch_finds_its_keys_cached_and_unchanged() {
    let mut map = scratch_map(MemoryDisk::new(), StateOptions::within(1 << 20, 2)).unwrap();
    (0..100).for_each(|key| Space::new(&mut map).set(&[key], &[key; 3000]));
    map.merge().unwrap();
    let progress = Progress::default();
    progress.show(&map.seal());
    progress.note_executed(Seq::new(1));
    for (seq, key, is_cached) in [(1, 50, false), (2, 90, true)] {
        read(&Careless, &progress, Seq::new(seq), &batch_of([key, 200]));
        let misses = progress.cache_misses();
        assert_eq!(Space::new(&mut map).get(&[key]).unwrap()[..], [key; 3000]);
        assert_eq!(progress.cache_misses() == misses, is_cached);
    }
}

#[test]
fn batches_are_read_ahead_only_while_the_cache_misses() {
    let mut sample = Sample::default();
    let found = [500, 1000, 1010, 1020].map(|misses| sample.is_cold(SAMPLE_OPERATIONS / 2, misses));
    assert_eq!(found, [false, true, true, false]);
}
