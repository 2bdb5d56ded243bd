//! The options of `synod gateway`. Those that etcd has keep its names, its formats and its variables.

use crate::arguments::{CLIENT_FOLDER, parse_seconds, parse_size};
use crate::failure::{Cause, Failure};
use crate::logging::LogFormat;
use clap::builder::BoolishValueParser;
use clap::{ArgAction, Args};
use std::env;
use std::net::{Ipv4Addr, SocketAddr};
use std::num::NonZeroUsize;
use std::path::PathBuf;
use std::sync::Arc;
use std::thread::available_parallelism;
use std::time::Duration;
use synod_gateway::{Address, ClientCertificates, Compaction, CompactionMode, ListenUrl, Options, Tls, TlsFiles};
use synod_gateway::{MemoryShares, TlsProtocols, TlsVersion, Url, parse_duration};
use synod_kernel::ClientId;
use synod_kernel::descriptor::Descriptor;
use synod_node::{MemoryPlan, group_memory, machine_memory};

/// Serve etcd's clients
///
/// Programs that use etcd work with it as they are: it speaks etcd's gRPC and JSON. It believes no replica, but its
/// clients believe it, so run one on each machine that has such programs.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod genesis dev --dir cluster       # and start its replicas
  synod gateway --dir cluster/client
  etcdctl put hello world")]
pub struct Gateway {
    /// The folder of a client that is no administrator
    #[arg(long, default_value = CLIENT_FOLDER)]
    pub(super) dir: PathBuf,
    /// Where to listen: IP:PORT, or unix://PATH for those who may write to that file [default: 127.0.0.1:2379]
    #[arg(long, value_name = "ADDRESS")]
    pub(super) listen: Option<Address>,
    /// Where to listen, as URLs separated by commas; only https:// and unixs:// speak TLS
    #[arg(long, value_name = "URLS", env = unless_empty("ETCD_LISTEN_CLIENT_URLS"), value_delimiter = ',')]
    listen_client_urls: Vec<ListenUrl>,
    /// Where clients reach this gateway, for the lists of members [default: where it listens]
    #[arg(long, value_name = "URLS", env = unless_empty("ETCD_ADVERTISE_CLIENT_URLS"), value_delimiter = ',')]
    advertise_client_urls: Vec<Url>,
    /// List the gateways of these clients as members, too, besides those with the same key; names from the descriptor
    #[arg(long, value_name = "CLIENTS", value_delimiter = ',')]
    list_gateways_of: Vec<String>,
    /// Where to serve only /health, /livez, /readyz and /metrics, for probes that have no certificate
    #[arg(long, value_name = "URLS", env = unless_empty("ETCD_LISTEN_METRICS_URLS"), value_delimiter = ',')]
    pub(super) listen_metrics_urls: Vec<ListenUrl>,
    /// Serve other machines, if they have a certificate or a login; they trust it as they would trust a server of etcd
    #[arg(long)]
    shared: bool,
    /// Give everybody who can connect all rights of the gateway's key, as long as authentication is off
    #[arg(long, requires = "shared")]
    admit_everybody: bool,
    /// Serve other machines without TLS, on a network where nobody else can read passwords and values
    #[arg(long, requires = "shared")]
    allow_plaintext: bool,
    /// Speak TLS with this certificate, in PEM, followed by those of the authorities between
    #[arg(long, value_name = "FILE", env = unless_empty("ETCD_CERT_FILE"), requires = "key_file")]
    cert_file: Option<PathBuf>,
    /// The key of this certificate, in PEM
    #[arg(long, value_name = "FILE", env = unless_empty("ETCD_KEY_FILE"), requires = "cert_file")]
    key_file: Option<PathBuf>,
    /// Serve only clients with a certificate of these authorities
    #[arg(long, value_name = "FILE", env = unless_empty("ETCD_TRUSTED_CA_FILE"), requires = "cert_file")]
    trusted_ca_file: Option<PathBuf>,
    /// Take the common name in a client's certificate for its user
    #[arg(long, env = unless_empty("ETCD_CLIENT_CERT_AUTH"), value_parser = BoolishValueParser::new())]
    client_cert_auth: bool,
    /// Refuse clients whose certificates this revocation list names, in DER or PEM
    #[arg(long, value_name = "FILE", env = unless_empty("ETCD_CLIENT_CRL_FILE"))]
    client_crl_file: Option<PathBuf>,
    /// The oldest version of TLS to speak: TLS1.2 or TLS1.3
    #[arg(long, value_name = "VERSION", env = unless_empty("ETCD_TLS_MIN_VERSION"), default_value = "TLS1.2")]
    tls_min_version: TlsVersion,
    /// The newest version of TLS to speak
    #[arg(long, value_name = "VERSION", env = unless_empty("ETCD_TLS_MAX_VERSION"), default_value = "TLS1.3")]
    tls_max_version: TlsVersion,
    /// Speak TLS 1.2 only with these cipher suites, separated by commas
    #[arg(long, value_name = "NAMES", env = unless_empty("ETCD_CIPHER_SUITES"), value_delimiter = ',')]
    cipher_suites: Vec<String>,
    /// How long a user stays logged in after its latest call, e.g. 12h; a bare number means seconds, as in etcd
    #[arg(long, value_name = "TIME", env = unless_empty("ETCD_AUTH_TOKEN_TTL"), default_value_t = 24 * 3600)]
    #[arg(value_parser = |text: &str| parse_seconds(text, 0..=u64::MAX))]
    auth_token_ttl: u64,
    /// While authentication is enabled, tell the members and the status only to users; Patroni 4.1.0 needs =false
    #[arg(long, value_name = "BOOL", action = ArgAction::Set, value_parser = BoolishValueParser::new())]
    #[arg(num_args = 0..=1, require_equals = true, default_value = "true", default_missing_value = "true")]
    status_needs_login: bool,
    /// Answer `etcdctl snapshot save` with the current state alone, without the history
    #[arg(long)]
    current_snapshots: bool,
    /// Compact the store, and keep so much history: hours, a duration such as 30m, or revisions; 0 for no compaction
    #[arg(long, value_name = "RETENTION", env = unless_empty("ETCD_AUTO_COMPACTION_RETENTION"), default_value = "0")]
    auto_compaction_retention: String,
    /// What the retention measures: periodic for time, or revision
    #[arg(long, value_name = "MODE", env = unless_empty("ETCD_AUTO_COMPACTION_MODE"), default_value = "periodic")]
    auto_compaction_mode: CompactionMode,
    /// How often a quiet watch hears how far the store has come, if it asks for that [default: 10m]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    #[arg(env = unless_empty("ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL"))]
    watch_progress_notify_interval: Option<Duration>,
    /// The name of --watch-progress-notify-interval before etcd 3.6
    #[arg(long, value_name = "TIME", value_parser = parse_duration, hide_short_help = true)]
    #[arg(env = unless_empty("ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL"))]
    experimental_watch_progress_notify_interval: Option<Duration>,
    /// Refuse transactions with more operations; the cluster's own limit holds in any case
    #[arg(long, value_name = "COUNT", env = unless_empty("ETCD_MAX_TXN_OPS"))]
    #[arg(default_value_t = Options::default().txn_operations_max)]
    max_txn_ops: usize,
    /// Refuse larger writes, e.g. 1MiB; the cluster's own limit holds in any case
    #[arg(long, value_name = "SIZE", env = unless_empty("ETCD_MAX_REQUEST_BYTES"))]
    #[arg(default_value_t = Options::default().request_bytes_max)]
    #[arg(value_parser = |text: &str| parse_size(text, usize::MAX))]
    max_request_bytes: usize,
    /// Keep at most so much of the keys that are read repeatedly; 0 sends each read to the replicas [default: 256MiB,
    /// or less where memory is short]
    #[arg(long, value_name = "SIZE", value_parser = |text: &str| parse_size(text, usize::MAX))]
    cache_size: Option<usize>,
    /// Answer calls on so many threads, up to 256 [default: half of the cores]
    #[arg(long, value_name = "COUNT", value_parser = clap::value_parser!(u16).range(1..=256))]
    threads: Option<u16>,
    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub(crate) log_format: LogFormat,
}

