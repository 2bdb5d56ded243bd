//! One complete run: protocol, attack, and every number. A seed draws it, and a trace contains it as text.

use crate::attack::Attack;
use crate::cluster::Cluster;
use crate::protocol::{Protocol, Subject, Visitor, visit};
use crate::service::{NamedService, ServiceUnderTest};
use std::sync::{Arc, LazyLock};
use synod_attacks::Attacker;
use synod_attacks::pbft::pattern::Move;
use synod_kernel::Membership;
use synod_kernel::descriptor::{DescriptorError, Parameters};
use synod_protocols::Caches;
use synod_protocols::pbft::{ByteBounds, HISTORY_BYTES};
use synod_sim::draw::pick;
use synod_sim::options::{Lower, Number, NumberError, SECOND};
use synod_sim::run::{run_and_tell, run_with};
use synod_sim::{Options, Report, Rule, Scenario, TranscriptText};
use synod_testkit::adversary::Honest;
use synod_testkit::chooser::{Chooser, Seeded};

/// How long a run goes on after everything healed if there are too many faulty replicas, in microseconds.
const BUDGET_BEYOND: u64 = 10 * SECOND;
/// Rules that hold for every service. [`Rule::BoundedMemory`] counts on answers that are as short as those of the
/// key-value store.
static OF_ANY_SERVICE: LazyLock<Vec<Rule>> =
    LazyLock::new(|| Rule::ALL.into_iter().filter(|rule| *rule != Rule::BoundedMemory).collect());
/// The most free bytes that a small disk has.
const SMALL_DISK_BYTES: u64 = 16 << 10;
/// The largest size that can be set. Whether the sizes suit each other is checked after all are set.
const SIZE_MAX: u64 = 1 << 30;

/// The sizes of a protocol: so small that checkpoints, full windows and view changes are common.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Sizes {
    /// The parameters of the protocol.
    pub parameters: Parameters,
    /// Bytes of decided batches that replicas remember.
    pub history_bytes: usize,
    /// If this is not 0, replicas keep this many bytes of replies instead of their full cache.
    pub reply_bytes: usize,
    /// If this is not 0, the window is bounded in bytes as under the edition, for a pipeline of this many bytes.
    pub pipeline_bytes: u64,
}

impl Sizes {
    /// Draws the sizes of a seed.
    pub fn draw(seed: u64) -> Self {
        let choose = &mut Seeded::new(seed ^ 0x9A7A_3E7E);
        let checkpoint_interval = pick(choose, "checkpoint interval", &[2, 2, 3]);
        let window = checkpoint_interval * pick(choose, "window", &[2, 3, 4]);
        let parameters = Parameters {
            checkpoint_interval,
            window,
            pipeline: pick(choose, "pipeline", &[1, 2, 4, 8]).min(window),
            batch_bytes: 1 << 11,
            view_timeout_ms: pick(choose, "view timeout", &[10, 40, 100, 300]),
            status_interval_ms: pick(choose, "status interval", &[5, 20, 60]),
        };
        // None, that of a few batches, or the default.
        let history_bytes = pick(choose, "history", &[0, 6 << 10, HISTORY_BYTES]);
        // One batch fills an interval, or only the largest batches do.
        let pipeline_bytes = if seed % 8 == 5 { pick(choose, "pipeline bytes", &[100, 250, 1000]) } else { 0 };
        Self { parameters, history_bytes, reply_bytes: 0, pipeline_bytes }
    }

    /// Draws the sizes for a run with little load: those of an ordinary cluster.
    pub fn draw_steady(seed: u64) -> Self {
        let choose = &mut Seeded::new(seed ^ 0x57EA_3E7E);
        let checkpoint_interval = pick(choose, "checkpoint interval", &[16, 64, 128]);
        let parameters = Parameters {
            checkpoint_interval,
            window: 2 * checkpoint_interval,
            pipeline: pick(choose, "pipeline", &[1, 8]),
            batch_bytes: 1 << 20,
            view_timeout_ms: pick(choose, "view timeout", &[1_000, 3_000]),
            status_interval_ms: pick(choose, "status interval", &[5_000, 20_000, 60_000]),
        };
        let history_bytes = pick(choose, "history", &[0, 64 << 10]);
        Self { parameters, history_bytes, reply_bytes: 0, pipeline_bytes: 0 }
    }

