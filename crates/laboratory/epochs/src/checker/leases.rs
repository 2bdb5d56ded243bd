//! When the leases of a store may end: not before their time has passed, and only by f+1 members of the current epoch.
//!
//! The time begins with the latest renewal, or when the holder was last suspended and so could not renew. A holder
//! that was revoked will never renew, and is not waited for. Neither a change nor a restore shortens the time.

use super::roster::Roster;
use super::{Verdict, Violation, ensure};
use crate::plan::{OLD_LEASE_SECONDS, Plan, Shape};
use crate::time::CLOCK_SECOND;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::{Answer, LeaseId, Operation, Renewal, Request, Seconds, Vote};
use synod_kernel::ClientId;

/// The leases after the last request.
#[derive(Default)]
pub(crate) struct Leases {
    leases: BTreeMap<LeaseId, Lease>,
    /// The virtual time and the epoch of the batch that is executed.
    now: u64,
    epoch: usize,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

#[derive(Default)]
struct Lease {
    ttl: Seconds,
    /// When the lease was granted or renewed last, and in which epoch.
    begun: u64,
    epoch: usize,
    /// When the lease's holder was suspended last, unless that client was revoked since.
    suspended: u64,
    /// Under joint governance, the client whose suspension prolongs the lease. It is the last one that was granted it
    /// or has renewed it. Under the newest edition it can only be the grantee.
    holder: Option<usize>,
    is_holder_suspended: bool,
    /// The client that was granted the lease, if that was under a retention.
    owner: Option<usize>,
    /// The renewal with which the store has listed the lease last.
    listed: Renewal,
    /// The votes that the store has counted on the renewal `listed` or a later one.
    votes: BTreeSet<(Renewal, ClientId)>,
}

impl Leases {
    pub(super) fn new(plan: &Plan) -> Self {
        let inherited = plan.past.iter().filter_map(|past| past.lease);
        let lease = |id| (id, Lease { ttl: Seconds::new(OLD_LEASE_SECONDS), ..Lease::default() });
        Self { leases: inherited.map(lease).collect(), ..Self::default() }
    }

    pub(super) fn exists(&self, id: LeaseId) -> bool {
        self.leases.contains_key(&id)
    }

    /// The votes with which a liar would end all leases at once.
    pub(crate) fn votes(&self) -> Vec<Operation> {
        self.leases.iter().map(|(&id, lease)| Operation::LeaseExpired { id, renewal: lease.listed }).collect()
    }

    /// A lease that has to end before the run does.
    pub(crate) fn awaited(&self) -> Option<LeaseId> {
        self.leases.iter().find(|(_, lease)| !lease.is_holder_suspended).map(|(id, _)| *id)
    }

    /// Time has passed, and clients may have been suspended or resumed.
    pub(super) fn pass(&mut self, now: u64, epoch: usize, roster: &Roster) {
        self.now = now;
        self.epoch = epoch;
        for lease in self.leases.values_mut() {
            if lease.is_holder_suspended {
                lease.suspended = now;
            }
            if lease.holder.is_some_and(|holder| !roster.standing(holder).is_served()) {
                lease.suspended = 0;
            }
            lease.is_holder_suspended = lease.holder.is_some_and(|holder| roster.is_suspended(holder));
        }
    }

