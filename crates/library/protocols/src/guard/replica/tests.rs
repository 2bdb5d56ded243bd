//! One guarded replica among two others, of which one may lie.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::paxos::Progress;
use alloc::sync::Arc;
use alloc::vec;
use synod_kernel::descriptor::Parameters;
use synod_kernel::signature::Author;
use synod_kernel::{
    ClientId, Completion, Domain, Effect, Epoch, Faults, Membership, Request, RequestId, Scope, SessionId, Task,
};
use synod_testkit::symbolic::Referee;

const OWN: ReplicaId = ReplicaId::new(1);
const HONEST: ReplicaId = ReplicaId::new(0);
const LIAR: ReplicaId = ReplicaId::new(2);

type Guard = Guarded<paxos::Replica>;

struct Bench {
    scope: Scope,
    referee: Referee,
    guard: Guard,
}

impl Bench {
    fn new() -> Self {
        let membership = Membership::new(3, Faults::Crash(1)).unwrap();
        let domain = Domain { cluster: Digest::of("test", b"guard"), epoch: Epoch::new(0) };
        let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
        let scope = Scope { domain, membership, window: parameters.window };
        let referee = Referee::new(1, membership, []);
        let config = Config::of(scope, parameters, Arc::new(referee.signer(Author::Replica(OWN))));
        let guard = Guarded::new(paxos::Replica::new(config.clone()), config, Stance::Guarding);
        Self { scope, referee, guard }
    }

    fn started() -> Self {
        let mut bench = Self::new();
        bench.start(Vec::new(), 0);
        bench
    }

    fn start(&mut self, records: Vec<Record<Guard>>, executed: u64) {
        self.step(Input::Start { records, executed: Seq::new(executed), state: Digest::ZERO });
    }

    fn step(&mut self, input: Input<Guard>) -> Vec<Effect<Guard>> {
        let mut out = Outbox::default();
        self.guard.step(input, &mut out);
        out.take()
    }

    fn sign<S: Statement>(&self, by: ReplicaId, statement: S) -> Signed<S> {
        Signed::sign(statement, &self.scope.domain, &self.referee.signer(Author::Replica(by)))
    }

    fn hear(&mut self, from: ReplicaId, hint: Hint) -> Vec<Effect<Guard>> {
        self.step(Input::Deliver { from, message: Message::Hint(hint) })
    }

    fn vow(&mut self, from: ReplicaId, vow: Vow) -> Vec<Effect<Guard>> {
        self.step(Input::Deliver { from, message: Message::Vow(vow) })
    }

    fn promise(&mut self, from: ReplicaId, accepted: Vec<Accepted>) -> Vec<Effect<Guard>> {
        let promise = paxos::Promise { ballot: Ballot::new(1), checkpoint: Seq::default(), accepted };
        let promise = self.sign(from, Promised(promise));
        self.vow(from, Vow::Promise(promise))
    }

    /// A client's request of so many bytes.
    fn request(&self, number: u64, size: usize) -> Request {
        let client = ClientId::new([9; 32]);
        let signer = Referee::new(1, self.scope.membership, [client]).signer(Author::Client(client));
        let (session, operations) = (SessionId::new(1), vec![vec![7; size].into()]);
        Request::sign(session, RequestId::new(number), operations, &self.scope.domain, &signer).unwrap()
    }

    /// The owner of ballot 0 shows that it leads.
    fn be_led(&mut self) {
        let promise = paxos::Promise { ballot: Ballot::new(0), checkpoint: Seq::default(), accepted: Vec::new() };
        let promises = [HONEST, LIAR].map(|id| self.sign(id, Promised(promise.clone())));
        let mandate = Mandate::new(Ballot::new(0), promises.to_vec(), &self.scope.membership).unwrap();
        let mandate = self.sign(HONEST, mandate);
        self.hear(HONEST, Hint::Mandate(mandate));
    }

    /// A status interval passes, in which these say how far they are.
    fn pass(&mut self, said: &[(ReplicaId, u64)]) -> Vec<Effect<Guard>> {
        let mut effects = self.step(Input::Timeout(paxos::Timer::Status));
        for &(from, at) in said {
            let (at, state) = (Seq::new(at), Digest::of("test", &at.to_be_bytes()));
            let progress = Progress { ballot: None, leads: false, misses: true, learned: at, checkpoint: at, state };
            effects.extend(self.hear(from, Hint::Plain(paxos::Hint::Progress(progress))));
        }
        effects
    }

    /// Time passes until this replica asks for promises in ballot 1.
    fn stand(&mut self) {
        let asks = |effect: &Effect<Guard>| {
            matches!(effect, Effect::Send { message: Message::Hint(Hint::Prepare(asked)), .. }
                if asked.statement().0 == Ballot::new(1))
        };
        assert!((0..100).any(|_| self.pass(&[(HONEST, 0), (LIAR, 0)]).iter().any(asks)), "it never stands");
    }
}

