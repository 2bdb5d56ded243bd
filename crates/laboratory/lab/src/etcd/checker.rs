//! Checks what the store, its watches and its leases promise.
//!
//! * Every answer is that of a much simpler model, wherever the store has cut it short. So the events of a watch are
//!   exactly those of the history of its keys: in order, each once, and none is missing.
//! * A revision that a gateway holds can be read, compacted or not, and no revision is read once a part of it is gone.
//! * A lease does not expire before its time has passed since its latest renewal, whatever corrupted replicas say, nor
//!   can they keep it: it ends within a certain time after the renewal and the last fault.
//! * The store changes only as real clients asked. A request of a replica's own client leaves every entry as it was,
//!   unless it says that a lease has expired.
//! * In the end there is no lease left, and every watch has seen everything.

use super::Times;
use super::workload::describe;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_clusters::{Alone, Model};
use synod_etcd::{
    Answer, Error, EventsResponse, GatewayRequest, LeaseId, LeaseStatus, Operation, Revision, Vote, model,
};
use synod_kernel::{ClientId, Request, Seq};
use synod_state::StateMachine;

/// Seconds of the longest lease whose duration is checked. Only lying clients ask for longer ones, for
/// which runs are too short and clocks too different.
const SECONDS_MAX: i64 = 10;

pub(super) struct Checker {
    /// The store on one machine, which decides where answers are cut short.
    alone: Alone,
    model: model::Model,
    times: Times,
    now: u64,
    /// When each lease was granted or renewed last.
    renewed: BTreeMap<LeaseId, u64>,
    /// Where each watch continues.
    watches: BTreeMap<ClientId, Revision>,
    /// The clients of the replicas, and how the last request of one has changed the store.
    replicas: BTreeSet<ClientId>,
    overreach: Option<String>,
}

impl Checker {
    pub(super) fn new(
        machine: Box<dyn StateMachine>,
        model: model::Model,
        watches: impl Iterator<Item = ClientId>,
        times: Times,
    ) -> Self {
        let watches = watches.map(|watch| (watch, Revision::FIRST)).collect();
        let alone = Alone::new(machine);
        Self {
            alone,
            model,
            times,
            now: 0,
            renewed: BTreeMap::new(),
            watches,
            replicas: BTreeSet::new(),
            overreach: None,
        }
    }

    /// The same for a store in which these clients belong to replicas.
    pub(super) fn with_replicas(self, clients: impl Iterator<Item = ClientId>) -> Self {
        Self { replicas: clients.collect(), ..self }
    }

    /// Executes a request of a replica that goes beyond its job. The store has to stay as it was, unless the request
    /// also has a vote on a lease. Then the model follows the vote, and every other write has to be refused.
    fn watch_replica(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        let before = self.alone.entries();
        let results = self.alone.execute(seq, request)?;
        let mut has_voted = false;
        let mut has_written = false;
        for (operation, result) in request.operations().zip(&results) {
            let Ok(asked) = synod_etcd::Request::parse(&operation) else { continue };
            let is_refused = matches!(Answer::parse(result), Ok(Answer::Refused(_)));
            if matches!(asked.operation, Operation::LeaseExpired { .. }) {
                self.check(request.key().client, &operation, result)?;
                has_voted |= !is_refused;
            } else {
                has_written |= !is_refused && !asked.operation.is_read_only();
            }
        }
        if self.alone.entries() != before && (has_written || !has_voted) {
            let asked: Vec<String> = request.operations().map(|operation| describe(&operation)).collect();
            self.overreach = Some(format!("a replica changes the store at {seq}: {}", asked.join(", ")));
        }
        Ok(results)
    }

