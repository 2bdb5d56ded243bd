//! Watches: every change of the watched keys, once, in the order of the revisions.
//!
//! Each watch knows the revision that it has come to, and takes what follows from a batch of events that it shares with
//! other watches. So a slow client needs no memory: it continues from the store, until that has removed the events
//! and the watch is cancelled.
//!
//! * `feed` reads the newest events for all watches of the gateway.
//! * `sleepers` finds the watches that these events concern, so that no other watch costs anything.
//! * `past` reads older events for all watches that the feed cannot serve.
//! * `permits` finds out whether a new watch is allowed, with one read for many.
//! * `stream` serves the watches of one client, and `follow` those of the gateway's locks and elections.

mod batch;
mod delivery;
mod feed;
mod follow;
mod past;
mod permits;
mod reader;
mod sleepers;
mod stream;
mod wanted;

pub(crate) use feed::Feed;
pub(crate) use follow::Follower;
pub(crate) use past::Past;
pub(crate) use permits::Permits;
pub(crate) use reader::Reader;
pub(crate) use stream::watch;

/// The refusal of one more watch.
fn too_many() -> tonic::Status {
    let limit = format!("a gateway has at most {} watches", feed::WATCHES_MAX);
    crate::limits::beyond(synod_etcd::Error::TooManyRequests, &limit)
}
