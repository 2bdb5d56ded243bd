//! What one operator cannot do under joint governance, and what two can.

use crate::fixture::count;
use crate::governed::{GUEST, Governed, governance, id};
use crate::joint::{ALICE, BOB, CAROL, CLOCKS, DAVE, SHOP, register};
use bytes::Bytes;
use synod_governance::*;
use synod_kernel::{Digest, Epoch, Seq};
use synod_state::ReplyBody;

fn revoke_shop() -> Action {
    Action::Revoke { client: id(SHOP) }
}

impl Governed {
    pub(crate) fn open(&mut self, voter: u8, action: Action) -> Digest {
        let SystemAnswer::Pending(proposal) = self.propose(voter, action) else { panic!("it is not pending") };
        proposal.digest(&self.cluster)
    }

    fn vote(&mut self, voter: u8, proposal: Digest) -> SystemAnswer {
        self.answer(voter, &SystemOperation::Vote { proposal, expires_ms: 1000 })
    }

    fn suspend(&mut self, voter: u8, client: u8) -> Result<(), Denial> {
        self.govern(voter, &SystemOperation::Suspend { client: id(client) })
    }
}

#[test]
fn an_operator_alone_can_neither_use_data_nor_change_a_client() {
    let mut it = Governed::joint();
    assert!(!it.may_write(DAVE) && it.may_write(SHOP));
    let Action::Register { name, keys, rights } = register("guest", GUEST) else { unreachable!() };
    let grant = SystemOperation::Grant { client: id(DAVE), rights: Rights::full() };
    for operation in
        [SystemOperation::Register { name, keys, rights }, grant, SystemOperation::Revoke { client: id(SHOP) }]
    {
        assert_eq!(it.govern(DAVE, &operation), Err(Denial::NeedsVotes));
    }
    let proposal = it.open(DAVE, revoke_shop());
    assert_eq!(it.open(DAVE, revoke_shop()), proposal);
    assert!(matches!(it.vote(DAVE, proposal), SystemAnswer::Pending(open) if open.ballots.len() == 1));
    for stranger in [SHOP, CLOCKS[3]] {
        assert_eq!(it.vote(stranger, proposal), SystemAnswer::Denied(Denial::NotAllowed));
    }
    assert!(it.may_write(SHOP));
}

#[test]
fn two_operators_carry_a_proposal_out_once() {
    let mut it = Governed::joint();
    let proposal = it.open(ALICE, Action::Execute { operations: vec![Bytes::from_static(b"add"); 2] });
    assert_eq!(count(&it.service), 0);
    assert!(matches!(it.vote(BOB, proposal), SystemAnswer::Executed { results } if results.len() == 2));
    assert_eq!(it.vote(CAROL, proposal), SystemAnswer::Denied(Denial::NoSuchProposal));
    assert_eq!(count(&it.service), 2);

    // The same action again is another proposal, which no earlier vote names.
    assert_ne!(it.open(DAVE, Action::Execute { operations: vec![Bytes::from_static(b"add"); 2] }), proposal);
    assert_eq!(it.vote(BOB, proposal), SystemAnswer::Denied(Denial::NoSuchProposal));
}

#[test]
fn no_vote_makes_an_administrator_or_takes_an_operators_vote_away() {
    let mut it = Governed::joint();
    let rights = Rights { administer: true, ..Rights::full() };
    let denied = it.propose(DAVE, Action::Grant { client: id(SHOP), rights });
    assert_eq!(denied, SystemAnswer::Denied(Denial::NoFurtherAdministrator));
    assert_eq!(it.propose(DAVE, Action::Revoke { client: id(ALICE) }), SystemAnswer::Denied(Denial::NamedByOperators));
    it.decide(Action::Grant { client: id(ALICE), rights: Rights::full() });
    assert!(it.may_write(ALICE));
    it.decide(Action::Grant { client: id(ALICE), rights: Rights::default() });
    it.decide(revoke_shop());
    assert!(!it.may_write(ALICE) && !it.may_write(SHOP));
}

