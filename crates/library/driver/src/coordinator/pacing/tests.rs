//! A member fetches three states without waiting, and after that only slowly.

#[path = "../../../../state/tests/decoders/notary.rs"]
mod notary;

use super::*;
use crate::{Policy, Role};
use notary::{CLIENT, Notary, public, secret, with_retention};
use synod_handover::evidence::EvidenceId;
use synod_kernel::process::KeyRange;
use synod_kernel::{Epoch, Seq};
use synod_state::map::MerkleMap;

const CHUNK: Work = Work::Chunk { bytes: 512 << 10, state_bytes: 100 << 20 };
const SURVEY: Work = Work::Other { bytes: QUESTION_BYTES };

/// How often a member gets this work done at once.
fn at_once(used: &mut Used, work: Work, now: Duration) -> usize {
    (0..).take_while(|_| used.charge(work, now).is_zero()).count()
}

#[test]
fn three_states_come_at_once_and_each_further_chunk_waits_for_its_bytes() {
    let mut used = Used::default();
    assert!((616..=617).contains(&at_once(&mut used, CHUNK, Duration::ZERO)));
    let first = used.charge(CHUNK, Duration::ZERO);
    assert_eq!(used.charge(CHUNK, Duration::ZERO), first, "to ask again adds no debt");
    assert_eq!(used.charge(CHUNK, first), Duration::ZERO);
    assert_eq!(used.charge(CHUNK, first).as_millis(), 1500);
    assert!(at_once(&mut used, CHUNK, Duration::from_secs(3600)) >= 615);
}

#[test]
fn surveys_without_end_do_not_hold_chunks_up() {
    let mut used = Used::default();
    assert_eq!(at_once(&mut used, SURVEY, Duration::ZERO), 8193);
    assert_eq!(at_once(&mut used, CHUNK, Duration::ZERO), at_once(&mut Used::default(), CHUNK, Duration::ZERO));
}

/// The seeds of the transport keys of two other replicas, of the first one's own client, and of an ordinary client.
const PEER: u8 = 111;
const OTHER_PEER: u8 = 112;
const CLIENT_OF_PEER: u8 = 145;
const ORDINARY_CLIENT: u8 = 100 + CLIENT;
/// More questions than any allowance has at once.
const ENDLESS: usize = 10_000;
const EVIDENCE: EvidenceId = EvidenceId { epoch: Epoch::new(0), position: 0 };

/// That of replica 0.
fn coordinator() -> EpochCoordinator {
    let chain = Notary::new(with_retention).chain;
    let created = EpochCoordinator::new(chain.clone(), vec![secret(10)], BTreeMap::new(), Policy::default());
    let mut coordinator = created.expect("it reads no record");
    coordinator.rest(&chain, public(110), BTreeMap::new()).expect("it reads no record");
    coordinator
}

/// How often the holder of a key has a question answered at once, if it connects anew each time.
fn answered(coordinator: &mut EpochCoordinator, seed: u8, question: &Question) -> usize {
    let key = public(seed);
    (0..ENDLESS).take_while(|_| coordinator.pace(&Asker::new(key), question, 0, Duration::ZERO).is_zero()).count()
}

#[test]
fn each_member_and_its_own_client_have_one_allowance_for_all_their_connections() {
    let mut coordinator = coordinator();
    let askers = [PEER, CLIENT_OF_PEER, OTHER_PEER, ORDINARY_CLIENT, PEER];
    let answers = askers.map(|seed| answered(&mut coordinator, seed, &Question::ClientKeys));
    assert_eq!(answers, [8193, 8193, 8193, ENDLESS, 0]);
}

#[test]
fn a_piece_of_evidence_costs_its_bytes() {
    let piece = Question::Evidence(evidence::Question::Piece { id: EVIDENCE, number: 0 });
    assert_eq!(answered(&mut coordinator(), PEER, &piece), (8 << 20) / evidence::PIECE_BYTES + 1);
}

#[test]
fn a_long_answer_to_a_short_question_costs_its_bytes() {
    let mut coordinator = coordinator();
    let asker = Asker::new(public(PEER));
    let question = Question::Evidence(evidence::Question::List);
    let answer = Answer::Evidence(evidence::Answer::List(vec![EVIDENCE; 1000]));
    let mut answers = 0;
    while coordinator.pace(&asker, &question, 0, Duration::ZERO).is_zero() {
        coordinator.charge_answer(&asker, &answer);
        answers += 1;
    }
    assert_eq!(answers, (8 << 20) / answer.to_bytes().len() + 1);
}

#[test]
fn questions_are_paid_back_as_time_passes() {
    let mut used = Used::default();
    at_once(&mut used, SURVEY, Duration::ZERO);
    assert_eq!(at_once(&mut used, SURVEY, Duration::from_secs(1)), 256);
}

#[test]
fn a_chunk_of_an_empty_state_costs_as_much_as_a_question() {
    let mut used = Used::default();
    let work = Work::Chunk { bytes: 512 << 10, state_bytes: 0 };
    assert_eq!((0..ENDLESS).take_while(|_| used.charge(work, Duration::ZERO).is_zero()).count(), 8193);
}

#[test]
fn chunks_and_values_of_a_state_that_is_kept_for_the_asker_cost_a_full_chunk() {
    let seq = Seq::new(128);
    let mut map = MerkleMap::new();
    for key in 0..16 {
        map.insert(&[key], &vec![0; 64 << 10]).expect("it is small");
    }
    let chain = Notary::new(with_retention).chain;
    for question in [Question::Chunk { seq, range: KeyRange::all() }, Question::Values { seq, keys: Vec::new() }] {
        let mut coordinator = coordinator();
        coordinator.rest(&chain, public(110), BTreeMap::from([(seq, map.seal())])).expect("it reads no record");
        let mut asker = Asker::new(public(PEER));
        coordinator.admit(&mut asker, Role::Replica).expect("it reads no record");
        coordinator.survey(&mut asker, Epoch::new(0), true);
        let is_at_once = |_: &usize| coordinator.pace(&asker, &question, 512 << 10, Duration::ZERO).is_zero();
        assert_eq!((0..ENDLESS).take_while(is_at_once).count(), 23, "8 MiB, three states of 1 MiB, and one more");
    }
}
