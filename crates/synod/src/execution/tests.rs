//! What every service gets: its operations are decoded, and whatever goes wrong has an answer and changes nothing.
#![allow(clippy::unwrap_used)]

mod limits;
mod pinned;
mod shapes;
mod signed;

use super::*;
use crate::service::decode;
use crate::{Counter, Item, Timers};
use serde::Deserialize;
use std::time::Duration;
use synod_kernel::Seq;
use synod_state::clock::{Encoding, TimerId};
use synod_state::map::MerkleMap;

/// Counts its operations, whatever becomes of them.
struct Fragile;

#[derive(Serialize, Deserialize, Debug)]
enum Order {
    Answer(usize),
    WriteKey(usize),
    WriteValue(usize),
    SetTimer(Duration),
}

const COUNT: Counter = Counter::new("count");
const TEXT: Item<String> = Item::new("text");

impl Service for Fragile {
    const NAME: &'static str = "fragile/1";
    type Operation = Order;
    type Answer = String;

    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: Order) -> String {
        COUNT.next(space);
        match operation {
            Order::Answer(length) => return "x".repeat(length),
            Order::SetTimer(after) => Timers::<u8>::new("timers").set(space, &0, after),
            Order::WriteKey(length) => space.set(&vec![0; length], b""),
            Order::WriteValue(length) => TEXT.set(space, &"x".repeat(length)),
        }
        String::new()
    }

    fn on_timer(&self, space: &mut Space<'_>, _: &Timer) {
        TEXT.set(space, &"fired".to_owned());
    }

    fn may_grow(&self, order: &Order) -> bool {
        !matches!(order, Order::Answer(_))
    }
}

fn machine() -> Machine<Fragile> {
    Machine::new(Arc::new(Fragile), Setting::new(BTreeMap::new(), Voters::default()))
}

/// Has an operation executed with a limit of 100 bytes for its answer. Returns the answer, and whether the writes
/// count.
fn apply(operation: &[u8]) -> (service::Result<Fragile>, bool) {
    let context = state::Context { client: ClientId::new([7; 32]), seq: Seq::new(1), index: 0, room: 100 };
    let mut map = MerkleMap::new();
    let mut space = state::Space::new(&mut map);
    let answer = machine().apply(&mut space, &context, &Bytes::copy_from_slice(operation));
    assert!(answer.len() <= context.room);
    (decode(&answer).unwrap(), !space.is_aborted())
}

fn order(order: &Order) -> (service::Result<Fragile>, bool) {
    apply(&encode(order).unwrap())
}

#[test]
fn answers_come_back_and_what_was_written_counts() {
    assert_eq!(order(&Order::Answer(3)), (Ok("xxx".to_owned()), true));
    assert!(order(&Order::Answer(98)).1, "two bytes of its own leave 98");
}

#[test]
fn what_goes_wrong_has_an_answer_and_changes_nothing() {
    let cases = [
        (order(&Order::Answer(99)), Failure::AnswerTooLong { bytes: 101, room: 100 }),
        (order(&Order::WriteKey(2000)), Failure::KeyTooLong { bytes: 2000 }),
        (order(&Order::WriteValue(3 << 20)), Failure::ValueTooLong { bytes: (3 << 20) + 4 }),
        (order(&Order::SetTimer(Duration::ZERO)), Failure::NoClocks),
        (apply(&[]), Failure::NotUnderstood),
        (apply(&[9]), Failure::NotUnderstood),
        (apply(&[0, 1, 0]), Failure::NotUnderstood),
    ];
    for ((result, is_kept), expected) in cases {
        assert_eq!((result, is_kept), (Err(expected), false));
    }
    let told: service::Result<Fragile> = decode(&machine().after_panic().unwrap()).unwrap();
    assert_eq!(told, Err(Failure::Panicked));
}

#[test]
fn the_service_says_what_may_add_to_its_state() {
    let may_grow = |operation: &[u8]| machine().may_grow(&Bytes::copy_from_slice(operation));
    assert!(may_grow(&encode(&Order::WriteKey(1)).unwrap()));
    assert!(!may_grow(&encode(&Order::Answer(1)).unwrap()));
    assert!(!may_grow(&[9]), "what is not understood changes nothing");
}

#[test]
fn every_failure_fits_where_any_answer_does() {
    let longest = Failure::AnswerTooLong { bytes: u64::MAX, room: u64::MAX };
    assert!(encode::<service::Result<Fragile>>(&Err(longest)).unwrap().len() <= state::MIN_RESULT_ROOM);
}

#[test]
fn a_client_that_may_not_read_everything_is_not_permitted() {
    let context = state::Context { client: ClientId::new([7; 32]), seq: Seq::new(1), index: 0, room: 100 };
    let rights = synod_governance::Rights { read: vec!["count".into()], ..synod_governance::Rights::full() };
    let mut map = MerkleMap::new();
    let mut space =
        state::Space::new(&mut map).on_terms(state::Terms { rights: Some(rights.into()), ..state::Terms::default() });
    let answer = machine().apply(&mut space, &context, &encode(&Order::Answer(1)).unwrap());
    assert_eq!(decode::<service::Result<Fragile>>(&answer), Some(Err(Failure::NotPermitted)));
    assert_eq!(map.root(), MerkleMap::new().root(), "the service was not called");
}

