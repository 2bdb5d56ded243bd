//! Which successors and links are refused.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::codec::{Decode, decode_own};
use crate::descriptor::{Descriptor, DescriptorError, Governance, OperatorEntry, Parameters, ReplicaEntry, Succession};
use crate::{Epoch, Unverified};

/// Operators have the keys 1 to 3, voting keys begin at 10, and transport keys at 20.
fn secret(number: u8) -> SecretKey {
    SecretKey::from_seed(&[number; 32].into())
}

fn public(number: u8) -> [u8; 32] {
    secret(number).public().to_bytes()
}

fn descriptor() -> Descriptor {
    let replica = |it: u8| ReplicaEntry {
        operator: 0,
        voting_key: public(10 + it),
        transport_key: public(20 + it),
        address: format!("host-{it}:1"),
        admin: String::new(),
    };
    Descriptor {
        dev: false,
        epoch: 0,
        protocol: Protocol::Pbft,
        faults: 1,
        parameters: Parameters::default(),
        operators: (1..=3).map(|it| OperatorEntry { name: format!("operator-{it}"), key: public(it) }).collect(),
        replicas: (0..4).map(replica).collect(),
        clients: Vec::new(),
        governance: Some(Governance::usual(3, 1)),
    }
}

fn signed(descriptor: Descriptor) -> Cluster {
    let signatures = [1, 2, 3].map(|it| Some(descriptor.sign(&secret(it))));
    descriptor.verify(&signatures).unwrap()
}

fn endorse(position: u16, key: u8, digest: &Digest) -> Endorsement {
    Endorsement { position, signature: secret(key).sign(digest) }
}

/// A successor that the first two operators have approved.
fn successor(cluster: &Cluster, change: impl FnOnce(&mut Descriptor)) -> Successor {
    let succession = Succession {
        cluster: cluster.scope().domain.cluster,
        predecessor: cluster.digest(),
        proposed_ms: 1,
        expires_ms: 2,
        last_seq: Seq::new(100),
    };
    let governance = Some(Governance { succession: Some(succession), ..Governance::usual(3, 1) });
    let mut descriptor = Descriptor { epoch: cluster.epoch().get() + 1, governance, ..cluster.contents().clone() };
    change(&mut descriptor);
    let draft = Draft { descriptor, service: None };
    let approvals = vec![endorse(0, 1, &draft.digest()), endorse(1, 2, &draft.digest())];
    Successor { draft, possessions: Vec::new(), approvals }
}

fn succession(descriptor: &mut Descriptor) -> &mut Succession {
    descriptor.governance.as_mut().unwrap().succession.as_mut().unwrap()
}

fn refusal(change: impl FnOnce(&mut Descriptor)) -> ChangeError {
    let cluster = signed(descriptor());
    successor(&cluster, change).verify(&cluster).unwrap_err()
}

/// A link that the first three replicas have signed.
fn link(cluster: &Cluster) -> Link {
    let (successor, votes) = (successor(cluster, |_| ()), Vec::new());
    let mut link = Link { successor, seq: cluster.start().plus(7), state: Digest([7; 32]), votes };
    link.votes = (0..3).map(|it: u8| endorse(it.into(), 10 + it, &link.closing().digest(cluster))).collect();
    link
}

#[test]
fn a_chain_keeps_the_name_of_its_cluster_and_starts_each_epoch_at_its_link() {
    let mut chain = Chain::new(signed(descriptor()));
    let (name, first) = (chain.current().digest(), link(chain.current()));
    chain.extend(first.clone()).unwrap();
    chain.extend(link(chain.current())).unwrap();
    assert_eq!(chain.extend(first), Err(ChangeError::WrongEpoch { current: 2, proposed: 1 }));
    let cluster = chain.current();
    assert_eq!((cluster.scope().domain.cluster, cluster.epoch(), cluster.start()), (name, Epoch::new(2), Seq::new(14)));
}

#[test]
fn a_successor_in_the_wrong_place_is_refused() {
    assert_eq!(refusal(|it| it.epoch = 2), ChangeError::WrongEpoch { current: 0, proposed: 2 });
    assert_eq!(refusal(|it| it.epoch = 0), ChangeError::WrongEpoch { current: 0, proposed: 0 });
    assert_eq!(refusal(|it| succession(it).predecessor = Digest::ZERO), ChangeError::WrongPredecessor);
    assert_eq!(refusal(|it| succession(it).cluster = Digest::ZERO), ChangeError::OtherCluster);
    assert_eq!(refusal(|it| it.governance = None), ChangeError::NoSuccessor);
}

#[test]
fn approvals_that_are_missing_repeated_or_foreign_do_not_count() {
    let cluster = signed(descriptor());
    let good = successor(&cluster, |it| it.operators[2].key = public(4));
    let (digest, first) = (good.draft.digest(), good.approvals[0]);
    let with = |approvals: &[Endorsement]| {
        let possessions = vec![Possession::prove(&secret(4))];
        Successor { approvals: approvals.to_vec(), possessions, ..good.clone() }.verify(&cluster).map(drop)
    };
    assert_eq!(with(&good.approvals), Ok(()));
    assert_eq!(with(&[first]), Err(ChangeError::TooFewApprovals { present: 1, needed: 2 }));
    assert_eq!(with(&[first, first]), Err(ChangeError::TooFewApprovals { present: 1, needed: 2 }));
    assert_eq!(with(&[first, endorse(2, 4, &digest)]), Err(ChangeError::BadApproval(2)), "the successor's operator");
    assert_eq!(with(&[first, endorse(3, 2, &digest)]), Err(ChangeError::BadApproval(3)));
    assert_eq!(with(&[first, endorse(1, 2, &Digest::ZERO)]), Err(ChangeError::BadApproval(1)));
}

