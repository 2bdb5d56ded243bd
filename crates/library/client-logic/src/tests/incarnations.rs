//! Many programs that share a key and whose clocks may be arbitrarily wrong: each request is executed at most once, and
//! every outcome that a program reports is true.

use super::*;
use crate::fixture;
use alloc::collections::BTreeMap;
use synod_kernel::Batch;
use synod_kernel::process::Recalled;
use synod_state::{Context, Service, Space, StateMachine};
use synod_testkit::chooser::{Chooser, Seeded};

/// Replica 0 is faulty.
const LIAR: u16 = 0;
/// How many messages one message can overtake, at most.
const OVERTAKEN_MAX: usize = 16;

/// Counts how often each operation was executed.
#[derive(Debug)]
struct Tally;

impl StateMachine for Tally {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        let count = space.get(operation).map_or(0, |count| count[0]) + 1;
        space.insert(operation, &[count]).unwrap();
        Bytes::copy_from_slice(&[count])
    }
}

/// How a program reacts if a request may have been executed before its session was evicted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Conduct {
    /// It reports that.
    Honest,
    /// It sends the same operation again.
    Repeats,
}

struct Program {
    client: Client,
    /// Whether the program is paused and receives nothing.
    is_still: bool,
    asked: BTreeMap<Ticket, u64>,
}

struct Crowd {
    chooser: Seeded,
    conduct: Conduct,
    /// How many of a thousand messages are lost.
    loss: usize,
    service: Service<Tally>,
    seq: u64,
    programs: Vec<Program>,
    /// Requests that the primary has received, each with the program that sent it.
    received: Vec<(usize, Request)>,
    replies: Vec<(usize, ClientInput)>,
    /// The outcome of each operation.
    outcomes: BTreeMap<u64, Outcome>,
}

impl Crowd {
    fn new(seed: u64, conduct: Conduct, loss: usize) -> Self {
        Self {
            chooser: Seeded::new(seed),
            conduct,
            loss,
            service: Service::new(Arc::new(Tally)),
            seq: 0,
            programs: Vec::new(),
            received: Vec::new(),
            replies: Vec::new(),
            outcomes: BTreeMap::new(),
        }
    }

    fn is_lost(&mut self) -> bool {
        self.chooser.choose("loss", 1000) < self.loss
    }

    /// Starts a program, whose clock may show any time up to `clock_max`.
    fn start(&mut self, clock_max: usize) -> usize {
        let session = SessionId::new(1 + self.chooser.choose("clock", clock_max) as u64);
        let stride = 1 + self.chooser.choose("stride", 1 << 20) as u64;
        let signer = Arc::new(client_signer(ALICE));
        let client = Client::new(scope(), signer, session, Timeouts::default()).with_stride(stride).asking_first();
        self.programs.push(Program { client, is_still: false, asked: BTreeMap::new() });
        self.programs.len() - 1
    }

    /// A program submits an operation that no other program uses.
    fn ask(&mut self, program: usize, operation: u64) {
        let mut out = Vec::new();
        let Program { client, asked, .. } = &mut self.programs[program];
        let operations = vec![Bytes::copy_from_slice(&operation.to_be_bytes())];
        if let Ok(ticket) = client.submit(operations, Destination::Primary, &mut out) {
            asked.insert(ticket, operation);
        }
        self.perform(program, out);
    }

    fn step(&mut self, program: usize, input: ClientInput) {
        let effects = step(&mut self.programs[program].client, input);
        self.perform(program, effects);
    }

    fn perform(&mut self, program: usize, effects: Vec<ClientEffect>) {
        for effect in effects {
            match effect {
                ClientEffect::Send { to, request, .. } if to != replica(LIAR) && !self.is_lost() => {
                    match self.service.recall(&request) {
                        Recalled::Executed(known) | Recalled::Over(known) => {
                            self.reply(program, to.get(), &request, known.seq, known.result);
                        }
                        Recalled::Unknown => self.received.push((program, request)),
                    }
                }
                // The faulty replica is the primary, and can do nothing worse here than being slow.
                ClientEffect::Send { request, .. } if !self.is_lost() => self.received.push((program, request)),
                ClientEffect::Send { .. } | ClientEffect::Arm { .. } | ClientEffect::Disarm(_) => {}
                ClientEffect::Done { ticket, outcome } => {
                    let Some(operation) = self.programs[program].asked.remove(&ticket) else { panic!("told twice") };
                    let is_evicted = matches!(outcome, Outcome::Rejected(Refusal::SessionEvicted { .. }));
                    self.outcomes.insert(operation, outcome);
                    if is_evicted && self.conduct == Conduct::Repeats {
                        self.ask(program, operation);
                    }
                }
            }
        }
    }

    fn reply(&mut self, program: usize, from: u16, request: &Request, seq: Seq, result: Bytes) {
        let (domain, signer) = (scope().domain, replica_signer(from));
        let reply = Reply::sign(View::new(0), request.key(), seq, result, &domain, &signer);
        if !self.is_lost() && !self.programs[program].is_still {
            self.replies.push((program, ClientInput::Reply { from: replica(from), reply }));
        }
    }

