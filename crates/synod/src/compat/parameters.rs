//! Functions that take the parameters of release 0.2.0.

use std::sync::Arc;
use synod_kernel::frozen::Parameters;
use synod_kernel::{Membership, Scope, Signer};
use synod_net::transport::Limits;
use synod_node::MemoryMax;
use synod_protocols::byzantine_paxos::{self, Config};

/// The memory of a replica at worst, if its protocol takes so many bytes.
pub fn node(parameters: &Parameters, limits: &Limits, members: &Membership, clients: usize, bytes: u64) -> MemoryMax {
    synod_node::memory_max(&(*parameters).into(), limits, members, clients, bytes)
}

/// Bytes that PBFT takes at worst.
pub fn pbft(parameters: &Parameters, members: &Membership) -> u64 {
    synod_protocols::pbft::memory_max(&(*parameters).into(), members)
}

/// Bytes that Paxos takes at worst.
pub fn paxos(parameters: &Parameters, members: &Membership) -> u64 {
    synod_protocols::paxos::memory_max(&(*parameters).into(), members)
}

/// Bytes that guarded Paxos takes at worst.
pub fn guard(parameters: &Parameters, members: &Membership) -> u64 {
    synod_protocols::guard::memory_max(&(*parameters).into(), members)
}

/// The configuration of a replica of Byzantine Paxos.
pub fn config(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Config {
    byzantine_paxos::config(scope, parameters.into(), signer)
}
