//! What `synod genesis dev` says of the cluster that it has made.

use super::addresses::Site;
use super::{is_etcd, is_own, operator_folders};
use crate::output;
use crate::snapshot::summary::counted;
use serde::Serialize;
use std::path::PathBuf;
use synod_folders::genesis::DevCluster;
use synod_kernel::Protocol;
use synod_kernel::descriptor::{Edition, ServiceName};
use synod_stores::name::StoreName;

/// The JSON report.
#[derive(Serialize)]
pub(super) struct GenesisReport {
    cluster: String,
    dev: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    service: Option<String>,
    replicas: Vec<ReplicaReport>,
    faults: u16,
    client: PathBuf,
    /// The folders of all clients, `client` first.
    clients: Vec<PathBuf>,
    /// The folder with the key of the first operator.
    operator: PathBuf,
    /// The folder that each operator gives as `--dir`.
    operators: Vec<PathBuf>,
    edition: Option<u16>,
    /// What the cluster lacks because of its protocol.
    #[serde(skip_serializing_if = "Option::is_none")]
    lacks: Option<&'static str>,
}

#[derive(Serialize)]
struct ReplicaReport {
    dir: PathBuf,
    address: String,
    admin: String,
}

impl GenesisReport {
    pub(super) fn new(made: &DevCluster) -> Self {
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
            operators: operator_folders(made),
            edition: descriptor.edition().map(Edition::year),
            lacks: shortcomings(descriptor.protocol),
        }
    }
}

/// Says what a cluster lacks whose protocol can have no edition. None for every other protocol.
pub fn shortcomings(protocol: Protocol) -> Option<&'static str> {
    let sentence = "Guarded Paxos can have no edition. So this cluster has no joint governance, no history, no undo \
                    and no budgets, and it can never be changed. Each client alone can delete everything.";
    (protocol == Protocol::GuardedPaxos).then_some(sentence)
}

/// The report for people, with the next steps. `differences` compares the terms with those of a restored cluster.
pub(super) fn tell(made: &DevCluster, differences: &str, sites: &[Site]) -> String {
    let GenesisReport { cluster, replicas, faults, clients, operators, .. } = GenesisReport::new(made);
    let size = counted(replicas.len() as u64, "replica", "replicas");
    let faulty = counted(faults.into(), "faulty replica", "faulty replicas");
    let mut text = format!("made a development cluster of {size} that tolerates {faulty}\n");
    text += &format!("  cluster    {cluster}\n");
    for (position, ReplicaReport { dir, address, admin }) in replicas.iter().enumerate() {
        let place = format!("{}  at {address}, admin {admin}", dir.display());
        text += &output::hanging(&format!("  replica {position:<2} "), &place, output::columns());
    }
    text.extend(clients.iter().map(|client| format!("  client     {}\n", client.display())));
    text.extend(operators.iter().map(|operator| format!("  operator   {}\n", operator.display())));
    text += differences;
    if let Some(sentence) = shortcomings(made.cluster.contents().protocol) {
        text += &output::fitted(&format!("\n{sentence}\n"), output::columns());
    }
    text += "\nAll keys were made on this machine, so use the cluster only for trials.\n";
    if let Some(service) = made.cluster.service().filter(|service| is_own(service)) {
        return text + &output::fitted(&steps_of_service(service), output::columns());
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
    let program = output::program();
    let client = output::typed(&made.client);
    let is_etcd = made.cluster.service().is_some_and(is_etcd);
    if is_etcd { format!("  {program} gateway --dir {client}    # and use etcdctl\n") } else { String::new() }
}

/// The next steps where each replica has a machine of its own.
fn steps_elsewhere(made: &DevCluster, sites: &[Site]) -> String {
    let mut copies = String::new();
    let mut starts = String::new();
    for (position, (dir, site)) in made.replicas.iter().zip(sites).enumerate() {
        let host = site.host();
        let port = site.port();
        copies += &format!("  scp -pr {} {}\n", output::typed(dir), output::typed(format!("{host}:")));
        starts += &format!("  synod start --dir replica-{position}    # on {host}, where port {port} has to be open\n");
    }
    let program = output::program();
    let client = output::typed(&made.client);
    format!(
        "Copy the folder of each replica to its machine, for instance with\n{copies}and start it there, and nowhere \
         else:\ntwo processes with the same keys would contradict each other.\n{starts}Then, from any machine that \
         reaches theirs and has the client's folder:\n  {program} kv --dir {client} put hello world\n{}",
        step_of_gateway(made)
    )
}