#[test]
fn a_vote_that_was_withdrawn_or_has_expired_or_is_of_an_earlier_epoch_does_not_count() {
    let endings: [fn(&mut Governed, Digest); 3] = [
        |it, proposal| it.govern(ALICE, &SystemOperation::Withdraw { proposal }).unwrap(),
        |it, _| {
            CLOCKS[..2].iter().for_each(|clock| it.govern(*clock, &SystemOperation::Expire { now_ms: 1000 }).unwrap())
        },
        |it, _| it.change(|_| ()),
    ];
    for end in endings {
        let mut it = Governed::joint();
        let proposal = it.open(ALICE, revoke_shop());
        end(&mut it, proposal);
        assert_eq!(it.vote(DAVE, proposal), SystemAnswer::Denied(Denial::NoSuchProposal));
        it.open(DAVE, revoke_shop());
        assert!(it.may_write(SHOP));
    }
}

#[test]
fn one_operator_with_its_replica_cannot_end_the_vote_of_another() {
    let mut it = Governed::joint();
    let (proposal, late) = (it.open(ALICE, revoke_shop()), SystemOperation::Expire { now_ms: u64::MAX });
    assert_eq!([it.govern(CLOCKS[3], &late), it.govern(CLOCKS[3], &late)], [Ok(()); 2]);
    assert_eq!(it.govern(DAVE, &late), Err(Denial::NotAllowed));
    it.govern(CLOCKS[0], &SystemOperation::Expire { now_ms: 999 }).unwrap();
    it.govern(DAVE, &SystemOperation::Withdraw { proposal }).unwrap();
    assert_eq!([0, 3].map(|at| it.service.system_tables().next_expiry(id(CLOCKS[at]))), [Some(1000), None]);
    assert_eq!(it.vote(BOB, proposal), SystemAnswer::Done);
}

#[test]
fn a_request_that_was_held_back_opens_no_proposal_in_a_later_epoch() {
    let mut it = Governed::joint();
    it.change(|_| ());
    let late = SystemOperation::Propose { epoch: Epoch::new(0), action: revoke_shop(), expires_ms: 1000 };
    assert_eq!(it.govern(ALICE, &late), Err(Denial::OtherEpoch));
}

#[test]
fn an_operator_that_fills_its_share_of_the_agenda_hinders_nobody() {
    let mut it = Governed::joint();
    let large = |number: usize| {
        let operation = Bytes::from(vec![u8::try_from(number).unwrap(); MAX_VOTED_RESULT_BYTES]);
        Action::Execute { operations: vec![operation; MAX_VOTED_OPERATIONS] }
    };
    (0..MAX_BALLOTS).for_each(|number| _ = it.open(DAVE, large(number)));
    assert_eq!(it.propose(DAVE, large(MAX_BALLOTS)), SystemAnswer::Denied(Denial::TooManyBallots));
    it.open(ALICE, revoke_shop());
    it.suspend(BOB, SHOP).unwrap();
    let (mut after, mut seen) = (Some(Bytes::new()), 0);
    while let Some(place) = after {
        let page = it.answer(BOB, &SystemOperation::Agenda { after: place });
        assert!(page.encoded().len() < synod_state::ROOM_PER_REQUEST - 100);
        let SystemAnswer::Agenda { items, next } = page else { panic!("{page:?}") };
        (after, seen) = (next, seen + items.len());
    }
    assert_eq!(seen, MAX_BALLOTS + 3);
    let own = it.answer(SHOP, &SystemOperation::Agenda { after: Bytes::new() });
    let SystemAnswer::Agenda { items, next: None } = own else { panic!("{own:?}") };
    assert!(matches!(&items[..], [Item::Suspended { client, .. }] if client.key == *id(SHOP).as_bytes()), "{items:?}");
}

