//! The descriptors of a cluster from the first one on, each proved by the replicas of the one before.

use super::{ChangeError, Link};
use crate::Epoch;
use crate::descriptor::{Cluster, Descriptor, Origin};
use alloc::sync::Arc;
use alloc::vec::Vec;

/// A verified chain of descriptors. It only grows. A clone shares the descriptors.
#[derive(Clone, Debug)]
pub struct Chain {
    /// The cluster in each epoch, by the number of the epoch.
    clusters: Vec<Arc<Cluster>>,
    /// The link that ends each epoch but the last.
    links: Vec<Arc<Link>>,
}

impl Chain {
    /// The chain of a cluster that has not changed, as far as its holder knows.
    ///
    /// # Panics
    /// If `first` is a successor.
    pub fn new(first: Cluster) -> Self {
        assert!(first.epoch() == Epoch::default(), "a chain begins with the first descriptor");
        Self { clusters: Vec::from([Arc::new(first)]), links: Vec::new() }
    }

    /// Adds the next epoch.
    ///
    /// # Errors
    /// If the link does not prove that the current epoch has ended. The chain stays as it is then.
    pub fn extend(&mut self, link: Link) -> Result<(), ChangeError> {
        let next = link.verify(self.current())?;
        self.clusters.push(Arc::new(next));
        self.links.push(Arc::new(link));
        Ok(())
    }

    /// The cluster in the newest epoch that is known.
    pub fn current(&self) -> &Arc<Cluster> {
        self.clusters.last().expect("a chain has its first descriptor")
    }

    /// The number of that epoch.
    pub fn epoch(&self) -> Epoch {
        self.current().epoch()
    }

    /// The cluster in each epoch, from the first on.
    pub fn clusters(&self) -> &[Arc<Cluster>] {
        &self.clusters
    }

    /// The links, from the one that ends the first epoch on.
    pub fn links(&self) -> &[Arc<Link>] {
        &self.links
    }

    /// The state from which the current epoch starts, unless that is the empty one.
    pub fn origin(&self) -> Option<Origin> {
        match self.links.last() {
            Some(link) => Some(Origin { seq: link.seq, state: link.state }),
            // The first descriptor names a state if the cluster was restored or imported.
            None => self.current().contents().origin(),
        }
    }

    /// Whether a successor has a key that has left the cluster in an earlier epoch, and that nobody guards any more.
    pub fn has_retired_a_key_of(&self, successor: &Descriptor) -> bool {
        let current = self.current().contents().keys();
        let keys = successor.keys();
        let mut earlier = self.clusters.iter().flat_map(|cluster| cluster.contents().keys().into_keys());
        earlier.any(|key| keys.contains_key(&key) && !current.contains_key(&key))
    }

    /// The link that ends an epoch, if it is known.
    pub fn link_after(&self, epoch: Epoch) -> Option<&Arc<Link>> {
        self.links.get(usize::try_from(epoch.get()).ok()?)
    }
}
