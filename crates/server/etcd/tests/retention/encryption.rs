//! The store guards declared prefixes, and the operators can take a false declaration back.

use crate::cluster::{Cluster, HONEST, OTHER, THIEF, text, undo_of};
use crate::governed::{id, public, secret};
use crate::joint::{ALICE, BOB};
use bytes::Bytes;
use synod_etcd::encryption::{
    ClientKeys, Declaration, Declined, EncryptionRequest, EncryptionResponse, Generation, GenerationId, MARKER,
    MAX_DECLARATIONS_OF_CLIENT, Rule, RuleState, Sealed, Succession, Terms, VALUE_VERSION,
};
use synod_etcd::{Answer, Error, Level, Operation, PutRequest, RequestOp, TxnRequest};
use synod_governance::{Action, Rights};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{Digest, Encode};
use synod_state::Space;
use synod_state::map::MerkleMap;

/// The seed of every owner's recovery key.
const RECOVERY: u8 = 77;

fn keys(client: u8) -> ClientKeys {
    ClientKeys { client: id(client), transport_key: public(100 + client) }
}

/// Terms with the generations from 1 on, of which the last is accepted. The store opens no box, so they have none.
fn terms(owner: u8, prefix: &str, generations: u8) -> Terms {
    let generation = |number| Generation { digest: Digest([number; 32]), for_recovery: Sealed([number; 80]) };
    Terms {
        prefix: text(prefix),
        succession: Succession::found(keys(owner), &Ed25519Signer::client(secret(owner)), &secret(RECOVERY)),
        number: generations.into(),
        generations: (1..=generations).map(generation).collect(),
        accepted: vec![GenerationId([generations; 8])],
        readers: Vec::new(),
        secrets: Bytes::new(),
    }
}

fn signed(owner: u8, terms: Terms) -> Declaration {
    terms.sign(&Ed25519Signer::client(secret(owner)))
}

/// A value that names a generation.
fn naming(generation: u8) -> Bytes {
    [MARKER, &[VALUE_VERSION], &[generation; 8], b"ciphertext"].concat().into()
}

impl Cluster {
    fn request(&mut self, client: u8, request: EncryptionRequest) -> Result<EncryptionResponse, Error> {
        match self.run(client, request.into()) {
            Answer::Encryption { response, .. } => Ok(*response),
            Answer::Refused(why) => Err(why),
            other => panic!("{other:?}"),
        }
    }

    fn rules(&mut self) -> Vec<Rule> {
        let answer = self.request(OTHER, EncryptionRequest::Rules { known: None });
        let Ok(EncryptionResponse::Rules { rules, .. }) = answer else { panic!("{answer:?}") };
        rules
    }

    fn offer(&mut self, sender: u8, declaration: Declaration) -> Result<EncryptionResponse, Error> {
        let present = self.rules().into_iter().find(|rule| rule.prefix == declaration.terms.prefix);
        self.request(sender, EncryptionRequest::Declare { declaration, replaces: present.map(|it| it.declaration) })
    }

    fn declare(&mut self, owner: u8, prefix: &str, generations: u8) {
        assert_eq!(self.offer(owner, signed(owner, terms(owner, prefix, generations))), Ok(EncryptionResponse::Done));
    }

    fn takes(&mut self, key: &str, value: Bytes) -> bool {
        self.write(OTHER, PutRequest { key: text(key), value, ..PutRequest::default() })
    }

    fn restrict(&mut self, client: u8, prefix: &str) {
        let rights = Rights { read: vec![text(prefix)], write: vec![text(prefix)], ..Rights::default() };
        self.decide(Action::Grant { client: id(client), rights });
    }
}

#[test]
fn below_a_declared_prefix_only_the_accepted_generation_is_stored() {
    let mut it = Cluster::of_edition();
    assert!(it.put(OTHER, "s/early", "plain"));
    it.declare(HONEST, "s/", 1);
    assert!(it.takes("s/a", naming(1)) && it.takes("s/a", Bytes::new()) && it.takes("s", text("plain")));
    assert!(!it.takes("s/a", text("plain")) && !it.takes("s/a", naming(2)) && !it.takes("s/", text("plain")));

    it.declare(HONEST, "s/", 2);
    assert!(it.takes("s/a", naming(2)) && !it.takes("s/a", naming(1)));
    assert!(it.write(OTHER, PutRequest { key: text("s/early"), ignore_value: true, ..PutRequest::default() }));

    it.declare(HONEST, "s/inner/", 3);
    assert!(it.takes("s/inner/a", naming(3)) && !it.takes("s/inner/a", naming(2)) && it.takes("s/z", naming(2)));
}

