//! What verified receipts say about a store.
//!
//! A faulty client chooses the operations and their order, and gets genuine receipts for all of them. So a claim
//! follows only from the service in the descriptor, the operations and their results. Only the few forms that are
//! listed here say something about keys. Everything else is [`Claim::Executed`], such as a refusal, a read with a
//! limit or a filter, and pages that leave a gap.

use bytes::Bytes;
use synod_client_logic::receipt::Execution;
use synod_etcd::history::{Authorship, HistoryAnswer, HistoryRequest};
use synod_etcd::{KeyRange, RangeRequest, RangeResponse};
use synod_kernel::descriptor::Cluster;
use synod_kv::{Answer, Expected, KeyValue, Operation};
use synod_stores::name::Store;

/// What a proof proves. A revision is that of the store which was read, or that after the write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The key had a value.
    Value { entry: KeyValue, revision: u64 },
    /// The key had a value that this client had written.
    Authored { entry: KeyValue, revision: u64, by: Authorship },
    /// The key did not exist.
    Absent { key: Bytes, revision: u64 },
    /// The span had exactly these keys.
    Range { span: Span, entries: Vec<KeyValue>, revision: u64 },
    /// The key was written.
    Put { key: Bytes, value: Bytes, revision: u64 },
    /// The key was deleted, if it existed.
    Delete { key: Bytes, existed: bool, revision: u64 },
    /// The key was compared, and written if it was as expected.
    Swap { key: Bytes, expected: Expected, value: Bytes, swapped: bool, revision: u64 },
    /// No more than that the operations had their results.
    Executed,
}

/// The keys from one on, and before another if there is an end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Span {
    pub(super) from: Bytes,
    pub(super) to: Option<Bytes>,
}

/// All keys at the beginning of a span.
pub(super) struct Page {
    span: Span,
    entries: Vec<KeyValue>,
    pub(super) revision: u64,
    /// The key before which the page ends, unless it reaches the end of the span.
    pub(super) next: Option<Bytes>,
}

/// What one receipt says.
pub(super) enum Finding {
    Whole(Claim),
    Page(Page),
}

impl Claim {
    pub(super) fn of(executions: &[Execution]) -> Self {
        Self::about_keys(executions).unwrap_or(Self::Executed)
    }

    fn about_keys(executions: &[Execution]) -> Option<Self> {
        let (first, others) = executions.split_first()?;
        let mut range = match Finding::of(first)? {
            Finding::Whole(claim) => return others.is_empty().then_some(claim),
            Finding::Page(page) => page,
        };
        for execution in others {
            let Finding::Page(page) = Finding::of(execution)? else { return None };
            // A switch may have migrated the store.
            let is_same_state = page.revision == range.revision && execution.cluster.epoch() == first.cluster.epoch();
            if !is_same_state || range.next? != page.span.from || range.span.to != page.span.to {
                return None;
            }
            range.entries.extend(page.entries);
            range.next = page.next;
        }
        let Page { span, entries, revision, next } = range;
        next.is_none().then_some(Self::Range { span, entries, revision })
    }
}

impl Span {
    /// The keys that begin with `prefix`.
    pub(super) fn with_prefix(prefix: Bytes) -> Self {
        let last = prefix.iter().rposition(|byte| *byte < u8::MAX);
        Self { to: last.map(|last| [&prefix[..last], &[prefix[last] + 1]].concat().into()), from: prefix }
    }
}

impl Finding {
    /// None if the receipt says nothing about keys.
    pub(super) fn of(execution: &Execution) -> Option<Self> {
        let store = store(&execution.cluster)?;
        let [(operation, result)] = &execution.steps[..] else { return None };
        if let Ok(operation) = Operation::parse(operation) {
            return Self::plain(operation, Answer::parse(result).ok()?);
        }
        if let (Store::Etcd, Some(HistoryRequest::Author { key })) = (store, HistoryRequest::parse(operation)) {
            let HistoryAnswer::Author { revision, kv, by } = HistoryAnswer::parse(result)? else { return None };
            let entry = kv.map(crate::kv::entry);
            let revision = revision.get().unsigned_abs();
            return Some(Self::Whole(match (entry, by) {
                (Some(entry), Some(by)) => Claim::Authored { entry, revision, by },
                (entry, _) => of_key(key, entry, revision),
            }));
        }
        match (store, synod_etcd::Request::parse(operation).ok()?, synod_etcd::Answer::parse(result).ok()?) {
            (
                Store::Etcd,
                synod_etcd::Request { caller: None, operation: synod_etcd::Operation::Range(request) },
                synod_etcd::Answer::Range(response),
            ) => Self::etcd(&request, response),
            _ => None,
        }
    }

    fn plain(operation: Operation, answer: Answer) -> Option<Self> {
        Some(Self::Whole(match (operation, answer) {
            (Operation::Get { key }, Answer::Value { entry, revision }) => of_key(key, entry, revision.get()),
            (Operation::Put { key, value }, Answer::Put { revision }) => {
                Claim::Put { key, value, revision: revision.get() }
            }
            (Operation::Delete { key }, Answer::Deleted { existed, revision }) => {
                Claim::Delete { key, existed, revision: revision.get() }
            }
            (Operation::CompareAndSwap { key, expected, value }, Answer::Swapped { revision }) => {
                Claim::Swap { key, expected, value, swapped: true, revision: revision.get() }
            }
            (Operation::CompareAndSwap { key, expected, value }, Answer::NotSwapped { revision, .. }) => {
                Claim::Swap { key, expected, value, swapped: false, revision: revision.get() }
            }
            (Operation::Range { from, to, limit: 0 }, Answer::Range { entries, more, revision }) => {
                let next = if more { Some([&entries.last()?.key[..], &[0]].concat().into()) } else { None };
                return Some(Self::Page(Page { span: Span { from, to }, entries, revision: revision.get(), next }));
            }
            _ => return None,
        }))
    }

    fn etcd(request: &RangeRequest, response: RangeResponse) -> Option<Self> {
        // Compared as a whole, so that an option which is added later is excluded, too.
        let bare = RangeRequest { range: request.range.clone(), revision: request.revision, ..RangeRequest::default() };
        if *request != bare || response.more {
            return None;
        }
        let revision = if bare.revision.get() > 0 { bare.revision } else { response.revision }.get().unsigned_abs();
        let KeyRange { key, range_end } = bare.range;
        let next = response.next;
        let mut entries = response.kvs.into_iter().map(crate::kv::entry);
        if range_end.is_empty() {
            return next.is_none().then(|| Self::Whole(of_key(key, entries.next(), revision)));
        }
        let span = Span { from: key, to: Some(range_end).filter(|end| *end != b"\0"[..]) };
        Some(Self::Page(Page { span, entries: entries.collect(), revision, next }))
    }
}

fn of_key(key: Bytes, entry: Option<KeyValue>, revision: u64) -> Claim {
    entry.map_or(Claim::Absent { key, revision }, |entry| Claim::Value { entry, revision })
}

/// The store that a cluster runs; none for somebody's own service.
pub(super) fn store(cluster: &Cluster) -> Option<Store> {
    Store::of_service(cluster.service())
}
