//! A few clients that take all they can leave capacity for the others.

use super::*;
use synod_kernel::{RequestId, SessionId};

const CAPACITIES: [Load; 2] = [Load::USUAL, Load::BOUNDED];

fn client(number: u8) -> ClientId {
    ClientId::new([number; 32])
}

fn request(client: ClientId, id: u64) -> RequestKey {
    RequestKey { client, session: SessionId::new(1), id: RequestId::new(id) }
}

/// Takes capacity for a request on this path, and no reserved place. Returns whether there was any.
fn fits(loads: &mut Loads, client: ClientId, path: Path, bytes: usize) -> bool {
    loads.has_room(client, path, bytes) && loads.admit(request(client, 1), path, bytes) == Some(path)
}

/// Takes as many requests of so many bytes as there is capacity for.
fn fill(loads: &mut Loads, client: ClientId, path: Path, bytes: usize) -> usize {
    (0..).take_while(|_| fits(loads, client, path, bytes)).count()
}

#[test]
fn a_few_hogs_leave_a_share_for_everybody_else() {
    for (path, bytes) in [(Path::Sent, 64 << 10), (Path::Relayed, 64 << 10), (Path::Sent, 1)] {
        let mut loads = Loads::within(Load::USUAL);
        let taken: usize = (1..=6).map(|hog| fill(&mut loads, client(hog), path, bytes)).sum();
        assert!(taken * bytes < Load::USUAL.bytes);
        assert!(fits(&mut loads, client(99), path, bytes), "who has nothing yet gets in");
    }
}

#[test]
fn what_becomes_free_goes_to_those_who_have_least() {
    let (path, bytes) = (Path::Sent, 64 << 10);
    let mut loads = Loads::within(Load::USUAL);
    for hog in 1..=100 {
        fill(&mut loads, client(hog), path, bytes);
    }
    assert!(!fits(&mut loads, client(200), path, bytes), "everything is taken");
    for _ in 0..10 {
        loads.release(client(1), path, bytes);
        loads.release(client(2), path, bytes);
        assert!((1..=3).all(|hog| !fits(&mut loads, client(hog), path, bytes)), "not to those who have much");
        assert!(fits(&mut loads, client(200), path, bytes));
    }
}

#[test]
fn one_client_alone_has_all_that_a_client_may_have() {
    for capacity in CAPACITIES {
        assert_eq!(fill(&mut Loads::within(capacity), client(1), Path::Sent, 100), OF_CLIENT.requests);
        assert_eq!(fill(&mut Loads::within(capacity), client(1), Path::Sent, 1 << 20), OF_CLIENT.bytes >> 20);
    }
}

/// Whatever a correct backup has capacity for, sent and relayed, the primary has capacity for, twice.
#[test]
fn what_a_backup_waits_for_fits_at_the_primary() {
    let backup = Path::Forwarded(ReplicaId::new(2));
    for (capacity, bytes) in CAPACITIES.into_iter().flat_map(|it| [1, 3000, 1 << 20].map(|bytes| (it, bytes))) {
        let (mut at_backup, mut at_primary) = (Loads::within(capacity), Loads::within(capacity));
        for number in 0..=255 {
            let taken: usize =
                [Path::Sent, Path::Relayed].map(|path| fill(&mut at_backup, client(number), path, bytes)).iter().sum();
            assert!((0..2 * taken).all(|_| fits(&mut at_primary, client(number), backup, bytes)), "{number} {bytes}");
        }
    }
}

#[test]
fn what_is_released_is_free_again() {
    let mut loads = Loads::within(Load::USUAL);
    let taken = fill(&mut loads, client(1), Path::Sent, 1000);
    (0..taken).for_each(|_| loads.release(client(1), Path::Sent, 1000));
    assert!(loads.of_client.is_empty() && loads.of_all.is_empty(), "nothing is kept of who has nothing");
    assert_eq!(fill(&mut loads, client(1), Path::Sent, 1000), taken);
}

/// A path that four clients keep so full that no large request fits, while they also hold all reserved places.
fn hogged() -> Loads {
    let mut loads = Loads::within(Load::BOUNDED);
    for hog in 1..=4 {
        fill(&mut loads, client(hog), Path::Sent, 64 << 10);
        assert_eq!(loads.admit(request(client(hog), 1), Path::Sent, LARGE), Some(Path::Reserved));
    }
    loads
}

const LARGE: usize = 1 << 20;

#[test]
fn a_place_that_becomes_free_is_kept_for_the_client_that_was_turned_away_first() {
    let mut loads = hogged();
    assert_eq!(loads.admit(request(client(9), 1), Path::Sent, LARGE), None);
    loads.release(client(1), Path::Reserved, LARGE);
    assert_eq!(loads.admit(request(client(1), 1), Path::Sent, LARGE), None, "it has asked later");
    assert_eq!(loads.admit(request(client(9), 1), Path::Sent, LARGE), Some(Path::Reserved));
    assert_eq!(loads.admit(request(client(9), 1), Path::Sent, LARGE), None, "a client gets one place");
}

