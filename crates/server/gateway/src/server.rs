//! Runs a gateway: accepts connections at all its addresses, and lets calls finish when it is told to stop.

use crate::backend::Backend;
use crate::gateway::Gateway;
use crate::http::{self, Audience, Entrance};
use crate::memory::{Account, Shared};
use crate::{Answered, ListenUrl, Options, compaction};
use std::future::pending;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::task::{Context, Poll};
use synod_net::http::{Accepted, Address, Connections, Listener, Stop};
use tokio::task::JoinSet;

/// What monitoring may take at its own addresses, so that neither it nor the clients can crowd the other out.
const MONITORING: Capacity = Capacity { connections: 128, bytes: 4 << 20 };

/// Why a gateway does not start.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ServeError {
    /// Others could use it, and would have to trust it.
    #[error(
        "{0} can be reached from other machines, whose users would have to trust this gateway; \
         listen on 127.0.0.1, or say that it is shared"
    )]
    NotLoopback(SocketAddr),
    /// An address is for TLS, and the options have none.
    #[error("{0} needs a certificate: give --cert-file and --key-file")]
    NoCertificate(ListenUrl),
    /// Clients need certificates, and other machines could come in without TLS.
    #[error(
        "other machines can reach {0}, which speaks no TLS and so cannot ask for the certificates of \
         --trusted-ca-file; write https:// in place of http://, or listen on 127.0.0.1"
    )]
    BypassesCertificates(ListenUrl),
    /// Other machines would be served without TLS, and nobody has asked for that.
    #[error(
        "other machines can reach {0}, which speaks no TLS, so passwords and values would cross the network in the \
         clear; use https:// with --cert-file and --key-file, or give --allow-plaintext if the network is protected"
    )]
    Plaintext(ListenUrl),
    /// The listener does not work.
    #[error("cannot listen: {0}")]
    Listener(#[from] io::Error),
}

/// A socket that listens, and how the gateway speaks there.
#[derive(Debug)]
pub struct Endpoint {
    listener: Listener,
    url: ListenUrl,
}

/// All sockets of a gateway.
#[derive(Debug, Default)]
pub struct Endpoints {
    /// For all calls and pages.
    pub clients: Vec<Endpoint>,
    /// For health and metrics only. Other machines may reach these although the gateway is not shared.
    pub monitoring: Vec<Endpoint>,
}

/// What all connections of one audience together may take. A further connection replaces an idle one, or waits until
/// there is one.
#[derive(Clone, Copy)]
pub(crate) struct Capacity {
    pub(crate) connections: usize,
    pub(crate) bytes: usize,
}

impl Endpoint {
    /// Listens, as [`Listener::bind`] does.
    ///
    /// # Errors
    /// If the address is in use, or the system refuses it.
    pub async fn bind(url: &ListenUrl) -> io::Result<Self> {
        let listener = Listener::bind(&url.address).await?;
        Ok(Self { url: ListenUrl { address: listener.address()?, has_tls: url.has_tls }, listener })
    }

    /// Listens as etcd does at one URL of its options: `0.0.0.0` and `[::]` both stand for all addresses of IPv4 and
    /// IPv6. The exception is a port that `all` URLs of the gateway name with several addresses. Each of these
    /// addresses then stands for itself, or they would collide.
    ///
    /// # Errors
    /// If the address is in use, or the system refuses it.
    pub async fn bind_among(url: &ListenUrl, all: &[ListenUrl]) -> io::Result<Self> {
        let Address::Tcp(mut address) = url.address else { return Self::bind(url).await };
        let collides = |other: &ListenUrl| match other.address {
            Address::Tcp(other) => other != address && other.port() == address.port(),
            Address::Unix(_) => false,
        };
        if !address.ip().is_unspecified() || (address.port() != 0 && all.iter().any(collides)) {
            return Self::bind(url).await;
        }
        let listener = Listener::bind_everywhere(address).await?;
        if let Address::Tcp(bound) = listener.address()? {
            address.set_port(bound.port());
        }
        Ok(Self { url: ListenUrl { address: Address::Tcp(address), has_tls: url.has_tls }, listener })
    }

    /// Where it listens, with the port that the system has chosen.
    pub fn url(&self) -> &ListenUrl {
        &self.url
    }
}

impl Options {
    /// Checks that a gateway with these options may listen at these URLs for clients and for monitoring.
    ///
    /// # Errors
    /// [`ServeError::NotLoopback`], [`ServeError::BypassesCertificates`], [`ServeError::Plaintext`] and
    /// [`ServeError::NoCertificate`].
    pub fn check_urls<'a>(
        &self,
        clients: &[ListenUrl],
        monitoring: impl IntoIterator<Item = &'a ListenUrl>,
    ) -> Result<(), ServeError> {
        if !self.is_shared
            && let Some(public) = clients.iter().find_map(|url| url.address.public())
        {
            return Err(ServeError::NotLoopback(public));
        }
        if let Some(plain) = clients.iter().find(|url| !url.has_tls && url.address.public().is_some()) {
            if self.client_certificates().is_some() {
                return Err(ServeError::BypassesCertificates(plain.clone()));
            }
            if !self.allows_plaintext {
                return Err(ServeError::Plaintext(plain.clone()));
            }
        }
        let mut all = clients.iter().cloned().chain(monitoring.into_iter().cloned());
        all.find(|url| url.has_tls && self.tls.is_none()).map_or(Ok(()), |url| Err(ServeError::NoCertificate(url)))
    }
}

