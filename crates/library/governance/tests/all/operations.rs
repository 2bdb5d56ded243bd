//! Which system operations are denied, and what the others do.

use crate::fixture::{ask_as, count};
use crate::governed::{ADMINISTRATOR, GUEST, Governed, REPLICA_CLIENT, WORKER};
use crate::governed::{governance, id, public, replica, secret};
use bytes::Bytes;
use synod_governance::*;
use synod_kernel::change::Possession;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{Batch, Seq};
use synod_state::{Refusal, ReplyBody};

fn governed() -> Governed {
    Governed::new(Some(governance()))
}

fn register(name: &str, keys: [u8; 2]) -> SystemOperation {
    let keys = Box::new(keys.map(|number| Possession::prove(&secret(number))));
    SystemOperation::Register { name: name.into(), keys, rights: Rights::full() }
}

fn grant(client: u8, rights: Rights) -> SystemOperation {
    SystemOperation::Grant { client: id(client), rights }
}

fn revoke(client: u8) -> SystemOperation {
    SystemOperation::Revoke { client: id(client) }
}

#[test]
fn a_later_change_supersedes_an_earlier_one_for_good() {
    let mut it = governed();
    let (earlier, later) = (it.successor(1, |_| ()), it.successor(2, |_| ()));
    let as_late = it.successor(2, |draft| draft.descriptor.parameters.pipeline = 1);
    assert_eq!(it.switch(&earlier, &[0, 1, 2]), Err(Denial::NotAnnounced));
    assert_eq!([it.announce(&earlier), it.announce(&later), it.announce(&later)], [Ok(()); 3]);
    assert_eq!([it.announce(&earlier), it.announce(&as_late)], [Err(Denial::Superseded); 2]);
    assert_eq!(it.switch(&earlier, &[0, 1, 2]), Err(Denial::NotAnnounced));
    assert_eq!(it.switch(&later, &[0, 1, 2]), Ok(()));
}

#[test]
fn a_change_expires_after_its_last_sequence_number() {
    let mut it = governed();
    let successor = it.successor(1, |_| ());
    it.seq = 49;
    assert_eq!(it.announce(&successor), Ok(()));
    assert_eq!([it.switch(&successor, &[0, 1, 2]), it.announce(&successor)], [Err(Denial::Expired); 2]);
}

#[test]
fn a_switch_needs_the_consent_of_a_strong_quorum_and_of_every_newcomer() {
    let mut it = governed();
    let successor = it.successor(1, |draft| draft.descriptor.replicas[3] = replica(14));
    it.announce(&successor).unwrap();
    for positions in [&[0, 3][..], &[0, 1, 2], &[0, 3, 3]] {
        assert_eq!(it.switch(&successor, positions), Err(Denial::TooFewConsents), "{positions:?}");
    }
    assert_eq!(it.switch(&successor, &[0, 1, 3]), Ok(()));
}

#[test]
fn nothing_is_executed_or_read_behind_a_switch() {
    let mut it = governed();
    let successor = it.successor(1, |_| ());
    it.announce(&successor).unwrap();
    it.switch(&successor, &[0, 1, 2]).unwrap();
    let (root, batch) = (it.service.root(), Batch::new(vec![ask_as(id(WORKER), 1, 1, &[b"add"])]));
    assert_eq!((it.service.execute(Seq::new(3), &batch), it.service.root()), (Vec::new(), root));
    assert_eq!(it.service.read_by(id(WORKER), Seq::new(2), &Bytes::new(), &mut |_, _, _, _| Some(Bytes::new())), None);
}

#[test]
fn a_migration_that_fails_leaves_the_epoch_open() {
    let mut it = governed();
    let successor = it.successor(1, |draft| draft.service = ServiceName::new("other").ok());
    it.announce(&successor).unwrap();
    assert_eq!(it.switch(&successor, &[0, 1, 2]), Err(Denial::MigrationFailed));
    assert!(!it.service.is_closed());

    // Nobody can have that migration run again, and no earlier change comes back.
    assert_eq!(it.switch(&successor, &[0, 1, 2]), Err(Denial::NotAnnounced));
    assert_eq!(it.announce(&successor), Err(Denial::MigrationFailed));
    assert_eq!(it.announce(&it.successor(0, |_| ())), Err(Denial::Superseded));
    let later = it.successor(2, |_| ());
    it.announce(&later).unwrap();
    it.switch(&later, &[0, 1, 2]).unwrap();
}

