//! Which watches a key wakes.

use super::{Inbox, Sleeper, Sleepers};
use bytes::Bytes;
use std::sync::Arc;
use synod_etcd::{KeyRange, Revision};

/// All keys of up to three of the least, a usual and the greatest bytes.
fn keys() -> Vec<Bytes> {
    let mut keys = vec![Bytes::new()];
    for position in 0..1 + 4 + 16 {
        let longer = [0, b'a', b'b', u8::MAX].map(|byte| Bytes::from([&keys[position][..], &[byte]].concat()));
        keys.extend(longer);
    }
    keys.split_off(1)
}

#[test]
fn a_key_wakes_exactly_the_watches_that_have_it_and_have_not_ended() {
    let short = &keys()[..4 + 16];
    let mut ranges: Vec<KeyRange> = short.iter().cloned().map(KeyRange::one).collect();
    for key in short {
        ranges.extend(short.iter().map(|end| KeyRange { key: key.clone(), range_end: end.clone() }));
    }
    ranges.retain(|range| !range.is_inverted());
    for key in keys() {
        let inbox = Arc::new(Inbox::default());
        let mut sleepers = Sleepers::default();
        for (range, number) in ranges.iter().zip((0..).step_by(2)) {
            sleepers.add(range, number, Sleeper { inbox: inbox.clone(), watch_id: 0 });
            sleepers.add(range, number + 1, Sleeper { inbox: inbox.clone(), watch_id: 0 });
            sleepers.remove(range, number + 1);
        }
        sleepers.wake_for(&key, Revision::new(7));
        sleepers.wake_for(&key, Revision::new(8));
        let mut woken: Vec<u64> = inbox.take().iter().map(|woken| woken.number).collect();
        woken.sort_unstable();
        let numbered = ranges.iter().zip((0..).step_by(2));
        let expected: Vec<u64> = numbered.filter(|(range, _)| range.contains(&key)).map(|(_, number)| number).collect();
        assert_eq!(woken, expected, "{key:?}");

        sleepers.wake_all(Revision::new(9));
        assert_eq!(inbox.take().len(), ranges.len() - expected.len());
    }
}
