//! Which prefixes have encrypted values, as a rule of the store.
//!
//! The owner of a prefix signs a [`Declaration`], which has the prefix's secrets in a sealed box for each reader. The
//! store is its mailbox and its guard: it hands the declaration out, and refuses values below the prefix that do not
//! name an accepted generation. It has no secret, and clients believe no declaration for being in the store.
//!
//! * `client` names clients by their keys and their fingerprints.
//! * `succession` says who owns a declaration, and `declaration` which one may follow another.
//!
//! Nothing here encrypts. That is the job of the crate `keyring`.

mod client;
mod declaration;
mod succession;

pub use client::{ClientKeys, Fingerprint, Standing};
pub use declaration::{Declaration, Generation, Reader, Sealed, Terms};
pub use succession::Succession;

use crate::MAX_KEY_BYTES;
use crate::number::Revision;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::descriptor::{read_key, write_key};
use synod_kernel::{ClientId, Digest, Malformed, Writer, wire};

/// Declared prefixes of a store, at most. Those whose rule has ended count.
pub const MAX_DECLARATIONS: usize = 2048;
/// Prefixes that one client has declared, at most.
pub const MAX_DECLARATIONS_OF_CLIENT: usize = 256;
/// Readers of a prefix, with its owner, at most.
pub const MAX_READERS: usize = 256;
/// Generations of a prefix, at most. Each appointment allows one more, so a stolen owner cannot prevent a recovery.
pub const MAX_GENERATIONS: usize = 1000;
/// Generations that the store accepts below a prefix at one time, at most.
pub const MAX_ACCEPTED: usize = 16;
/// Appointments of a succession, at most.
pub const MAX_APPOINTMENTS: usize = 64;

/// What every encrypted value begins with, in any version.
pub const MARKER: &[u8] = b"\0synod";
/// The version of the encrypted values that clients write. It follows the marker.
pub const VALUE_VERSION: u8 = 1;

/// Names a secret by the beginning of its digest. It follows the version in an encrypted value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct GenerationId(pub [u8; 8]);

/// What to do about encrypted prefixes.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(clippy::large_enum_variant, reason = "an operation has it in a box")]
pub enum EncryptionRequest {
    /// Answers with all rules. Every client gets them, because it must not send a plain value even where it lacks the
    /// right to write.
    Rules {
        /// The version of the rules that the sender has.
        known: Option<u64>,
    },
    /// Answers with the declaration of a prefix. The sender has to be a reader, to have a right to some of the prefix's
    /// keys, or to be an auditor.
    Fetch {
        /// The prefix.
        prefix: Bytes,
    },
    /// Answers with the keys of the registered client that has this fingerprint.
    Find(Fingerprint),
    /// Answers with the standing of each of these clients.
    Standings {
        /// At most [`MAX_READERS`].
        clients: Vec<ClientId>,
    },
    /// Makes this the declaration of its prefix. Only its owner may send it, and needs the right to write all its keys.
    Declare {
        /// The new declaration.
        declaration: Declaration,
        /// The digest of the declaration that the store has now. So of two commands neither undoes the other.
        replaces: Option<Digest>,
    },
    /// Ends the rule for a prefix, and keeps its declaration. Under joint governance it takes a vote.
    End {
        /// The prefix.
        prefix: Bytes,
    },
    /// Removes a rule that has ended, and its declaration. Under joint governance it takes a vote.
    Remove {
        /// The prefix.
        prefix: Bytes,
        /// The digest of the declaration, so that a vote removes no later one.
        declaration: Digest,
    },
}

/// The answer to an [`EncryptionRequest`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
#[allow(clippy::large_enum_variant, reason = "an answer has it in a box")]
pub enum EncryptionResponse {
    /// The rules have the version that the sender knows.
    Unchanged,
    /// All rules.
    Rules {
        /// It grows with each change of the rules.
        version: u64,
        /// In the order of their prefixes.
        rules: Vec<Rule>,
    },
    /// What the store has for a prefix.
    Declared {
        /// The rule that follows from the declaration.
        rule: Rule,
        /// The declaration.
        declaration: Declaration,
    },
    /// The keys of the client that was asked for.
    Found(ClientKeys),
    /// The standings, in the order of the request.
    Standings(Vec<Standing>),
    /// There is no such declaration or client.
    Absent,
    /// The rules were changed.
    Done,
    /// The declaration was not taken.
    Declined(Declined),
}

/// Why the store has not taken a declaration.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Declined {
    /// It is not signed as it has to be, or contradicts itself.
    Invalid,
    /// The store has another declaration than the one that was to be replaced.
    Changed,
    /// It may not [follow](Declaration::may_follow) the one that the store has.
    Outranked,
    /// Its prefix lies inside or around that of another owner.
    Overlaps,
    /// The store or the client has as many declarations as it may have.
    TooMany,
}

/// What the store enforces below a prefix.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Rule {
    /// The keys begin with this. Of the rules that have not ended, the one with the longest prefix decides.
    pub prefix: Bytes,
    /// Whether values are taken.
    pub state: RuleState,
    /// The generations that a value may name.
    pub accepted: Vec<GenerationId>,
    /// The digest of the declaration.
    pub declaration: Digest,
    /// Its owner.
    pub owner: ClientKeys,
    /// Its recovery key.
    pub recovery_key: [u8; 32],
    /// The [founding](Succession::founding) of its succession.
    pub founding: Digest,
    /// The client that has declared the prefix first.
    pub declared_by: ClientId,
    /// The revision of the store at that time.
    pub declared_at: Revision,
}

