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
use std::sync::Arc;
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, UnixListener, UnixStream};
use tokio::sync::Notify;
use tokio::task::JoinSet;
use tokio::time::sleep;

/// Connections at a time, at most. Further ones wait in the system's queue.
const CONNECTIONS_MAX: usize = 512;
/// How long a connection may take for the head of its next request.
const IDLE_MAX: Duration = Duration::from_secs(60);
/// Bytes of such a head, at most, and of a response that wait for a caller that does not read.
const BUFFER_BYTES: usize = 64 << 10;
/// How long to wait after the system has failed to accept a connection.
const PAUSE: Duration = Duration::from_millis(100);

/// Closes a connection when it is notified.
pub(super) type HangUp = Arc<Notify>;

pub(super) enum Listener {
    Tcp(TcpListener),
    Unix(UnixListener),
}

trait Socket: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Socket for T {}

impl Listener {
    pub(super) async fn bind(address: &str, may_be_shared: bool) -> io::Result<Self> {
        if let Some(path) = address.strip_prefix("unix:") {
            let is_socket = fs::symlink_metadata(path).is_ok_and(|it| it.file_type().is_socket());
            if is_socket
                && UnixStream::connect(path).await.is_err_and(|it| it.kind() == io::ErrorKind::ConnectionRefused)
            {
                fs::remove_file(path)?;
            }
            let listener = UnixListener::bind(path)?;
            return fs::set_permissions(path, Permissions::from_mode(0o600)).map(|()| Self::Unix(listener));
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
    pub(super) async fn serve<F>(self, answer: impl Fn(Request<Incoming>, HangUp) -> F + Clone + Send + 'static)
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
            let (answer, hang_up) = (answer.clone(), HangUp::default());
            let told = hang_up.clone();
            let service = service_fn(move |request| {
                let answered = answer(request, hang_up.clone());
                async move { Ok::<_, Infallible>(answered.await) }
            });
            let mut http = http1::Builder::new();
            http.timer(TokioTimer::new()).header_read_timeout(IDLE_MAX).max_buf_size(BUFFER_BYTES);
            let served = http.serve_connection(TokioIo::new(socket), service);
            connections.spawn(async move {
                tokio::select! {
                    _ = served => {}
                    () = told.notified() => {}
                }
            });
        }
    }
}
