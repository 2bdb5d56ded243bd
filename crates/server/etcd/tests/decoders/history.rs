//! Properties of the questions about the history, of an undo and of an erasure, for any input.

use crate::notary::{CLIENT, Notary, VOTERS, public, with_retention};
use crate::verdict::Verdict;
use bytes::Bytes;
use std::sync::{Arc, LazyLock};
use synod_etcd::history::{HistoryAnswer, HistoryRequest};
use synod_etcd::{DeleteRangeRequest, EtcdStore, KeyRange, Level, Levels, Operation, PutRequest};
use synod_governance::audit::Log;
use synod_governance::{Action, MAX_VOTED_BYTES, SystemOperation};
use synod_kernel::descriptor::Cluster;
use synod_kernel::signature::Author;
use synod_kernel::{Batch, ClientId, Digest, Encode, Epoch, Request, RequestId, Seq, SessionId};
use synod_state::Service;
use synod_testkit::symbolic::Referee;

static CLUSTER: LazyLock<Arc<Cluster>> = LazyLock::new(|| Notary::new(with_retention).chain.current().clone());
static SHOP: LazyLock<ClientId> = LazyLock::new(|| ClientId::new(public(CLIENT)));

/// A small store with a retention and some history, whose undo takes many steps.
struct Store {
    service: Service<EtcdStore>,
    seq: Seq,
}

impl Store {
    fn new() -> Self {
        let levels = Levels { cluster: Digest::ZERO, first: Level::NEWEST, needed: 3 };
        let machine = EtcdStore::new(CLUSTER.contents().replica_clients(), 2, 1 << 20).with_levels(levels);
        let service = Service::new(Arc::new(machine.with_undo_step(2))).in_epoch(CLUSTER.clone());
        let mut store = Self { service, seq: Seq::default() };
        let put = |key: &'static str| Operation::Put(PutRequest { key: key.into(), ..PutRequest::default() });
        let delete = Operation::DeleteRange(DeleteRangeRequest { range: KeyRange::one("a"), prev_kv: false });
        for operation in [put("a"), put("ab"), put("a"), delete, put("a"), put("b")] {
            store.send(*SHOP, Bytes::from(operation.to_bytes()));
        }
        store
    }

    fn send(&mut self, sender: ClientId, operation: Bytes) {
        self.seq = self.seq.next();
        let (scope, id) = (CLUSTER.scope(), RequestId::new(self.seq.get()));
        let signer = Referee::new(0, scope.membership, []).signer(Author::Client(sender));
        let request = Request::sign(SessionId::new(1), id, vec![operation], &scope.domain, &signer);
        self.service.execute(self.seq, &Batch::new(request.into_iter().collect()));
    }

    /// The entries of the store, without the sessions and the audit log.
    fn entries(&self) -> Vec<Vec<u8>> {
        self.service.seal().map().prefix(&[1]).map(|(key, value)| [&key[..], &value[..]].concat()).collect()
    }
}

/// Checks a request about the history, or an answer. The two begin with different bytes.
pub(crate) fn history(input: &[u8]) -> Verdict {
    let bytes = Bytes::copy_from_slice(input);
    if let Some(answer) = HistoryAnswer::parse(&bytes) {
        assert_eq!(answer.to_bytes(), input, "one answer, one encoding");
        return Verdict::Valid;
    }
    let Some(request) = HistoryRequest::parse(&bytes) else { return Verdict::Malformed };
    assert_eq!(request.to_bytes(), input, "one request, one encoding");
    let mut store = Store::new();
    let before = store.entries();
    store.send(*SHOP, bytes.clone());
    assert!(store.entries() == before, "without a vote it changes nothing");
    if input.len() <= MAX_VOTED_BYTES {
        let action = Action::Execute { operations: vec![bytes] };
        let proposal = SystemOperation::Propose { epoch: Epoch::default(), action, expires_ms: u64::MAX }.encoded();
        VOTERS[..2].iter().for_each(|voter| store.send(ClientId::new(public(*voter)), proposal.clone()));
        let (clock, report) =
            (CLUSTER.contents().replica_clients()[0], SystemOperation::Report { records: 0, now_ms: 0 });
        (0..10).for_each(|_| store.send(clock, report.encoded()));
        assert!(!Log::of(store.service.seal().map()).has_task(), "an undo ends");
    }
    Verdict::Valid
}
