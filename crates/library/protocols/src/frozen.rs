//! The constructors that release 0.2.0 exported, which take [its parameters](synod_kernel::frozen).

use crate::{paxos, pbft};
use alloc::sync::Arc;
use synod_kernel::frozen::Parameters;
use synod_kernel::{Scope, Signer};

impl pbft::Config {
    /// The configuration of the replica whose voting key `signer` has.
    pub fn new(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Self {
        Self::of(scope, parameters.into(), signer)
    }
}

impl paxos::Config {
    /// The configuration of the replica whose voting key `signer` has.
    pub fn new(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Self {
        Self::of(scope, parameters.into(), signer)
    }
}
