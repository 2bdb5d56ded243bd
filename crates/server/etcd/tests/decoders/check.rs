//! Properties of the decoders in this crate, for any input.

use crate::verdict::Verdict;
use bytes::Bytes;
use std::sync::LazyLock;
use synod_etcd::{Answer, Error, EtcdStore, LeaseId, Level, Levels, Operation, PutRequest, Request, Revision, Seconds};
use synod_kernel::plain;
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_state::map::{MerkleMap, Snapshot};
use synod_state::{Context, MIN_RESULT_ROOM, Space, StateMachine};

/// Checks an operation of a client. The store must answer it, whatever it is.
pub(crate) fn operation(input: &[u8]) -> Verdict {
    let bytes = Bytes::copy_from_slice(input);
    if let Ok(operation) = plain::decode::<Operation>(bytes.clone()) {
        assert_eq!(operation.to_bytes(), input, "one operation, one encoding");
    }
    let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 1 };
    let newest = EtcdStore::new([ClientId::new([1; 32])], 1, 1 << 20).with_levels(levels);
    let context = Context { client: CLIENT, seq: Seq::new(1), index: 0, room: 200 };
    assert!(newest.apply(&mut Space::new(&mut STORE.to_map()), &context, &bytes).len() <= context.room);
    let refusals = [MIN_RESULT_ROOM, 200, 1 << 20].map(|capacity| answers(&bytes, capacity));
    match Request::parse(&bytes) {
        Ok(request) => {
            assert_eq!(request.operation.check(), Ok(()), "it keeps the limits");
            assert_eq!(request.to_bytes(), input, "one request, one encoding");
            Verdict::Valid
        }
        Err(why) => {
            // Those of the key-value store have answers of their own.
            let is_ours = input.first().is_some_and(|tag| *tag >= 16);
            assert!(!is_ours || refusals == [Some(why); 3], "the store says why");
            Verdict::Malformed
        }
    }
}

const CLIENT: ClientId = ClientId::new([7; 32]);

fn apply(map: &mut MerkleMap, capacity: usize, operation: &Bytes) -> Bytes {
    let context = Context { client: CLIENT, seq: Seq::new(1), index: 0, room: capacity };
    let before = map.clone();
    let mut space = Space::new(map);
    let result = EtcdStore::new([CLIENT], 1, 1 << 20).apply(&mut space, &context, operation);
    if space.is_aborted() {
        *map = before;
    }
    result
}

/// A small store with some history, and a lease.
static STORE: LazyLock<Snapshot> = LazyLock::new(|| {
    let mut map = MerkleMap::new();
    let lease = LeaseId::new(7);
    let mut operations = vec![Operation::LeaseGrant { id: lease, ttl: Seconds::new(9) }];
    for key in ["a", "ab", "b", "ab", "zz"] {
        let (key, value) = (Bytes::from_static(key.as_bytes()), Bytes::from(vec![b'v'; 40]));
        operations.push(Operation::Put(PutRequest { key, value, lease, ..PutRequest::default() }));
    }
    operations.push(Operation::Compact { revision: Revision::new(3) });
    for operation in operations {
        apply(&mut map, MIN_RESULT_ROOM, &Bytes::from(operation.to_bytes()));
    }
    map.seal()
});

/// Applies an operation to a small store, with this capacity for the answer. Returns why it was refused, if it was.
fn answers(operation: &Bytes, capacity: usize) -> Option<Error> {
    let mut map = STORE.to_map();
    let result = apply(&mut map, capacity, operation);
    assert!(result.len() <= capacity, "the answer fits");
    let Ok(Answer::Refused(why)) = Answer::parse(&result) else { return None };
    assert!(map.seal() == *STORE, "what is not carried out changes nothing");
    Some(why)
}

/// Checks an answer of the store. It is not signed, so every well-formed answer is valid.
pub(crate) fn answer(input: &[u8]) -> Verdict {
    let Ok(answer) = Answer::parse(&Bytes::copy_from_slice(input)) else { return Verdict::Malformed };
    assert_eq!(answer.to_bytes(), input, "one answer, one encoding");
    Verdict::Valid
}
