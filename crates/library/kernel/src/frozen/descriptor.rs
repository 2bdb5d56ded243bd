//! The descriptor and the parameters of release 0.2.0.

use super::Protocol;
use crate::codec::{Encode, Writer};
use crate::descriptor::{
    self as successor, ClientEntry, Cluster, DescriptorError, OperatorEntry, ReplicaEntry, ServiceName,
};
use crate::digest::Digest;
use crate::ed25519::SecretKey;
use crate::membership::Membership;
use crate::signature::Signature;
use alloc::vec::Vec;

/// What all replicas must agree on, so it is in the signed descriptor and never in a local file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Parameters {
    /// A checkpoint is taken every this many batches.
    pub checkpoint_interval: u64,
    /// Sequence numbers run at most this far ahead of the last stable checkpoint.
    pub window: u64,
    /// Batches the primary has under way at once.
    pub pipeline: u64,
    /// Bytes of one batch, at most.
    pub batch_bytes: u32,
    /// How long a backup waits for a request it knows of before it asks for another primary; doubles with every
    /// view change that brings nothing. Milliseconds.
    pub view_timeout_ms: u32,
    /// How often a replica tells the others how far it is, so that they can send what it lacks. Milliseconds.
    pub status_interval_ms: u32,
}

/// The content of a descriptor, without its signatures and the name of its service.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Descriptor {
    /// All keys were made by one person, for trying things out. Enables features that production must not have.
    pub dev: bool,
    /// The configuration's number; 0 is the first.
    pub epoch: u64,
    /// What the replicas run.
    pub protocol: Protocol,
    /// f: how many replicas may be faulty: Byzantine, or, if the protocol tolerates only crashes, stopped.
    pub faults: u16,
    /// What all replicas agree on.
    pub parameters: Parameters,
    /// Who signs.
    pub operators: Vec<OperatorEntry>,
    /// Who votes, by position.
    pub replicas: Vec<ReplicaEntry>,
    /// Who may ask.
    pub clients: Vec<ClientEntry>,
}

/// Converts a struct both ways, field by field. After `;` stand the successor's new fields and their values.
macro_rules! convert {
    ($name:ident { $($field:ident),* $(; $($new:ident: $value:expr),*)? }) => {
        impl From<$name> for successor::$name {
            fn from(old: $name) -> Self {
                Self { $($field: old.$field.into(),)* $($($new: $value),*)? }
            }
        }

        impl From<successor::$name> for $name {
            fn from(new: successor::$name) -> Self {
                Self { $($field: new.$field.into()),* }
            }
        }
    };
}

convert!(Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms });
convert!(Descriptor { dev, epoch, protocol, faults, parameters, operators, replicas, clients; governance: None });

impl Default for Parameters {
    fn default() -> Self {
        successor::Parameters::default().into()
    }
}

impl Parameters {
    /// The default for such a cluster: the larger it is, the narrower its window.
    pub fn suited_to(membership: &Membership) -> Self {
        successor::Parameters::suited_to(crate::Protocol::Pbft, membership).into()
    }

    /// Bytes of one frame between replicas of such a cluster, at most.
    pub fn frame_max(&self, membership: &Membership) -> usize {
        successor::Parameters::from(*self).frame_max(membership)
    }

    /// Whether a cluster of this size can work with these parameters.
    ///
    /// # Errors
    /// The first rule that they break.
    pub fn check(&self, membership: &Membership) -> Result<(), DescriptorError> {
        successor::Parameters::from(*self).check(membership)
    }
}

impl Descriptor {
    /// What operators sign, and the cluster's name, if the descriptor names no service.
    pub fn digest(&self) -> Digest {
        self.digest_with(None)
    }

    /// What operators sign, and the cluster's name, if the cluster runs this service.
    pub fn digest_with(&self, service: Option<&ServiceName>) -> Digest {
        successor::Descriptor::from(self.clone()).digest_with(service)
    }

    /// Signs as one operator.
    pub fn sign(&self, operator: &SecretKey) -> Signature {
        operator.sign(&self.digest())
    }

    /// Checks counts, keys, parameters, and the signature of every operator, in their order.
    pub fn verify(self, signatures: &[Option<Signature>]) -> Result<Cluster, DescriptorError> {
        self.verify_with(None, signatures)
    }

    /// The same for a cluster that runs this service, which the operators have signed with the rest.
    pub fn verify_with(
        self,
        service: Option<ServiceName>,
        signatures: &[Option<Signature>],
    ) -> Result<Cluster, DescriptorError> {
        successor::Descriptor::from(self).verify_with(service, signatures)
    }
}

impl Encode for Descriptor {
    fn encode(&self, writer: &mut Writer) {
        successor::Descriptor::from(self.clone()).encode(writer);
    }
}

impl Cluster {
    /// What the descriptor says.
    pub fn descriptor(&self) -> &Descriptor {
        &self.frozen
    }
}
