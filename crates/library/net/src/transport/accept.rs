//! The listening side: accepts connections, does the handshakes, and then receives frames.
//!
//! Until its handshake is done, a connection belongs to a stranger. It gets little time and memory, and one of a few
//! slots ([`Strangers`]), so that somebody who opens connections and sends nothing cannot keep others out, least of
//! all members. Established connections never wait for handshakes. After the handshake, the [`Roster`] decides whether
//! a peer is admitted.

use super::connection::{End, Sink, Terms, carry};
use super::limits::Limits;
use super::members::MemberAddresses;
use super::peers::PeerDirectory;
use super::queue::Closing;
use super::roster::{Denied, Roster};
use super::socket;
use super::strangers::{Admission, Strangers};
use super::tls::{HANDOVER_ALPN, Listening, proved_key};
use crate::metrics::Metrics;
use rustix::io::Errno;
use rustls::{CertificateError, Error as TlsError};
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::Address;
use synod_kernel::frame::MAX_CLIENT_FRAME;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Handle;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep, timeout};
use tokio_rustls::LazyConfigAcceptor;
use tokio_rustls::server::TlsStream;

/// How long to wait after the system failed to accept a connection because it lacks file descriptors or memory.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A source of connections.
pub trait Listen: Send + Sync + 'static {
    /// Waits for the next connection. Cancel-safe.
    fn accept(&self) -> impl Future<Output = io::Result<(TcpStream, SocketAddr)>> + Send;
}

impl Listen for TcpListener {
    fn accept(&self) -> impl Future<Output = io::Result<(TcpStream, SocketAddr)>> + Send {
        self.accept()
    }
}

/// Warns if the name of this replica resolves to a loopback address on this machine. Many systems map their own name to
/// an address like 127.0.1.1 in /etc/hosts, where other machines cannot connect.
pub fn warn_if_heard_here_only(name: &str, listener: &TcpListener) {
    if let Some(here) = listener.local_addr().ok().filter(|here| is_heard_here_only(name, *here)) {
        tracing::warn!(
            "{name} resolves to {here} on this machine, where no other machine can reach this replica; to listen on \
             all addresses, set `listen = \"0.0.0.0:{}\"` in replica.toml",
            here.port()
        );
    }
}

/// Whether `name` resolved to a loopback address, although it is neither an IP address nor `localhost`.
fn is_heard_here_only(name: &str, bound: SocketAddr) -> bool {
    let host = name.rsplit_once(':').map_or(name, |(host, _)| host).trim_end_matches('.');
    let is_meant = name.parse::<SocketAddr>().is_ok() || host == "localhost" || host.ends_with(".localhost");
    bound.ip().to_canonical().is_loopback() && !is_meant
}

/// Why a handshake failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum HandshakeError {
    /// Its key is not in the descriptor.
    #[error("its transport key is not in the descriptor")]
    UnknownKey,
    /// It took too long.
    #[error("its handshake took too long")]
    Timeout,
    /// It was dropped to free a slot for a newer one.
    #[error("too many handshakes were in progress")]
    Crowded,
    /// The peer does not speak our version of TLS.
    #[error("TLS: {0}")]
    Tls(TlsError),
    /// The connection broke.
    #[error("{0}")]
    Io(io::Error),
}

impl HandshakeError {
    fn from_io(error: io::Error) -> Self {
        let tls = error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>()).cloned();
        match tls {
            Some(TlsError::InvalidCertificate(CertificateError::ApplicationVerificationFailure)) => Self::UnknownKey,
            Some(tls) => Self::Tls(tls),
            None => Self::Io(error),
        }
    }

    fn reason(&self) -> &'static str {
        match self {
            Self::UnknownKey => "unknown-key",
            Self::Timeout => "timeout",
            Self::Crowded => "crowded",
            Self::Tls(_) => "tls",
            Self::Io(_) => "broken",
        }
    }
}

/// The connection of a peer; none if it was a handover connection, which has been passed on.
type Handshake = Result<Option<(TlsStream<TcpStream>, Address)>, HandshakeError>;

/// Where connections go that ask about epochs.
#[derive(Clone)]
pub struct HandoverListener {
    /// The TLS configuration for them.
    pub tls: Listening,
    /// Takes each with the key that it has proved. A connection is dropped if too many wait.
    pub connections: mpsc::Sender<(TlsStream<TcpStream>, [u8; 32])>,
    /// Whether no protocol runs, so that all other connections are dropped without a verdict on their keys.
    pub is_alone: bool,
}