#[test]
fn a_key_that_has_left_never_comes_back() {
    let mut it = governed();
    it.change(|draft| draft.descriptor.replicas[3] = replica(14));
    let back = it.successor(1, |draft| draft.descriptor.replicas[3] = replica(13));
    assert_eq!(it.announce(&back), Err(Denial::KeyTaken));
    assert_eq!(it.govern(ADMINISTRATOR, &register("guest", [GUEST, 13])), Err(Denial::KeyTaken));
}

#[test]
fn only_administrators_change_clients_and_not_those_that_the_operators_have_named() {
    let mut it = governed();
    for sender in [WORKER, REPLICA_CLIENT] {
        for operation in [register("guest", [GUEST, 133]), grant(WORKER, Rights::full()), revoke(WORKER)] {
            assert_eq!(it.govern(sender, &operation), Err(Denial::NotAllowed));
        }
    }
    it.govern(ADMINISTRATOR, &grant(WORKER, Rights { administer: true, ..Rights::full() })).unwrap();
    for named in [ADMINISTRATOR, REPLICA_CLIENT] {
        assert_eq!(it.govern(WORKER, &revoke(named)), Err(Denial::NamedByOperators));
        assert_eq!(it.govern(WORKER, &grant(named, Rights::default())), Err(Denial::NamedByOperators));
    }
    assert_eq!(it.govern(WORKER, &revoke(GUEST)), Err(Denial::NoSuchClient));
}

#[test]
fn a_client_is_registered_only_with_a_name_and_keys_of_its_own() {
    let mut it = governed();
    let successor = it.successor(1, |draft| draft.descriptor.replicas[3] = replica(14));
    it.announce(&successor).unwrap();
    let cases = [
        (register("guest", [GUEST, GUEST]), Denial::BadKey),
        (register("guest", [GUEST, 10]), Denial::KeyTaken),
        (register("guest", [GUEST, 14]), Denial::KeyTaken),
        (register("31", [GUEST, 133]), Denial::NameTaken),
        (register("replica-1", [GUEST, 133]), Denial::NameTaken),
    ];
    for (operation, denial) in cases {
        assert_eq!(it.govern(ADMINISTRATOR, &operation), Err(denial));
    }
}

#[test]
fn requests_are_executed_only_between_registration_and_revocation() {
    let mut it = governed();
    assert_eq!(it.send(GUEST, b"add"), ReplyBody::Refused(Refusal::TooFarAhead));
    it.govern(ADMINISTRATOR, &register("guest", [GUEST, 133])).unwrap();
    it.send(GUEST, b"add");
    it.govern(ADMINISTRATOR, &revoke(GUEST)).unwrap();
    assert!(matches!(it.send(GUEST, b"add"), ReplyBody::Refused(Refusal::SessionEvicted { .. })));
    assert_eq!(it.govern(ADMINISTRATOR, &register("guest", [GUEST, 133])), Err(Denial::KeyTaken));
    assert_eq!(count(&it.service), 1);
}

#[test]
fn format_1_passes_marked_bytes_to_the_service_until_a_change_is_announced() {
    let (mut it, mut plain) = (Governed::new(None), Governed::new(None));
    plain.service = crate::fixture::service();
    let mut unapproved = it.successor(1, |_| ());
    unapproved.approvals.clear();
    let operations =
        [revoke(WORKER), SystemOperation::Clients { after: None }, SystemOperation::Announce(unapproved.into())];
    for operation in operations.iter().map(SystemOperation::encoded).chain([Bytes::from_static(MARK)]) {
        assert_eq!(it.send(ADMINISTRATOR, &operation), plain.send(ADMINISTRATOR, &operation));
    }
    assert_eq!((count(&it.service), it.service.root()), (4, plain.service.root()));
    it.announce(&it.successor(1, |_| ())).unwrap();
    assert_eq!(it.govern(ADMINISTRATOR, &revoke(WORKER)), Err(Denial::NotAllowed));
}

