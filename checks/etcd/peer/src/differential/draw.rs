//! Random requests that often have something to do with each other, and sometimes make no sense.

use prost::bytes::Bytes;
use rand_xoshiro::SplitMix64;
use rand_xoshiro::rand_core::{Rng, SeedableRng};

use crate::api::etcdserverpb as pb;
use crate::request::Request;
use pb::compare::{CompareTarget, TargetUnion};
use pb::request_op::Request as Inner;

/// What a task asks about.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Scope {
    /// Everything. Nobody else asks meanwhile.
    Whole,
    /// Keys and leases of its own.
    Lane(u32),
}

/// What requests are drawn with.
pub(crate) struct Draw {
    pub(crate) scope: Scope,
    /// What all keys begin with.
    prefix: String,
    random: SplitMix64,
    /// Whether the gateway encrypts values. It then cannot sort them, and its checksum is that of the ciphertext.
    is_encrypted: bool,
    /// The name of the latest revision.
    pub(crate) latest: i64,
}

const KEYS: [&[u8]; 8] = [b"a", b"ab", b"b", b"b\0", b"ba", b"c", b"~", b"\0"];
const VALUES: [&[u8]; 4] = [b"", b"x", b"yy", b"a longer value than the others"];
/// Operations that etcd allows in a transaction.
const OPERATIONS_MAX: u64 = 128;

impl Draw {
    pub(crate) fn new(scope: Scope, seed: u64, is_encrypted: bool) -> Self {
        let (prefix, lane) = match scope {
            Scope::Whole => (String::new(), 0),
            Scope::Lane(lane) => (format!("lane-{lane:04}/"), u64::from(lane) + 1),
        };
        let random = SplitMix64::seed_from_u64(seed ^ lane.wrapping_mul(0xa076_1d64_78bd_642f));
        Self { scope, prefix, random, is_encrypted, latest: 1 }
    }

    fn below(&mut self, options: u64) -> u64 {
        self.random.next_u64() % options
    }

    pub(crate) fn is_one_in(&mut self, options: u64) -> bool {
        self.below(options) == 0
    }

    fn of<T: Copy, const N: usize>(&mut self, options: [T; N]) -> T {
        let position = self.below(N as u64);
        options[usize::try_from(position).unwrap_or_default()]
    }

    /// A small number.
    fn few(&mut self, options: u64) -> i64 {
        i64::try_from(self.below(options)).unwrap_or_default()
    }

    fn key(&mut self) -> Bytes {
        if self.is_one_in(300) {
            return Bytes::new();
        }
        let key = self.of(KEYS);
        [self.prefix.as_bytes(), key].concat().into()
    }

    fn value(&mut self) -> Bytes {
        Bytes::from_static(self.of(VALUES))
    }

    /// A key, and the end of a range: none, that of all keys, or any, also before the key.
    fn range(&mut self) -> (Bytes, Bytes) {
        let end = match self.below(6) {
            0 | 1 => Bytes::new(),
            2 => self.end(),
            _ => self.key(),
        };
        (self.key(), end)
    }

    /// The end of all keys that the task asks about.
    fn end(&self) -> Bytes {
        match self.scope {
            Scope::Whole => Bytes::from_static(b"\0"),
            // The byte after the slash is "0".
            Scope::Lane(_) => self.prefix.replace('/', "0").into(),
        }
    }

    /// All keys that the task asks about.
    pub(crate) fn everything(&self) -> (Bytes, Bytes) {
        (if self.prefix.is_empty() { Bytes::from_static(b"\0") } else { self.prefix.clone().into() }, self.end())
    }

    /// Mostly a revision near the latest.
    fn revision(&mut self) -> i64 {
        match (self.below(16), self.scope) {
            (0, _) => self.of([-1, -2, i64::MIN, i64::MAX]),
            (1, Scope::Whole) => self.latest + 1,
            _ => (self.latest - self.few(40)).max(0),
        }
    }

    fn rarely_revision(&mut self) -> i64 {
        if self.is_one_in(6) { self.revision() } else { 0 }
    }

