//! Certificates of states, for backups. They are the same for all protocols.
//!
//! A correct replica signs the name of a state only if that state is a durable checkpoint of its own, and so the result
//! of the agreed order up to that sequence number. One of f+1 signers is correct.

use super::{Duty, Handover, StateName};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use core::fmt;
use synod_governance::SystemTables;
use synod_kernel::change::{Endorsement, are_ascending, has_signed};
use synod_kernel::descriptor::Cluster;
use synod_kernel::membership::MAX_REPLICAS;
use synod_kernel::{Digest, Encode, Kind, Seq, Signature, wire};
use synod_map::Snapshot;

const STATE: Kind = Kind { protocol: 0, statement: 5 };

/// States that a replica vouches for at once, at most. Under load replicas differ in their newest checkpoint.
pub(super) const VOUCHERS_MAX: usize = 3;

/// One replica's signature under the name of a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Voucher {
    /// The state.
    pub name: StateName,
    /// Made with the replica's voting key.
    pub signature: Signature,
}

/// The claim that a cluster had a state, not verified.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateCertificate {
    /// The state.
    pub name: StateName,
    /// The signatures, in the order of the replicas.
    pub votes: Vec<Endorsement>,
}

/// Why a replica does not show its state to a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Withheld {
    /// The client may not read all of it.
    NotAllowed,
    /// Too many backups are under way.
    Busy,
}

wire!(struct Voucher { name, signature });
wire!(struct StateCertificate { name, votes: list("signatures", usize::from(MAX_REPLICAS)) });
wire!(enum Withheld("reason") { 0 => NotAllowed, 1 => Busy, });

impl StateName {
    /// What a replica of `cluster` signs.
    pub fn statement(&self, cluster: &Cluster) -> Digest {
        cluster.scope().domain.digest(STATE, &self.to_bytes())
    }

    fn is_signed(&self, cluster: &Cluster, vote: &Endorsement) -> bool {
        let entry = cluster.contents().replicas.get(usize::from(vote.position));
        entry.is_some_and(|entry| has_signed(&entry.voting_key, &self.statement(cluster), &vote.signature))
    }
}

impl StateCertificate {
    /// The best certificate in what the replicas at these positions have answered: that with the most signers, and of
    /// those the newest. States before `at_least` do not count, because a liar can offer an old one.
    pub fn choose(cluster: &Cluster, answers: &BTreeMap<u16, Vec<Voucher>>, at_least: Seq) -> Option<Self> {
        let mut states = BTreeMap::<(Seq, Digest), BTreeMap<u16, Endorsement>>::new();
        for (&position, vouchers) in answers {
            for &Voucher { name, signature } in vouchers {
                let vote = Endorsement { position, signature };
                if name.seq >= at_least && name.is_signed(cluster, &vote) {
                    states.entry((name.seq, name.root)).or_default().insert(position, vote);
                }
            }
        }
        let ((seq, root), votes) = states.into_iter().max_by_key(|(_, votes)| votes.len())?;
        let is_proved = votes.len() >= cluster.scope().membership.weak();
        if !is_proved {
            return None;
        }
        Some(Self { name: StateName { seq, root }, votes: votes.into_values().collect() })
    }

    /// Whether f+1 replicas of `cluster` have signed, and no signature is wrong.
    pub fn is_valid(&self, cluster: &Cluster) -> bool {
        self.votes.len() >= cluster.scope().membership.weak()
            && are_ascending(&self.votes)
            && self.votes.iter().all(|vote| self.name.is_signed(cluster, vote))
    }
}

impl Handover {
    /// Signs the names of the newest durable states from `at_least` on, and returns these states, which a driver keeps
    /// for the asker. A closed state is left out, because it belongs to the next descriptor and its service.
    pub fn vouch(&self, at_least: Seq) -> (Vec<Voucher>, BTreeMap<Seq, Snapshot>) {
        let cluster = self.chain.current();
        let is_running = matches!(self.duty(), Duty::Run(_));
        let key = match self.member_of(cluster) {
            Some((_, key)) if is_running => key,
            Some(_) | None => return (Vec::new(), BTreeMap::new()),
        };
        let newest = self.states.range(at_least..).rev().take(VOUCHERS_MAX);
        let own = newest.filter(|(_, state)| SystemTables::of(state.map()).epoch() == cluster.epoch());
        let states: BTreeMap<Seq, Snapshot> = own.map(|(seq, state)| (*seq, state.clone())).collect();
        let names = states.iter().map(|(&seq, state)| StateName { seq, root: state.root() });
        let vouchers = names.map(|name| Voucher { name, signature: key.sign(&name.statement(cluster)) }).collect();
        (vouchers, states)
    }
}

impl fmt::Display for Withheld {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::NotAllowed => "this client may not read the whole state",
            Self::Busy => "it serves too many backups already",
        })
    }
}
