//! Makes the keys and folders of a development cluster for a service.

use crate::cluster::{Cluster, GenesisError};
use crate::service::{self, Service};
use crate::{Error, FirstState, Protocol};
use std::path::{Path, PathBuf};
use synod_folders::genesis::{self, DEV_OPERATORS, DevOptions, Founding, Ungoverned};
use synod_folders::{FIRST_STATE_FILE, ReplicaSettings};
use synod_kernel::descriptor::{Budget, Edition, Retention, Rules, ServiceName};

/// The port of replica 0, unless another one is chosen.
const FIRST_PORT: u16 = 7600;
/// No descriptor has the quota of a service of one's own. Its clients get the budgets for the default quota.
const ASSUMED_QUOTA_BYTES: u64 = crate::quota::DEFAULT_BYTES;

/// Makes the keys and folders of a cluster of an edition, to try a service out on this machine.
///
/// The cluster is the one that `synod genesis dev --service NAME` makes. It runs `speculative-pbft`,
/// and keeps a record of every call that writes for seven days. Its four operators `alice`, `bob`, `carol` and `dave`
/// vote as in production, and each has a folder of that name.
///
/// ```
/// # use synod::{Context, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, _: &mut Space<'_>, _: &Context, number: u64) -> u64 { number }
/// # }
/// # let folder = tempfile::tempdir()?;
/// # let dir = folder.path().join("try");
/// let made = synod::ClusterBuilder::edition_2028().first_port(7700).clients(&["shop"]).create::<Tally>(&dir)?;
/// assert_eq!(made.client, dir.join("shop"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use = "nothing is made before `create`"]
pub struct ClusterBuilder {
    edition: Edition,
    protocol: Protocol,
    replicas: Option<u16>,
    faults: Option<u16>,
    first_port: Option<u16>,
    clients: Vec<String>,
    first_state: Option<FirstState>,
}

/// The folders of a cluster that a [`ClusterBuilder`] has made.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct DevCluster {
    /// What its descriptor says.
    pub cluster: Cluster,
    /// The folder of each replica.
    pub replicas: Vec<PathBuf>,
    /// The folder of the first client.
    pub client: PathBuf,
    /// The folder of each client, the first included.
    pub clients: Vec<PathBuf>,
}

impl ClusterBuilder {
    /// Four replicas with the rules and the recommended terms of the edition 2028, and one client, called `client`.
    pub fn edition_2028() -> Self {
        Self {
            edition: Edition::E2028,
            protocol: Protocol::default(),
            replicas: None,
            faults: None,
            first_port: None,
            clients: Vec::new(),
            first_state: None,
        }
    }

    /// The same with the rules of the edition 2027, for the tests of a cluster that still has them.
    pub fn edition_2027() -> Self {
        Self { edition: Edition::E2027, ..Self::edition_2028() }
    }

    /// Another protocol than `speculative-pbft`. With [`Protocol::Paxos`] or [`Protocol::GuardedPaxos`], the cluster
    /// has three replicas unless you choose a number. One of them may crash, and none may lie.
    pub fn protocol(self, protocol: Protocol) -> Self {
        Self { protocol, ..self }
    }

    /// Another number of replicas. The cluster tolerates as many faulty ones as its size allows: two of seven.
    pub fn replicas(self, replicas: u16) -> Self {
        Self { replicas: Some(replicas), ..self }
    }

    /// How many replicas may be faulty, in place of as many as the size allows. Two or three replicas tolerate no
    /// lie, and make a cluster of a Byzantine protocol only with `faults(0)`.
    pub fn faults(self, faults: u16) -> Self {
        Self { faults: Some(faults), ..self }
    }

    /// The port of replica 0, in place of 7600. The other replicas get the next ports, and their admin pages those
    /// after them.
    pub fn first_port(self, port: u16) -> Self {
        Self { first_port: Some(port), ..self }
    }

    /// A client of each of these names, in place of `client`. Its folder has its name. Only the first client may
    /// save snapshots and read the audit log, which have the calls of all clients.
    pub fn clients(self, names: &[&str]) -> Self {
        Self { clients: names.iter().map(|name| (*name).to_owned()).collect(), ..self }
    }

    /// The cluster begins with this state, in place of the empty one.
    pub fn starting_with(self, first: &FirstState) -> Self {
        Self { first_state: Some(first.clone()), ..self }
    }