    /// The id of a lease that may exist.
    fn lease(&mut self) -> i64 {
        let first = match self.scope {
            Scope::Whole => -1,
            Scope::Lane(lane) => 100 + 10 * i64::from(lane),
        };
        let id = first + self.few(5);
        // 0 stands for none.
        if id == 0 { 4 } else { id }
    }

    fn read(&mut self) -> pb::RangeRequest {
        let (key, range_end) = self.range();
        pb::RangeRequest {
            key,
            range_end,
            limit: if self.is_one_in(2) { self.few(4) } else { self.of([0, 0, 0, -1, i64::MAX]) },
            revision: if self.is_one_in(2) { self.revision() } else { 0 },
            sort_order: self.of([0, 1, 2]),
            sort_target: if self.is_encrypted { self.of([0, 1, 2, 3]) } else { self.of([0, 1, 2, 3, 4]) },
            serializable: false,
            keys_only: self.is_one_in(5),
            count_only: self.is_one_in(8),
            min_mod_revision: self.rarely_revision(),
            max_mod_revision: self.rarely_revision(),
            min_create_revision: self.rarely_revision(),
            max_create_revision: self.rarely_revision(),
        }
    }

    fn write(&mut self) -> pb::PutRequest {
        let ignore_value = self.is_one_in(8);
        let ignore_lease = self.is_one_in(8);
        pb::PutRequest {
            key: self.key(),
            value: if ignore_value && !self.is_one_in(9) { Bytes::new() } else { self.value() },
            lease: if (!ignore_lease || self.is_one_in(9)) && self.is_one_in(3) { self.lease() } else { 0 },
            prev_kv: self.is_one_in(3),
            ignore_value,
            ignore_lease,
        }
    }

    fn deletion(&mut self) -> pb::DeleteRangeRequest {
        let (key, range_end) = self.range();
        pb::DeleteRangeRequest { key, range_end, prev_kv: self.is_one_in(2) }
    }

    fn compare(&mut self) -> pb::Compare {
        let (key, range_end) = self.range();
        let (target, value) = match self.below(5) {
            0 => (CompareTarget::Version, TargetUnion::Version(self.few(3))),
            1 => (CompareTarget::Create, TargetUnion::CreateRevision(self.revision())),
            2 => (CompareTarget::Mod, TargetUnion::ModRevision(self.revision())),
            3 => (CompareTarget::Value, TargetUnion::Value(self.value())),
            _ => (CompareTarget::Lease, TargetUnion::Lease(self.lease())),
        };
        // A value of another kind, or none, counts as 0 or as empty.
        let target_union = if self.is_one_in(50) { None } else { Some(value) };
        pb::Compare { result: self.of([0, 1, 2, 3]), target: target.into(), key, range_end, target_union }
    }

    fn txn(&mut self, depth: u32) -> pb::TxnRequest {
        let compare = (0..self.below(3)).map(|_| self.compare()).collect();
        let mut branch = || {
            let is_full = self.is_one_in(1000);
            let count = if is_full { OPERATIONS_MAX + self.below(2) } else { self.below(4) };
            (0..count).map(|_| self.operation(depth)).collect()
        };
        pb::TxnRequest { compare, success: branch(), failure: branch() }
    }

    fn operation(&mut self, depth: u32) -> pb::RequestOp {
        let request = match self.below(if depth > 0 { 8 } else { 6 }) {
            _ if self.is_one_in(500) => return pb::RequestOp { request: None },
            0 => Inner::RequestRange(self.read()),
            1 => Inner::RequestDeleteRange(self.deletion()),
            2..6 => Inner::RequestPut(self.write()),
            _ => Inner::RequestTxn(self.txn(depth - 1)),
        };
        pb::RequestOp { request: Some(request) }
    }

