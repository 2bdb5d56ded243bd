//! A store that is some milliseconds away, and keeps every state that it has had.

use super::mutants::Mutant;
use crate::backend::{Answered, BackendError};
use crate::cache::Source;
use bytes::Bytes;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;
use synod_etcd::{Answer, EtcdStore, Level, Levels, Operation, Request};
use synod_governance::Rights;
use synod_kernel::request::MAX_RESULT_BYTES;
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine, Terms};
use synod_testkit::chooser::{Chooser, Seeded};
use tokio::time::sleep;

/// The room of an answer that is cut short, as the last one of a large request is.
const LITTLE_ROOM: usize = 100;

pub(super) struct Store {
    machine: EtcdStore,
    mutant: Option<Mutant>,
    past: Mutex<Past>,
}

struct Past {
    /// All states so far. The last one is the current one.
    states: Vec<State>,
    era: u64,
    questions: usize,
    /// Whether some rounds are lost, late, or cut short.
    is_unreliable: bool,
    chooser: Seeded,
}

#[derive(Clone, Default)]
struct State {
    map: MerkleMap,
    /// The rights of the gateway's key, if it is restricted.
    rights: Option<Arc<Rights>>,
}

impl Store {
    pub(super) fn new(seed: u64, mutant: Option<Mutant>) -> Self {
        let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 1 };
        let machine = EtcdStore::new([ClientId::new([0; 32])], 1, 1 << 30).with_levels(levels);
        let states = vec![State::default()];
        let past = Past { states, era: 0, questions: 0, is_unreliable: false, chooser: Seeded::new(seed) };
        Self { machine, mutant, past: Mutex::new(past) }
    }

    fn past(&self) -> MutexGuard<'_, Past> {
        self.past.lock().unwrap()
    }

    pub(super) fn choose(&self, question: &'static str, options: usize) -> usize {
        self.past().chooser.choose(question, options)
    }

    /// Waits for up to so many milliseconds of the paused clock, which decides the order of the tasks.
    pub(super) async fn dawdle(&self, most: usize) {
        sleep(Duration::from_millis(self.choose("pause", most + 1) as u64)).await; // sleep: the clock is paused.
    }

    pub(super) fn become_unreliable(&self) {
        self.past().is_unreliable = true;
    }

    /// The number of the current state.
    pub(super) fn now(&self) -> usize {
        self.past().states.len() - 1
    }

    /// How many operations have come through the cache.
    pub(super) fn questions(&self) -> usize {
        self.past().questions
    }

    /// Executes a request of another client, which may do everything.
    pub(super) fn change(&self, request: &Request) -> Answer {
        let mut next = self.state(self.now());
        let answer = self.apply(&mut next.map, None, request, MAX_RESULT_BYTES);
        self.past().states.push(next);
        answer
    }

    /// Lets the gateway's key read the keys with these prefixes, and no others.
    pub(super) fn restrict(&self, prefixes: &[&'static str]) {
        let rights = Rights { read: prefixes.iter().copied().map(Bytes::from).collect(), ..Rights::default() };
        let next = State { rights: Some(Arc::new(rights)), ..self.state(self.now()) };
        self.past().states.push(next);
    }

    /// Puts the store back to an earlier state.
    pub(super) fn roll_back(&self, to: usize) {
        let earlier = self.state(to);
        let mut past = self.past();
        past.states.push(earlier);
        past.era += 1;
    }

    /// What the gateway would have been answered in a state.
    pub(super) fn answer_in(&self, number: usize, request: &Request) -> Answer {
        self.answer_within(number, request, MAX_RESULT_BYTES)
    }

    fn answer_within(&self, number: usize, request: &Request, room: usize) -> Answer {
        let State { mut map, rights } = self.state(number);
        self.apply(&mut map, rights, request, room)
    }

    fn state(&self, number: usize) -> State {
        self.past().states[number].clone()
    }

    fn apply(&self, map: &mut MerkleMap, rights: Option<Arc<Rights>>, request: &Request, room: usize) -> Answer {
        let context = Context { client: ClientId::new([1; 32]), seq: Seq::new(self.now() as u64 + 1), index: 0, room };
        let mut space = Space::new(map).on_terms(Terms { rights, ..Terms::default() });
        Answer::parse(&self.machine.apply(&mut space, &context, &request.to_bytes().into())).unwrap()
    }

    async fn answer(&self, mut request: Request) -> Result<Answer, BackendError> {
        self.past().questions += 1;
        let is_round = matches!(request.operation, Operation::Events(_));
        let is_unreliable = is_round && self.past().is_unreliable;
        let mishap = if is_unreliable { self.choose("mishap", 200) } else { usize::MAX };
        if let Some(mutant) = self.mutant {
            mutant.change_request(&mut request);
        }

        // The clock is paused. Reads that begin together are then all under way together.
        sleep(Duration::from_millis(1)).await; // sleep: the clock is paused.
        self.dawdle(if mishap == 0 { 2000 } else { 2 }).await;
        let is_early = is_round && self.mutant == Some(Mutant::SharesEarlierRound);
        let state = self.now().saturating_sub(if is_early { 3 } else { 0 });
        let room = if (1..6).contains(&mishap) { LITTLE_ROOM } else { MAX_RESULT_BYTES };
        let answer = self.answer_within(state, &request, room);
        self.dawdle(2).await;
        match self.mutant {
            _ if mishap == 6 => Err(BackendError::Unknown),
            Some(mutant) => Ok(mutant.change_answer(answer)),
            None => Ok(answer),
        }
    }
}

impl Source for Store {
    fn ask(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(self.answer(request))
    }

    fn era(&self) -> u64 {
        if self.mutant == Some(Mutant::IgnoresEra) { 0 } else { self.past().era }
    }
}
