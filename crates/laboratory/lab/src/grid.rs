//! The worst known result of every attack on Paxos by a single faulty replica, with three, four and five replicas, with
//! and without a guard.
//!
//! Finding each result takes a thousand runs, so it is stored together with the run that shows it, and a test replays
//! that run.

use crate::attack::Attack;
use crate::demonstration::{Demonstration, Run, Worst};
use crate::protocol::Protocol;
use crate::verdict::Verdict;
use synod_kernel::ReplicaId;

/// The numbers of replicas, from left to right.
pub const SIZES: [u16; 3] = [3, 4, 5];
/// Seeds in which the worst result is searched: as many as `synod lab run` tries.
pub const SEEDS: u64 = 1000;

/// An attack on a cluster of one size, and the worst known result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The attack and the cluster.
    pub demonstration: Demonstration,
    /// The worst known result.
    pub verdict: Verdict,
    /// The run that shows it.
    pub run: Run,
}

/// Without a guard, and with one.
pub const PROTOCOLS: [Protocol; 2] = [Protocol::Paxos, Protocol::GuardedPaxos];
/// The stored results of both: a line for every attack and size.
pub const WRITTEN: [&str; 2] = [include_str!("../grid/paxos.txt"), include_str!("../grid/guarded-paxos.txt")];

/// All combinations of attack and size.
pub fn demonstrations(protocol: Protocol) -> impl Iterator<Item = Demonstration> {
    Attack::beyond(protocol).into_iter().flat_map(move |attack| {
        SIZES.map(|size| {
            let membership = protocol.membership(size, protocol.most_faults(size));
            Demonstration { protocol, membership: membership.expect("so few are allowed"), attack }
        })
    })
}

/// A line of the stored results.
pub fn line(demonstration: &Demonstration, worst: &Worst) -> String {
    let Demonstration { attack, membership, .. } = demonstration;
    let run = match worst.run {
        Run::Calm(first) => format!("calm {first}"),
        Run::WithFaults(seed) => format!("seed {seed}"),
    };
    format!("{attack} {} {} {run}\n", membership.size(), worst.verdict)
}

/// Reads the stored results of a protocol.
///
/// # Errors
/// The first line that is missing or malformed.
pub fn cells(protocol: Protocol, written: &str) -> Result<Vec<Cell>, String> {
    let mut lines = written.lines();
    let cell = |demonstration: Demonstration| {
        let line = lines.next().unwrap_or_default();
        let start = format!("{} {} ", demonstration.attack, demonstration.membership.size());
        let words: Vec<&str> = line.strip_prefix(&start).unwrap_or_default().split(' ').collect();
        let read = || {
            let [verdict, kind, number] = words[..] else { return None };
            let all = [Verdict::Safe, Verdict::Detected, Verdict::Stuck, Verdict::Violated];
            let run = match kind {
                "calm" => Run::Calm(ReplicaId::new(number.parse().ok()?)),
                "seed" => Run::WithFaults(number.parse().ok()?),
                _ => return None,
            };
            let verdict = all.into_iter().find(|known| known.to_string() == verdict)?;
            Some(Cell { demonstration, verdict, run })
        };
        read().ok_or_else(|| format!("{protocol}: `{line}` does not begin with `{start}`, or says nothing of it"))
    };
    demonstrations(protocol).map(cell).collect()
}

const TEXT: &str = "

LIES AGAINST PAXOS, WITH THREE, FOUR AND FIVE REPLICAS

One replica is faulty. Before the slash is the verdict without a guard, and
after it that with one. Each is the worst of a thousand runs with different
crashes and lost messages. `synod lab run --attack NAME --replicas N` shows the
run, and the other one if `--guard` is added. Among four replicas, any two
quorums of three share a correct one: that helps against hide-votes and discard.
No guard can see whether an answer to a client is right, or why a client gets
none.

";

/// The results of both [`PROTOCOLS`] as a table.
///
/// # Errors
/// As [`cells`].
pub fn table() -> Result<String, String> {
    let [without, with] = PROTOCOLS;
    let without = cells(without, WRITTEN[0])?;
    let with = cells(with, WRITTEN[1])?;
    let head = SIZES.map(|size| format!("{:<20}", format!("{size} replicas"))).concat();
    let mut text = format!("{TEXT}  {:<16}{}\n", "", head.trim_end());
    for (without, with) in without.chunks(SIZES.len()).zip(with.chunks(SIZES.len())) {
        let verdicts = without.iter().zip(with).map(|(without, with)| format!("{}/{}", without.verdict, with.verdict));
        let verdicts: String = verdicts.map(|verdicts| format!("{verdicts:<20}")).collect();
        text += &format!("  {:<16}{}\n", without[0].demonstration.attack.name(), verdicts.trim_end());
    }
    Ok(text)
}
