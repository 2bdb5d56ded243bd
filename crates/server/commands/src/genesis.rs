//! `synod genesis`: makes a cluster's keys, descriptor and folders.

pub(crate) mod addresses;
mod arguments;
pub(crate) mod ceremony;
mod report;
pub(crate) mod signer;

use crate::ceremony::inheritance;
use crate::ceremony::safeguards::Safeguards;
use crate::ceremony::terms::Terms;
use crate::ceremony::text::misuse;
use crate::ceremony::tolerance::too_few_replicas;
use crate::failure::{Cause, Failure};
use crate::output;
use crate::snapshot::first::First;
use crate::snapshot::summary::counted;
use addresses::{GivenAddress, Site};
pub(crate) use arguments::protocols;
pub use arguments::{DevGenesis, GenesisCommand};
pub use ceremony::{DraftGenesis, SignGenesis};
use report::GenesisReport;
pub use report::shortcomings;
use std::path::{Path, PathBuf};
use synod_folders::ReplicaSettings;
use synod_folders::genesis::{self, DEV_OPERATORS, DevCluster, DevOptions, Founding, GenesisError, Ungoverned};
use synod_kernel::descriptor::{DescriptorError, Draft, Edition, Parameters, ServiceName};
use synod_kernel::{Membership, Protocol};
use synod_stores::name::Store;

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
    let DevGenesis { clients, ref dir, ref address, base_port, json, .. } = *arguments;
    let sites = addresses::derive_sites(address, base_port)?;
    let first = arguments.from.as_deref().map(First::read).transpose()?;
    let (terms, service) = first_terms(&arguments.terms(), first.as_ref())?;
    let protocol = terms.protocol.unwrap_or(terms.safeguards.protocol(None));
    let replicas = replicas(arguments, protocol)?;
    let faults = faults(protocol, replicas, terms.faults)?;
    let members = protocol.membership(replicas, faults).map_err(DescriptorError::Membership);
    let members = members.map_err(GenesisError::Options)?;
    let endpoints = if sites.is_empty() {
        options(protocol, replicas, faults, base_port)?.endpoints
    } else {
        sites.iter().map(Site::endpoints).collect()
    };
    let parameters = parameters(&terms, protocol, &members)?;
    let options = DevOptions { protocol, faults, endpoints, parameters, clients };
    let settings = |position| sites.get(usize::from(position)).map(Site::settings).unwrap_or_default();
    let made = make_with(dir, &options, &terms.safeguards, service, first.as_ref(), settings)?;
    if json {
        return output::print_json(&GenesisReport::new(&made));
    }
    let draft = Draft { descriptor: made.cluster.contents().clone(), service: made.cluster.service().cloned() };
    let old = first.as_ref().and_then(First::old_cluster);
    let differences = old.map(|old| inheritance::describe(old, &draft)).unwrap_or_default();
    output::print(&report::tell(&made, &differences, &sites))
}

/// The terms and the service of a new cluster, from the options and from its first state if it has one.
fn first_terms(given: &Terms, first: Option<&First>) -> Result<(Terms, Option<ServiceName>), Failure> {
    let Some(first) = first else { return Ok((given.clone(), given.first_service()?)) };
    first.check_edition(given.safeguards.edition.or(Some(Edition::NEWEST)))?;
    let service = first.service(given.quota)?;
    let terms = match first.old_cluster() {
        Some(old) => given.inheriting(old, service.as_ref()),
        None => given.clone(),
    };
    Ok((terms, service))
}

/// Creates a development cluster with the recommended terms in `dir`, and the parent folders of `dir` if they are
/// missing. `settings` has the local settings of each replica.
pub fn make(
    dir: &Path,
    options: &DevOptions,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    let service = Terms::default().first_service()?;
    make_with(dir, options, &Safeguards::default(), service, None, settings)
}

/// Creates a development cluster of one replica on free ports of this machine, which starts from a first state.
pub(crate) fn make_single(dir: &Path, first: &First) -> Result<DevCluster, Failure> {
    let (terms, service) = first_terms(&Terms::default(), Some(first))?;
    let protocol = terms.protocol.unwrap_or(terms.safeguards.protocol(None));
    let options = DevOptions::on_free_ports(protocol, 1, 0)?;
    let options = options.ok_or_else(|| Failure::new(Cause::Disk, "this machine has no free ports for a replica"))?;
    let options = DevOptions { parameters: terms.parameters(options.parameters), ..options };
    make_with(dir, &options, &terms.safeguards, service, Some(first), |_| ReplicaSettings::default())
}

