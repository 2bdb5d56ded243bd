//! Questions about epochs, on connections of their own that belong to no epoch.
//!
//! Such a connection names another application protocol in its TLS handshake. It carries one question at a time, and
//! its answer, each as a little-endian `u32` length and that many bytes.

use crate::SecretSeed;
use crate::transport::{Addresses, TlsIdentity, explain, is_refusal, prepare_socket, proved_key};
use bytes::Bytes;
use rustls::ClientConfig;
use rustls::pki_types::ServerName;
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;
use synod_handover::{Answer, MAX_ANSWER_BYTES, Question};
use synod_kernel::change::Chain;
use synod_kernel::descriptor::{Descriptor, ReplicaEntry};
use synod_kernel::plain;
use synod_kernel::{Decode, Encode};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::task::JoinSet;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// How long a connection may be silent, and how long connecting may take.
pub const SILENCE_MAX: Duration = Duration::from_secs(30);

/// Why a question has no answer.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AskError {
    /// The replica does not know the transport key.
    #[error("it refuses this transport key")]
    Refused,
    /// Anything else, as a sentence.
    #[error("{0}")]
    Unreachable(String),
}

impl From<io::Error> for AskError {
    fn from(error: io::Error) -> Self {
        if is_refusal(&error) { Self::Refused } else { Self::Unreachable(explain(&error)) }
    }
}

/// A connection on which a replica is asked.
pub struct HandoverConnection {
    stream: TlsStream<TcpStream>,
    /// The transport key that the replica has proved.
    key: [u8; 32],
}

impl HandoverConnection {
    /// Connects to an address, from the local address `source` if one is given.
    pub async fn open(tls: Arc<ClientConfig>, address: &str, source: Option<IpAddr>) -> io::Result<Self> {
        let socket = Addresses::of(address, source).await?.connect(SILENCE_MAX).await?;
        prepare_socket(&socket, SILENCE_MAX)?;
        // Not sent: peers are identified by their keys, but the library requires a name.
        let nobody = ServerName::from(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
        let stream = TlsConnector::from(tls).connect(nobody, socket).await?;
        let key = proved_key(stream.get_ref().1.peer_certificates()).ok_or(io::ErrorKind::InvalidData)?;
        Ok(Self { stream, key })
    }

    /// Asks one question. Returns the transport key that has answered, and the answer.
    pub async fn ask(&mut self, question: &Question) -> io::Result<([u8; 32], Answer)> {
        send(&mut self.stream, question).await?;
        Ok((self.key, receive(&mut self.stream, MAX_ANSWER_BYTES).await?))
    }
}

/// Writes a question or an answer.
pub async fn send(stream: &mut (impl AsyncWrite + Unpin), message: &impl Encode) -> io::Result<()> {
    let body = message.to_bytes();
    let length = u32::try_from(body.len()).map_err(|_| io::ErrorKind::InvalidInput)?;
    stream.write_all(&[&length.to_le_bytes(), &body[..]].concat()).await?;
    stream.flush().await
}

/// Reads a question or an answer of at most so many bytes. Memory grows with what arrives, not with what is claimed.
pub async fn receive<T: Decode>(stream: &mut (impl AsyncRead + Unpin), bytes_max: usize) -> io::Result<T> {
    let length = stream.read_u32_le().await?;
    if length as usize > bytes_max {
        return Err(io::Error::new(io::ErrorKind::InvalidData, "it sends a message that is too long"));
    }
    let mut body = Vec::new();
    stream.take(length.into()).read_to_end(&mut body).await?;
    plain::decode(Bytes::from(body)).map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))
}

/// Asks the replica at an address one question. Returns the transport key that has answered, and the answer.
///
/// # Errors
/// [`AskError`].
pub async fn ask(
    transport: &SecretSeed,
    address: &str,
    question: &Question,
    timeout: Duration,
) -> Result<([u8; 32], Answer), AskError> {
    let asked = async {
        HandoverConnection::open(TlsIdentity::new(transport).handover_client(), address, None)
            .await?
            .ask(question)
            .await
    };
    let silent = |_| AskError::Unreachable("it does not answer".to_owned());
    Ok(tokio::time::timeout(timeout, asked).await.map_err(silent)??)
}

/// The chain with all epochs that the replicas can prove; none if they prove no new one. The replicas of a descriptor
/// that is `awaited` are asked first.
pub async fn follow(
    known: &Chain,
    awaited: Option<&Descriptor>,
    transport: &SecretSeed,
    timeout: Duration,
) -> Option<Chain> {
    let mut chain = known.clone();
    if let Some(awaited) = awaited {
        extend(&mut chain, &awaited.replicas, transport, timeout).await;
    }
    loop {
        let cluster = chain.current().clone();
        if !extend(&mut chain, &cluster.contents().replicas, transport, timeout).await {
            return (chain.epoch() > known.epoch()).then_some(chain);
        }
    }
}

/// Asks these replicas for the end of the newest epoch, until one proves it or a strong quorum knows of none.
async fn extend(chain: &mut Chain, replicas: &[ReplicaEntry], transport: &SecretSeed, timeout: Duration) -> bool {
    let cluster = chain.current().clone();
    let mut asked = JoinSet::new();
    for entry in replicas {
        let survey = Question::Survey { epoch: cluster.epoch(), wants_states: false };
        let transport = transport.clone();
        let address = entry.address.clone();
        asked.spawn(async move { ask(&transport, &address, &survey, timeout).await });
    }
    let mut unchanged = 0;
    while unchanged < cluster.scope().membership.strong()
        && let Some(answer) = asked.join_next().await
    {
        let Ok(Ok((_, Answer::Report(report)))) = answer else { continue };
        if report.link.is_some_and(|link| chain.extend(link).is_ok()) {
            return true;
        }
        unchanged += usize::from(report.state_epoch <= cluster.epoch());
    }
    false
}
