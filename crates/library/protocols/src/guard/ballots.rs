//! Whose turn it is to lead: what keeps a replica from using up the ballots, without convicting one that only retries.
//!
//! A new ballot gets time: for some status intervals, and again after everything that it decides, nothing is promised
//! to other replicas. The owner of a ballot that decided nothing has to wait before its next one is accepted, each time
//! twice as long.
//!
//! A replica may also say that it has promised a ballot: it may be the only one that has, and then the others have to
//! get past that ballot before it can vote with them again. For such ballots it has to wait in the same way, but
//! separately from its own: a correct replica that tells of a faulty one's ballot must not have to wait for that before
//! it leads.
//!
//! No ballot is accepted that is far above those known, so nobody can use up the numbers. How far that is doubles with
//! each status interval that decides nothing, so that replicas that know different ballots come together again.

use super::rule::Rule;
use crate::paxos::Ballot;
use alloc::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId};

/// Status intervals for which a ballot has its chance.
const CHANCE: u32 = 4;
/// How far above a ballot that was just heard the next one may be, in rounds of all replicas: elections may have failed
/// elsewhere.
const ROUNDS: u64 = 16;
/// That doubles at most this often: to use up the numbers takes more than 2^30 such steps, and centuries.
const STRETCHES_MAX: u32 = 24;
/// A wait doubles at most this often. An honest replica has wasted many ballots after a long storm, and may be the only
/// one that can lead.
const DOUBLINGS_MAX: u32 = 6;

/// Whose ballots a replica told of.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Whose {
    /// Those of another one.
    Others,
    /// Its own.
    Own,
}

/// What is known of a replica's ballots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Record {
    /// Ballots that brought nothing, since one did.
    fruitless: u32,
    /// Status intervals until the next one is heard.
    wait: u32,
    /// The last.
    ballot: Option<Ballot>,
}

/// The ballots that replicas asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Ballots {
    /// The highest that was heard, or proved.
    known: Option<Ballot>,
    /// Status intervals since then, or since it last decided something.
    age: u32,
    /// Who brought it: its owner, or whoever told of it first.
    owner: Option<ReplicaId>,
    /// At most two for each replica: of ballots that it owns, and of others that it told of.
    records: BTreeMap<(ReplicaId, Whose), Record>,
}

impl Ballots {
    /// Whether this one is known, or below one that is.
    fn is_known(&self, ballot: Ballot) -> bool {
        Some(ballot) <= self.known
    }

    /// A replica asks for promises in a ballot, or says that it has promised it. If it may, that is known from then on.
    ///
    /// # Errors
    /// The rule by which it may not.
    pub(super) fn ask(&mut self, from: ReplicaId, ballot: Ballot, members: &Membership) -> Result<(), Rule> {
        if self.is_known(ballot) {
            return Ok(());
        }
        let known = self.known.map_or(0, Ballot::get);
        let reach = (ROUNDS << self.age.min(STRETCHES_MAX)) * u64::from(members.size());
        if ballot.get() - known > reach {
            return Err(Rule::RefuseDistantBallot);
        }
        let has_chance = self.age < CHANCE && self.owner.is_some_and(|owner| owner != from);
        let whose = if ballot.owner(members) == from { Whose::Own } else { Whose::Others };
        if has_chance || self.records.get(&(from, whose)).is_some_and(|record| record.wait > 0) {
            return Err(Rule::RefuseEarlyBallot);
        }
        self.enter((from, whose), ballot);
        Ok(())
    }

    /// A ballot is known to exist, whoever may ask for it: a majority promised or voted in it, or it is our own.
    pub(super) fn prove(&mut self, owner: ReplicaId, ballot: Ballot) {
        if !self.is_known(ballot) {
            self.enter((owner, Whose::Own), ballot);
        }
    }

    fn enter(&mut self, by: (ReplicaId, Whose), ballot: Ballot) {
        (self.known, self.owner, self.age) = (Some(ballot), Some(by.0), 0);
        // It counts as fruitless until it decides something.
        let record = self.records.entry(by).or_default();
        record.fruitless = (record.fruitless + 1).min(DOUBLINGS_MAX);
        (record.wait, record.ballot) = (1 << record.fruitless, Some(ballot));
    }

    /// Something was decided in a ballot of this replica: it is forgiven what came before, and whoever told of that
    /// ballot first has wasted nothing. That something was decided in an older one, long ago, excuses nobody.
    pub(super) fn decide(&mut self, owner: ReplicaId, ballot: Ballot) {
        self.records
            .retain(|(id, _), record| record.ballot != Some(ballot) && (*id != owner || record.ballot > Some(ballot)));
        if self.known == Some(ballot) {
            (self.owner, self.age) = (Some(owner), 0);
        }
    }

    /// A status interval has passed.
    pub(super) fn grow_old(&mut self) {
        self.age = self.age.saturating_add(1);
        self.records.values_mut().for_each(|record| record.wait = record.wait.saturating_sub(1));
    }
}

#[cfg(test)]
mod tests;