    /// A client has asked for a grant or a renewal. `client` is none without joint governance.
    pub(super) fn renew(
        &mut self,
        shape: &Shape,
        operation: &Operation,
        result: &Bytes,
        client: Option<usize>,
    ) -> Verdict {
        let answer = Answer::parse(result);
        let (id, is_done, is_possible) = match (operation, &answer) {
            (Operation::LeaseGrant { id, .. }, _) => {
                (*id, matches!(answer, Ok(Answer::LeaseGrant { .. })), !self.exists(*id))
            }
            (Operation::LeaseRenew { ids }, Ok(Answer::LeaseRenew { leases, .. })) => {
                (ids[0], leases[0].ttl.get() > 0, self.exists(ids[0]))
            }
            _ => return Err((super::Rule::Leases, format!("{operation:?} is answered {answer:?}"))),
        };
        ensure!(is_done == is_possible, Leases, "{operation:?} is answered {answer:?}");
        if is_done {
            let lease = self.leases.entry(id).or_default();
            if let Operation::LeaseGrant { ttl, .. } = operation {
                lease.ttl = *ttl;
                lease.owner = if shape.government.retention.is_some() { client } else { None };
            }
            lease.begun = self.now;
            lease.epoch = self.epoch;
            let is_foreign =
                matches!(operation, Operation::LeaseRenew { .. }) && lease.owner.or(lease.holder) != client;
            if is_foreign && shape.government.has_newest_edition() {
                self.events.extend(lease.holder.map(|_| "leases that lose their holder by another client's renewal"));
                lease.holder = None;
                lease.is_holder_suspended = false;
            } else {
                lease.holder = client.or(lease.holder);
                lease.is_holder_suspended &= client.is_none();
            }
            lease.votes.clear();
        }
        Ok(())
    }

    /// A client has asked to revoke a lease. Returns whether the lease has ended.
    pub(super) fn revoke(&mut self, id: LeaseId, result: &Bytes) -> Result<bool, Violation> {
        let answer = Answer::parse(result);
        let has_existed = self.leases.remove(&id).is_some();
        let is_done = matches!(answer, Ok(Answer::LeaseRevoke { .. }));
        ensure!(is_done == has_existed, Leases, "the revocation of lease {id} is answered {answer:?}");
        Ok(is_done)
    }

    /// An undo has ended a lease.
    pub(super) fn remove(&mut self, id: LeaseId) {
        self.leases.remove(&id);
    }

    /// The client of a member has listed the leases, or has voted. Returns the lease that ends.
    pub(super) fn apply_of_clock(
        &mut self,
        shape: &Shape,
        voter: ClientId,
        operation: &Bytes,
        result: &Bytes,
    ) -> Result<Option<LeaseId>, Violation> {
        let (id, renewal, vote) = match (Request::parse(operation).map(|it| it.operation), Answer::parse(result)) {
            (Ok(Operation::LeaseExpired { id, renewal }), Ok(Answer::LeaseExpired { vote, .. })) => (id, renewal, vote),
            (_, Ok(Answer::Leases { leases, .. })) => {
                for status in leases {
                    ensure!(self.exists(status.id), Leases, "lease {} is listed after its end", status.id);
                    self.leases.entry(status.id).and_modify(|lease| lease.listed = status.renewal);
                }
                return Ok(None);
            }
            _ => return Ok(None),
        };
        if vote == Vote::Void {
            let is_pardoned = self.leases.get(&id).is_some_and(|lease| lease.is_holder_suspended);
            self.events.extend(is_pardoned.then_some("leases that wait for a suspended holder"));
            return Ok(None);
        }
        let Some(lease) = self.leases.get_mut(&id) else {
            return Err((super::Rule::Leases, format!("a vote counts for lease {id}, which does not exist")));
        };
        lease.votes.insert((renewal, voter));
        let present = shape.members.iter().filter(|it| lease.votes.contains(&(renewal, it.clock()))).count();
        let is_ended = vote == Vote::Ended;
        ensure!(is_ended == (present >= shape.weak()), Leases, "lease {id} is {vote:?} by {present} members");
        if !is_ended {
            return Ok(None);
        }
        let lasted = self.now - lease.begun.max(lease.suspended);
        let owed = lease.ttl.get().unsigned_abs() * CLOCK_SECOND;
        ensure!(lasted >= owed, Leases, "lease {id} ends after {} ms of its {} ms", lasted / 1000, owed / 1000);
        self.events.push(if lease.epoch < self.epoch {
            "leases that expire in a later epoch"
        } else {
            "leases expired"
        });
        self.leases.remove(&id);
        Ok(Some(id))
    }
}

/// Whether an operation lists the leases, or votes on one.
pub(super) fn is_job_of_clock(operation: &Bytes) -> bool {
    let operation = Request::parse(operation).map(|request| request.operation);
    matches!(operation, Ok(Operation::Leases { .. } | Operation::LeaseExpired { .. }))
}
