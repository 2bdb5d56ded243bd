//! Properties of the operations and questions about levels, for any input.

use crate::verdict::Verdict;
use bytes::Bytes;
use std::sync::LazyLock;
use synod_etcd::{EtcdStore, Level, LevelConsent, LevelRequest, Levels, Question};
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, MIN_RESULT_ROOM, Space, StateMachine};

/// A cluster of four replicas that has begun at level 0.
const LEVELS: Levels = Levels { cluster: Digest([9; 32]), first: Level { number: 0 }, needed: 3 };
/// The only level to which enough of its replicas have consented.
pub(crate) const AGREED: Level = Level::LARGE_OPERATIONS;
/// The consents of all four.
pub(crate) static CONSENTS: LazyLock<[LevelConsent; 4]> =
    LazyLock::new(|| [1, 2, 3, 4].map(|seed| consent(seed, AGREED)));

/// The consent of the client with this seed. The clients of the replicas have 1 to 4.
pub(crate) fn consent(seed: u8, level: Level) -> LevelConsent {
    let signer = Ed25519Signer::client(SecretKey::from_seed(&[seed; 32].into()));
    LevelConsent::sign(level, &LEVELS.cluster, &signer).expect("the key of a client")
}

/// The level of an empty store after `client` has sent this operation on the level.
fn level_after(client: ClientId, operation: &Bytes) -> Level {
    let store = EtcdStore::new(CONSENTS.map(|consent| consent.by), 2, 1 << 20).with_levels(LEVELS);
    let (mut map, context) = (MerkleMap::new(), Context { client, seq: Seq::new(1), index: 0, room: MIN_RESULT_ROOM });
    let mut space = Space::new(&mut map);
    let result = store.apply(&mut space, &context, operation);
    let level = LEVELS.of(&space);
    assert_eq!(Level::told(&result), Some(level), "the result tells the level");
    level
}

/// Checks an operation on the level, or a question to a single replica. The two begin with different bytes.
pub(crate) fn level(input: &[u8]) -> Verdict {
    let bytes = Bytes::copy_from_slice(input);
    if let Some(question) = Question::parse(&bytes) {
        assert_eq!(question.to_bytes(), input, "one question, one encoding");
        return Verdict::Valid;
    }
    let Some(request) = LevelRequest::parse(&bytes) else { return Verdict::Malformed };
    assert_eq!(request.to_bytes(), input, "one operation, one encoding");
    assert_eq!(level_after(ClientId::new([7; 32]), &bytes), LEVELS.first, "only a replica raises the level");
    let reached = level_after(CONSENTS[0].by, &bytes);
    let LevelRequest::Raise { level, consents } = request else {
        assert_eq!(reached, LEVELS.first, "reading changes nothing");
        return Verdict::Valid;
    };
    if reached == LEVELS.first {
        return Verdict::Forged;
    }
    assert!(reached == level && level == AGREED, "too few replicas have consented to any other level");
    assert!(CONSENTS.iter().filter(|consent| consents.contains(consent)).count() >= LEVELS.needed);
    Verdict::Valid
}
