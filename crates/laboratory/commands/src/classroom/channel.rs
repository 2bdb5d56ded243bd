//! Channels between two processes that identify each other by their keys, without a cluster's descriptor.
//!
//! A channel is mutual TLS 1.3, like those between replicas. The listener first sends its public key in plain text, and
//! the dialler then accepts only this key. A dialler that knows the key beforehand cannot be deceived; one that does
//! not trusts the network once, when it dials. The listener accepts any key, and returns it to its caller.
//!
//! Messages are JSON with a length prefix, of at most [`MESSAGE_BYTES_MAX`]. Their meaning is up to the callers.

use rustls::pki_types::ServerName;
use serde::de::{DeserializeOwned, Error as _};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::fmt;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::str::FromStr;
use std::time::Duration;
use synod_folders::genesis::{GenesisError, new_seed};
use synod_folders::{SecretSeed, parse_hex};
use synod_kernel::ed25519::SecretKey;
use synod_net::transport::{Addresses, TlsIdentity, prepare_socket, was_over};
use tokio::io::{AsyncReadExt, AsyncWriteExt, ReadHalf, WriteHalf};
use tokio::net::{TcpListener, TcpStream, ToSocketAddrs, lookup_host};
use tokio::time::timeout;
use tokio_rustls::{TlsAcceptor, TlsConnector, TlsStream};

/// Bytes of a message, at most.
pub(crate) const MESSAGE_BYTES_MAX: usize = 1 << 20;
/// How long a peer may take for the greeting and the TLS handshake.
const GREETING_MAX: Duration = Duration::from_secs(10);
/// How long a peer may leave data unacknowledged or unread before the channel counts as broken.
const SILENCE_MAX: Duration = Duration::from_secs(30);
/// The text that a listener sends before its key.
const GREETING: &[u8] = b"synod channel 1 ";
/// Hexadecimal digits of a key.
const KEY_DIGITS: usize = 64;

/// The public key that identifies a peer.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct PeerKey([u8; 32]);

impl fmt::Display for PeerKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&hex::encode(self.0))
    }
}

impl fmt::Debug for PeerKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl PeerKey {
    /// The public key that belongs to this seed.
    pub(crate) fn of(seed: &SecretSeed) -> Self {
        Self(SecretKey::from_seed(seed).public().to_bytes())
    }

    /// The bytes of the key.
    pub(crate) fn to_bytes(self) -> [u8; 32] {
        self.0
    }
}

impl Serialize for PeerKey {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for PeerKey {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// A text that is not a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a key is written as 64 lowercase hexadecimal digits")]
pub(crate) struct NoKey;

impl FromStr for PeerKey {
    type Err = NoKey;