/// Applies operations of the clients with these numbers, of which 1 to 4 belong to replicas. Returns the last result.
fn in_cluster(map: &mut MerkleMap, steps: &[(u8, Bytes)]) -> Bytes {
    let voters = Voters { clients: (1..=4).map(|number| ClientId::new([number; 32])).collect(), needed: 2 };
    let machine = Machine::new(Arc::new(Fragile), Setting { step: STEP, ..Setting::new(BTreeMap::new(), voters) });
    let results = steps.iter().map(|(client, operation)| {
        let context = state::Context { client: ClientId::new([*client; 32]), seq: Seq::new(1), index: 0, room: 100 };
        machine.apply(&mut state::Space::new(map), &context, operation)
    });
    results.last().unwrap()
}

#[test]
fn only_f_plus_one_replicas_fire_a_timer_and_replicas_can_do_nothing_else() {
    let (set, vote) = (encode(&Order::SetTimer(Duration::ZERO)).unwrap(), |renewal| {
        timers::OfService.vote(TimerId(1), Renewal(renewal))
    });
    let map = &mut MerkleMap::new();
    let failure = |result: Bytes| decode::<service::Result<Fragile>>(&result).unwrap().unwrap_err();
    assert_eq!(failure(in_cluster(map, &[(1, set.clone())])), Failure::NotPermitted);
    assert_eq!(failure(in_cluster(map, &[(7, set.clone()), (7, vote(1))])), Failure::NotUnderstood);
    // One replica votes twice, and another one after the timer was set again.
    in_cluster(map, &[(1, vote(1)), (1, vote(1)), (7, set), (2, vote(1)), (2, vote(2))]);
    assert_eq!(TEXT.get(&Space::in_map(map)), None);
    assert_eq!(timers::has_fired(&in_cluster(map, &[(3, vote(2))])), Some(true));
    assert_eq!(TEXT.get(&Space::in_map(map)).unwrap(), "fired");
    assert_eq!(timers::has_fired(&in_cluster(map, &[(4, vote(2))])), Some(false));
}

#[test]
fn a_long_timer_counts_down_in_steps_that_outlast_restarts() {
    let map = &mut MerkleMap::new();
    in_cluster(map, &[(7, encode(&Order::SetTimer(STEP * 5 / 2)).unwrap())]);
    for (lasts, fires) in [(STEP, false), (STEP, false), (STEP / 2, true)] {
        let listed =
            timers::OfService.page(&in_cluster(map, &[(1, timers::OfService.list(Renewal(0)))])).unwrap().timers[0];
        let vote = timers::OfService.vote(listed.id, listed.renewal);
        assert_eq!(
            (listed.lasts, timers::has_fired(&in_cluster(map, &[(1, vote.clone()), (2, vote)]))),
            (lasts, Some(fires))
        );
    }
}

#[test]
fn a_replica_lists_timers_only_once_in_a_batch_and_may_vote_more_often() {
    let client = ClientId::new([1; 32]);
    let voters = Voters { clients: [client].into(), needed: 1 };
    let machine = Machine::new(Arc::new(Fragile), Setting::new(BTreeMap::new(), voters));
    let context = state::Context { client, seq: Seq::new(1), index: 1, room: 100 };
    let further = |operation: Bytes| {
        machine.apply(
            &mut state::Space::new(&mut MerkleMap::new())
                .on_terms(state::Terms { is_further: true, ..state::Terms::default() }),
            &context,
            &operation,
        )
    };
    let listed = further(timers::OfService.list(Renewal(0)));
    assert_eq!(decode::<service::Result<Fragile>>(&listed), Some(Err(Failure::NotPermitted)));
    assert!(timers::OfService.is_vote(&further(timers::OfService.vote(TimerId(1), Renewal(1)))));
}

#[test]
fn a_timer_beyond_the_limit_is_refused() {
    let (mut map, full) = (MerkleMap::new(), Totals { renewal: MAX_TIMERS, timers: MAX_TIMERS });
    Item::reserved("\0synod\0timer-totals").set(&mut Space::in_map(&mut map), &full);
    let result = in_cluster(&mut map, &[(7, encode(&Order::SetTimer(Duration::ZERO)).unwrap())]);
    assert_eq!(decode::<service::Result<Fragile>>(&result), Some(Err(Failure::TooManyTimers)));
}

#[test]
fn an_envelope_is_never_taken_for_an_operation() {
    /// Its operations are any 16 bytes, which is the size of the shortest envelope.
    struct Raw;
    impl Service for Raw {
        const NAME: &'static str = "raw/1";
        type Operation = [u8; 16];
        type Answer = ();
        fn apply(&self, _: &mut Space<'_>, _: &Context, _: [u8; 16]) {}
    }
    let envelope = Envelope::Timers { after: 0 };
    assert!(matches!(Request::<Raw>::parse(&envelope.to_vec()), Some(Request::Plain(_))));
    assert!(matches!(Request::<Raw>::parse(&request::enveloped::<Raw>(envelope)), Some(Request::Enveloped(_))));
}
