//! Counts the operators' votes under joint governance.
//!
//! An action is carried out once, when g+1 different operators of the current descriptor have a ballot for it. So at
//! least one correct operator has asked for it, and the correct operators need no other vote.
//!
//! A ballot ends when its operator withdraws it, when f+1 replicas say that its time has passed, when a
//! [rival](super::rivals) is decided, or with the epoch. Otherwise a faulty operator could cast the last vote at any
//! later moment that suits it.

use super::table::{self, PROPOSALS, PROPOSED, SUSPENDERS, SUSPENSIONS};
use super::{Action, Authority, Ballot, Consequences, Denial, Item};
use super::{Proposal, Suspension, SystemAnswer, SystemTables};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{ClientId, Digest, Encode, Epoch};
use synod_map::MerkleMap;

/// The approximate number of bytes of a page of the agenda before its last item. Sessions remember a result of that
/// size.
const PAGE_BYTES: usize = 16 << 10;

impl Authority {
    /// The position of the operator that votes with this client. Only the descriptor says so, never the registry.
    pub(super) fn voter(&self, client: ClientId) -> Result<u16, Denial> {
        let mut voters = (0..).zip(self.cluster.contents().administrators());
        voters.find(|(_, voter)| **voter == client).map(|(position, _)| position).ok_or(Denial::NotAllowed)
    }

    /// A new ballot of the operator that votes with this client.
    pub(super) fn ballot(&self, sender: ClientId, expires_ms: u64) -> Result<Ballot, Denial> {
        Ok(Ballot { operator: self.voter(sender)?, expires_ms, expired_for: Vec::new() })
    }

    /// Votes for the open proposal with this action, or else opens one.
    pub(super) fn propose(
        &self,
        map: &mut MerkleMap,
        epoch: Epoch,
        action: Action,
        ballot: Ballot,
        after: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        // Ballots end with their epoch, so a request that was held back must not cast one in the next.
        if epoch != self.cluster.epoch() {
            return Err(Denial::OtherEpoch);
        }
        let open = SystemTables::of(map).proposals().find(|proposal| proposal.action == action);
        if let Some(open) = open {
            return self.count(map, open, ballot, after);
        }
        let number = SystemTables::of(map).proposed() + 1;
        let proposal = Proposal { number, proposer: ballot.operator, action, ballots: Vec::new() };
        // Nobody is asked to vote for what would be denied, so the action is first tried on a copy of the state.
        let mut copy = map.clone();
        self.carry_out(&mut copy, self.proposer(&proposal), proposal.action.clone(), &mut Consequences::default())?;
        let answer = self.count(map, proposal, ballot, after)?;
        // The number is used up only now, so a proposal that is denied leaves the state as it was.
        table::set(map, PROPOSED, &[], Some(number.to_bytes()));
        Ok(answer)
    }

    pub(super) fn vote(
        &self,
        map: &mut MerkleMap,
        digest: &Digest,
        ballot: Ballot,
        after: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        let proposal = self.find(map, digest)?;
        self.count(map, proposal, ballot, after)
    }

    /// Adds a ballot, and carries the action out if that was the last vote that it needed.
    fn count(
        &self,
        map: &mut MerkleMap,
        mut proposal: Proposal,
        ballot: Ballot,
        after: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        let operator = ballot.operator;
        let number = proposal.number;
        // A second ballot of the same operator replaces its first one.
        proposal.ballots.retain(|earlier| earlier.operator != operator);
        proposal.ballots.push(ballot);
        if proposal.ballots.len() >= self.cluster.contents().votes_needed() {
            // The proposal is closed first, so it ends even if its action is denied by now.
            table::set(map, PROPOSALS, &number.to_be_bytes(), None);
            let answer = self.carry_out(map, self.proposer(&proposal), proposal.action.clone(), after)?;
            // The service names its own settings, when its operations are applied.
            self.end_rivals(map, &proposal.action, &|_| None);
            return Ok(answer);
        }
        // Only a ballot that has to be stored counts against the bound of its operator.
        let most = proposal.action.ballots_max(self.rules);
        let others = SystemTables::of(map).proposals().filter(|it| it.number != number && it.has_ballot_of(operator));
        if others.filter(|other| other.action.ballots_max(self.rules) == most).count() >= most {
            return Err(Denial::TooManyBallots);
        }
        store(map, &proposal);
        Ok(SystemAnswer::Pending(proposal))
    }

