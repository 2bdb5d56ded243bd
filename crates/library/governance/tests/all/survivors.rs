//! Who leaves is gone, and cannot prevent that.

use crate::governed::{ADMINISTRATOR, GUEST, Governed, WORKER, client, governance, id, public, replica};
use crate::joint::{ALICE, DAVE, SHOP, grant, register, set_rules};
use bytes::Bytes;
use synod_governance::*;
use synod_kernel::change::ChangeError;
use synod_kernel::descriptor::{Draft, Grant};

const SPARE: u8 = 34;

impl Governed {
    fn register_alone(&mut self, sender: u8, name: &str, number: u8, rights: Rights) {
        let Action::Register { name, keys, .. } = register(name, number) else { unreachable!() };
        self.govern(sender, &SystemOperation::Register { name, keys, rights }).unwrap();
    }

    pub(crate) fn registration_of(&self, number: u8) -> Option<Registration> {
        let all = clients(&self.cluster, self.service.seal().map());
        all.into_iter().find(|it| it.client == id(number))
    }

    fn rights_of(&self, number: u8) -> Option<Rights> {
        self.registration_of(number).map(|it| it.rights)
    }
}

/// The administrator makes way for the client `SPARE`, and only these clients stay.
fn dismiss(draft: &mut Draft, grants: Vec<Grant>) {
    draft.descriptor.clients[0] = client(SPARE);
    draft.descriptor.governance.as_mut().unwrap().administrators = vec![id(SPARE)];
    set_rules(draft, false, Some(grants));
}

#[test]
fn only_the_clients_in_the_plan_outlast_an_administrator_and_only_with_the_rights_in_the_plan() {
    let mut it = Governed::new(Some(governance()));
    let (administer, read) =
        (Rights { administer: true, ..Rights::full() }, Rights { write: vec![], ..Rights::full() });
    it.register_alone(ADMINISTRATOR, &GUEST.to_string(), GUEST, read.clone());
    let successor =
        it.successor(1, |draft| dismiss(draft, vec![Grant { client: client(GUEST), rights: read.clone() }]));
    it.announce(&successor).unwrap();
    it.register_alone(ADMINISTRATOR, "late", 35, administer.clone());
    for client in [id(GUEST), id(WORKER)] {
        it.govern(35, &SystemOperation::Grant { client, rights: administer.clone() }).unwrap();
    }
    it.complete(&successor);
    let rights = [ADMINISTRATOR, 35, GUEST, WORKER, SPARE].map(|number| it.rights_of(number));
    assert_eq!(rights, [None, None, Some(read), Some(Rights::default()), Some(administer)]);
}

#[test]
fn a_plan_cannot_keep_one_client_under_the_name_of_another() {
    let mut it = Governed::new(Some(governance()));
    it.register_alone(ADMINISTRATOR, "backdoor", GUEST, Rights::full());
    it.change(|draft| dismiss(draft, vec![grant(GUEST)]));
    assert_eq!(it.rights_of(GUEST), None);
}

#[test]
fn an_administrator_cannot_block_its_removal_by_burning_the_keys_of_a_newcomer() {
    for is_revoked in [false, true] {
        let mut it = Governed::new(Some(governance()));
        it.register_alone(ADMINISTRATOR, "spoiler", 14, Rights::full());
        if is_revoked {
            it.govern(ADMINISTRATOR, &SystemOperation::Revoke { client: id(14) }).unwrap();
        }
        it.change(|draft| {
            draft.descriptor.replicas[3] = replica(14);
            dismiss(draft, Vec::new());
        });
        assert_eq!((it.rights_of(14), it.rights_of(ADMINISTRATOR)), (None, None));
    }
}

#[test]
fn a_revoked_key_comes_back_only_without_rights_to_data() {
    let mut it = Governed::new(Some(governance()));
    it.register_alone(ADMINISTRATOR, "spoiler", SPARE, Rights::full());
    it.govern(ADMINISTRATOR, &SystemOperation::Revoke { client: id(SPARE) }).unwrap();
    it.change(|draft| dismiss(draft, Vec::new()));
    assert_eq!(it.rights_of(SPARE), None, "its old writes could be executed again");

    let mut it = Governed::joint();
    it.decide(register("spoiler", SPARE));
    it.decide(Action::Revoke { client: id(SPARE) });
    it.change(replace_dave);
    assert_eq!(it.rights_of(SPARE), Some(Rights { administer: true, ..Rights::default() }));
}