/// What the tasks that handle connections need.
#[derive(Clone)]
pub struct Acceptor<K> {
    /// Our TLS configuration.
    pub tls: Listening,
    /// The keys of peers that may connect.
    pub directory: Arc<PeerDirectory>,
    /// Takes questions about epochs.
    pub handover: Option<HandoverListener>,
    /// The limits of connections.
    pub limits: Limits,
    /// The established connections.
    pub roster: Arc<Roster>,
    /// The counters.
    pub metrics: Arc<Metrics>,
    /// The addresses from which members connect.
    pub members: Arc<MemberAddresses>,
    /// Bytes of a frame from a replica, at most.
    pub replica_frame_max: usize,
    /// The runtime that carries a connection once it has proved to be a replica's.
    pub for_replicas: Handle,
    /// Receives the frames.
    pub sink: K,
}

impl<K: Sink> Acceptor<K> {
    /// Accepts connections until told to stop, and then waits until the established ones have ended. Dropping the
    /// future closes all of them.
    pub async fn run(self, listener: impl Listen, mut stop: watch::Receiver<bool>) {
        let mut connections = JoinSet::new();
        tokio::select! {
            () = self.accept_into(&mut connections, listener) => {}
            _ = stop.wait_for(|stop| *stop) => {}
        }
        while connections.join_next().await.is_some() {}
    }

    /// Accepts connections forever. Dropping the future ends all handshakes in progress.
    async fn accept_into(&self, connections: &mut JoinSet<()>, listener: impl Listen) {
        let mut strangers = Strangers::new(&self.limits, Instant::now());
        loop {
            let (socket, from) = match listener.accept().await {
                Ok(accepted) => accepted,
                Err(error) if was_over(&error) => {
                    tracing::debug!("a connection was over before it was accepted: {error}");
                    continue;
                }
                Err(error) => {
                    tracing::warn!("cannot accept connections: {error}");
                    // Frees a file descriptor: handshakes of strangers may be using the last ones.
                    strangers.evict();
                    sleep(ACCEPT_PAUSE).await;
                    continue;
                }
            };
            // The set keeps a task that has ended until it is joined.
            while connections.try_join_next().is_some() {}
            let address = from.ip();
            let now = Instant::now();
            let admission = match self.members.contains(address) {
                true => strangers.admit_member(address, now),
                false => strangers.admit(address, now),
            };
            match admission {
                Admission::After(wait, evicted) => {
                    connections.spawn(self.clone().serve(socket, from, wait, evicted));
                }
                Admission::TooFast => self.metrics.refuse_handshake("too-fast"),
            }
        }
    }

    async fn serve(self, socket: TcpStream, from: SocketAddr, wait: Duration, evicted: oneshot::Receiver<()>) {
        let handshake = tokio::select! {
            handshake = self.handshake_after(wait, socket) => handshake,
            _ = evicted => Err(HandshakeError::Crowded),
        };
        match handshake {
            Ok(None) => {}
            Ok(Some((stream, peer @ Address::Client(_)))) => self.carry(stream, peer, from).await,
            Ok(Some((mut stream, peer @ Address::Replica(_)))) => {
                // A set, so that the task ends when this one does.
                let mut task = JoinSet::new();
                let runtime = self.for_replicas.clone();
                let carry = async move {
                    if let Err(error) = socket::adopt(stream.get_mut().0) {
                        tracing::debug!("the network thread goes on watching the connection of {peer}: {error}");
                    }
                    self.carry(stream, peer, from).await;
                };
                task.spawn_on(carry, &runtime);
                task.join_next().await;
            }
            Err(error) => {
                self.metrics.refuse_handshake(error.reason());
                tracing::debug!("connection from {from} refused: {error}");
            }
        }
    }

    async fn handshake_after(&self, wait: Duration, socket: TcpStream) -> Handshake {
        if !wait.is_zero() {
            sleep(wait).await;
        }
        self.handshake(socket).await
    }

    async fn handshake(&self, socket: TcpStream) -> Handshake {
        socket::prepare(&socket, self.limits.silence_max).map_err(HandshakeError::Io)?;
        let handshake = timeout(self.limits.handshake_timeout, self.identify(socket)).await;
        handshake.map_err(|_| HandshakeError::Timeout)?
    }

