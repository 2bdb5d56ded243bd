//! A sidecar that speaks etcd's v3 API to clients as they are, and forwards all they ask to a replicated store.
//!
//! etcd's clients believe the server that they talk to. So this one runs beside them, on a machine that they trust
//! anyway, and believes no replica: [`Cluster`] accepts only answers that f+1 of them give.
//!
//! [`serve`] answers on one address, and [`serve_until`] on several: gRPC, the same calls as JSON below `/v3/`, and
//! `/version`, `/health`, `/livez`, `/readyz` and `/metrics`. The gateway behaves as the release of etcd that it names
//! as its version, with these differences:
//!
//! * A serializable read is stale only if no quorum answers within a second, and it still takes f+1 replicas.
//! * The members are the gateways that a client has reason to trust, and never the replicas, which are changed with
//!   synod's own tools.
//! * Users and roles restrict the gateway's clients only: who has a client's key of the cluster may do everything.
//! * Once the cluster has answered from before what the gateway has seen, all calls are refused: [`FallenBehind`].

mod api;
mod backend;
mod bookmarks;
mod cache;
mod calls;
mod cluster;
mod compaction;
mod condition;
mod descriptors;
mod duration;
mod encryption;
mod environment;
mod gateway;
mod http;
mod leases;
mod limits;
mod logins;
mod long;
mod members;
mod memory;
mod metrics;
mod missing_rights;
mod obstacles;
mod options;
mod passwords;
mod ranges;
mod requests;
mod responses;
mod server;
mod sweeper;
mod tls;
mod tokens;
mod url;
mod watches;

pub use backend::{Administration, Answered, Backend, BackendError, Health, Identity, Measured, News, Store};
pub use cache::CACHE_BYTES;
pub use cluster::{Cluster, FallenBehind};
pub use compaction::{Compaction, CompactionError, CompactionMode};
pub use duration::{NoDuration, parse_duration};
pub use encryption::Encrypting;
pub use environment::{Unsupported, check_variable};
pub use memory::MemoryShares;
pub use options::Options;
pub use server::{Endpoint, Endpoints, ServeError, serve, serve_until};
pub use synod_net::http::{Address, Listener, NoAddress};
pub use tls::{ClientCertificates, ProtocolsError, Tls, TlsError, TlsFiles, TlsProtocols, TlsVersion};
pub use url::{ListenUrl, Url, UrlError};

/// The release of etcd that the gateway behaves like. Clients decide by it what they ask for.
pub const ETCD_VERSION: &str = "3.6.11";

#[cfg(test)]
mod tests;
