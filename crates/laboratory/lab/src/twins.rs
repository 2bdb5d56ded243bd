//! Twins: runs every scenario of a bounded family, up to symmetry. [TWINS-21]
//!
//! A scenario says which replicas have a twin, and how the network is partitioned in each of several rounds. A replica
//! with a twin runs as two honest copies with one key, which are two nodes: this is the attack `twins`. In a round, a
//! node reaches only the nodes of its own block, and clients reach all nodes. A round is a period of virtual time,
//! because the simulated network knows no views. It is several times as long as the first view timeout, so views change
//! in it wherever a block is able to, perhaps more than once. After the last round the network is whole, and everything
//! has to be finished in time. Scenarios do not choose leaders: the primary of a view is fixed by the protocol, so the
//! replicas with twins determine which views have two primaries.
//!
//! The blocks are answers to named questions of the same world, attack and checkers that campaigns use. A [`Plan`]
//! gives those of a scenario. A seed, which is the number of the scenario, answers all other questions, such as delays,
//! and which copy receives what a client sends. So a scenario is recorded, replayed and shrunk like any other run.
//!
//! # Symmetry
//!
//! Two scenarios are equivalent if one becomes the other by renaming nodes in all rounds alike, where
//!
//! * the two copies of a replica may swap their names. They are clones with the same first input and the same key, and
//!   nobody addresses one of them: what a message says and who receives it does not depend on which is called first.
//! * replicas that lead none of the first views may swap their names, together with their twins if they have any. The
//!   number of these views is a bound of the family. In them the protocol distinguishes replicas only by who leads.
//!
//! Blocks have no names at all. A renaming that keeps the leaders of all views that a run reaches turns each run of one
//! scenario into a run of the other, in which the same steps happen and the same rules hold. So if some answers to the
//! other questions break a rule in one scenario, the renamed answers break it in the other. Of equivalent scenarios
//! only one is run, with the answers of one seed, which are a sample for all of them.
//!
//! Two cases are not covered by this argument: runs that reach later views than those in which replicas are
//! distinguished, and choices between equals that the code makes by number, such as whom a replica asks first for what
//! it misses, or which copy is first given an input that both receive. There a scenario that is not run may have runs
//! that the one in its place does not have. A reported violation is always one of a real run.

mod family;
mod partition;
mod symmetry;

pub use family::{Bounds, Family, FamilyError, ROUNDS_MAX, Scenario};
pub use partition::NODES_MAX;

use crate::attack::Attack;
use crate::campaign::{Next, Series, Shard, run_all};
use crate::protocol::Protocol;
use crate::service::NamedService;
use crate::setup::{Setup, Sizes};
use crate::summary::{Subject, Summary};
use crate::trial::{Trial, run_twice};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeSet, VecDeque};
use std::num::NonZero;
use synod_kernel::descriptor::Parameters;
use synod_protocols::pbft::HISTORY_BYTES;
use synod_sim::options::{Faults, Load, MILLISECOND, Network, Rounds, SECOND, Speed};
use synod_sim::{Count, Options};
use synod_testkit::adversary::Parting;
use synod_testkit::chooser::{Chooser, Seeded};

/// The attack of every scenario.
const ATTACK: &str = "twins";
/// The default number of rounds.
pub const ROUNDS: u32 = 3;
/// The length of a round, in microseconds.
pub const ROUND: u64 = 60 * MILLISECOND;
/// The first view timeout, in milliseconds.
const VIEW_TIMEOUT_MS: u32 = 20;
/// Clients, and requests of each: enough for some in each round, and for a checkpoint.
const CLIENTS: usize = 2;
const REQUESTS: u64 = 6;
/// Keeps the draw of the order independent of the other draws of a seed.
const ORDER: u64 = 0x7A15_0DE5_0F5E_ED00;
/// Counts that must not be zero. There are no crashes in these runs, and messages are only lost to partitions.
const HAPPENS: [Count; 8] = [
    Count::Runs,
    Count::Operations,
    Count::Batches,
    Count::ViewChanges,
    Count::Checkpoints,
    Count::Messages,
    Count::Cut,
    Count::Partitions,
];

