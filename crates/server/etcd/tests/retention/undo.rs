//! An undo covers whatever its client has caused, in any order with other undos.

use crate::budgets::change_something;
use crate::cluster::{Cluster, HONEST, OTHER, THIEF, text, undo_of};
use crate::governed::id;
use synod_etcd::history::{Deed, Effect, HistoryAnswer, HistoryRequest, Place, Undo};
use synod_etcd::{Answer, AuthRequest, AuthResponse, KeyRange, LeaseId, Operation, Permission, PermissionKind};
use synod_etcd::{Position, PutRequest, Revision};
use synod_governance::audit::{LeaseEnd, OPERATORS};
use synod_governance::{Action, Rights};
use synod_testkit::chooser::Seeded;

fn attach(it: &mut Cluster, client: u8, key: &str, lease: i64) {
    assert!(it.write(
        client,
        PutRequest { key: text(key), lease: LeaseId::new(lease), ignore_value: true, ..Default::default() }
    ));
}

#[test]
fn keys_come_back_that_a_victim_has_deleted_by_revoking_what_it_took_for_its_lease() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "ledger", "100");
    it.grant(HONEST, 7);
    let good = it.revision();
    it.revoke(THIEF, 7);
    it.grant(THIEF, 7);
    attach(&mut it, THIEF, "ledger", 7);
    it.revoke(HONEST, 7);
    let answer = it.ask(HistoryRequest::Key { key: text("ledger"), from: None, with_values: false });
    let HistoryAnswer::Key { changes, .. } = answer else { panic!() };
    let [thief, honest] = [THIEF, HONEST].map(|client| Some(id(client)));
    assert_eq!(changes[0].deed, Deed::LeaseEnd(LeaseEnd { granted_by: thief, attached_by: thief, revoked_by: honest }));
    assert_eq!(changes[0].by.client.name, "thief");
    assert_eq!(it.undo(undo_of(id(THIEF), good)), [(Effect::Restore, text("ledger"))]);
    assert_eq!(it.get("ledger").unwrap(), "100");
}

#[test]
fn each_cause_of_the_end_of_a_lease_covers_the_deletion_and_nobody_else_does() {
    for (granter, attacher, revoker) in [
        (THIEF, HONEST, None),
        (THIEF, HONEST, Some(HONEST)),
        (HONEST, THIEF, None),
        (HONEST, HONEST, Some(THIEF)),
        (HONEST, HONEST, Some(OTHER)),
    ] {
        let mut it = Cluster::of_edition();
        it.put(HONEST, "key", "first");
        let good = it.revision();
        it.grant(granter, 7);
        attach(&mut it, attacher, "key", 7);
        assert!(it.write(
            HONEST,
            PutRequest { key: text("key"), value: text("second"), ignore_lease: true, ..Default::default() }
        ));
        match revoker {
            Some(revoker) => it.revoke(revoker, 7),
            None => assert!(it.expire(7)),
        }
        let is_a_cause = [Some(granter), Some(attacher), revoker].contains(&Some(THIEF));
        assert_eq!(it.undo(undo_of(id(THIEF), good)).contains(&(Effect::LeaseEnded, text("key"))), is_a_cause);
        it.undo(Undo { drops_leases: true, ..undo_of(id(THIEF), good) });
        assert_eq!(it.get("key").as_deref(), is_a_cause.then_some("second"), "{granter} {attacher} {revoker:?}");
    }
}

#[test]
fn a_thief_stays_the_cause_of_an_attachment_that_an_earlier_undo_has_restored() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "ledger", "100");
    it.grant(HONEST, 7);
    let good = it.revision();
    attach(&mut it, THIEF, "ledger", 7);
    it.put(THIEF, "ledger", "0");
    it.undo(undo_of(id(THIEF), good + 1));
    it.revoke(HONEST, 7);
    assert_eq!(it.undo(undo_of(id(THIEF), good)), [(Effect::Restore, text("ledger"))]);
    assert_eq!(it.get("ledger").unwrap(), "100");
}

#[test]
fn the_leases_of_a_thief_end_unless_other_keys_depend_on_them() {
    for step in [1, 5000] {
        let mut it = Cluster::before_edition(step).adopt_edition();
        it.grant(THIEF, 1);
        it.put(HONEST, "key", "good");
        let good = it.revision();
        [2, 3, -4].into_iter().for_each(|lease| it.grant(THIEF, lease));
        it.grant(HONEST, 5);
        attach(&mut it, THIEF, "key", 2);
        ["a", "b"].into_iter().for_each(|key| assert!(it.put_with(THIEF, key, "junk", 3)));
        it.put_with(HONEST, "lock", "mine", 3);
        let leases: Vec<_> =
            it.undo(undo_of(id(THIEF), good)).into_iter().filter(|it| it.0 >= Effect::EndLease).collect();
        let expected = [(Effect::EndLease, 2), (Effect::KeepLease, 3), (Effect::EndLease, -4_i64)];
        assert_eq!(leases, expected.map(|(effect, lease)| (effect, text(&format!("{lease:016x}")))));
        assert_eq!(it.leases(), [1, 3, 5]);
        assert_eq!([it.get("key").unwrap(), it.get("lock").unwrap()], ["good", "mine"]);
    }
}

