//! Counts what happened in a run: a campaign in which something interesting never happened has not tested it.

use std::collections::BTreeMap;
use std::fmt;

/// Counts by name. Names are few and fixed: those of [`Count`] and of the protocol's rules.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Counters {
    counts: [u64; Count::ALL.len()],
    rules: BTreeMap<String, u64>,
}

macro_rules! counts {
    ($($(#[$doc:meta])* $variant:ident => $name:literal,)*) => {
        /// Something worth counting.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum Count {
            $($(#[$doc])* $variant,)*
        }
        impl Count {
            /// All of them, in order.
            pub const ALL: &[Self] = &[$(Self::$variant,)*];
            /// The name that is printed.
            pub const fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)* }
            }
        }
    };
}

counts! {
    /// Seeds that were run.
    Runs => "runs",
    /// Operations that clients know to be committed.
    Operations => "operations",
    /// Requests whose outcomes clients believed because of speculative answers.
    Beliefs => "speculative outcomes",
    /// Requests whose outcomes clients believed because of answers when prepared.
    PreparedBeliefs => "outcomes when prepared",
    /// Requests that clients know to be refused.
    Rejections => "rejections",
    /// Times a client moved to a later session because of what replicas answered.
    SessionsLeft => "sessions left",
    /// Times a client did not learn an outcome in time, and asked again.
    Retries => "retries",
    /// Extra requests, submitted because the run was not over: honest replicas had not converged, or had taken too few
    /// checkpoints.
    Nudges => "nudges",
    /// Reads that clients asked for without having them ordered.
    Queries => "queries",
    /// Unordered reads that replicas answered.
    QueriesAnswered => "queries answered",
    /// Batches that were agreed on.
    Batches => "batches",
    /// Null requests among them.
    NullRequests => "null requests",
    /// Requests that were ordered more than once, and must have taken effect only once.
    Repetitions => "repetitions",
    /// Times an honest replica was seen in a higher view than before.
    ViewChanges => "view changes",
    /// Crashes of one replica.
    Crashes => "crashes",
    /// Crashes in the middle of the effects of a step.
    CrashesInStep => "crashes in a step",
    /// Crashes in the middle of a disk operation.
    CrashesInDisk => "crashes in the disk",
    /// Power cuts of all replicas at once.
    PowerCuts => "power cuts",
    /// Times a log was found torn after a crash.
    TornLogs => "torn logs",
    /// Successful restarts.
    Reboots => "reboots",
    /// Tasks that were performed while a state was being saved.
    Overtakings => "tasks that overtook a save",
    /// Batches for which records of a state on disk were read before the executor came to them.
    ReadAhead => "batches read ahead",
    /// Checkpoints taken by honest replicas.
    Checkpoints => "checkpoints",
    /// Checkpoints that honest replicas fetched from others.
    Installations => "installations",
    /// Logs that honest replicas compacted.
    Compactions => "compactions",
    /// Speculative executions that honest replicas rolled back.
    Rollbacks => "rollbacks",
    /// Messages that were handed to the network, once for each receiver.
    Messages => "messages",
    /// Messages that arrived at a replica that was up, or at a client.
    Delivered => "delivered",
    /// Messages that the network lost.
    Lost => "lost",
    /// Messages that the network delivered twice.
    Duplicated => "duplicated",
    /// Messages that a partition stopped.
    Cut => "cut",
    /// Messages for a replica that was down.
    Undeliverable => "undeliverable",
    /// Messages that lying clients sent, counted once for each replica.
    Lies => "lies of clients",
    /// Requests of lying clients that took effect.
    LiesExecuted => "lies executed",
    /// Requests that were ordered but not executed, because their session refused them.
    KeptOut => "requests kept out",
    /// Messages of corrupted replicas, and requests of lying clients, that did not verify.
    Refused => "refused",
    /// Answers that reached clients and that no honest replica would have given.
    FalseAnswers => "false answers",
    /// Answers of faulty replicas that clients have counted as wrong.
    WrongAnswersNoticed => "wrong answers noticed",
    /// Messages that their receiver did not need, and that were dropped before it saw them.
    Needless => "needless",
    /// Partitions.
    Partitions => "partitions",
    /// Pairs of endpoints that were cut off from each other while others worked.
    Pairs => "pairs cut",
    /// Links that became slow for a while.
    GrayLinks => "gray links",
    /// Links that alternated between working and not working for a while.
    Flapping => "flapping links",
    /// Times a replica was paused, and then received at once what had arrived meanwhile.
    Pauses => "pauses",
    /// Times in which view followed view while hardly a vote arrived.
    Churns => "view churns",
    /// Times a clock jumped.
    ClockJumps => "clock jumps",
    /// Times a disk was slow for a while.
    SlowDisks => "slow disks",
    /// Times a disk failed an operation, and its replica stopped.
    DiskFailures => "disk failures",
    /// Times a checkpoint found no space on a small disk, and waited.
    PostponedSaves => "postponed saves",
    /// Requests that a replica did not take, because disks were full.
    RequestsWithoutRoom => "requests without room",
    /// Times an idle primary filled its checkpoint interval, because a disk was small.
    FilledIntervals => "filled intervals",
    /// Times a disk was damaged while its replica was down.
    Damages => "damaged disks",
    /// Times the disk of a replica was replaced by an older copy of itself.
    OldDisks => "old disks",
    /// Times a replica noticed that its checkpoints were damaged, and restarted without a state.
    LostStates => "lost states",
    /// Times the log of a replica was lost while it was down.
    LostLogs => "lost logs",
    /// Times an older copy was put in the place of the disk of an honest replica.
    OldLogs => "old logs",
    /// Times a replica found out by itself that its log was an older copy.
    Forgot => "older logs found",
    /// Times a replica that had forgotten its votes completed its recovery.
    Remembered => "recoveries",
    /// Bits that flipped in the memory of replicas.
    Flips => "bit flips",
    /// Times a replica with a flipped bit replaced a wrong state by the right one.
    Repairs => "repaired states",
    /// Times a replica refused to start from what its disk held.
    Refusals => "refusals to start",
    /// Times the log was damaged in a copy of the disk of a replica that was down, to see whether it notices.
    LogDamageTrials => "drills",
    /// Times the replica refused such a damaged log.
    NoticedDamages => "drills that were noticed",
    /// Replicas that stayed down or cut off when everything else healed.
    Outsiders => "outsiders",
    /// Vows that honest replicas sent.
    Vows => "vows",
    /// Times the disk was read back to check that a vow had been recorded before it was sent.
    Audits => "audits",
    /// Times a copy of a replica was started from what a power cut would have left when a vow was sent.
    TrialRestarts => "rehearsals",
    /// Times a copy of a replica was given again the messages that the replica had received.
    Redeliveries => "attentions",
    /// Steps that were repeated on a copy, to check that they are deterministic.
    Repeats => "repeated steps",
    /// Certificates that honest replicas sent or recorded.
    Proofs => "certificates",
    /// Steps of honest replicas.
    Steps => "steps",
}