#[test]
fn the_threshold_is_that_of_the_predecessor_and_with_format_1_all_operators() {
    let cluster = signed(Descriptor { governance: None, ..descriptor() });
    let refusal = successor(&cluster, |_| ()).verify(&cluster).unwrap_err();
    assert_eq!(refusal, ChangeError::TooFewApprovals { present: 2, needed: 3 });
}

#[test]
fn a_key_keeps_its_use_and_a_new_one_needs_a_proof_of_possession() {
    let swap =
        |it: &mut Descriptor| (it.replicas[0].voting_key, it.replicas[0].transport_key) = (public(20), public(10));
    assert!(matches!(refusal(swap), ChangeError::KeyReused(_)));
    let cluster = signed(descriptor());
    let mut rotated = successor(&cluster, |it| it.replicas[0].voting_key = public(14));
    assert_eq!(rotated.verify(&cluster).unwrap_err(), ChangeError::NoPossession(public(14)));
    rotated.possessions = vec![Possession { key: public(14), ..Possession::prove(&secret(15)) }];
    assert_eq!(rotated.review(&cluster), Err(ChangeError::NoPossession(public(14))));
    rotated.possessions = vec![Possession::prove(&secret(14))];
    assert!(rotated.verify(&cluster).is_ok());
}

#[test]
fn a_successor_without_a_quorum_of_replicas_or_operators_is_refused() {
    assert!(matches!(refusal(|it| it.replicas.truncate(3)), ChangeError::Descriptor(DescriptorError::Membership(_))));
    for threshold in [1, 3] {
        let refusal = refusal(|it| it.governance.as_mut().unwrap().threshold = threshold);
        assert!(matches!(refusal, ChangeError::Descriptor(DescriptorError::Parameter(_))), "{refusal}");
    }
}

#[test]
fn the_development_mark_lasts_exactly_as_long_as_a_first_key() {
    assert_eq!(refusal(|it| it.dev = true), ChangeError::WrongDevelopmentMark);
    let cluster = signed(Descriptor { dev: true, ..descriptor() });
    let replaced = |dev: bool, operators: u8| {
        let mut successor = successor(&cluster, |it| {
            it.dev = dev;
            (0..operators).zip(&mut it.operators).for_each(|(number, entry)| entry.key = public(30 + number));
            for (number, entry) in (0..).zip(&mut it.replicas) {
                (entry.voting_key, entry.transport_key) = (public(33 + number), public(37 + number));
            }
        });
        successor.possessions = (30..41).map(|number| Possession::prove(&secret(number))).collect();
        successor.review(&cluster).is_ok()
    };
    assert_eq!([replaced(true, 2), replaced(false, 2)], [true, false]);
    assert_eq!([replaced(true, 3), replaced(false, 3)], [false, true]);
}

#[test]
fn a_cluster_of_guarded_paxos_stays_fixed() {
    let cluster = signed(Descriptor { protocol: Protocol::GuardedPaxos, governance: None, ..descriptor() });
    assert_eq!(successor(&cluster, |it| it.protocol = Protocol::Pbft).review(&cluster), Err(ChangeError::Fixed));
}

#[test]
fn a_link_needs_the_votes_of_a_strong_quorum_for_exactly_its_statement() {
    let cluster = signed(descriptor());
    let damages: [&dyn Fn(&mut Link); 6] = [
        &|link| link.votes.truncate(2),
        &|link| link.votes[2] = link.votes[1],
        &|link| link.votes[2].position = 4,
        &|link| link.seq = link.seq.next(),
        &|link| link.state = Digest::ZERO,
        &|link| link.successor = successor(&cluster, |it| it.parameters.pipeline = 1),
    ];
    for damage in damages {
        let mut link = link(&cluster);
        damage(&mut link);
        assert_eq!(link.verify(&cluster).unwrap_err(), ChangeError::NotClosed);
    }
}

#[test]
fn damaged_bytes_never_make_another_valid_link() {
    let cluster = signed(descriptor());
    let (link, scope) = (link(&cluster), cluster.scope());
    let bytes = link.to_bytes();
    assert_eq!(decode_own::<Link>(bytes.clone().into(), scope), Ok(link));
    for place in 0..bytes.len() {
        assert!(is_garbage::<Link>(&bytes[..place], &cluster));
        let mut damaged = bytes.clone();
        damaged[place] ^= 0x81;
        if let Ok(other) = decode_own::<Link>(damaged.clone().into(), scope) {
            assert_eq!(other.to_bytes(), damaged, "the encoding is canonical");
            assert!(other.verify(&cluster).is_err(), "byte {place}");
        }
    }
}

fn is_garbage<T: Decode>(bytes: &[u8], cluster: &Cluster) -> bool {
    Unverified::<T>::decode(bytes.to_vec().into(), cluster.scope()).is_err()
}

#[test]
fn no_name_makes_a_later_descriptor_the_first_one() {
    let first = signed(descriptor());
    let draft = successor(&first, |_| ()).draft;
    assert!(draft.named(&first.digest()).is_none());
    assert!(draft.named(&draft.digest()).is_none());
}
