//! Reading ahead fills the cache, and nothing else comes of it.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::{StateOptions, scratch_map};
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Domain, Epoch, Faults, Membership, RequestId, SessionId};
use synod_state::Context;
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
    let state = map.seal();
    for (key, is_waiting) in [(50, false), (90, true)] {
        read(&Careless, &state, &batch_of([key, 200]), || is_waiting);
        let misses = cache_misses(&state);
        assert_eq!(Space::new(&mut map).get(&[key]).unwrap()[..], [key; 3000]);
        assert_eq!(cache_misses(&state) == misses, is_waiting);
    }
}

#[test]
fn batches_are_read_ahead_only_while_the_cache_misses() {
    let mut selector = Selector::new(Thresholds { operations_min: 2, sample_operations: 4 });
    let offers = [(1, 1), (2, 2), (3, 2), (4, 3)];
    let selected = offers.map(|(seq, misses)| selector.offer(Seq::new(seq), &batch_of([0, 1]), Some(misses)));
    assert_eq!(selected, [false, true, true, false]);
}

#[test]
fn a_batch_is_not_read_ahead_if_it_is_small_or_was_offered_before_or_the_state_is_in_memory() {
    let mut selector = Selector::new(Thresholds { operations_min: 2, sample_operations: 2 });
    let batch = batch_of([0, 1]);
    assert!(selector.offer(Seq::new(1), &batch, Some(10)));
    assert!(!selector.offer(Seq::new(1), &batch, Some(20)));
    assert!(!selector.offer(Seq::new(2), &Batch::new(Vec::new()), Some(30)));
    assert!(!selector.offer(Seq::new(3), &batch, None));
    assert!(selector.offer(Seq::new(4), &batch, Some(40)));
}