#[test]
fn an_operator_suspends_one_client_once_even_across_epochs() {
    let mut it = Governed::joint();
    assert_eq!([it.suspend(DAVE, ALICE), it.suspend(DAVE, CLOCKS[0])], [Err(Denial::NamedByOperators); 2]);
    it.suspend(DAVE, SHOP).unwrap();
    it.change(|_| ());
    assert!(!it.may_write(SHOP));
    it.decide(Action::Resume { client: id(SHOP) });
    assert_eq!(it.suspend(DAVE, SHOP), Err(Denial::SuspensionSpent));
    assert!(it.may_write(SHOP));
    assert_eq!(it.service.system_tables().suspension(id(SHOP)).turns, 2);
    it.decide(Action::Renew { operator: DAVE.to_string() });
    it.suspend(DAVE, SHOP).unwrap();
}

#[test]
fn an_operator_cannot_shield_a_client_by_suspending_it_first() {
    let mut it = Governed::joint();
    it.suspend(DAVE, SHOP).unwrap();
    it.suspend(ALICE, SHOP).unwrap();
    let suspension = it.service.system_tables().suspension(id(SHOP));
    assert_eq!(suspension, Suspension { turns: 1, by: vec![DAVE.to_string(), ALICE.to_string()] });
    it.decide(Action::Resume { client: id(SHOP) });
    assert_eq!(it.suspend(ALICE, SHOP), Err(Denial::SuspensionSpent));
}

#[test]
fn an_operator_can_read_the_name_of_a_revoked_client_but_nobody_can_have_that_question_ordered() {
    let mut it = Governed::joint();
    it.decide(register("till", GUEST));
    it.decide(register("tin", GUEST + 1));
    it.decide(Action::Revoke { client: id(GUEST) });
    let question = |after: &str| SystemOperation::Names { after: after.into() };
    let read = |sender, after| {
        let result = it.service.read_by(id(sender), Seq::new(9), &question(after).encoded(), &mut |_, _, _, _| None);
        SystemAnswer::parse(&result.unwrap()).unwrap()
    };
    let [till, tin] =
        [("till", GUEST), ("tin", GUEST + 1)].map(|(name, it)| Named { name: name.into(), client: id(it) });
    assert_eq!(read(BOB, ""), SystemAnswer::Names(vec![till, tin.clone()]));
    assert_eq!(read(BOB, "till"), SystemAnswer::Names(vec![tin]));
    assert_eq!(read(BOB, "tin"), SystemAnswer::Names(Vec::new()));
    assert_eq!(read(SHOP, ""), SystemAnswer::Denied(Denial::NotAllowed));
    assert_eq!(it.govern(BOB, &question("")), Err(Denial::Malformed));
}

#[test]
fn without_joint_governance_its_operations_are_as_malformed_as_in_earlier_releases() {
    let mut it = Governed::new(Some(governance()));
    let mut unapproved =
        it.successor(1, |draft| draft.descriptor.governance.as_mut().unwrap().rules = Some(<_>::default()));
    unapproved.approvals.clear();
    let operations = [
        SystemOperation::Propose { epoch: Epoch::new(0), action: revoke_shop(), expires_ms: 1 },
        SystemOperation::Vote { proposal: Digest::ZERO, expires_ms: 1 },
        SystemOperation::Withdraw { proposal: Digest::ZERO },
        SystemOperation::Suspend { client: id(31) },
        SystemOperation::Expire { now_ms: 1 },
        SystemOperation::Agenda { after: Bytes::new() },
        SystemOperation::Grant { client: id(31), rights: Rights { users: true, ..Rights::full() } },
        SystemOperation::Announce(unapproved.into()),
    ];
    let malformed = ReplyBody::Executed(vec![SystemAnswer::Denied(Denial::Malformed).encoded()]);
    for (operation, sender) in operations.iter().flat_map(|operation| [(operation, 30), (operation, 32)]) {
        assert_eq!(it.send(sender, &operation.encoded()), malformed, "{operation:?}");
    }
}
