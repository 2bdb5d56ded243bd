//! Reads a range in as many operations as it takes, all at one revision.
//!
//! Somebody may compact that revision meanwhile. A client that has named no revision must not hear of that. Its range
//! is then read anew while the gateway [holds](crate::members) a revision, so that the second attempt is the last.

use crate::api::etcdserverpb as pb;
use crate::gateway::{Gateway, unexpected};
use crate::long::{self, ANSWER_BYTES_MAX, SHORT_BYTES_MAX, Share};
use crate::memory;
use crate::responses::is_refusal;
use synod_etcd::{Answer, Error, Operation, Pieces, RangeRequest, RangeResponse};
use tonic::Status;

/// How often a range is read anew, at most. More than once is needed only where the store knows no holds.
const REPETITIONS_MAX: usize = 3;

/// How new the answer to a read has to be.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Consistency {
    /// It has every write that was acknowledged before.
    Linearizable,
    /// The same if that can be had soon; otherwise anything that was true once.
    Serializable,
}

impl Consistency {
    /// What a client asks for.
    pub(crate) fn of(request: &pb::RangeRequest) -> Self {
        if request.serializable { Self::Serializable } else { Self::Linearizable }
    }
}

impl Gateway {
    /// Reads a few keys for the gateway's own purposes.
    pub(crate) async fn range(&self, request: RangeRequest) -> Result<RangeResponse, Status> {
        self.range_with(Consistency::Linearizable, request).await.map(|(response, _)| response)
    }

    /// Reads any range. A long one comes with the share of memory that it needs.
    pub(crate) async fn range_with(
        &self,
        consistency: Consistency,
        request: RangeRequest,
    ) -> Result<(RangeResponse, Option<Share>), Status> {
        // Without a quorum, only a range that is read as it was asked can be answered from an old state.
        let may_page = consistency == Consistency::Linearizable;
        if may_page
            && let Some(bookmark) = self.bookmarks.take(self.caller.as_ref(), &request)
            // Boxed, or every call would need the memory for this future.
            && let Some(page) = Box::pin(self.page_at(bookmark, &request)).await?
        {
            return Ok(page);
        }
        let (response, share) = self.whole_range(consistency, request.clone()).await?;
        if may_page {
            self.bookmarks.note(self.caller.as_ref(), &request, &response);
        }
        Ok((response, share))
    }

    /// Reads a range as it was asked.
    pub(crate) async fn whole_range(
        &self,
        consistency: Consistency,
        request: RangeRequest,
    ) -> Result<(RangeResponse, Option<Share>), Status> {
        let mut hold = None;
        let mut repetitions = 0;
        loop {
            let first = self.piece(consistency, Operation::Range(request.first())).await?;
            if first.next.is_none() && request.first() == request {
                return Ok((first, None));
            }
            let revision = first.revision;
            let ask = if hold.is_some() { Operation::HeldRange } else { Operation::Range };
            // Boxed, or every call would need the memory for this future.
            let whole = Box::pin(self.other_pieces(consistency, Pieces::new(&request, first), ask)).await;
            let is_overtaken = whole.as_ref().is_err_and(|status| is_refusal(status, Error::Compacted));
            // A client that has named a revision has to hear that it is compacted, because no other one will do.
            if !is_overtaken || request.revision.get() > 0 || repetitions == REPETITIONS_MAX {
                return whole;
            }
            // A compaction has overtaken the read. The hold keeps that from happening to the next attempt.
            hold = Box::pin(self.hold(revision)).await;
            repetitions += 1;
        }
    }

    async fn other_pieces(
        &self,
        consistency: Consistency,
        mut pieces: Pieces<'_>,
        ask: fn(RangeRequest) -> Operation,
    ) -> Result<(RangeResponse, Option<Share>), Status> {
        let mut share = None;
        let mut counted = 0;
        while let Some(rest) = pieces.rest() {
            pieces.add(self.piece(consistency, ask(rest)).await?);
            let (keys, bytes) = pieces.size();
            let taken = memory::taken_by_keys(keys, bytes);
            // The memory is claimed piece by piece, so a range that does not fit is refused before all of it is read.
            if taken > counted.max(SHORT_BYTES_MAX) {
                self.long_answers.add(share.get_or_insert_default(), taken - counted)?;
                counted = taken;
            }
            if bytes > ANSWER_BYTES_MAX {
                return Err(long::too_long());
            }
        }
        Ok((pieces.finish(), share))
    }

    /// Reads as much of a range as one operation returns.
    pub(crate) async fn piece(&self, consistency: Consistency, operation: Operation) -> Result<RangeResponse, Status> {
        let answer = match consistency {
            Consistency::Linearizable => self.call(operation).await?,
            // Boxed, or every call would need the memory for this future.
            Consistency::Serializable => Box::pin(self.call_serializable(operation)).await?,
        };
        match answer {
            Answer::Range(response) => Ok(response),
            _ => Err(unexpected()),
        }
    }
}
