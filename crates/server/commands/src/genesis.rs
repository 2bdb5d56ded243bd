//! `synod genesis`: makes a cluster's keys, descriptor and folders.

pub(crate) mod addresses;
mod arguments;
pub(crate) mod ceremony;
mod report;

use crate::stderr::tell;
use addresses::GivenAddress;

use crate::ceremony::safeguards::Safeguards;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::misuse;
use crate::failure::{Cause, Failure};
use crate::output;
use crate::snapshot::first::First;
use crate::store::no_quota_for_own_service;
use addresses::Site;
pub(crate) use arguments::protocols;
pub use arguments::{DevGenesis, GenesisCommand};
pub use ceremony::{DraftGenesis, SignGenesis};
use report::GenesisReport;
use std::path::{Path, PathBuf};
use synod_folders::ReplicaSettings;
use synod_folders::genesis::{self, DEV_OPERATORS, DevCluster, DevOptions, Founding, GenesisError, ReplicaClients};
use synod_kernel::descriptor::{DescriptorError, Parameters, ServiceName};
use synod_kernel::{Membership, Protocol};
use synod_stores::name::{Store, StoreName};

/// The option for a new cluster that other commands advise. The defaults stay those of the first release.
pub(crate) const RECOMMENDED: &str = "--edition 2027";

/// The default port of replica 0; the other replicas use the ports after it.
pub const DEFAULT_BASE_PORT: u16 = 7600;
const REPLICAS_MAX: u16 = 100;

/// Creates the cluster and prints what was made.
pub fn run(command: &GenesisCommand) -> Result<(), Failure> {
    match command {
        GenesisCommand::Dev(arguments) => dev(arguments),
        GenesisCommand::Draft(arguments) => arguments.reporting.run(|| ceremony::draft(arguments)),
        GenesisCommand::Sign(arguments) => arguments.reporting.run(|| ceremony::sign(arguments)),
    }
}

fn dev(arguments: &DevGenesis) -> Result<(), Failure> {
    let DevGenesis { faults, clients, ref dir, ref address, base_port, json, ref safeguards, .. } = *arguments;
    if safeguards.edition.is_none() && *safeguards != Safeguards::default() {
        return Err(misuse("a development cluster has governance and a retention only with --edition 2027"));
    }
    let protocol = arguments.protocol();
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
        _ if safeguards.edition.is_some() => make_of_edition(first.as_ref(), arguments, &options, settings)?,
        Some(first) => make_from(first, arguments, &options, settings)?,
        None => make_empty(arguments, &options, settings)?,
    };
    if json { output::print_json(&GenesisReport::new(&made)) } else { output::print(&report::tell(&made, &sites)) }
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
    Ok(match &store.map_or(service.clone(), |store| store.for_new_cluster().service()) {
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
    let service = genesis::DevService { name: service, replica_clients: clients };
    install(first, dir, || genesis::dev_from(dir, options, service, first.origin(), settings))
}

fn make_of_edition(
    first: Option<&First>,
    DevGenesis { dir, service, quota, safeguards, .. }: &DevGenesis,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    let service = match first {
        Some(first) => first.service(*quota)?,
        None => Terms { service: service.clone(), quota: *quota, ..Terms::default() }.first_service()?,
    };
    let rules = safeguards.rules(None, service.as_ref())?.expect("an edition has rules");
    let taken_names = first.map(First::client_names).unwrap_or_default();
    let founding = Founding { service, rules, origin: first.map(First::origin), taken_names, client_names: Vec::new() };
    let make = || genesis::dev_of_edition(dir, options, founding, settings);
    match first {
        Some(first) => install(first, dir, make),
        None => Ok(make()?),
    }
}

/// Makes a cluster in `dir`, and gives each of its replicas the first state.
fn install(
    first: &First,
    dir: &Path,
    make: impl FnOnce() -> Result<DevCluster, GenesisError>,
) -> Result<DevCluster, Failure> {
    let (is_new, made) = (!dir.exists(), make()?);
    let installed = made.replicas.iter().try_for_each(|replica| first.install(replica));
    // Without its state the cluster would look whole, and never start.
    let operators = operator_folders(&made);
    let folders = made.replicas.iter().chain(&made.clients).chain(&operators).map(PathBuf::as_path);
    installed.inspect_err(|_| folders.chain(is_new.then_some(dir)).for_each(|it| drop(std::fs::remove_dir_all(it))))?;
    Ok(made)
}

/// The folder that each operator of a development cluster gives as `--dir`.
pub fn operator_folders(made: &DevCluster) -> Vec<PathBuf> {
    match made.cluster.contents().edition() {
        Some(_) => DEV_OPERATORS.iter().map(|name| made.client.with_file_name(name)).collect(),
        None => vec![made.operator.clone()],
    }
}

/// The number of replicas that the arguments ask for.
fn replicas(arguments: &DevGenesis) -> Result<u16, Failure> {
    let DevGenesis { replicas, ref address, .. } = *arguments;
    let protocol = arguments.protocol();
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
                 --batch-size {batch_bytes} make no cluster of {} replicas: {why}",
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

/// Creates a cluster of the newest edition, with etcd's data model. Guarded Paxos allows no governance, so it
/// gets that data model without an edition. `settings` has the local settings of each replica.
pub fn make_recommended(
    dir: &Path,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    make_parent(dir)?;
    let service = Terms::default().first_service()?.expect("etcd's data model has a name");
    if options.protocol == Protocol::GuardedPaxos {
        return Ok(genesis::dev_with_replica_clients(dir, options, service, settings)?);
    }
    let rules = Safeguards::recommended().rules(None, Some(&service))?.expect("an edition has rules");
    let founding =
        Founding { service: Some(service), rules, origin: None, taken_names: Vec::new(), client_names: Vec::new() };
    Ok(genesis::dev_of_edition(dir, options, founding, settings)?)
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