    /// Makes the cluster in a new folder, with `replica-0`, `replica-1` and so on in it.
    ///
    /// # Errors
    /// If the folder exists and is not empty, or the system refuses. If the ports go beyond 65535. If a client's name
    /// is given twice, is that of an operator, or is not that of a folder. If the replicas are too few for the
    /// [faults](Self::faults).
    pub fn create<S: Service>(self, dir: impl AsRef<Path>) -> Result<DevCluster, Error> {
        self.create_for(service::name::<S>().as_str(), dir)
    }

    /// The same for a [state machine](crate::machine), whose cluster names this service.
    ///
    /// # Errors
    /// As [`ClusterBuilder::create`], and if no [service](Service::NAME) can have this name.
    pub fn create_for(self, service: &str, dir: impl AsRef<Path>) -> Result<DevCluster, Error> {
        let service = ServiceName::new(service).map_err(|_| Error::ServiceName(service.to_owned()))?;
        let first_port = self.first_port.unwrap_or(FIRST_PORT);
        let made = self.make(service, dir.as_ref(), first_port)?;
        Ok(DevCluster {
            cluster: Cluster::of(&made.cluster),
            replicas: made.replicas,
            client: made.client,
            clients: made.clients,
        })
    }

    /// Makes the cluster on free ports, unless a port was chosen.
    #[cfg(feature = "testing")]
    pub(crate) fn create_for_test<S: Service>(self, dir: &Path) -> Result<genesis::DevCluster, Error> {
        let free =
            || synod_folders::ports::free(self.size().saturating_mul(2)).expect("no free ports in a row were found");
        let first_port = self.first_port.unwrap_or_else(free);
        self.make(service::name::<S>(), dir, first_port)
    }

    fn size(&self) -> u16 {
        self.replicas.unwrap_or(self.protocol.in_kernel().usual_replicas())
    }

    fn make(self, service: ServiceName, dir: &Path, first_port: u16) -> Result<genesis::DevCluster, Error> {
        let protocol = self.protocol.in_kernel();
        let replicas = self.size();
        let faults = self.faults.unwrap_or(protocol.most_faults(replicas));
        if self.faults.is_none() && faults == 0 && replicas > 1 {
            return Err(Error::NoFaultTolerated(replicas));
        }
        for name in &self.clients {
            check_name(name)?;
        }
        if let Some(first) = &self.first_state {
            first.expect_service(&service)?;
            if self.edition < Edition::E2028 || self.protocol == Protocol::GuardedPaxos {
                return Err(Error::NoFirstState);
            }
        }
        let first_admin_port = first_port.saturating_add(replicas);
        let options =
            DevOptions::local_with(protocol, replicas, faults, first_port, first_admin_port).map_err(GenesisError)?;
        if self.protocol == Protocol::GuardedPaxos {
            let terms = Ungoverned { service: Some(service), client_names: self.clients, ..Ungoverned::default() };
            return Ok(terms.create(dir, &options).map_err(GenesisError)?);
        }
        let seconds = Retention::RECOMMENDED_SECONDS;
        let retention = Retention { seconds, budget: Budget::recommended(seconds, ASSUMED_QUOTA_BYTES) };
        let founding = Founding {
            service: Some(service),
            rules: Rules { is_joint: true, registry: None, retention: Some(retention), edition: Some(self.edition) },
            origin: self.first_state.as_ref().map(FirstState::origin),
            taken_names: Vec::new(),
            client_names: self.clients,
        };
        let made =
            genesis::dev_of_edition(dir, &options, founding, |_| ReplicaSettings::default()).map_err(GenesisError)?;
        if let Some(first) = &self.first_state {
            for replica in &made.replicas {
                first.save(replica.join(FIRST_STATE_FILE))?;
            }
        }
        Ok(made)
    }
}

/// Refuses a name that cannot be that of a client's folder.
fn check_name(name: &str) -> Result<(), Error> {
    let is_plain = !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter));
    let is_reserved = name == "operator" || name.starts_with("replica-");
    if !is_plain || is_reserved {
        return Err(Error::ClientName(name.to_owned()));
    }
    // The operators' folders lie beside those of the clients.
    if DEV_OPERATORS.contains(&name) {
        return Err(Error::OperatorsName(name.to_owned()));
    }
    Ok(())
}