    fn grant(&mut self) -> pb::LeaseGrantRequest {
        if self.is_one_in(4) {
            // The server chooses an id, and nobody uses the lease, so it may end soon.
            let ttl = self.of([0, 1, 2, 3, -5, i64::MIN, 9_000_000_000, 9_000_000_001, i64::MAX]);
            return pb::LeaseGrantRequest { ttl, id: 0 };
        }
        pb::LeaseGrantRequest { ttl: 100_000 + self.few(9), id: self.lease() }
    }

    /// The next request.
    pub(crate) fn request(&mut self) -> Request {
        match (self.below(24), self.scope) {
            (0..7, _) => Request::Put(self.write()),
            (7..9, _) => Request::DeleteRange(self.deletion()),
            (9..14, _) => Request::Range(self.read()),
            (14..20, _) => {
                let mut txn = self.txn(2);
                if has_deletion(&txn) {
                    keep_nothing(&mut txn);
                }
                Request::Txn(txn)
            }
            (20, _) => Request::Grant(self.grant()),
            (21, _) => Request::TimeToLive(pb::LeaseTimeToLiveRequest { id: self.lease(), keys: true }),
            (22, Scope::Whole) if self.is_one_in(3) => {
                Request::Compact(pb::CompactionRequest { revision: self.revision(), physical: self.is_one_in(2) })
            }
            (22, Scope::Whole) => Request::Leases(pb::LeaseLeasesRequest {}),
            (23, Scope::Whole) if !self.is_encrypted => {
                Request::Hash(pb::HashKvRequest { revision: self.revision().max(0) })
            }
            _ => Request::Range(self.read()),
        }
    }

    /// A streamed range, mostly without the orders and the filters that such a call refuses.
    pub(crate) fn stream(&mut self) -> Request {
        let any = self.read();
        if self.is_one_in(5) {
            return Request::RangeStream(any);
        }
        let pb::RangeRequest { key, range_end, limit, revision, keys_only, count_only, .. } = any;
        let sort_order = self.of([0, 1]);
        let plain = pb::RangeRequest { key, range_end, limit, revision, sort_order, ..pb::RangeRequest::default() };
        Request::RangeStream(pb::RangeRequest { keys_only, count_only, ..plain })
    }

    /// A watch of everything that the task asks about.
    pub(crate) fn watch(&mut self) -> pb::WatchCreateRequest {
        let (key, range_end) = self.everything();
        let start_revision = (self.latest - self.few(60)).max(0);
        let no_deletions = i32::from(pb::watch_create_request::FilterType::Nodelete);
        pb::WatchCreateRequest {
            key,
            range_end,
            start_revision,
            filters: if self.is_one_in(4) { vec![no_deletions] } else { Vec::new() },
            prev_kv: self.is_one_in(2),
            fragment: self.is_one_in(2),
            ..pb::WatchCreateRequest::default()
        }
    }

    /// A write of a key of which nothing else depends.
    pub(crate) fn mark(&self) -> Request {
        let key = [self.prefix.as_bytes(), b"mark"].concat().into();
        Request::Put(pb::PutRequest { key, ..pb::PutRequest::default() })
    }
}

fn operations(txn: &mut pb::TxnRequest) -> impl Iterator<Item = &mut Inner> {
    txn.success.iter_mut().chain(&mut txn.failure).filter_map(|operation| operation.request.as_mut())
}

fn has_deletion(txn: &pb::TxnRequest) -> bool {
    txn.success.iter().chain(&txn.failure).any(|operation| match &operation.request {
        Some(Inner::RequestDeleteRange(_)) => true,
        Some(Inner::RequestTxn(txn)) => has_deletion(txn),
        Some(Inner::RequestRange(_) | Inner::RequestPut(_)) | None => false,
    })
}

/// Has every put give a value and a lease. etcd ends if a transaction keeps those of a key that it has deleted.
fn keep_nothing(txn: &mut pb::TxnRequest) {
    for operation in operations(txn) {
        match operation {
            Inner::RequestPut(put) => (put.ignore_value, put.ignore_lease) = (false, false),
            Inner::RequestTxn(txn) => keep_nothing(txn),
            Inner::RequestRange(_) | Inner::RequestDeleteRange(_) => {}
        }
    }
}
