//! What the counters of a service have to be, and who may read and write them.

use super::history::Change;
use super::leases::Leases;
use super::prefixes::Prefixes;
use super::roster::Standing;
use super::{Verdict, ensure};
use crate::plan::{Plan, Shape};
use crate::service::counters::{ADD, GET};
use crate::service::store::{is_denial, is_full, key, parse_entry, parse_key};
use crate::service::{COUNTERS, Service};
use bytes::Bytes;
use synod_etcd::{Answer, KeyRange, LeaseId, Operation, Request};
use synod_kernel::plain;
use synod_kv as kv;

/// The data after the last request.
pub(crate) struct Data {
    service: Service,
    pub(super) counters: [u64; COUNTERS as usize],
    /// The lease to which each counter of a store is attached.
    attached: [LeaseId; COUNTERS as usize],
    /// The revision of the last write to a store.
    revision: u64,
    pub(crate) leases: Leases,
    pub(crate) prefixes: Prefixes,
}

/// An operation on data that replicas have executed.
pub(super) struct Executed<'a> {
    /// The client that has sent the operation. None if the operators have voted for it, or a replica has sent it.
    pub(super) client: Option<usize>,
    pub(super) standing: Standing,
    /// Whether the sender may have rights to other keys, which the model does not know.
    pub(super) has_other_rights: bool,
    pub(super) operation: &'a Bytes,
    pub(super) result: Option<&'a Bytes>,
}

/// What an operation asks for.
enum Asked {
    Read(usize),
    Add(usize),
    Put {
        counter: usize,
        number: u64,
        lease: LeaseId,
    },
    Delete(KeyRange),
    /// A grant or a renewal.
    Lease(Operation),
    Revoke(LeaseId),
}

impl<'a> Executed<'a> {
    /// An operation that no ordinary client has sent.
    pub(super) fn without_client(standing: Standing, operation: &'a Bytes, result: Option<&'a Bytes>) -> Self {
        Self { client: None, standing, has_other_rights: false, operation, result }
    }
}

impl Data {
    pub(super) fn new(plan: &Plan) -> Self {
        let past = plan.past.as_ref();
        let mut attached = [LeaseId::NONE; COUNTERS as usize];
        attached[0] = past.and_then(|past| past.lease).unwrap_or(LeaseId::NONE);
        let counters = past.map(|past| past.counters).unwrap_or_default();
        // A restored store begins with revisions beyond those that the old one may have reached.
        let revision = past.map_or(0, |past| past.origin.seq.get());
        Self {
            service: plan.service,
            counters,
            attached,
            revision,
            leases: Leases::new(plan),
            prefixes: Prefixes::new(plan),
        }
    }

    /// Checks the result of an operation, and applies it. Returns false if it is beyond the rights of its client.
    pub(super) fn apply(&mut self, shape: &Shape, executed: &Executed<'_>) -> Result<bool, super::Violation> {
        let Executed { client, standing, has_other_rights, operation, result } = *executed;
        let Some(asked) = self.parse(shape, operation) else { return Ok(true) };
        let result = result.filter(|result| self.service == Service::Counters || !is_denial(result));
        let is_allowed = match asked {
            Asked::Read(_) => standing.may_read(),
            // A client that may write other keys may have leases, too.
            Asked::Lease(_) if has_other_rights => result.is_some(),
            Asked::Add(_) | Asked::Put { .. } | Asked::Delete(_) | Asked::Lease(_) | Asked::Revoke(_) => {
                standing == Standing::Writer
            }
        };
        ensure!(
            is_allowed == result.is_some(),
            Rights,
            "client {client:?} is {standing:?}, and gets {result:?} for {operation:?}"
        );
        let Some(result) = result else { return Ok(false) };
        match asked {
            // The checker of the history judges the refusals for a budget.
            _ if shape.government.retention.is_some() && self.service.is_etcd(shape.service) && is_full(result) => {}
            Asked::Read(counter) => self.check_shown(counter, result)?,
            Asked::Add(counter) => {
                self.counters[counter] += 1;
                self.check_shown(counter, result)?;
            }
            Asked::Put { counter, number, lease } => self.put(counter, number, lease, result)?,
            Asked::Delete(range) => {
                for counter in (0..COUNTERS).filter(|it| range.contains(&key(*it))) {
                    self.clear(counter.into());
                }
            }
            Asked::Revoke(lease) => {
                if self.leases.revoke(lease, result)? {
                    self.end(lease);
                }
            }
            Asked::Lease(operation) => {
                let holder = if shape.government.is_joint() { client } else { None };
                self.leases.renew(shape, &operation, result, holder)?;
            }
        }
        Ok(true)
    }

