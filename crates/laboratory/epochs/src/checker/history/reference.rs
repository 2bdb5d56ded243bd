//! The real service once more, in memory and outside any replica, where it can be looked at between two operations.

use super::Agreed;
use crate::checker::{Verdict, Violation, ensure, results_of};
use crate::plan::{ADMINISTRATOR, Plan, TENANT, client_id};
use crate::service::Machine;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use synod_etcd::history::{HistoryAnswer, HistoryRequest, Planned, Reach, Undo};
use synod_etcd::{Answer, Contents, Operation, Request, Revision};
use synod_governance::audit::{AuditAnswer, AuditQuestion, OPERATORS, Usage};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_kernel::descriptor::Cluster;
use synod_kernel::{ClientId, Digest, Encode, Executed, ExecutionOutcome, RequestKey, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, Service, Space, StateMachine};

/// The first byte of the service's keys in the replicated map.
const SERVICE: u8 = 1;
/// The operations of one in so many batches are tried as a query, too.
const QUERY_EVERY: u64 = 8;

/// The service after the last batch, in the epoch that goes on from there.
pub(super) struct Reference {
    service: Service<Machine>,
    cluster: Arc<Cluster>,
    seq: Seq,
    /// The digest of the state after each batch.
    pub(super) roots: BTreeMap<Seq, Digest>,
}

/// An operation that etcd's data model has applied.
pub(super) struct Applied {
    /// The request that has brought the operation, or has cast the last vote for it, or has made an undo go on.
    pub(super) request: RequestKey,
    /// The client of `request`, or the [`OPERATORS`] if the request is a system operation.
    pub(super) author: ClientId,
    /// Whether nothing has come before the operation in its batch.
    pub(super) is_first: bool,
    pub(super) operation: Bytes,
    pub(super) result: Bytes,
    /// The store afterwards. None if the store has taken the operation's writes back.
    pub(super) contents: Option<Contents>,
    /// The changes after this revision were retained when the operation was applied.
    pub(super) floor: Revision,
    /// If the operation begins an undo and nothing else has touched the store in its batch: the preview just before
    /// that batch.
    pub(super) preview: Option<Vec<Planned>>,
}

impl Applied {
    pub(super) fn is_voted(&self) -> bool {
        self.author == OPERATORS
    }

    pub(super) fn etcd_request(&self) -> Option<Request> {
        Request::parse(&self.operation).ok()
    }

    pub(super) fn history_request(&self) -> Option<HistoryRequest> {
        HistoryRequest::parse(&self.operation)
    }

    pub(super) fn answer(&self) -> Option<Answer> {
        Answer::parse(&self.result).ok()
    }
}

impl Reference {
    pub(super) fn new(plan: &Plan, cluster: Arc<Cluster>) -> Self {
        let map = plan.past.as_ref().map_or_else(MerkleMap::new, |past| past.state.to_map());
        Self { service: service_of(plan, &cluster, map), seq: cluster.start(), cluster, roots: BTreeMap::new() }
    }

    pub(super) fn epoch(&self) -> usize {
        usize::try_from(self.cluster.epoch().get()).expect("a run has few epochs")
    }

