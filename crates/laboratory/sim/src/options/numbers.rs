//! The options of a run as named numbers, so that a trace can store them and the shrinker can lower them.
//!
//! A trace may have been written by hand: [`Options::set`] refuses a number that is out of its bounds.

use super::{Faults, Load, Network, Options, Rounds, SECOND, Speed};
use std::fmt;

/// The longest time that can be set, in microseconds.
pub const TIME_MAX: u64 = 3600 * SECOND;
/// Rounds that can be set, at most.
const ROUNDS_MAX: u64 = 1000;
/// Blocks of a partition that can be set, at most.
const BLOCKS_MAX: u64 = 8;
/// Requests and operations that can be set, at most.
const REQUESTS_MAX: u64 = 100_000;

/// Numbers that are missing in traces written before these options existed. They are zero there.
pub const ADDED_LATER: [&str; 15] = [
    "pipeline bytes",
    "reply bytes",
    LYING_CLIENTS,
    CHECKPOINTS,
    CHURN_EVERY,
    CHURN_MAX,
    PROGRAMS,
    QUERIES,
    TOLD,
    LOST_LOG,
    OLD_LOG,
    SMALL_DISK,
    MEASURING,
    OPERATION,
    BANDWIDTH,
];
const OPERATION: &str = "time of an operation";
const BANDWIDTH: &str = "bytes in a ms";
const MEASURING: &str = "measuring clients";
const LYING_CLIENTS: &str = "lying clients";
const CHECKPOINTS: &str = "stable checkpoints";
const CHURN_EVERY: &str = "view churn every";
const CHURN_MAX: &str = "view churn at most";
const PROGRAMS: &str = "programs with one key";
const QUERIES: &str = "queries";
const TOLD: &str = "told to end";
const LOST_LOG: &str = "lost log";
const OLD_LOG: &str = "old log";
const SMALL_DISK: &str = "small disk";

/// One number of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Number {
    /// Its name.
    pub name: &'static str,
    /// Its value.
    pub value: u64,
    /// The smallest and the largest value it may have.
    pub bounds: (u64, u64),
    /// What a lower value means.
    pub lower: Lower,
}

/// What a lower value of a number means.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Lower {
    /// A calmer or shorter run of the same kind.
    Calmer,
    /// More faults, as an interval gets shorter; except for zero, which means never.
    OnlyZeroIsCalmer,
    /// A different run, which need not be calmer.
    Different,
}

/// Why a number cannot be set.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum NumberError {
    /// There is no number of this name.
    Unknown,
    /// The value is out of bounds.
    OutOfBounds {
        /// The smallest and the largest value it may have.
        bounds: (u64, u64),
    },
}

impl fmt::Display for NumberError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unknown => write!(f, "there is no option of this name"),
            Self::OutOfBounds { bounds: (low, high) } => write!(f, "it has to be between {low} and {high}"),
        }
    }
}

impl std::error::Error for NumberError {}

/// The field of the options that holds a number.
enum Field<'a> {
    Long(&'a mut u64),
    Size(&'a mut usize),
    Flag(&'a mut bool),
}

impl Field<'_> {
    fn get(&self) -> u64 {
        match self {
            Self::Long(value) => **value,
            Self::Size(value) => **value as u64,
            Self::Flag(value) => u64::from(**value),
        }
    }

    fn set(&mut self, new: u64) {
        match self {
            Self::Long(value) => **value = new,
            Self::Size(value) => **value = usize::try_from(new).unwrap_or(usize::MAX),
            Self::Flag(value) => **value = new > 0,
        }
    }
}

type Row<'a> = (&'static str, Field<'a>, (u64, u64), Lower);

impl Options {
    /// Every number, in order.
    pub fn numbers(&self) -> Vec<Number> {
        let mut copy = self.clone();
        let number = |(name, field, bounds, lower): Row<'_>| Number { name, value: field.get(), bounds, lower };
        copy.rows().into_iter().map(number).collect()
    }

    /// Sets a number by its name.
    ///
    /// # Errors
    /// If there is no number of this name, or the value is out of its bounds.
    pub fn set(&mut self, name: &str, value: u64) -> Result<(), NumberError> {
        let row = self.rows().into_iter().find(|row| row.0 == name);
        let Some((_, mut field, bounds, _)) = row else { return Err(NumberError::Unknown) };
        if value < bounds.0 || value > bounds.1 {
            return Err(NumberError::OutOfBounds { bounds });
        }
        field.set(value);
        Ok(())
    }

    /// Every number with its field. The options are destructured, so that the compiler notices a new one that is
    /// missing here.
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::{Flag, Long};
        use Lower::Different;
        let Self {
            // A trace stores these separately.
            seed: _,
            membership: _,
            corrupt: _,
            frail: _,
            load,
            network,
            faults,
            speed,
            heal_at,
            segment_bytes: _,
            budget,
            nudge_every,
            checkpoints,
            wire,
            audit_every,
            trial_restart_every,
            redeliver_every,
            repeat_steps,
            outsiders,
            restless,
            rounds,
        } = self;
        let mut rows = load.rows();
        rows.extend(network.rows());
        rows.extend(faults.rows());
        rows.extend(speed.rows());
        rows.extend([
            ("heal at", Long(heal_at), (0, TIME_MAX), Lower::Calmer),
            ("budget", Long(budget), (0, TIME_MAX), Different),
            ("nudge every", Long(nudge_every), (0, TIME_MAX), Different),
            (CHECKPOINTS, Long(checkpoints), (0, REQUESTS_MAX), Lower::Calmer),
            ("wire", Flag(wire), (0, 1), Different),
            ("audit every", Long(audit_every), (0, u64::MAX), Different),
            ("rehearse every", Long(trial_restart_every), (0, u64::MAX), Different),
            ("attend every", Long(redeliver_every), (0, u64::MAX), Different),
            ("repeat steps", Flag(repeat_steps), (0, 1), Different),
            ("outsiders", Flag(outsiders), (0, 1), Lower::Calmer),
            ("restless", Flag(restless), (0, 1), Lower::Calmer),
        ]);
        rows.extend(rounds.rows());
        rows
    }
}