/// The scenarios of a family, or a part of them, to be run.
#[derive(Clone, Debug)]
pub struct Enumeration {
    /// The protocol under test.
    pub protocol: Protocol,
    /// The family of scenarios.
    pub family: Family,
    /// The order in which they are run.
    pub order: Order,
    /// How many are skipped at the start of that order.
    pub first: u64,
    /// How many all shards run together, at most.
    pub most: Option<u64>,
    /// Which of them this process runs.
    pub shard: Shard,
}

/// The order in which scenarios are run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Order {
    /// The order of their numbers.
    Numbers,
    /// An order drawn from this seed, so that the first scenarios are spread over the family. None is run twice.
    Shuffled(u64),
}

/// A family of scenarios in a summary.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FamilySubject {
    /// How many rounds a scenario has.
    pub rounds: u32,
    /// How many blocks a partition has, at most.
    pub blocks: usize,
    /// In how many views replicas are distinguished by whether they lead.
    pub views: u64,
    /// The number of scenarios without regard to symmetry.
    pub before_symmetry: u64,
    /// The number of scenarios up to symmetry.
    pub scenarios: u64,
    /// The seed that the order was drawn from, if it is not that of the numbers.
    pub sample: Option<u64>,
}

/// Answers questions about blocks as a scenario says, and all others as a seed does.
#[derive(Clone, Debug)]
pub struct Plan {
    blocks: VecDeque<usize>,
    others: Seeded,
}

impl Plan {
    /// The answers of a scenario and a seed.
    pub fn new(scenario: &Scenario, seed: u64) -> Self {
        Self { blocks: scenario.blocks().collect(), others: Seeded::new(seed) }
    }
}

impl Chooser for Plan {
    fn choose(&mut self, question: &'static str, options: usize) -> usize {
        if question != Parting::QUESTION {
            return self.others.choose(question, options);
        }
        let block = self.blocks.pop_front().unwrap_or(0);
        assert!(block < options, "a scenario has as many blocks as the world that is asked for");
        block
    }
}

impl Enumeration {
    /// The number of the scenario with this rank in the order.
    fn at(&self, rank: u64) -> u64 {
        let all = u128::from(self.family.len());
        let (step, start) = match self.order {
            Order::Numbers => (1, 0),
            Order::Shuffled(seed) => {
                let choose = &mut Seeded::new(seed ^ ORDER);
                let mut draw = || choose.choose("order", usize::MAX) as u128 % all;
                let start = draw();
                // A step without a common divisor with the number of scenarios reaches each of them once.
                let step = std::iter::from_fn(|| Some(draw())).find(|step| divisor(*step, all) == 1);
                (step.unwrap_or(1), start)
            }
        };
        u64::try_from((start + u128::from(rank) * step) % all).expect("below the number of scenarios")
    }

    /// How many all shards run together.
    pub fn total(&self) -> u64 {
        let left = self.family.len().saturating_sub(self.first);
        self.most.map_or(left, |most| most.min(left))
    }

    /// Runs the scenarios on `jobs` threads; see [`Campaign::run`](crate::Campaign::run).
    pub fn run(&self, jobs: NonZero<usize>, hear: impl FnMut(&Trial, &Summary) -> Next + Send) -> Summary {
        run_all(self, jobs, hear)
    }

    /// The scenario with this number, which must exist in the family.
    fn scenario(&self, number: u64) -> Scenario {
        self.family.scenario(number).expect("only scenarios of the family are run")
    }
}

impl Series for Enumeration {
    type Chooser = Plan;

    fn number(&self, position: u64) -> Option<u64> {
        let rank = position.checked_mul(self.shard.of())?.checked_add(self.shard.index())?;
        (rank < self.total()).then(|| self.at(self.first + rank))
    }

