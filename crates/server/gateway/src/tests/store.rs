//! The store itself, without replicas.

pub(super) use super::fake::CLIENT;
use crate::BackendError;
use bytes::Bytes;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use synod_etcd::{
    Answer, AuthRequest, Caller, EtcdStore, KeyRange, Level, Levels, Operation, Permission, PermissionKind, Request,
};
use synod_governance::Rights;
use synod_kernel::request::{MAX_REQUEST_BYTES, MAX_RESULT_BYTES};
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine, Terms};
use tokio::sync::{Semaphore, watch};

/// A user that a certificate has named.
pub(crate) fn user(name: &str) -> Caller {
    Caller::User { name: name.to_owned(), login: None }
}

pub(crate) struct Memory {
    store: EtcdStore,
    state: Arc<Mutex<(MerkleMap, u64)>>,
    is_down: AtomicBool,
    pub(super) client: ClientId,
    /// The rights of the client, if it is restricted.
    rights: Mutex<Option<Arc<Rights>>>,
    pub(super) is_shut_out: watch::Sender<bool>,
    /// Whether the next transaction gets no answer.
    pub(super) loses_transaction: AtomicBool,
    /// Whether questions for events get no answer.
    pub(super) loses_events: AtomicBool,
    /// How many more reads of events are carried out. Further ones wait.
    pub(super) event_reads_left: Semaphore,
    /// The revisions from which events were asked for, in order.
    pub(super) event_reads: watch::Sender<Vec<i64>>,
    /// How many transactions were executed.
    pub(super) transactions: AtomicU64,
    counted_keys: AtomicU64,
}

impl Default for Memory {
    fn default() -> Self {
        Self::with_quota(1 << 30)
    }
}

impl Memory {
    pub(super) fn with_quota(bytes: u64) -> Self {
        let store = EtcdStore::new([ClientId::new([0; 32])], 1, bytes);
        Self::new(store, Arc::default(), CLIENT).at(Level::NEWEST)
    }

    fn new(store: EtcdStore, state: Arc<Mutex<(MerkleMap, u64)>>, client: ClientId) -> Self {
        Self {
            store,
            state,
            is_down: AtomicBool::default(),
            client,
            rights: Mutex::default(),
            is_shut_out: watch::Sender::default(),
            loses_transaction: AtomicBool::default(),
            loses_events: AtomicBool::default(),
            event_reads_left: Semaphore::new(Semaphore::MAX_PERMITS),
            event_reads: watch::Sender::default(),
            transactions: AtomicU64::default(),
            counted_keys: AtomicU64::default(),
        }
    }

    /// Lets the client read and write the keys with these prefixes, and no others.
    pub(crate) fn restrict(&self, prefixes: &[&'static str]) {
        let read: Vec<Bytes> = prefixes.iter().copied().map(Bytes::from).collect();
        let rights = Rights { write: read.clone(), read, ..Rights::default() };
        *self.rights.lock().unwrap() = (!rights.are_full()).then(|| Arc::new(rights));
    }

    /// Enables authentication with two users without passwords: `root`, and `ann`, who may read and write the keys with
    /// these prefixes. Each has the role of its own name.
    pub(crate) fn enable_users(&self, prefixes_of_ann: &[&'static str]) {
        let administer = |request| {
            let answer = self.execute(&Operation::Auth(request).into());
            assert!(matches!(answer, Ok(Answer::Auth { .. })), "{answer:?}");
        };
        for name in ["root", "ann"].map(str::to_owned) {
            administer(AuthRequest::RoleAdd { role: name.clone() });
            administer(AuthRequest::UserAdd { name: name.clone(), password: None });
            administer(AuthRequest::UserGrantRole { name: name.clone(), role: name });
        }
        for prefix in prefixes_of_ann {
            let range = KeyRange::with_prefix(&Bytes::from(*prefix));
            let permission = Permission { kind: PermissionKind::ReadWrite, range };
            administer(AuthRequest::RoleGrantPermission { role: "ann".to_owned(), permission });
        }
        administer(AuthRequest::Enable);
    }

    /// The same store at another level.
    pub(super) fn at(self, first: Level) -> Self {
        Self { store: self.store.with_levels(Levels { cluster: Digest::ZERO, first, needed: 1 }), ..self }
    }

    /// Another backend for the same store, with the key of this client.
    pub(crate) fn as_client(&self, client: ClientId) -> Self {
        Self::new(self.store.clone(), self.state.clone(), client)
    }

    pub(super) fn execute(&self, request: &Request) -> Result<Answer, BackendError> {
        if *self.is_shut_out.borrow() {
            return Err(BackendError::ShutOut);
        }
        if !self.is_up() {
            return Err(BackendError::NoQuorum);
        }
        if matches!(request.operation, Operation::Txn(_)) && self.loses_transaction.swap(false, Ordering::Relaxed) {
            return Err(BackendError::Unknown);
        }
        let asks_for_events = matches!(request.operation, Operation::Events(_) | Operation::RetainedEvents(_));
        if asks_for_events && self.loses_events.load(Ordering::Relaxed) {
            return Err(BackendError::Unknown);
        }
        if matches!(request.operation, Operation::Txn(_)) {
            self.transactions.fetch_add(1, Ordering::Relaxed);
        }
        let operation = Bytes::from(request.to_bytes());
        if operation.len() > MAX_REQUEST_BYTES {
            return Err(BackendError::TooLarge);
        }
        let (map, seq) = &mut *self.state.lock().unwrap();
        *seq += 1;
        let context = Context { client: self.client, seq: Seq::new(*seq), index: 0, room: MAX_RESULT_BYTES };
        let before = map.clone();
        let rights = self.rights.lock().unwrap().clone();
        let mut space = Space::new(map).on_terms(Terms { rights, ..Terms::default() });
        let result = self.store.apply(&mut space, &context, &operation);
        if space.is_aborted() {
            *map = before;
        }
        let answer = Answer::parse(&result).map_err(|_| BackendError::NotUnderstood)?;
        if let Answer::Range(response) = &answer {
            self.counted_keys.fetch_add(response.count, Ordering::Relaxed);
        }
        Ok(answer)
    }

    /// How many keys all ranges together have gone through.
    pub(super) fn counted_keys(&self) -> u64 {
        self.counted_keys.load(Ordering::Relaxed)
    }

    /// Lets reads of events wait from now on, as if the replicas were far away.
    pub(super) fn hold_event_reads(&self) {
        self.event_reads_left.forget_permits(usize::MAX);
    }

    /// Lets all reads of events pass again.
    pub(super) fn release_event_reads(&self) {
        self.event_reads_left.add_permits(Semaphore::MAX_PERMITS / 2);
    }

    /// How many operations were executed.
    pub(super) fn executed(&self) -> u64 {
        self.state.lock().unwrap().1
    }

    pub(super) fn is_up(&self) -> bool {
        !self.is_down.load(Ordering::Relaxed)
    }

    /// Lets the replicas come back.
    pub(super) fn resume(&self) {
        self.is_down.store(false, Ordering::Relaxed);
    }

    /// Lets the replicas vanish.
    pub(crate) fn stop(&self) {
        self.is_down.store(true, Ordering::Relaxed);
    }
}
