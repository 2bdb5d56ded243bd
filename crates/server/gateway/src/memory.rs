//! Bounds the memory that calls take, so that no client can take all of it from the others.
//!
//! Each call is charged for itself, its request and its answer, until that is sent. A connection
//! has a little for itself, and takes the rest from what all share. Beyond that a call is refused at once. It must not
//! wait: what it leaves unread would keep the other calls of its connection from arriving.
//!
//! The answer to a call that may have written is never refused. It may exceed what all share. While it does, such
//! calls are carried out only within their connection's own share, and not at all once twice the shared bytes are used.

mod shares;

pub use shares::MemoryShares;

use crate::responses::refused;
use bytes::{Buf, Bytes};
use hyper::body::{Frame, SizeHint};
use std::pin::Pin;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};
use synod_etcd::{Error, KeyValue, RangeResponse};
use tonic::Status;
use tonic::body::Body;

/// Bytes for the calls of each connection, besides those that all share.
pub(crate) const OWN_BYTES: usize = 96 << 10;
/// What a call takes without its request, roughly.
pub(crate) const CALL_BYTES: usize = 24 << 10;

/// The bytes that all connections share.
#[derive(Debug)]
pub(crate) struct Shared {
    bytes: usize,
    used: AtomicUsize,
}

impl Shared {
    pub(crate) fn new(bytes: usize) -> Arc<Self> {
        Arc::new(Self { bytes, used: AtomicUsize::new(0) })
    }
}

/// What the calls of one connection take.
#[derive(Debug)]
pub(crate) struct Account {
    shared: Arc<Shared>,
    bytes: Mutex<usize>,
}

/// Bytes of an account, until this is dropped.
#[derive(Debug)]
pub(crate) struct Charge {
    account: Arc<Account>,
    bytes: AtomicUsize,
}

impl Account {
    pub(crate) fn new(shared: Arc<Shared>) -> Arc<Self> {
        Arc::new(Self { shared, bytes: Mutex::new(0) })
    }

    /// Charges for a new call.
    pub(crate) fn begin_call(self: &Arc<Self>) -> Result<Arc<Charge>, Status> {
        let charge = Charge { account: self.clone(), bytes: AtomicUsize::new(0) };
        charge.add(CALL_BYTES)?;
        Ok(Arc::new(charge))
    }
}

impl synod_net::http::Calls for Account {
    fn is_idle(&self) -> bool {
        *self.bytes.lock().unwrap_or_else(PoisonError::into_inner) == 0
    }
}

/// How much of so many bytes of a connection is taken from what all share.
fn borrowed(bytes: usize) -> usize {
    bytes.saturating_sub(OWN_BYTES)
}

impl Charge {
    /// Checks that there is memory for this call to be a stream. Streams leave a quarter to others: they last for days.
    pub(crate) fn may_stream(&self) -> Result<(), Status> {
        self.is_within(self.account.shared.bytes - self.account.shared.bytes / 4)
    }

    /// Checks that a call may be carried out whose answer cannot be refused.
    pub(crate) fn may_overdraw(&self) -> Result<(), Status> {
        let Shared { bytes, used } = &*self.account.shared;
        if used.load(Ordering::Relaxed) / 2 > *bytes {
            return Err(refused(Error::TooManyRequests));
        }
        self.is_within(*bytes)
    }

    fn is_within(&self, limit: usize) -> Result<(), Status> {
        let Account { shared, bytes } = &*self.account;
        let borrows = borrowed(*bytes.lock().unwrap_or_else(PoisonError::into_inner)) > 0;
        let is_refused = borrows && shared.used.load(Ordering::Relaxed) > limit;
        if is_refused { Err(refused(Error::TooManyRequests)) } else { Ok(()) }
    }

    /// Charges for more bytes, if they are available.
    pub(crate) fn add(&self, bytes: usize) -> Result<(), Status> {
        self.add_within(bytes, self.account.shared.bytes)
    }