#[test]
fn a_plain_value_is_refused_in_every_kind_of_write() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let put = RequestOp::Put(PutRequest { key: text("s/a"), value: text("plain"), ..PutRequest::default() });
    let untaken = TxnRequest { failure: vec![put], ..TxnRequest::default() };
    let nested = TxnRequest { success: vec![RequestOp::Txn(untaken.clone())], ..TxnRequest::default() };
    for txn in [untaken, nested] {
        assert_eq!(it.run(OTHER, Operation::Txn(txn)), Answer::Refused(Error::PermissionDenied));
    }
    let key = text("s/a");
    let value = text("plain");
    it.result(OTHER, &synod_kv::Operation::Put { key: key.clone(), value: value.clone() });
    it.result(OTHER, &synod_kv::Operation::CompareAndSwap { key, expected: synod_kv::Expected::Absent, value });
    assert_eq!(it.get("s/a"), None);
}

#[test]
fn below_its_level_the_store_knows_no_declaration() {
    let mut it = Cluster::at_level(Level::LONG_HISTORIES, 5000);
    assert_eq!(it.request(HONEST, EncryptionRequest::Rules { known: None }), Err(Error::Malformed));
}

#[test]
fn only_the_owner_or_the_recovery_key_replaces_a_declaration() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 2);
    let declined = |why| Ok(EncryptionResponse::Declined(why));
    assert_eq!(it.offer(THIEF, signed(HONEST, terms(HONEST, "s/", 3))), Err(Error::PermissionDenied));
    assert_eq!(it.offer(HONEST, signed(THIEF, terms(HONEST, "s/", 3))), declined(Declined::Invalid));
    assert_eq!(it.offer(THIEF, signed(THIEF, terms(THIEF, "s/", 3))), declined(Declined::Outranked));
    assert_eq!(it.offer(HONEST, signed(HONEST, terms(HONEST, "s/", 1))), declined(Declined::Outranked));
    for prefix in ["s/inner/", "s", ""] {
        assert_eq!(it.offer(THIEF, signed(THIEF, terms(THIEF, prefix, 1))), declined(Declined::Overlaps));
    }
    let blind = EncryptionRequest::Declare { declaration: signed(HONEST, terms(HONEST, "s/", 3)), replaces: None };
    assert_eq!(it.request(HONEST, blind), declined(Declined::Changed));

    // A stolen owner cannot take earlier secrets away from the shares.
    let mut spoilt = terms(HONEST, "s/", 3);
    spoilt.generations[0].for_recovery = Sealed([0; 80]);
    assert_eq!(it.offer(HONEST, signed(HONEST, spoilt)), declined(Declined::Outranked));

    let key = secret(RECOVERY);
    let mut recovered = terms(HONEST, "s/", 1);
    let heir = Ed25519Signer::client(secret(OTHER));
    recovered.succession = recovered.succession.appoint(keys(OTHER), &heir, [&key, &key]).unwrap();
    assert_eq!(it.offer(OTHER, signed(OTHER, recovered)), Ok(EncryptionResponse::Done));
    assert_eq!(it.offer(HONEST, signed(HONEST, terms(HONEST, "s/", 9))), declined(Declined::Outranked));
}

#[test]
fn a_restricted_client_declares_and_fetches_only_its_own_prefixes_and_learns_all_rules() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    it.restrict(THIEF, "t/own/");
    assert_eq!(it.offer(THIEF, signed(THIEF, terms(THIEF, "t/", 1))), Err(Error::PermissionDenied));
    it.declare(THIEF, "t/own/", 1);
    assert_eq!(it.request(THIEF, EncryptionRequest::Fetch { prefix: text("s/") }), Err(Error::PermissionDenied));
    let listed = it.request(THIEF, EncryptionRequest::Rules { known: None });
    let Ok(EncryptionResponse::Rules { version, rules }) = listed else { panic!("{listed:?}") };
    assert_eq!(rules.len(), 2);
    assert_eq!(it.request(THIEF, EncryptionRequest::Rules { known: Some(version) }), Ok(EncryptionResponse::Unchanged));
}

#[test]
fn one_client_cannot_take_all_declarations() {
    let mut it = Cluster::of_edition();
    for number in 0..MAX_DECLARATIONS_OF_CLIENT {
        it.declare(THIEF, &format!("t/{number}/"), 1);
    }
    let further = signed(THIEF, terms(THIEF, "u/", 1));
    assert_eq!(it.offer(THIEF, further), Ok(EncryptionResponse::Declined(Declined::TooMany)));
    it.declare(THIEF, "t/0/", 2);
    it.declare(HONEST, "s/", 1);
}