#[test]
fn a_client_stays_in_line_only_while_it_repeats_its_request() {
    let mut loads = hogged();
    for applicant in [8, 9] {
        assert_eq!(loads.admit(request(client(applicant), 1), Path::Sent, LARGE), None);
    }
    loads.release(client(1), Path::Reserved, LARGE);
    for _ in 0..3 {
        assert_eq!(loads.admit(request(client(9), 1), Path::Sent, LARGE), None);
        loads.drop_abandoned(3);
    }
    assert_eq!(loads.admit(request(client(9), 1), Path::Sent, LARGE), Some(Path::Reserved));
}

#[test]
fn the_reserved_places_fit_into_what_relayed_requests_leave() {
    for capacity in CAPACITIES {
        let largest = synod_kernel::request::MAX_REQUEST_SIZE;
        assert!(
            Load { requests: RESERVED_PLACES, bytes: RESERVED_PLACES * largest }.fits(Path::Reserved.scale(capacity))
        );
    }
}

#[test]
fn a_later_request_does_not_take_the_place_of_an_earlier_one_of_its_client() {
    let mut loads = hogged();
    for id in [3, 2] {
        assert_eq!(loads.admit(request(client(9), id), Path::Sent, LARGE), None);
    }
    loads.release(client(1), Path::Reserved, LARGE);
    assert_eq!(loads.admit(request(client(9), 3), Path::Sent, LARGE), None);
    assert_eq!(loads.admit(request(client(9), 2), Path::Sent, LARGE), Some(Path::Reserved));
}

/// How many requests of so many bytes the client gets in, if each is executed before the next one comes.
fn one_by_one(loads: &mut Loads, client: ClientId, path: Path, bytes: usize) -> usize {
    let mut gets_in = || {
        let taken = loads.admit(request(client, 1), path, bytes);
        taken.inspect(|taken| loads.release(client, *taken, bytes)).is_some()
    };
    (0..100_000).take_while(|_| gets_in()).count()
}

fn with_replica_client() -> Loads {
    Loads::within(Load::BOUNDED).with_replica_clients(&[client(1)])
}

#[test]
fn the_client_of_a_replica_has_a_small_room_and_gets_no_reserved_place_beyond_it() {
    let mut loads = with_replica_client();
    assert_eq!(loads.admit(request(client(1), 1), Path::Sent, LARGE), None);
    assert_eq!(loads.admit(request(client(1), 1), Path::Relayed, 1), None);
    assert_eq!(fill(&mut loads, client(1), Path::Sent, 30_000), 2);
    assert_eq!(fill(&mut loads, client(1), Path::Sent, 1), 6);
    assert_eq!(fill(&mut loads, client(2), Path::Sent, 1), OF_CLIENT.requests);
}

#[test]
fn the_client_of_a_replica_gets_its_burst_and_then_its_rate_and_twice_that_through_each_backup() {
    let forwarded = |id| (Path::Forwarded(ReplicaId::new(id)), 2);
    for (bytes, burst, in_a_second) in [(200, 16_384, 25), (64 << 10, 128, 1)] {
        let mut loads = with_replica_client();
        for (path, factor) in [(Path::Sent, 1), forwarded(1), forwarded(2)] {
            assert_eq!(one_by_one(&mut loads, client(1), path, bytes), factor * burst);
        }
        loads.pass_time(Duration::from_secs(1));
        for (path, factor) in [(Path::Sent, 1), forwarded(1), forwarded(2)] {
            assert_eq!(one_by_one(&mut loads, client(1), path, bytes), factor * in_a_second);
        }
    }
}

#[test]
fn the_client_of_a_replica_still_owes_its_bytes_when_it_has_paid_for_its_requests() {
    let mut loads = with_replica_client();
    assert_eq!(one_by_one(&mut loads, client(1), Path::Sent, 64 << 10), 128);
    loads.pass_time(Duration::from_secs(10));
    assert_eq!(one_by_one(&mut loads, client(1), Path::Sent, 64 << 10), 10);
}

#[test]
fn inquiries_cost_the_client_of_a_replica_nothing_and_are_taken_when_its_allowance_is_used_up() {
    let mut loads = with_replica_client();
    let inquiry = request(client(1), 0);
    let bytes = 64 << 10;
    assert_eq!(loads.admit(inquiry, Path::Sent, bytes), Some(Path::Sent));
    loads.release(client(1), Path::Sent, bytes);
    assert_eq!(one_by_one(&mut loads, client(1), Path::Sent, bytes), 128);
    assert_eq!(loads.admit(inquiry, Path::Sent, bytes), Some(Path::Sent));
    assert_eq!(loads.admit(inquiry, Path::Sent, bytes), None, "its room is bounded all the same");
}

#[test]
fn the_client_of_one_replica_cannot_use_up_the_allowance_of_another() {
    let mut loads = Loads::within(Load::BOUNDED).with_replica_clients(&[client(1), client(2)]);
    let taken = [1, 2].map(|number| one_by_one(&mut loads, client(number), Path::Sent, 64 << 10));
    assert_eq!(taken, [128, 128]);
}