    /// Charges for bytes that the call gives back before it ends, if they are available.
    pub(crate) fn part(&self, bytes: usize) -> Result<Self, Status> {
        let part = Self { account: self.account.clone(), bytes: AtomicUsize::new(0) };
        part.add(bytes)?;
        Ok(part)
    }

    /// Charges for more bytes, even beyond the limit.
    pub(crate) fn overdraw(&self, bytes: usize) -> Result<(), Status> {
        self.add_within(bytes, usize::MAX)
    }

    fn add_within(&self, bytes: usize, limit: usize) -> Result<(), Status> {
        let mut taken = self.account.bytes.lock().unwrap_or_else(PoisonError::into_inner);
        let more = borrowed(*taken + bytes) - borrowed(*taken);
        let add = |used: usize| used.checked_add(more).filter(|used| more == 0 || *used <= limit);
        let added = self.account.shared.used.try_update(Ordering::Relaxed, Ordering::Relaxed, add);
        added.map_err(|_| refused(Error::TooManyRequests))?;
        *taken += bytes;
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
        Ok(())
    }
}

impl Drop for Charge {
    fn drop(&mut self) {
        let mut taken = self.account.bytes.lock().unwrap_or_else(PoisonError::into_inner);
        let rest = *taken - *self.bytes.get_mut();
        self.account.shared.used.fetch_sub(borrowed(*taken) - borrowed(rest), Ordering::Relaxed);
        *taken = rest;
    }
}

/// The memory that the keys and values of a response take.
pub(crate) fn taken_by(response: &RangeResponse) -> usize {
    taken_by_keys(response.kvs.len(), response.kvs.iter().map(|kv| kv.key.len() + kv.value.len()).sum())
}

/// The same for so many keys, which have so many bytes with their values.
pub(crate) fn taken_by_keys(keys: usize, bytes: usize) -> usize {
    keys * size_of::<KeyValue>() + bytes
}

/// The same bytes, which keep what pays for them until they are freed. The HTTP library holds the bytes of an answer
/// until its client reads them, which can be long after the call has ended.
pub(crate) fn holding(bytes: Bytes, payment: impl Send + 'static) -> Bytes {
    Bytes::from_owner(Paid { bytes, _payment: payment })
}

/// Bytes, and what pays for them.
pub(crate) struct Paid<P> {
    bytes: Bytes,
    _payment: P,
}

impl<P> Buf for Paid<P> {
    fn remaining(&self) -> usize {
        self.bytes.len()
    }

    fn chunk(&self) -> &[u8] {
        &self.bytes
    }

    fn advance(&mut self, count: usize) {
        self.bytes.advance(count);
    }
}

impl<P> AsRef<[u8]> for Paid<P> {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// The body of a response, which keeps the charge of its call until its last byte is written.
pub(crate) struct PaidBody {
    pub(crate) body: Body,
    /// None if the call was refused for want of memory.
    pub(crate) charge: Option<Arc<Charge>>,
}

impl hyper::body::Body for PaidBody {
    type Data = Paid<Option<Arc<Charge>>>;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Self::Data>, Status>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        polled.map_ok(|frame| frame.map_data(|bytes| Paid { bytes, _payment: self.charge.clone() }))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// Has a call charged for all that arrives of its body. For bodies that are kept whole.
pub(crate) fn charged<B>(body: B, charge: Arc<Charge>) -> Charged<B> {
    Charged { body, charge }
}

/// The body that [`charged`] makes.
pub(crate) struct Charged<B> {
    body: B,
    charge: Arc<Charge>,
}

impl<B: hyper::body::Body<Data = Bytes, Error = Status> + Unpin> hyper::body::Body for Charged<B> {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(context));
        // A buffer that grows has up to twice the memory that it needs.
        let charge = |frame: Frame<Bytes>| self.charge.add(2 * frame.data_ref().map_or(0, Bytes::len)).map(|()| frame);
        Poll::Ready(frame.map(|frame| frame.and_then(charge)))
    }
}