    fn len(&self) -> Option<u64> {
        Some(self.total().saturating_sub(self.shard.index()).div_ceil(self.shard.of()))
    }

    fn setup(&self, number: u64) -> Setup {
        let Bounds { membership, rounds, blocks, .. } = *self.family.bounds();
        let rounds = Rounds { count: rounds.into(), length: ROUND, blocks };
        let attack = Attack::named(ATTACK, self.protocol).expect("copies are made of any protocol");
        let corrupt = self.scenario(number).twins;
        let options = Options {
            segment_bytes: synod_sim::options::SEGMENT_BYTES,
            seed: number,
            membership,
            corrupt,
            frail: Vec::new(),
            load: load(&rounds),
            network: Network::calm(),
            faults: Faults::none(),
            speed: Speed {
                sync_min: 1,
                sync_max: 100,
                task_max: 20,
                save_max: 20,
                skew_ppm: 0,
                operation: 0,
                bandwidth: 0,
            },
            heal_at: rounds.count * rounds.length,
            budget: 60 * SECOND,
            nudge_every: 2 * SECOND,
            checkpoints: 0,
            wire: true,
            audit_every: 16,
            trial_restart_every: 0,
            redeliver_every: 0,
            repeat_steps: true,
            outsiders: false,
            restless: false,
            rounds,
        };
        let service = NamedService::DEFAULT;
        Setup::of(self.protocol, attack, sizes(), options).serving(service).bounded()
    }

    fn chooser(&self, number: u64) -> Plan {
        Plan::new(&self.scenario(number), number)
    }

    fn run_one(&self, number: u64) -> Trial {
        run_twice(&self.setup(number), CLIENTS as u64 * REQUESTS, || self.chooser(number))
    }

    fn summary(&self) -> Summary {
        let Bounds { membership, twins, rounds, blocks, views } = *self.family.bounds();
        let family = FamilySubject {
            rounds,
            blocks,
            views,
            before_symmetry: self.family.before_symmetry(),
            scenarios: self.family.len(),
            sample: match self.order {
                Order::Numbers => None,
                Order::Shuffled(seed) => Some(seed),
            },
        };
        let subject = Subject {
            attack: ATTACK.to_owned(),
            corrupt: twins,
            beyond_f: twins > membership.tolerated(),
            first: self.first,
            seeds_wanted: self.most,
            family: Some(family),
            ..Subject::of(self.protocol, membership)
        };
        let never: BTreeSet<Count> = Count::ALL.iter().copied().filter(|count| !HAPPENS.contains(count)).collect();
        Summary::of(subject, self.shard, never)
    }
}

/// Two clients that send requests now and then in every round.
fn load(rounds: &Rounds) -> Load {
    Load {
        clients: CLIENTS,
        requests: REQUESTS,
        operations_max: 2,
        outstanding: 2,
        pause_max: 2 * rounds.count * rounds.length / REQUESTS,
        broadcast: 1000,
        widen: 20 * MILLISECOND,
        deadline: 30 * SECOND,
        forgetful: false,
        measures: false,
        programs: 0,
        queries: 0,
        liars: 0,
    }
}

/// Small enough for checkpoints, and large enough for the copies of a replica to remember a whole run.
fn sizes() -> Sizes {
    let parameters = Parameters {
        checkpoint_interval: 2,
        window: 8,
        pipeline: 2,
        batch_bytes: 1 << 11,
        view_timeout_ms: VIEW_TIMEOUT_MS,
        status_interval_ms: 10,
    };
    Sizes { parameters, history_bytes: HISTORY_BYTES, reply_bytes: 0, pipeline_bytes: 0 }
}

/// The greatest common divisor.
fn divisor(one: u128, other: u128) -> u128 {
    if other == 0 { one } else { divisor(other, one % other) }
}

#[cfg(test)]
mod tests;
