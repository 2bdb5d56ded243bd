//! A model of the store that is as simple as can be: it keeps a copy of the whole state for each revision, and shares
//! no code with the store.
//!
//! The store's tests compare both, and so does the simulator. Users need none of this: it is built with the feature
//! `model` only.

use crate::{
    Announcement, Answer, Compare, CompareResult, CompareTarget, DeleteRangeRequest, DeleteRangeResponse, Error, Event,
    EventKind, EventsRequest, EventsResponse, GatewayRequest, KeyRange, KeyValue, LeaseId, LeaseStatus, Operation,
    Position, PutRequest, PutResponse, RangeRequest, RangeResponse, Renewal, RequestOp, ResponseOp, Revision, Seconds,
    SortOrder, SortTarget as Target, TxnRequest, TxnResponse, Version, Vote,
};
use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::ClientId;

/// The model, and its state.
#[derive(Clone, Debug)]
pub struct Model {
    clocks: BTreeSet<ClientId>,
    votes: usize,
    /// What each revision had, from revision 0 on.
    states: Vec<BTreeMap<Bytes, KeyValue>>,
    /// Whether the latest state is that of the current operation.
    is_open: bool,
    events: Vec<Event>,
    compacted: i64,
    /// The revisions that gateways hold.
    holds: BTreeMap<(ClientId, u64), i64>,
    /// The oldest revision of which the store cannot have removed anything.
    whole: i64,
    leases: BTreeMap<i64, (i64, i64, BTreeSet<ClientId>)>,
    renewals: i64,
}

impl Model {
    /// An empty store, for which `votes` of these clocks end a lease.
    pub fn new(clocks: impl IntoIterator<Item = ClientId>, votes: usize) -> Self {
        Self {
            clocks: clocks.into_iter().collect(),
            votes,
            states: vec![BTreeMap::new(), BTreeMap::new()],
            is_open: false,
            events: vec![],
            compacted: -1,
            holds: BTreeMap::new(),
            whole: -1,
            leases: BTreeMap::new(),
            renewals: 0,
        }
    }

    /// The revision of the store.
    pub fn now(&self) -> i64 {
        self.states.len() as i64 - 1
    }

    /// The latest renewal of any lease.
    pub fn renewals(&self) -> i64 {
        self.renewals
    }

    fn revision(&self) -> Revision {
        Revision::new(self.now())
    }

    fn state(&self) -> &BTreeMap<Bytes, KeyValue> {
        self.states.last().expect("there is revision 0")
    }

    /// The state after the current operation.
    fn open(&mut self) -> &mut BTreeMap<Bytes, KeyValue> {
        if !self.is_open {
            self.states.push(self.state().clone());
            self.is_open = true;
        }
        self.states.last_mut().expect("there is revision 0")
    }

    /// The keys of a lease.
    pub fn keys_of(&self, lease: LeaseId) -> impl Iterator<Item = &Bytes> {
        self.state().values().filter(move |kv| lease != LeaseId::NONE && kv.lease == lease).map(|kv| &kv.key)
    }

    /// The leases in the order of their names.
    pub fn leases(&self) -> impl Iterator<Item = LeaseStatus> {
        self.leases.keys().filter_map(|id| self.status(*id))
    }

    fn within(&self, range: &KeyRange) -> Vec<KeyValue> {
        self.state().values().filter(|kv| is_in(&kv.key, range)).cloned().collect()
    }

    fn range(&self, request: &RangeRequest) -> Result<RangeResponse, Error> {
        self.range_from(self.compacted, request)
    }

