//! Edits give the successors that they name, and plans show them or refuse them.
#![allow(clippy::unwrap_used)]

mod approvals;
mod carriers;
mod edition;
pub(crate) mod fixtures;
mod inheritance;
mod survivors;
mod tolerance;

use super::consents::Consents;
use super::edits::Edits;
use super::plan::Plan;
use crate::ceremony::card::{Card, Key, Pair, Replica, Retired};
use crate::ceremony::review::warnings;
use crate::ceremony::safeguards::{Deciders, GivenRetention};
use crate::ceremony::terms::Terms;
use crate::genesis::ceremony::{altered, compose};
use synod_folders::genesis::{self, DevOptions, Endpoints};
use synod_folders::{SecretSeed, replica_client_seeds};
use synod_handover::{Answer, Consent, Trial};
use synod_kernel::change::{Chain, Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{Draft, Rules, ServiceName, Succession};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, Protocol, Seq};

const NAMES: [&str; 7] = ["alice", "bob", "carol", "dave", "erin", "frank", "grace"];
const PROPOSED_MS: u64 = 1_000_000_000;

pub(crate) fn seed(owner: u8, purpose: u8) -> SecretSeed {
    SecretSeed::new([8 * owner + purpose; 32])
}

pub(crate) fn card(owner: u8) -> Card {
    let endpoints = Endpoints { address: format!("10.0.{owner}.1:7600"), admin: "127.0.0.1:7601".to_owned() };
    let own = (0..5).map(|purpose| seed(owner, purpose)).chain(replica_client_seeds(&seed(owner, 1)));
    unsigned_card(owner, endpoints).signed(&own.collect::<Vec<_>>())
}

fn unsigned_card(owner: u8, endpoints: Endpoints) -> Card {
    Card {
        name: NAMES[usize::from(owner)].to_owned(),
        replaces: None,
        operator: Some(Key::of(&seed(owner, 0))),
        replica: Some(Replica::of(endpoints, &[seed(owner, 1), seed(owner, 2)])),
        client: Some(Pair::of(&[seed(owner, 3), seed(owner, 4)])),
        ..Card::default()
    }
}

fn chain(size: u8) -> Chain {
    chain_with(size, &Terms::default())
}

/// A cluster from before the edition, which has these terms and otherwise the defaults of that time.
fn chain_with(size: u8, terms: &Terms) -> Chain {
    signed(size, draft_without_edition(size, terms))
}

fn draft_without_edition(size: u8, terms: &Terms) -> Draft {
    let mut terms = terms.clone();
    terms.protocol.get_or_insert(Protocol::Pbft);
    terms.safeguards.governance.get_or_insert(Deciders::Individual);
    if *terms.safeguards.retention.get_or_insert(GivenRetention::None) != GivenRetention::None {
        terms.safeguards.history_budget.get_or_insert(8 << 30);
    }
    let mut draft = compose((0..size).map(card).collect(), &terms, None).unwrap();
    let governance = draft.descriptor.governance.as_mut().unwrap();
    let rules = governance.rules.take().filter(|rules| rules.is_joint);
    governance.rules = rules.map(|rules| Rules { edition: None, ..rules });
    draft
}

fn signed(size: u8, draft: Draft) -> Chain {
    let sign = |owner| Some(SecretKey::from_seed(&seed(owner, 0)).sign(&draft.digest()));
    let signatures: Vec<_> = (0..size).map(sign).collect();
    Chain::new(draft.descriptor.verify_with(draft.service, &signatures).unwrap())
}

/// The successor and its plan, or the refusal.
fn propose(chain: &Chain, edits: &Edits) -> Result<(Successor, String), String> {
    let cluster = chain.current();
    let succession = Succession {
        cluster: chain.clusters()[0].digest(),
        predecessor: cluster.digest(),
        proposed_ms: PROPOSED_MS,
        expires_ms: 2 * PROPOSED_MS,
        last_seq: Seq::new(9),
    };
    let successor = edits.members(cluster).and_then(|members| edits.successor(cluster, members, succession));
    let successor = successor.map_err(|failure| failure.message().unwrap().to_owned())?;
    let plan = Plan::new(chain, &successor, &edits.cards().cloned().collect::<Vec<_>>())?.to_string();
    Ok((successor, plan.split_whitespace().collect::<Vec<_>>().join(" ")))
}

fn names(names: &[&str]) -> Vec<String> {
    names.iter().copied().map(str::to_owned).collect()
}

#[test]
fn the_order_of_the_cards_does_not_matter() {
    let digest = |owners: [u8; 4]| compose(owners.map(card).into(), &Terms::default(), None).unwrap().digest();
    assert_eq!(digest([0, 1, 2, 3]), digest([2, 0, 3, 1]));
}

