//! Rights, the quota and the other limits hold on every way to the service: for clients, for users and for timers.

use super::*;
use crate::{Map, User};
use synod_governance::Rights;

const FILES: Map<u8, Vec<u8>> = Map::new("files");
const LATER: Timers<u8> = Timers::new("later");
const CLOCK: ClientId = ClientId::new([1; 32]);
const CLIENT: ClientId = ClientId::new([7; 32]);
/// The only key that is no user.
const STRANGER: Caller = Caller::new([0; 32]);
/// The size of the file that a timer stores.
const LATE_BYTES: usize = 3000;

struct Files<const QUOTA_BYTES: u64>;

type Roomy = Files<100_000>;

#[derive(Serialize, Deserialize)]
enum Task {
    /// Replaces the only file by one of so many bytes.
    Store(usize),
    StoreLater,
    WriteLongKey,
    Answer(usize),
}

impl<const QUOTA_BYTES: u64> Service for Files<QUOTA_BYTES> {
    const NAME: &'static str = "files/1";
    const QUOTA_BYTES: u64 = QUOTA_BYTES;
    type Operation = Task;
    type Answer = Vec<u8>;

    fn apply(&self, space: &mut Space<'_>, _: &Context, task: Task) -> Vec<u8> {
        match task {
            Task::Store(bytes) => FILES.insert(space, &0, &vec![0; bytes]),
            Task::StoreLater => LATER.set(space, &0, Duration::ZERO),
            Task::WriteLongKey => space.set(&[0; 2000], b""),
            Task::Answer(bytes) => return vec![0; bytes],
        }
        Vec::new()
    }

    fn on_timer(&self, space: &mut Space<'_>, _: &Timer) {
        FILES.insert(space, &0, &vec![0; LATE_BYTES]);
    }

    fn is_user(&self, _: &Space<'_>, key: Caller) -> bool {
        key != STRANGER
    }

    fn may_grow(&self, task: &Task) -> bool {
        !matches!(task, Task::Answer(_))
    }
}

fn files<const QUOTA_BYTES: u64>() -> Machine<Files<QUOTA_BYTES>> {
    let voters = Voters { clients: [CLOCK].into(), needed: 1 };
    Machine::new(Arc::new(Files), Setting::new(BTreeMap::new(), voters))
}

fn roomy() -> Machine<Roomy> {
    files()
}

/// The encoded result of an operation, whose writes stay unless it is aborted.
fn execute(machine: &impl StateMachine, state: &mut MerkleMap, client: ClientId, operation: &Bytes) -> Bytes {
    let context = state::Context { client, seq: Seq::new(1), index: 0, room: 10_000 };
    let mut changed = state.clone();
    let mut space = state::Space::new(&mut changed);
    let result = machine.apply(&mut space, &context, operation);
    if !space.is_aborted() {
        *state = changed;
    }
    result
}

fn store(machine: &impl StateMachine, state: &mut MerkleMap, bytes: usize) -> Result<(), Failure> {
    let result = execute(machine, state, CLIENT, &encode(&Task::Store(bytes)).unwrap());
    decode::<service::Result<Roomy>>(&result).unwrap().map(drop)
}

fn signed(user: u8, counter: u64, task: &Task) -> Bytes {
    let request = User::new([user; 32]).sign::<Roomy>([0; 32], counter, task).unwrap();
    Bytes::copy_from_slice(request.as_bytes())
}

/// The outer result says whether the request was taken.
fn carry(
    machine: &impl StateMachine,
    state: &mut MerkleMap,
    request: &Bytes,
) -> Result<service::Result<Roomy>, Failure> {
    decode(&execute(machine, state, CLIENT, request)).unwrap()
}

fn stored(state: &mut MerkleMap) -> u64 {
    quota::stored(&Space::in_map(state))
}

#[test]
fn a_client_that_may_not_write_everything_carries_no_request_of_a_user() {
    let rights = Arc::new(Rights { write: vec!["files".into()], ..Rights::full() });
    // The service keeps the journal that tells whether an operation has written.
    let service = state::Service::new(Arc::new(roomy()));
    for operation in [encode(&Task::Store(1)).unwrap(), signed(1, 0, &Task::Store(1)), signed(1, 0, &Task::Answer(1))] {
        let result = service.read_by(CLIENT, Seq::new(1), &operation, &mut |machine, space, context, operation| {
            // A space takes rights only by value, so an empty one holds its place meanwhile.
            let journaled = std::mem::replace(space, state::Space::new(Box::leak(Box::new(MerkleMap::new()))));
            let terms = state::Terms { rights: Some(rights.clone()), ..journaled.terms().clone() };
            *space = journaled.on_terms(terms);
            Some(machine.apply(space, context, operation))
        });
        assert_eq!(result, Some(failure::<Roomy>(Failure::NotPermitted)));
    }
}