    /// Reads keys if no revision before `oldest` can be read.
    fn range_from(&self, oldest: i64, request: &RangeRequest) -> Result<RangeResponse, Error> {
        let asked = request.revision.get();
        if asked > self.now() {
            return Err(Error::FutureRevision);
        }
        if asked > 0 && asked < oldest {
            return Err(Error::Compacted);
        }
        let asked = usize::try_from(asked).unwrap_or(0);
        let state = if asked > 0 { &self.states[asked] } else { self.state() };
        let mut kvs: Vec<KeyValue> = state.values().filter(|kv| is_in(&kv.key, &request.range)).cloned().collect();
        let count = kvs.len() as u64;
        if request.count_only {
            return Ok(RangeResponse { revision: self.revision(), count, ..RangeResponse::default() });
        }
        kvs.retain(|kv| {
            let modified = kv.mod_revision;
            let created = kv.create_revision;
            let zero = Revision::new(0);
            !(request.max_mod_revision != zero && modified > request.max_mod_revision
                || request.min_mod_revision != zero && modified < request.min_mod_revision
                || request.max_create_revision != zero && created > request.max_create_revision
                || request.min_create_revision != zero && created < request.min_create_revision)
        });
        let compare = |a: &KeyValue, b: &KeyValue| match request.sort_target {
            Target::Key => a.key.cmp(&b.key),
            Target::Version => a.version.cmp(&b.version),
            Target::Create => a.create_revision.cmp(&b.create_revision),
            Target::Mod => a.mod_revision.cmp(&b.mod_revision),
            Target::Value => a.value.cmp(&b.value),
        };
        match request.sort_order {
            SortOrder::Descend => kvs.sort_by(|a, b| compare(b, a)),
            SortOrder::None | SortOrder::Ascend => kvs.sort_by(compare),
        }
        let more = request.limit > 0 && kvs.len() as u64 > request.limit;
        if more {
            kvs.truncate(usize::try_from(request.limit).unwrap_or(usize::MAX));
        }
        if request.keys_only {
            for kv in &mut kvs {
                kv.value = Bytes::new();
            }
        }
        Ok(RangeResponse { revision: self.revision(), kvs, more, count, next: None })
    }

    fn check_put(&self, request: &PutRequest) -> Result<(), Error> {
        let exists = self.state().contains_key(&request.key);
        if (request.ignore_lease || request.ignore_value) && !exists {
            return Err(Error::KeyNotFound);
        }
        self.check_lease(request)
    }

    fn check_lease(&self, request: &PutRequest) -> Result<(), Error> {
        let is_known = request.lease.get() == 0 || self.leases.contains_key(&request.lease.get());
        if is_known { Ok(()) } else { Err(Error::LeaseNotFound) }
    }

    fn put(&mut self, request: &PutRequest) -> Result<PutResponse, Error> {
        self.check_put(request)?;
        let old = self.state().get(&request.key).cloned();
        self.open();
        let revision = self.revision();
        let mut kv = KeyValue {
            key: request.key.clone(),
            create_revision: revision,
            mod_revision: revision,
            version: Version::new(1),
            value: request.value.clone(),
            lease: request.lease,
        };
        if let Some(old) = &old {
            kv.create_revision = old.create_revision;
            kv.version = Version::new(old.version.get() + 1);
            kv.value = if request.ignore_value { old.value.clone() } else { kv.value };
            kv.lease = if request.ignore_lease { old.lease } else { kv.lease };
        }
        self.open().insert(request.key.clone(), kv.clone());
        self.events.push(Event { kind: EventKind::Put, kv, prev_kv: None });
        Ok(PutResponse { revision, prev_kv: if request.prev_kv { old } else { None } })
    }

    fn delete(&mut self, old: Vec<KeyValue>) {
        for old in old {
            self.open().remove(&old.key);
            let kv = KeyValue { key: old.key.clone(), mod_revision: self.revision(), ..KeyValue::default() };
            self.events.push(Event { kind: EventKind::Delete, kv, prev_kv: None });
        }
    }

    fn delete_range(&mut self, request: &DeleteRangeRequest) -> DeleteRangeResponse {
        let old = self.within(&request.range);
        self.delete(old.clone());
        let deleted = old.len() as u64;
        let prev_kvs = if request.prev_kv { old } else { vec![] };
        DeleteRangeResponse { revision: self.revision(), deleted, prev_kvs }
    }

    fn holds(&self, compare: &Compare) -> bool {
        let mut kvs = self.within(&compare.range);
        if kvs.is_empty() {
            if matches!(compare.target, CompareTarget::Value(_)) {
                return false;
            }
            kvs.push(KeyValue::default());
        }
        kvs.iter().all(|kv| {
            let (less, equal) = match &compare.target {
                CompareTarget::Version(target) => (kv.version < *target, kv.version == *target),
                CompareTarget::Create(target) => (kv.create_revision < *target, kv.create_revision == *target),
                CompareTarget::Mod(target) => (kv.mod_revision < *target, kv.mod_revision == *target),
                CompareTarget::Value(target) => (kv.value < *target, kv.value == *target),
                CompareTarget::Lease(target) => (kv.lease < *target, kv.lease == *target),
            };
            match compare.result {
                CompareResult::Equal => equal,
                CompareResult::NotEqual => !equal,
                CompareResult::Less => less,
                CompareResult::Greater => !less && !equal,
            }
        })
    }

