//! Limits how often a replica may begin a ballot, so that no replica can use up the ballots. A replica that merely
//! retries is delayed, but never convicted.
//!
//! A new ballot has a grace period: for some status intervals, and again after each value that it decides, no ballot
//! of another replica is admitted. The owner of a ballot that decided nothing has to wait before its next one is
//! admitted, each time twice as long.
//!
//! A replica may also name another replica's ballot in its progress message. It may be the only one that has promised
//! that ballot, and then the others have to get past the ballot before this replica can vote with them again. Such
//! reports have a wait of the same kind, which is separate from the wait for the replica's own ballots: a correct
//! replica that reports a faulty replica's ballot must not have to wait for that reason before it leads.
//!
//! No ballot is admitted that is far above the known ones, so nobody can use up the numbers. That distance doubles with
//! each status interval that decides nothing, so that replicas that know different ballots come together again.

use super::rule::Rule;
use crate::paxos::Ballot;
use alloc::collections::BTreeMap;
use synod_kernel::{Membership, ReplicaId};

/// Status intervals for which a new or working ballot is protected from the ballots of other replicas.
const GRACE_INTERVALS: u32 = 4;
/// How far above a ballot that was just heard the next one may be, in rounds of all replicas: elections may have failed
/// elsewhere.
const ROUNDS: u64 = 16;
/// The distance of [`ROUNDS`] doubles at most this often. To use up the numbers then takes more than 2^30 such steps,
/// and centuries.
const STRETCHES_MAX: u32 = 24;
/// A wait doubles at most this often. An honest replica has wasted many ballots after a long storm, and may be the only
/// one that can lead.
const DOUBLINGS_MAX: u32 = 6;

/// Whether a replica owns the ballots that it has introduced.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
enum Whose {
    /// It has reported the ballots of other replicas.
    Others,
    /// It has begun the ballots itself.
    Own,
}

/// What is known of a replica's ballots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
struct Record {
    /// How many of these ballots have decided nothing, since one has last decided a value.
    fruitless: u32,
    /// Status intervals until the replica's next ballot is admitted.
    wait: u32,
    /// The last of these ballots.
    ballot: Option<Ballot>,
}

/// The ballots that replicas asked for.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Ballots {
    /// The highest ballot that was admitted or proved.
    known: Option<Ballot>,
    /// Status intervals since `known` became known, or last decided a value.
    age: u32,
    /// The replica that may go beyond `known` during the grace period: the owner, or whoever has reported it first.
    introduced_by: Option<ReplicaId>,
    /// At most two for each replica: one for the ballots that it owns, and one for those that it has reported.
    records: BTreeMap<(ReplicaId, Whose), Record>,
}

impl Ballots {
    /// Whether a ballot is at most the highest known one.
    fn is_known(&self, ballot: Ballot) -> bool {
        Some(ballot) <= self.known
    }

    /// A replica asks for promises in a ballot, or reports that ballot. If the ballot is admitted, it is known from
    /// then on.
    ///
    /// # Errors
    /// The rule that refuses the ballot.
    pub(super) fn admit(&mut self, from: ReplicaId, ballot: Ballot, members: &Membership) -> Result<(), Rule> {
        if self.is_known(ballot) {
            return Ok(());
        }
        let distance = ballot.get() - self.known.map_or(0, Ballot::get);
        let rounds_max = ROUNDS << self.age.min(STRETCHES_MAX);
        if distance > rounds_max * u64::from(members.size()) {
            return Err(Rule::RefuseDistantBallot);
        }
        let is_in_grace_of_other = self.age < GRACE_INTERVALS && self.introduced_by.is_some_and(|other| other != from);
        let whose = if ballot.owner(members) == from { Whose::Own } else { Whose::Others };
        let has_to_wait = self.records.get(&(from, whose)).is_some_and(|record| record.wait > 0);
        if is_in_grace_of_other || has_to_wait {
            return Err(Rule::RefuseEarlyBallot);
        }
        self.introduce(from, whose, ballot);
        Ok(())
    }

    /// Takes a ballot as known without any check, because a majority or this replica has promised it or voted in it.
    pub(super) fn prove(&mut self, owner: ReplicaId, ballot: Ballot) {
        if !self.is_known(ballot) {
            self.introduce(owner, Whose::Own, ballot);
        }
    }

    /// Makes a ballot the highest known one, and charges it to the replica that has introduced it.
    fn introduce(&mut self, by: ReplicaId, whose: Whose, ballot: Ballot) {
        self.known = Some(ballot);
        self.introduced_by = Some(by);
        self.age = 0;
        // The ballot counts as fruitless until it decides a value, which removes this record.
        let record = self.records.entry((by, whose)).or_default();
        record.fruitless = (record.fruitless + 1).min(DOUBLINGS_MAX);
        record.wait = 1 << record.fruitless;
        record.ballot = Some(ballot);
    }

    /// A value was decided in a ballot of `owner`. That ends the owner's waits, and the wait of the replica that has
    /// reported the ballot first.
    pub(super) fn decide(&mut self, owner: ReplicaId, ballot: Ballot) {
        self.records.retain(|(id, _), record| {
            let has_introduced_it = record.ballot == Some(ballot);
            // An old decision, which anybody can show again, does not excuse the owner's later ballots.
            let is_owner_excused = *id == owner && record.ballot <= Some(ballot);
            !has_introduced_it && !is_owner_excused
        });
        if self.known == Some(ballot) {
            // A ballot that works gets a new grace period.
            self.introduced_by = Some(owner);
            self.age = 0;
        }
    }

    /// A status interval has passed.
    pub(super) fn on_status_interval(&mut self) {
        self.age = self.age.saturating_add(1);
        for record in self.records.values_mut() {
            record.wait = record.wait.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests;
