//! Why a descriptor cannot follow another one. Each message says what to do.

use super::MAX_SUCCESSOR_BYTES;
use crate::descriptor::DescriptorError;
use core::fmt;

/// Why a descriptor cannot follow another one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChangeError {
    /// It names no predecessor.
    NoSuccessor,
    /// The cluster runs guarded Paxos.
    Fixed,
    /// It names another cluster.
    OtherCluster,
    /// It is not for the next epoch.
    WrongEpoch {
        /// The epoch of the cluster.
        current: u64,
        /// The epoch of the successor.
        proposed: u64,
    },
    /// It names another predecessor.
    WrongPredecessor,
    /// Too few operators have approved it.
    TooFewApprovals {
        /// How many have.
        present: usize,
        /// How many have to.
        needed: usize,
    },
    /// The approval of the operator at this position is not that operator's, or is for another change.
    BadApproval(u16),
    /// It is no valid descriptor.
    Descriptor(DescriptorError),
    /// This key has another use in the predecessor.
    KeyReused([u8; 32]),
    /// Nobody has proved to hold this new key.
    NoPossession([u8; 32]),
    /// It is marked as a development cluster although it is none, or the other way round.
    WrongDevelopmentMark,
    /// The successor lacks the rules, the retention or the edition that its predecessor has.
    EarlierFormat,
    /// The successor does not name the clients that stay, although it adopts joint governance or somebody leaves under
    /// joint governance.
    NoRegistry,
    /// It is longer than [`MAX_SUCCESSOR_BYTES`], or has far more proofs of possession than keys.
    TooLarge,
    /// Too few replicas have signed that they switched to it.
    NotClosed,
}

impl fmt::Display for ChangeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const AGAIN: &str = "propose the change again";
        let short = |key: &[u8; 32]| hex::encode(&key[..8]);
        match self {
            Self::NoSuccessor => {
                write!(f, "it names no predecessor, so it is the draft of a new cluster and no change")
            }
            Self::Fixed => write!(f, "a cluster of guarded Paxos is for teaching and cannot change; make a new one"),
            Self::OtherCluster => write!(f, "it is for another cluster; check the folder and the file"),
            Self::WrongEpoch { current, proposed } if proposed <= current => {
                write!(f, "it is for epoch {proposed}, and the cluster is in epoch {current} already; {AGAIN}")
            }
            Self::WrongEpoch { current, proposed } => {
                write!(f, "it is for epoch {proposed}, which does not follow epoch {current}; {AGAIN}")
            }
            Self::WrongPredecessor => write!(f, "it was made for another descriptor than the current one; {AGAIN}"),
            Self::TooFewApprovals { present, needed } => {
                write!(f, "it needs the approval of {needed} operators and has {present}; get the missing approvals")
            }
            Self::BadApproval(position) => {
                write!(f, "the approval of operator {position} does not fit this change; have it approved again")
            }
            Self::Descriptor(error) => write!(f, "it makes no cluster: {error}"),
            Self::KeyReused(key) => write!(f, "the key {}… has another use already; make a new key", short(key)),
            Self::NoPossession(key) => {
                write!(f, "nobody has proved to hold the new key {}…; get its card again", short(key))
            }
            Self::WrongDevelopmentMark => write!(
                f,
                "a cluster is a development cluster exactly as long as it uses a key of `genesis dev`; {AGAIN}"
            ),
            Self::EarlierFormat => write!(f, "it has an earlier format than the current descriptor; {AGAIN}"),
            Self::NoRegistry => write!(f, "it does not name the clients that stay; {AGAIN}"),
            Self::TooLarge => {
                write!(f, "it has more than {MAX_SUCCESSOR_BYTES} bytes, or needless proofs; list fewer clients")
            }
            Self::NotClosed => {
                write!(f, "too few replicas have signed the switch to it; copy the descriptor of a running replica")
            }
        }
    }
}

impl core::error::Error for ChangeError {}
