//! Decisions of the handover that the simulator reaches rarely or never.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::governed::{GUEST, Governed, WORKER, client, governance, public, replica, secret};
use synod_kernel::Encode;
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::{ClientEntry, Governance, Origin};
use synod_kernel::plain;
use synod_kernel::process::Memory;
use synod_map::MerkleMap;

type States = BTreeMap<Seq, Snapshot>;

/// The replica with this key.
fn handover(chain: &Chain, key: u8, states: &States) -> Handover {
    Handover::new(chain.clone(), vec![secret(key)], states.clone())
}

fn empty() -> States {
    [(Seq::default(), MerkleMap::new().seal())].into()
}

fn states(governed: &Governed) -> States {
    [(Seq::new(governed.seq), governed.service.seal())].into()
}

/// A cluster in which replica 14 has replaced replica 13, and its first descriptor.
fn switched() -> (Governed, Chain) {
    let mut governed = Governed::new(Some(governance()));
    let chain = Chain::new(Cluster::clone(&governed.cluster));
    governed.change(|draft| draft.descriptor.replicas[3] = replica(14));
    (governed, chain)
}

/// What a replica answers to a question.
fn answer(peer: &Handover, question: &Question) -> Answer {
    match question {
        Question::Survey { epoch, wants_states } => Answer::Report(Box::new(peer.report(*epoch, *wants_states).0)),
        Question::Chunk { seq, range } => Answer::chunk(&mut peer.states.clone(), *seq, range, 1 << 20),
        _ => unreachable!("replicas do not ask that"),
    }
}

/// Puts one question to the replica with this key, which has this chain and these states.
fn ask(asker: &mut Handover, chain: &Chain, key: u8, states: &States) {
    let answer = answer(&handover(chain, key, states), &asker.question(&key.to_string()));
    asker.hear(&key.to_string(), Some((public(100 + key), answer)));
}

/// The chain with the link to a closed state.
fn proved(first: &Chain, closed: &States) -> Chain {
    let mut prover = handover(first, 10, closed);
    ask(&mut prover, first, 11, closed);
    assert_eq!(prover.chain().epoch(), Epoch::default(), "two votes prove nothing");
    ask(&mut prover, first, 12, closed);
    assert_eq!(prover.chain().epoch(), Epoch::new(1));
    prover.chain().clone()
}

#[test]
fn a_departed_replica_serves_until_a_strong_quorum_has_a_state_of_the_new_epoch() {
    let (governed, first) = switched();
    let closed = states(&governed);
    let chain = proved(&first, &closed);
    let mut departed = handover(&chain, 13, &closed);
    [10, 11].into_iter().for_each(|key| ask(&mut departed, &chain, key, &closed));
    ask(&mut departed, &chain, 14, &empty());
    assert_eq!(departed.duty(), Duty::Serve);
    ask(&mut departed, &chain, 14, &closed);
    assert_eq!(departed.duty(), Duty::Leave);
}

#[test]
fn a_late_report_from_an_earlier_address_of_a_member_keeps_no_departed_replica_from_leaving() {
    let (governed, first) = switched();
    let closed = states(&governed);
    let chain = proved(&first, &closed);
    let mut departed = handover(&chain, 13, &closed);
    let late = answer(&handover(&first, 10, &empty()), &departed.question("0"));
    departed.hear("0", Some((public(110), late)));
    [10, 11, 14].into_iter().for_each(|key| ask(&mut departed, &chain, key, &closed));
    assert_eq!(departed.duty(), Duty::Leave);
}

#[test]
fn a_member_whose_closed_state_differs_fetches_the_one_that_the_link_proves() {
    let (mut governed, first) = switched();
    let closed = states(&governed);
    let (chain, seq) = (proved(&first, &closed), Seq::new(governed.seq));
    governed.send(WORKER, b"add");
    let mut diverged = handover(&chain, 10, &[(seq, governed.service.seal())].into());
    assert_eq!(diverged.duty(), Duty::Fetch);
    (0..2).for_each(|_| ask(&mut diverged, &chain, 13, &closed));
    assert_eq!(diverged.take_fetched().map(|(_, state)| state.root()), Some(closed[&seq].root()));
}

#[test]
fn damaged_answers_are_refused_or_decoded_canonically() {
    let (governed, first) = switched();
    let (closed, question) = (states(&governed), Question::Survey { epoch: Epoch::default(), wants_states: true });
    let bytes = answer(&handover(&proved(&first, &closed), 10, &closed), &question).to_bytes();
    for place in 0..bytes.len() {
        assert!(plain::decode::<Answer>(bytes[..place].to_vec().into()).is_err());
        let mut damaged = bytes.clone();
        damaged[place] ^= 0x81;
        assert!(plain::decode::<Answer>(damaged.clone().into()).ok().is_none_or(|it| it.to_bytes() == damaged));
    }
}