fn accepted(seq: u64, value: Digest) -> Accepted {
    Accepted { ballot: Ballot::new(0), seq: Seq::new(seq), value }
}

/// On whose promises the ballot rests that begins here, if one does. Everything proposed in it is allowed by them.
fn mandate(effects: &[Effect<Guard>]) -> Option<Vec<ReplicaId>> {
    let hints = || {
        effects.iter().filter_map(|effect| match effect {
            Effect::Send { message: Message::Hint(hint), .. } => Some(hint),
            _ => None,
        })
    };
    let mandate = hints().find_map(|hint| if let Hint::Mandate(mandate) = hint { Some(mandate) } else { None })?;
    for hint in hints() {
        if let Hint::Accept { proposal, .. } = hint {
            assert_eq!(Evidence::unfounded(proposal, mandate), None, "an honest leader convicts itself");
        }
    }
    Some(mandate.statement().promises().iter().map(Signed::signer).collect())
}

#[test]
fn a_promise_that_convicts_its_author_is_no_part_of_a_mandate() {
    let mut bench = Bench::started();
    bench.be_led();
    let null = accepted(1, Batch::null().digest());
    let vote = bench.sign(LIAR, Voted(null));
    bench.vow(LIAR, Vow::Accepted(vote));
    bench.stand();
    assert_eq!(mandate(&bench.promise(LIAR, vec![accepted(2, Digest::of("test", b"junk"))])), None);
    assert!(bench.guard.is_convicted(LIAR));
    assert_eq!(mandate(&bench.promise(HONEST, vec![null])), Some(vec![HONEST, OWN]));
}

#[test]
fn a_promise_that_was_not_used_is_no_part_of_a_mandate() {
    let mut bench = Bench::started();
    bench.stand();
    assert_eq!(mandate(&bench.promise(LIAR, vec![accepted(2, Digest::of("test", b"junk"))])), None);
    let null = accepted(1, Batch::null().digest());
    assert_eq!(mandate(&bench.promise(HONEST, vec![null])), Some(vec![HONEST, OWN]));
    assert!(!bench.guard.is_convicted(LIAR), "it may be true");
}

#[test]
fn a_state_of_which_only_one_tells_is_fetched_only_if_nobody_else_is_there() {
    let fetches = |effect: &Effect<Guard>| matches!(effect, Effect::Ask(Task::BeginTransfer { .. }));
    let liar_alone = [(HONEST, 0), (LIAR, 8)];
    for agrees in [true, false] {
        let mut bench = Bench::started();
        assert!(!(0..20).any(|_| bench.pass(&liar_alone).iter().any(fetches)), "it believes one");
        let then = if agrees { vec![(HONEST, 8), (LIAR, 8)] } else { vec![(LIAR, 8)] };
        assert!((0..20).any(|_| bench.pass(&then).iter().any(fetches)), "{agrees}");
    }
}

/// Status intervals pass in which replicas say how far they are, and some of them answer questions. Returns the
/// sequence numbers of the states that are fetched.
fn fetched(bench: &mut Bench, said: &[(ReplicaId, u64)], answering: &[ReplicaId]) -> Vec<u64> {
    let mut fetched = Vec::new();
    for _ in 0..100 {
        for effect in bench.pass(said) {
            match effect {
                Effect::Ask(Task::BeginTransfer { seq, .. }) => fetched.push(seq.get()),
                Effect::Send { message: Message::Hint(Hint::Plain(paxos::Hint::AskLatest { nonce })), .. } => {
                    for &from in answering {
                        bench.hear(from, Hint::Plain(paxos::Hint::Latest { nonce, ballot: None }));
                    }
                }
                _ => {}
            }
        }
    }
    fetched
}

#[test]
fn a_replica_that_speaks_and_answers_no_question_is_as_good_as_away() {
    let (ahead, deaf) = (HONEST, LIAR);
    assert_eq!(fetched(&mut Bench::started(), &[(ahead, 8), (deaf, 0)], &[ahead]), [8]);
    assert_eq!(fetched(&mut Bench::started(), &[(ahead, 8), (deaf, 4)], &[ahead]), [8], "it would send no piece");
}

#[test]
fn a_liar_gains_nothing_by_answering_or_not() {
    // If only the liar answers, there are two faults, and it is believed.
    for answering in [&[HONEST, LIAR][..], &[HONEST], &[]] {
        assert_eq!(fetched(&mut Bench::started(), &[(HONEST, 0), (LIAR, 8)], answering), [], "{answering:?}");
    }
}

#[test]
fn what_a_liar_said_before_it_counted_as_away_does_not_count_afterwards() {
    let (mut bench, said) = (Bench::started(), [(HONEST, 0), (LIAR, 8)]);
    assert_eq!(fetched(&mut bench, &said, &[]), [], "no question gets out");
    bench.hear(HONEST, Hint::Plain(paxos::Hint::Latest { nonce: 0, ballot: None }));
    let (at, state) = (Seq::new(8), Digest::of("test", &8_u64.to_be_bytes()));
    let lie = Progress { ballot: None, leads: false, misses: true, learned: at, checkpoint: at, state };
    assert_eq!(bench.guard.check_progress(LIAR, lie).checkpoint, Seq::default());
}

