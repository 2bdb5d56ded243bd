//! What a client with all keys may not do under joint governance, and the leases of a suspended client.

use super::*;
use crate::{Alarm, AlarmKind, AlarmRequest, AuthRequest};
use synod_governance::{Privilege, Suspension};
use synod_state::Terms;

impl World {
    fn run_with(&mut self, privilege: Privilege, operation: &Operation) -> Answer {
        let context = Context { client: ALICE, seq: Seq::new(1), index: 0, room: CAPACITY };
        let mut space = Space::new(&mut self.map).on_terms(Terms { privilege, ..Terms::default() });
        Answer::parse(&self.machine.apply(&mut space, &context, &operation.to_bytes().into())).unwrap()
    }

    /// Writes the record of governance that says how often Alice was suspended or resumed.
    fn set_turns(&mut self, turns: u64) {
        let record = Suspension { turns, ..Suspension::default() }.to_bytes();
        self.map.insert(&[&[0, 13], &ALICE.as_bytes()[..]].concat(), &record).unwrap();
    }

    /// Has two clocks vote on the latest renewal of the lease 1, and says whether it is still there.
    fn outlasts_its_time(&mut self) -> bool {
        let ask = Operation::LeaseTimeToLive { id: LeaseId::new(1), keys: false };
        let Answer::LeaseTimeToLive { lease: Some(lease), .. } = self.run(ask.clone()) else { return false };
        let vote = Operation::LeaseExpired { id: lease.id, renewal: lease.renewal };
        CLOCKS[..2].iter().for_each(|clock| _ = self.run_as(*clock, &vote));
        matches!(self.run(ask), Answer::LeaseTimeToLive { lease: Some(_), .. })
    }
}

#[test]
fn alarms_and_authentication_need_a_vote_and_users_need_a_right_of_their_own() {
    let alarm = Alarm { kind: AlarmKind::Corrupt, member: 0 };
    let cases = [
        (Operation::Put(put("key", "")), Privilege::Ordinary),
        (Operation::Alarm(AlarmRequest::List), Privilege::Ordinary),
        (Operation::Auth(AuthRequest::UserList), Privilege::Ordinary),
        (Operation::Auth(AuthRequest::UserAdd { name: "root".into(), password: None }), Privilege::Users),
        (Operation::Auth(AuthRequest::RoleAdd { role: "root".into() }), Privilege::Users),
        (Operation::Auth(AuthRequest::Enable), Privilege::Full),
        (Operation::Auth(AuthRequest::Disable), Privilege::Full),
        (Operation::Alarm(AlarmRequest::Raise(alarm)), Privilege::Full),
        (Operation::Alarm(AlarmRequest::Disarm(alarm)), Privilege::Full),
    ];
    for (operation, needed) in cases {
        for privilege in [Privilege::Ordinary, Privilege::Users, Privilege::Full] {
            let is_denied =
                World::default().run_with(privilege, &operation) == Answer::Refused(Error::PermissionDenied);
            assert_eq!(is_denied, privilege < needed, "{operation:?} with {privilege:?}");
        }
    }
}

#[test]
fn a_lease_outlasts_the_suspension_of_its_holder_and_then_has_its_whole_time_once() {
    let mut world = World::default();
    world.run_with(Privilege::Ordinary, &Operation::LeaseGrant { id: LeaseId::new(1), ttl: Seconds::new(2) });
    world.set_turns(1);
    assert!(world.outlasts_its_time() && world.outlasts_its_time());
    world.set_turns(2);
    assert!(world.outlasts_its_time());
    assert!(!world.outlasts_its_time());
    assert_eq!(world.map.prefix(&[1, crate::tables::HOLDERS]).count(), 0);
}

#[test]
fn the_suspension_of_one_client_does_not_keep_the_lease_of_another() {
    let mut world = World::default();
    world.grant(1, 2);
    world.set_turns(1);
    assert!(!world.outlasts_its_time());
}
