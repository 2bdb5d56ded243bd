//! A replica that peers ask for help.
#![allow(clippy::unwrap_used)]

use crate::pbft::{Config, Replica};
use alloc::sync::Arc;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Domain, Epoch, Faults, Membership, ReplicaId, Scope, Seq};
use synod_testkit::symbolic::Referee;

pub(super) const CLIENT: ClientId = ClientId::new([7; 32]);
pub(super) const PEER: ReplicaId = ReplicaId::new(1);
/// A checkpoint, and where the replica is.
pub(super) const SEQ: Seq = Seq::new(4);

/// The first of so many, which has executed four batches.
pub(super) fn replica(size: u16) -> (Replica, Referee, Domain) {
    let membership = Membership::new(size, Faults::Byzantine(1)).unwrap();
    let domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };
    let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
    let referee = Referee::new(1, membership, [CLIENT]);
    let signer = Arc::new(referee.signer(Author::Replica(ReplicaId::new(0))));
    let mut replica = Replica::new(Config::of(Scope { domain, membership, window: 8 }, parameters, signer));
    replica.execution.restart_after(SEQ);
    (replica, referee, domain)
}