#[test]
fn a_draft_with_an_altered_card_is_noticed() {
    let draft_with =
        |first| compose(vec![first, card(1), card(2), card(3)], &Terms::default(), None).unwrap().descriptor;
    let (own, other) = (card(0), card(5));
    let with_replica = |replica| Card { replica: Some(replica), ..card(0) };
    let replica = own.replica.clone().unwrap();
    for (forged, part) in [
        (card(0), None),
        (Card { operator: other.operator, ..card(0) }, Some("name or key")),
        (Card { client: other.client, ..card(0) }, Some("administrator")),
        (with_replica(Replica { address: "elsewhere:7600".to_owned(), ..replica.clone() }), Some("replica")),
        (with_replica(Replica { client: other.client.unwrap(), ..replica }), Some("replica")),
    ] {
        assert_eq!(altered(&draft_with(forged), &own), part);
    }
}

#[test]
fn more_than_f_replicas_with_something_in_common_get_a_warning() {
    let mut descriptor = chain(4).current().contents().clone();
    assert_eq!(warnings(&descriptor), [""; 0]);
    (descriptor.replicas[1].address, descriptor.replicas[3].operator) = ("10.0.0.2:7600".to_owned(), 2);
    let text = warnings(&descriptor).concat();
    assert!(text.contains("0, 1 share the network 10.0.0.0/24") && text.contains("2, 3 share the operator carol"));
}

#[test]
fn a_replacement_shows_who_leaves_and_who_comes() {
    let edits = Edits { replace: vec![(1, card(4))], remove_operators: names(&["bob"]), ..Edits::default() };
    let (successor, plan) = propose(&chain(4), &edits).unwrap();
    for line in ["- operator bob", "- replica 1 of bob", "- administrator bob", "+ replica 1 of erin", "quorum 3 3"] {
        assert!(plan.contains(line), "{line}: {plan}");
    }
    let operators: Vec<_> = successor.draft.descriptor.replicas.iter().map(|replica| replica.operator).collect();
    assert_eq!(operators, [0, 3, 1, 2]);
}

#[test]
fn f_and_the_threshold_follow_the_members_and_the_protocol() {
    let (_, plan) = propose(&chain(4), &Edits { add: (4..7).map(card).collect(), ..Edits::default() }).unwrap();
    assert!(plan.contains("~ quorum 3 5") && plan.contains("~ approvals needed 3 of 4 5 of 7"), "{plan}");
    let terms = Terms { protocol: Some(Protocol::Paxos), ..Terms::default() };
    assert_eq!(propose(&chain(5), &Edits { terms, ..Edits::default() }).unwrap().0.draft.descriptor.faults, 2);
}

#[test]
fn the_threshold_stays_when_the_same_operators_have_fewer_replicas() {
    let terms = Terms { faults: Some(0), ..Terms::default() };
    let (_, plan) = propose(&chain(4), &Edits { remove: vec![0], terms, ..Edits::default() }).unwrap();
    assert!(plan.contains("tolerate fewer faults") && plan.contains("approvals needed 3 of 4 3 of 4"), "{plan}");
}

#[test]
fn the_clients_of_replicas_are_renumbered_with_them() {
    let chain = chain(5);
    let (successor, plan) = propose(&chain, &Edits { remove: vec![1], ..Edits::default() }).unwrap();
    let mut expected = chain.current().contents().replica_clients();
    expected.remove(1);
    assert_eq!(successor.draft.descriptor.replica_clients(), expected);
    assert!(plan.contains("~ replica 2: number 2 becomes 1") && plan.contains("bob runs no replica"), "{plan}");
}

#[test]
fn a_rotation_keeps_the_places_of_the_replica_and_the_operator() {
    let (old, new) = (card(1), card(5));
    let replica = Card { replaces: Some(Retired(old.replica.unwrap().keys.signing.key)), operator: None, ..card(5) };
    let operator = Card { replaces: Some(Retired(old.operator.unwrap().key)), replica: None, ..card(5) };
    let (successor, _) = propose(&chain(4), &Edits { rotate: vec![replica, operator], ..Edits::default() }).unwrap();
    let (descriptor, expected) =
        (successor.draft.descriptor, Replica { address: "10.0.1.1:7600".to_owned(), ..new.replica.unwrap() });
    assert_eq!(descriptor.replicas[1], expected.entry(1));
    assert_eq!((&*descriptor.operators[1].name, descriptor.operators[1].key), ("bob", new.operator.unwrap().key));
}

