//! Simulated clusters of a service, in which nearly everything goes wrong.

use super::model::{NOT_DETERMINISTIC, Record};
use super::subject::{Random, Subject};
use super::upgrading::Earlier;
use crate::service::Service;
use crate::{FirstState, Protocol, Space};
use std::collections::BTreeMap;
use std::fmt::Debug;
use std::num::NonZero;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use std::{env, thread};
use synod_clusters::{Attack, Options, Report, Rule, ServiceUnderTest, Setup, TranscriptText};
use synod_kernel::Membership;
use synod_testkit::chooser::Seeded;

/// Clusters that are simulated unless a test asks for another number.
const SEEDS: u64 = 20;
/// Events that a failing test shows, at most.
const EVENTS_SHOWN: usize = 40;
/// Events that are kept to choose those from.
const EVENTS_KEPT: usize = 100_000;
/// How long after the first run of a seed it is run again: a service that reads whole seconds gives other answers then.
const LATER: Duration = Duration::from_millis(1_100);
/// The shortest outage after a power cut for which there is time to matter, in microseconds.
const OUTAGE_MIN: u64 = 50_000;

/// A test of a service in simulated clusters: networks lose messages, replicas crash at any moment, and if you like
/// some of them lie.
///
/// Every seed is a cluster of its own that executes some hundred operations, and the same seed is always the same run.
/// The answers and the state of every replica are compared with those of the same service alone on one machine. This
/// finds services that are not deterministic: that iterate a `HashMap`, read a clock, or keep state outside their
/// space.
///
/// The replicas' clocks fire [`Timers`](crate::Timers), which are shortened so that even a year passes within a run.
/// The [agreed time](crate::Context::time) lags: at first there is none, and then it stands still and leaps.
///
/// A failing test names its seed. `SYNOD_SEED=7 cargo test NAME` runs that one alone, and `SYNOD_SEEDS=10000` tries
/// that many instead of the number in the test.
///
/// ```
/// # use synod::{Context, Counter, Service, Space};
/// # struct Tally;
/// # impl Service for Tally {
/// #     const NAME: &'static str = "tally/1";
/// #     type Operation = u64;
/// #     type Answer = u64;
/// #     fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
/// #         Counter::new("total").add(space, number)
/// #     }
/// # }
/// use synod::testing::Simulation;
///
/// Simulation::of(|| Tally, |random| random.below(10)).byzantine("equivocate").seeds(3).run();
/// ```
#[must_use = "nothing is simulated before `run`"]
pub struct Simulation<S: Service> {
    subject: Subject<S>,
    plan: Plan,
    seeds: u64,
}

/// Everything about a simulation but its service.
#[derive(Clone, Copy)]
struct Plan {
    protocol: synod_kernel::Protocol,
    replicas: u16,
    attack: Attack,
    has_power_cuts: bool,
    /// How many clients there are; none if each seed has its own number.
    clients: Option<NonZero<usize>>,
}

