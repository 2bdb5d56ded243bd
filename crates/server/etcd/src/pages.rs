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

mod passes;
mod rank;

pub(crate) use rank::Source;

use crate::MAX_COUNTED;
use crate::answer::{KeyValue, RangeResponse};
use crate::number::Revision;
use crate::operation::{Position, RangeRequest, SortOrder, SortTarget};
use crate::range::KeyRange;
use alloc::boxed::Box;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use bytes::Bytes;
use passes::{PARTS_BYTES_MAX, Passes};
use rank::{Excerpt, Excerpts, Rank};
use synod_kernel::request::MAX_RESULT_BYTES;

/// Puts the answer to a range together. A piece takes time for its own keys only, except that a list of keys which is
/// sorted by value is sorted after each pass.
pub struct Pieces<'r> {
    request: &'r RangeRequest,
    keys: Keys<'r>,
    /// The answer so far, without its keys.
    so_far: RangeResponse,
}

/// The keys of an answer so far.
enum Keys<'r> {
    Page(Page<'r>),
    /// The keys are sorted by values that the answer leaves out.
    Passes(Passes),
}

impl<'r> Pieces<'r> {
    /// Begins with the response to [`RangeRequest::first`].
    pub fn new(request: &'r RangeRequest, first: RangeResponse) -> Self {
        Self::within(request, first, PARTS_BYTES_MAX)
    }

    fn within(request: &'r RangeRequest, first: RangeResponse, parts_bytes_max: usize) -> Self {
        // As long as there is a next key, the first pass goes on.
        let so_far = RangeResponse { revision: first.revision, next: Some(Bytes::new()), ..RangeResponse::default() };
        let keys = if request.sorts_by_hidden_values() {
            Keys::Passes(Passes::new(request, parts_bytes_max))
        } else {
            // The few keys that stay of a piece must not keep all of it in memory.
            let detaches = request.limit > 0 && !request.is_in_key_order();
            Keys::Page(Page { detaches, ..Page::new(request, usize::MAX) })
        };
        let mut pieces = Self { request, keys, so_far };
        pieces.add(first);
        pieces
    }

    /// What is still to be asked; `None` if the answer is complete.
    pub fn rest(&self) -> Option<RangeRequest> {
        let revision = self.request.revision_of(&self.so_far);
        self.request.rest(&self.so_far).or_else(|| match &self.keys {
            Keys::Passes(passes) => Some(RangeRequest { range: passes.rest()?, revision, ..RangeRequest::default() }),
            Keys::Page(_) => None,
        })
    }

    /// Adds the response to [`Pieces::rest`].
    pub fn add(&mut self, piece: RangeResponse) {
        match &mut self.keys {
            Keys::Passes(passes) if self.so_far.next.is_none() => {
                return passes.reread(&piece.kvs, piece.next.as_ref());
            }
            Keys::Passes(passes) => {
                for kv in &piece.kvs {
                    self.so_far.more |= passes.offer(kv);
                }
                if piece.next.is_none() {
                    passes.end_pass();
                }
            }
            Keys::Page(page) => {
                // A page without a bound on its bytes has room for every key.
                for kv in piece.kvs {
                    page.offer(kv, None);
                }
                self.so_far.more |= page.more;
            }
        }
        self.so_far.more |= piece.more;
        self.so_far.count += piece.count;
        self.so_far.next = piece.next;
    }

    /// How many keys are kept for the answer so far, and the bytes of these keys and of what is kept of their values.
    pub fn size(&self) -> (usize, usize) {
        match &self.keys {
            Keys::Passes(passes) => passes.size(),
            Keys::Page(page) => (page.len(), usize::MAX - page.bytes_left - page.len() * KeyValue::default().size()),
        }
    }

    /// The answer, as far as it has come. A list of keys that is sorted by value is in order only when it is complete.
    pub fn finish(self) -> RangeResponse {
        let kvs = match self.keys {
            Keys::Passes(passes) => passes.finish(),
            Keys::Page(page) => page.finish().0,
        };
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
            revision: self.revision_of(so_far),
            count_only: self.count_only || is_full,
            ..self.first()
        })
    }

    /// The answer of a store that has this revision, and these keys in the range, in their order. None if they are more
    /// than one answer can have.
    pub fn answer_from<'k>(
        &self,
        revision: Revision,
        keys: impl Iterator<Item = &'k KeyValue>,
    ) -> Option<RangeResponse> {
        let mut page = Page::new(self, MAX_RESULT_BYTES);
        let mut count = 0;
        for kv in keys {
            count += 1;
            let fits = !page.is_open() || page.offer(kv.clone(), None);
            if !fits || count > MAX_COUNTED {
                return None;
            }
        }
        let (kvs, more) = page.finish();
        Some(RangeResponse { revision, kvs, more, count: count as u64, next: None })
    }

    /// The revision at which a response was read.
    fn revision_of(&self, response: &RangeResponse) -> Revision {
        if self.revision.get() > 0 { self.revision } else { response.revision }
    }

    fn keys_max(&self) -> usize {
        usize::try_from(self.limit).ok().filter(|limit| *limit > 0).unwrap_or(usize::MAX)
    }

    /// Whether the keys are sorted by values that the answer leaves out.
    pub(crate) fn sorts_by_hidden_values(&self) -> bool {
        self.keys_only && self.sort_target == SortTarget::Value
    }

    /// Whether the answer has its keys in their own order, with the least first.
    pub fn is_in_key_order(&self) -> bool {
        self.sort_target == SortTarget::Key && self.sort_order != SortOrder::Descend
    }

    /// Whether the revisions of a key are within the requested bounds.
    pub(crate) fn is_met(&self, kv: &KeyValue) -> bool {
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
    /// Whether the page keeps [copies](KeyValue::detached) of the keys and values that it is offered.
    pub(crate) detaches: bool,
    /// The keys, if the request wants them in key order.
    listed: Vec<KeyValue>,
    /// The keys, if it wants another order.
    ranked: BTreeMap<(Rank, Bytes), KeyValue>,
    /// The keys, if they are sorted by values that the page does not show and can read again.
    excerpts: Excerpts,
    /// The values that keys of the page still lack.
    absent: BTreeMap<Bytes, Absent>,
    /// Whether a key was left out for the limit.
    more: bool,
    /// Bytes that further keys may take.
    bytes_left: usize,
}

