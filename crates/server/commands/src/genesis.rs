//! `synod genesis`: makes a cluster's keys, descriptor and folders.

pub(crate) mod addresses;
mod arguments;
pub(crate) mod ceremony;

use crate::stderr::tell;
use addresses::GivenAddress;

use crate::failure::{Cause, Failure};
use crate::output;
use crate::snapshot::first::First;
use crate::store::no_quota_for_own_service;
use addresses::Site;
pub(crate) use arguments::protocols;
pub use arguments::{DevGenesis, GenesisCommand};
pub use ceremony::{DraftGenesis, SignGenesis};
use serde::Serialize;
use std::fmt::Write;
use std::path::{Path, PathBuf};
use synod_folders::ReplicaSettings;
use synod_folders::genesis::{self, DevCluster, DevOptions, GenesisError, ReplicaClients};
use synod_kernel::descriptor::{DescriptorError, Parameters, ServiceName};
use synod_kernel::{Membership, Protocol};
use synod_stores::name::{Store, StoreName};

/// The options of `genesis draft` that other commands advise. The defaults stay those of the first release.
pub(crate) const RECOMMENDED: &str = "--governance joint --retention 7days --protocol speculative-pbft";

/// The default port of replica 0; the other replicas use the ports after it.
pub const DEFAULT_BASE_PORT: u16 = 7600;
const REPLICAS_MAX: u16 = 100;

/// Creates the cluster and prints what was made.
pub fn run(command: &GenesisCommand) -> Result<(), Failure> {
    match command {
        GenesisCommand::Dev(arguments) => dev(arguments),
        GenesisCommand::Draft(arguments) => ceremony::draft(arguments),
        GenesisCommand::Sign(arguments) => ceremony::sign(arguments),
    }
}

fn dev(arguments: &DevGenesis) -> Result<(), Failure> {
    let DevGenesis { protocol, faults, clients, ref dir, ref address, base_port, json, .. } = *arguments;
    let sites = addresses::derive_sites(address, base_port)?;
    let replicas = replicas(arguments)?;
    let faults = faults.unwrap_or(protocol.most_faults(replicas));
    check_faults(protocol, replicas, faults)?;
    let members = protocol.membership(replicas, faults).map_err(DescriptorError::Membership);
    let members = members.map_err(GenesisError::Options)?;
    let options = if sites.is_empty() {
        options(protocol, replicas, faults, base_port)?
    } else {
        let (endpoints, parameters) =
            (sites.iter().map(Site::endpoints).collect(), Parameters::suited_to(protocol, &members));
        DevOptions { protocol, faults, endpoints, parameters, clients }
    };
    let parameters = parameters(arguments, options.parameters, &members)?;
    let first = arguments.from.as_deref().map(First::read).transpose()?;
    make_parent(dir)?;
    let settings = |position| sites.get(usize::from(position)).map(Site::settings).unwrap_or_default();
    let options = DevOptions { clients, parameters, ..options };
    let made = match &first {
        Some(first) => make_from(first, arguments, &options, settings)?,
        None => make_empty(arguments, &options, settings)?,
    };
    if json { output::print_json(&GenesisReport::new(&made)) } else { output::print(&tell(&made, &sites)) }
}

fn make_empty(
    DevGenesis { dir, service, quota, .. }: &DevGenesis,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    let store = match quota {
        Some(quota) => {
            Some(StoreName::typed(service.as_ref()).ok_or_else(no_quota_for_own_service)?.with_quota(*quota))
        }
        None => StoreName::parse(service.as_ref()),
    };
    // Earlier releases have let a service of one's own have that name.
    if store.is_none() && StoreName::typed(service.as_ref()).is_some() {
        tell!("warning: `kv` is taken for a service of your own; for synod's key-value store, leave out --service");
    }
    Ok(match &store.map_or(service.clone(), |store| store.at_newest_level().service()) {
        None => genesis::dev_with_settings(dir, options, settings)?,
        Some(service) if is_etcd(service) => {
            genesis::dev_with_replica_clients(dir, options, service.clone(), settings)?
        }
        Some(service) if is_own(service) => genesis::dev_governed(dir, options, service.clone(), &[], settings)?,
        Some(service) => genesis::dev_for_service(dir, options, service.clone(), settings)?,
    })
}

fn make_from(
    first: &First,
    DevGenesis { dir, quota, .. }: &DevGenesis,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    if options.protocol == Protocol::GuardedPaxos {
        return Err(Failure::new(Cause::Usage, "guarded Paxos cannot start from a state; choose another --protocol"));
    }
    let service = first.service(*quota)?;
    let clients = if service.as_ref().is_some_and(has_clocks) { ReplicaClients::OneEach } else { ReplicaClients::None };
    let is_new = !dir.exists();
    let made = genesis::dev_from(dir, options, service, clients, first.origin(), settings)?;
    let installed = made.replicas.iter().try_for_each(|replica| first.install(replica));
    // Without its state the cluster would look whole, and never start.
    let folders = made.replicas.iter().chain(&made.clients).chain([&made.operator]).chain(is_new.then_some(dir));
    installed.inspect_err(|_| folders.for_each(|folder| drop(std::fs::remove_dir_all(folder))))?;
    Ok(made)
}