#[test]
fn damaged_operations_are_refused_or_decoded_canonically() {
    let announcement = SystemOperation::Announce(Box::new(governed().successor(1, |_| ())));
    let joint = SystemOperation::Announce(Box::new(Governed::joint().successor(1, |draft| {
        crate::joint::set_rules(draft, true, Some(vec![crate::joint::grant(GUEST)]));
    })));
    let action = Action::Execute { operations: vec![Bytes::from_static(b"add")] };
    let proposal = SystemOperation::Propose { epoch: Default::default(), action, expires_ms: 1 };
    for operation in [announcement, joint, proposal, register("guest", [GUEST, 133]), grant(WORKER, Rights::full())] {
        let bytes = operation.encoded();
        assert_eq!(SystemOperation::parse(&bytes), Some(operation));
        for place in 0..bytes.len() {
            assert_eq!(SystemOperation::parse(&bytes.slice(..place)), None);
            let mut damaged = bytes.to_vec();
            damaged[place] ^= 0x81;
            assert!(SystemOperation::parse(&damaged.clone().into()).is_none_or(|other| other.encoded() == damaged));
        }
    }
}

#[test]
fn a_switch_does_not_bring_back_a_client_that_was_revoked_since_the_announcement() {
    let mut it = governed();
    let successor =
        it.successor(1, |draft| draft.descriptor.governance.as_mut().unwrap().administrators.push(id(WORKER)));
    it.announce(&successor).unwrap();
    it.govern(ADMINISTRATOR, &revoke(WORKER)).unwrap();
    assert_eq!(it.switch(&successor, &[0, 1, 2]), Err(Denial::KeyTaken));
}

#[test]
fn a_restricted_client_keeps_its_rights_and_gets_the_transport_key_of_the_successor() {
    let mut it = governed();
    it.govern(ADMINISTRATOR, &grant(WORKER, Rights::default())).unwrap();
    it.change(|draft| draft.descriptor.clients[1].transport_key = public(100 + GUEST));
    let clients = clients(&it.cluster, it.service.seal().map());
    let worker = clients.iter().find(|registration| registration.client == id(WORKER)).unwrap();
    assert_eq!((worker.transport_key, &worker.rights), (public(100 + GUEST), &Rights::default()));
}

#[test]
fn a_restored_state_has_the_old_clients_without_their_sessions_or_the_right_to_administer() {
    let mut old = governed();
    old.govern(ADMINISTRATOR, &register("30.old", [GUEST, 100 + GUEST])).unwrap();
    old.govern(ADMINISTRATOR, &revoke(WORKER)).unwrap();
    old.change(|draft| draft.descriptor.replicas[3] = replica(14));
    old.send(GUEST, b"add");
    let kept =
        [GUEST, ADMINISTRATOR, WORKER].map(|number| (id(number), Rights { administer: true, ..Rights::full() })).into();
    let (map, mut inherited) = (restored(&old.cluster, &old.service.seal(), &kept), Inherited::default());
    map.iter().for_each(|(key, value)| inherited.see(key, value));
    let mut clients: Vec<_> = inherited.clients.iter().map(|it| (it.name.as_str(), it.client, &it.rights)).collect();
    clients.sort_by_key(|(name, ..)| *name);
    assert_eq!(clients, [("30.old", id(GUEST), &Rights::full()), ("30.old.old", id(ADMINISTRATOR), &Rights::full())]);
    assert!(inherited.taken.contains(&public(WORKER)) && !inherited.has_foreign_record);
    for table in [0, 5, 6, 7, 8, 9, 10] {
        let mut crafted = Inherited::default();
        crafted.see(&[0, table, 1], &bytes::Bytes::from_static(b"anything"));
        assert!(crafted.has_foreign_record, "{table}");
    }
    assert_eq!((SystemTables::of(&map).switched(), map.range(&[0, 0], Some(&[0, 4])).count()), (None, 0));
    assert!(map.prefix(&[1]).eq(old.service.seal().map().prefix(&[1])));
}
