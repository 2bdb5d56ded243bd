//! Accepts a bounded number of connections, on TCP or on a Unix socket, and speaks HTTP/1.1 on them.

use super::reply::Body;
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Request, Response};
use hyper_util::rt::{TokioIo, TokioTimer};
use std::convert::Infallible;
use std::fs::{self, Permissions};
use std::io;
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::{TcpListener, UnixListener, UnixSocket, UnixStream};
use tokio::task::JoinSet;
use tokio::time::{Sleep, sleep};

/// Connections at a time, at most. Further ones wait in the system's queue.
const CONNECTIONS_MAX: usize = 512;
/// Connections to a Unix socket that wait in that queue, at most.
const BACKLOG: u32 = 1024;
/// How long a connection may take for the head of its next request, or leave a response unread.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// Bytes of such a head, at most, and of events that wait for a follower.
const BUFFER_BYTES: usize = 64 << 10;
/// How long to wait after the system has failed to accept a connection.
const PAUSE: Duration = Duration::from_millis(100);

pub(super) enum Listener {
    Tcp(TcpListener),
    Unix(UnixListener),
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

/// A socket whose writes fail when they have made no progress for too long.
struct Impatient {
    socket: Box<dyn Socket>,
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
        let stalled = self.stalled.get_or_insert_with(|| Box::pin(sleep(IDLE_MAX)));
        stalled.as_mut().poll(context).map(|()| Err(io::ErrorKind::TimedOut.into()))
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.socket).poll_shutdown(context)
    }
}

impl Listener {
    pub(super) async fn bind(address: &str, may_be_shared: bool) -> io::Result<Self> {
        if let Some(path) = address.strip_prefix("unix:") {
            let is_socket = fs::symlink_metadata(path).is_ok_and(|it| it.file_type().is_socket());
            if is_socket
                && UnixStream::connect(path).await.is_err_and(|it| it.kind() == io::ErrorKind::ConnectionRefused)
            {
                fs::remove_file(path)?;
            }
            // Nobody can connect before the socket listens, and by then only its owner may.
            let socket = UnixSocket::new_stream()?;
            socket.bind(path)?;
            fs::set_permissions(path, Permissions::from_mode(0o600))?;
            return socket.listen(BACKLOG).map(Self::Unix);
        }
        let addresses: Vec<_> = tokio::net::lookup_host(address).await?.collect();
        if !may_be_shared && addresses.iter().any(|address| !address.ip().is_loopback()) {
            let why = "other machines could act with this client's key there; use a loopback address, or `shared_as`";
            return Err(io::Error::new(io::ErrorKind::PermissionDenied, why));
        }
        TcpListener::bind(&addresses[..]).await.map(Self::Tcp)
    }

    async fn accept(&self) -> io::Result<Box<dyn Socket>> {
        match self {
            Self::Tcp(listener) => {
                let (socket, _) = listener.accept().await?;
                socket.set_nodelay(true)?;
                Ok(Box::new(socket))
            }
            Self::Unix(listener) => Ok(Box::new(listener.accept().await?.0)),
        }
    }

    /// Never returns. Dropping the future closes all connections.
    pub(super) async fn serve<F>(self, answer: impl Fn(Request<Incoming>) -> F + Clone + Send + 'static)
    where
        F: Future<Output = Response<Body>> + Send + 'static,
    {
        let mut connections = JoinSet::new();
        loop {
            while connections.try_join_next().is_some() {}
            if connections.len() >= CONNECTIONS_MAX {
                connections.join_next().await;
            }
            let Ok(socket) = self.accept().await else {
                sleep(PAUSE).await;
                continue;
            };
            let answer = answer.clone();
            let service = service_fn(move |request| {
                let answered = answer(request);
                async move { Ok::<_, Infallible>(answered.await) }
            });
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(IDLE_MAX).max_buf_size(BUFFER_BYTES);
            connections.spawn(http.serve_connection(TokioIo::new(Impatient { socket, stalled: None }), service));
        }
    }
}

#[cfg(test)]
mod tests;