/// The number of replicas that the arguments ask for.
fn replicas(arguments: &DevGenesis) -> Result<u16, Failure> {
    let DevGenesis { protocol, replicas, ref address, .. } = *arguments;
    let refuse = |sentence| Err(Failure::new(Cause::Usage, sentence));
    match (replicas, address.len()) {
        (replicas, 0) => Ok(replicas.unwrap_or(protocol.usual_replicas())),
        (Some(replicas), given) if given != usize::from(replicas) => {
            refuse(format!("--replicas {replicas} takes as many --address, not {given}; or leave out --replicas"))
        }
        (_, given) => match u16::try_from(given) {
            Ok(replicas) if replicas <= REPLICAS_MAX => Ok(replicas),
            _ => refuse(format!("{given} --address are too many: a cluster has at most {REPLICAS_MAX} replicas")),
        },
    }
}

/// The given parameters; the others are chosen to fit them.
fn parameters(arguments: &DevGenesis, suited: Parameters, members: &Membership) -> Result<Parameters, Failure> {
    let DevGenesis { window, checkpoint_interval, pipeline, batch_bytes, .. } = *arguments;
    let interval = checkpoint_interval.or(window.map(|window| (window / 2).clamp(1, suited.checkpoint_interval)));
    let checkpoint_interval = interval.unwrap_or(suited.checkpoint_interval);
    let window = window.unwrap_or_else(|| suited.window.max(checkpoint_interval.saturating_mul(2)));
    let pipeline = pipeline.unwrap_or(suited.pipeline.min(window));
    let batch_bytes = batch_bytes.unwrap_or(suited.batch_bytes);
    let parameters = Parameters { checkpoint_interval, window, pipeline, batch_bytes, ..suited };
    match parameters.check(members) {
        Ok(()) => Ok(parameters),
        Err(why) => {
            let sentence = format!(
                "--checkpoint-interval {checkpoint_interval}, --window {window}, --pipeline {pipeline} and \
                 --batch-bytes {batch_bytes} make no cluster of {} replicas: {why}",
                members.size()
            );
            Err(Failure::new(Cause::Usage, sentence))
        }
    }
}

/// Creates a development cluster in `dir`, and the parent folders of `dir` if they are missing.
pub fn make(dir: &Path, options: &DevOptions) -> Result<DevCluster, Failure> {
    make_parent(dir)?;
    Ok(genesis::dev(dir, options)?)
}

/// The same for a cluster with etcd's data model. `settings` has the local settings of each replica.
pub fn make_for_etcd(
    dir: &Path,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    make_parent(dir)?;
    let service = StoreName::of(Store::Etcd).at_newest_level().service().expect("that store has a name");
    Ok(genesis::dev_with_replica_clients(dir, options, service, settings)?)
}

pub(crate) fn is_etcd(service: &ServiceName) -> bool {
    Store::of_service(Some(service)) == Some(Store::Etcd)
}

/// Whether a service is somebody's own, and not one of synod's stores.
pub(crate) fn is_own(service: &ServiceName) -> bool {
    Store::of_service(Some(service)).is_none()
}

/// Whether each replica of a service gets a client of its own, with which its clock votes on leases or timers.
pub(crate) fn has_clocks(service: &ServiceName) -> bool {
    is_etcd(service) || is_own(service)
}

pub(crate) fn make_parent(dir: &Path) -> Result<(), Failure> {
    if let Some(parent) = dir.parent().filter(|parent| !parent.as_os_str().is_empty()) {
        std::fs::create_dir_all(parent).map_err(|error| {
            Failure::new(Cause::Disk, format_args!("{}: cannot make this folder: {error}", parent.display()))
        })?;
    }
    Ok(())
}

fn check_faults(protocol: Protocol, replicas: u16, faults: u16) -> Result<(), Failure> {
    let needed = protocol.fewest_replicas(faults);
    if u32::from(replicas) >= needed {
        return Ok(());
    }
    let most = protocol.most_faults(replicas);
    let times = if protocol.survives_lies() { 3 } else { 2 };
    let sentence = format!(
        "{replicas} replicas cannot tolerate {faults} faulty ones: that takes at least {needed} ({times} times \
         {faults}, plus 1); ask for --replicas {needed}, or for --faults {most}{}",
        if most == 0 { "" } else { " or fewer" }
    );
    Err(Failure::new(Cause::Usage, sentence))
}

/// Options for replicas on the ports from `base_port` on, with their admin pages on the ports after those.
pub fn options(protocol: Protocol, replicas: u16, faults: u16, base_port: u16) -> Result<DevOptions, Failure> {
    let last = u32::from(base_port) + 2 * u32::from(replicas) - 1;
    let admin_port = base_port.checked_add(replicas).filter(|_| last <= u32::from(u16::MAX)).ok_or_else(|| {
        let sentence = format!(
            "{replicas} replicas need {} ports, from {base_port} to {last}, and 65535 is the last there is; choose a \
             lower --base-port",
            2 * u32::from(replicas)
        );
        Failure::new(Cause::Usage, sentence)
    })?;
    Ok(DevOptions::local_with(protocol, replicas, faults, base_port, admin_port)?)
}