#[test]
fn two_thieves_are_undone_in_either_order_whatever_they_have_done_in_turns() {
    let clusters = [1, 2, 3].map(|step| Cluster::before_edition(step).adopt_edition());
    for (turns, order) in (0..256).flat_map(|turns| [[THIEF, OTHER], [OTHER, THIEF]].map(|order| (turns, order))) {
        let Cluster { cluster, service, seq } = &clusters[turns % 3];
        let mut it = Cluster { cluster: cluster.clone(), service: service.clone(), seq: *seq };
        it.put(HONEST, "key", "good");
        let good = it.revision();
        for turn in (0..4).map(|position| turns >> (2 * position)) {
            let client = if turn & 1 == 0 { THIEF } else { OTHER };
            assert!(if turn & 2 == 0 { it.put(client, "key", "bad") } else { it.delete(client, "key") });
        }
        order.into_iter().for_each(|client| drop(it.undo(undo_of(id(client), good))));
        assert_eq!(it.get("key").as_deref(), Some("good"), "turns {turns:08b}, {order:?}");
    }
}

#[test]
fn an_undo_passes_over_an_earlier_theft_but_never_over_an_honest_change() {
    let mut it = Cluster::of_edition();
    ["kept", "restored"].into_iter().for_each(|key| assert!(it.put(HONEST, key, "good") && it.put(THIEF, key, "bad")));
    it.put(HONEST, "kept", "newer");
    let later = it.revision();
    ["kept", "restored"].into_iter().for_each(|key| assert!(it.put(OTHER, key, "worse")));
    assert!(it.undo(undo_of(id(THIEF), 1)).iter().all(|(effect, _)| *effect == Effect::Conflict));
    it.undo(undo_of(id(OTHER), later));
    assert_eq!([it.get("kept").unwrap(), it.get("restored").unwrap()], ["newer", "good"]);
}

#[test]
fn an_undo_can_be_undone_and_then_counts_no_longer() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "key", "first");
    it.put(OTHER, "key", "second");
    it.put(OTHER, "new", "yes");
    let (begun, before) = (it.revision(), it.contents_at(0));
    it.undo(undo_of(id(OTHER), 1));
    assert_eq!(it.get("key").unwrap(), "first");
    it.undo(undo_of(OPERATORS, begun));
    assert_eq!(it.contents_at(0), before);
    it.put(THIEF, "key", "bad");
    it.undo(undo_of(id(THIEF), 1));
    assert_eq!(it.contents_at(0), before);
}

#[test]
fn a_key_that_has_gone_when_an_undo_was_taken_back_returns_with_the_next_undo() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "key", "good");
    let good = it.revision();
    it.grant(THIEF, 7);
    attach(&mut it, THIEF, "key", 7);
    it.undo(undo_of(id(THIEF), good));
    assert_eq!(it.undo(undo_of(OPERATORS, good + 1)), [(Effect::LeaseEnded, text("key"))]);
    assert_eq!(it.undo(undo_of(id(THIEF), good)), [(Effect::Restore, text("key"))]);
    assert_eq!(it.get("key").unwrap(), "good");
}

#[test]
fn the_preview_names_a_key_that_stays_on_the_lease_to_which_the_thief_has_attached_it() {
    let mut it = Cluster::of_edition();
    it.put(HONEST, "key", "good");
    it.grant(HONEST, 7);
    let good = it.revision();
    attach(&mut it, THIEF, "key", 7);
    it.write(HONEST, PutRequest { key: text("key"), value: text("newer"), ignore_lease: true, ..Default::default() });
    assert_eq!(it.undo(undo_of(id(THIEF), good)), [(Effect::KeepAttachment, text("key"))]);
}

