//! The clusters in which attacks are tried: PBFT with the key-value store, and one attack.

use synod_clusters::draw::pick;
use synod_clusters::{Attack, NamedService, Options, Protocol, Report, Rule, Setup, Sizes};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Faults, Membership, ReplicaId};
use synod_sim::options::{self, Network, SECOND};
use synod_testkit::chooser::Seeded;

/// Requests of all clients together in a short run: enough for a few checkpoints.
const REQUESTS_SHORT: u64 = 40;

/// Small sizes, for checkpoints and full windows in a short run.
fn sizes(seed: u64) -> Sizes {
    let choose = &mut Seeded::new(seed);
    let parameters = Parameters {
        checkpoint_interval: 4,
        window: 8,
        pipeline: pick(choose, "pipeline", &[1, 2, 4]),
        batch_bytes: 1 << 11,
        view_timeout_ms: pick(choose, "view timeout", &[40, 100]),
        status_interval_ms: 20,
    };
    Sizes { parameters, ..Sizes::draw(seed) }
}

/// The attack with this name.
pub(crate) fn attack(name: &str) -> Attack {
    Attack::named(name, Protocol::Pbft).unwrap()
}

/// Like [`run_seed`], with fewer requests and less time for faults. Each seed corrupts other replicas, so that the
/// first or the second primary is among them.
pub(crate) fn run_short(seed: u64, replicas: u16, corrupt: u16, attack: Attack) -> Report {
    run_drawn(seed, replicas, corrupt, attack, |options| {
        shorten(options, replicas, corrupt);
        options.heal_at = options.heal_at.min(SECOND / 2);
    })
}

/// Like [`run_short`], but without faults except the attack: everything unusual is its effect.
pub(crate) fn run_calm(seed: u64, replicas: u16, corrupt: u16, attack: Attack) -> Report {
    run_drawn(seed, replicas, corrupt, attack, |options| {
        shorten(options, replicas, corrupt);
        (options.network, options.faults) = (Network::calm(), options::Faults::none());
        options.frail.clear();
        options.outsiders = false;
    })
}

/// Fewer requests, and none of the checks that run copies of replicas: they take most of the time, and campaigns enable
/// them.
fn shorten(options: &mut Options, replicas: u16, corrupt: u16) {
    options.load.requests = REQUESTS_SHORT.div_ceil(options.load.clients as u64);
    (options.audit_every, options.trial_restart_every, options.redeliver_every) = (0, 0, 0);
    options.repeat_steps = false;
    let turn = u16::try_from(options.seed % u64::from(replicas)).unwrap();
    options.corrupt = (0..corrupt).map(|id| ReplicaId::new((id + turn) % replicas)).collect();
}

/// Runs a seed with the first `corrupt` replicas corrupted, so the first primary is among them. All rules have to hold
/// if no more are corrupted than are tolerated, and none otherwise.
pub(crate) fn run_seed(seed: u64, replicas: u16, corrupt: u16, attack: Attack) -> Report {
    run_drawn(seed, replicas, corrupt, attack, |_| {})
}

/// Like [`run_short`] with four replicas, in a mode of PBFT.
pub(crate) fn run_mode(protocol: Protocol, seed: u64, corrupt: u16, attack: Attack) -> Report {
    run_with(protocol, seed, ClusterSize { replicas: 4, corrupt }, attack, |options| {
        shorten(options, 4, corrupt);
        options.heal_at = options.heal_at.min(SECOND / 2);
    })
}

fn run_drawn(seed: u64, replicas: u16, corrupt: u16, attack: Attack, adapt: impl Fn(&mut Options)) -> Report {
    run_with(Protocol::Pbft, seed, ClusterSize { replicas, corrupt }, attack, adapt)
}

/// How many replicas a cluster has, and how many of them are corrupted.
#[derive(Clone, Copy)]
struct ClusterSize {
    replicas: u16,
    corrupt: u16,
}

fn run_with(protocol: Protocol, seed: u64, size: ClusterSize, attack: Attack, adapt: impl Fn(&mut Options)) -> Report {
    let ClusterSize { replicas, corrupt } = size;
    let members = Membership::new(replicas, Faults::Byzantine((replicas - 1) / 3)).unwrap();
    let mut options = Options::draw(seed, members, corrupt);
    options.corrupt = (0..corrupt).map(ReplicaId::new).collect();
    adapt(&mut options);
    let sizes = sizes(seed);
    let service = NamedService::DEFAULT;
    let mut setup = Setup::of(protocol, attack, sizes, options).serving(service);
    if setup.is_beyond() {
        // The run may wait for something that never comes, so its time is limited.
        setup.options.budget = 10 * SECOND;
    }
    setup.run(if setup.is_beyond() { &[] } else { &Rule::ALL }, &mut Seeded::new(seed))
}
