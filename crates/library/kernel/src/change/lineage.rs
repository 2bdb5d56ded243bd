//! What a file has to carry so that a stranger can find the keys that signed it, with the first descriptor alone.

use super::{Chain, ChangeError, Link};
use crate::{Digest, Epoch, wire};
use alloc::vec::Vec;
use core::fmt;

/// Links in a file, at most.
pub const MAX_LINKS: usize = 10_000;

/// The name of a cluster and the links from its first epoch on, not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Lineage {
    /// The digest of the first descriptor.
    pub cluster: Digest,
    /// The links, from the one that ends the first epoch on.
    pub links: Vec<Link>,
}

/// Why a [`Lineage`] is not that of a cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LineageError {
    /// It names another cluster.
    OtherCluster {
        /// The name in the file.
        found: Digest,
        /// The name of the cluster that is trusted.
        trusted: Digest,
    },
    /// The link that begins this epoch proves nothing.
    Unproved(Epoch, ChangeError),
    /// The trusted chain has another beginning of this epoch.
    Forked(Epoch),
}

wire!(struct Lineage { cluster, links: list("links", MAX_LINKS) });

impl Lineage {
    /// The lineage of an epoch in a chain.
    pub fn of(chain: &Chain, epoch: Epoch) -> Self {
        let ended = chain.links().iter().zip(chain.clusters()).take_while(|(_, cluster)| cluster.epoch() < epoch);
        let links = ended.map(|(link, _)| Link::clone(link)).collect();
        Self { cluster: chain.current().scope().domain.cluster, links }
    }

    /// The chain that ends with the epoch of this lineage. `trusted` needs only the first descriptor; further ones are
    /// compared with the links.
    ///
    /// # Errors
    /// [`LineageError`].
    pub fn verify(&self, trusted: &Chain) -> Result<Chain, LineageError> {
        let mut chain = Chain::new((*trusted.clusters()[0]).clone());
        if self.cluster != chain.current().digest() {
            return Err(LineageError::OtherCluster { found: self.cluster, trusted: chain.current().digest() });
        }
        for link in &self.links {
            let known = trusted.link_after(chain.epoch());
            let epoch = chain.epoch().next();
            chain.extend(link.clone()).map_err(|error| LineageError::Unproved(epoch, error))?;
            // Two valid links may have different signers, so only the statement that they prove is compared.
            if known.is_some_and(|known| known.closing() != link.closing()) {
                return Err(LineageError::Forked(epoch));
            }
        }
        Ok(chain)
    }
}

impl fmt::Display for LineageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::OtherCluster { found, trusted } => {
                write!(f, "it is of cluster {found}, and the descriptor is that of cluster {trusted}")
            }
            Self::Unproved(epoch, _) => write!(f, "its descriptor of epoch {epoch} is damaged or forged"),
            Self::Forked(epoch) => write!(
                f,
                "it has another epoch {epoch} than the descriptor, which takes the keys of more than f replicas; keep \
                 both files, and tell the operators"
            ),
        }
    }
}

impl core::error::Error for LineageError {
    fn source(&self) -> Option<&(dyn core::error::Error + 'static)> {
        match self {
            Self::Unproved(_, error) => Some(error),
            Self::OtherCluster { .. } | Self::Forked(_) => None,
        }
    }
}
