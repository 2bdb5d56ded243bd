//! The store guards declared prefixes, and the operators can take a false declaration back.

use crate::cluster::{Cluster, HONEST, OTHER, THIEF, text, undo_of};
use crate::governed::{GUEST, id, public, secret};
use crate::joint::{ALICE, BOB};
use bytes::Bytes;
use synod_etcd::encryption::{
    ClientKeys, Declaration, Declined, EncryptionRequest, EncryptionResponse, Generation, GenerationId, MARKER,
    MAX_DECLARATIONS_OF_CLIENT, Reader, Rule, RuleState, Sealed, Standing, Succession, Terms, VALUE_VERSION,
};
use synod_etcd::history::Undo;
use synod_etcd::{Answer, Error, Level, MAX_KEY_BYTES, Operation, PutRequest, RequestOp, TxnRequest};
use synod_governance::{Action, Rights, SystemOperation};
use synod_kernel::ed25519::Ed25519Signer;
use synod_kernel::{Digest, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Space, StateMachine};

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

    fn states(&mut self) -> Vec<RuleState> {
        self.rules().iter().map(|rule| rule.state).collect()
    }

    fn end_rule(&mut self, prefix: &str) {
        let end = Operation::from(EncryptionRequest::End { prefix: text(prefix) }).to_bytes();
        let action = Action::Execute { operations: vec![end.into()] };
        self.propose(ALICE, action.clone());
        self.propose(BOB, action);
    }

    /// Has the honest client take a prefix of the thief over, with the recovery key.
    fn recover(&mut self, prefix: &str) {
        let key = secret(RECOVERY);
        let heir = Ed25519Signer::client(secret(HONEST));
        let mut recovered = terms(THIEF, prefix, 2);
        recovered.succession = recovered.succession.appoint(keys(HONEST), &heir, [&key, &key]).unwrap();
        assert_eq!(self.offer(HONEST, signed(HONEST, recovered)), Ok(EncryptionResponse::Done));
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
    // A declaration still takes its place when its rule has ended, and when it has got another owner.
    it.end_rule("t/1/");
    it.recover("t/2/");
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
    it.end_rule("s/inner/");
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

#[test]
fn a_restored_prefix_stays_with_its_owner_and_a_rule_that_has_ended_stays_so() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "ended/", 1);
    it.declare(HONEST, "s/", 1);
    it.end_rule("ended/");
    let mut backup = it.service.seal().map().clone();
    synod_etcd::restore(&mut Space::new(&mut backup), |revision| revision.next());
    it.service = it.service.with_state(Some(backup));
    assert_eq!(it.states(), [RuleState::Ended, RuleState::Restored]);

    for (prefix, why) in [("s/", Declined::Outranked), ("s/inner/", Declined::Overlaps), ("s", Declined::Overlaps)] {
        let answer = it.offer(THIEF, signed(THIEF, terms(THIEF, prefix, 2)));
        assert_eq!(answer, Ok(EncryptionResponse::Declined(why)), "{prefix}");
    }
    it.declare(OTHER, "ended/inner/", 1);
}

#[test]
fn a_prefix_whose_rule_has_ended_is_not_declared_again_inside_that_of_another_owner() {
    let mut it = Cluster::of_edition();
    it.declare(THIEF, "s/inner/", 1);
    it.end_rule("s/inner/");
    it.declare(HONEST, "s/", 1);
    let again = signed(THIEF, terms(THIEF, "s/inner/", 2));
    assert_eq!(it.offer(THIEF, again), Ok(EncryptionResponse::Declined(Declined::Overlaps)));
}

#[test]
fn a_value_needs_the_marker_the_version_and_a_whole_generation() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let header_bytes = MARKER.len() + 1 + 8;
    assert!(it.takes("s/a", naming(1).slice(..header_bytes)));
    assert!(!it.takes("s/a", naming(1).slice(..header_bytes - 1)));
    for place in 0..header_bytes {
        let mut value = naming(1).to_vec();
        value[place] ^= 2;
        assert!(!it.takes("s/a", value.into()), "byte {place}");
    }
}