#[test]
fn a_development_cluster_is_one_until_its_last_key_has_left() {
    let folder = tempfile::tempdir().unwrap();
    let chain = Chain::new(
        genesis::Ungoverned::default()
            .create(folder.path(), &DevOptions::local(4, 1, 7600, 7700).unwrap())
            .unwrap()
            .cluster,
    );
    let replace = (0..4).map(|owner| (owner.into(), card(owner))).collect();
    let edits = Edits { replace, remove_operators: names(&["dev"]), ..Edits::default() };
    let (_, plan) = propose(&chain, &edits).unwrap();
    assert!(plan.contains("stays a development cluster: 2 keys"), "{plan}");
    let (successor, _) = propose(&chain, &Edits { remove_clients: names(&["dev"]), ..edits }).unwrap();
    assert!(!successor.draft.descriptor.dev);
}

#[test]
fn what_would_stop_the_cluster_is_refused() {
    let with = |terms| Edits { terms, ..Edits::default() };
    for (edits, why) in [
        (Edits { remove: vec![4], ..Edits::default() }, "no replica 4"),
        (Edits { remove: vec![1, 1], ..Edits::default() }, "twice"),
        (Edits { remove: vec![0, 1, 2, 3], ..Edits::default() }, "make no cluster"),
        (Edits { add: vec![card(0)], ..Edits::default() }, "same key"),
        (Edits { moves: vec![(0, "10.0.1.1:7600".to_owned())], ..Edits::default() }, "same address"),
        (Edits { remove_operators: names(&["bob"]), ..Edits::default() }, "still run the replica"),
        (Edits { remove_clients: names(&NAMES[..4]), ..Edits::default() }, "no client would be left"),
        (with(Terms { faults: Some(2), ..Terms::default() }), "lower --faults"),
        (with(Terms { threshold: Some(5), ..Terms::default() }), "threshold must be"),
        (with(Terms { service: ServiceName::new("kv").ok(), ..Terms::default() }), "cannot be migrated"),
    ] {
        let refusal = propose(&chain(4), &edits).unwrap_err();
        assert!(refusal.contains(why), "{why}: {refusal}");
    }
}

#[test]
fn a_new_quota_keeps_the_level_and_a_new_store_keeps_the_quota() {
    let after = |terms: Terms, before| terms.service(ServiceName::new(before).ok().as_ref()).unwrap().unwrap();
    let quota = Terms { quota: "8GiB".parse().ok(), ..Terms::default() };
    assert_eq!(after(quota.clone(), "etcd/quota-1GiB/level-1").as_str(), "etcd/quota-8GiB/level-1");
    assert_eq!(after(quota, "etcd").as_str(), "etcd/quota-8GiB");
    let etcd = Terms { service: ServiceName::new("etcd").ok(), ..Terms::default() };
    assert!(after(etcd, "kv/quota-1GiB").as_str().starts_with("etcd/quota-1GiB/level-"));
}

#[test]
fn a_change_is_approved_neither_after_it_expires_nor_long_before_its_date() {
    let chain = chain(4);
    let (successor, _) = propose(&chain, &Edits { add: vec![card(4)], ..Edits::default() }).unwrap();
    let plan = Plan::new(&chain, &successor, &[]).unwrap();
    let times = [PROPOSED_MS / 2, PROPOSED_MS - 1000, 2 * PROPOSED_MS, 2 * PROPOSED_MS + 1];
    assert_eq!(times.map(|now_ms| plan.check_time(now_ms).is_ok()), [false, true, true, false]);
}

/// The replica at `position` consents with the voting key of `owner`, after a trial with this result.
fn consent(consents: &mut Consents<'_>, draft: &Draft, position: u16, owner: u8, result: &str) {
    let signature = SecretKey::from_seed(&seed(owner, 1)).sign(&consent_statement(&draft.digest()));
    let trial = Some(Trial { seq: Seq::new(1), root: Digest::of(result, &[]) });
    let answer = Answer::Consent(Consent { endorsement: Endorsement { position, signature }, trial });
    consents.on_reply(draft.descriptor.replicas[usize::from(position)].address.clone(), Ok(([0; 32], answer)));
}

#[test]
fn a_switch_needs_every_newcomer_with_a_valid_signature_and_the_usual_trial() {
    let chain = chain(4);
    let draft = propose(&chain, &Edits { replace: vec![(3, card(4))], ..Edits::default() }).unwrap().0.draft;
    let mut consents = Consents::new(chain.current().contents(), &draft);
    (0..3).for_each(|owner| consent(&mut consents, &draft, owner.into(), owner, "usual"));
    for (owner, result, is_enough) in [(3, "usual", false), (4, "other", false), (4, "usual", true)] {
        consent(&mut consents, &draft, 3, owner, result);
        assert_eq!(consents.are_enough(), is_enough, "{owner} {result}");
    }
}