    async fn identify(&self, socket: TcpStream) -> Handshake {
        let begun = LazyConfigAcceptor::new(Default::default(), socket).await.map_err(HandshakeError::from_io)?;
        let is_handover = begun.client_hello().alpn().into_iter().flatten().any(|protocol| protocol == HANDOVER_ALPN);
        let handover = if is_handover { self.handover.as_ref() } else { None };
        // No peer is known while no protocol runs. A refusal of its key would tell a client that it was revoked.
        if !is_handover && self.handover.as_ref().is_some_and(|handover| handover.is_alone) {
            return Ok(None);
        }
        let tls = handover.map_or(&self.tls, |handover| &handover.tls).answering(&begun.client_hello());
        let stream = begun.into_stream(tls).await.map_err(HandshakeError::from_io)?;
        let key = proved_key(stream.get_ref().1.peer_certificates()).ok_or(HandshakeError::UnknownKey)?;
        match handover {
            Some(handover) => {
                handover.connections.try_send((stream, key)).map_err(|_| HandshakeError::Crowded)?;
                Ok(None)
            }
            None => Ok(Some((stream, self.directory.find(&key).ok_or(HandshakeError::UnknownKey)?))),
        }
    }

    async fn carry(&self, stream: TlsStream<TcpStream>, peer: Address, from: SocketAddr) {
        if let Address::Replica(id) = peer {
            self.members.note(id, from.ip());
        }
        let origin = match self.roster.enter(peer) {
            Ok(origin) => origin,
            Err(denied @ Denied::ShutOut(_)) => {
                self.metrics.refuse_handshake("shut-out");
                tracing::debug!("connection of {peer} from {from} refused: {denied}");
                return;
            }
            Err(denied @ Denied::Crowded) => {
                self.metrics.refuse_handshake("crowded");
                tracing::warn!("connection of {peer} from {from} refused: {denied}");
                return;
            }
        };
        let (frame_max, idle) = match peer {
            Address::Replica(_) => (self.replica_frame_max, self.limits.replica_idle),
            Address::Client(_) => (MAX_CLIENT_FRAME, self.limits.client_idle),
        };
        let terms = Terms::new(frame_max, Some(idle), &self.limits);
        match peer {
            Address::Replica(_) => tracing::info!("connected: {peer} from {from}"),
            Address::Client(_) => tracing::debug!("connected: {peer} from {from}"),
        }
        // Removes the connection from the roster even if this task is cancelled.
        let _presence = Presence { roster: &self.roster, origin: &origin };
        // A key is checked only in the handshake, so a revoked client would otherwise keep its connection.
        let revoked = async {
            if let Address::Client(client) = peer {
                self.directory.revokes(client).await;
                origin.queue.close(Closing::Finished);
            }
            // `carry` ends the connection, after it has sent the replies that are still queued.
            std::future::pending().await
        };
        let end = tokio::select! {
            end = carry(stream, &origin, &self.sink, terms) => end,
            end = revoked => end,
            never = self.sink.keep_informed(&origin) => match never {},
        };
        if let Some(reason) = end.offence() {
            self.roster.accuse(&origin, reason);
        }
        self.account(peer, from, &end);
    }

    /// Logs how a connection ended, and counts it if the peer is at fault.
    fn account(&self, peer: Address, from: SocketAddr, end: &End) {
        match end.fault() {
            Some(reason) => {
                self.metrics.refuse(peer, reason);
                tracing::warn!("connection of {peer} from {from} cut off: {end}");
            }
            // Clients connect and disconnect all the time, so this is for debugging only.
            None => match peer {
                Address::Replica(_) => tracing::info!("connection of {peer} from {from} is over: {end}"),
                Address::Client(_) => tracing::debug!("connection of {peer} from {from} is over: {end}"),
            },
        }
    }
}

/// Whether an error concerns only the connection that was about to be accepted, so that the next one can be accepted at
/// once: the network failed, or the peer has closed the connection already. See accept(2).
pub fn was_over(error: &io::Error) -> bool {
    let code = Errno::from_io_error(error);
    code.is_some_and(|code| {
        let network = [Errno::NETDOWN, Errno::NETUNREACH, Errno::HOSTDOWN, Errno::HOSTUNREACH];
        let protocol = [Errno::PROTO, Errno::NOPROTOOPT, Errno::OPNOTSUPP, Errno::CONNABORTED];
        network.contains(&code) || protocol.contains(&code)
    })
}

struct Presence<'a> {
    roster: &'a Roster,
    origin: &'a Arc<super::connection::Origin>,
}

impl Drop for Presence<'_> {
    fn drop(&mut self) {
        self.roster.leave(self.origin);
    }
}

#[cfg(test)]
mod tests;