#[test]
fn a_plain_value_is_refused_behind_any_other_step_of_a_transaction() {
    let mut it = Cluster::of_edition();
    it.declare(HONEST, "s/", 1);
    let put = |key, value| RequestOp::Put(PutRequest { key: text(key), value, ..PutRequest::default() });
    for first in [put("s/a", naming(1)), put("t", text("plain")), RequestOp::Txn(TxnRequest::default())] {
        let txn = TxnRequest { success: vec![first, put("s/b", text("plain"))], ..TxnRequest::default() };
        assert_eq!(it.run(OTHER, Operation::Txn(txn)), Answer::Refused(Error::PermissionDenied));
    }
}

#[test]
fn the_right_to_read_a_prefix_is_no_right_to_declare_it() {
    let mut it = Cluster::of_edition();
    let rights = Rights { write: vec![text("t/")], ..Rights::full() };
    it.decide(Action::Grant { client: id(THIEF), rights });
    assert_eq!(it.offer(THIEF, signed(THIEF, terms(THIEF, "s/", 1))), Err(Error::PermissionDenied));
}

#[test]
fn a_declaration_is_for_its_readers_for_auditors_and_for_clients_with_a_right_to_some_of_its_keys() {
    let mut it = Cluster::of_edition();
    let readers = [HONEST, OTHER].map(|client| Reader { keys: keys(client), sealed: Sealed([0; 80]) }).into();
    let declaration = signed(HONEST, Terms { readers, ..terms(HONEST, "s/", 1) });
    assert_eq!(it.offer(HONEST, declaration), Ok(EncryptionResponse::Done));
    it.restrict(OTHER, "t/");
    let fetch = EncryptionRequest::Fetch { prefix: text("s/") };
    assert!(it.request(OTHER, fetch.clone()).is_ok(), "a reader");
    assert!(it.request(ALICE, fetch.clone()).is_ok(), "an auditor");

    for (read, write, is_allowed) in [("t/", "u/", false), ("s/inner/", "u/", true), ("t/", "s", true)] {
        let rights = Rights { read: vec![text(read)], write: vec![text(write)], ..Rights::default() };
        it.decide(Action::Grant { client: id(THIEF), rights });
        assert_eq!(it.request(THIEF, fetch.clone()).is_ok(), is_allowed, "{read} and {write}");
    }
}

#[test]
fn a_revoked_client_counts_as_revoked_even_if_it_was_suspended_and_a_stranger_as_good() {
    let mut it = Cluster::of_edition();
    it.govern(ALICE, &SystemOperation::Suspend { client: id(THIEF) }).unwrap();
    it.govern(BOB, &SystemOperation::Suspend { client: id(OTHER) }).unwrap();
    it.decide(Action::Revoke { client: id(THIEF) });
    let ask = EncryptionRequest::Standings { clients: [THIEF, OTHER, HONEST, ALICE, GUEST].map(id).into() };
    let mut standings = vec![Standing::Revoked, Standing::Suspended, Standing::Good, Standing::Good, Standing::Good];
    assert_eq!(it.request(HONEST, ask.clone()), Ok(EncryptionResponse::Standings(standings.clone())));

    it.decide(Action::Resume { client: id(OTHER) });
    standings[1] = Standing::Good;
    assert_eq!(it.request(HONEST, ask), Ok(EncryptionResponse::Standings(standings)));
}

#[test]
fn a_fingerprint_finds_no_revoked_client_and_nothing_for_a_client_without_rights() {
    let mut it = Cluster::of_edition();
    let find = EncryptionRequest::Find(keys(THIEF).fingerprint());
    assert_eq!(it.request(HONEST, find.clone()), Ok(EncryptionResponse::Found(keys(THIEF))));
    it.decide(Action::Grant { client: id(OTHER), rights: Rights::default() });
    assert_eq!(it.request(OTHER, find.clone()), Err(Error::PermissionDenied));
    it.decide(Action::Revoke { client: id(THIEF) });
    assert_eq!(it.request(HONEST, find), Ok(EncryptionResponse::Absent));
}