impl Default for Counters {
    fn default() -> Self {
        Self { counts: [0; Count::ALL.len()], rules: BTreeMap::new() }
    }
}

impl Counters {
    /// Adds one.
    pub fn add(&mut self, count: Count) {
        self.add_many(count, 1);
    }

    /// Adds several.
    pub fn add_many(&mut self, count: Count, times: u64) {
        self.counts[count as usize] += times;
    }

    /// The value of a counter.
    pub fn get(&self, count: Count) -> u64 {
        self.counts[count as usize]
    }

    /// Adds applications of a rule.
    pub fn add_rule(&mut self, name: String, times: u64) {
        *self.rules.entry(name).or_default() += times;
    }

    /// How often a rule was applied.
    pub fn rule(&self, name: &str) -> u64 {
        self.rules.get(name).copied().unwrap_or(0)
    }

    /// Every rule that was applied, and how often.
    pub fn rules(&self) -> impl Iterator<Item = (&str, u64)> {
        self.rules.iter().map(|(name, &times)| (name.as_str(), times))
    }

    /// Adds what another run counted.
    pub fn merge(&mut self, other: &Self) {
        for (mine, theirs) in self.counts.iter_mut().zip(other.counts) {
            *mine += theirs;
        }
        for (name, times) in &other.rules {
            *self.rules.entry(name.clone()).or_default() += times;
        }
    }
}

impl fmt::Display for Counters {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for &count in Count::ALL {
            writeln!(f, "{:>14}  {}", self.get(count), count.name())?;
        }
        for (name, times) in &self.rules {
            writeln!(f, "{times:>14}  rule {name}")?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests;