    /// A lease has ended, and the counters that were attached to it are gone.
    pub(super) fn end(&mut self, lease: LeaseId) {
        for (counter, attached) in self.counters.iter_mut().zip(&mut self.attached).filter(|(_, it)| **it == lease) {
            *counter = 0;
            *attached = LeaseId::NONE;
        }
    }

    /// An undo has given a key an earlier value back, or has deleted it.
    pub(super) fn restore(&mut self, Change { key, held, .. }: &Change) {
        if let Some(counter) = parse_key(key) {
            self.clear(counter);
        }
        if let Some(held) = held
            && let Some((counter, number)) = parse_entry(key, &held.value)
        {
            self.counters[counter] = number;
            self.attached[counter] = held.lease;
        }
    }

    fn clear(&mut self, counter: usize) {
        self.counters[counter] = 0;
        self.attached[counter] = LeaseId::NONE;
    }

    /// None for bytes that the service of an epoch does not understand, or that concern no counter and no lease.
    fn parse(&self, shape: &Shape, operation: &Bytes) -> Option<Asked> {
        let put = |key: &Bytes, value: &Bytes, lease| {
            parse_entry(key, value).map(|(counter, number)| Asked::Put { counter, number, lease })
        };
        match (self.service, &operation[..], kv::Operation::parse(operation)) {
            (Service::Counters, [GET, counter], _) => Some(Asked::Read(usize::from(*counter))),
            (Service::Counters, [ADD, counter], _) => Some(Asked::Add(usize::from(*counter))),
            (Service::Store, _, Ok(kv::Operation::Get { key })) => Some(Asked::Read(usize::from(key[1]))),
            (Service::Store, _, Ok(kv::Operation::Put { key, value })) => put(&key, &value, LeaseId::NONE),
            (Service::Store, ..) if self.service.is_etcd(shape.service) => {
                match Request::parse(operation).ok()?.operation {
                    Operation::Put(request) => put(&request.key, &request.value, request.lease),
                    Operation::DeleteRange(request) => Some(Asked::Delete(request.range)),
                    Operation::LeaseRevoke { id } => Some(Asked::Revoke(id)),
                    other @ (Operation::LeaseGrant { .. } | Operation::LeaseRenew { .. }) => Some(Asked::Lease(other)),
                    _ => None,
                }
            }
            (Service::Counters | Service::Store, ..) => None,
        }
    }

    fn check_shown(&self, counter: usize, result: &Bytes) -> Verdict {
        let shown = self.service.shown(result);
        let expected = self.counters[counter];
        ensure!(shown == Some(expected), ExactlyOnce, "counter {counter} shows {shown:?}, not {expected}");
        Ok(())
    }

    fn put(&mut self, counter: usize, number: u64, lease: LeaseId, result: &Bytes) -> Verdict {
        let revision = match (lease, plain::decode(result.clone()), Answer::parse(result)) {
            (LeaseId::NONE, Ok(kv::Answer::Put { revision }), _) => Some(revision.get()),
            (_, _, Ok(Answer::Put(put))) => Some(put.revision.get().unsigned_abs()),
            _ => None,
        };
        let must_succeed = lease == LeaseId::NONE || self.leases.exists(lease);
        ensure!(revision.is_some() == must_succeed, Leases, "a put with the lease {lease} gets {result:?}");
        if let Some(revision) = revision {
            ensure!(revision > self.revision, ExactlyOnce, "revision {revision} follows revision {}", self.revision);
            self.counters[counter] = number;
            self.attached[counter] = lease;
            self.revision = revision;
        }
        Ok(())
    }
}
