//! The dialling side: keeps one connection to one replica up, and reconnects whenever it breaks.
//!
//! When a connection breaks, frames that are still queued are kept, but frames that were already written to it may be
//! lost. How much of the queue is sent after reconnecting is up to the caller: a replica that was away asks for what it
//! has missed, and would have to process the old frames first. The pause between attempts grows and is randomized, so
//! that replicas which come back together are not dialled at the same moment. A replica that connects to us is up
//! again, so we dial it at once.

use super::addresses::Addresses;
use super::connection::{End, Origin, Sink, Terms, carry};
use super::connectivity::Connectivity;
use super::frames::FrameError;
use super::limits::Limits;
use super::socket;
use backon::{BackoffBuilder, ExponentialBuilder};
use rustls::pki_types::ServerName;
use rustls::{AlertDescription, CertificateError, ClientConfig, Error as TlsError};
use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::sync::Arc;
use std::time::Duration;
use synod_kernel::ReplicaId;
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, sleep_until, timeout};
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;

/// The replica to dial, and how to handle its connection.
pub struct Dialer<K, F> {
    /// The id of the replica.
    pub id: ReplicaId,
    /// Its address, `host:port`.
    pub address: String,
    /// The local address to connect from; `None` to let the system choose.
    pub source: Option<IpAddr>,
    /// The TLS configuration, which accepts only the key of this replica.
    pub tls: Arc<ClientConfig>,
    /// The limits of connections.
    pub limits: Limits,
    /// The frames to send, and the state of the connection.
    pub origin: Arc<Origin>,
    /// Bytes of frames queued before a connection came up that are sent on it; older ones are dropped.
    pub backlog_max: usize,
    /// Bytes of a frame from the replica, at most.
    pub frame_max: usize,
    /// Receives its frames.
    pub sink: K,
    /// Is notified when the connection comes up or ends, and knows whether the replica has connected to us.
    pub connectivity: Connectivity,
    /// Called when the connection comes up, before `connectivity` is notified.
    pub on_up: F,
}

/// How much longer an attempt may take after the replica has connected to us. Its first packets may have been lost
/// before the replica was up, and the system takes long to retransmit them, so a new attempt is faster.
const ATTEMPT_LEFT: Duration = Duration::from_millis(250);
/// With TLS 1.3 a refusal of our key comes after our part of the handshake, but not later than this.
const REFUSAL_MAX: Duration = Duration::from_secs(1);
/// Different reasons that are logged for one outage, at most.
const COMPLAINTS_MAX: usize = 4;
/// The shortest time from one attempt to the next, however often the replica connects to us.
const ATTEMPTS_APART: Duration = Duration::from_millis(50);

/// Keeps a connection up until the queue is closed.
pub async fn dial_until_finished<K: Sink, F: Fn() + Send>(dialer: Dialer<K, F>) {
    let Dialer { id, address, limits, origin, connectivity, .. } = &dialer;
    let mut backoff = pauses(limits);
    let mut complaints = Complaints::default();
    while origin.queue.closing().is_none() {
        let begun = Instant::now();
        let seen = connectivity.arrivals(*id);
        let connected = tokio::select! {
            connected = connect(&dialer) => connected,
            () = has_returned(connectivity, *id, seen, ATTEMPT_LEFT) => {
                backoff = pauses(limits);
                continue;
            }
            () = origin.queue.closed() => return,
        };
        match connected {
            Ok(stream) => {
                let since = Instant::now();
                complaints = Complaints::default();
                let end = hold(&dialer, stream).await;
                let why = match &end {
                    End::Frames(FrameError::Io(error)) => explain(error),
                    end => end.to_string(),
                };
                tracing::info!("connection to replica {id} at {address} is over: {why}");
                if since.elapsed() >= limits.backoff_max {
                    backoff = pauses(limits);
                }
            }
            Err(error) => {
                let why = explain(&error);
                // The same reason again is for debugging only.
                if complaints.is_new(&why) {
                    tracing::warn!("cannot reach replica {id} at {address}: {why}; trying again until it answers");
                } else {
                    tracing::debug!("cannot reach replica {id} at {address}: {why}");
                }
            }
        }
        tokio::select! {
            () = sleep(backoff.next().unwrap_or(limits.backoff_max)) => {}
            () = has_returned(connectivity, *id, seen, Duration::ZERO) => {
                backoff = pauses(limits);
                sleep_until(begun + ATTEMPTS_APART).await;
            }
            () = origin.queue.closed() => {}
        }
    }
}

