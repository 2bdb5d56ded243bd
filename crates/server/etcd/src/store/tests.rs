//! The semantics that clients of etcd rely on, each as a test or a row of a table.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::Level;
use crate::{
    AuthRequest, AuthResponse, AuthRevision, Caller, Compare, CompareResult, CompareTarget, DeleteRangeRequest,
    EventKind, EventsRequest, HashRequest, KeyRange, LeaseId, MAX_TTL, Permission, PermissionKind, Pieces, PutRequest,
    RangeRequest, RangeResponse, Renewal, RequestOp, ResponseOp, Seconds, SortOrder, SortTarget, TxnRequest,
    TxnResponse, Version, Vote,
};
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;
use synod_governance::Rights;
use synod_kernel::Seq;
use synod_kernel::descriptor::Edition;
use synod_state::MIN_RESULT_ROOM;
use synod_state::Terms;
use synod_state::map::MerkleMap;

mod access;
mod alarms;
mod audit;
mod bounds;
mod gateways;
mod hash;
mod history;
mod joint;
mod keys;
mod large;
mod leases;
mod levels;
mod oldest;
mod padding;
mod plain;
mod random;
mod recent;
mod restore;
mod restricted;
mod retained;
mod txns;
mod values;
mod versions;

/// Enough capacity for any answer that fits into one reply.
const CAPACITY: usize = 4 << 20;
const ALICE: ClientId = ClientId::new([0xa1; 32]);
const CLOCKS: [ClientId; 4] =
    [ClientId::new([1; 32]), ClientId::new([2; 32]), ClientId::new([3; 32]), ClientId::new([4; 32])];

/// A store as a replica runs it.
struct World {
    map: MerkleMap,
    machine: EtcdStore,
    seq: u64,
    /// The work that was done for the client of each operation before it.
    work: u64,
    /// The rights of the client of each operation, if it is restricted.
    rights: Option<Arc<Rights>>,
    edition: Option<Edition>,
}

impl Default for World {
    fn default() -> Self {
        Self {
            map: MerkleMap::new(),
            machine: EtcdStore::new(CLOCKS, 2, 1 << 30),
            seq: 0,
            work: 0,
            rights: None,
            edition: None,
        }
    }
}

impl World {
    /// The same state at another level.
    fn at(self, first: Level) -> Self {
        Self { machine: self.machine.with_levels(Levels { first, ..Levels::NONE }), ..self }
    }

    fn raw(&mut self, client: ClientId, capacity: usize, operation: &Bytes) -> Bytes {
        self.seq += 1;
        let context = Context { client, seq: Seq::new(self.seq), index: 0, room: capacity };
        let before = self.map.clone();
        let mut space = Space::new(&mut self.map).on_terms(Terms {
            rules: synod_kernel::Rulebook::FIRST.in_edition(self.edition),
            rights: self.rights.clone(),
            ..Terms::default()
        });
        space.count_work(self.work);
        let result = self.machine.apply(&mut space, &context, operation);
        if space.is_aborted() {
            self.map = before;
        }
        assert!(result.len() <= capacity, "an answer stays within its capacity");
        let beyond_quota = Answer::parse(&result) == Ok(Answer::Refused(Error::NoSpace));
        assert!(!beyond_quota || self.machine.may_grow(operation), "what the quota refuses may add: {operation:?}");
        result
    }

    fn run_as(&mut self, client: ClientId, operation: &Operation) -> Answer {
        Answer::parse(&self.raw(client, CAPACITY, &Bytes::from(operation.to_bytes()))).unwrap()
    }

    fn within(&mut self, capacity: usize, operation: &Operation) -> Answer {
        Answer::parse(&self.raw(ALICE, capacity, &Bytes::from(operation.to_bytes()))).unwrap()
    }

    fn run(&mut self, operation: Operation) -> Answer {
        self.run_as(ALICE, &operation)
    }

    fn put(&mut self, key: &str, value: &str) -> i64 {
        match self.run(Operation::Put(put(key, value))) {
            Answer::Put(response) => response.revision.get(),
            other => panic!("{other:?}"),
        }
    }

    fn delete(&mut self, from: &str, to: &str) -> (u64, i64) {
        match self.run(Operation::DeleteRange(delete(from, to))) {
            Answer::DeleteRange(response) => (response.deleted, response.revision.get()),
            other => panic!("{other:?}"),
        }
    }

    fn range(&mut self, request: RangeRequest) -> RangeResponse {
        match self.run(Operation::Range(request)) {
            Answer::Range(response) => response,
            other => panic!("{other:?}"),
        }
    }

    fn txn(&mut self, request: TxnRequest) -> TxnResponse {
        match self.run(Operation::Txn(request)) {
            Answer::Txn(response) => response,
            other => panic!("{other:?}"),
        }
    }

    fn get(&mut self, key: &str) -> Option<KeyValue> {
        self.range(read(key, "")).kvs.pop()
    }

    fn compact(&mut self, revision: i64) -> Answer {
        self.run(Operation::Compact { revision: Revision::new(revision) })
    }

    fn grant(&mut self, id: i64, ttl: i64) -> Answer {
        self.run(Operation::LeaseGrant { id: LeaseId::new(id), ttl: Seconds::new(ttl) })
    }

    fn refusal(&mut self, operation: Operation) -> Error {
        let before = self.map.root();
        match self.run(operation) {
            Answer::Refused(why) => {
                assert_eq!(self.map.root(), before, "what is refused changes nothing");
                why
            }
            other => panic!("{other:?}"),
        }
    }
}

fn text(text: &str) -> Bytes {
    Bytes::copy_from_slice(text.as_bytes())
}

fn range(key: &str, range_end: &str) -> KeyRange {
    KeyRange { key: text(key), range_end: text(range_end) }
}

fn read(key: &str, range_end: &str) -> RangeRequest {
    RangeRequest { range: range(key, range_end), ..RangeRequest::default() }
}

fn put(key: &str, value: &str) -> PutRequest {
    PutRequest { key: text(key), value: text(value), ..PutRequest::default() }
}

fn delete(key: &str, range_end: &str) -> DeleteRangeRequest {
    DeleteRangeRequest { range: range(key, range_end), prev_kv: false }
}

fn keys(response: &RangeResponse) -> Vec<&str> {
    response.kvs.iter().map(|kv| core::str::from_utf8(&kv.key).unwrap()).collect()
}