impl<S: Service<Operation: Debug>> Simulation<S> {
    /// Four replicas with the protocol of a new cluster. `service` makes the service of each, and `operation` draws
    /// what clients ask for; it must depend on its argument only.
    pub fn of(
        service: impl Fn() -> S + Send + Sync + 'static,
        operation: impl Fn(&mut Random<'_>) -> S::Operation + Send + Sync + 'static,
    ) -> Self {
        let plan = Plan {
            protocol: Protocol::default().in_kernel(),
            replicas: 4,
            attack: Attack::NONE,
            has_power_cuts: false,
            clients: None,
        };
        let mut subject = Subject::new(operation);
        subject.add_implementation(service);
        Self { subject, plan, seeds: SEEDS }
    }

    /// Clients with these names send the operations, and [`Random::client`] says which of them does. Otherwise each
    /// seed has one to six clients, called `client-1`, `client-2` and so on.
    pub fn clients(mut self, names: &[&str]) -> Self {
        self.subject.names = names.iter().map(|name| Arc::from(*name)).collect();
        self.plan.clients = NonZero::new(names.len());
        self
    }

    /// Each cluster begins with this state, in place of the empty one.
    pub fn starting_with(mut self, first: &FirstState) -> Self {
        self.subject.first = Some(first.clone());
        self
    }

    /// Has another [implementation](Service::implementation) of the service execute every operation, too. The test
    /// fails where it answers or writes something else.
    pub fn compare_with<T: Service>(mut self, other: impl Fn() -> T + Send + Sync + 'static) -> Self {
        assert_eq!(T::NAME, S::NAME, "implementations of one service have one NAME");
        self.subject.add_implementation(other);
        self
    }

    /// Each cluster begins with an earlier version and with operations of that version, and is
    /// [upgraded](Service::upgrade) in the middle of its run, whatever goes wrong at that moment. Operations of the
    /// wrong version fail as in a real cluster. The [invariant](Simulation::always) is checked from the switch on.
    pub fn upgrading_from<P: Service<Operation: Debug>>(
        mut self,
        previous: impl Fn() -> P + Send + Sync + 'static,
        operation: impl Fn(&mut Random<'_>) -> P::Operation + Send + Sync + 'static,
    ) -> Self {
        self.subject.earlier = Some(Earlier::new(previous, operation));
        self
    }

    /// A failing test shows answers with their `Debug` output, and not as they are encoded.
    pub fn show_answers(mut self) -> Self
    where
        S::Answer: Debug,
    {
        self.subject.show_answer = Some(|answer| format!("{answer:?}"));
        self
    }

    /// Another number of replicas. As many of them may be faulty as the protocol tolerates.
    pub fn replicas(mut self, replicas: u16) -> Self {
        self.plan.replicas = replicas;
        self
    }

    /// Another protocol: with [`Protocol::Paxos`], replicas crash and none lies. Call this before
    /// [`Simulation::byzantine`].
    pub fn protocol(mut self, protocol: Protocol) -> Self {
        self.plan.protocol = protocol.in_kernel();
        self
    }

    /// The protocol `speculative-pbft`, which is the default. Its replicas execute operations on copies of their state
    /// before they vote.
    pub fn speculative(mut self) -> Self {
        self.plan.protocol = synod_kernel::Protocol::SpeculativePbft;
        self
    }

    /// As many replicas as the cluster tolerates carry out this attack: `"equivocate"`, `"lying-replies"`, or any other
    /// that `synod attacks` lists.
    ///
    /// # Panics
    /// If there is no such attack, or if a single replica breaks the protocol with it.
    pub fn byzantine(mut self, attack: &str) -> Self {
        let protocol = self.plan.protocol;
        self.plan.attack = Attack::named(attack, protocol).unwrap_or_else(|error| panic!("{error}"));
        assert!(!self.plan.attack.breaks(protocol), "{protocol} tolerates no replica that does this: {attack}");
        self
    }

    /// All replicas lose their power at once, several times in each run.
    pub fn power_cuts(mut self) -> Self {
        self.plan.has_power_cuts = true;
        self
    }

    /// How many clusters to simulate; 20 by default.
    pub fn seeds(self, seeds: u64) -> Self {
        Self { seeds, ..self }
    }

    /// Calls `invariant` with the state of the service after every request. It panics if something is wrong.
    pub fn always(mut self, invariant: impl Fn(&Space<'_>) + Send + Sync + 'static) -> Self {
        self.subject.invariant = Some(Arc::new(invariant));
        self
    }

    /// Runs the simulation.
    ///
    /// # Panics
    /// If replicas disagree, or give another answer than the service alone, if an acknowledged operation is lost, or if
    /// the cluster does not go on after everything has healed.
    pub fn run(self) {
        let Self { subject, plan, seeds } = self;
        let subject = Arc::new(subject);
        let service: &Make<'_> = &|options, record| Arc::new(subject.in_run(options, record));
        if let Some(seed) = variable("SYNOD_SEED") {
            let (report, transcript) = plan.tell(seed, service);
            println!("{}", transcript.play.join("\n"));
            assert!(report.is_good(), "{}", plan.verdict(&report));
            return;
        }
        let begun = Instant::now();
        let seeds = variable("SYNOD_SEEDS").unwrap_or(seeds);
        let (first, failed) = plan.run_all(seeds, service);
        if let Some(report) = failed {
            panic!("{}", plan.explain(&report, service));
        }
        if let Some((first, record)) = first {
            thread::sleep(LATER.saturating_sub(begun.elapsed()));
            let (again, later) = plan.run(0, service);
            let record = record.seen();
            let later = later.seen();
            let alike =
                record.effects.iter().zip(&later.effects).take_while(|(one, other)| one.operation == other.operation);
            let lines = alike.filter_map(|(one, other)| one.difference(other, ["at first", "later"])).next();
            let is_same = again.fingerprint == first && lines.is_none();
            assert!(
                is_same,
                "seed 0 went differently a second later: {NOT_DETERMINISTIC}{}",
                lines.unwrap_or_default()
            );
        }
    }
}

/// Makes the service of a run, whose model notes what it sees in the record.
type Make<'a> = dyn Fn(&Options, Record) -> Arc<dyn ServiceUnderTest> + Sync + 'a;

impl Plan {
    fn setup(&self, seed: u64) -> Setup {
        let Self { protocol, replicas, attack, has_power_cuts, clients } = *self;
        let members = protocol.membership(replicas, protocol.most_faults(replicas));
        let members: Membership = members.unwrap_or_else(|error| panic!("{replicas} replicas: {error}"));
        let mut setup = Setup::draw(protocol, members, attack, members.tolerated(), seed);
        if let Some(clients) = clients {
            let load = &mut setup.options.load;
            load.requests = (load.requests * load.clients as u64).div_ceil(clients.get() as u64);
            load.clients = clients.get();
        }
        if has_power_cuts {
            let faults = &mut setup.options.faults;
            faults.power_cut_every = setup.options.heal_at / 4;
            faults.outage_max = faults.outage_max.max(OUTAGE_MIN);
        }
        setup
    }

    /// The memory of a replica has a bound that is known for small answers only.
    fn rules() -> Vec<Rule> {
        Rule::ALL.into_iter().filter(|rule| *rule != Rule::BoundedMemory).collect()
    }

    fn run(&self, seed: u64, service: &Make<'_>) -> (Report, Record) {
        let setup = self.setup(seed);
        let record = Record::default();
        (setup.run_on(&service(&setup.options, record.clone()), &Self::rules(), &mut Seeded::new(seed)), record)
    }

    /// Runs the seeds from 0 on, on all processors. Returns the fingerprint and the record of the first run, and the
    /// report of the first seed that fails: those before it have ended by then, and later ones do not count.
    fn run_all(&self, seeds: u64, service: &Make<'_>) -> (Option<(u64, Record)>, Option<Report>) {
        let next = AtomicU64::new(0);
        let end = AtomicU64::new(seeds);
        let first = Mutex::new(None);
        let failed = Mutex::new(BTreeMap::new());
        let work = || {
            loop {
                let seed = next.fetch_add(1, Ordering::Relaxed);
                if seed >= end.load(Ordering::Relaxed) {
                    return;
                }
                let (report, record) = self.run(seed, service);
                if seed == 0 {
                    *lock(&first) = Some((report.fingerprint, record));
                }
                if !report.is_good() {
                    end.fetch_min(seed, Ordering::Relaxed);
                    lock(&failed).insert(seed, report);
                }
            }
        };
        let threads = thread::available_parallelism().map_or(1, NonZero::get);
        thread::scope(|scope| {
            for _ in 0..threads {
                scope.spawn(work);
            }
        });
        let first = lock(&first).take();
        (first, lock(&failed).pop_first().map(|(_, report)| report))
    }

    fn tell(&self, seed: u64, service: &Make<'_>) -> (Report, TranscriptText) {
        let setup = self.setup(seed);
        setup.tell_on(&service(&setup.options, Record::default()), &Self::rules(), EVENTS_KEPT, &mut Seeded::new(seed))
    }

    /// What was wrong in a run, in a sentence.
    fn verdict(&self, report: &Report) -> String {
        let Self { protocol, replicas, attack, .. } = self;
        let byzantine = match report.options.corrupt.as_slice() {
            [] => String::new(),
            corrupt => format!(", where {corrupt:?} carried out `{attack}`"),
        };
        let failure = report.failure.as_ref().map(|failure| failure.violation.to_string()).unwrap_or_default();
        format!("seed {}, {replicas} replicas with {protocol}{byzantine}: {failure}", report.options.seed)
    }

    /// The same with the events that led to it, and how to see more.
    fn explain(&self, report: &Report, service: &Make<'_>) -> String {
        let seed = report.options.seed;
        let verdict = self.verdict(report);
        // The model has said which operation it is. The events of the cluster would add nothing.
        if verdict.contains("\n  the operation: ") {
            return verdict;
        }
        let (again, transcript) = self.tell(seed, service);
        if again.fingerprint != report.fingerprint {
            return format!("{verdict}\n\nThe same seed went differently the second time: {NOT_DETERMINISTIC}.");
        }
        let last = &transcript.play[transcript.play.len().saturating_sub(EVENTS_SHOWN)..];
        format!("{verdict}\n\nThe last events were\n{}\n\nSYNOD_SEED={seed} runs this seed alone.", last.join("\n"))
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The number in a variable of the environment.
fn variable(name: &str) -> Option<u64> {
    let value = env::var(name).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{name}={value}: this takes a number")))
}