fn replace_dave(draft: &mut Draft) {
    let descriptor = &mut draft.descriptor;
    (descriptor.operators[3].name, descriptor.operators[3].key) = (SPARE.to_string(), public(19));
    (descriptor.clients[3], descriptor.governance.as_mut().unwrap().administrators[3]) = (client(SPARE), id(SPARE));
    set_rules(draft, true, Some(vec![grant(SHOP)]));
}

#[test]
fn the_suspension_and_the_vote_of_an_operator_leave_with_it() {
    let mut it = Governed::joint();
    it.govern(DAVE, &SystemOperation::Suspend { client: id(SHOP) }).unwrap();
    let mut careless = it.successor(1, replace_dave);
    set_rules(&mut careless.draft, true, None);
    assert_eq!(careless.review(&it.cluster), Err(ChangeError::NoRegistry));
    it.change(replace_dave);
    assert!(it.may_write(SHOP) && it.rights_of(DAVE).is_none());
    assert_eq!(
        it.answer(ALICE, &SystemOperation::Agenda { after: Bytes::new() }),
        SystemAnswer::Agenda { items: vec![], next: None }
    );
}

#[test]
fn rights_outlast_a_change_that_names_no_clients_and_a_revocation_does_too() {
    let mut it = Governed::joint();
    let users = Rights { users: true, ..Rights::default() };
    it.decide(register("guest", GUEST));
    it.decide(Action::Revoke { client: id(GUEST) });
    it.decide(Action::Grant { client: id(ALICE), rights: users.clone() });
    (0..2).for_each(|_| it.change(|_| ()));
    let rights = [SHOP, GUEST, ALICE].map(|number| it.rights_of(number));
    assert_eq!(rights, [Some(Rights::full()), None, Some(Rights { administer: true, ..users })]);
    assert_eq!(it.propose(ALICE, register("again", SHOP)), SystemAnswer::Denied(Denial::KeyTaken));
}

#[test]
fn a_client_that_leaves_the_descriptor_goes_without_a_registry_too() {
    let mut it = Governed::new(Some(governance()));
    it.change(|draft| {
        draft.descriptor.clients.retain(|entry| *entry != client(WORKER));
        set_rules(draft, false, None);
    });
    assert_eq!(it.rights_of(WORKER), None);
}

#[test]
fn format_4_waits_for_a_replica_whose_transport_key_alone_changes() {
    let mut it = Governed::joint();
    let successor = it.successor(1, |draft| draft.descriptor.replicas[3].transport_key = public(114));
    it.announce(&successor).unwrap();
    assert_eq!(it.switch(&successor, &[0, 1, 2]), Err(Denial::TooFewConsents));
    assert_eq!(it.switch(&successor, &[0, 1, 3]), Ok(()));
}

#[test]
fn a_restore_revokes_every_client_that_it_does_not_keep() {
    let old = Governed::joint();
    let kept = [(id(SHOP), Rights::full())].into();
    let (map, mut inherited) = (restored(&old.cluster, &old.service.seal(), &kept), Inherited::default());
    map.iter().for_each(|(key, value)| inherited.see(key, value));
    assert_eq!(inherited.clients.iter().map(Registration::entry).collect::<Vec<_>>(), [client(SHOP)]);
    assert!(inherited.taken.contains(&public(DAVE)) && !inherited.has_foreign_record);
}