    /// Every size by name. None of them makes a run calmer if it is lower.
    fn numbers(&self) -> Vec<Number> {
        let Self { parameters, history_bytes, reply_bytes, pipeline_bytes } = self;
        let Parameters { checkpoint_interval, window, pipeline, batch_bytes, view_timeout_ms, status_interval_ms } =
            *parameters;
        let number = |(name, value)| Number { name, value, bounds: (0, SIZE_MAX), lower: Lower::Different };
        let sizes = [
            ("checkpoint interval", checkpoint_interval),
            ("window", window),
            ("pipeline", pipeline),
            ("batch bytes", batch_bytes.into()),
            ("view timeout in ms", view_timeout_ms.into()),
            ("status interval in ms", status_interval_ms.into()),
            ("history bytes", *history_bytes as u64),
            ("pipeline bytes", *pipeline_bytes),
            ("reply bytes", *reply_bytes as u64),
        ];
        sizes.map(number).to_vec()
    }

    fn set(&mut self, name: &str, value: u64) -> Result<(), NumberError> {
        let bounds = (0, SIZE_MAX);
        // The name may be that of an option with other bounds, so the error counts only once the name is known.
        let short = match u32::try_from(value) {
            Ok(short) if value <= SIZE_MAX => Ok(short),
            _ => Err(NumberError::OutOfBounds { bounds }),
        };
        let Self { parameters, history_bytes, reply_bytes, pipeline_bytes } = self;
        match name {
            "checkpoint interval" => parameters.checkpoint_interval = short?.into(),
            "window" => parameters.window = short?.into(),
            "pipeline" => parameters.pipeline = short?.into(),
            "batch bytes" => parameters.batch_bytes = short?,
            "view timeout in ms" => parameters.view_timeout_ms = short?,
            "status interval in ms" => parameters.status_interval_ms = short?,
            "history bytes" => *history_bytes = usize::try_from(short?).unwrap_or(usize::MAX),
            "pipeline bytes" => *pipeline_bytes = short?.into(),
            "reply bytes" => *reply_bytes = usize::try_from(short?).unwrap_or(usize::MAX),
            _ => return Err(NumberError::Unknown),
        }
        Ok(())
    }

    pub(crate) fn caches(&self) -> Caches {
        let reply_bytes = if self.reply_bytes > 0 { self.reply_bytes } else { Caches::FULL.reply_bytes };
        Caches { history_bytes: self.history_bytes, reply_bytes }
    }

    /// The bounds of the window in bytes, if it has any.
    pub(crate) fn byte_bounds(&self) -> Option<ByteBounds> {
        (self.pipeline_bytes > 0).then(|| ByteBounds::for_pipeline(self.pipeline_bytes))
    }
}

/// One run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Setup {
    /// The protocol.
    pub protocol: Protocol,
    /// What the cluster serves.
    pub service: NamedService,
    /// What the corrupted replicas do.
    pub attack: Attack,
    /// The moves that the corrupted replicas repeat, if the attack is [`Attack::PATTERN`].
    pub moves: Vec<Move>,
    /// What lying clients do. Their number is one of the options.
    pub clients: Attack,
    /// The sizes of the protocol.
    pub sizes: Sizes,
    /// Everything else about the run.
    pub options: Options,
}

impl Setup {
    /// A run of the usual service, in which all clients are honest.
    pub fn of(protocol: Protocol, attack: Attack, sizes: Sizes, options: Options) -> Self {
        let service = NamedService::DEFAULT;
        Self { protocol, service, attack, moves: Vec::new(), clients: Attack::NONE, sizes, options }
    }

    /// Draws the run of a seed with `corrupt` corrupted replicas, or with none if there is no attack. All clients are
    /// honest.
    pub fn draw(protocol: Protocol, membership: Membership, attack: Attack, corrupt: u16, seed: u64) -> Self {
        let corrupt = if attack == Attack::NONE { 0 } else { corrupt };
        let mut sizes = Sizes::draw(seed);
        let mut options = Options::draw(seed, membership, corrupt);
        let drawn = sizes.parameters;
        attack.prepare(protocol, &mut options, &mut sizes.parameters);
        if attack == Attack::NONE && options.load.measures {
            // This primary has to keep its view with a slow service. A simulated task takes as long for a null request
            // as for any batch, so the null requests that end a full interval would overload the cluster.
            sizes.pipeline_bytes = 0;
        }
        if sizes.pipeline_bytes > 0 {
            // The bytes grow with the interval, or a long interval would hold little but null requests.
            sizes.pipeline_bytes *= sizes.parameters.checkpoint_interval / drawn.checkpoint_interval;
            // A replica drops a batch that is beyond the bounds, so the same message can rightly bring a vote later.
            options.redeliver_every = 0;
        }
        Self::of(protocol, attack, sizes, options).bounded()
    }