    fn check(&mut self, client: ClientId, operation: &Bytes, result: &Bytes) -> Result<(), String> {
        let (request, given) = match (synod_etcd::Request::parse(operation), Answer::parse(result)) {
            (Ok(request), Ok(given)) => (request, given),
            (Err(why), Ok(Answer::Refused(given))) if why == given => return Ok(()),
            // Of the key-value store, whose operations are accepted as well. Only lying clients hit upon one, and none
            // that writes.
            (Err(_), Err(_) | Ok(Answer::Level(_))) => return Ok(()),
            (request, given) => return Err(format!("{request:?} is answered {given:?}")),
        };
        let operation = request.operation;
        let is_cut = given == Answer::Refused(Error::AnswerTooLarge) && operation.is_read_only();
        let is_rationed = given == Answer::Refused(Error::TooManyRequests) && self.replicas.contains(&client);
        let is_modelled = !matches!(
            operation,
            Operation::Status
                | Operation::Hash(_)
                | Operation::Auth(_)
                | Operation::Alarm(_)
                | Operation::ReadableEvents(_)
                | Operation::RetainedEvents(_)
                | Operation::Sweep
                | Operation::LeaseKeys { .. }
                | Operation::Gateways(GatewayRequest::List | GatewayRequest::Forget { .. })
        );
        if is_cut || is_rationed || !is_modelled || request.caller.is_some() {
            return Ok(());
        }
        self.check_lease(&operation, &given)?;
        let expected = self.model.answer_as(client, &operation, &given);
        if given != expected {
            return Err(format!("{operation:?} is answered {given:?}, and the model has {expected:?}"));
        }
        if let (Some(next), Answer::Events(EventsResponse { next: position, .. })) =
            (self.watches.get_mut(&client), given)
        {
            *next = position.revision;
        }
        Ok(())
    }

    /// Notes when leases are renewed, and checks that one that expires has lasted as long as was granted.
    fn check_lease(&mut self, operation: &Operation, given: &Answer) -> Result<(), String> {
        match (operation, given) {
            (_, Answer::LeaseGrant { id, .. }) => {
                self.renewed.insert(*id, self.now);
            }
            (_, Answer::LeaseRenew { leases, .. }) => {
                self.renewed.extend(leases.iter().map(|lease| (lease.id, self.now)));
            }
            (Operation::LeaseExpired { id, .. }, Answer::LeaseExpired { vote: Vote::Ended, .. }) => {
                let lease = self.model.leases().find(|lease| lease.id == *id && is_awaited(lease));
                let ttl = lease.map_or(0, |lease| u64::try_from(lease.ttl.get()).unwrap_or(0));
                let lasted = self.now - self.renewed.get(id).copied().unwrap_or(0);
                if lasted < ttl * self.times.second {
                    let lasted = lasted / 1000;
                    let owed = ttl * self.times.second / 1000;
                    return Err(format!("lease {id} expires {lasted} ms after its renewal, and should last {owed} ms"));
                }
            }
            _ => {}
        }
        Ok(())
    }

    fn check_ends(&self) -> Result<(), String> {
        let Times { heal_at, lease_max, .. } = self.times;
        let due = |id: &LeaseId| self.renewed.get(id).map_or(heal_at, |renewed| heal_at.max(*renewed)) + lease_max;
        let late = self.model.leases().find(|lease| is_awaited(lease) && due(&lease.id) < self.now);
        late.map_or(Ok(()), |lease| Err(format!("lease {} does not end: its time passed long ago", lease.id)))
    }
}

impl Model for Checker {
    fn execute(&mut self, seq: Seq, request: &Request) -> Result<Vec<Bytes>, String> {
        if self.replicas.contains(&request.key().client) && !request.operations().all(|it| is_about_leases(&it)) {
            return self.watch_replica(seq, request);
        }
        let client = request.key().client;
        let results = self.alone.execute(seq, request)?;
        for (operation, result) in request.operations().zip(&results) {
            self.check(client, &operation, result)?;
        }
        self.check_ends()?;
        Ok(results)
    }

    fn overreach(&mut self) -> Option<String> {
        self.overreach.take()
    }

    fn pass(&mut self, now: u64) {
        self.now = now;
    }

    fn unfinished(&self) -> Option<String> {
        if let Some(lease) = self.model.leases().find(is_awaited) {
            return Some(format!("lease {} has not ended", lease.id));
        }
        let now = self.model.now();
        let behind = self.watches.values().find(|next| next.get() <= now);
        behind.map(|next| format!("a watch has come to revision {next}, and the store is at {now}"))
    }
}

/// Whether an operation lists leases, or says that one has expired.
fn is_about_leases(operation: &Bytes) -> bool {
    let operation = synod_etcd::Request::parse(operation).map(|request| request.operation);
    matches!(operation, Ok(Operation::Leases { .. } | Operation::LeaseExpired { .. }))
}

fn is_awaited(lease: &LeaseStatus) -> bool {
    lease.ttl.get() <= SECONDS_MAX
}
