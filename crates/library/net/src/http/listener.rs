//! Where a gateway listens: on a port, or on a Unix socket, whose file says who may connect.

use socket2::{SockRef, TcpKeepalive};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr};
use std::os::unix::fs::{FileTypeExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::str::FromStr;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use std::{fmt, fs, io};
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::{TcpListener, TcpSocket, UnixListener, UnixSocket, UnixStream};

/// After so much silence the system asks whether a client still exists, and then as often. HTTP/1 has no pings.
const KEEPALIVE: Duration = Duration::from_secs(30);

/// The maximum number of connections that wait to be accepted. [`TcpListener::bind`] allows as many.
const BACKLOG: u32 = 128;
/// The maximum number of connections that wait to be accepted on a Unix socket, whose clients fail instead of trying
/// again.
const UNIX_BACKLOG: u32 = 1024;

/// An address to listen on: `IP:PORT` or `unix://PATH`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Address {
    /// A port.
    Tcp(SocketAddr),
    /// The file of a socket.
    Unix(PathBuf),
}

/// A text that is no [`Address`].
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("write IP:PORT, such as 127.0.0.1:2379, or unix://PATH")]
pub struct NoAddress;

impl Address {
    /// The address and the port, if other machines may reach them.
    pub fn public(&self) -> Option<SocketAddr> {
        match self {
            Self::Tcp(address) => Some(*address).filter(|address| !address.ip().is_loopback()),
            Self::Unix(_) => None,
        }
    }
}

impl FromStr for Address {
    type Err = NoAddress;

    fn from_str(text: &str) -> Result<Self, NoAddress> {
        match text.strip_prefix("unix://").or_else(|| text.strip_prefix("unix:")) {
            Some("") => Err(NoAddress),
            Some(path) => Ok(Self::Unix(path.into())),
            None => text.parse().map(Self::Tcp).map_err(|_| NoAddress),
        }
    }
}

impl fmt::Display for Address {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Tcp(address) => address.fmt(f),
            Self::Unix(path) => write!(f, "unix://{}", path.display()),
        }
    }
}

/// A socket that listens.
#[derive(Debug)]
pub enum Listener {
    /// On a port.
    Tcp(TcpListener),
    /// On a file.
    Unix(UnixListener),
}

/// A connection of either kind.
pub trait Connection: AsyncRead + AsyncWrite + Unpin + Send {}

impl<S: AsyncRead + AsyncWrite + Unpin + Send> Connection for S {}

/// A new connection.
pub struct Accepted {
    /// The connection itself.
    pub socket: Box<dyn Connection>,
    /// Where its client is, for the log.
    pub peer: String,
    /// Where the client has reached the gateway: one of the machine's addresses, also if the gateway listens on all.
    pub local: Address,
}

impl Listener {
    /// Listens. The file of a socket on which nobody listens any more is replaced, and no other file.
    ///
    /// # Errors
    /// If the address is in use, or the system refuses it.
    pub async fn bind(address: &Address) -> io::Result<Self> {
        match address {
            Address::Tcp(address) => TcpListener::bind(address).await.map(Self::Tcp),
            Address::Unix(path) => {
                remove_abandoned(path).await?;
                UnixListener::bind(path).map(Self::Unix)
            }
        }
    }

    /// Listens on a Unix socket that only this user can reach.
    ///
    /// # Errors
    /// As [`Listener::bind`].
    pub async fn bind_private(path: &Path) -> io::Result<Self> {
        remove_abandoned(path).await?;
        // Nobody can connect before the socket listens, and by then only its owner may.
        let socket = UnixSocket::new_stream()?;
        socket.bind(path)?;
        fs::set_permissions(path, fs::Permissions::from_mode(0o600))?;
        socket.listen(UNIX_BACKLOG).map(Self::Unix)
    }

    /// Listens for IPv4 and IPv6 on all addresses of the machine, or for IPv4 alone if IPv6 cannot be had. `wildcard`
    /// has the address `0.0.0.0` or `[::]`.
    pub async fn bind_everywhere(wildcard: SocketAddr) -> io::Result<Self> {
        let for_both_families = || {
            let socket = TcpSocket::new_v6()?;
            // The default is a setting of the machine.
            SockRef::from(&socket).set_only_v6(false)?;
            socket.set_reuseaddr(true)?;
            socket.bind((Ipv6Addr::UNSPECIFIED, wildcard.port()).into())?;
            socket.listen(BACKLOG)
        };
        match for_both_families() {
            Err(error) if wildcard.is_ipv4() || error.kind() != io::ErrorKind::AddrInUse => {
                let listener = TcpListener::bind((Ipv4Addr::UNSPECIFIED, wildcard.port())).await?;
                tracing::info!("only IPv4 is served at {wildcard}, because IPv6 is not available there: {error}");
                Ok(Self::Tcp(listener))
            }
            listener => listener.map(Self::Tcp),
        }
    }

    /// Where it listens.
    ///
    /// # Errors
    /// If the system does not tell.
    pub fn address(&self) -> io::Result<Address> {
        Ok(match self {
            Self::Tcp(listener) => Address::Tcp(listener.local_addr()?),
            Self::Unix(listener) => {
                Address::Unix(listener.local_addr()?.as_pathname().map(Into::into).unwrap_or_default())
            }
        })
    }

    /// Accepts the next connection.
    pub fn poll_accept(&self, context: &mut Context<'_>) -> Poll<io::Result<Accepted>> {
        Poll::Ready(Ok(match self {
            Self::Tcp(listener) => {
                let (socket, peer) = ready!(listener.poll_accept(context))?;
                let keepalive = TcpKeepalive::new().with_time(KEEPALIVE).with_interval(KEEPALIVE);
                // Small answers must not wait for one another.
                if let Err(error) = socket.set_nodelay(true).and(SockRef::from(&socket).set_tcp_keepalive(&keepalive)) {
                    tracing::debug!("cannot set the options of a socket: {error}");
                }
                // A socket for both families gives the addresses of IPv4 in the form of IPv6.
                let plain = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
                let local = Address::Tcp(plain(socket.local_addr()?));
                Accepted { socket: Box::new(socket), peer: plain(peer).to_string(), local }
            }
            Self::Unix(listener) => {
                let (socket, _) = ready!(listener.poll_accept(context))?;
                let local = self.address()?;
                Accepted { socket: Box::new(socket), peer: local.to_string(), local }
            }
        }))
    }
}

/// Removes the file of a socket on which nobody listens.
async fn remove_abandoned(path: &Path) -> io::Result<()> {
    let is_socket = fs::symlink_metadata(path).is_ok_and(|file| file.file_type().is_socket());
    let is_refused = |error: io::Error| error.kind() == io::ErrorKind::ConnectionRefused;
    if is_socket && UnixStream::connect(path).await.is_err_and(is_refused) {
        fs::remove_file(path)?;
    }
    Ok(())
}

impl From<TcpListener> for Listener {
    fn from(listener: TcpListener) -> Self {
        Self::Tcp(listener)
    }
}

#[cfg(test)]
mod tests;