    /// Draws a long run with little load.
    pub fn draw_steady(protocol: Protocol, membership: Membership, attack: Attack, corrupt: u16, seed: u64) -> Self {
        let corrupt = if attack == Attack::NONE { 0 } else { corrupt };
        let sizes = Sizes::draw_steady(seed);
        let options = Options::draw_steady(seed, membership, corrupt);
        Self::of(protocol, attack, sizes, options).bounded()
    }

    /// The same run with this service.
    #[must_use]
    pub fn serving(self, service: NamedService) -> Self {
        Self { service, ..self }
    }

    /// The same run with this many additional clients, which lie in this way.
    #[must_use]
    pub fn with_lying_clients(mut self, clients: Attack, count: usize) -> Self {
        self.clients = clients;
        self.options.load.liars = count;
        self
    }

    /// The same run on disks that are small until everything heals. Checkpoints wait for space, and idle primaries are
    /// asked to fill their intervals.
    #[must_use]
    pub fn on_small_disks(mut self) -> Self {
        self.options.faults.disk_every = self.options.heal_at / 20;
        self.options.faults.small_disk = SMALL_DISK_BYTES;
        self
    }

    /// With too many faulty replicas, a run may wait for something that never comes, so its time is short; ten seconds
    /// are ample if these replicas do not use their power. Runs with a guard get their full time, to see what becomes
    /// of the faulty replicas. All other runs go on until there was a second checkpoint, or they would test little.
    #[must_use]
    pub fn bounded(mut self) -> Self {
        if !self.is_beyond() {
            self.options.checkpoints = self.checkpoints_min();
        } else if self.protocol != Protocol::GuardedPaxos {
            self.options.budget = BUDGET_BEYOND;
        }
        self
    }

    /// The stable checkpoints that a run must have, counted at each replica: one for each replica that follows the
    /// protocol, and one more. The additional one means that there was a second checkpoint, whether all replicas took
    /// it or some fetched it.
    pub fn checkpoints_min(&self) -> u64 {
        let Options { membership, corrupt, .. } = &self.options;
        (usize::from(membership.size()) - corrupt.len() + 1) as u64
    }

    /// A run without faults, requests or delays, for callers that decide all of that themselves.
    pub fn calm(protocol: Protocol, membership: Membership) -> Self {
        let mut setup = Self::draw(protocol, membership, Attack::NONE, 0, 0);
        for Number { name, bounds, lower, .. } in setup.numbers() {
            if lower != Lower::Different {
                setup.set(name, bounds.0).expect("the lowest is within the bounds");
            }
        }
        let parameters = Parameters {
            checkpoint_interval: 4,
            window: 8,
            pipeline: 4,
            batch_bytes: 1 << 11,
            view_timeout_ms: 100,
            status_interval_ms: 20,
        };
        let options = &mut setup.options;
        options.frail.clear();
        options.network.delay_min = 50;
        options.network.delay_max = 50;
        options.load.requests = 0;
        options.load.outstanding = 16;
        options.load.widen = SECOND / 10;
        options.load.deadline = 30 * SECOND;
        options.heal_at = u64::MAX;
        options.audit_every = 1;
        options.trial_restart_every = 0;
        options.redeliver_every = 0;
        Self { sizes: Sizes { parameters, history_bytes: 0, reply_bytes: 0, pipeline_bytes: 0 }, ..setup }
    }

    /// Every number by name: the sizes of the protocol, then the options.
    pub fn numbers(&self) -> Vec<Number> {
        let mut numbers = self.sizes.numbers();
        numbers.extend(self.options.numbers());
        numbers
    }

    /// Sets a number by its name.
    ///
    /// # Errors
    /// If there is no number of this name, or the value is out of its bounds.
    pub fn set(&mut self, name: &str, value: u64) -> Result<(), NumberError> {
        match self.sizes.set(name, value) {
            Err(NumberError::Unknown) => self.options.set(name, value),
            set => set,
        }
    }

    /// Checks that the sizes of the protocol suit each other, once all are set.
    ///
    /// # Errors
    /// The first condition that does not hold.
    pub fn check(&self) -> Result<(), DescriptorError> {
        self.sizes.parameters.check(&self.options.membership)
    }

