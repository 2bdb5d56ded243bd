//! Leases, and how they end without a clock.

use super::*;
use crate::LeaseStatus;

fn with_lease(key: &str, lease: i64) -> Operation {
    Operation::Put(PutRequest { lease: LeaseId::new(lease), ..put(key, "") })
}

fn status(world: &mut World, id: i64) -> (Option<LeaseStatus>, Vec<Bytes>) {
    match world.run(Operation::LeaseTimeToLive { id: LeaseId::new(id), keys: true }) {
        Answer::LeaseTimeToLive { lease, keys, .. } => (lease, keys),
        other => panic!("{other:?}"),
    }
}

fn vote(world: &mut World, clock: usize, id: i64, renewal: Renewal) -> Vote {
    match world.run_as(CLOCKS[clock], &Operation::LeaseExpired { id: LeaseId::new(id), renewal }) {
        Answer::LeaseExpired { vote, .. } => vote,
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_lease_lasts_at_least_two_seconds_and_has_a_name_of_its_own() {
    let mut world = World::default();
    for (ttl, granted) in [(-1, 2), (0, 2), (1, 2), (3, 3), (9_000_000_000, 9_000_000_000)] {
        let Answer::LeaseGrant { ttl, .. } = world.grant(0, ttl) else { panic!("a lease") };
        assert_eq!(ttl.get(), granted);
    }
    let Answer::Leases { leases, more, .. } = world.run(Operation::Leases { after: Renewal::default() }) else {
        panic!("leases")
    };
    assert_eq!((leases.len(), more), (5, false));
    assert!(leases.iter().all(|lease| lease.id.get() > 0 && lease.id.get() & 1 << 31 != 0));
    assert_eq!(world.grant(leases[0].id.get(), 9), Answer::Refused(Error::LeaseExists));
}

#[test]
fn a_chosen_name_that_is_taken_is_passed_over() {
    let mut world = World::default();
    let Answer::LeaseGrant { id, .. } = world.grant(0, 9) else { panic!("a lease") };
    world.seq = 0;
    let Answer::LeaseGrant { id: other, .. } = world.grant(0, 9) else { panic!("a lease") };
    assert_ne!(id, other, "the same client at the same sequence number and index");
}

#[test]
fn a_revoked_lease_takes_its_keys_along_at_one_revision() {
    let mut world = World::default();
    world.grant(7, 60);
    world.grant(8, 60);
    for key in ["a", "b", "c", "d"] {
        world.run(with_lease(key, 7));
    }
    world.run(with_lease("b", 8));
    world.put("c", "kept");
    world.delete("d", "");
    assert_eq!(status(&mut world, 7).1, [text("a")]);
    let answer = world.run(Operation::LeaseRevoke { id: LeaseId::new(7) });
    assert_eq!(answer, Answer::LeaseRevoke { revision: Revision::new(9) });
    assert_eq!(keys(&world.range(read("a", "\0"))), ["b", "c"]);
    assert_eq!(status(&mut world, 7), (None, vec![]));
    world.run(Operation::LeaseRevoke { id: LeaseId::new(8) });
    world.grant(9, 60);
    let answer = world.run(Operation::LeaseRevoke { id: LeaseId::new(9) });
    assert_eq!(answer, Answer::LeaseRevoke { revision: Revision::new(10) }, "without keys nothing changes");
}

#[test]
fn a_lease_expires_when_enough_clocks_say_so_of_its_latest_renewal() {
    let mut world = World::default();
    world.grant(7, 60);
    world.run(with_lease("a", 7));
    let first = status(&mut world, 7).0.unwrap().renewal;
    assert_eq!(vote(&mut world, 0, 7, first), Vote::Counted);
    assert_eq!(vote(&mut world, 0, 7, first), Vote::Counted, "one client has one vote");

    let ids = vec![LeaseId::new(7), LeaseId::new(8)];
    let Answer::LeaseRenew { leases, .. } = world.run(Operation::LeaseRenew { ids }) else { panic!("a renewal") };
    assert_eq!(leases.iter().map(|lease| lease.ttl.get()).collect::<Vec<_>>(), [60, 0], "the other does not exist");
    assert_eq!(vote(&mut world, 1, 7, first), Vote::Void);
    assert_eq!(vote(&mut world, 1, 7, leases[0].renewal), Vote::Counted, "a renewal voids earlier votes");
    assert!(world.get("a").is_some());

    let expired = Operation::LeaseExpired { id: LeaseId::new(7), renewal: leases[0].renewal };
    assert_eq!(world.refusal(expired), Error::PermissionDenied, "any other client");
    assert_eq!(vote(&mut world, 2, 7, leases[0].renewal), Vote::Ended);
    assert_eq!(vote(&mut world, 3, 7, leases[0].renewal), Vote::Void);
    let response = world.range(read("a", ""));
    assert_eq!((response.count, response.revision.get()), (0, 3), "it is an ordinary revision");
}

#[test]
fn whoever_asks_from_the_last_renewal_on_learns_of_each_grant_and_renewal() {
    let mut world = World::default();
    let mut seen = Renewal::default();
    let mut news = |world: &mut World| match world.run(Operation::Leases { after: seen }) {
        Answer::Leases { leases, .. } => {
            seen = leases.last().map_or(seen, |lease| lease.renewal);
            leases.iter().map(|lease| lease.id.get()).collect::<Vec<_>>()
        }
        other => panic!("{other:?}"),
    };
    world.grant(7, 60);
    world.grant(5, 60);
    assert_eq!(news(&mut world), [7, 5]);
    world.run(Operation::LeaseRenew { ids: vec![LeaseId::new(7)] });
    world.grant(6, 60);
    assert_eq!(news(&mut world), [7, 6]);
    assert_eq!(news(&mut world), []);
}

#[test]
fn a_long_list_of_leases_takes_several_answers() {
    let mut world = World::default();
    (1..=9).for_each(|id| drop(world.grant(id, 60)));
    let (mut after, mut found) = (Renewal::default(), vec![]);
    loop {
        let answer = world.within(100, &Operation::Leases { after });
        let Answer::Leases { leases, more, .. } = answer else { panic!("leases") };
        found.extend(leases.iter().map(|lease| lease.id.get()));
        after = leases.last().unwrap().renewal;
        if !more {
            break;
        }
    }
    assert_eq!(found, (1..=9).collect::<Vec<_>>());
}
