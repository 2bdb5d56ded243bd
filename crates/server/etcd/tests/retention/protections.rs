//! What a client with a stolen key cannot get, hide or have others pay for.

use crate::cluster::{BUDGET, Cluster, HONEST, OTHER, RETENTION, THIEF, text, undo_of};
use crate::governed::id;
use crate::joint::{ALICE, BOB, CLOCKS};
use synod_etcd::encryption::EncryptionRequest;
use synod_etcd::history::{Effect, HistoryAnswer, HistoryRequest, Reach, Undo};
use synod_etcd::{Answer, AuthRequest, Caller, Error, EventsRequest, KeyRange, LeaseId, Operation, PutRequest};
use synod_etcd::{RangeRequest, Request, Revision};
use synod_governance::{Action, Rights, SystemOperation};
use synod_kernel::{Encode, Seq};
use synod_state::StateMachine;

#[test]
fn neither_one_client_nor_an_account_of_several_exceeds_one_budget_of_live_bytes() {
    for sharers in [&[][..], &[HONEST, THIEF]] {
        let mut it = Cluster::of_edition();
        let value = "x".repeat(10_000);
        sharers.iter().for_each(|client| it.join(*client, Some("shop")));
        let written = (0..7).take_while(|key| it.put(THIEF, &format!("{key}"), &value)).count() as u64;
        assert_eq!(written, BUDGET.live_bytes / 10_000, "{sharers:?}");
    }
}

#[test]
fn the_expired_records_of_a_sharer_are_refunded_to_its_account() {
    let mut it = Cluster::of_edition();
    it.join(THIEF, Some("shop"));
    it.grant(THIEF, 7);
    it.revoke(THIEF, 7);
    assert!(it.usage(THIEF).history.used_bytes > 0);
    it.pass(RETENTION + 200);
    assert_eq!(it.accounts(), []);
}

#[test]
fn a_replaced_value_is_history_of_its_writer_and_does_not_count_for_the_quota() {
    let mut it = Cluster::of_edition();
    it.put(THIEF, "key", &"x".repeat(10_000));
    it.put(HONEST, "key", "");
    let charged = [THIEF, HONEST].map(|client| it.service.audit_log().account(id(client)).unwrap().history_bytes);
    assert!(charged[0] >= 10_000 && charged[1] < 1000, "{charged:?}");
    let Answer::Status { bytes, .. } = it.run(HONEST, Operation::Status) else { panic!() };
    assert!(bytes < 10_000, "{bytes}");
}

#[test]
fn without_the_edition_the_writer_of_a_key_answers_for_its_deletion_at_the_end_of_a_lease() {
    for expires in [true, false] {
        let mut it = Cluster::before_edition(5000);
        it.grant(HONEST, 7);
        it.put_with(THIEF, "key", "", 7);
        if expires {
            assert!(it.expire(7));
        } else {
            it.revoke(HONEST, 7);
        }
        let answer = it.ask(HistoryRequest::Key { key: text("key"), from: None, with_values: false });
        let HistoryAnswer::Key { changes, .. } = answer else { panic!("{answer:?}") };
        assert_eq!((changes.len(), &*changes[0].by.client.name), (2, "thief"), "expires: {expires}");
    }
}

#[test]
fn an_undo_attaches_no_key_to_a_later_lease_with_the_id_of_its_own() {
    let mut it = Cluster::of_edition();
    it.grant(HONEST, 7);
    it.put_with(HONEST, "key", "good", 7);
    let good = it.revision();
    it.revoke(THIEF, 7);
    it.grant(OTHER, 7);
    assert!(it.undo(undo_of(id(THIEF), good)).contains(&(Effect::LeaseEnded, text("key"))));
    assert_eq!(it.get("key"), None);
}

#[test]
fn an_undo_covers_an_expiry_after_its_last_revision_if_it_covers_the_attachment() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "key", "good");
    it.grant(HONEST, 7);
    let good = it.revision();
    it.write(THIEF, PutRequest { key: text("key"), lease: LeaseId::new(7), ignore_value: true, ..Default::default() });
    let until = Some(Revision::new(it.revision()));
    assert!(it.expire(7));
    it.undo(Undo { until, ..undo_of(id(THIEF), good) });
    assert_eq!(it.get("key").as_deref(), Some("good"));
}