#[test]
fn the_operation_of_a_user_that_breaks_a_limit_changes_nothing_but_its_counter() {
    let state = &mut MerkleMap::new();
    let long_key = carry(&roomy(), state, &signed(1, 0, &Task::WriteLongKey));
    assert_eq!(long_key, Ok(Err(Failure::KeyTooLong { bytes: 2000 })));
    let large_file = carry(&roomy(), state, &signed(1, 1, &Task::Store(200_000)));
    assert_eq!(large_file, Ok(Err(Failure::StateFull)));
    assert_eq!(FILES.get(&Space::in_map(state), &0), None);
    assert!(stored(state) < 1000, "the writes that were undone are counted");
    assert_eq!(carry(&roomy(), state, &signed(1, 2, &Task::Store(1))), Ok(Ok(Vec::new())));
}

#[test]
fn a_full_state_takes_no_new_user_and_lets_a_known_one_make_room() {
    let state = &mut MerkleMap::new();
    carry(&roomy(), state, &signed(1, 0, &Task::Store(5000))).unwrap().unwrap();
    let full = files::<1000>();
    let of_newcomer = signed(2, 0, &Task::Answer(0));
    assert_eq!(carry(&full, state, &of_newcomer), Err(Failure::StateFull));
    assert_eq!(carry(&full, state, &signed(1, 1, &Task::Store(0))), Ok(Ok(Vec::new())));
    assert_eq!(carry(&full, state, &of_newcomer), Ok(Ok(Vec::new())));
}

#[test]
fn a_result_is_kept_for_a_repetition_only_up_to_4_kib() {
    // The variant of the result takes one byte, and the length of the answer two.
    for (bytes, is_kept) in [(4096 - 3, true), (4096 - 2, false)] {
        let state = &mut MerkleMap::new();
        let request = signed(1, 0, &Task::Answer(bytes));
        let first = carry(&roomy(), state, &request);
        assert_eq!(first, Ok(Ok(vec![0; bytes])));
        let expected = if is_kept { first } else { Err(Failure::WrongCounter { next: 1 }) };
        assert_eq!(carry(&roomy(), state, &request), expected);
    }
}

#[test]
fn the_counter_is_told_only_of_a_user_and_for_this_version() {
    let counter = |service, user: Caller| {
        let question = Envelope::Counter { service, user: user.0 }.to_vec();
        let result = execute(&roomy(), &mut MerkleMap::new(), CLIENT, &question.into());
        decode::<Result<u64, Failure>>(&result).unwrap()
    };
    let ann = User::new([1; 32]).caller();
    assert_eq!(counter("files/1", ann), Ok(0));
    assert_eq!(counter("files/1", STRANGER), Err(Failure::NoUser));
    assert_eq!(counter("files/2", ann), Err(Failure::NotUnderstood));
}

#[test]
fn every_request_of_a_user_may_grow_the_state_and_no_read_may() {
    let service = Roomy::NAME;
    let operation = &encode(&Task::Store(1)).unwrap();
    assert!(roomy().may_grow(&signed(1, 0, &Task::Answer(0))));
    assert!(roomy().may_grow(&Envelope::Call { service, operation }.to_vec().into()));
    assert!(!roomy().may_grow(&Envelope::Read { service, operation }.to_vec().into()));
}

#[test]
fn a_state_above_its_quota_can_shrink_step_by_step_and_cannot_grow() {
    let state = &mut MerkleMap::new();
    store(&roomy(), state, 5000).unwrap();
    let full = files::<1000>();
    assert_eq!(store(&full, state, 4000), Ok(()));
    assert_eq!(store(&full, state, 4000), Ok(()));
    assert_eq!(store(&full, state, 4001), Err(Failure::StateFull));
}

#[test]
fn the_earlier_edition_has_no_quota() {
    let mut machine = files::<1000>();
    machine.setting.past.is_checked = false;
    let state = &mut MerkleMap::new();
    assert_eq!(store(&machine, state, 5000), Ok(()));
    assert_eq!(stored(state), 0);
}

#[test]
fn what_a_timer_writes_counts_towards_the_quota() {
    let state = &mut MerkleMap::new();
    execute(&roomy(), state, CLIENT, &encode(&Task::StoreLater).unwrap());
    let result = execute(&roomy(), state, CLOCK, &timers::OfService.vote(TimerId(1), Renewal(1)));
    assert_eq!(timers::has_fired(&result), Some(true));
    assert!(stored(state) > LATE_BYTES as u64);
}
