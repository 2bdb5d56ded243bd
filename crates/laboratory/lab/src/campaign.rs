//! Runs many seeds on all cores. Each seed is a world of its own, so the result does not depend on the order of runs.

use crate::attack::{Assault, Attack, MustAttack};
use crate::protocol::Protocol;
use crate::service::NamedService;
use crate::setup::Setup;
use crate::summary::Summary;
use crate::trial::{Trial, run_seed};
use crate::workload::Workload;
use std::fmt;
use std::num::NonZero;
use std::str::FromStr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::thread;
use synod_kernel::Membership;
use synod_sim::panics;
use synod_testkit::chooser::{Chooser, Seeded};

/// One in this many seeds runs the larger cluster, if there is one.
const LARGER: usize = 4;
/// Keeps that draw independent of the other draws of a seed.
const DRAW: u64 = 0x1A26_E200_0F5E_ED00;
/// One in this many of the seeds with failing disks has small disks instead. No other trait of a seed has this period.
const SMALL_DISKS: u64 = 7;

/// The seeds to run, and what runs in them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Campaign {
    /// The protocol under test.
    pub protocol: Protocol,
    /// The number of replicas, and how many may be faulty.
    pub membership: Membership,
    /// A larger cluster that some of the seeds run instead: see [`Campaign::with_larger`].
    pub larger: Option<Membership>,
    /// What the clusters serve.
    pub service: NamedService,
    /// The attacks.
    pub assault: Assault,
    /// The attacks of clients.
    pub clients: Assault,
    /// How much happens in a run.
    pub workload: Workload,
    /// How many replicas are corrupted: more than are tolerated, to see what breaks then.
    pub corrupt: u16,
    /// The first seed.
    pub first: u64,
    /// How many seeds all shards run together. Without a number the campaign runs until somebody stops it.
    pub seeds: Option<u64>,
    /// Which of the seeds this process runs.
    pub shard: Shard,
}

/// One part of a campaign: seed s belongs to shard s mod `of`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Shard {
    index: u64,
    of: u64,
}

impl Shard {
    /// The whole campaign.
    pub const WHOLE: Self = Self { index: 0, of: 1 };

    /// The part with this number, counted from 0. None unless the number is below `of`.
    pub const fn new(index: u64, of: u64) -> Option<Self> {
        if index < of { Some(Self { index, of }) } else { None }
    }

    /// The number of this part.
    pub const fn index(self) -> u64 {
        self.index
    }

    /// How many parts there are.
    pub const fn of(self) -> u64 {
        self.of
    }
}

/// The text is not of the form `0/4`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BadShard;

impl fmt::Display for BadShard {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "write I/N, like 0/4 for the first of four shards; I is below N")
    }
}

impl std::error::Error for BadShard {}

impl FromStr for Shard {
    type Err = BadShard;

    fn from_str(text: &str) -> Result<Self, BadShard> {
        let (index, of) = text.split_once('/').ok_or(BadShard)?;
        let [index, of] = [index, of].map(|number| number.parse::<u64>().map_err(|_| BadShard));
        Self::new(index?, of?).ok_or(BadShard)
    }
}

/// Whether a campaign goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// With the next seed.
    GoOn,
    /// It ends: seeds that are running are finished, others are not started.
    Stop,
}

impl Campaign {
    /// Whether too many replicas are corrupted, to see what breaks. For some attacks on some protocols one is too many.
    pub fn is_beyond(&self) -> bool {
        let breaks = matches!(self.assault, Assault::Only(attack) if attack.breaks(self.protocol));
        self.corrupt > if breaks { 0 } else { self.membership.tolerated() }
    }

    /// The same campaign with two more replicas in a quarter of the seeds, if it draws among all attacks that a
    /// Byzantine protocol tolerates. With 3f+1 replicas and f liars, no honest replica could recover from a lost log.
    #[must_use]
    pub fn with_larger(self) -> Self {
        let is_mixed = self.assault == Assault::Any && self.protocol.survives_lies() && !self.is_beyond();
        let larger = self.protocol.membership(self.membership.size() + 2, self.membership.tolerated());
        Self { larger: if is_mixed { larger.ok() } else { None }, ..self }
    }

    /// The run of a seed.
    pub fn setup(&self, seed: u64) -> Setup {
        let must_attack = if self.is_beyond() { MustAttack::Yes } else { MustAttack::No };
        let attack = self.assault.of(seed, self.protocol, must_attack);
        let membership = match self.larger {
            Some(larger) if Seeded::new(seed ^ DRAW).choose("larger", LARGER) == 0 => larger,
            Some(_) | None => self.membership,
        };
        let setup = match self.workload {
            Workload::Dense => Setup::draw(self.protocol, membership, attack, self.corrupt, seed),
            Workload::Steady => Setup::draw_steady(self.protocol, membership, attack, self.corrupt, seed),
        };
        let mut setup = setup.serving(self.service);
        let do_disks_fail = setup.options.faults.disk_every > 0;
        if self.has_small_disks() && do_disks_fail && seed % SMALL_DISKS == 3 {
            setup = setup.on_small_disks();
        }
        let must_lie = if attack.takes_clients() { MustAttack::Yes } else { MustAttack::No };
        let do_lie = self.do_clients_lie() || must_lie == MustAttack::Yes;
        if !do_lie {
            return setup;
        }
        let (attack, count) = self.clients.of_clients(seed, must_lie);
        setup.with_lying_clients(attack, count)
    }