#[test]
fn a_client_that_may_preview_an_undo_cannot_begin_it() {
    let mut it = Cluster::of_edition();
    it.put(OTHER, "key", "good");
    let undo = undo_of(id(OTHER), 1);
    let mut ask = |request| HistoryAnswer::parse(&it.result(ALICE, &request)).unwrap();
    assert!(matches!(
        ask(HistoryRequest::to_preview(undo.clone(), Reach::Newest, None)),
        HistoryAnswer::Preview { .. }
    ));
    assert!(matches!(ask(HistoryRequest::to_begin(undo, Reach::Newest)), HistoryAnswer::Refused(_)));
}

#[test]
fn the_hash_of_a_password_needs_the_right_to_logins() {
    let mut it = Cluster::of_edition();
    it.decide(Action::Grant { client: id(HONEST), rights: Rights { logins: true, ..Rights::full() } });
    let name = || "root".to_owned();
    let requests = [
        AuthRequest::UserAdd { name: name(), password: Some(text("hash")) },
        AuthRequest::UserGrantRole { name: name(), role: name() },
        AuthRequest::Enable,
    ];
    let operations = requests.map(|request| Operation::Auth(request).to_bytes().into()).into();
    let action = Action::Execute { operations };
    it.propose(ALICE, action.clone());
    it.propose(BOB, action);
    let ask = Operation::Auth(AuthRequest::UserPassword { name: name() });
    let answer = it.run(HONEST, ask.clone());
    assert!(matches!(answer, Answer::Auth { .. }), "{answer:?}");
    assert_eq!(it.run(THIEF, ask), Answer::Refused(Error::PermissionDenied));
}

#[test]
fn a_read_that_is_not_ordered_has_the_rights_of_its_client_too() {
    let mut it = Cluster::of_edition();
    it.decide(Action::Grant { client: id(THIEF), rights: Rights { read: vec![text("a")], ..Rights::default() } });
    let read = |key| {
        let range = Operation::Range(RangeRequest { range: KeyRange::one(text(key)), ..Default::default() });
        let range = range.to_bytes().into();
        let answer =
            it.service.read_by(id(THIEF), Seq::new(it.seq), &range, &mut |store, space, context, operation| {
                Some(store.apply(space, context, operation))
            });
        Answer::parse(&answer.unwrap()).unwrap()
    };
    assert!(matches!(read("a"), Answer::Range(_)));
    assert_eq!(read("b"), Answer::Refused(Error::PermissionDenied));
}

#[test]
fn no_history_expires_while_an_undo_runs() {
    let mut it = Cluster::before_edition(1).adopt_edition();
    (0..40).for_each(|key| assert!(it.put(THIEF, &format!("{key}"), "junk")));
    it.pass(RETENTION - 120);
    it.begin(HistoryRequest::Undo(undo_of(id(THIEF), 1)));
    let before = it.timed().0.expired;
    for _ in 0..6 {
        let report = SystemOperation::Tick(it.tick_report(60_000, 0));
        CLOCKS[..3].iter().for_each(|clock| drop(it.answer(*clock, &report)));
    }
    assert_eq!(it.timed().0.expired, before);
    it.pass(120);
    assert!(it.timed().0.expired > before && it.contents_at(0).unwrap().is_empty());
}

#[test]
fn a_user_without_the_role_root_gets_neither_retained_events_nor_declarations() {
    let mut it = Cluster::of_edition();
    let requests = [
        AuthRequest::UserAdd { name: "ann".into(), password: None },
        AuthRequest::UserAdd { name: "root".into(), password: None },
        AuthRequest::UserGrantRole { name: "root".into(), role: "root".into() },
        AuthRequest::Enable,
    ];
    let operations = requests.map(|request| Operation::Auth(request).to_bytes().into()).into();
    let action = Action::Execute { operations };
    it.propose(ALICE, action.clone());
    it.propose(BOB, action);
    let events = Operation::RetainedEvents(EventsRequest { range: KeyRange::one("key"), ..Default::default() });
    for operation in [events, EncryptionRequest::Fetch { prefix: text("s/") }.into()] {
        for (name, is_denied) in [("ann", true), ("root", false)] {
            let caller = Some(Caller::User { name: name.into(), login: None });
            let answer = Answer::parse(&it.result(HONEST, &Request { caller, operation: operation.clone() })).unwrap();
            assert_eq!(answer == Answer::Refused(Error::PermissionDenied), is_denied, "{name}: {operation:?}");
        }
    }
}
