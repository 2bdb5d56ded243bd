//! Leases.

use super::Store;
use super::allowance::Allowance;
use super::authors::Occasion;
use super::write::DELETED_AT_ONCE;
use crate::answer::{Answer, LeaseStatus, Vote};
use crate::error::Error;
use crate::number::{LeaseId, Renewal, Seconds};
use crate::tables::{self, Lease, RENEWALS};
use crate::{MAX_VISITED, MIN_TTL, USUAL_CHANGES};
use alloc::borrow::Cow;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{ClientId, Digest, Encode};
use synod_state::Context;
use synod_state::clock::{self, Voters};

/// Bytes of an encoded list of leases or of their keys that is empty, and of a lease in a list.
const LEASES_BYTES: usize = 1 + 8 + 4 + 1;
const LEASE_BYTES: usize = 3 * 8;

impl Store<'_, '_> {
    pub(super) fn grant(&mut self, id: LeaseId, ttl: Seconds, context: &Context) -> Result<Answer, Error> {
        self.check_space()?;
        let id = if id == LeaseId::NONE { self.unused(context) } else { id };
        if self.lease(id).is_some() {
            return Err(Error::LeaseExists);
        }
        let ttl = ttl.max(MIN_TTL);
        self.begin(id, Lease { ttl, renewal: Renewal::default(), keys: 0, votes: Vec::new() });
        self.note_holder(id, context.client);
        self.note_grant(id);
        Ok(Answer::LeaseGrant { revision: self.revision(), id, ttl })
    }

    /// An id that no lease has: positive, and with low 32 bits of at least 2^31, because some clients take these for a
    /// time to live.
    fn unused(&self, context: &Context) -> LeaseId {
        let Context { client, seq, index, .. } = context;
        let id = |attempt: u64| {
            let parts = [client.as_bytes(), &seq.get().to_le_bytes()[..], &index.to_le_bytes(), &attempt.to_le_bytes()];
            let Digest([a, b, c, d, e, f, g, h, ..]) = Digest::of_parts("synod etcd lease v1", &parts);
            LeaseId::new(i64::from_le_bytes([a, b, c, d, e, f, g, h]) & i64::MAX | 1 << 31)
        };
        (0..).map(id).find(|id| self.lease(*id).is_none()).expect("there are more ids than leases")
    }

    /// Writes a lease that was granted or renewed now.
    fn begin(&mut self, id: LeaseId, lease: Lease) -> LeaseStatus {
        let renewal = Renewal::new(self.tables.totals.renewal.get() + 1);
        self.tables.totals.renewal = renewal;
        // A lease is listed only under its latest renewal, and the votes on an earlier one are void.
        self.tables.remove(&tables::renewal(lease.renewal));
        self.tables.set(&tables::renewal(renewal), &id.to_bytes());
        let ttl = lease.ttl;
        self.save(id, &Lease { renewal, votes: Vec::new(), ..lease });
        LeaseStatus { id, ttl, renewal }
    }

    pub(super) fn lease(&self, id: LeaseId) -> Option<Lease> {
        self.tables.get(&tables::lease(id)).map(tables::read)
    }

    fn save(&mut self, id: LeaseId, lease: &Lease) {
        self.tables.set(&tables::lease(id), &lease.to_bytes());
    }

    /// Adds a key to a lease. Fails before it changes anything.
    pub(super) fn attach(&mut self, id: LeaseId, key: &[u8]) -> Result<(), Error> {
        if let Some(mut lease) = self.lease(id) {
            if lease.keys as usize == self.allowance.lease_keys() {
                return Err(Error::TooManyRequests);
            }
            lease.keys += 1;
            self.save(id, &lease);
            self.tables.set(&tables::lease_key(id, key), &[]);
        }
        Ok(())
    }

    /// Removes a key from its lease, if it has one.
    pub(super) fn detach(&mut self, id: LeaseId, key: &[u8]) {
        if let Some(mut lease) = self.lease(id) {
            lease.keys -= 1;
            self.save(id, &lease);
            self.tables.remove(&tables::lease_key(id, key));
        }
    }