#[test]
fn without_the_edition_a_preview_from_any_place_has_the_result_that_it_had_in_0_8_0() {
    let mut it = Cluster::before_edition(5000);
    ["first", "second"].into_iter().for_each(|value| assert!(it.put(HONEST, "key", value)));
    let undo = Undo { client: None, ..undo_of(id(THIEF), it.revision()) };
    let preview = |from| HistoryRequest::Preview { undo: undo.clone(), from: Some(from) };
    let (key, change) = (text("key"), Position { revision: Revision::new(2), index: 0 });
    let answer = it.ask(preview(Place::Keys { key: key.clone(), change: Some(change), has_undone: true }));
    assert!(matches!(&answer, HistoryAnswer::Preview { planned, .. } if planned[0].effect == Effect::Restore));
    let walk = Place::Changes { key: key.clone(), change, has_undone: true, is_blocked: false, latest: None };
    for unknown in [walk, Place::Leases { lease: LeaseId::NONE, key }] {
        assert!(matches!(Answer::parse(&it.result(HONEST, &preview(unknown))), Ok(Answer::Refused(_))));
    }
}

#[test]
fn the_size_of_its_steps_does_not_change_what_an_undo_does() {
    for seed in 0..30 {
        let [small, large] = [1, 5000].map(|step| {
            let (mut it, mut dice) = (Cluster::before_edition(step).adopt_edition(), Seeded::new(seed));
            let mut states = Vec::new();
            for client in [THIEF, OTHER, THIEF] {
                (0..25).for_each(|_| _ = change_something(&mut it, &mut dice));
                it.undo(undo_of(id(client), 1));
                states.push((it.contents_at(0), it.leases()));
            }
            states
        });
        assert_eq!(small, large, "seed {seed}");
    }
}

#[test]
fn the_end_of_a_lease_hides_no_put_that_was_made_while_the_undo_was_at_its_key() {
    let mut it = Cluster::before_edition(1).adopt_edition();
    assert!(it.put(HONEST, "key", "first"));
    let undo = Undo { drops_leases: true, ..undo_of(id(THIEF), it.revision()) };
    it.grant(THIEF, 7);
    (0..5).for_each(|_| assert!(it.put(THIEF, "key", "stolen")));
    it.begin(HistoryRequest::Undo(undo));
    assert!(it.put_with(HONEST, "key", "second", 7));
    assert!(it.expire(7));
    it.finish_work();
    assert_eq!(it.get("key").as_deref(), Some("second"));
}

#[test]
fn a_role_that_an_undo_deletes_leaves_its_name_on_no_user() {
    let mut it = Cluster::of_edition();
    for client in [HONEST, THIEF] {
        it.decide(Action::Grant { client: id(client), rights: Rights { users: true, ..Rights::full() } });
    }
    it.run(HONEST, Operation::Auth(AuthRequest::UserAdd { name: "ann".into(), password: None }));
    it.put(HONEST, "key", "good");
    it.run(THIEF, Operation::Auth(AuthRequest::RoleAdd { role: "reader".into() }));
    it.run(HONEST, Operation::Auth(AuthRequest::UserGrantRole { name: "ann".into(), role: "reader".into() }));
    let roles = |it: &mut Cluster| match it.run(HONEST, Operation::Auth(AuthRequest::UserGet { name: "ann".into() })) {
        Answer::Auth { response: AuthResponse::Names(roles), .. } => roles,
        other => panic!("{other:?}"),
    };
    assert_eq!(roles(&mut it), ["reader"]);
    it.undo(undo_of(id(THIEF), 1));
    assert_eq!(roles(&mut it), [""; 0]);
}

#[test]
fn users_keep_the_role_root_and_a_role_that_an_undo_only_restores() {
    let mut it = Cluster::of_edition();
    for client in [HONEST, THIEF] {
        it.decide(Action::Grant { client: id(client), rights: Rights { users: true, ..Rights::full() } });
    }
    it.put(HONEST, "key", "good");
    let permission = Permission { kind: PermissionKind::Write, range: KeyRange::one("key") };
    for (client, request) in [
        (HONEST, AuthRequest::UserAdd { name: "ann".into(), password: None }),
        (HONEST, AuthRequest::RoleAdd { role: "reader".into() }),
        (THIEF, AuthRequest::RoleGrantPermission { role: "reader".into(), permission }),
        (THIEF, AuthRequest::RoleAdd { role: "root".into() }),
        (HONEST, AuthRequest::UserGrantRole { name: "ann".into(), role: "reader".into() }),
        (HONEST, AuthRequest::UserGrantRole { name: "ann".into(), role: "root".into() }),
    ] {
        assert!(matches!(it.run(client, Operation::Auth(request)), Answer::Auth { .. }));
    }
    let reversals = ["delete-role:root", "restore-role:reader"].map(|subject| (Effect::Setting, text(subject)));
    assert_eq!(it.undo(undo_of(id(THIEF), 1)), reversals);
    let answer = it.run(HONEST, Operation::Auth(AuthRequest::UserGet { name: "ann".into() }));
    let Answer::Auth { response: AuthResponse::Names(roles), .. } = answer else { panic!("{answer:?}") };
    assert_eq!(roles, ["reader", "root"]);
}