/// The name of a variable to take an option from. As in etcd, an empty variable counts as unset.
fn unless_empty(variable: &'static str) -> Option<&'static str> {
    env::var_os(variable).is_none_or(|value| !value.is_empty()).then_some(variable)
}

/// The client with this name, unless it is a replica's own.
fn client(descriptor: &Descriptor, name: &str) -> Result<ClientId, Failure> {
    let replicas = descriptor.replica_clients();
    let clients = descriptor.clients.iter().filter(|client| !replicas.contains(&ClientId::new(client.key)));
    clients.clone().find(|client| client.name == name).map(|client| ClientId::new(client.key)).ok_or_else(|| {
        let names = clients.map(|client| client.name.as_str()).collect::<Vec<_>>().join(", ");
        Failure::new(Cause::Usage, format_args!("--list-gateways-of names {name:?}, and the clients are {names}"))
    })
}

impl Gateway {
    /// The threads that answer calls. A gateway mostly shares its machine with its clients, and threads that compete
    /// for cores spend much of their time on waking each other.
    pub(super) fn threads(&self) -> NonZeroUsize {
        let cores = available_parallelism().map_or(1, NonZeroUsize::get);
        let threads = self.threads.map_or(cores / 2, usize::from);
        NonZeroUsize::new(threads).unwrap_or(NonZeroUsize::MIN)
    }

    /// Where to listen for clients. `--listen` comes first, but it must not reach further than etcd's URLs would.
    pub(super) fn client_urls(&self) -> Result<Vec<ListenUrl>, Failure> {
        let urls = &self.listen_client_urls;
        if self.listen.is_none() && !urls.is_empty() {
            return Ok(urls.clone());
        }
        let address = self.listen.clone().unwrap_or(Address::Tcp(SocketAddr::from((Ipv4Addr::LOCALHOST, 2379))));
        let own = ListenUrl { address, has_tls: self.cert_file.is_some() };
        if !urls.is_empty() && !urls.iter().any(|url| url.covers(&own)) {
            let sentence = format!(
                "--listen-client-urls or ETCD_LISTEN_CLIENT_URLS restricts access to other addresses than {own}, which \
                 --listen asks for; give only one of the two"
            );
            return Err(Failure::new(Cause::Configuration, sentence));
        }
        for url in urls.iter().filter(|url| **url != own) {
            tracing::warn!("{url} of --listen-client-urls is ignored: --listen takes its place");
        }
        Ok(vec![own])
    }

    pub(super) fn options(&self, descriptor: &Descriptor) -> Result<Options, Failure> {
        let authorities = self.trusted_ca_file.clone();
        if self.client_cert_auth && authorities.is_none() {
            let sentence = "--client-cert-auth needs to know whose certificates count: give --trusted-ca-file, too";
            return Err(Failure::new(Cause::Usage, sentence));
        }
        let revoked = self.client_crl_file.clone();
        if revoked.is_some() && authorities.is_none() {
            let sentence =
                "--client-crl-file keeps nobody out unless clients need certificates: give --trusted-ca-file, too";
            return Err(Failure::new(Cause::Usage, sentence));
        }
        let name_users = self.client_cert_auth;
        let clients = authorities.map(|authorities| ClientCertificates { authorities, name_users, revoked });
        let protocols = TlsProtocols::new(self.tls_min_version..=self.tls_max_version, &self.cipher_suites);
        let protocols = protocols.map_err(|error| Failure::new(Cause::Configuration, error))?;
        let files = self.cert_file.clone().zip(self.key_file.clone());
        let tls =
            files.map(|(certificate, key)| Tls::open(TlsFiles { certificate, key, clients }, protocols).map(Arc::new));
        let retention = &self.auto_compaction_retention;
        let compaction = Compaction::parse(self.auto_compaction_mode, retention).map_err(|error| {
            Failure::new(Cause::Usage, format_args!("--auto-compaction-retention is {retention:?}: {error}"))
        })?;
        Ok(Options {
            is_shared: self.shared,
            allows_plaintext: self.allow_plaintext,
            admits_everybody: self.admit_everybody,
            status_needs_login: self.status_needs_login,
            sends_current_snapshots: self.current_snapshots,
            token_lifetime: Duration::from_secs(self.auth_token_ttl),
            tls: tls.transpose().map_err(|error| Failure::new(Cause::Configuration, error))?,
            advertised_urls: self.advertise_client_urls.clone(),
            listed_clients: self
                .list_gateways_of
                .iter()
                .map(|name| client(descriptor, name))
                .collect::<Result<_, _>>()?,
            compaction,
            progress_interval: self.progress_interval()?,
            txn_operations_max: self.max_txn_ops,
            request_bytes_max: self.max_request_bytes,
            memory: self.memory(),
        })
    }

    /// Divides the memory of the container, of the service or of the machine, whichever has the least.
    fn memory(&self) -> MemoryShares {
        let plan = MemoryPlan::within(None, group_memory(), machine_memory(), None);
        let limit_bytes = plan.limit_bytes().unwrap_or(u64::MAX);
        let shares = MemoryShares::within(limit_bytes, self.cache_size);
        if self.cache_size.is_some_and(|chosen| chosen > shares.cache_bytes) {
            tracing::warn!("--cache-size is lowered to {} MiB, because {plan}", shares.cache_bytes >> 20);
        }
        if shares != MemoryShares::within(u64::MAX, self.cache_size) {
            tracing::info!(
                "{plan}, so the gateway takes {} connections, and has {} MiB for calls, {} MiB for long answers, \
                 {} MiB for the answers of streams and {} MiB for its cache",
                shares.connections,
                shares.calls_bytes >> 20,
                shares.long_answers_bytes >> 20,
                shares.stream_answers_bytes >> 20,
                shares.cache_bytes >> 20
            );
        }
        shares
    }

    fn progress_interval(&self) -> Result<Duration, Failure> {
        match (self.watch_progress_notify_interval, self.experimental_watch_progress_notify_interval) {
            (Some(new), Some(old)) if new != old => {
                let sentence = "--watch-progress-notify-interval and its old name, which begins with --experimental, \
                                have different values: give only one of the two options or their variables";
                Err(Failure::new(Cause::Usage, sentence))
            }
            (new, old) => Ok(new.or(old).unwrap_or(Options::default().progress_interval)),
        }
    }
}