    /// The keys of a lease in order, from one on.
    pub(super) fn keys_of(&self, id: LeaseId, from: &[u8]) -> impl Iterator<Item = Cow<'_, [u8]>> {
        let from = tables::lease_key(id, from);
        let to = tables::lease_key(id, &[0xff; crate::MAX_KEY_BYTES + 1]);
        self.tables.range(&from, &to).without_prefix(1 + 8).map(|(key, _)| key)
    }

    /// Ends a lease and deletes its keys. This is never postponed: it cannot fail, and each key was paid for by a put.
    fn end(&mut self, id: LeaseId, lease: &Lease, has_expired: bool) {
        // This comes first, because it may need the holder of the lease, which is removed below.
        let occasion = Occasion::LeaseEnd(self.note_end(id, has_expired));
        self.tables.remove(&tables::lease(id));
        self.tables.remove(&tables::grantee(id));
        self.tables.remove(&tables::holder(id));
        self.tables.remove(&tables::renewal(lease.renewal));
        // The writes of a read that is not ordered are thrown away. If it went on, a client could have all keys deleted
        // again and again, for nothing.
        if self.allowance == Allowance::Unordered {
            return;
        }
        // The keys are listed in portions, so that a large lease does not fill the memory.
        let mut from = Bytes::new();
        for _ in 0..(lease.keys as usize).div_ceil(DELETED_AT_ONCE) {
            let first: Vec<Vec<u8>> = self.keys_of(id, &from).take(DELETED_AT_ONCE).map(Cow::into_owned).collect();
            for key in first {
                let current = self.current(&key).expect("a key of a lease exists");
                // The lease is gone already, so the deletion below will not detach the key.
                self.tables.remove(&tables::lease_key(id, &current.change.kv.key));
                self.delete(&current, occasion);
                // A state on disk would pass the marks of all deleted keys again.
                from = current.change.kv.key;
            }
        }
    }

    pub(super) fn revoke(&mut self, id: LeaseId) -> Result<Answer, Error> {
        let lease = self.lease(id).ok_or(Error::LeaseNotFound)?;
        self.end(id, &lease, false);
        Ok(Answer::LeaseRevoke { revision: self.revision() })
    }

    pub(super) fn renew(&mut self, ids: &[LeaseId], client: ClientId) -> Answer {
        let mut leases = Vec::with_capacity(ids.len());
        for &id in ids {
            let status = match self.lease(id) {
                Some(lease) => {
                    self.note_renewal(id, client);
                    self.begin(id, lease)
                }
                None => LeaseStatus { id, ttl: Seconds::default(), renewal: Renewal::default() },
            };
            leases.push(status);
        }
        Answer::LeaseRenew { revision: self.revision(), leases }
    }

    pub(super) fn time_to_live(&self, id: LeaseId, keys: bool) -> Result<Answer, Error> {
        let lease = self.lease(id);
        if keys && lease.as_ref().is_some_and(|lease| lease.keys as usize > USUAL_CHANGES) {
            return Err(Error::AnswerTooLarge);
        }
        let lease = lease.map(|Lease { ttl, renewal, .. }| LeaseStatus { id, ttl, renewal });
        let keys = if keys { self.keys_of(id, &[]).map(|key| key.into_owned().into()).collect() } else { Vec::new() };
        Ok(Answer::LeaseTimeToLive { revision: self.revision(), lease, keys })
    }

    pub(super) fn lease_keys(&self, id: LeaseId, after: &[u8]) -> Result<Answer, Error> {
        let mut keys = Vec::new();
        let mut bytes = LEASES_BYTES;
        let mut more = false;
        for key in self.keys_of(id, &[after, &[0]].concat()) {
            bytes += 4 + key.len();
            if keys.len() == USUAL_CHANGES || bytes > self.bytes_left {
                more = true;
                break;
            }
            keys.push(key.into_owned().into());
        }
        // The client continues after the last key, so it would ask for an empty page again for ever.
        if more && keys.is_empty() {
            return Err(Error::AnswerTooLarge);
        }
        Ok(Answer::LeaseKeys { revision: self.revision(), keys, more })
    }

    pub(super) fn leases(&self, after: Renewal) -> Answer {
        let first = Renewal::new(after.get().max(0).saturating_add(1));
        let most = (self.bytes_left.saturating_sub(LEASES_BYTES) / LEASE_BYTES).min(MAX_VISITED);
        let mut found = self.tables.range(&tables::renewal(first), &[RENEWALS + 1]).map(|(_, id)| {
            let id = tables::read(id);
            let Lease { ttl, renewal, .. } = self.lease(id).expect("the latest renewal of a lease has it");
            LeaseStatus { id, ttl, renewal }
        });
        let leases = found.by_ref().take(most).collect();
        Answer::Leases { revision: self.revision(), leases, more: found.next().is_some() }
    }

    /// Answers a vote that a lease has expired since a renewal.
    pub(super) fn expired(&mut self, id: LeaseId, renewal: Renewal, voter: ClientId, voters: &Voters) -> Answer {
        let vote = self.count_vote(id, renewal, voter, voters);
        Answer::LeaseExpired { revision: self.revision(), vote }
    }

    /// Counts such a vote, and ends the lease if it was the last one needed.
    fn count_vote(&mut self, id: LeaseId, renewal: Renewal, voter: ClientId, voters: &Voters) -> Vote {
        let Some(mut lease) = self.lease(id) else { return Vote::Void };
        // A holder that was suspended could not renew its lease, so the time of the lease begins anew.
        if lease.renewal == renewal && self.pardon(id) {
            self.begin(id, lease);
            return Vote::Void;
        }
        match voters.count(lease.renewal.into(), &mut lease.votes, voter, renewal.into()) {
            clock::Vote::Void => Vote::Void,
            clock::Vote::Repeated => Vote::Counted,
            clock::Vote::Counted => {
                self.save(id, &lease);
                Vote::Counted
            }
            clock::Vote::Fired => {
                self.end(id, &lease, true);
                Vote::Ended
            }
        }
    }
}