    /// Whether more replicas are corrupted than are tolerated.
    pub fn is_beyond(&self) -> bool {
        let tolerated = if self.attack.breaks(self.protocol) { 0 } else { self.options.membership.tolerated() };
        self.options.corrupt.len() > usize::from(tolerated)
    }

    /// The rules that have to hold: none if too many replicas are corrupted.
    pub fn owed(&self) -> &'static [Rule] {
        if self.is_beyond() {
            &[]
        } else if self.service == NamedService::DEFAULT {
            &Rule::ALL
        } else {
            &OF_ANY_SERVICE
        }
    }

    /// Performs the run. It ends when one of these rules is broken.
    pub fn run(&self, expected: &[Rule], choose: &mut dyn Chooser) -> Report {
        self.run_on(&self.subject(), expected, choose)
    }

    /// Performs the run, and also returns the last `events` events as text.
    pub fn tell(&self, expected: &[Rule], events: usize, choose: &mut dyn Chooser) -> (Report, TranscriptText) {
        self.tell_on(&self.subject(), expected, events, choose)
    }

    /// What the cluster serves, for this run.
    pub fn subject(&self) -> Arc<dyn ServiceUnderTest> {
        (self.service.make)(&self.options)
    }

    /// Performs the run with another service.
    ///
    /// [`Rule::BoundedMemory`] counts on answers of a few hundred bytes, as those of the store are. For a service with
    /// longer ones leave it out of the expected rules.
    pub fn run_on(&self, service: &Arc<dyn ServiceUnderTest>, expected: &[Rule], choose: &mut dyn Chooser) -> Report {
        self.meet(service, Play { expected, choose, told: None }).0
    }

    /// Performs the run with this service, and also returns the last `events` events as text.
    pub fn tell_on(
        &self,
        service: &Arc<dyn ServiceUnderTest>,
        expected: &[Rule],
        events: usize,
        choose: &mut dyn Chooser,
    ) -> (Report, TranscriptText) {
        self.meet(service, Play { expected, choose, told: Some(events) })
    }

    /// Runs `stage` with the scenario of this setup, whatever its types are. Each stage compiles what it uses of the
    /// simulator for every protocol, unless [`run_on`](Self::run_on) uses it, too.
    pub fn meet<T: Stage>(&self, service: &Arc<dyn ServiceUnderTest>, stage: T) -> T::Outcome {
        visit(self.protocol, Match { setup: self, service, stage })
    }
}

/// Something that can be done with every scenario.
pub trait Stage {
    /// The result.
    type Outcome;
    /// Does it.
    fn play<S: Scenario>(self, scenario: S, setup: &Setup) -> Self::Outcome;
}

/// A setup, a service and a stage that wait for the type of the protocol.
struct Match<'a, T> {
    setup: &'a Setup,
    service: &'a Arc<dyn ServiceUnderTest>,
    stage: T,
}

impl<T: Stage> Visitor for Match<'_, T> {
    type Output = T::Outcome;

    fn visit<S: Subject>(self, subject: S) -> T::Outcome {
        let Self { setup, service, stage } = self;
        let mut known = subject.catalogue().into_iter().chain(S::lies());
        let adversary = if setup.attack == Attack::PATTERN {
            S::repeating(&setup.moves)
        } else {
            known.find(|attack| Some(attack.description()) == setup.attack.description()).map(|it| it.adversary())
        };
        let adversary = adversary.unwrap_or_else(|| Attacker::new(Honest));
        let Setup { sizes, attack, clients, .. } = *setup;
        stage.play(Cluster { subject, sizes, adversary, attack, clients, service: Arc::clone(service) }, setup)
    }
}

/// How a run is performed.
struct Play<'a> {
    expected: &'a [Rule],
    choose: &'a mut dyn Chooser,
    /// How many of the last events are returned as text, if any.
    told: Option<usize>,
}

impl Stage for Play<'_> {
    type Outcome = (Report, TranscriptText);

    fn play<S: Scenario>(self, scenario: S, setup: &Setup) -> (Report, TranscriptText) {
        let Play { expected, choose, told } = self;
        let options = setup.options.clone();
        let expected = expected.iter().copied();
        let replay = String::new();
        match told {
            Some(events) => run_and_tell(scenario, options, expected, replay, events, choose),
            None => (run_with(scenario, options, expected, replay, choose), TranscriptText::default()),
        }
    }
}
