//! The envelope of a user is executed only if that user has signed it for this service and with its next counter.

use super::*;
use synod_kernel::ed25519::SecretKey;

const ANN: u8 = 1;
/// The only key that is no user.
const STRANGER: u8 = 2;

/// Adds a number, and answers with the total. It aborts the addition of 1.
struct Tally;

impl Service for Tally {
    const NAME: &'static str = "tally/2";
    type Operation = u8;
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, number: u8) -> u64 {
        let total = COUNT.add(space, number.into());
        if number == 1 {
            space.abort();
        }
        total
    }

    fn is_user(&self, _: &Space<'_>, key: Caller) -> bool {
        key.0 != secret(STRANGER).public().to_bytes()
    }
}

fn secret(user: u8) -> SecretKey {
    SecretKey::from_seed(&[user; 32].into())
}

/// Ann's request to add a number.
fn signed(counter: u64, number: u8) -> Vec<u8> {
    Signed::seal(&secret(ANN), &Digest::ZERO, Tally::NAME, counter, &[number])
}

/// The total that a request is answered with, or why it was not taken.
fn carry(state: &mut MerkleMap, request: Vec<u8>) -> Result<u64, Failure> {
    let machine = Machine::new(Arc::new(Tally), machine().setting);
    let context = state::Context { client: ClientId::new([7; 32]), seq: Seq::new(1), index: 0, room: 100 };
    let mut changed = state.clone();
    let mut space = state::Space::new(&mut changed);
    let answer = machine.apply(&mut space, &context, &request.into());
    if !space.is_aborted() {
        *state = changed;
    }
    decode::<Result<service::Result<Tally>, Failure>>(&answer).unwrap().map(Result::unwrap)
}

#[test]
fn a_request_for_another_cluster_or_version_or_of_a_stranger_is_not_taken() {
    let state = &mut MerkleMap::new();
    let elsewhere = Signed::seal(&secret(ANN), &Digest([7; 32]), Tally::NAME, 0, &[10]);
    assert_eq!(carry(state, elsewhere), Err(Failure::NoUser));
    let earlier_version = Signed::seal(&secret(ANN), &Digest::ZERO, "tally/1", 0, &[10]);
    assert_eq!(carry(state, earlier_version), Err(Failure::NotUnderstood));
    let of_stranger = Signed::seal(&secret(STRANGER), &Digest::ZERO, Tally::NAME, 0, &[10]);
    assert_eq!(carry(state, of_stranger), Err(Failure::NoUser));
    assert_eq!(carry(state, signed(0, 10)), Ok(10));
}

#[test]
fn only_the_next_counter_is_executed_and_only_the_last_request_is_answered_again() {
    let state = &mut MerkleMap::new();
    assert_eq!(carry(state, signed(1, 20)), Err(Failure::WrongCounter { next: 0 }));
    assert_eq!(carry(state, signed(0, 10)), Ok(10));
    assert_eq!(carry(state, signed(0, 10)), Ok(10));
    assert_eq!(carry(state, signed(0, 30)), Err(Failure::WrongCounter { next: 1 }));
    assert_eq!(carry(state, signed(1, 20)), Ok(30));
    assert_eq!(carry(state, signed(0, 10)), Err(Failure::WrongCounter { next: 2 }));
}

#[test]
fn a_request_that_is_aborted_loses_its_writes_and_spends_its_counter() {
    let state = &mut MerkleMap::new();
    assert_eq!(carry(state, signed(0, 1)), Ok(1));
    assert_eq!(carry(state, signed(1, 10)), Ok(10));
}

#[test]
fn a_request_spends_its_counter_although_the_state_is_full() {
    let mut state = MerkleMap::new();
    let mut execute = |counter, quota_bytes| {
        let request = signed(counter, 10);
        let Some(Envelope::Signed(request)) = Envelope::parse(&request) else { panic!("it was just sealed") };
        let space = &mut Space::in_map(&mut state);
        users::execute_once(space, &request, &Digest::ZERO, quota_bytes, |_| Bytes::from("done"))
    };
    assert_eq!(execute(0, 1000), Ok(Bytes::from("done")));
    assert_eq!(execute(1, 0), Ok(Bytes::from("done")));
    // There was no room for the result, so the repetition is refused.
    assert_eq!(execute(1, 0), Err(Failure::WrongCounter { next: 2 }));
}