    /// Executes a batch, and compares the outcomes with those of the replicas. Returns what etcd's data model has
    /// applied, in order.
    pub(super) fn execute(&mut self, plan: &Plan, agreed: &Agreed<'_>) -> Result<Vec<Applied>, Violation> {
        let &Agreed { epoch, seq, batch, outcomes, .. } = agreed;
        let is_etcd = plan.service.is_etcd(plan.shapes[epoch].service);
        let mut applied = Vec::new();
        let before = self.service.seal();
        let mut senders = batch.requests().iter().zip(outcomes).flat_map(|(request, it)| senders(request, it));
        let mut apply = |machine: &Machine, space: &mut Space<'_>, context: &Context, operation: &Bytes| {
            // Here each operation decodes all anew, so the replicas differ if they go by anything that is outdated.
            space.leave_memo(Box::new(()));
            let result = machine.apply(space, context, operation);
            if is_etcd && let Some((request, author)) = senders.next() {
                let contents = (!space.is_aborted()).then(|| Contents::of(space));
                let operation = operation.clone();
                let result = result.clone();
                let is_first = context.index == 0 && request == batch.requests()[0].key();
                let floor = Revision::new(space.recorder().and_then(|it| it.floor()).unwrap_or(0).cast_signed());
                applied.push(Applied { request, author, is_first, operation, result, contents, floor, preview: None });
            }
            Some(result)
        };
        let own = self.service.execute_with(seq, batch, &mut apply, &mut synod_storage::migrate);
        ensure!(own == outcomes, Agreement, "batch {seq} has the outcomes {outcomes:?}, and by itself {own:?}");
        if let Some(first) = applied.first_mut().filter(|first| first.is_voted() && plan.can_undo(epoch))
            && let Some(request) = first.history_request()
            && let Some((undo, reach)) = request.begins()
        {
            first.preview = preview(&service_of(plan, &self.cluster, before.to_map()), self.seq, undo, reach);
        }
        self.seq = seq;
        if seq.get().is_multiple_of(QUERY_EVERY) {
            self.check_query(&applied)?;
        }
        self.roots.insert(seq, self.service.root());
        if self.service.is_closed()
            && let Some(switched) = self.service.system_tables().switched()
        {
            let next = switched.successor.verify(&self.cluster);
            ensure!(next.is_ok(), Legitimacy, "the replicas switch to a successor that is not valid: {next:?}");
            self.cluster = next.map_or_else(|_| self.cluster.clone(), Arc::new);
            self.service = service_of(plan, &self.cluster, self.service.seal().to_map());
        }
        Ok(applied)
    }

    /// Each operation of a query gets the result that it would get alone, even after one that has tried to write.
    fn check_query(&self, applied: &[Applied]) -> Verdict {
        let Some(client) = applied.first().map(|first| first.author) else { return Ok(()) };
        let status = Operation::Status.to_bytes().into();
        let mut reading = self.service.reading(client, self.seq);
        for operation in applied.iter().map(|it| &it.operation).chain([&status]) {
            let in_query = synod_storage::read_next(&mut reading, operation);
            let alone = synod_storage::read(&self.service, client, self.seq, operation);
            ensure!(in_query == alone, Reads, "a read gives {in_query:?} in a query, and {alone:?} alone");
        }
        Ok(())
    }

    /// What an operator learns of the audit log. The cluster has a retention.
    pub(super) fn ask(&self, question: AuditQuestion) -> AuditAnswer {
        match SystemAnswer::parse(&self.read(ADMINISTRATOR, &SystemOperation::Audit(question).encoded())) {
            Some(SystemAnswer::Audit(answer)) => answer,
            other => panic!("an operator asks about the audit log, and gets {other:?}"),
        }
    }

    pub(super) fn open_proposals(&self) -> BTreeSet<u64> {
        self.service.system_tables().proposals().map(|proposal| proposal.number).collect()
    }

    /// What counts for the budgets of each client that is served.
    pub(super) fn usages(&self) -> Vec<Usage> {
        self.service.usages(0)
    }

    /// The bytes that count for the quota of etcd's data model. None if the tenant is not served, which under a
    /// retention it always is.
    pub(super) fn used_bytes(&self) -> Option<u64> {
        match Answer::parse(&self.read(TENANT, &Operation::Status.to_bytes().into())) {
            Ok(Answer::Status { bytes, .. }) => Some(bytes),
            _ => None,
        }
    }

    /// The contents of etcd's data model.
    pub(super) fn contents(&self) -> Contents {
        Contents::of(&mut Space::new(&mut self.service.seal().to_map()))
    }

    /// Whether the service's part of the state has these bytes anywhere.
    pub(super) fn holds(&self, bytes: &[u8]) -> bool {
        let state = self.service.seal();
        state.map().prefix(&[SERVICE]).any(|(_, value)| value.windows(bytes.len()).any(|window| window == bytes))
    }

    fn read(&self, client: usize, operation: &Bytes) -> Bytes {
        synod_storage::read(&self.service, client_id(client), self.seq, operation).unwrap_or_default()
    }
}

fn service_of(plan: &Plan, cluster: &Arc<Cluster>, map: MerkleMap) -> Service<Machine> {
    Service::restore(Arc::new(plan.service.machine(cluster)), map).in_epoch(cluster.clone())
}

/// What an operator is shown of an undo after the batch `seq`; none if the undo would be refused.
fn preview(service: &Service<Machine>, seq: Seq, undo: &Undo, reach: Reach) -> Option<Vec<Planned>> {
    let mut lines = Vec::new();
    let mut from = None;
    loop {
        let question = HistoryRequest::to_preview(undo.clone(), reach, from).to_bytes().into();
        let answer = synod_storage::read(service, client_id(ADMINISTRATOR), seq, &question)?;
        let HistoryAnswer::Preview { planned, next, .. } = HistoryAnswer::parse(&answer)? else { return None };
        lines.extend(planned);
        from = next;
        if from.is_none() {
            return Some(lines);
        }
    }
}

/// For each operation that a request has the service apply: the key of the request, and the author of the operation.
fn senders(request: &synod_kernel::Request, outcome: &Executed) -> Vec<(RequestKey, ClientId)> {
    let key = request.key();
    match results_of(outcome).first().and_then(SystemAnswer::parse) {
        _ if outcome.fate != ExecutionOutcome::Executed => Vec::new(),
        Some(SystemAnswer::Executed { results }) => vec![(key, OPERATORS); results.len()],
        Some(_) => Vec::new(),
        None => vec![(key, key.client); request.operations().len()],
    }
}
