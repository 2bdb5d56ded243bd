//! Turns the events for one watch into one message, or into fragments if its client has asked for that.

use super::batch::size;
use crate::api::{etcdserverpb as pb, mvccpb};
use crate::calls::framing::Encoded;
use crate::long::{Pool, SHORT_BYTES_MAX};
use crate::responses::event;
use prost::Message;
use synod_etcd::Event;
use tonic::Status;

/// The number of the field `events` in a watch's response.
const EVENTS: u32 = 11;

/// The events of whole revisions.
pub(super) struct Delivery<'b> {
    pub(super) events: Vec<&'b Event>,
    /// Whether the client wants to know what the keys had before.
    pub(super) prev_kv: bool,
}

impl<'b> Delivery<'b> {
    fn into_events(self) -> impl Iterator<Item = mvccpb::Event> + 'b {
        self.events.into_iter().map(move |Event { kind, kv, prev_kv }| {
            let prev_kv = if self.prev_kv { prev_kv.clone() } else { None };
            event(Event { kind: *kind, kv: kv.clone(), prev_kv })
        })
    }

    /// The bytes of the events in memory, which are more than in a message.
    pub(super) fn bytes(&self) -> usize {
        self.events.iter().copied().map(size).sum()
    }

    /// `answer` with all events. A long message waits for memory in the pool.
    pub(super) async fn whole(self, answer: pb::WatchResponse, pool: &Pool) -> Result<Encoded, Status> {
        let bytes = self.bytes();
        if bytes <= SHORT_BYTES_MAX {
            return Ok(pb::WatchResponse { events: self.into_events().collect(), ..answer }.into());
        }
        let share = match pool.wait_for(bytes).await {
            // Others have the memory now, and clients resume their watches after this code.
            Err(why) if pool.could_hold(bytes) => return Err(Status::unavailable(why.message())),
            share => share?,
        };
        Encoded::long(answer, EVENTS, self.into_events(), share).await
    }

    /// Copies of `answer` with no more than `bytes_max` of events each, unless a single event is larger.
    pub(super) fn fragments(
        self,
        answer: pb::WatchResponse,
        bytes_max: usize,
    ) -> impl Iterator<Item = pb::WatchResponse> + 'b {
        let mut rest = self.into_events().peekable();
        std::iter::from_fn(move || {
            let mut events = vec![rest.next()?];
            let mut bytes = events[0].encoded_len();
            while let Some(next) = rest.next_if(|next| bytes + next.encoded_len() <= bytes_max) {
                bytes += next.encoded_len();
                events.push(next);
            }
            Some(pb::WatchResponse { events, fragment: rest.peek().is_some(), ..answer.clone() })
        })
    }
}
