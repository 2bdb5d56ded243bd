//! Which known faults a campaign brought about, and how often.
//!
//! Faults have ids, which are the first column of the tables in this crate's faults.md. An attack names those that it
//! is about; for what the simulator does without an attacker they are here.

use crate::summary::Summary;
use std::fmt;
use synod_attacks::{Description, clients, paxos, pbft};
use synod_kernel::Protocol;
use synod_sim::Count;

/// What the simulator does by itself, with the ids of the faults that this is.
const INJECTED: [(Count, &[&str]); 24] = [
    (Count::Crashes, &["X-01", "X-12", "X-13", "Z-03"]),
    (Count::CrashesInStep, &["X-01", "X-04", "V-23"]),
    (Count::CrashesInDisk, &["X-06", "X-07", "S-28"]),
    (Count::TornLogs, &["S-02"]),
    (Count::PowerCuts, &["X-02", "S-17", "S-18"]),
    (Count::TrialRestarts, &["X-05"]),
    (Count::Outsiders, &["X-08", "S-20"]),
    (Count::Pauses, &["X-10", "K-19", "T-05", "T-11"]),
    (Count::Partitions, &["N-01", "N-02", "V-19", "V-29"]),
    (Count::Pairs, &["N-03"]),
    (Count::Lost, &["N-06", "X-14"]),
    (Count::Duplicated, &["N-06"]),
    (Count::Flapping, &["N-08"]),
    (Count::GrayLinks, &["N-09", "N-12", "T-03"]),
    (Count::ClockJumps, &["T-01"]),
    (Count::SlowDisks, &["S-19"]),
    (Count::DiskFailures, &["S-05", "S-06", "S-07"]),
    (Count::Damages, &["S-04", "S-09", "S-16"]),
    (Count::OldDisks, &["S-24"]),
    (Count::OldLogs, &["S-24"]),
    (Count::LostStates, &["S-15"]),
    (Count::LostLogs, &["S-12", "X-03"]),
    (Count::Flips, &["S-21", "K-15"]),
    (Count::LogDamageTrials, &["S-01", "S-03", "S-11"]),
];

/// The faults of a document, each with what brought it about in a campaign.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coverage(Vec<(String, Vec<String>)>);

impl Coverage {
    /// Whether the text had no ids of faults.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Of the faults in this text, which has their ids in the first column of its tables.
    pub fn of(faults: &str, campaign: &Summary) -> Self {
        let causes = |id: &str| {
            let attacks = descriptions().into_iter().filter(|description| description.rows.contains(&id)).filter_map(
                |description| {
                    let seeds = [&campaign.attacks, &campaign.lying_clients]
                        .into_iter()
                        .filter_map(|all| all.get(description.name));
                    Some(seeds.sum::<u64>())
                        .filter(|seeds| *seeds > 0)
                        .map(|seeds| format!("{} ({seeds})", description.name))
                },
            );
            let injected = INJECTED.iter().filter(|(_, ids)| ids.contains(&id)).filter_map(|(count, _)| {
                let times = campaign.sometimes.get(count.name()).copied().filter(|times| *times > 0);
                times.map(|times| format!("{} ({times})", count.name()))
            });
            attacks.chain(injected).collect()
        };
        Self(ids(faults).map(|id| (id.to_owned(), causes(id))).collect())
    }
}

/// A line for each fault: its id, and the attacks and faults that were it, with the number of seeds or times.
impl fmt::Display for Coverage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let covered = self.0.iter().filter(|(_, causes)| !causes.is_empty()).count();
        writeln!(f, "{covered} of {} known faults happened in this campaign:", self.0.len())?;
        for (id, causes) in &self.0 {
            let causes = if causes.is_empty() { "-".to_owned() } else { causes.join(", ") };
            writeln!(f, "  {id}  {causes}")?;
        }
        Ok(())
    }
}

/// The ids in the first column of all tables.
fn ids(faults: &str) -> impl Iterator<Item = &str> {
    let cells = faults.lines().filter_map(|line| line.strip_prefix('|')?.split('|').next());
    cells.flat_map(|cell| cell.split(',')).map(str::trim).filter(|id| {
        let number = id.split_once('-').filter(|(family, _)| family.len() == 1);
        number.is_some_and(|(_, number)| !number.is_empty() && number.bytes().all(|byte| byte.is_ascii_digit()))
    })
}

/// What is told of every attack.
fn descriptions() -> Vec<&'static Description> {
    let of_replicas = Protocol::ALL.into_iter().flat_map(pbft::catalogue_of).map(|attack| attack.description());
    let of_paxos = paxos::catalogue().into_iter().chain(paxos::lies()).map(|attack| attack.description());
    let mut descriptions: Vec<_> = of_replicas
        .chain(of_paxos)
        .chain(clients::catalogue().into_iter().map(|attack| attack.description()))
        .collect();
    descriptions.sort_unstable_by_key(|description| description.name);
    descriptions.dedup_by_key(|description| description.name);
    descriptions
}

#[cfg(test)]
mod tests;
