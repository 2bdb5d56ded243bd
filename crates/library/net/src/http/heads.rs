//! Bounds how long the head of a request may take to arrive over HTTP/1, from its first byte on.
//!
//! A connection may be idle between requests for any time, as with etcd: with a timeout there, some poller's request
//! would cross the end of its connection. Idle connections are closed when new ones need the capacity
//! ([`crate::http::connections`]).

use crate::http::connections::Activity;
use crate::http::filter::Filter;
use crate::http::listener::Connection;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::ReadBuf;
use tokio::time::{Sleep, sleep};

/// How long the head of a request may take to arrive.
pub const HEAD_TIMEOUT: Duration = Duration::from_secs(10);

/// Makes reads fail when a head is late.
pub struct Heads {
    /// What was read before this took over.
    first: Vec<u8>,
    activity: Arc<Activity>,
    head: Option<Head>,
}

/// A head that has begun to arrive.
struct Head {
    /// When the call before it began. The head is complete once another call has begun.
    after: Option<std::time::Instant>,
    deadline: Pin<Box<Sleep>>,
}

impl Heads {
    /// Creates the filter for a connection from which the bytes `first` were already read.
    pub fn new(first: Vec<u8>, activity: Arc<Activity>) -> Self {
        Self { first, activity, head: None }
    }
}

impl Filter for Heads {
    fn poll_read(
        &mut self,
        stream: Pin<&mut dyn Connection>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let Self { first, activity, head } = self;
        let after = activity.called();
        head.take_if(|head| head.after != after);
        if !first.is_empty() {
            buffer.put_slice(first.drain(..first.len().min(buffer.remaining())).as_slice());
        } else if stream.poll_read(context, buffer)?.is_pending() {
            let Some(head) = head else { return Poll::Pending };
            ready!(head.deadline.as_mut().poll(context));
            return Poll::Ready(Err(io::ErrorKind::TimedOut.into()));
        }
        if head.is_none() && activity.calls.is_idle() {
            *head = Some(Head { after, deadline: Box::pin(sleep(HEAD_TIMEOUT)) });
        }
        Poll::Ready(Ok(()))
    }
}
