//! Sorts, filters and limits what a range has.
//!
//! One operation looks at a bounded number of keys, and returns a bounded number of bytes. A larger range takes
//! several:
//!
//! ```
//! # use synod_etcd::{Error, Pieces, RangeRequest, RangeResponse};
//! fn read(
//!     request: &RangeRequest,
//!     mut ask: impl FnMut(&RangeRequest) -> Result<RangeResponse, Error>,
//! ) -> Result<RangeResponse, Error> {
//!     let mut pieces = Pieces::new(request, ask(&request.first())?);
//!     while let Some(rest) = pieces.rest() {
//!         pieces.add(ask(&rest)?);
//!     }
//!     Ok(pieces.finish())
//! }
//! ```

mod rank;

pub(crate) use rank::Source;

use crate::answer::{KeyValue, RangeResponse};
use crate::number::Revision;
use crate::operation::{RangeRequest, SortOrder, SortTarget};
use crate::range::KeyRange;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use rank::Rank;

/// Puts the answer to a range together. A piece takes time for its own keys only.
pub struct Pieces<'r> {
    page: Page<'r>,
    /// The answer so far, without its keys.
    so_far: RangeResponse,
}

impl<'r> Pieces<'r> {
    /// Begins with the response to [`RangeRequest::first`].
    pub fn new(request: &'r RangeRequest, first: RangeResponse) -> Self {
        let so_far = RangeResponse { revision: first.revision, ..RangeResponse::default() };
        // The few keys that stay of a piece must not keep all of it in memory.
        let detaches = request.limit > 0 && !request.is_in_key_order();
        let page = Page { drops_values: request.first().keys_only, detaches, ..Page::new(request, usize::MAX) };
        let mut pieces = Self { page, so_far };
        pieces.add(first);
        pieces
    }

    /// What is still to be asked; `None` if the answer is complete.
    pub fn rest(&self) -> Option<RangeRequest> {
        self.page.request.rest(&self.so_far)
    }

    /// Adds the response to [`Pieces::rest`].
    pub fn add(&mut self, piece: RangeResponse) {
        for kv in piece.kvs {
            self.page.offer(kv, None);
        }
        self.so_far.more |= piece.more || self.page.more;
        self.so_far.count += piece.count;
        self.so_far.next = piece.next;
    }

    /// How many keys the answer has so far, and the bytes of these keys and their values.
    pub fn size(&self) -> (usize, usize) {
        let keys = self.page.len();
        (keys, usize::MAX - self.page.bytes_left - keys * KeyValue::default().size())
    }

    /// The answer, as far as it has come.
    pub fn finish(self) -> RangeResponse {
        let (keys_only, (mut kvs, _)) = (self.page.request.keys_only, self.page.finish());
        if keys_only {
            kvs.iter_mut().for_each(|kv| kv.value = Bytes::new());
        }
        RangeResponse { kvs, ..self.so_far }
    }
}

impl RangeRequest {
    /// What is asked first. Pieces that are to be sorted by their values must have these.
    pub fn first(&self) -> Self {
        Self { keys_only: self.keys_only && self.sort_target != SortTarget::Value, ..self.clone() }
    }

    /// What is still to be asked after this response; `None` if it is complete. It is about the same revision, which
    /// can be compacted in between.
    pub fn rest(&self, so_far: &RangeResponse) -> Option<Self> {
        let key = so_far.next.clone()?;
        // The first keys are there, and the others only have to be counted.
        let is_full = so_far.more && self.is_in_key_order();
        Some(Self {
            range: KeyRange { key, range_end: self.range.range_end.clone() },
            revision: if self.revision.get() > 0 { self.revision } else { so_far.revision },
            count_only: self.count_only || is_full,
            ..self.first()
        })
    }

    fn is_in_key_order(&self) -> bool {
        self.sort_target == SortTarget::Key && self.sort_order != SortOrder::Descend
    }

    /// Whether the revisions of a key are within the requested bounds.
    fn is_met(&self, kv: &KeyValue) -> bool {
        let is_within = |revision: Revision, least: Revision, greatest: Revision| {
            (least.get() == 0 || revision >= least) && (greatest.get() == 0 || revision <= greatest)
        };
        is_within(kv.mod_revision, self.min_mod_revision, self.max_mod_revision)
            && is_within(kv.create_revision, self.min_create_revision, self.max_create_revision)
    }
}

/// The first keys of those that were offered, as many as the request's limit allows. Keys are offered in key order,
/// unless the request has another.
pub(crate) struct Page<'r> {
    request: &'r RangeRequest,
    limit: usize,
    drops_values: bool,
    /// Whether it keeps [copies](KeyValue::detached) of the keys and values that it is offered.
    pub(crate) detaches: bool,
    /// The keys, if the request wants them in key order.
    listed: Vec<KeyValue>,
    /// The keys, if it wants another order.
    ranked: BTreeMap<(Rank<'r>, Bytes), KeyValue>,
    /// Whether a key was left out for the limit.
    more: bool,
    /// Bytes that further keys may take.
    bytes_left: usize,
}

impl<'r> Page<'r> {
    /// An empty page for this request, which can hold `capacity` bytes.
    pub(crate) fn new(request: &'r RangeRequest, capacity: usize) -> Self {
        let limit = usize::try_from(request.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX);
        Self {
            request,
            limit,
            drops_values: request.keys_only,
            detaches: false,
            listed: Vec::new(),
            ranked: BTreeMap::new(),
            more: false,
            bytes_left: capacity,
        }
    }

    fn len(&self) -> usize {
        self.listed.len() + self.ranked.len()
    }

    /// Whether keys that come later can make a difference.
    pub(crate) fn is_open(&self) -> bool {
        !(self.request.count_only || self.more && self.request.is_in_key_order())
    }

    /// Adds a key if it belongs to the page. Returns whether it fits; if not, the page stays as it is.
    /// With a `source`, a page that is sorted by values which it does not show need not keep them either.
    pub(crate) fn offer(&mut self, mut kv: KeyValue, source: Option<Source<'r>>) -> bool {
        if !self.request.is_met(&kv) {
            return true;
        }
        if self.drops_values {
            // The key is a part of the record that has the value, and would keep that record in memory.
            kv.key = Bytes::copy_from_slice(&kv.key);
        } else if self.detaches {
            kv = kv.detached();
        }
        let rank = || Rank::of(self.request, &kv, source.filter(|_| self.drops_values));
        let sort_key = (!self.request.is_in_key_order()).then(|| (rank(), kv.key.clone()));
        if self.drops_values {
            kv.value = Bytes::new();
        }
        let mut bytes_left = self.bytes_left;
        let is_full = self.len() == self.limit;
        if is_full {
            let evicted = self.ranked.last_key_value().filter(|(last, _)| sort_key.as_ref() <= Some(last));
            let Some((_, evicted)) = evicted else {
                self.more = true;
                return true;
            };
            bytes_left += evicted.size();
        }
        let Some(bytes_left) = bytes_left.checked_sub(kv.size()) else { return false };
        if is_full {
            self.ranked.pop_last();
            self.more = true;
        }
        match sort_key {
            Some(sort_key) => drop(self.ranked.insert(sort_key, kv)),
            None => self.listed.push(kv),
        }
        self.bytes_left = bytes_left;
        true
    }

    /// The keys in order, and whether there are more than the limit.
    pub(crate) fn finish(mut self) -> (Vec<KeyValue>, bool) {
        self.listed.extend(self.ranked.into_values());
        (self.listed, self.more)
    }
}
