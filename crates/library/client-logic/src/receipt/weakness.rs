//! Why a proof with valid signatures may still be made up. Every verifier decides that with this module.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::fmt;
use synod_kernel::change::Chain;
use synod_kernel::descriptor::Cluster;

/// A way in which somebody could make up a proof although at most f of today's replicas are faulty. A proof that has a
/// weakness does not verify, unless its reader allows that weakness.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Weakness {
    /// The cluster runs Paxos or tolerates no fault, so the signature of one replica suffices.
    SingleReplica,
    /// One person has made all keys of the cluster.
    Development,
    /// The trusted descriptors know a later epoch than the one that has signed, whose keys nobody guards any more.
    EndedEpoch,
}

impl Weakness {
    /// All weaknesses, for whoever trusts the cluster anyway.
    pub const ALL: [Self; 3] = [Self::SingleReplica, Self::Development, Self::EndedEpoch];

    /// The word for it in options and reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::SingleReplica => "single-replica",
            Self::Development => "development",
            Self::EndedEpoch => "ended-epoch",
        }
    }

    /// The weaknesses of everything that rests on this epoch, whether it has ended or not.
    pub fn of_epoch(cluster: &Cluster) -> Vec<Self> {
        let mut weaknesses = Vec::new();
        if cluster.scope().membership.weak() < 2 {
            weaknesses.push(Self::SingleReplica);
        }
        if cluster.contents().dev {
            weaknesses.push(Self::Development);
        }
        weaknesses
    }

    /// The weaknesses of what the newest epoch of `chain` has signed, for a reader who trusts `trusted`.
    pub fn of_signatures(chain: &Chain, trusted: &Chain) -> BTreeSet<Self> {
        // Whoever can make up the answers of an epoch may be able to make up the link that ends it, too. So every epoch
        // counts that leads from what the reader knows to the signatures.
        let first = trusted.epoch().min(chain.epoch());
        let leading = chain.clusters().iter().filter(|cluster| cluster.epoch() >= first);
        let mut weaknesses: BTreeSet<Self> = leading.flat_map(|epoch| Self::of_epoch(epoch)).collect();
        if chain.epoch() < trusted.epoch() {
            weaknesses.insert(Self::EndedEpoch);
        }
        weaknesses
    }
}

impl fmt::Display for Weakness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SingleReplica => "it rests on a cluster that tolerates no lies, so one replica could have made it up",
            Self::Development => "it rests on a development cluster, so whoever made the keys could have made it up",
            Self::EndedEpoch => "its epoch has ended, so whoever has got the old keys since could have made it up",
        })
    }
}