#[test]
fn a_replica_with_a_closed_state_also_asks_at_the_addresses_of_the_successor() {
    let (governed, first) = switched();
    assert_eq!(handover(&first, 10, &empty()).addresses(), ["11", "12", "13"]);
    assert_eq!(handover(&first, 10, &states(&governed)).addresses(), ["11", "12", "13", "14"]);
}

#[test]
fn members_that_have_closed_the_epoch_do_not_show_that_the_next_has_yet_to_begin() {
    let (governed, first) = switched();
    let closed = states(&governed);
    let chain = proved(&first, &closed);
    for (reported, has_seen) in [(empty(), true), (closed.clone(), false)] {
        let mut newcomer = handover(&first, 14, &empty());
        [10, 11, 12].into_iter().for_each(|key| ask(&mut newcomer, &first, key, &reported));
        ask(&mut newcomer, &chain, 13, &closed);
        assert_eq!((newcomer.chain().epoch(), newcomer.has_seen_switch()), (Epoch::new(1), has_seen));
    }
}

#[test]
fn a_chunk_that_arrives_when_the_replica_runs_completes_no_state() {
    let (mut governed, first) = switched();
    let closed = states(&governed);
    let chain = proved(&first, &closed);
    governed.send(WORKER, b"add");
    let (mut newcomer, later) = (handover(&chain, 14, &empty()), states(&governed));
    [10, 11].into_iter().for_each(|key| ask(&mut newcomer, &chain, key, &later));
    let late = answer(&handover(&chain, 10, &later), &newcomer.question("10"));
    assert!(matches!(late, Answer::Chunk(Some(_))));
    newcomer.hold(closed);
    newcomer.hear("10", Some((public(110), late)));
    assert_eq!((newcomer.duty(), newcomer.take_fetched().is_some()), (Duty::Run(ReplicaId::new(3)), false));
}

#[test]
fn a_newcomer_does_not_consent_with_a_state_of_an_earlier_epoch() {
    let (governed, first) = switched();
    let closed = states(&governed);
    let (chain, mut newcomer) = (proved(&first, &closed), handover(&first, 15, &empty()));
    [10, 11].into_iter().for_each(|key| ask(&mut newcomer, &first, key, &empty()));
    ask(&mut newcomer, &chain, 12, &closed);
    let successor = governed.successor(1, |draft| {
        draft.descriptor.replicas[3] = replica(15);
        draft.descriptor.clients.push(ClientEntry { name: "replica-3".into(), ..client(GUEST) });
    });
    let own = successor.draft.descriptor.replica_keys();
    let consent = |newcomer: &Handover| newcomer.consent(&successor, &own, Memory::Kept, 0);
    assert!(matches!(consent(&newcomer), Err(Objection::Fetching { .. })));
    newcomer.hold(closed);
    assert!(consent(&newcomer).is_ok());
}

#[test]
fn a_replica_consents_only_if_every_replica_that_may_be_passed_over_can_start() {
    let (governed, first) = switched();
    let (closed, own) = (states(&governed), governed.cluster.contents().replica_keys());
    let member = handover(&proved(&first, &closed), 10, &closed);
    let consent = |change: fn(&mut synod_kernel::descriptor::Descriptor)| {
        let successor = governed.successor(1, |draft| change(&mut draft.descriptor));
        member.consent(&successor, &own[..1], Memory::Kept, 0).map(drop)
    };
    assert_eq!(consent(|_| ()), Ok(()));
    assert_eq!(consent(|it| it.replicas[0].transport_key = public(115)), Err(Objection::NotNamed));
    assert_eq!(consent(|it| it.clients[2].transport_key = public(115)), Err(Objection::NotNamed));
    assert_eq!(consent(|it| it.replicas[1].transport_key = public(115)), Err(Objection::Unawaited));
    assert_eq!(consent(|it| it.replicas[1].admin = "nowhere:1".into()), Err(Objection::Unawaited));
    assert_eq!(consent(|it| it.replicas[3] = replica(13)), Err(Objection::KeyReturns));
}

