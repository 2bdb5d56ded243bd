//! The services that a campaign can run with, by their names.

use crate::etcd::Etcd;
use crate::names::UnknownName;

pub use synod_clusters::NamedService;

/// etcd's data model, with watches, leases and the replicas' clocks.
pub const ETCD: NamedService = NamedService { name: "etcd", make: Etcd::service };

/// All of them.
pub const ALL: [NamedService; 2] = [NamedService::DEFAULT, ETCD];

/// The service with this name.
///
/// # Errors
/// If there is no such service.
pub fn parse(name: &str) -> Result<NamedService, UnknownName> {
    ALL.into_iter().find(|service| service.name == name).ok_or_else(|| UnknownName {
        kind: "service",
        name: name.to_owned(),
        known: ALL.map(|service| service.name).to_vec(),
    })
}