/// The JSON report.
#[derive(Serialize)]
struct GenesisReport {
    cluster: String,
    dev: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    service: Option<String>,
    replicas: Vec<ReplicaReport>,
    faults: u16,
    client: PathBuf,
    /// The folders of all clients, `client` first.
    clients: Vec<PathBuf>,
    operator: PathBuf,
}

#[derive(Serialize)]
struct ReplicaReport {
    dir: PathBuf,
    address: String,
    admin: String,
}

impl GenesisReport {
    fn new(made: &DevCluster) -> Self {
        let descriptor = made.cluster.contents();
        let replica = |(dir, entry): (&PathBuf, &synod_kernel::descriptor::ReplicaEntry)| ReplicaReport {
            dir: dir.clone(),
            address: entry.address.clone(),
            admin: entry.admin.clone(),
        };
        Self {
            cluster: hex::encode(made.cluster.scope().domain.cluster.as_bytes()),
            dev: descriptor.dev,
            service: made.cluster.service().map(|service| {
                StoreName::parse(Some(service)).map_or(service.to_string(), |store| store.without_level().to_string())
            }),
            replicas: made.replicas.iter().zip(&descriptor.replicas).map(replica).collect(),
            faults: descriptor.faults,
            client: made.client.clone(),
            clients: made.clients.clone(),
            operator: made.operator.clone(),
        }
    }
}

fn tell(made: &DevCluster, sites: &[Site]) -> String {
    let GenesisReport { cluster, replicas, faults, clients, operator, .. } = GenesisReport::new(made);
    let mut text =
        format!("made a development cluster of {} replicas that tolerates {faults} faulty\n", replicas.len());
    let mut line = |text_line: String| writeln!(text, "{text_line}").expect("writing to a string never fails");
    line(format!("  cluster    {cluster}"));
    for (position, replica) in replicas.iter().enumerate() {
        let ReplicaReport { dir, address, admin } = replica;
        line(format!("  replica {position:<2} {}  at {address}, admin pages at {admin}", dir.display()));
    }
    for client in &clients {
        line(format!("  client     {}", client.display()));
    }
    line(format!("  operator   {}", operator.display()));
    line("\nAll keys were made on this machine, so it is for trying things out and not for production.".to_owned());
    if let Some(service) = made.cluster.service().filter(|service| is_own(service)) {
        return text + &steps_of_service(service);
    }
    let is_elsewhere = sites.iter().any(|site| !site.is_loopback());
    text + &if is_elsewhere { steps_elsewhere(made, sites) } else { steps_here(made) }
}

/// The next steps where the replicas run a service of their own.
fn steps_of_service(service: &ServiceName) -> String {
    format!(
        "Start a replica in each folder with the program that has the service `{service}`. `synod status` works with \
         this cluster, and `synod kv` does not.\n"
    )
}

/// The next steps where all replicas run on this machine.
fn steps_here(made: &DevCluster) -> String {
    let program = output::program();
    let start = |dir: &PathBuf| format!("  {program} start --dir {}\n", output::typed(dir));
    let starts: String = made.replicas.iter().map(start).collect();
    let client = output::typed(&made.client);
    format!(
        "Start every replica, each in a terminal of its own:\n{starts}and then\n  {program} kv --dir {client} put \
         hello world\n{}",
        step_of_gateway(made)
    )
}

/// How etcd's clients reach the cluster, if they can.
fn step_of_gateway(made: &DevCluster) -> String {
    let (program, client) = (output::program(), output::typed(&made.client));
    let is_etcd = made.cluster.service().is_some_and(is_etcd);
    if is_etcd { format!("  {program} gateway --dir {client}    # and use etcdctl\n") } else { String::new() }
}

/// The next steps where each replica has a machine of its own.
fn steps_elsewhere(made: &DevCluster, sites: &[Site]) -> String {
    let (mut copies, mut starts) = (String::new(), String::new());
    for (position, (dir, site)) in made.replicas.iter().zip(sites).enumerate() {
        let (host, port) = (site.host(), site.port());
        copies += &format!("  scp -pr {} {}\n", output::typed(dir), output::typed(format!("{host}:")));
        starts += &format!("  synod start --dir replica-{position}    # on {host}, where port {port} has to be open\n");
    }
    let (program, client) = (output::program(), output::typed(&made.client));
    format!(
        "Copy the folder of each replica to its machine, for instance with\n{copies}and start it there, and nowhere \
         else: two processes with the same keys would contradict each other.\n{starts}Then, from any machine that \
         reaches theirs and has the folder of the client:\n  {program} kv --dir {client} put hello world\n{}",
        step_of_gateway(made)
    )
}