    /// Orders one of the oldest requests, and delivers some of the oldest replies.
    fn go_on(&mut self) {
        if !self.received.is_empty() {
            let next = self.chooser.choose("order", self.received.len().min(OVERTAKEN_MAX));
            let (program, request) = self.received.remove(next);
            self.seq += 1;
            let outcomes = self.service.execute(Seq::new(self.seq), &Batch::new(vec![request.clone()]));
            for from in 1..4 {
                self.reply(program, from, &request, outcomes[0].seq, outcomes[0].result.clone());
            }
        }
        for _ in 0..3.min(self.replies.len()) {
            let next = self.chooser.choose("reply", self.replies.len().min(OVERTAKEN_MAX));
            let (program, reply) = self.replies.remove(next);
            self.step(program, reply);
        }
    }

    /// A program sends its unanswered requests again; one in `of` reaches its deadline.
    fn wake(&mut self, program: usize, of: usize) {
        let asked: Vec<Ticket> = self.programs[program].asked.keys().copied().collect();
        for ticket in asked.into_iter().chain([Ticket::default()]) {
            let ends = self.chooser.choose("patience", of) == 0;
            let timer = if ends { ClientTimer::Deadline(ticket) } else { ClientTimer::Retransmit(ticket) };
            self.step(program, ClientInput::Timeout(timer));
        }
    }

    /// Describes the first operation that was executed twice, or whose reported outcome is false.
    fn check(&self) -> Result<(), String> {
        let mut map = self.service.seal().to_map();
        let space = Space::new(&mut map);
        for (operation, outcome) in &self.outcomes {
            let count = space.get(&operation.to_be_bytes()).map_or(0, |count| count[0]);
            let is_true = match outcome {
                Outcome::Committed { .. } | Outcome::Rejected(Refusal::ResultForgotten { .. }) => count == 1,
                Outcome::Unknown | Outcome::Rejected(Refusal::SessionEvicted { .. } | Refusal::Stale { .. }) => {
                    count <= 1
                }
                Outcome::Unavailable | Outcome::Rejected(_) => count == 0,
            };
            if !is_true {
                return Err(format!("operation {operation} happened {count} times, and its outcome is {outcome:?}"));
            }
        }
        Ok(())
    }

    fn committed(&self) -> usize {
        self.outcomes.values().filter(|outcome| matches!(outcome, Outcome::Committed { .. })).count()
    }
}

/// Programs start and stop, some are paused while many others continue, and messages are lost.
fn bustle(seed: u64, conduct: Conduct) -> Crowd {
    let mut crowd = Crowd::new(seed, conduct, 50);
    for operation in 0..300 {
        let is_new = crowd.programs.is_empty() || crowd.chooser.choose("new", 2) == 0;
        let clock_max = if crowd.chooser.choose("clock is right", 2) == 0 { 1 << 40 } else { 1 << 10 };
        let program = match is_new {
            true => crowd.start(clock_max),
            false => crowd.chooser.choose("program", crowd.programs.len()),
        };
        if !crowd.programs[program].is_still {
            crowd.programs[program].client.doubt_session();
            crowd.ask(program, operation);
        }
        (0..3).for_each(|_| crowd.go_on());
        crowd.programs[program].is_still |= crowd.chooser.choose("stands still", 5) == 0;
        let other = crowd.chooser.choose("program", crowd.programs.len());
        if !crowd.programs[other].is_still {
            crowd.wake(other, 20);
        }
    }
    // All programs continue, and retry until they know every outcome.
    crowd.loss = 0;
    crowd.programs.iter_mut().for_each(|program| program.is_still = false);
    for _ in 0..5 {
        (0..crowd.programs.len()).for_each(|program| crowd.wake(program, usize::MAX));
        while !crowd.received.is_empty() || !crowd.replies.is_empty() {
            crowd.go_on();
        }
    }
    crowd
}

#[test]
fn whatever_clocks_say_everything_happens_once_at_most_and_is_told_as_it_was() {
    let (mut committed, mut uncertain) = (0, 0);
    for seed in 0..10 {
        let crowd = bustle(seed, Conduct::Honest);
        assert_eq!(crowd.check(), Ok(()), "seed {seed}");
        committed += crowd.committed();
        let is_uncertain = |outcome: &&Outcome| matches!(outcome, Outcome::Rejected(Refusal::SessionEvicted { .. }));
        uncertain += crowd.outcomes.values().filter(is_uncertain).count();
    }
    assert!(committed > 1000 && uncertain > 0, "{committed} committed, {uncertain} evicted before they were answered");
}

#[test]
fn a_program_that_asks_again_for_what_was_evicted_is_found_out() {
    let found = (0..20).find_map(|seed| bustle(seed, Conduct::Repeats).check().err());
    assert!(found.is_some_and(|found| found.contains("happened 2 times")));
}

#[test]
fn of_two_hundred_programs_that_ask_at_once_by_clocks_that_are_behind_all_succeed() {
    for seed in 0..5 {
        let mut crowd = Crowd::new(seed, Conduct::Honest, 0);
        let ahead = fixture::ask(1 << 50, 1, &[b"by a clock that was ahead"]);
        crowd.service.execute(Seq::new(1), &Batch::new(vec![ahead]));
        crowd.seq = 1;
        for operation in 0..200 {
            let program = crowd.start(1 << 40);
            crowd.ask(program, operation);
        }
        while !crowd.received.is_empty() || !crowd.replies.is_empty() {
            crowd.go_on();
        }
        assert_eq!((crowd.committed(), crowd.check()), (200, Ok(())), "seed {seed}");
    }
}