    /// Checks the branch that is taken, and notes for each transaction in it whether its conditions hold.
    fn decide(&self, txn: &TxnRequest, path: &mut Vec<bool>) -> Result<(), Error> {
        let holds = txn.compare.iter().all(|compare| self.holds(compare));
        path.push(holds);
        for operation in if holds { &txn.success } else { &txn.failure } {
            match operation {
                RequestOp::Empty | RequestOp::DeleteRange(_) => {}
                RequestOp::Range(request) => {
                    let asked = request.revision.get();
                    if asked > self.now() {
                        return Err(Error::FutureRevision);
                    }
                    if asked != 0 && asked < self.compacted {
                        return Err(Error::Compacted);
                    }
                }
                RequestOp::Put(request) => self.check_put(request)?,
                RequestOp::Txn(txn) => self.decide(txn, path)?,
            }
        }
        Ok(())
    }

    fn txn(&mut self, txn: &TxnRequest, path: &mut impl Iterator<Item = bool>) -> Result<TxnResponse, Error> {
        let succeeded = path.next().expect("every transaction was decided");
        let mut responses = vec![];
        for operation in if succeeded { &txn.success } else { &txn.failure } {
            responses.push(match operation {
                RequestOp::Empty => unreachable!("refused before"),
                RequestOp::Range(request) => ResponseOp::Range(self.range(request)?),
                RequestOp::Put(request) => ResponseOp::Put(self.put(request)?),
                RequestOp::DeleteRange(request) => ResponseOp::DeleteRange(self.delete_range(request)),
                RequestOp::Txn(txn) => ResponseOp::Txn(self.txn(txn, path)?),
            });
        }
        Ok(TxnResponse { revision: Revision::new(0), succeeded, responses })
    }

    fn end(&mut self, id: i64) {
        self.leases.remove(&id);
        let keys = self.state().values().filter(|kv| kv.lease.get() == id).cloned().collect();
        self.delete(keys);
    }

    fn renew(&mut self, id: i64) -> LeaseStatus {
        let mut status = LeaseStatus { id: LeaseId::new(id), ttl: Seconds::new(0), renewal: Renewal::new(0) };
        if let Some((ttl, renewal, votes)) = self.leases.get_mut(&id) {
            self.renewals += 1;
            *renewal = self.renewals;
            votes.clear();
            status.ttl = Seconds::new(*ttl);
            status.renewal = Renewal::new(*renewal);
        }
        status
    }

    fn status(&self, id: i64) -> Option<LeaseStatus> {
        let (ttl, renewal, _) = self.leases.get(&id)?;
        Some(LeaseStatus { id: LeaseId::new(id), ttl: Seconds::new(*ttl), renewal: Renewal::new(*renewal) })
    }

