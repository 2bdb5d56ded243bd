//! The scenario of a cluster that runs the toy protocol.

use super::engine::{Counter, Total, Wrong};
use super::{Defect, Toy};
use bytes::Bytes;
use std::sync::Arc;
use synod_kernel::process::{Proof, Shown};
use synod_kernel::{Faults as Tolerated, Membership, ReplicaId, Signer};
use synod_sim::options::{Faults, MILLISECOND};
use synod_sim::run::run;
use synod_sim::{Booted, EngineError, Options, Report, Rule, Scenario, Setting};
use synod_testkit::adversary::Honest;
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

pub(crate) struct Toys {
    pub(crate) defect: Defect,
    /// The defect of the service of replica 1.
    pub(crate) wrong: Option<Wrong>,
}

impl Scenario for Toys {
    type Process = Toy;
    type Adversary = Honest;
    type Engine = Counter;
    type Model = Total;

    fn process(&self, setting: &Setting, id: ReplicaId, signer: Arc<dyn Signer>) -> Toy {
        Toy::new(id, setting.scope, signer, self.defect)
    }
    fn engine(&self, setting: &Setting, id: ReplicaId, disk: MemoryDisk) -> Result<Booted<Counter>, EngineError> {
        Counter::open(disk, &setting.scope, self.wrong.filter(|_| id.get() == 1))
    }
    fn adversary(&self, _: &Setting) -> Honest {
        Honest
    }
    fn model(&self, _: &Setting) -> Total {
        Total::default()
    }
    fn proofs(&self, _: Shown<'_, Toy>) -> Vec<Proof> {
        Vec::new()
    }
    /// The toy keeps every batch twice, and the acknowledgements of each.
    fn weight_max(&self, _: &Setting, asked: u64) -> u64 {
        3000 + 150 * asked
    }
    /// The log has each batch and each vow twice: once from when it was written, and once from the last compaction.
    fn log_max(&self, _: &Setting) -> u64 {
        50_000
    }
    /// The last checkpoint, and the next one while it is written.
    fn files_max(&self, _: &Setting) -> u64 {
        2
    }
    /// There is one view.
    fn views_max(&self, _: &Setting) -> u64 {
        0
    }
    fn operation(&self, client: usize, number: u64, choose: &mut dyn Chooser) -> Bytes {
        Bytes::from(format!("{client} {number} {}", choose.choose("operation", 10)))
    }
}

pub(crate) fn members() -> Membership {
    Membership::new(4, Tolerated::Byzantine(1)).unwrap()
}

pub(crate) fn options(seed: u64) -> Options {
    let mut options = Options::draw(seed, members(), 0);
    // The records of the toy have no checksums.
    options.frail.clear();
    // It does not answer requests that it refuses.
    options.load.forgetful = false;
    options.load.programs = 0;
    // It repeats messages after a fixed time, even if the disks of others are too slow to answer by then.
    options.speed.sync_min = 1;
    options.speed.sync_max = options.speed.sync_max.min(10 * MILLISECOND);
    // It makes no progress without replica 0.
    options.outsiders = false;
    if seed.is_multiple_of(5) {
        // Campaigns enable these checks in some runs.
        (options.trial_restart_every, options.redeliver_every, options.repeat_steps) = (2, 200, true);
    }
    options
}

pub(crate) fn run_seed(seed: u64, defect: Defect, wrong: Option<Wrong>, expected: &[Rule]) -> Report {
    let replay = format!("toy --seed {seed}");
    run(Toys { defect, wrong }, options(seed), expected.iter().copied(), replay)
}

/// Runs a seed without crashes, in which a copy is started at every vow.
pub(crate) fn run_with_trial_restarts(seed: u64, defect: Defect, expected: &[Rule]) -> Report {
    let options = Options { faults: Faults::none(), trial_restart_every: 1, ..options(seed) };
    run(Toys { defect, wrong: None }, options, expected.iter().copied(), format!("toy --seed {seed}"))
}
