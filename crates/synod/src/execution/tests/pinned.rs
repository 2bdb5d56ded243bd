//! Pins what the library stores and answers for a service under the edition 2028: shapes, the quota and users.
//!
//! **Never change this digest, nor what the test draws.** If it fails, the change has broken the logs of release 2.0.0.

use super::*;
use crate::{Events, Map, User};
use std::ffi::CString;
use std::num::NonZero;

/// Has a part of every kind, so that the state has their shapes.
#[derive(Serialize, Deserialize)]
enum Entry {
    Empty,
    Text(String),
    Numbers(u8, u16, u32, u64, u128, i8, i16, i32, i64, i128, f32, f64),
    Fields { flag: bool, letter: char, bytes: CString, unit: (), owner: Option<Caller>, lasts: Duration },
    Nested(NonZero<u8>, Vec<Entry>, BTreeMap<String, Wrapped>),
}

#[derive(Serialize, Deserialize)]
struct Wrapped([u8; 2]);

const ENTRIES: Map<(Caller, String, u8), Entry> = Map::new("entries");
const CALLS: Counter = Counter::new("calls");
const EXPIRY: Timers<Vec<u8>> = Timers::new("expiry");
const SIZES: Events<u8> = Events::new("sizes").keeping(3);

struct Notebook(Caller);

impl Service for Notebook {
    const NAME: &'static str = "notebook/1";
    const QUOTA_BYTES: u64 = 5000;
    /// What to do, the number of an entry, and its size.
    type Operation = [u8; 3];
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, context: &Context, [kind, number, size]: [u8; 3]) -> u64 {
        let key = (context.caller(), context.name().to_owned(), number % 4);
        match kind % 6 {
            0..3 => ENTRIES.insert(space, &key, &Entry::Text("x".repeat(4 * usize::from(size)))),
            3 => drop(ENTRIES.remove(space, &key)),
            4 => {
                EXPIRY.set(space, &vec![number % 2], Duration::from_secs(size.into()));
                SIZES.emit(space, &size);
            }
            _ => space.abort(),
        }
        CALLS.next(space)
    }

    fn is_user(&self, _: &Space<'_>, key: Caller) -> bool {
        key != self.0
    }
}

#[test]
fn a_service_of_the_edition_2028() {
    let users = [1, 2, 3].map(|seed| User::new([seed; 32]));
    let voters = Voters { clients: [ClientId::new([0; 32])].into(), needed: 1 };
    let machine = Machine::new(Arc::new(Notebook(users[2].caller())), Setting::new(BTreeMap::new(), voters));
    let mut state = MerkleMap::new();
    let mut digest = Digest::ZERO;
    let mut results = Vec::new();
    for batch in 1..=600_u64 {
        let [kind, number, size, sender, offset, ..] = Digest::of("synod pinned draw", &batch.to_le_bytes()).0;
        let operation = match users.get(usize::from(sender % 5)) {
            None => encode(&[kind, number, size]).unwrap(),
            Some(user) => {
                let next = users::next_counter(&Space::in_map(&mut state), user.caller());
                let counter = next + u64::from(offset % 8 == 0);
                user.sign::<Notebook>([0; 32], counter, &[kind, number, size]).unwrap().as_bytes().to_vec().into()
            }
        };
        // Some requests come twice.
        for _ in 0..=offset % 2 {
            let context = state::Context { client: ClientId::new([7; 32]), seq: Seq::new(batch), index: 0, room: 100 };
            let mut changed = state.clone();
            let mut space = state::Space::new(&mut changed);
            let result = machine.apply(&mut space, &context, &operation);
            if !space.is_aborted() {
                state = changed;
            }
            digest = Digest::of_parts("synod pinned service", &[digest.as_bytes(), state.root().as_bytes(), &result]);
            results.push(result);
        }
    }
    for expected in [Failure::StateFull, Failure::NoUser, Failure::WrongCounter { next: 5 }] {
        let expected = failure::<Notebook>(expected);
        assert!(results.iter().any(|result| result.starts_with(&expected[..2])), "{expected:?} was never answered");
    }
    assert_eq!(digest.to_string(), "82d87771");
}