#[test]
fn only_a_vote_ends_a_rule_and_the_declaration_stays() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let end = Operation::from(EncryptionRequest::End { prefix: text("s/") }).to_bytes();
    it.send(HONEST, &end);
    let action = Action::Execute { operations: vec![end.into()] };
    it.propose(ALICE, action.clone());
    assert!(!it.put(OTHER, "s/a", "plain"));
    it.propose(BOB, action);
    assert!(it.put(OTHER, "s/a", "plain"));
    let kept = it.request(OTHER, EncryptionRequest::Fetch { prefix: text("s/") });
    assert!(matches!(kept, Ok(EncryptionResponse::Declared { rule, .. }) if rule.state == RuleState::Ended));
}

#[test]
fn below_a_rule_that_has_ended_the_open_rule_around_it_holds() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    it.declare(HONEST, "s/inner/", 2);
    let end = Operation::from(EncryptionRequest::End { prefix: text("s/inner/") }).to_bytes();
    let action = Action::Execute { operations: vec![end.into()] };
    it.propose(ALICE, action.clone());
    it.propose(BOB, action);
    assert!(!it.takes("s/inner/a", text("plain")));
    assert!(!it.takes("s/inner/a", naming(2)));
    assert!(it.takes("s/inner/a", naming(1)));
}

#[test]
fn an_undo_ends_the_declarations_of_a_thief_and_reverses_no_rotation() {
    let mut it = Cluster::of_edition();
    it.declare(THIEF, "own/", 1);
    it.put(OTHER, "shop/hat", "red");
    let before = it.revision();
    it.declare(THIEF, "own/", 2);
    it.declare(THIEF, "shop/", 1);
    it.declare(HONEST, "s/", 1);
    assert!(it.write(THIEF, PutRequest { key: text("shop/hat"), value: naming(1), ..PutRequest::default() }));
    assert!(!it.put(OTHER, "shop/hat", "green"));

    let lines = it.undo(undo_of(id(THIEF), before));
    assert_eq!(lines.iter().map(|(_, subject)| subject).collect::<Vec<_>>(), ["end-encryption:shop/", "shop/hat"]);
    assert_eq!(it.get("shop/hat").unwrap(), "red");
    assert!(it.put(OTHER, "shop/hat", "green") && !it.put(OTHER, "s/a", "plain"));
    assert!(it.takes("own/a", naming(2)) && !it.takes("own/a", naming(1)));
    it.declare(HONEST, "shop/", 1);
}

#[test]
fn a_declaration_is_removed_only_by_a_vote_that_names_it_after_its_rule_has_ended() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let fetch = |it: &mut Cluster| match it.request(OTHER, EncryptionRequest::Fetch { prefix: text("s/") }) {
        Ok(EncryptionResponse::Declared { rule, .. }) => Some(rule.declaration),
        _ => None,
    };
    let vote = |it: &mut Cluster, request: EncryptionRequest| {
        let action = Action::Execute { operations: vec![Operation::from(request).to_bytes().into()] };
        [ALICE, BOB].into_iter().for_each(|voter| drop(it.propose(voter, action.clone())));
    };
    let declaration = fetch(&mut it).unwrap();
    let remove = |declaration| EncryptionRequest::Remove { prefix: text("s/"), declaration };
    vote(&mut it, remove(declaration));
    (0..2).for_each(|_| vote(&mut it, EncryptionRequest::End { prefix: text("s/") }));
    vote(&mut it, remove(synod_kernel::Digest::ZERO));
    it.send(HONEST, &Operation::from(remove(declaration)).to_bytes());
    assert_eq!(fetch(&mut it), Some(declaration));
    vote(&mut it, remove(declaration));
    assert_eq!(fetch(&mut it), None);
}

#[test]
fn a_backup_of_the_current_state_has_the_declarations_and_a_restore_closes_their_prefixes() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let state = it.service.seal();
    let excerpt = synod_etcd::current_state();
    let mut backup = MerkleMap::new();
    for (key, value) in state.map().iter().filter(|(key, _)| excerpt.has_in_range(key)) {
        backup.insert(key, value).unwrap();
    }
    synod_etcd::restore(&mut Space::new(&mut backup), |revision| revision.next());
    it.service = it.service.with_state(Some(backup));
    assert_eq!(it.rules().iter().map(|rule| rule.state).collect::<Vec<_>>(), [RuleState::Restored]);
}

#[test]
fn below_a_restored_prefix_no_value_is_stored_until_its_owner_declares_it_again() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let mut backup = it.service.seal().map().clone();
    synod_etcd::restore(&mut Space::new(&mut backup), |revision| revision.next());
    it.service = it.service.with_state(Some(backup));
    assert!(!it.takes("s/a", text("plain")));
    assert!(!it.takes("s/a", naming(1)));
    assert!(it.takes("t", text("plain")));

    it.declare(HONEST, "s/", 2);
    assert!(it.takes("s/a", naming(2)));
}
