//! `synod gateway`: serves etcd's clients, beside them on their machine.

use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::logging::{self, LogFormat};
use crate::output;
use crate::service::Known;
use crate::session::block_on;
use crate::stderr;
use clap::Args;
use clap::builder::BoolishValueParser;
use std::env;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use synod_gateway::{Address, ClientCertificates, Cluster, Listener, Options, ServeError, Tls, TlsFiles};
use synod_gateway::{Compaction, CompactionMode, TlsProtocols, TlsVersion, check_environment, parse_duration, serve};
use synod_node::ClientFolder;
use synod_node::genesis::replica_clients;

/// Serve etcd's clients
///
/// Programs that use etcd work with it as they are: it speaks etcd's gRPC and JSON. It believes no replica, but its
/// clients believe it, so run one on each machine that has such programs.
#[derive(Args, Debug)]
#[command(after_help = "\
Example:
  synod genesis dev --service etcd --dir cluster       # and start its replicas
  synod gateway --dir cluster/client
  etcdctl put hello world")]
pub(crate) struct Gateway {
    /// The client's folder
    #[arg(long, default_value = "cluster/client")]
    dir: PathBuf,
    /// Where to listen: IP:PORT, or unix://PATH for those who may write to that file
    #[arg(long, value_name = "ADDRESS", default_value = "127.0.0.1:2379")]
    listen: Address,
    /// Let other machines use it; they trust it then as they would trust a single server of etcd
    #[arg(long)]
    shared: bool,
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
    /// How many seconds a user stays logged in after its latest call
    #[arg(long, value_name = "SECONDS", env = unless_empty("ETCD_AUTH_TOKEN_TTL"), default_value_t = 24 * 3600)]
    auth_token_ttl: u64,
    /// Compact the store, and keep so much history: hours, a duration such as 30m, or revisions; 0 for no compaction
    #[arg(long, value_name = "RETENTION", env = unless_empty("ETCD_AUTO_COMPACTION_RETENTION"), default_value = "0")]
    auto_compaction_retention: String,
    /// What the retention measures: periodic for time, or revision
    #[arg(long, value_name = "MODE", env = unless_empty("ETCD_AUTO_COMPACTION_MODE"), default_value = "periodic")]
    auto_compaction_mode: CompactionMode,
    /// How often a quiet watch hears how far the store has come, if it asks for that [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = parse_duration)]
    #[arg(env = unless_empty("ETCD_WATCH_PROGRESS_NOTIFY_INTERVAL"))]
    watch_progress_notify_interval: Option<Duration>,
    /// The name of --watch-progress-notify-interval before etcd 3.6
    #[arg(long, value_name = "DURATION", value_parser = parse_duration, hide_short_help = true)]
    #[arg(env = unless_empty("ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL"))]
    experimental_watch_progress_notify_interval: Option<Duration>,
    /// Refuse transactions with more operations; the cluster's own limit holds in any case
    #[arg(long, value_name = "COUNT", env = unless_empty("ETCD_MAX_TXN_OPS"))]
    #[arg(default_value_t = Options::default().txn_operations_max)]
    max_txn_ops: usize,
    /// Refuse writes with more bytes; the cluster's own limit holds in any case
    #[arg(long, value_name = "BYTES", env = unless_empty("ETCD_MAX_REQUEST_BYTES"))]
    #[arg(default_value_t = Options::default().request_bytes_max)]
    max_request_bytes: usize,
    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    pub(crate) log_format: LogFormat,
}

/// The name of a variable to take an option from. As in etcd, an empty variable counts as unset.
fn unless_empty(variable: &'static str) -> Option<&'static str> {
    env::var_os(variable).is_none_or(|value| !value.is_empty()).then_some(variable)
}

/// Serves until the process is told to end.
pub(crate) fn run(arguments: &Gateway) -> Result<(), Failure> {
    stderr::go_on_without_readers(arguments.log_format);
    logging::start(arguments.log_format, "info")?;
    let folder = ClientFolder::open(&arguments.dir)?;
    if Known::of(folder.cluster())? != Known::Etcd {
        let sentence = "this cluster runs synod's key-value store, which etcd's clients do not understand; make one \
                        with `synod genesis dev --service etcd`, and move the keys with \
                        `synod kv range '' --jsonl` and `synod kv import`";
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    if replica_clients(folder.cluster().descriptor()).contains(&folder.id()) {
        let sentence = format!(
            "{} has a replica's own key, which is for its votes and not for etcd's clients; give --dir the folder of a \
             client, such as `client` beside the folders of the replicas",
            arguments.dir.display()
        );
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    let listen = &arguments.listen;
    if let Some(public) = listen.public().filter(|_| !arguments.shared) {
        return Err(Failure::new(Cause::Usage, ServeError::NotLoopback(public)).and("--shared says so"));
    }
    let options = arguments.options()?;
    let variable = |name: &str| env::var_os(name).map(|value| value.to_string_lossy().into_owned());
    check_environment(variable, listen, &options).map_err(|error| Failure::new(Cause::Configuration, error))?;
    block_on(async {
        let mut interrupts = Interrupts::new()?;
        let listener = Listener::bind(listen).await;
        let listener = listener.map_err(|error| {
            let sentence =
                format!("cannot listen on {listen}: {error}; --listen takes another address, and port 0 any");
            Failure::new(Cause::Disk, sentence)
        })?;
        let address = listener.address().unwrap_or_else(|_| listen.clone());
        if address.public().is_some() && options.tls.is_none() {
            tracing::warn!(
                "others can read and change on the way what clients on other machines send, passwords included; \
                 --cert-file and --key-file let them speak TLS"
            );
        }
        let cluster = Cluster::connect(&folder).await.map_err(|behind| Failure::new(Cause::Unverified, behind))?;
        output::print(&format!("etcd's clients are served at {}\n", address.url(&options)))?;
        tokio::select! {
            ended = serve(listener, Arc::new(cluster), options) => {
                ended.map_err(|error| Failure::new(Cause::Disk, error))
            }
            signal = interrupts.next() => {
                tracing::info!("{signal}: ending");
                Ok(())
            }
        }
    })
}

impl Gateway {
    fn options(&self) -> Result<Options, Failure> {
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
            token_lifetime: Duration::from_secs(self.auth_token_ttl),
            tls: tls.transpose().map_err(|error| Failure::new(Cause::Configuration, error))?,
            compaction,
            progress_interval: self.progress_interval()?,
            txn_operations_max: self.max_txn_ops,
            request_bytes_max: self.max_request_bytes,
        })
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