    /// Removes the ballot of one operator. The ballots of the others stay, even if that operator is the proposer.
    pub(super) fn withdraw(
        &self,
        map: &mut MerkleMap,
        sender: ClientId,
        digest: &Digest,
    ) -> Result<SystemAnswer, Denial> {
        let operator = self.voter(sender)?;
        let mut proposal = self.find(map, digest)?;
        proposal.ballots.retain(|ballot| ballot.operator != operator);
        store(map, &proposal);
        Ok(SystemAnswer::Done)
    }

    /// Notes that the clock of a replica has reached `now_ms`. Among f+1 such clocks one is correct.
    pub(super) fn expire(&self, map: &mut MerkleMap, replica: ClientId, now_ms: u64) -> SystemAnswer {
        let needed = self.cluster.scope().membership.weak();
        // Each replica counts once, or a faulty one could end a ballot by repeating itself.
        let is_due = |ballot: &Ballot| ballot.expires_ms <= now_ms && !ballot.expired_for.contains(&replica);
        let due: Vec<Proposal> = SystemTables::of(map).proposals().filter(|it| it.ballots.iter().any(is_due)).collect();
        for mut proposal in due {
            for ballot in &mut proposal.ballots {
                if is_due(ballot) {
                    ballot.expired_for.push(replica);
                }
            }
            proposal.ballots.retain(|ballot| ballot.expired_for.len() < needed);
            store(map, &proposal);
        }
        SystemAnswer::Done
    }

    /// A page of the agenda. It is for the operators, because a proposal can hold the hash of a password. Any other
    /// client sees only its own suspension.
    pub(super) fn agenda(&self, map: &MerkleMap, sender: ClientId, after: &[u8]) -> SystemAnswer {
        let tables = SystemTables::of(map);
        if self.voter(sender).is_err() {
            let own = self.suspended_item(map, sender, tables.suspension(sender));
            return SystemAnswer::Agenda { items: Vec::from_iter(own), next: None };
        }

        let proposals = tables.proposals().map(|proposal| {
            let registration = proposal.action.client().and_then(|client| self.registration(map, client));
            let client = registration.map(|registration| registration.entry());
            (place(PROPOSALS, &proposal.number.to_be_bytes()), Item::Proposal { proposal, client })
        });
        let suspended = tables.suspended().into_iter().filter_map(|(client, suspension)| {
            let item = self.suspended_item(map, client, suspension)?;
            Some((place(SUSPENSIONS, client.as_bytes()), item))
        });
        let spent = tables.suspenders().into_iter().map(|name| (place(SUSPENDERS, name.as_bytes()), Item::Spent(name)));

        let mut items = Vec::new();
        let mut bytes = 0;
        for (place, item) in proposals.chain(suspended).chain(spent) {
            if place[..] <= *after {
                continue;
            }
            bytes += item.to_bytes().len();
            items.push(item);
            if bytes >= PAGE_BYTES {
                return SystemAnswer::Agenda { items, next: Some(place) };
            }
        }
        SystemAnswer::Agenda { items, next: None }
    }

    /// The item for a client, if it is registered and suspended.
    fn suspended_item(&self, map: &MerkleMap, client: ClientId, suspension: Suspension) -> Option<Item> {
        let client = self.registration(map, client)?.entry();
        let by = suspension.by.into_iter().next()?;
        Some(Item::Suspended { client, by })
    }

    fn find(&self, map: &MerkleMap, digest: &Digest) -> Result<Proposal, Denial> {
        let mut open = SystemTables::of(map).proposals();
        open.find(|proposal| proposal.digest(&self.cluster) == *digest).ok_or(Denial::NoSuchProposal)
    }

    fn proposer(&self, proposal: &Proposal) -> ClientId {
        self.cluster.contents().administrators()[usize::from(proposal.proposer)]
    }
}

/// Ends all proposals, as the end of their epoch does.
pub(super) fn close_all(map: &mut MerkleMap) {
    let numbers: Vec<u64> = SystemTables::of(map).proposals().map(|proposal| proposal.number).collect();
    for number in numbers {
        table::set(map, PROPOSALS, &number.to_be_bytes(), None);
    }
}

/// The place of an item in the agenda, which is in the order of the records.
fn place(table: u8, rest: &[u8]) -> Bytes {
    [&[table], rest].concat().into()
}

/// Writes a proposal, or removes it if no ballot is left.
fn store(map: &mut MerkleMap, proposal: &Proposal) {
    let record = if proposal.ballots.is_empty() { None } else { Some(proposal.to_bytes()) };
    table::set(map, PROPOSALS, &proposal.number.to_be_bytes(), record);
}