/// Whether the store takes values below a prefix.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum RuleState {
    /// It takes the values that name an accepted generation.
    Open,
    /// It takes no value until the owner declares the prefix again. The rule comes from a backup, and a secret may have
    /// been retired since, which only the owner knows for certain.
    Restored,
    /// An undo or the operators have ended the rule, so it decides nothing.
    Ended,
}

wire!(struct GenerationId(bytes: with(write_array, read_array)));
wire!(enum EncryptionRequest("request about encryption") {
    0 => Rules { known },
    1 => Fetch { prefix: bytes("prefix", MAX_KEY_BYTES) },
    2 => Find(fingerprint),
    3 => Standings { clients: list("clients", MAX_READERS) },
    4 => Declare { declaration, replaces },
    5 => End { prefix: bytes("prefix", MAX_KEY_BYTES) },
    6 => Remove { prefix: bytes("prefix", MAX_KEY_BYTES), declaration },
});
wire!(enum EncryptionResponse("answer about encryption") {
    0 => Unchanged,
    1 => Rules { version, rules: list("rules", MAX_DECLARATIONS) },
    2 => Declared { rule, declaration },
    3 => Found(keys),
    4 => Standings(standings: list("clients", MAX_READERS)),
    5 => Absent,
    6 => Done,
    7 => Declined(why),
});
wire!(enum Declined("reason to decline") { 0 => Invalid, 1 => Changed, 2 => Outranked, 3 => Overlaps, 4 => TooMany });
wire!(struct Rule {
    prefix: bytes("prefix", MAX_KEY_BYTES),
    state,
    accepted: list("accepted generations", MAX_ACCEPTED),
    declaration,
    owner,
    recovery_key: with(write_key, read_key),
    founding,
    declared_by,
    declared_at,
});
wire!(enum RuleState("state of a rule") { 0 => Open, 1 => Restored, 2 => Ended });

fn write_array<const N: usize>(bytes: &[u8; N], writer: &mut Writer) {
    writer.raw(bytes);
}

fn read_array<const N: usize>(reader: &mut synod_kernel::Reader<'_>) -> Result<[u8; N], Malformed> {
    reader.array()
}

impl GenerationId {
    /// The id of the secret with this digest.
    pub fn of(digest: &Digest) -> Self {
        Self(*digest.as_bytes().first_chunk().expect("a digest is longer"))
    }

    /// The generation that a stored value names. None if it is no encrypted value of this version.
    pub fn named_by(stored: &[u8]) -> Option<Self> {
        stored.strip_prefix(MARKER)?.strip_prefix(&[VALUE_VERSION])?.first_chunk().copied().map(Self)
    }
}

impl fmt::Display for GenerationId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x}", u64::from_be_bytes(self.0))
    }
}

impl EncryptionRequest {
    /// Whether it cannot change anything.
    pub fn is_read_only(&self) -> bool {
        match self {
            Self::Rules { .. } | Self::Fetch { .. } | Self::Find(_) | Self::Standings { .. } => true,
            Self::Declare { .. } | Self::End { .. } | Self::Remove { .. } => false,
        }
    }
}

impl Rule {
    /// Whether a client may encrypt with this generation.
    pub fn accepts(&self, generation: GenerationId) -> bool {
        self.state == RuleState::Open && self.accepted.contains(&generation)
    }
}

/// Whether some key begins with both prefixes.
pub fn overlap(one: &[u8], other: &[u8]) -> bool {
    one.starts_with(other) || other.starts_with(one)
}

/// The entries of an ordered table whose prefixes a key begins with, the longest prefix first.
///
/// `last_up_to` returns the last entry whose prefix does not sort behind its argument. Every value needs this search,
/// so it passes the other prefixes by bisection.
pub fn entries_covering<P: AsRef<[u8]>, T>(
    key: &[u8],
    mut last_up_to: impl FnMut(&[u8]) -> Option<(P, T)>,
) -> impl Iterator<Item = T> {
    let mut rest = Some(key);
    core::iter::from_fn(move || {
        loop {
            let bound = rest?;
            let (prefix, entry) = last_up_to(bound)?;
            let prefix = prefix.as_ref();
            let shared = prefix.iter().zip(bound).take_while(|(one, other)| one == other).count();
            if shared == prefix.len() {
                rest = shared.checked_sub(1).map(|shorter| &bound[..shorter]);
                return Some(entry);
            }
            // A prefix of the key that sorts before this one ends before the two differ.
            rest = Some(&bound[..shared]);
        }
    })
}

impl fmt::Display for Declined {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invalid => f.write_str("the declaration is not valid"),
            Self::Changed => f.write_str("another command has changed the prefix meanwhile"),
            Self::Outranked => f.write_str("the store has a declaration that this one may not replace"),
            Self::Overlaps => f.write_str("the prefix lies inside or around a prefix of another owner"),
            Self::TooMany => write!(
                f,
                "a client declares at most {MAX_DECLARATIONS_OF_CLIENT} prefixes, and a store has at most \
                 {MAX_DECLARATIONS}"
            ),
        }
    }
}
