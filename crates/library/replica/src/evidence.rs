//! Verifies a file with evidence from the first descriptor alone, and says in plain words what it proves.
//!
//! The links in the file lead to the descriptor of the evidence's epoch, which gives the keys and the protocol. The
//! evidence then passes the decoder and the verifier through which a replica receives it from a peer: the decoder
//! refuses statements that have two signers or do not exclude each other, and every signature covers the cluster, the
//! epoch and the kind of its statement. `docs/auditing/protocol.md` says why no correct replica signs such a pair.

mod contradiction;
mod guard;
mod pbft;

pub use contradiction::{Contradiction, Row};

use bytes::Bytes;
use synod_handover::evidence::{EvidenceFile, EvidenceId, FormatError};
use synod_kernel::change::{Chain, LineageError, Possession};
use synod_kernel::descriptor::{Cluster, ReplicaEntry};
use synod_kernel::{Decode, Invalid, Malformed, Protocol, ReplicaId, Unverified};

/// What a file has proved. Only [`verify`] makes one.
#[derive(Clone, Debug)]
pub struct Verified {
    chain: Chain,
    culprit: ReplicaId,
    contradiction: Contradiction,
}

/// Why a file proves nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum EvidenceError {
    /// It is no whole file of a known format.
    #[error(transparent)]
    Format(#[from] FormatError),
    /// It is not of the trusted cluster.
    #[error(transparent)]
    Lineage(#[from] LineageError),
    /// A link has a proof of possession that is none.
    #[error("a descriptor in it is damaged or forged")]
    Possession,
    /// The protocol of its epoch signs nothing that could be evidence.
    #[error("its epoch runs {0}, in which there is no evidence")]
    Protocol(Protocol),
    /// It does not hold two statements of one replica that exclude each other.
    #[error("it holds no two statements of one replica that contradict each other ({0})")]
    Statements(Malformed),
    /// A signature is not the key's.
    #[error("it is damaged or forged: {0}")]
    Signature(Invalid),
}

/// Verifies the bytes of a file. `trusted` needs only the first descriptor of the cluster.
///
/// # Errors
/// [`EvidenceError`].
pub fn verify(file: &Bytes, trusted: &Chain) -> Result<Verified, EvidenceError> {
    let EvidenceFile { lineage, evidence } = EvidenceFile::parse(file)?;
    let chain = lineage.verify(trusted)?;
    if !lineage.links.iter().flat_map(|link| &link.successor.possessions).all(Possession::is_valid) {
        return Err(EvidenceError::Possession);
    }
    let cluster = chain.current();
    let (culprit, contradiction) = match cluster.contents().protocol {
        Protocol::Pbft | Protocol::SpeculativePbft | Protocol::LinearPbft => {
            pbft::describe(&checked(evidence, cluster)?, cluster, &pbft::PBFT)
        }
        Protocol::ByzantinePaxos => pbft::describe(&checked(evidence, cluster)?, cluster, &pbft::BYZANTINE_PAXOS),
        Protocol::GuardedPaxos => guard::describe(&checked(evidence, cluster)?),
        Protocol::Paxos => return Err(EvidenceError::Protocol(Protocol::Paxos)),
    };
    Ok(Verified { chain, culprit, contradiction })
}

impl Verified {
    /// The name of the evidence.
    pub fn id(&self) -> EvidenceId {
        EvidenceId { epoch: self.chain.epoch(), position: self.culprit.get() }
    }

    /// The descriptors up to that of the evidence's epoch.
    pub fn chain(&self) -> &Chain {
        &self.chain
    }

    /// The cluster in the epoch of the evidence.
    pub fn cluster(&self) -> &Cluster {
        self.chain.current()
    }

    /// The replica whose voting key has signed both statements, as that epoch lists it.
    pub fn culprit(&self) -> &ReplicaEntry {
        &self.cluster().contents().replicas[self.culprit.index()]
    }

    /// The position of the replica that has the culprit's voting key in any epoch, if one has it.
    pub fn position_in(&self, cluster: &Cluster) -> Option<u16> {
        let mut entries = (0..).zip(&cluster.contents().replicas);
        entries.find(|(_, entry)| entry.voting_key == self.culprit().voting_key).map(|(position, _)| position)
    }

    /// The two statements.
    pub fn contradiction(&self) -> &Contradiction {
        &self.contradiction
    }
}

fn checked<E: Decode>(evidence: Bytes, cluster: &Cluster) -> Result<E, EvidenceError> {
    let unverified = Unverified::<E>::decode(evidence, cluster.scope()).map_err(EvidenceError::Statements)?;
    unverified.verify(cluster.verifier()).map_err(EvidenceError::Signature)
}