#[test]
fn a_restore_gives_each_client_the_rights_to_data_that_later_switches_have_left_it() {
    fn reader() -> Grant {
        Grant { client: client(GUEST), rights: Rights { write: vec![], ..Rights::full() } }
    }
    let changes: [fn(&mut Draft); 5] = [
        |draft| draft.descriptor.replicas[3] = replica(14),
        |draft| draft.descriptor.clients.retain(|entry| *entry != client(WORKER)),
        |draft| dismiss(draft, Vec::new()),
        |draft| dismiss(draft, vec![reader(), grant(WORKER)]),
        |draft| set_rules(draft, false, Some(vec![reader()])),
    ];
    let to_data = |rights: Option<Rights>| Rights { administer: false, ..rights.unwrap_or_default() };
    for (number, change) in changes.into_iter().enumerate() {
        let mut it = Governed::new(Some(governance()));
        it.register_alone(ADMINISTRATOR, &GUEST.to_string(), GUEST, Rights::full());
        let backed_up = clients(&it.cluster, it.service.seal().map());
        let first = it.cluster.clone();
        it.change(change);
        let second = it.cluster.clone();
        // A later descriptor that says nothing of the clients brings none of them back.
        it.change(|draft| set_rules(draft, false, None));
        let descriptors = [first.contents(), second.contents(), it.cluster.contents()];
        for client in &backed_up {
            let now = clients(&it.cluster, it.service.seal().map()).into_iter().find(|it| it.client == client.client);
            let restored = rights_after(client, &descriptors);
            assert_eq!(to_data(restored), to_data(now.map(|it| it.rights)), "change {number}, {}", client.name);
        }
    }
}

#[test]
fn a_restore_goes_by_the_last_of_several_changes_that_name_the_clients() {
    let reader = Rights { write: vec![], ..Rights::full() };
    for last_rights in [None, Some(reader)] {
        let mut it = Governed::new(Some(governance()));
        it.register_alone(ADMINISTRATOR, &GUEST.to_string(), GUEST, Rights::full());
        let backed_up = it.registration_of(GUEST).unwrap();
        let first = it.cluster.clone();
        it.change(|draft| set_rules(draft, false, Some(vec![grant(GUEST)])));
        let second = it.cluster.clone();
        let last_grant = last_rights.clone().map(|rights| Grant { client: client(GUEST), rights });
        it.change(|draft| set_rules(draft, false, Some(Vec::from_iter(last_grant))));

        let descriptors = [first.contents(), second.contents(), it.cluster.contents()];
        assert_eq!(rights_after(&backed_up, &descriptors), last_rights);
    }
}

#[test]
fn a_restore_gives_no_data_back_to_a_voter_whose_grant_a_change_has_left_out() {
    let mut it = Governed::joint();
    it.decide(Action::Grant { client: id(ALICE), rights: Rights::full() });
    let backed_up = it.registration_of(ALICE).unwrap();
    let first = it.cluster.clone();
    it.change(|draft| set_rules(draft, true, Some(vec![grant(SHOP)])));
    assert_eq!(rights_after(&backed_up, &[first.contents(), it.cluster.contents()]), Some(Rights::default()));
}

/// What a new cluster inherits from this one, if it keeps the shop with these rights.
fn inherited(old: &Governed, rights: Rights) -> Inherited {
    let mut inherited = Inherited::default();
    for (key, value) in restored(&old.cluster, &old.service.seal(), &[(id(SHOP), rights)].into()).iter() {
        inherited.see(key, value);
    }
    inherited
}

#[test]
fn a_restore_keeps_the_restrictions_of_a_client() {
    let reader = Rights { read: vec!["a".into()], ..Rights::default() };
    let inherited = inherited(&Governed::joint(), Rights { administer: true, ..reader.clone() });
    assert_eq!(inherited.clients.into_iter().map(|client| client.rights).collect::<Vec<_>>(), [reader]);
}

#[test]
fn proposals_suspensions_and_an_announced_change_end_with_a_restore() {
    let mut old = Governed::joint();
    assert!(matches!(old.propose(ALICE, register("guest", GUEST)), SystemAnswer::Pending(_)));
    old.govern(DAVE, &SystemOperation::Suspend { client: id(SHOP) }).unwrap();
    old.announce(&old.successor(1, |_| ())).unwrap();
    assert!(!inherited(&old, Rights::full()).has_foreign_record);
}

#[test]
fn a_restore_does_not_keep_a_client_that_a_plan_has_listed_under_the_name_of_another() {
    let mut it = Governed::new(Some(governance()));
    it.register_alone(ADMINISTRATOR, "backdoor", GUEST, Rights::full());
    let backed_up = it.registration_of(GUEST).unwrap();
    let first = it.cluster.clone();
    it.change(|draft| dismiss(draft, vec![grant(GUEST)]));
    assert_eq!(rights_after(&backed_up, &[first.contents(), it.cluster.contents()]), None);
}
