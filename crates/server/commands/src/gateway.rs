//! `synod gateway`: serves etcd's clients, beside them on their machine.

mod arguments;
mod restored;

pub use arguments::Gateway;

use crate::failure::{Cause, Failure};
use crate::interrupts::{INTERRUPTED, Interrupts};
use crate::keyring::{HOW_TO_ADOPT, listed};
use crate::store::store_of;
use crate::{logging, output, stderr};
use clap::{Args, Command};
use std::sync::Arc;
use std::{env, io, process};
use synod_client::gateway_key;
use synod_folders::ClientFolder;
use synod_gateway::{
    Backend, Cluster, Encrypting, Endpoint, Endpoints, ListenUrl, Options, ServeError, check_variable, serve_until,
};
use synod_keyring::Follower;
use synod_node::systemd;
use synod_stores::name::Store;
use synod_terminal::runtime::{block_on, block_on_threads};
use tokio::sync::oneshot;

/// Serves until the process is told to end.
pub fn run(arguments: &Gateway) -> Result<(), Failure> {
    stderr::go_on_without_readers(arguments.log_format);
    logging::start(arguments.log_format, "info")?;
    let folder = ClientFolder::open(&arguments.dir)?;
    let folder = match store_of(folder.cluster())? {
        Store::Etcd => folder,
        // The cluster may have been migrated since the folder was last used.
        Store::KeyValue => block_on(async { Ok(folder.catch_up(std::time::Duration::from_secs(2)).await) })?,
    };
    if store_of(folder.cluster())? != Store::Etcd {
        let sentence = "this cluster runs synod's key-value store, which etcd's clients do not understand; migrate it \
                        with `synod change propose --service etcd`, or make one with `synod genesis dev`";
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    block_on(async { gateway_key::check(&folder).await.map_err(|unfit| Failure::new(Cause::Configuration, unfit)) })?;
    let keyring = Follower::open(&folder)?;
    expect_no_owner(&folder, &keyring)?;
    let inherited = listed(keyring.known().memory.not_adopted());
    if !inherited.is_empty() {
        tracing::warn!("the keyring for {inherited} is of release 1.1.0. {HOW_TO_ADOPT}");
    }
    let options = arguments.options(folder.cluster().contents())?;
    let clients = arguments.client_urls()?;
    check_environment(&clients, &options)?;
    options.check_urls(&clients, &arguments.listen_metrics_urls).map_err(|error| match error {
        ServeError::NotLoopback(_) => Failure::new(Cause::Usage, error).and("--shared says so"),
        _ => Failure::new(Cause::Configuration, error),
    })?;
    warn_of_urls(&clients, &options);
    block_on_threads(arguments.threads(), async {
        let interrupts = Interrupts::new()?;
        let all = [&clients[..], &arguments.listen_metrics_urls].concat();
        let as_etcd = async |url: &ListenUrl| Endpoint::bind_among(url, &all).await;
        let clients = match arguments.listen {
            Some(_) => bind(&clients, "--listen or --listen-client-urls", Endpoint::bind).await?,
            None => bind(&clients, "--listen or --listen-client-urls", as_etcd).await?,
        };
        let monitoring = bind(&arguments.listen_metrics_urls, "--listen-metrics-urls", as_etcd).await?;
        let cluster = Cluster::connect(&folder).await.map_err(|behind| Failure::new(Cause::Unverified, behind))?;
        let cluster = Arc::new(cluster.with_cache(options.memory.cache_bytes));
        let encrypting = Arc::new(Encrypting::new(cluster.into(), keyring));
        let served = clients.iter().map(|it| format!("etcd's clients are served at {}\n", it.url()));
        let watched = monitoring.iter().map(|it| format!("health and metrics are served at {}\n", it.url()));
        output::print(&served.chain(watched).collect::<String>())?;
        systemd::notify_ready();
        tokio::select! {
            ended = serve(Endpoints { clients, monitoring }, encrypting.clone().into(), options, interrupts) => ended,
            never = encrypting.follow() => match never {},
            failure = restored::start_anew_after_restore(folder.path(), folder.chain().clusters()[0].digest()) => {
                Err(failure)
            }
        }
    })
}

/// Refuses the folder of an owner of encrypted prefixes. In a development cluster, one machine has all keys anyway.
fn expect_no_owner(folder: &ClientFolder, keyring: &Follower) -> Result<(), Failure> {
    let known = keyring.known();
    let own = known.memory.declarations().filter(|declaration| declaration.owner() == keyring.identity().keys());
    let prefixes = listed(own.map(|declaration| &declaration.terms.prefix));
    if prefixes.is_empty() || folder.cluster().contents().dev {
        return Ok(());
    }
    let why = format_args!(
        "by its keyring this client owns {prefixes}, so whoever broke into the gateway could admit anybody to these \
         values; register another client for the gateway, and make it a reader with `synod keyring admit` and `synod \
         keyring trust`. If it is no owner any more, give `keyring trust` its own fingerprint and --withdraw"
    );
    Err(Failure::new(Cause::Configuration, why))
}

/// The first signal lets calls finish, and the second ends the process at once.
async fn serve(
    endpoints: Endpoints,
    backend: Backend,
    options: Options,
    mut interrupts: Interrupts,
) -> Result<(), Failure> {
    let (stop, told) = oneshot::channel::<()>();
    let signals = async {
        let signal = interrupts.next().await;
        tracing::info!("{signal}: ending when the calls under way are answered; a second signal ends at once");
        drop(stop);
        // Closing a terminal can raise SIGHUP more than once; that does not mean that the user wants to end at once.
        while interrupts.next().await == "SIGHUP" {}
    };
    tokio::select! {
        ended = serve_until(endpoints, backend, options, Box::pin(async { drop(told.await) })) => {
            ended.map_err(|error| Failure::new(Cause::Disk, error))
        }
        () = signals => process::exit(INTERRUPTED),
    }
}

/// Warns of each variable of etcd that has no effect, and refuses one that would have restricted access.
fn check_environment(clients: &[ListenUrl], options: &Options) -> Result<(), Failure> {
    let command = Gateway::augment_args(Command::new("gateway"));
    for (variable, value) in env::vars_os() {
        let option = command.get_arguments().find(|option| option.get_env() == Some(&variable));
        let variable = variable.to_string_lossy();
        let value = value.to_string_lossy();
        let warning = match option.and_then(clap::Arg::get_long) {
            Some(long) => {
                let flag = format!("--{long}");
                let is_given = env::args_os().any(|word| word.to_string_lossy().split('=').next() == Some(&flag));
                is_given.then(|| format!("{variable} is ignored: {flag} takes its place"))
            }
            None => check_variable(&variable, &value, clients, options)
                .map_err(|error| Failure::new(Cause::Configuration, error))?,
        };
        if let Some(warning) = warning {
            tracing::warn!("{warning}");
        }
    }
    Ok(())
}

fn warn_of_urls(clients: &[ListenUrl], options: &Options) {
    for url in clients.iter().filter(|url| !url.has_tls && options.tls.is_some()) {
        tracing::warn!("{url} speaks no TLS and asks for no certificate; only https:// and unixs:// do");
    }
    for url in clients.iter().filter(|url| options.demands_login_at(url)) {
        tracing::info!(
            "at {url} other machines need a login, so they are refused while authentication is off; \
             --trusted-ca-file admits them by certificate, and --admit-everybody without any proof"
        );
    }
    for url in options.advertised_urls.iter().filter(|url| url.is_unspecified()) {
        tracing::warn!("clients on other machines cannot reach {url} of --advertise-client-urls: name this machine");
    }
}

/// Listens at the URLs of an option.
async fn bind(
    urls: &[ListenUrl],
    option: &str,
    listen: impl AsyncFn(&ListenUrl) -> io::Result<Endpoint>,
) -> Result<Vec<Endpoint>, Failure> {
    let mut endpoints = Vec::new();
    for url in urls {
        // As in etcd, a URL that is given twice counts once.
        if endpoints.iter().any(|endpoint: &Endpoint| endpoint.url() == url) {
            continue;
        }
        let endpoint = listen(url).await.map_err(|error| {
            let address = &url.address;
            let sentence =
                format!("cannot listen on {address}: {error}; {option} takes another address, and port 0 any");
            Failure::new(Cause::Disk, sentence)
        })?;
        endpoints.push(endpoint);
    }
    Ok(endpoints)
}
