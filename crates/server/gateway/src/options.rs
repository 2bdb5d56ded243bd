//! The options of a gateway, with etcd's defaults.

use crate::{ClientCertificates, Compaction, ListenUrl, MemoryShares, Tls, Url};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::MAX_TXN_OPERATIONS;
use synod_kernel::ClientId;
use synod_kernel::request::MAX_REQUEST_BYTES;

/// etcd's default for [`Options::progress_interval`].
const PROGRESS_INTERVAL: Duration = Duration::from_secs(600);
/// The shortest one that etcd takes.
const PROGRESS_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// The options of a gateway.
#[derive(Clone, Debug)]
pub struct Options {
    /// Whether other machines may use the gateway. They then trust it as they would trust a single server of etcd. If
    /// this is `false`, [`serve`](crate::serve) refuses an address for clients that others can reach.
    pub is_shared: bool,
    /// Whether such an address may lack TLS, so that passwords and decrypted values can be read in transit.
    pub allows_plaintext: bool,
    /// Whether other machines are served although they need neither a certificate nor a login.
    pub admits_everybody: bool,
    /// How long a login lasts after its latest use.
    pub token_lifetime: Duration,
    /// Whether `MemberList` and `Status` need a login while authentication is enabled.
    pub status_needs_login: bool,
    /// Whether snapshots have only the current state, without the history.
    pub sends_current_snapshots: bool,
    /// The certificates for addresses with TLS.
    pub tls: Option<Arc<Tls>>,
    /// Where clients reach the gateway. If there is no URL, each client is told the one that it has used.
    pub advertised_urls: Vec<Url>,
    /// The clients of the cluster whose gateways are listed as members, besides the gateways with the same key.
    pub listed_clients: Vec<ClientId>,
    /// How much history the gateway leaves in the store. With `None` only clients compact.
    pub compaction: Option<Compaction>,
    /// How often a quiet watch says how far it has come, if its client wants to know. Zero stands for the default.
    pub progress_interval: Duration,
    /// Comparisons or operations in one list of a transaction, at most. The cluster's own limit holds in any case.
    pub txn_operations_max: usize,
    /// Bytes of a request that writes, at most. The cluster's own limit holds in any case.
    pub request_bytes_max: usize,
    /// How much memory each part of the gateway may take.
    pub memory: MemoryShares,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            is_shared: false,
            allows_plaintext: false,
            admits_everybody: false,
            token_lifetime: Duration::from_secs(24 * 3600),
            status_needs_login: true,
            sends_current_snapshots: false,
            tls: None,
            advertised_urls: Vec::new(),
            listed_clients: Vec::new(),
            compaction: None,
            progress_interval: PROGRESS_INTERVAL,
            txn_operations_max: 128,
            request_bytes_max: 1536 << 10,
            memory: MemoryShares::FULL,
        }
    }
}

impl Options {
    /// Whether clients that come in at this URL are served only with a login, also while authentication is off.
    pub fn demands_login_at(&self, url: &ListenUrl) -> bool {
        let demands_certificate = url.has_tls && self.client_certificates().is_some();
        url.address.public().is_some() && !demands_certificate && !self.admits_everybody
    }

    /// Which certificates clients need at the addresses with TLS, if they need any.
    pub(crate) fn client_certificates(&self) -> Option<&ClientCertificates> {
        self.tls.as_ref()?.client_certificates()
    }

    /// The nearest options that the gateway and the cluster can keep. The log warns of each difference.
    pub(crate) fn within_limits(self) -> Self {
        let at_most = |option: &str, wanted: usize, limit: usize| {
            if wanted > limit {
                tracing::warn!("{option} is {wanted}, but the cluster takes {limit} at most: that limit holds");
            }
            wanted.min(limit)
        };
        let progress_interval = match self.progress_interval {
            Duration::ZERO => PROGRESS_INTERVAL,
            wanted if wanted < PROGRESS_INTERVAL_MIN => {
                tracing::warn!("--watch-progress-notify-interval is raised to its minimum, {PROGRESS_INTERVAL_MIN:?}");
                PROGRESS_INTERVAL_MIN
            }
            wanted => wanted,
        };
        Self {
            progress_interval,
            txn_operations_max: at_most("--max-txn-ops", self.txn_operations_max, MAX_TXN_OPERATIONS),
            request_bytes_max: at_most("--max-request-bytes", self.request_bytes_max, MAX_REQUEST_BYTES),
            ..self
        }
    }
}