    fn lease_operation(&mut self, client: ClientId, operation: &Operation) -> Result<Answer, Error> {
        Ok(match operation {
            Operation::LeaseGrant { id, ttl } => {
                if self.leases.contains_key(&id.get()) {
                    return Err(Error::LeaseExists);
                }
                self.leases.insert(id.get(), (ttl.get().max(2), 0, BTreeSet::new()));
                let ttl = self.renew(id.get()).ttl;
                Answer::LeaseGrant { revision: self.revision(), id: *id, ttl }
            }
            Operation::LeaseRevoke { id } => {
                if !self.leases.contains_key(&id.get()) {
                    return Err(Error::LeaseNotFound);
                }
                self.end(id.get());
                Answer::LeaseRevoke { revision: self.revision() }
            }
            Operation::LeaseRenew { ids } => {
                let leases = ids.iter().map(|id| self.renew(id.get())).collect();
                Answer::LeaseRenew { revision: self.revision(), leases }
            }
            Operation::LeaseTimeToLive { id, keys } => {
                let lease = self.status(id.get());
                let attached = self.state().values().filter(|kv| lease.is_some() && kv.lease == *id);
                let keys = if *keys { attached.map(|kv| kv.key.clone()).collect() } else { vec![] };
                Answer::LeaseTimeToLive { revision: self.revision(), lease, keys }
            }
            Operation::Leases { after } => {
                let mut leases: Vec<LeaseStatus> = self.leases().collect();
                leases.retain(|lease| lease.renewal > *after);
                leases.sort_by_key(|lease| lease.renewal);
                Answer::Leases { revision: self.revision(), leases, more: false }
            }
            Operation::LeaseExpired { id, renewal } => {
                if !self.clocks.contains(&client) {
                    return Err(Error::PermissionDenied);
                }
                let votes = self.leases.get_mut(&id.get()).filter(|(_, latest, _)| *latest == renewal.get());
                let count = votes.map(|(_, _, votes)| {
                    votes.insert(client);
                    votes.len()
                });
                let vote = match count {
                    None => Vote::Void,
                    Some(count) if count < self.votes => Vote::Counted,
                    Some(_) => {
                        self.end(id.get());
                        Vote::Ended
                    }
                };
                Answer::LeaseExpired { revision: self.revision(), vote }
            }
            other => unreachable!("{other:?}"),
        })
    }

    /// The events before a position, or all that there are.
    fn events(&self, request: &EventsRequest, before: Option<Position>) -> Answer {
        let revision = self.revision();
        let from = request.from;
        if from.revision.get() < self.compacted {
            return Answer::EventsCompacted { revision, compact_revision: Revision::new(self.compacted) };
        }
        let next = before.unwrap_or(Position::first(revision.next()).max(from));
        let mut events = vec![];
        let mut position = Position::default();
        for event in &self.events {
            let revision = event.kv.mod_revision;
            position = if position.revision == revision {
                Position { index: position.index + 1, revision }
            } else {
                Position::first(revision)
            };
            if from <= position && position < next && is_in(&event.kv.key, &request.range) {
                events
                    .push(Event { prev_kv: if request.prev_kv { self.before(event) } else { None }, ..event.clone() });
            }
        }
        Answer::Events(EventsResponse { revision, events, next })
    }

    /// What the key of an event had at the revision before, if that can be read.
    fn before(&self, event: &Event) -> Option<KeyValue> {
        let before = event.kv.mod_revision.get() - 1;
        let state = self.states.get(usize::try_from(before).ok()?)?;
        if event.kv.version.get() == 1 || before < self.compacted {
            return None;
        }
        state.get(&event.kv.key).cloned()
    }

    fn attempt(&mut self, client: ClientId, operation: &Operation) -> Result<Answer, Error> {
        Ok(match operation {
            Operation::Range(request) => Answer::Range(self.range(request)?),
            Operation::Put(request) => {
                self.check_lease(request)?;
                Answer::Put(self.put(request)?)
            }
            Operation::DeleteRange(request) => Answer::DeleteRange(self.delete_range(request)),
            Operation::Txn(request) => {
                check_keys(&request.success)?;
                check_keys(&request.failure)?;
                let mut path = vec![];
                self.decide(request, &mut path)?;
                let response = self.txn(request, &mut path.into_iter())?;
                Answer::Txn(TxnResponse { revision: self.revision(), ..response })
            }
            Operation::Compact { revision } if revision.get() <= self.compacted => return Err(Error::Compacted),
            Operation::Compact { revision } if revision.get() > self.now() => return Err(Error::FutureRevision),
            Operation::Compact { revision } => {
                self.compacted = revision.get();
                Answer::Compact { revision: self.revision() }
            }
            Operation::Events(request) => self.events(request, None),
            Operation::HeldRange(request) => Answer::Range(self.range_from(self.whole, request)?),
            Operation::Gateways(GatewayRequest::Announce(Announcement { id, hold, .. })) => {
                self.holds.insert((client, *id), hold.map_or(i64::MAX, Revision::get));
                Answer::Gateways { revision: self.revision(), gateways: vec![] }
            }
            lease => self.lease_operation(client, lease)?,
        })
    }

