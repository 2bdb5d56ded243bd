//! Levels: how a rule of the store changes although old logs replay with their old results.
//!
//! A replica replays its log with the program that it has now. So the state says which rules hold, by its level. Below
//! its level a changed rule has its old effect, and a new operation gets the refusal of bytes that are no operation.
//!
//! | level | what is new |
//! |---|---|
//! | 0 | Every client may do everything. |
//! | 1 | The client of a replica may do a replica's job and nothing else. The level can be read. |
//! | 2 | Operations may be large. Gateways announce themselves, hold revisions and have compacted data removed. |
//! | 3 | The oldest readable revision keeps its events, the latest deletions are listed, and an undo can be full. |
//! | 4 | Owners declare encrypted prefixes, where the store refuses other values. Watches outlast compactions. |
//!
//! A cluster starts at the level that its descriptor names. The level is raised by a single operation, with the signed
//! [`LevelConsent`] of n-f replicas that know the new level. All n would give a faulty replica a veto.
//!
//! The words are not counted one by one in the state, because a faulty replica could then say its own before the
//! upgrade. The earlier release refuses it, and a replay would count it: replicas would differ by whether their last
//! checkpoint came before or after. No correct replica signs before it is upgraded, and without their signatures the
//! operation is refused as it always was.

use crate::answer::Answer;
use crate::error::Error;
use crate::tables::{self, LEVEL};
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use bytes::Bytes;
use core::fmt;
use synod_kernel::ed25519::PublicKey;
use synod_kernel::signature::Author;
use synod_kernel::{ClientId, Digest, Encode, Signature, Signer, wire};
use synod_kernel::{plain, rulebook};
use synod_state::Space;

/// Consents in one operation, at most: more than a cluster has replicas.
const CONSENTS_MAX: usize = 256;

/// Which rules a store follows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Level {
    /// Its number, from 0 on.
    pub number: u32,
}

/// The word of a replica that it knows a level, signed with the key of its client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LevelConsent {
    /// The client of the replica.
    pub by: ClientId,
    signature: Signature,
}

/// An operation on the level. Its answer is [`Answer::Level`], or at level 0 the refusal [`Error::Malformed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LevelRequest {
    /// Asks for it.
    Read,
    /// Raises it, if enough replicas consent. Only the client of a replica may send this, as its first
    /// operation in a batch.
    Raise {
        /// The new level.
        level: Level,
        /// At most one of each replica.
        consents: Vec<LevelConsent>,
    },
}

/// Where the levels of a cluster begin, and who raises them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Levels {
    /// The name of the cluster: a consent counts in no other.
    pub cluster: Digest,
    /// The level of its empty state.
    pub first: Level,
    /// How many replicas have to consent: n-f.
    pub needed: usize,
}

wire!(struct Level { number });
wire!(struct LevelConsent { by, signature });
wire!(enum LevelRequest("operation on the level") {
    35 => Read,
    36 => Raise { level, consents: list("consents", CONSENTS_MAX) },
});

impl Level {
    /// From here on the client of a replica may do a replica's job and nothing else.
    pub const REPLICAS_RESTRICTED: Self = Self { number: rulebook::LEVEL_OF_RESTRICTED_REPLICAS };
    /// From here on an operation may change [`MAX_CHANGES`](crate::MAX_CHANGES) keys, and there are the operations that
    /// name this as their [level](crate::Operation::level).
    pub const LARGE_OPERATIONS: Self = Self { number: rulebook::LEVEL_OF_LARGE_OPERATIONS };
    /// From here on a long history gets in the way of no watch and no range, and an undo can reach all of it.
    pub const LONG_HISTORIES: Self = Self { number: rulebook::LEVEL_OF_LONG_HISTORIES };
    /// From here on the store knows which prefixes are [encrypted](crate::encryption).
    pub const DECLARED_ENCRYPTION: Self = Self { number: rulebook::LEVEL_OF_DECLARED_ENCRYPTION };
    /// The highest level that this release knows.
    pub const NEWEST: Self = Self::DECLARED_ENCRYPTION;

    /// The level that the result of a [`LevelRequest`] tells. None if it is no such result.
    pub fn told(result: &Bytes) -> Option<Self> {
        match Answer::parse(result).ok()? {
            Answer::Level(level) => Some(level),
            answer => (answer == Answer::Refused(Error::Malformed)).then(Self::default),
        }
    }

    /// The level of a state that has begun at this one.
    pub fn or_raised(self, space: &Space<'_>) -> Self {
        space.get(&[LEVEL]).map_or(self, tables::read)
    }

    /// Makes this the level of a state, at whichever level its descriptor lets it begin.
    pub fn record(self, space: &mut Space<'_>) {
        space.set(&[LEVEL], &self.to_bytes());
    }

    /// What a replica signs to consent.
    fn statement(self, cluster: &Digest) -> Digest {
        Digest::of_parts("synod etcd level v1", &[cluster.as_bytes(), &self.number.to_le_bytes()])
    }
}

impl fmt::Display for Level {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.number.fmt(f)
    }
}

impl LevelConsent {
    /// Signs that a replica knows a level. None if the key is not a client's.
    pub fn sign(level: Level, cluster: &Digest, signer: &dyn Signer) -> Option<Self> {
        let Author::Client(by) = signer.author() else { return None };
        Some(Self { by, signature: signer.sign(&level.statement(cluster)) })
    }

    /// Whether this was signed for this level of this cluster.
    pub fn is_for(&self, level: Level, cluster: &Digest) -> bool {
        let key = PublicKey::parse(*self.by.as_bytes());
        key.is_ok_and(|key| key.verifies(&level.statement(cluster), &self.signature))
    }
}

impl LevelRequest {
    /// Decodes untrusted bytes. None if they are no operation on the level.
    pub fn parse(bytes: &Bytes) -> Option<Self> {
        plain::decode(bytes.clone()).ok()
    }
}

impl Levels {
    /// Of a store that stays at level 0.
    pub(crate) const NONE: Self = Self { cluster: Digest::ZERO, first: Level { number: 0 }, needed: usize::MAX };

    /// The level of a state. Nothing may be executed on a state whose level is above [`Level::NEWEST`].
    pub fn of(&self, space: &Space<'_>) -> Level {
        self.first.or_raised(space)
    }

    /// Carries out an operation of `client` in a cluster whose replicas have these clients.
    pub(crate) fn answer(
        &self,
        space: &mut Space<'_>,
        client: ClientId,
        replicas: &BTreeSet<ClientId>,
        request: &LevelRequest,
    ) -> Answer {
        if let LevelRequest::Raise { level, consents } = request
            && replicas.contains(&client)
            && !space.terms().is_further
            && *level > self.of(space)
            && self.are_enough(*level, consents, replicas)
        {
            level.record(space);
        }
        match self.of(space) {
            // The first release of the store knew no levels, and refused these requests.
            Level { number: 0 } => Answer::Refused(Error::Malformed),
            level => Answer::Level(level),
        }
    }

    /// Stops at the first signature that is wrong, so that a faulty replica can have only f+1 checked in a batch.
    fn are_enough(&self, level: Level, consents: &[LevelConsent], replicas: &BTreeSet<ClientId>) -> bool {
        let signers: BTreeSet<ClientId> = consents.iter().map(|consent| consent.by).collect();
        signers.len() == consents.len()
            && signers.len() >= self.needed
            && signers.is_subset(replicas)
            && consents.iter().all(|consent| consent.is_for(level, &self.cluster))
    }
}