/// A value that is read only if its key stays in the page.
#[derive(Clone, Copy)]
pub(crate) struct Absent {
    pub(crate) position: Position,
    pub(crate) length: usize,
}

/// Where a key belongs in a page.
enum Place {
    Last,
    Ranked((Rank, Bytes)),
    At((Excerpt, usize)),
}

impl<'r> Page<'r> {
    /// An empty page for this request, which can hold `capacity` bytes.
    pub(crate) fn new(request: &'r RangeRequest, capacity: usize) -> Self {
        Self {
            request,
            detaches: false,
            listed: Vec::new(),
            ranked: BTreeMap::new(),
            excerpts: Excerpts::new(),
            absent: BTreeMap::new(),
            more: false,
            bytes_left: capacity,
        }
    }

    fn len(&self) -> usize {
        self.listed.len() + self.ranked.len() + self.excerpts.len()
    }

    /// Whether keys that come later can make a difference.
    pub(crate) fn is_open(&self) -> bool {
        !(self.request.count_only || self.more && self.request.is_in_key_order())
    }

    /// Adds a key if it belongs to the page. Returns whether it fits; if not, the page stays as it is.
    /// With a `source`, a page that is sorted by values which it does not show need not keep them either. Keys then
    /// have to be offered in key order.
    pub(crate) fn offer(&mut self, kv: KeyValue, source: Option<Source<'_>>) -> bool {
        self.add(kv, source, None)
    }

    /// The same for a key whose value comes [in the end](Self::finish_with), and does not decide its place.
    pub(crate) fn offer_without_value(&mut self, kv: KeyValue, absent: Absent) -> bool {
        self.add(kv, None, Some(absent))
    }

    fn add(&mut self, mut kv: KeyValue, source: Option<Source<'_>>, absent: Option<Absent>) -> bool {
        if !self.request.is_met(&kv) {
            return true;
        }
        if self.request.keys_only {
            // The key is a part of the record that has the value, and would keep that record in memory.
            kv.key = Bytes::copy_from_slice(&kv.key);
        } else if self.detaches {
            kv = kv.detached();
        }
        let place = match source {
            Some(source) if self.request.sorts_by_hidden_values() => {
                Place::At(Excerpt::place(&self.excerpts, self.request.sort_order, &kv.value, source))
            }
            Some(_) | None if self.request.is_in_key_order() => Place::Last,
            Some(_) | None => Place::Ranked((Rank::of(self.request, &kv), kv.key.clone())),
        };
        if self.request.keys_only {
            kv.value = Bytes::new();
        }
        let mut bytes_left = self.bytes_left;
        let is_full = self.len() == self.request.keys_max();
        if is_full {
            // A key gets into a full page only if it comes before the last one, which then gives way.
            let evicted = match &place {
                Place::Last => None,
                Place::Ranked(rank) => self.ranked.last_key_value().filter(|(last, _)| rank <= last).map(|it| it.1),
                Place::At((_, index)) if *index < self.len() => self.excerpts.back().map(|last| &last.1),
                Place::At(_) => None,
            };
            let Some(evicted) = evicted else {
                self.more = true;
                return true;
            };
            bytes_left += evicted.size() + self.absent.get(&evicted.key).map_or(0, |it| it.length);
        }
        let size = kv.size() + absent.map_or(0, |it| it.length);
        let Some(bytes_left) = bytes_left.checked_sub(size) else { return false };
        if is_full {
            if let Some((_, evicted)) = self.ranked.pop_last() {
                self.absent.remove(&evicted.key);
            }
            self.excerpts.pop_back();
            self.more = true;
        }
        if let Some(absent) = absent {
            self.absent.insert(kv.key.clone(), absent);
        }
        match place {
            Place::Last => self.listed.push(kv),
            Place::Ranked(rank) => drop(self.ranked.insert(rank, kv)),
            Place::At((excerpt, index)) => self.excerpts.insert(index, Box::new((excerpt, kv))),
        }
        self.bytes_left = bytes_left;
        true
    }

    /// The keys in order, and whether there are more than the limit.
    pub(crate) fn finish(mut self) -> (Vec<KeyValue>, bool) {
        self.listed.extend(self.ranked.into_values().chain(self.excerpts.into_iter().map(|entry| entry.1)));
        (self.listed, self.more)
    }

    /// The same with the absent values, which `read` supplies.
    pub(crate) fn finish_with(mut self, read: impl Fn(Position) -> Bytes) -> (Vec<KeyValue>, bool) {
        let absent = core::mem::take(&mut self.absent);
        let (mut kvs, more) = self.finish();
        for kv in &mut kvs {
            if let Some(Absent { position, .. }) = absent.get(&kv.key) {
                kv.value = read(*position);
            }
        }
        (kvs, more)
    }
}

#[cfg(test)]
mod tests;
