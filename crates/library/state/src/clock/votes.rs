//! Counts the votes of replicas that a timer has expired.

use super::Renewal;
use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use synod_kernel::ClientId;

/// The clients with which the replicas of the current epoch vote, and how many votes fire a timer.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Voters {
    /// The clients of the replicas.
    pub clients: BTreeSet<ClientId>,
    /// f+1, or 1 where no replica lies.
    pub needed: usize,
}

/// What a vote has done.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Vote {
    /// Nothing, because the timer was renewed since.
    Void,
    /// Nothing, because the replica had voted before.
    Repeated,
    /// It was added to the votes, which the service has to store.
    Counted,
    /// It was the last vote that was needed: the timer fires.
    Fired,
}

impl Voters {
    /// Counts the vote of one of the replicas on the renewal `voted`. The timer has the renewal `latest`, and these
    /// votes since then. The votes of replicas that have left count no more: f of them may have lied, besides f of the
    /// present replicas.
    pub fn count(&self, latest: Renewal, votes: &mut Vec<ClientId>, voter: ClientId, voted: Renewal) -> Vote {
        if voted != latest {
            return Vote::Void;
        }
        let is_new = !votes.contains(&voter);
        votes.retain(|earlier| self.clients.contains(earlier));
        if is_new {
            votes.push(voter);
        }
        if votes.len() >= self.needed {
            Vote::Fired
        } else if is_new {
            Vote::Counted
        } else {
            Vote::Repeated
        }
    }
}
