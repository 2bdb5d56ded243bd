//! Makes the keys and folders of a development cluster for a service.

use crate::Error;
use crate::service::{self, Service};
use std::path::Path;
use synod_folders::ReplicaSettings;
use synod_folders::genesis::{self, DEV_OPERATORS, DevCluster, DevOptions, Founding};
use synod_kernel::Protocol;
use synod_kernel::descriptor::{Budget, Edition, Retention, Rules};

/// The port of replica 0, unless another one is chosen.
const FIRST_PORT: u16 = 7600;
/// A service of one's own has no quota. Its clients get the budgets of a store with the default quota.
const ASSUMED_QUOTA_BYTES: u64 = 2 << 30;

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
/// let made = synod::ClusterBuilder::edition_2027().first_port(7700).clients(&["shop"]).create::<Tally>(&dir)?;
/// assert_eq!(made.client, dir.join("shop"));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
#[derive(Clone, Debug)]
#[must_use = "nothing is made before `create`"]
pub struct ClusterBuilder {
    edition: Edition,
    replicas: u16,
    faults: Option<u16>,
    first_port: Option<u16>,
    clients: Vec<String>,
}

impl ClusterBuilder {
    /// Four replicas with the rules and the recommended terms of the edition 2027, and one client, called `client`.
    pub fn edition_2027() -> Self {
        Self { edition: Edition::E2027, replicas: 4, faults: None, first_port: None, clients: Vec::new() }
    }

    /// Another number of replicas. The cluster tolerates as many faulty ones as its size allows: two of seven.
    pub fn replicas(self, replicas: u16) -> Self {
        Self { replicas, ..self }
    }

    /// How many replicas may be faulty, in place of as many as the size allows. Two or three replicas tolerate none,
    /// and make a cluster only with `faults(0)`.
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

    /// Makes the cluster in a new folder, with `replica-0`, `replica-1` and so on in it.
    ///
    /// # Errors
    /// If the folder exists and is not empty, or the system refuses. If the ports go beyond 65535. If a client's name
    /// is given twice, is that of an operator, or is not that of a folder. If the replicas are too few for the
    /// [faults](Self::faults).
    pub fn create<S: Service>(self, dir: impl AsRef<Path>) -> Result<DevCluster, Error> {
        let options = on_ports_from(self.first_port.unwrap_or(FIRST_PORT), Protocol::SpeculativePbft, self.replicas)?;
        self.create_with::<S>(dir.as_ref(), &options)
    }

    /// The same on free ports, unless a port was chosen.
    #[cfg(feature = "testing")]
    pub(crate) fn create_for_test<S: Service>(self, dir: &Path) -> Result<DevCluster, Error> {
        if self.first_port.is_some() {
            return self.create::<S>(dir);
        }
        let options = on_free_ports(Protocol::SpeculativePbft, self.replicas)?;
        self.create_with::<S>(dir, &options)
    }

    fn create_with<S: Service>(self, dir: &Path, options: &DevOptions) -> Result<DevCluster, Error> {
        if self.faults.is_none() && options.faults == 0 && self.replicas > 1 {
            return Err(Error::NoFaultTolerated(self.replicas));
        }
        let options = &DevOptions { faults: self.faults.unwrap_or(options.faults), ..options.clone() };
        for name in &self.clients {
            check_name(name)?;
            // The operators' folders lie beside those of the clients.
            if DEV_OPERATORS.contains(&name.as_str()) {
                return Err(Error::OperatorsName(name.clone()));
            }
        }
        let seconds = Retention::RECOMMENDED_SECONDS;
        let retention = Retention { seconds, budget: Budget::recommended(seconds, ASSUMED_QUOTA_BYTES) };
        let founding = Founding {
            service: Some(service::name::<S>()),
            rules: Rules { is_joint: true, registry: None, retention: Some(retention), edition: Some(self.edition) },
            origin: None,
            taken_names: Vec::new(),
            client_names: self.clients,
        };
        Ok(genesis::dev_of_edition(dir, options, founding, |_| ReplicaSettings::default())?)
    }
}

/// Makes the keys and folders of a cluster without an edition: `replica-0`, `replica-1` and so on, and `client`. It
/// runs PBFT on the ports from 7600 on, and tolerates as many faulty replicas as its size allows.
///
/// [`ClusterBuilder`] makes the cluster that the manual recommends, also on other ports.
///
/// # Errors
/// If the folder exists and is not empty, or the system refuses.
pub fn create_cluster<S: Service>(dir: impl AsRef<Path>, replicas: u16) -> Result<DevCluster, Error> {
    create_cluster_with_clients::<S>(dir, replicas, &[])
}

/// The same with a client of each of these names, whose folder has that name. The first client is the administrator of
/// the cluster, which makes backups and registers further clients.
///
/// # Errors
/// As [`create_cluster`], and if a name is given twice or is not that of a folder.
pub fn create_cluster_with_clients<S: Service>(
    dir: impl AsRef<Path>,
    replicas: u16,
    clients: &[&str],
) -> Result<DevCluster, Error> {
    for name in clients {
        check_name(name)?;
    }
    let options = on_ports_from(FIRST_PORT, Protocol::Pbft, replicas)?;
    create_without_edition::<S>(dir.as_ref(), &options, clients)
}

pub(crate) fn create_without_edition<S: Service>(
    dir: &Path,
    options: &DevOptions,
    clients: &[&str],
) -> Result<DevCluster, Error> {
    let settings = |_| ReplicaSettings::default();
    Ok(genesis::dev_governed(dir, options, service::name::<S>(), clients, settings)?)
}

fn on_ports_from(first_port: u16, protocol: Protocol, replicas: u16) -> Result<DevOptions, Error> {
    let first_admin_port = first_port.saturating_add(replicas);
    Ok(DevOptions::local_with(protocol, replicas, protocol.most_faults(replicas), first_port, first_admin_port)?)
}

/// # Panics
/// If no free ports in a row are found.
#[cfg(feature = "testing")]
pub(crate) fn on_free_ports(protocol: Protocol, replicas: u16) -> Result<DevOptions, Error> {
    let options = DevOptions::on_free_ports(protocol, replicas, protocol.most_faults(replicas))?;
    Ok(options.expect("no free ports in a row were found"))
}

/// Refuses a name that cannot be that of a client's folder.
fn check_name(name: &str) -> Result<(), Error> {
    let is_plain = !name.is_empty() && name.chars().all(|letter| letter.is_alphanumeric() || "-_".contains(letter));
    let is_reserved = name == "operator" || name.starts_with("replica-");
    if !is_plain || is_reserved {
        return Err(Error::ClientName(name.to_owned()));
    }
    Ok(())
}