#[test]
fn what_is_kept_moves_with_an_installed_state_and_is_there_at_a_start() {
    let mut bench = Bench::started();
    bench.step(Input::Done(Completion::Installed { seq: Seq::new(100), state: Digest::ZERO }));
    let proposal = bench.sign(HONEST, Proposed(accepted(101, Digest::ZERO)));
    let shown = bench.hear(LIAR, Hint::Echo(proposal));
    let shows = |effect: &Effect<Guard>| matches!(effect, Effect::Send { message: Message::Hint(Hint::Echo(_)), .. });
    assert!(shown.iter().any(shows), "it is compared with what others see");

    let mut bench = Bench::new();
    let vote = bench.sign(OWN, Voted(accepted(101, Batch::null().digest())));
    bench.start(vec![Record::Vow(Vow::Accepted(vote))], 100);
    assert!(bench.guard.slots.has_vote(OWN, Seq::new(101)));
}

#[test]
fn nobody_pushes_out_its_own_vote_with_others_that_it_casts_nowhere() {
    let mut bench = Bench::started();
    bench.be_led();
    let votes = [0, 1000, 1001, 1002, 1003, 1004]
        .map(|ballot| Accepted { ballot: Ballot::new(ballot), ..accepted(1, Digest::ZERO) });
    for vote in votes {
        let vote = bench.sign(LIAR, Voted(vote));
        bench.vow(LIAR, Vow::Accepted(vote));
    }
    bench.stand();
    assert_eq!(mandate(&bench.promise(LIAR, Vec::new())), None);
    assert!(bench.guard.is_convicted(LIAR), "it hides its vote in ballot 0");
    let encoded = bench.guard.evidence_against(LIAR).unwrap();
    let evidence = synod_kernel::Unverified::<Evidence>::decode(encoded.into(), &bench.scope).unwrap();
    assert!(matches!(evidence.verify(&bench.referee), Ok(Evidence::Hidden { .. })));
    assert_eq!(bench.guard.evidence_against(HONEST), None);
}

/// The proposals that this one shows to others.
fn echoes(effects: Vec<Effect<Guard>>) -> Vec<Hint> {
    let hints = effects.into_iter().filter_map(|effect| match effect {
        Effect::Send { message: Message::Hint(hint @ Hint::Echo(_)), .. } => Some(hint),
        _ => None,
    });
    hints.collect()
}

#[test]
fn what_honest_replicas_show_each_other_has_an_end() {
    let (mut one, mut other) = (Bench::started(), Bench::started());
    let mut shown = Vec::new();
    // More than is remembered of one proposer, and the lowest last.
    for round in [10, 11, 12, 13, 14, 0] {
        let proposal = Accepted { ballot: Ballot::new(3 * round + 2), ..accepted(1, Digest::ZERO) };
        let proposal = one.sign(LIAR, Proposed(proposal));
        shown.extend(echoes(one.hear(LIAR, Hint::Echo(proposal))));
    }
    for _ in 0..2 {
        let back: Vec<Hint> = shown.drain(..).flat_map(|hint| echoes(other.hear(HONEST, hint))).collect();
        shown = back.into_iter().flat_map(|hint| echoes(one.hear(HONEST, hint))).collect();
    }
    assert_eq!(shown, Vec::new(), "it goes on for ever");
}

#[test]
fn who_promises_again_and_again_fills_no_memory() {
    let mut bench = Bench::started();
    bench.stand();
    let value = |number: u64| Batch::new(vec![bench.request(number, 1000)]);
    let mut sizes = Vec::new();
    for value in (1..100).map(value).collect::<Vec<_>>() {
        // One value that comes, and one that never does, so that this replica cannot lead.
        let missing = Digest::of("test", value.digest().as_bytes());
        bench.promise(LIAR, vec![accepted(1, value.digest()), accepted(2, missing)]);
        bench.hear(LIAR, Hint::Plain(paxos::Hint::Value(value)));
        sizes.push(alloc::format!("{:?}", bench.guard.core()).len());
    }
    assert!(sizes[98] < 2 * sizes[1], "{sizes:?}");
}

/// A frame may hold five times as much as a batch, and one request a thousand times.
#[test]
fn a_batch_that_is_larger_than_agreed_is_not_kept() {
    for (count, is_kept) in [(1, true), (3, false)] {
        let mut bench = Bench::started();
        bench.be_led();
        let value = Batch::new(vec![bench.request(1, 600_000); count]);
        let proposal = bench.sign(HONEST, Proposed(accepted(1, value.digest())));
        let effects = bench.hear(HONEST, Hint::Accept { proposal, value });
        let holds = |effect: &Effect<Guard>| matches!(effect, Effect::Applied(Rule::HoldProposal));
        assert_eq!(effects.iter().any(holds), is_kept, "{effects:?}");
    }
}