    fn from_str(digits: &str) -> Result<Self, NoKey> {
        parse_hex(digits).map(Self).ok_or(NoKey)
    }
}

/// Why a channel could not be opened, or broke.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ChannelError {
    /// The connection could not be made, or broke.
    #[error(transparent)]
    Connection(#[from] io::Error),
    /// The other side did not send the greeting of a listener.
    #[error("the other side does not speak the protocol of these channels")]
    Stranger,
    /// The listener has another key than expected.
    #[error("the other side has the key {found}, not the expected {expected}")]
    OtherKey {
        /// The expected key.
        expected: PeerKey,
        /// The key that it has.
        found: PeerKey,
    },
    /// The greeting and the handshake took too long.
    #[error("no answer within {} seconds", GREETING_MAX.as_secs())]
    Timeout,
    /// It sent something that is not a valid message.
    #[error("the other side sent an invalid message: {0}")]
    NoMessage(#[from] serde_json::Error),
    /// A message is longer than allowed.
    #[error("the message has {0} bytes, but at most {MESSAGE_BYTES_MAX} are allowed")]
    TooLong(usize),
}

/// A key pair for channels.
#[derive(Clone, Debug)]
pub(crate) struct Identity {
    tls: TlsIdentity,
    key: PeerKey,
}

impl Identity {
    /// Creates an identity with a random key.
    ///
    /// # Errors
    /// If the system provides no randomness.
    pub(crate) fn new() -> Result<Self, GenesisError> {
        Ok(Self::from_seed(&new_seed()?))
    }

    /// The identity with this seed.
    pub(crate) fn from_seed(seed: &SecretSeed) -> Self {
        Self { tls: TlsIdentity::new(seed), key: PeerKey::of(seed) }
    }

    /// The public key of this identity.
    pub(crate) fn key(&self) -> PeerKey {
        self.key
    }
}

/// Accepts connections from peers.
pub(crate) struct Listener {
    socket: TcpListener,
    tls: TlsAcceptor,
    key: PeerKey,
}

/// An accepted connection whose handshake has not begun.
pub(crate) struct Knock {
    socket: TcpStream,
    tls: TlsAcceptor,
    key: PeerKey,
}

impl Listener {
    /// Listens on an address.
    ///
    /// # Errors
    /// If the system refuses it.
    pub(crate) async fn bind(address: impl ToSocketAddrs, identity: &Identity) -> io::Result<Self> {
        let socket = TcpListener::bind(address).await?;
        Ok(Self { socket, tls: identity.tls.server_for_strangers().into(), key: identity.key })
    }

    /// The address on which it listens.
    ///
    /// # Errors
    /// If the system does not report it.
    pub(crate) fn address(&self) -> io::Result<SocketAddr> {
        self.socket.local_addr()
    }

    /// Waits for the next connection. The peer may be slow, so call [`Knock::open`] in a task of its own. Cancel-safe.
    ///
    /// # Errors
    /// If the system cannot accept more connections.
    pub(crate) async fn accept(&self) -> io::Result<Knock> {
        let socket = loop {
            match self.socket.accept().await {
                Ok((socket, _)) => break socket,
                Err(error) if was_over(&error) => {}
                Err(error) => return Err(error),
            }
        };
        Ok(Knock { socket, tls: self.tls.clone(), key: self.key })
    }
}

impl Knock {
    /// Sends the greeting, does the TLS handshake, and returns the channel with the peer's key.
    ///
    /// # Errors
    /// If the peer does not prove in time that it holds a key.
    pub(crate) async fn open(mut self) -> Result<(Channel, PeerKey), ChannelError> {
        let open = async {
            prepare_socket(&self.socket, SILENCE_MAX)?;
            self.socket.write_all(&[GREETING, self.key.to_string().as_bytes(), b"\n"].concat()).await?;
            self.tls.accept(self.socket).await
        };
        let stream = timeout(GREETING_MAX, open).await.map_err(|_| ChannelError::Timeout)??;
        let key =
            synod_net::transport::proved_key(stream.get_ref().1.peer_certificates()).ok_or(ChannelError::Stranger)?;
        Ok((Channel::new(TlsStream::Server(stream)), PeerKey(key)))
    }
}

/// Connects to a listener. Without an `expected` key, it trusts the key that the listener sends.
///
/// # Errors
/// If nobody listens, or if the listener has another key.
pub(crate) async fn dial(
    address: impl ToSocketAddrs,
    identity: &Identity,
    expected: Option<PeerKey>,
) -> Result<(Channel, PeerKey), ChannelError> {
    let open = async {
        let mut socket = Addresses::among(lookup_host(address).await?).connect(GREETING_MAX).await?;
        prepare_socket(&socket, SILENCE_MAX)?;
        let mut greeting = [0; GREETING.len() + KEY_DIGITS + 1];
        socket.read_exact(&mut greeting).await.map_err(|_| ChannelError::Stranger)?;
        let key = greeting.strip_prefix(GREETING).and_then(|rest| rest.strip_suffix(b"\n"));
        let key = key.and_then(|digits| std::str::from_utf8(digits).ok()).and_then(|digits| digits.parse().ok());
        let found: PeerKey = key.ok_or(ChannelError::Stranger)?;
        if let Some(expected) = expected.filter(|expected| *expected != found) {
            return Err(ChannelError::OtherKey { expected, found });
        }
        // TLS requires a server name, but it is not checked: only the key counts.
        let nobody = ServerName::IpAddress(IpAddr::V4(Ipv4Addr::LOCALHOST).into());
        let stream = TlsConnector::from(identity.tls.client(found.0)).connect(nobody, socket).await?;
        Ok((Channel::new(TlsStream::Client(stream)), found))
    };
    timeout(GREETING_MAX, open).await.map_err(|_| ChannelError::Timeout)?
}

/// A channel to one peer.
pub(crate) struct Channel {
    /// Sends messages.
    pub sender: Sender,
    /// Receives messages.
    pub receiver: Receiver,
}

/// The sending half of a channel.
pub(crate) struct Sender(WriteHalf<TlsStream<TcpStream>>);

/// The receiving half of a channel.
pub(crate) struct Receiver(ReadHalf<TlsStream<TcpStream>>);

impl Channel {
    fn new(stream: TlsStream<TcpStream>) -> Self {
        let (reading, writing) = tokio::io::split(stream);
        Self { sender: Sender(writing), receiver: Receiver(reading) }
    }
}

impl Sender {
    /// Sends a message. Waits as long as the peer does not read. Not cancel-safe: after a cancelled call the channel
    /// cannot be used to send.
    ///
    /// # Errors
    /// If the message is too long, or the connection breaks.
    pub(crate) async fn send(&mut self, message: &impl Serialize) -> Result<(), ChannelError> {
        let body = serde_json::to_vec(message)?;
        let length = match u32::try_from(body.len()) {
            Ok(length) if body.len() <= MESSAGE_BYTES_MAX => length,
            _ => return Err(ChannelError::TooLong(body.len())),
        };
        self.0.write_all(&length.to_be_bytes()).await?;
        self.0.write_all(&body).await?;
        Ok(self.0.flush().await?)
    }
}

impl Receiver {
    /// Waits for the next message; `None` if the peer has closed the channel. Not cancel-safe: after a cancelled call
    /// the channel cannot be used to receive.
    ///
    /// # Errors
    /// If the peer sends an invalid message, or the connection breaks.
    pub(crate) async fn receive<T: DeserializeOwned>(&mut self) -> Result<Option<T>, ChannelError> {
        let mut length = [0; 4];
        match self.0.read_exact(&mut length).await {
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
            Err(error) => return Err(error.into()),
        }
        let length = usize::try_from(u32::from_be_bytes(length)).unwrap_or(usize::MAX);
        if length > MESSAGE_BYTES_MAX {
            return Err(ChannelError::TooLong(length));
        }
        let mut body = vec![0; length];
        self.0.read_exact(&mut body).await?;
        Ok(Some(serde_json::from_slice(&body)?))
    }
}

#[cfg(test)]
mod tests;