/// Waits until the replica has connected to us since `seen`, and then for `longer`. It is up then, however long it was
/// away.
async fn has_returned(connectivity: &Connectivity, id: ReplicaId, seen: u64, longer: Duration) {
    connectivity.arrival_after(id, seen).await;
    sleep(longer).await;
}

/// Whether the peer has refused our key.
pub fn is_refusal(error: &io::Error) -> bool {
    let tls = error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>());
    matches!(tls, Some(TlsError::AlertReceived(AlertDescription::AccessDenied)))
}

/// Explains a failed connection to somebody who does not know TLS.
pub fn explain(error: &io::Error) -> String {
    match error.get_ref().and_then(|inner| inner.downcast_ref::<TlsError>()) {
        Some(TlsError::InvalidCertificate(CertificateError::ApplicationVerificationFailure)) => {
            "the process at this address has another key than the descriptor says; it may be of another cluster"
                .to_owned()
        }
        Some(TlsError::AlertReceived(AlertDescription::AccessDenied)) => {
            "it refuses our transport key, which is not in its descriptor".to_owned()
        }
        Some(TlsError::InvalidMessage(_) | TlsError::PeerIncompatible(_)) => {
            format!("the process at this address is no replica, or one of another version ({error})")
        }
        _ => error.to_string(),
    }
}

/// Connects to the first address of the replica that answers and has its key: a name may also have addresses of other
/// machines.
async fn connect<K, F>(dialer: &Dialer<K, F>) -> io::Result<TlsStream<TcpStream>> {
    let handshake_timeout = dialer.limits.handshake_timeout;
    let mut addresses = Addresses::of(&dialer.address, dialer.source).await?;
    let mut refused = None;
    loop {
        let socket = match addresses.connect(handshake_timeout).await {
            Ok(socket) => socket,
            Err(error) => return Err(refused.unwrap_or(error)),
        };
        match timeout(handshake_timeout, prove(dialer, socket)).await {
            Ok(Ok(stream)) => return Ok(stream),
            Ok(Err(error)) => refused.get_or_insert(error),
            Err(_) => refused.get_or_insert_with(|| io::Error::new(io::ErrorKind::TimedOut, "it does not answer")),
        };
    }
}

async fn prove<K, F>(dialer: &Dialer<K, F>, socket: TcpStream) -> io::Result<TlsStream<TcpStream>> {
    socket::prepare(&socket, dialer.limits.silence_max)?;
    // Not sent: peers are identified by their keys, but the library requires a name.
    let nobody = ServerName::from(IpAddr::V4(Ipv4Addr::UNSPECIFIED));
    TlsConnector::from(dialer.tls.clone()).connect(nobody, socket).await
}

async fn hold<K: Sink, F: Fn() + Send>(dialer: &Dialer<K, F>, stream: TlsStream<TcpStream>) -> End {
    let Dialer { id, address, limits, origin, frame_max, sink, connectivity, on_up, .. } = dialer;
    tracing::info!("connected to replica {id} at {address}");
    let dropped = origin.queue.keep_newest(dialer.backlog_max);
    origin.counters.frames_dropped.inc_by(dropped as u64);
    on_up();
    connectivity.outbound_began(*id);
    origin.counters.connections.inc();
    let terms = Terms::new(*frame_max, None, limits);
    let accepted = async {
        sleep(REFUSAL_MAX).await;
        connectivity.note_refusal(*id, None);
        std::future::pending().await
    };
    let end = tokio::select! {
        end = carry(stream, origin, sink, terms) => end,
        end = accepted => end,
    };
    if matches!(&end, End::Frames(FrameError::Io(error)) if is_refusal(error)) {
        connectivity.note_refusal(*id, Some(Instant::now()));
    }
    origin.counters.connections.dec();
    connectivity.outbound_ended(*id);
    end
}

/// The reasons for which a replica could not be reached since it was last connected. Each is logged once. There may be
/// several: a replica that is down at first may later come up with the wrong key.
#[derive(Debug, Default)]
struct Complaints(Vec<String>);

impl Complaints {
    fn is_new(&mut self, why: &str) -> bool {
        let is_new = self.0.len() < COMPLAINTS_MAX && self.0.iter().all(|known| known != why);
        if is_new {
            self.0.push(why.to_owned());
        }
        is_new
    }
}

/// Pauses that double each time, each shortened at random by up to a half.
fn pauses(limits: &Limits) -> impl Iterator<Item = Duration> + use<> {
    // The library's jitter lengthens a pause by up to its own length, so it gets half of each limit.
    ExponentialBuilder::new()
        .with_min_delay(limits.backoff_min / 2)
        .with_max_delay(limits.backoff_max / 2)
        .with_jitter()
        .without_max_times()
        .build()
}

#[cfg(test)]
mod tests;
