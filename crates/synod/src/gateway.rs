//! A verifying gateway that serves a service as JSON over HTTP.
//!
//! * `connection` speaks HTTP, `monitoring` has health and metrics, and `termination` handles SIGTERM.
//! * `routes` reads a request, and has a [`Client`] make the call. `json` converts the service's types.
//! * `reply` has the statuses and the bodies, and `openapi` describes them.
//! * `idempotency` executes a call once for its key, which `journal` keeps on the disk. `streams` sends events.
//! * `public` is the other gateway, whose callers verify its answers themselves.

mod connection;
mod idempotency;
mod journal;
mod json;
mod monitoring;
mod openapi;
mod public;
mod reply;
mod revocation;
mod routes;
mod streams;
mod termination;
#[cfg(all(test, feature = "testing"))]
mod tests;

pub use public::PublicGateway;

use crate::cluster::{ClientFolder, ClientOptions};
use crate::error::debug_as_display;
use crate::{Client, Error, Events, Service};
use connection::serve_all;
use journal::Journal;
use routes::Routes;
use schemars::JsonSchema;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::future::pending;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fmt, io};
use streams::Offered;
use synod_client::gateway_key;
use synod_net::http::{Address, Connections, Listener, Stop};
use tokio::net::{TcpListener, lookup_host};

/// The maximum number of concurrent connections of callers. A further connection replaces an idle one, or waits until
/// there is one.
const CONNECTIONS_MAX: usize = 512;
/// The maximum number of concurrent connections at the address for monitoring.
const MONITORS_MAX: usize = 32;

/// Serves a service as JSON over HTTP, so that programs in any language can call it.
///
/// It is a [`Client`], so it passes on only answers that f+1 replicas give. Its callers trust it and act with its key,
/// so run it on their machine. `GET /openapi.json` describes its routes, with the schemas that the service's types
/// derive with [schemars](https://docs.rs/schemars).
///
/// ```no_run
/// # use synod::{Context, Gateway, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, _: &mut Space<'_>, _: &Context, number: u64) -> u64 { number }
/// # }
/// # async fn run() -> Result<(), synod::GatewayError> {
/// Gateway::<Tally>::new("try/client").serve().await
/// # }
/// ```
#[must_use = "nothing is served before `serve`"]
pub struct Gateway<S> {
    dir: PathBuf,
    address: String,
    monitoring: Option<String>,
    key_space: u64,
    hosts: Vec<String>,
    allows_plaintext: bool,
    streams: Vec<Offered<S>>,
}

/// Why a gateway does not start.
#[derive(thiserror::Error)]
#[non_exhaustive]
pub enum GatewayError {
    /// The gateway's client does not start.
    #[error(transparent)]
    Client(#[from] Error),
    /// The folder has the key of an administrator or of a replica, which no gateway may have.
    #[error("{0}")]
    UnfitKey(String),
    /// The address cannot be used.
    #[error("cannot listen on {address}: {source}")]
    Listen {
        /// The address.
        address: String,
        /// Why the address cannot be used.
        source: io::Error,
    },
    /// The folder for the keys of idempotency cannot be used.
    #[error("cannot keep the keys of idempotency in {}: {source}", path.display())]
    Journal {
        /// The folder.
        path: PathBuf,
        /// Why the folder cannot be used.
        source: io::Error,
    },
}

debug_as_display!(GatewayError);

impl<S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>> Gateway<S> {
    /// A gateway with the keys in the folder of a client, for the address `127.0.0.1:7680`.
    pub fn new(dir: impl AsRef<Path>) -> Self {
        let address = "127.0.0.1:7680".to_owned();
        Self {
            dir: dir.as_ref().to_owned(),
            address,
            monitoring: None,
            key_space: 4 << 30,
            hosts: Vec::new(),
            allows_plaintext: false,
            streams: Vec::new(),
        }
    }

    /// Sets the address to listen on: `HOST:PORT` on a loopback interface, or `unix:PATH` for a socket that only this
    /// user can reach.
    pub fn listen(self, address: &str) -> Self {
        Self { address: address.to_owned(), ..self }
    }

    /// Also serves requests for this host name, as a proxy on this machine passes them on. The gateway has no logins,
    /// so **whoever can connect acts with its key**.
    pub fn shared_as(mut self, host: &str) -> Self {
        self.hosts.push(host.to_owned());
        self
    }

    /// Together with [`Gateway::shared_as`], allows an address that other machines can reach. The gateway has no TLS,
    /// so this is for a network on which nobody else can read operations and answers.
    pub fn allow_plaintext(self) -> Self {
        Self { allows_plaintext: true, ..self }
    }

    /// Serves `/health`, `/livez`, `/readyz` and `/metrics` at this address, too. It serves nothing else there, so
    /// other machines may reach the address.
    pub fn monitored_at(self, address: &str) -> Self {
        Self { monitoring: Some(address.to_owned()), ..self }
    }

    /// The bytes of disk that the keys of idempotency of one day may take, instead of 4 GiB. Each key takes a file of
    /// at least 4 KiB, so the default is enough for a million calls a day.
    pub fn key_space(self, bytes: u64) -> Self {
        Self { key_space: bytes, ..self }
    }