/// Serves etcd's clients at one address, with TLS if the options have it, until the returned future is dropped.
///
/// # Errors
/// [`ServeError`], before it has answered anybody.
pub fn serve(
    listener: impl Into<Listener>,
    backend: impl Into<Backend>,
    options: Options,
) -> Answered<'static, Result<(), ServeError>> {
    serve_at(listener.into(), backend.into(), options)
}

/// Serves at all these endpoints until `stop` is ready. Then it accepts no more connections, ends streams and waits for
/// locks so that their clients go elsewhere, and returns when all other calls are answered, or after 9 s.
///
/// # Errors
/// [`ServeError`], before it has answered anybody.
#[inline(never)]
pub fn serve_until(
    endpoints: Endpoints,
    backend: Backend,
    options: Options,
    stop: Answered<'static, ()>,
) -> Answered<'static, Result<(), ServeError>> {
    Box::pin(run(endpoints, backend, options, stop))
}

/// Neither generic nor `async`, so that the gateway is compiled here, and not again in each crate that starts one.
#[inline(never)]
fn serve_at(listener: Listener, backend: Backend, options: Options) -> Answered<'static, Result<(), ServeError>> {
    Box::pin(async move {
        let url = ListenUrl { address: listener.address()?, has_tls: options.tls.is_some() };
        let endpoints = Endpoints { clients: vec![Endpoint { listener, url }], monitoring: Vec::new() };
        run(endpoints, backend, options, Box::pin(pending())).await
    })
}

async fn run(
    endpoints: Endpoints,
    backend: Backend,
    options: Options,
    told_to_stop: Answered<'static, ()>,
) -> Result<(), ServeError> {
    let urls: Vec<_> = endpoints.clients.iter().map(|endpoint| endpoint.url.clone()).collect();
    options.check_urls(&urls, endpoints.monitoring.iter().map(Endpoint::url))?;
    let capacity = Capacity { connections: options.memory.connections, bytes: options.memory.calls_bytes };
    let stop = Stop::default();
    let gateway = Arc::new(Gateway::new(backend, &urls, options, stop.signal()));
    // Everything ends when this future is dropped, because these sets are. Calls need the helpers until they finish.
    let mut helpers = JoinSet::new();
    let mut chores = JoinSet::new();
    let feed = gateway.feed.clone();
    helpers.spawn(async move { feed.run().await });
    let past = gateway.past.clone();
    helpers.spawn(async move { past.run().await });
    let leases = gateway.leases.clone();
    helpers.spawn(async move { leases.run().await });
    let rights = gateway.clone();
    chores.spawn(async move { rights.follow_rights().await });
    chores.spawn(gateway.bookmarks.clone().expire());
    chores.spawn(gateway.itself().follow_condition());
    chores.spawn(gateway.itself().follow_denials());
    chores.spawn(gateway.itself().follow_members());
    chores.spawn(gateway.itself().follow_compactions());
    chores.spawn(compaction::run(gateway.itself()));
    let mut clients = Acceptor::new(Audience::Clients, capacity);
    let mut monitoring = Acceptor::new(Audience::Monitoring, MONITORING);
    tokio::select! {
        () = clients.accept_all(endpoints.clients, gateway.clone()) => {}
        () = monitoring.accept_all(endpoints.monitoring, gateway) => {}
        () = told_to_stop => {}
    }
    drop(chores);
    stop.drain().await;
    Ok(())
}

/// The connections of one audience.
struct Acceptor {
    audience: Audience,
    capacity: Capacity,
    connections: Connections,
}

impl Acceptor {
    fn new(audience: Audience, capacity: Capacity) -> Self {
        Self { audience, capacity, connections: Connections::default() }
    }

    /// Never returns. The endpoints are closed when this future is dropped, and the connections stay.
    async fn accept_all(&mut self, mut endpoints: Vec<Endpoint>, gateway: Arc<Gateway>) {
        let shared = Shared::new(self.capacity.bytes);
        loop {
            // The endpoints take turns.
            let turn = endpoints.len().min(1);
            endpoints.rotate_left(turn);
            let (Accepted { socket, peer, local }, has_tls) =
                self.connections.accept(self.capacity.connections, |context| poll_any(&endpoints, context)).await;
            let url = ListenUrl { address: local, has_tls };
            let audience = self.audience;
            let gateway = gateway.clone();
            let account = Account::new(shared.clone());
            self.connections.add(account.clone(), |activity| {
                http::converse(socket, Entrance { gateway, activity, account, audience, url, peer })
            });
        }
    }
}

/// The next connection, and whether it has to speak TLS.
fn poll_any(endpoints: &[Endpoint], context: &mut Context<'_>) -> Poll<io::Result<(Accepted, bool)>> {
    let mut polled = endpoints.iter().map(|it| it.listener.poll_accept(context).map_ok(|new| (new, it.url.has_tls)));
    polled.find(Poll::is_ready).unwrap_or(Poll::Pending)
}