#[test]
fn five_declarations_or_searches_use_up_the_share_of_a_batch() {
    let mut it = Cluster::of_edition();
    let forged = EncryptionRequest::Declare { declaration: signed(OTHER, terms(THIEF, "s/", 1)), replaces: None };
    let find = EncryptionRequest::Find(keys(HONEST).fingerprint());
    for heavy in [forged, find] {
        let mut operations = vec![Operation::from(heavy); 6];
        operations.push(EncryptionRequest::Rules { known: None }.into());
        operations.push(EncryptionRequest::Fetch { prefix: text("s/") }.into());
        let answers = it.run_together(THIEF, &operations);
        assert!(answers[..5].iter().all(|answer| matches!(answer, Answer::Encryption { .. })), "{answers:?}");
        assert_eq!(answers[5..], [const { Answer::Refused(Error::Postponed) }; 3]);
    }
}

#[test]
fn a_declaration_or_a_search_that_is_not_ordered_is_postponed() {
    let it = Cluster::of_edition();
    let forged = EncryptionRequest::Declare { declaration: signed(OTHER, terms(THIEF, "s/", 1)), replaces: None };
    for heavy in [forged, EncryptionRequest::Find(keys(HONEST).fingerprint())] {
        let operation = Operation::from(heavy).to_bytes().into();
        let answer =
            it.service.read_by(id(THIEF), Seq::new(it.seq), &operation, &mut |store, space, context, bytes| {
                Some(store.apply(space, context, bytes))
            });
        assert_eq!(Answer::parse(&answer.unwrap()), Ok(Answer::Refused(Error::Postponed)));
    }
}

#[test]
fn a_client_that_has_used_up_its_history_declares_nothing_and_still_learns_the_rules() {
    let mut it = Cluster::of_edition();
    let values = ["x", "y"].map(|letter| letter.repeat(10_000));
    let written = values.iter().cycle().take(20).take_while(|value| it.put(OTHER, "key", value)).count();
    assert!(written < 20);
    assert_eq!(it.offer(OTHER, signed(OTHER, terms(OTHER, "s/", 1))), Err(Error::NoSpace));
    assert_eq!(it.rules(), []);
}

#[test]
fn an_undo_leaves_the_rule_that_an_heir_has_recovered_from_its_client() {
    let mut it = Cluster::of_edition();
    it.put(OTHER, "key", "value");
    let before = it.revision();
    it.declare(THIEF, "s/", 1);
    it.recover("s/");
    assert_eq!(it.undo(undo_of(id(THIEF), before)), []);
    assert_eq!(it.states(), [RuleState::Open]);
}

#[test]
fn an_undo_below_a_prefix_ends_all_rules_there_and_none_around_or_beside_it() {
    let mut it = Cluster::of_edition();
    it.put(OTHER, "key", "value");
    let before = it.revision();
    for prefix in ["a/", "a/inner/", "a/inner/most/", "b/"] {
        it.declare(THIEF, prefix, 1);
    }
    it.undo(Undo { prefix: text("a/inner/"), ..undo_of(id(THIEF), before) });
    assert_eq!(it.states(), [RuleState::Open, RuleState::Ended, RuleState::Ended, RuleState::Open]);
}

#[test]
fn the_rule_for_the_longest_prefix_can_be_previewed_and_undone() {
    let mut it = Cluster::of_edition();
    it.put(OTHER, "key", "value");
    let before = it.revision();
    it.declare(THIEF, &"p".repeat(MAX_KEY_BYTES), 1);
    assert_eq!(it.undo(undo_of(id(THIEF), before)).len(), 1);
    assert_eq!(it.states(), [RuleState::Ended]);
}