fn make_with(
    dir: &Path,
    options: &DevOptions,
    safeguards: &Safeguards,
    service: Option<ServiceName>,
    first: Option<&First>,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    if options.protocol == Protocol::GuardedPaxos {
        if first.is_some() {
            return Err(misuse("guarded Paxos cannot start from a state; choose another --protocol"));
        }
        if *safeguards != Safeguards::default() {
            return Err(misuse("guarded Paxos has no edition, governance or retention; choose another --protocol"));
        }
        return make_fixed(dir, options, service.expect("a new cluster names its service"), settings);
    }
    let rules = safeguards.rules(None, service.as_ref())?.expect("an edition has rules");
    let taken_names = first.map(First::client_names).unwrap_or_default();
    let founding = Founding { service, rules, origin: first.map(First::origin), taken_names, client_names: Vec::new() };
    make_parent(dir)?;
    let make = || genesis::dev_of_edition(dir, options, founding, settings);
    match first {
        Some(first) => install(first, dir, make),
        None => Ok(make()?),
    }
}

/// Makes a cluster of guarded Paxos, whose descriptor can have no governance, and therefore no edition.
fn make_fixed(
    dir: &Path,
    options: &DevOptions,
    service: ServiceName,
    settings: impl Fn(u16) -> ReplicaSettings,
) -> Result<DevCluster, Failure> {
    make_parent(dir)?;
    // Without governance, the client of a replica could call every operation of somebody's own service.
    let has_replica_clients = !is_own(&service);
    let settings = (0..).take(options.endpoints.len()).map(settings).collect();
    let terms = Ungoverned { service: Some(service), has_replica_clients, client_names: Vec::new(), settings };
    Ok(terms.create(dir, options)?)
}

/// Makes a cluster in `dir`, and gives each of its replicas the first state.
fn install(
    first: &First,
    dir: &Path,
    make: impl FnOnce() -> Result<DevCluster, GenesisError>,
) -> Result<DevCluster, Failure> {
    let is_new = !dir.exists();
    let made = make()?;
    for replica in &made.replicas {
        let Err(failure) = first.install(replica) else { continue };
        // Without its state the cluster would look whole, and never start.
        let operators = operator_folders(&made);
        for folder in made.replicas.iter().chain(&made.clients).chain(&operators) {
            let _ = std::fs::remove_dir_all(folder);
        }
        if is_new {
            let _ = std::fs::remove_dir_all(dir);
        }
        return Err(failure);
    }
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
fn replicas(arguments: &DevGenesis, protocol: Protocol) -> Result<u16, Failure> {
    let DevGenesis { replicas, ref address, .. } = *arguments;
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
fn parameters(terms: &Terms, protocol: Protocol, members: &Membership) -> Result<Parameters, Failure> {
    let parameters = terms.parameters(Parameters::suited_to(protocol, members));
    let Parameters { checkpoint_interval, window, pipeline, batch_bytes, .. } = parameters;
    match parameters.check(members) {
        Ok(()) => Ok(parameters),
        Err(why) => {
            let sentence = format!(
                "--checkpoint-interval {checkpoint_interval}, --window {window}, --pipeline {pipeline} and \
                 --batch-size {batch_bytes} make no cluster of {}: {why}",
                counted(members.size().into(), "replica", "replicas")
            );
            Err(Failure::new(Cause::Usage, sentence))
        }
    }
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

/// How many faults a development cluster tolerates: the given number, or as many as possible.
pub fn faults(protocol: Protocol, replicas: u16, given: Option<u16>) -> Result<u16, Failure> {
    let most = protocol.most_faults(replicas);
    // Whoever asks for a single replica knows that it must not fail.
    if given.is_none() && most == 0 && replicas > 1 {
        let why = too_few_replicas(protocol, replicas.into());
        return Err(misuse(format_args!("{why}. If you want such a cluster, add --faults 0")));
    }
    let faults = given.unwrap_or(most);
    let needed = protocol.fewest_replicas(faults);
    if u32::from(replicas) >= needed {
        return Ok(faults);
    }
    let times = if protocol.survives_lies() { 3 } else { 2 };
    let given = counted(replicas.into(), "replica", "replicas");
    let faulty = counted(faults.into(), "faulty one", "faulty ones");
    let sentence = format!(
        "{given} cannot tolerate {faulty}: that takes at least {needed} ({times} times \
         {faults}, plus 1); ask for --replicas {needed}, or for --faults {most}{}",
        if most == 0 { "" } else { " or fewer" }
    );
    Err(Failure::new(Cause::Usage, sentence))
}

/// Options for replicas on the ports from `base_port` on, with their admin pages on the ports after those.
pub fn options(protocol: Protocol, replicas: u16, faults: u16, base_port: u16) -> Result<DevOptions, Failure> {
    let last = u32::from(base_port) + 2 * u32::from(replicas) - 1;
    if last > u32::from(u16::MAX) {
        let sentence = format!(
            "{replicas} replicas need {} ports, from {base_port} to {last}, and 65535 is the last there is; choose a \
             lower --base-port",
            2 * u32::from(replicas)
        );
        return Err(Failure::new(Cause::Usage, sentence));
    }
    Ok(DevOptions::local_with(protocol, replicas, faults, base_port, base_port + replicas)?)
}