    /// Offers a stream as server-sent events, at `/v1/events/NAME`.
    pub fn events<E: Serialize + DeserializeOwned + JsonSchema + Send + 'static>(mut self, events: &Events<E>) -> Self {
        self.streams.push(Offered::of(events));
        self
    }

    /// Connects to the replicas, and serves until this future is dropped or the process gets SIGTERM. After that
    /// signal it lets its calls finish and returns, and half a second later the process is ended.
    ///
    /// A program that handles SIGTERM itself should use [`Gateway::serve_until`]. This method leaves the signal
    /// alone if it has a handler by the time that the gateway listens, and on other systems than Linux.
    ///
    /// # Errors
    /// If the gateway cannot start.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn serve(self) -> Result<(), GatewayError> {
        let mut termination = None;
        self.serve_until(async { termination.insert(termination::listen()).begins().await }).await
    }

    /// Connects to the replicas, and serves until `stop` is ready. Then it accepts no further calls, ends the streams,
    /// and returns when all calls are answered, or after 9 s. It handles no signal.
    ///
    /// # Errors
    /// If the gateway cannot start.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn serve_until(self, stop: impl Future<Output = ()>) -> Result<(), GatewayError> {
        let reach = self.reach();
        let Self { dir, address, monitoring, key_space, hosts, streams, .. } = self;
        let client = connect::<S>(&dir).await?;
        let path = dir.join("idempotency");
        let journal = Journal::open(&path, key_space).map_err(|source| GatewayError::Journal { path, source })?;
        let listener = bind(&address, reach).await?;
        let monitoring =
            if let Some(address) = monitoring { Some(bind(&address, Reach::Anywhere).await?) } else { None };
        tracing::info!("the gateway of `{}` listens on {address}", S::NAME);
        let hosts = matches!(listener, Listener::Tcp(_)).then_some(hosts);
        let ending = Stop::default();
        let routes = Arc::new(Routes::new(client.clone(), journal.clone(), hosts, streams, ending.signal()));
        let admission = routes.revocation.clone().watch(|| client.client.is_shut_out());
        let pages = routes.clone();
        let mut callers = Connections::default();
        let mut monitors = Connections::default();
        let answer = move |it| routes.clone().answer(it);
        let monitor = move |it| pages.clone().monitor(it);
        let monitored = async {
            let Some(listener) = monitoring else { return pending().await };
            serve_all(listener, &mut monitors, MONITORS_MAX, ending.signal(), monitor).await;
        };
        tokio::select! {
            () = serve_all(listener, &mut callers, CONNECTIONS_MAX, ending.signal(), answer) => {}
            () = monitored => {}
            () = journal.expire() => {}
            () = admission => {}
            () = stop => {}
        }
        ending.drain().await;
        Ok(())
    }

    fn reach(&self) -> Reach {
        match (self.hosts.is_empty(), self.allows_plaintext) {
            (true, _) => Reach::NotShared,
            (false, false) => Reach::NoPlaintext,
            (false, true) => Reach::Anywhere,
        }
    }
}

/// Connects with the key in a folder, if a gateway may have that key.
async fn connect<S: Service>(dir: &Path) -> Result<Client<S>, GatewayError> {
    let folder = ClientFolder::open(dir).map_err(Error::from)?;
    gateway_key::check(&folder.0).await.map_err(|unfit| GatewayError::UnfitKey(unfit.to_string()))?;
    // Alerts rest on what a gateway knows of the replicas, so a restart must not forget a liar.
    let options = ClientOptions { remembers_wrong_answers: true, ..ClientOptions::default() };
    Ok(Client::connect_with(&folder, options).await?)
}

/// Whether other machines may reach an address, or why not.
#[derive(Clone, Copy)]
enum Reach {
    Anywhere,
    NotShared,
    NoPlaintext,
}

impl Reach {
    /// Why an address that other machines can reach is refused, if it is.
    fn refusal(self) -> Option<&'static str> {
        match self {
            Self::Anywhere => None,
            Self::NotShared => {
                Some("other machines could act with this client's key there; use a loopback address, or `shared_as`")
            }
            Self::NoPlaintext => Some(
                "operations and answers would cross the network in the clear; use a loopback address behind a proxy \
                 for TLS, or `allow_plaintext` if the network is protected",
            ),
        }
    }
}

async fn bind(address: &str, reach: Reach) -> Result<Listener, GatewayError> {
    let failed = |source| GatewayError::Listen { address: address.to_owned(), source };
    if let Ok(Address::Unix(path)) = address.parse() {
        return Listener::bind_private(&path).await.map_err(failed);
    }
    let addresses: Vec<_> = lookup_host(address).await.map_err(failed)?.collect();
    if let Some(why) = reach.refusal()
        && addresses.iter().any(|address| !address.ip().is_loopback())
    {
        return Err(failed(io::Error::new(io::ErrorKind::PermissionDenied, why)));
    }
    TcpListener::bind(&addresses[..]).await.map(Listener::from).map_err(failed)
}

impl<S> fmt::Debug for Gateway<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Gateway").field("dir", &self.dir).field("address", &self.address).finish_non_exhaustive()
    }
}
