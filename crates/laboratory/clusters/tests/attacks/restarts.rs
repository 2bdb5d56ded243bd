//! The limits that are meant for liars hold no correct replica back: after large writes, the replicas of a real
//! cluster's size restart one after the other, and writes go on.

use bytes::Bytes;
use synod_clusters::setup::Stage;
use synod_clusters::{Protocol, Rule, Setup};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Encode, ReplicaId, ReplicaState, Seq};
use synod_kv::Operation;
use synod_protocols::pbft::HISTORY_BYTES;
use synod_sim::Scenario;
use synod_sim::options::{MILLISECOND, SECOND};
use synod_sim::world::{Action, Condition, Outage, World};
use synod_testkit::chooser::Seeded;

/// So many values are more than three peers' allowances, and less than a checkpoint interval.
const VALUES: usize = 30;
const VALUE_BYTES: usize = 1_000_000;
/// How long a write may take, and how long a replica may take to count again.
const WAIT_MAX: u64 = 2 * SECOND;

/// An operator who follows the manual, with replicas that go down in this way.
struct RollingRestart(Outage);

struct Site<S: Scenario> {
    world: World<S>,
    choose: Seeded,
    outage: Outage,
}

impl<S: Scenario> Site<S> {
    /// Lets time pass until the condition holds.
    fn wait(&mut self, what: &str, limit: u64, holds: impl Fn(&Self) -> bool) {
        let begun = self.world.now();
        while !holds(self) {
            assert!(self.world.advance(&mut self.choose).unwrap());
            assert!(self.world.now() - begun <= limit, "{what} has taken more than {} ms", limit / MILLISECOND);
        }
    }

    /// The last batch that a replica has executed, if it is up and says that it takes part.
    fn executed(&self, at: ReplicaId) -> Option<Seq> {
        let Condition::Up(status) = self.world.condition(at) else { return None };
        (status.replica_state() == Some(ReplicaState::Normal)).then_some(status.executed)
    }

    fn newest(&self) -> Seq {
        (0..4).filter_map(|at| self.executed(ReplicaId::new(at))).max().unwrap_or_default()
    }

    fn write(&mut self, limit: u64) {
        let before = self.newest();
        let value = Bytes::from(vec![before.get().to_le_bytes()[0]; VALUE_BYTES]);
        let put = Operation::Put { key: Bytes::from_static(b"large"), value };
        self.world.submit(0, vec![put.to_bytes().into()], &mut self.choose).unwrap();
        self.wait("a write", limit, |site| site.newest() > before);
    }

    /// Takes a replica down, makes so many writes without it, and waits until it takes part again.
    fn restart(&mut self, at: u16, writes: usize) {
        let at = ReplicaId::new(at);
        // The simulator hands no view over, so a primary is missed only after the view timeout.
        let Condition::Up(status) = self.world.condition(at) else { panic!("replica {at} is down") };
        let is_primary = self.world.setting().scope.membership.primary(status.view) == at;
        let limit = if is_primary { 2 * WAIT_MAX } else { WAIT_MAX };
        self.world.take_down(at, self.outage, &mut self.choose);
        let (_, reboot) = self.world.take(|_, action| matches!(action, Action::Reboot { .. })).unwrap();
        for _ in 0..writes {
            self.write(limit);
        }
        let goal = self.newest();
        self.world.perform(reboot, &mut self.choose).unwrap();
        self.wait("a return", WAIT_MAX, |site| site.executed(at) >= Some(goal));
        // The operator takes a moment for the next step, in which the replicas report their progress.
        let next_step = self.world.now() + SECOND;
        self.wait("a pause", 2 * SECOND, |site| site.world.now() >= next_step);
    }
}

impl Stage for RollingRestart {
    type Outcome = ();

    fn play<S: Scenario>(self, scenario: S, setup: &Setup) {
        let mut choose = Seeded::new(0);
        let rules = [Rule::Agreement, Rule::Liveness];
        let world = World::new(scenario, setup.options.clone(), rules, &mut choose).unwrap();
        let mut site = Site { world, choose, outage: self.0 };
        site.write(2 * WAIT_MAX);
        site.restart(3, VALUES - 1);
        for _ in 0..3 {
            site.restart(3, 0);
        }
        for at in [2, 1, 0, 3] {
            site.restart(at, 2);
        }
    }
}

#[test]
fn writes_go_on_while_correct_replicas_restart_one_after_the_other_after_large_writes() {
    for (protocol, outage) in [(Protocol::SpeculativePbft, Outage::Process), (Protocol::Pbft, Outage::Power)] {
        let mut setup = Setup::calm(protocol, protocol.membership(4, 1).unwrap());
        let parameters = Parameters::default();
        setup.sizes.parameters = parameters;
        setup.sizes.history_bytes = HISTORY_BYTES;
        setup.sizes.pipeline_bytes = parameters.pipeline * u64::from(parameters.batch_bytes);
        setup.options.segment_bytes = 16 << 20;
        setup.options.audit_every = 0;
        setup.options.wire = false;
        setup.meet(&setup.subject(), RollingRestart(outage));
    }
}