impl Load {
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::{Flag, Long, Size};
        use Lower::{Calmer, Different};
        let Self {
            clients,
            requests,
            operations_max,
            outstanding,
            pause_max,
            broadcast,
            measures,
            widen,
            deadline,
            forgetful,
            programs,
            queries,
            liars,
        } = self;
        vec![
            ("clients", Size(clients), (1, 64), Calmer),
            ("requests", Long(requests), (1, REQUESTS_MAX), Calmer),
            ("operations at most", Long(operations_max), (1, 64), Calmer),
            ("outstanding", Size(outstanding), (1, 16), Calmer),
            ("pause at most", Long(pause_max), (0, TIME_MAX), Calmer),
            ("broadcast", Long(broadcast), (0, 1000), Calmer),
            (MEASURING, Flag(measures), (0, 1), Calmer),
            ("widen", Long(widen), (1, TIME_MAX), Different),
            ("deadline", Long(deadline), (1, TIME_MAX), Different),
            ("forgetful", Flag(forgetful), (0, 1), Calmer),
            (PROGRAMS, Long(programs), (0, 1000), Calmer),
            (QUERIES, Long(queries), (0, 1000), Calmer),
            (LYING_CLIENTS, Size(liars), (0, 64), Calmer),
        ]
    }
}

impl Network {
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::Long;
        use Lower::{Calmer, Different};
        let Self { loss, duplicate, delay_min, delay_max, spike, spike_max } = self;
        vec![
            ("loss", Long(loss), (0, 1000), Calmer),
            ("duplicate", Long(duplicate), (0, 1000), Calmer),
            // Not `Calmer`: with no delay at all, a message would arrive at the time it was sent.
            ("delay at least", Long(delay_min), (0, TIME_MAX), Different),
            ("delay at most", Long(delay_max), (0, TIME_MAX), Calmer),
            ("spike", Long(spike), (0, 1000), Calmer),
            ("spike at most", Long(spike_max), (0, TIME_MAX), Calmer),
        ]
    }
}

impl Faults {
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::Long;
        use Lower::{Calmer, OnlyZeroIsCalmer};
        let Self {
            crash_every,
            power_cut_every,
            outage_max,
            partition_every,
            partition_max,
            pause_every,
            pause_max,
            jump_every,
            jump_max,
            slow_every,
            slow_max,
            slow_sync,
            disk_every,
            small_disk,
            flip_every,
            churn_every,
            churn_max,
            told,
            lost_log,
            old_log,
            damage,
        } = self;
        vec![
            ("crash every", Long(crash_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("power cut every", Long(power_cut_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("outage at most", Long(outage_max), (0, TIME_MAX), Calmer),
            ("partition every", Long(partition_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("partition at most", Long(partition_max), (0, TIME_MAX), Calmer),
            ("stands still every", Long(pause_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("stands still at most", Long(pause_max), (0, TIME_MAX), Calmer),
            ("clock jump every", Long(jump_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("clock jump at most", Long(jump_max), (0, TIME_MAX), Calmer),
            ("slow disk every", Long(slow_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            ("slow disk at most", Long(slow_max), (0, TIME_MAX), Calmer),
            ("sync of a slow disk at most", Long(slow_sync), (0, TIME_MAX), Calmer),
            ("disk failure every", Long(disk_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            (SMALL_DISK, Long(small_disk), (0, 1 << 30), OnlyZeroIsCalmer),
            ("bit flip every", Long(flip_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            (CHURN_EVERY, Long(churn_every), (0, TIME_MAX), OnlyZeroIsCalmer),
            (CHURN_MAX, Long(churn_max), (0, TIME_MAX), Calmer),
            (TOLD, Long(told), (0, 1000), Calmer),
            (LOST_LOG, Long(lost_log), (0, 1000), Calmer),
            (OLD_LOG, Long(old_log), (0, 1000), Calmer),
            ("damage", Long(damage), (0, 1000), Calmer),
        ]
    }
}

impl Rounds {
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::{Long, Size};
        use Lower::Calmer;
        let Self { count, length, blocks } = self;
        vec![
            ("rounds", Long(count), (0, ROUNDS_MAX), Calmer),
            ("round length", Long(length), (1, TIME_MAX), Calmer),
            ("blocks", Size(blocks), (1, BLOCKS_MAX), Calmer),
        ]
    }
}

impl Speed {
    fn rows(&mut self) -> Vec<Row<'_>> {
        use Field::Long;
        use Lower::Calmer;
        let Self { sync_min, sync_max, task_max, save_max, skew_ppm, operation, bandwidth } = self;
        vec![
            ("sync at least", Long(sync_min), (1, TIME_MAX), Calmer),
            ("sync at most", Long(sync_max), (1, TIME_MAX), Calmer),
            ("task at most", Long(task_max), (1, TIME_MAX), Calmer),
            ("save at most", Long(save_max), (1, TIME_MAX), Calmer),
            ("skew", Long(skew_ppm), (0, 1_000_000), Calmer),
            (OPERATION, Long(operation), (0, SECOND), Calmer),
            (BANDWIDTH, Long(bandwidth), (0, u32::MAX.into()), Lower::Different),
        ]
    }
}