#[test]
fn a_certificate_needs_two_real_signers_of_one_state_that_is_recent() {
    let mut governed = Governed::new(Some(governance()));
    let (chain, cluster) = (Chain::new(Cluster::clone(&governed.cluster)), governed.cluster.clone());
    let [old, new] = [(); 2].map(|()| {
        governed.send(WORKER, b"add");
        states(&governed)
    });
    let of = |key, states| handover(&chain, key, states).vouch(Seq::default()).0;
    let choose = |answers: &[(u16, Vec<Voucher>)], at_least| {
        let chosen = StateCertificate::choose(&cluster, &answers.iter().cloned().collect(), Seq::new(at_least));
        chosen.inspect(|certificate| assert!(certificate.is_valid(&cluster))).map(|it| it.name.seq.get())
    };
    assert_eq!(choose(&[(0, of(10, &new)), (1, of(11, &new)), (2, of(12, &old))], 2), Some(2));
    assert_eq!(choose(&[(0, of(10, &old)), (1, of(11, &old)), (2, of(12, &new))], 2), None, "an old state");
    assert_eq!(choose(&[(0, [of(10, &new), of(10, &new)].concat())], 0), None, "one signer twice");
    assert_eq!(choose(&[(0, of(10, &new)), (1, of(10, &new))], 0), None, "the signature of another");
}

#[test]
fn a_closed_state_is_vouched_for_only_in_its_own_epoch() {
    let (governed, first) = switched();
    let closed = states(&governed);
    assert_eq!(handover(&first, 10, &closed).vouch(Seq::default()).0, []);
    assert_eq!(handover(&proved(&first, &closed), 10, &closed).vouch(Seq::default()).0.len(), 1);
}

#[test]
fn a_member_of_a_restored_cluster_fetches_the_first_state_from_whoever_has_it() {
    let mut old = Governed::new(Some(governance()));
    old.send(WORKER, b"add");
    let (seq, state) = (Seq::new(1 << 40), old.service.seal());
    let origin = Some(Origin { seq, state: state.root() });
    let chain = Chain::new(Cluster::clone(&Governed::new(Some(Governance { origin, ..governance() })).cluster));
    let mut member = handover(&chain, 10, &empty());
    (0..2).for_each(|_| ask(&mut member, &chain, 12, &[(seq, MerkleMap::new().seal())].into()));
    assert_eq!((member.duty(), member.take_fetched()), (Duty::Fetch, None));
    (0..2).for_each(|_| ask(&mut member, &chain, 11, &[(seq, state.clone())].into()));
    assert_eq!(member.take_fetched(), Some((seq, state.clone())));
    member.hold([(seq, state)].into());
    assert_eq!(member.duty(), Duty::Run(ReplicaId::new(0)));
}

#[test]
fn a_certificate_with_one_real_signer_is_invalid() {
    let mut governed = Governed::new(Some(governance()));
    governed.send(WORKER, b"add");
    let chain = Chain::new(Cluster::clone(&governed.cluster));
    let states = states(&governed);
    let answers = [(0, 10), (1, 11)].map(|(at, key)| (at, handover(&chain, key, &states).vouch(Seq::default()).0));
    let valid = StateCertificate::choose(&governed.cluster, &answers.into(), Seq::default()).unwrap();
    let is_valid = |votes| StateCertificate { votes, ..valid.clone() }.is_valid(&governed.cluster);
    let [first, second] = valid.votes[..] else { panic!("{valid:?}") };
    assert!(is_valid(vec![first, second]));
    assert!(!is_valid(vec![first]), "one vote");
    assert!(!is_valid(vec![first, first]), "one signer twice");
    assert!(!is_valid(vec![first, Endorsement { signature: first.signature, ..second }]), "the signature of another");
}

#[test]
fn a_replica_consents_neither_with_forgotten_votes_nor_to_the_loss_of_its_client() {
    let governed = Governed::new(Some(governance()));
    let member = handover(&Chain::new(Cluster::clone(&governed.cluster)), 10, &empty());
    let consent = |successor: Successor, memory| {
        member.consent(&successor, &successor.draft.descriptor.replica_keys()[..1], memory, 0).map(drop)
    };
    assert_eq!(consent(governed.successor(1, |_| ()), Memory::Kept), Ok(()));
    assert_eq!(consent(governed.successor(1, |_| ()), Memory::Lost), Err(Objection::Recovering));
    let of_replica_1 = ClientEntry { name: "replica-1".into(), ..client(GUEST) };
    let without_own = governed.successor(1, |draft| draft.descriptor.clients[2] = of_replica_1);
    assert_eq!(consent(without_own, Memory::Kept), Err(Objection::NotNamed));
}