    /// Carries out an operation, which has to keep the limits of [`Operation::check`].
    ///
    /// # Panics
    /// If it is about users, sizes, checksums or lists of gateways, which the model does not have.
    pub fn answer(&mut self, client: ClientId, operation: &Operation) -> Answer {
        let states = self.states.len();
        let events = self.events.len();
        let answer = self.attempt(client, operation);
        self.is_open = false;
        self.whole = self.whole.max(self.holds.values().copied().fold(self.compacted, i64::min));
        answer.unwrap_or_else(|why| {
            self.states.truncate(states);
            self.events.truncate(events);
            Answer::Refused(why)
        })
    }

    /// Carries out an operation to which the store has given an answer, and leaves to it what it may decide: the name
    /// of a lease, where an answer ends that would be too long, and whether it still has a revision that is not held.
    /// The answers are equal if the store's is right.
    pub fn answer_as(&mut self, client: ClientId, operation: &Operation, given: &Answer) -> Answer {
        match (operation, given) {
            (Operation::LeaseGrant { id: LeaseId::NONE, ttl }, Answer::LeaseGrant { id, .. }) if id.get() > 0 => {
                self.answer(client, &Operation::LeaseGrant { id: *id, ttl: *ttl })
            }
            (Operation::Events(request), Answer::Events(given)) if self.may_stop(request.from, given.next) => {
                self.events(request, Some(given.next))
            }
            (Operation::Range(request), Answer::Range(given)) => self.part(self.compacted, request, given),
            (Operation::HeldRange(request), Answer::Range(given)) => self.part(0, request, given),
            (Operation::Leases { .. }, Answer::Leases { leases: given, more: true, .. }) if !given.is_empty() => {
                let Answer::Leases { revision, mut leases, .. } = self.answer(client, operation) else {
                    unreachable!("leases are always listed")
                };
                let more = leases.len() > given.len();
                leases.truncate(given.len());
                Answer::Leases { revision, leases, more }
            }
            _ => self.answer(client, operation),
        }
    }

    /// The part of a range that ends where the store's answer does.
    fn part(&self, oldest: i64, request: &RangeRequest, given: &RangeResponse) -> Answer {
        let next = given.next.clone().filter(|next| *next > request.range.key);
        let mut request = request.clone();
        request.range.range_end = next.clone().unwrap_or(request.range.range_end);
        let part = self.range_from(oldest, &request);
        part.map_or_else(Answer::Refused, |part| Answer::Range(RangeResponse { next, ..part }))
    }

    /// Whether a list of events from one position on may stop before another: it has come further, and ends with a
    /// whole revision, unless it is about one only.
    fn may_stop(&self, from: Position, next: Position) -> bool {
        let is_whole = next.index == 0 || next.revision == from.revision;
        from < next && next <= Position::first(self.revision().next()) && is_whole
    }
}

/// Whether a key is in a range.
pub(crate) fn is_in(key: &Bytes, range: &KeyRange) -> bool {
    match range.range_end.as_ref() {
        b"" => key == &range.key,
        b"\0" => key >= &range.key,
        end => key >= &range.key && key[..] < *end,
    }
}

/// The keys that a list of operations writes, and the ranges that it deletes.
type Touched = (Vec<Bytes>, Vec<KeyRange>);

/// Whether a list of operations writes a key twice, as etcd looks for it.
fn check_keys(operations: &[RequestOp]) -> Result<Touched, Error> {
    let has = |deleted: &[KeyRange], key: &Bytes| {
        deleted.iter().any(|range| range.range_end != b"\0"[..] && is_in(key, range))
    };
    let mut written = vec![];
    let mut deleted = vec![];
    for operation in operations {
        if let RequestOp::DeleteRange(request) = operation {
            deleted.push(request.range.clone());
        }
    }
    for operation in operations {
        if let RequestOp::Txn(txn) = operation {
            let then = check_keys(&txn.success)?;
            let otherwise = check_keys(&txn.failure)?;
            let earlier = written.clone();
            for key in then.0.iter().chain(&otherwise.0) {
                if earlier.contains(key) || has(&deleted, key) {
                    return Err(Error::DuplicateKey);
                }
                written.push(key.clone());
            }
            deleted.extend(then.1.into_iter().chain(otherwise.1));
        }
    }
    for operation in operations {
        if let RequestOp::Put(request) = operation {
            if written.contains(&request.key) || has(&deleted, &request.key) {
                return Err(Error::DuplicateKey);
            }
            written.push(request.key.clone());
        }
    }
    Ok((written, deleted))
}
