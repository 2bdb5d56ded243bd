//! Watches: every change of the watched keys, once, in the order of the revisions.
//!
//! [`Feed`] asks the store one question for all watches of the gateway and keeps the last answers for a while. Each
//! watch knows the revision that it has come to. It takes what follows from the feed, or asks the store itself if the
//! feed does not have it any more. So a slow client needs no memory: it continues from the store, until that has
//! forgotten the events and the watch is cancelled.

mod batch;
mod delivery;
mod feed;
mod follow;
mod stream;

pub(crate) use feed::Feed;
pub(crate) use follow::Follower;
pub(crate) use stream::watch;

/// The refusal of one more watch.
fn too_many() -> tonic::Status {
    let limit = format!("a gateway has at most {} watches", feed::WATCHES_MAX);
    crate::limits::beyond(synod_etcd::Error::TooManyRequests, &limit)
}
