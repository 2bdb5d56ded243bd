//! What a service does with a state on disk takes no memory in proportion to that state.
#![allow(clippy::unwrap_used)]

mod disk;

use bytes::Bytes;
use disk::Disk;
use std::sync::Arc;
use synod_kernel::{ClientId, Seq};
use synod_state::events::Stream;
use synod_state::map::MerkleMap;
use synod_state::map::stored::InStore;
use synod_state::{Context, Service, Space, StateMachine};

const MIB: usize = 1 << 20;

/// Writes 48 MiB for any operation.
struct Writer;

impl StateMachine for Writer {
    fn apply(&self, space: &mut Space<'_>, _: &Context, _: &Bytes) -> Bytes {
        let mut most = 0;
        for key in 0..48 {
            space.set(&[key], &vec![key; MIB]);
            most = most.max(space.to_map().memory_bytes());
        }
        space.abort();
        most.to_string().into()
    }
}

#[test]
fn a_read_that_writes_much_does_not_keep_all_its_writes_in_memory() {
    let mut map = MerkleMap::new();
    Disk::take(&mut map);
    let service = Service::restore(Arc::new(Writer), map);
    let most = service.inspect(ClientId::new([1; 32]), Seq::new(1), &Bytes::new()).unwrap();
    assert!(str::from_utf8(&most).unwrap().parse::<usize>().unwrap() < 36 * MIB, "{most:?}");
    assert!(service.seal().is_empty());
}

#[test]
fn a_walk_through_a_stream_keeps_no_event() {
    let (news, mut map) = (Stream("news"), MerkleMap::new());
    for _ in 0..20 {
        news.emit(&mut Space::new(&mut map), &[7; 10_000], 100);
    }
    let disk = Disk::take(&mut map);
    let space = Space::new(&mut map);
    // An event that the map keeps for its caller is a copy, so its record would be gone.
    let events: Vec<_> = news.after(&space, 0).collect();
    assert!(events.len() == 20 && disk.peak_bytes() > 200_000);
    drop(events);
    assert_eq!(news.after(&space, 0).count(), 20);
    assert!(disk.peak_bytes() < 50_000);
}
