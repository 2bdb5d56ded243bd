//! The cluster of one round of the search, and the script that runs a pattern on it.

use crate::Protocol;
use std::fmt::Write;
use synod_attacks::pbft::pattern::Move;
use synod_kernel::descriptor::Parameters;
use synod_sim::draw::pick;
use synod_testkit::chooser::Chooser;

/// The milliseconds of load that show a stall, which is a few seconds more than a client may have to wait.
pub(super) const LONG_LOAD_MS: u64 = 16_000;
/// Most patterns do no harm, and this many milliseconds of load show that.
const SHORT_LOAD_MS: u64 = 4000;
/// The longest pause of a client that pauses between its requests, in microseconds.
const PAUSE_MAX: u64 = 400_000;
/// The bytes that links of a gigabit and of 100 megabits a second carry in a millisecond.
const BANDWIDTHS: [u64; 2] = [125_000, 12_500];
/// The goals that rounds draw from.
const GOALS: [Goal; 8] =
    [Goal::Wait, Goal::Wait, Goal::Wait, Goal::Wait, Goal::Wait, Goal::Rate, Goal::Stop, Goal::Traffic];

/// What a round looks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Goal {
    /// A long wait of one correct client.
    Wait,
    /// A long mean wait of all correct clients, which lasts. For clients that do not pause, that is a low rate.
    Rate,
    /// A long wait after which the first primary still has its view.
    Stop,
    /// Many bytes that the correct replicas send to the liar.
    Traffic,
}

/// Four replicas with the default times, of which one lies.
#[derive(Clone, Debug)]
pub(super) struct Cluster {
    pub(super) goal: Goal,
    protocol: Protocol,
    /// The number of the liar: that of the first primary, or that of the replica which leads last.
    liar: u16,
    /// The longest pause of a client between two requests, in microseconds.
    pause_max: u64,
    /// The bytes that a replica can send in a millisecond.
    pub(super) bandwidth: u64,
    /// With a short interval, a few null requests do what takes hundreds in a real cluster.
    pub(super) checkpoint_interval: u64,
    /// Whether the window is bounded in bytes, as under the edition.
    is_bounded: bool,
    /// The delay of a message, in microseconds.
    delay: u64,
    /// For how many milliseconds the liar can prepare its attack before the first client asks.
    idle_ms: u64,
    /// The milliseconds of load with which a pattern is tried first. A liar needs a long load to get a second turn.
    pub(super) load_ms: u64,
}

impl Cluster {
    pub(super) fn draw(protocols: &[Protocol], choose: &mut dyn Chooser) -> Self {
        let goal = pick(choose, "goal", &GOALS);
        let protocol = pick(choose, "protocol", protocols);
        let is_bounded = pick(choose, "bounded in bytes", &[true, true, false]);
        let usual = Self {
            goal,
            protocol,
            liar: pick(choose, "liar", &[0, 0, 0, 3]),
            pause_max: PAUSE_MAX,
            bandwidth: pick(choose, "bandwidth", &BANDWIDTHS),
            checkpoint_interval: pick(choose, "checkpoint interval", &[4, 4, 4, 16, 128]),
            is_bounded,
            delay: pick(choose, "delay", &[200, 200, 10_000]),
            idle_ms: 0,
            load_ms: LONG_LOAD_MS,
        };
        match goal {
            Goal::Wait => Self {
                idle_ms: pick(choose, "idle", &[0, 0, 0, 30_000]),
                load_ms: pick(choose, "load", &[SHORT_LOAD_MS, SHORT_LOAD_MS, SHORT_LOAD_MS, LONG_LOAD_MS]),
                ..usual
            },
            // Busy clients on fast links would take too long to simulate.
            Goal::Rate => Self {
                pause_max: pick(choose, "pause", &[0, PAUSE_MAX]),
                checkpoint_interval: 128,
                delay: 10_000,
                ..usual
            },
            Goal::Stop => Self { liar: 0, ..usual },
            Goal::Traffic => usual,
        }
    }

    /// The script in which the liar repeats these moves, under a load of `load_ms`.
    pub(super) fn script(&self, moves: &[Move], load_ms: u64) -> String {
        let mut text = format!("cluster {}, liars = r{}, attack = pattern", self.protocol, self.liar);
        for (name, value) in self.numbers() {
            let _ = write!(text, ", {name} = {value}");
        }
        text.push('\n');
        for next in moves {
            let _ = writeln!(text, "move {next}");
        }
        text += "tell nothing\n";
        if self.idle_ms > 0 {
            let _ = writeln!(text, "wait {} ms", self.idle_ms);
        }
        if self.goal == Goal::Rate {
            // This load gives the backups time to replace the liar, and only the next one counts.
            let _ = writeln!(text, "load {load_ms} ms");
        }
        let _ = writeln!(text, "load {load_ms} ms");
        text + "----\n"
    }

    fn numbers(&self) -> Vec<(&'static str, u64)> {
        let usual = Parameters::default();
        let pipeline = usual.pipeline.min(self.checkpoint_interval);
        let pipeline_bytes = if self.is_bounded { pipeline * u64::from(usual.batch_bytes) } else { 0 };
        let clients = match self.goal {
            Goal::Wait | Goal::Stop | Goal::Traffic => 2,
            Goal::Rate => 8,
        };
        vec![
            ("checkpoint interval", self.checkpoint_interval),
            ("window", 2 * self.checkpoint_interval),
            ("pipeline", pipeline),
            ("batch bytes", usual.batch_bytes.into()),
            ("pipeline bytes", pipeline_bytes),
            ("history bytes", 64 << 20),
            ("view timeout in ms", usual.view_timeout_ms.into()),
            ("status interval in ms", usual.status_interval_ms.into()),
            ("clients", clients),
            ("outstanding", 1),
            ("pause at most", self.pause_max),
            ("measuring clients", 1),
            ("widen", 300_000),
            ("delay at least", self.delay),
            ("delay at most", self.delay + self.delay / 10),
            ("sync at least", 500),
            ("sync at most", 1000),
            ("task at most", 200),
            ("save at most", 2000),
            ("time of an operation", 20),
            ("bytes in a ms", self.bandwidth),
            // These checks take most of the time of a run, and campaigns make them.
            ("wire", 0),
            ("audit every", 0),
        ]
    }
}