    /// Whether disks are small in some of the runs. A steady run would stand still for minutes with them.
    pub(crate) fn has_small_disks(&self) -> bool {
        self.workload == Workload::Dense && !self.is_beyond()
    }

    /// Whether clients lie in some of the runs. If there are too many faulty replicas, clients lie only on request, so
    /// that what breaks is the work of the replicas.
    pub(crate) fn do_clients_lie(&self) -> bool {
        match self.clients {
            Assault::Any => !self.is_beyond(),
            Assault::Only(attack) => attack != Attack::NONE,
        }
    }

    /// The `number`-th seed of this shard, if there is one.
    fn seed(&self, number: u64) -> Option<u64> {
        let Shard { index, of } = self.shard;
        let skipped = (index + of - self.first % of) % of;
        let offset = number.checked_mul(of)?.checked_add(skipped)?;
        if self.seeds.is_some_and(|seeds| offset >= seeds) { None } else { self.first.checked_add(offset) }
    }

    /// How many seeds this shard has, if that is bounded.
    pub fn len(&self) -> Option<u64> {
        let Shard { index, of } = self.shard;
        let skipped = (index + of - self.first % of) % of;
        self.seeds.map(|seeds| seeds.saturating_sub(skipped).div_ceil(of))
    }

    /// Whether this shard has no seed.
    pub fn is_empty(&self) -> bool {
        self.len() == Some(0)
    }

    /// Runs the seeds on `jobs` threads. `hear` receives each trial and the sums so far, from any thread but one at a
    /// time, in no particular order. A defect of the tester itself also ends the campaign.
    pub fn run(&self, jobs: NonZero<usize>, hear: impl FnMut(&Trial, &Summary) -> Next + Send) -> Summary {
        run_all(self, jobs, hear)
    }
}

/// A series of numbered runs, each a world of its own.
pub trait Series: Sync {
    /// What makes the choices in a run.
    type Chooser: Chooser;

    /// The number of the run at this position of the shard, if there is one.
    fn number(&self, position: u64) -> Option<u64>;

    /// How many runs the shard has, if that is bounded.
    fn len(&self) -> Option<u64>;

    /// Whether the shard has no run.
    fn is_empty(&self) -> bool {
        self.len() == Some(0)
    }

    /// The run with a number that [`Series::number`] returned.
    fn setup(&self, number: u64) -> Setup;

    /// The chooser of that run.
    fn chooser(&self, number: u64) -> Self::Chooser;

    /// Performs the run.
    fn run_one(&self, number: u64) -> Trial;

    /// The summary before the first run.
    fn summary(&self) -> Summary;
}

impl Series for Campaign {
    type Chooser = Seeded;

    fn number(&self, position: u64) -> Option<u64> {
        self.seed(position)
    }

    fn len(&self) -> Option<u64> {
        Self::len(self)
    }

    fn setup(&self, number: u64) -> Setup {
        Self::setup(self, number)
    }

    fn chooser(&self, number: u64) -> Seeded {
        Seeded::new(number)
    }

    fn run_one(&self, number: u64) -> Trial {
        run_seed(&Self::setup(self, number))
    }

    fn summary(&self) -> Summary {
        Summary::new(self)
    }
}

/// Performs the runs of a series on `jobs` threads; see [`Campaign::run`].
pub fn run_all(
    series: &impl Series,
    jobs: NonZero<usize>,
    hear: impl FnMut(&Trial, &Summary) -> Next + Send,
) -> Summary {
    panics::watch();
    let next = AtomicU64::new(0);
    let stop = AtomicBool::new(false);
    let shared = Mutex::new((series.summary(), hear));
    let work = || {
        while !stop.load(Ordering::Relaxed)
            && let Some(number) = series.number(next.fetch_add(1, Ordering::Relaxed))
        {
            let trial = series.run_one(number);
            let mut shared = shared.lock().unwrap_or_else(PoisonError::into_inner);
            let (summary, hear) = &mut *shared;
            summary.add(&trial);
            if hear(&trial, summary) == Next::Stop || trial.defect.is_some() {
                stop.store(true, Ordering::Relaxed);
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..jobs.get() {
            scope.spawn(work);
        }
    });
    shared.into_inner().unwrap_or_else(PoisonError::into_inner).0
}

#[cfg(test)]
mod tests;
