//! The identity of the owner of a file. Every file contains its cluster, replica and incarnation, so that folders
//! cannot be swapped between replicas, and files of an earlier incarnation are not mistaken for current ones.

use std::fmt;

/// The owner of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Identity {
    /// The digest of the cluster's descriptor.
    pub cluster: [u8; 32],
    /// The replica within the cluster.
    pub replica: u16,
    /// Grows each time that the replica starts over with an empty folder.
    pub incarnation: u64,
}

impl Identity {
    pub(crate) const ENCODED_BYTES: usize = 42;

    pub(crate) fn encode(&self) -> [u8; Identity::ENCODED_BYTES] {
        let mut bytes = [0; Identity::ENCODED_BYTES];
        bytes[..32].copy_from_slice(&self.cluster);
        bytes[32..34].copy_from_slice(&self.replica.to_le_bytes());
        bytes[34..].copy_from_slice(&self.incarnation.to_le_bytes());
        bytes
    }

    pub(crate) fn decode(bytes: &[u8; Identity::ENCODED_BYTES]) -> Identity {
        Identity {
            cluster: crate::tag::array(bytes, 0),
            replica: u16::from_le_bytes(crate::tag::array(bytes, 32)),
            incarnation: u64::from_le_bytes(crate::tag::array(bytes, 34)),
        }
    }
}

impl fmt::Display for Identity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let cluster = hex::encode(&self.cluster[..8]);
        write!(f, "cluster {cluster}… replica {} incarnation {}", self.replica, self.incarnation)
    }
}
