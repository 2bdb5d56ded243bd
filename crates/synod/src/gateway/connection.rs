//! Speaks HTTP/1.1 on the connections of a listener.

use super::reply::Body;
use http_body_util::BodyExt;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::TokioIo;
use std::convert::Infallible;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use synod_net::http::{Calls, Connection, Connections, Filtered, Heads, Listener, Stopping};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

/// How long a connection may leave a response unread.
const UNREAD_MAX: Duration = Duration::from_secs(60);
/// Bytes of the head of a request, at most, and of events that wait for a follower.
const BUFFER_BYTES: usize = 64 << 10;

/// Each call of a connection holds a clone of the content, until the end of its response.
#[derive(Debug, Default)]
struct InFlight(Arc<()>);

impl Calls for InFlight {
    fn is_idle(&self) -> bool {
        Arc::strong_count(&self.0) == 1
    }
}

/// Serves at most `most` connections at a time, and never returns. The listener is closed when this future is dropped,
/// and the connections stay.
pub(super) async fn serve_all<F>(
    listener: Listener,
    connections: &mut Connections,
    most: usize,
    stopping: Stopping,
    answer: impl Fn(Request<Incoming>) -> F + Clone + Send + 'static,
) where
    F: Future<Output = Response<Body>> + Send + 'static,
{
    loop {
        let socket = connections.accept(most, |context| listener.poll_accept(context)).await.socket;
        let answer = answer.clone();
        let stopping = stopping.clone();
        let in_flight = Arc::new(InFlight::default());
        connections.add(in_flight.clone(), |activity| {
            let filter = Heads::new(Vec::new(), activity.clone());
            let stream = TokioIo::new(Filtered { stream: Box::new(Impatient { socket, stalled: None }), filter });
            let service = service_fn(move |request| {
                activity.note_call();
                respond(answer(request), in_flight.0.clone())
            });
            let mut http = http1::Builder::new();
            let connection =
                http.header_read_timeout(None).max_buf_size(BUFFER_BYTES).serve_connection(stream, service);
            async move {
                if let Err(error) = stopping.finish(connection, |connection| connection.graceful_shutdown()).await {
                    tracing::debug!("a connection broke: {error}");
                }
            }
        });
    }
}

async fn respond(response: impl Future<Output = Response<Body>>, call: Arc<()>) -> Result<Response<Body>, Infallible> {
    // This closure lives as long as the body.
    let keep = move |error: Infallible| {
        let _kept = &call;
        error
    };
    Ok(response.await.map(|body| body.map_err(keep).boxed()))
}

/// A socket whose writes fail when they have made no progress for too long.
struct Impatient {
    socket: Box<dyn Connection>,
    stalled: Option<Pin<Box<Sleep>>>,
}

impl AsyncRead for Impatient {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, to: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_read(context, to)
    }
}

impl AsyncWrite for Impatient {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        if let Poll::Ready(written) = Pin::new(&mut self.socket).poll_write(context, bytes) {
            self.stalled = None;
            return Poll::Ready(written);
        }
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(UNREAD_MAX)));
        stalled.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

#[cfg(test)]
mod tests;
