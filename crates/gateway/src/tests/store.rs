//! The store itself, without replicas.

use crate::CallError;
use bytes::Bytes;
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, Ordering};
use synod_etcd::{Answer, EtcdStore, Request};
use synod_kernel::request::{MAX_REQUEST_BYTES, MAX_RESULT_BYTES};
use synod_kernel::{ClientId, Encode, Seq};
use synod_state::map::MerkleMap;
use synod_state::{Context, Space, StateMachine};

pub(super) struct Memory {
    store: EtcdStore,
    state: Mutex<(MerkleMap, u64)>,
    is_down: AtomicBool,
}

impl Default for Memory {
    fn default() -> Self {
        Self::with_quota(1 << 30)
    }
}

fn client() -> ClientId {
    ClientId::new([1; 32])
}

impl Memory {
    pub(super) fn with_quota(bytes: u64) -> Self {
        let store = EtcdStore::new([client()], 1, bytes);
        Self { store, state: Mutex::default(), is_down: AtomicBool::default() }
    }

    pub(super) fn execute(&self, request: &Request) -> Result<Answer, CallError> {
        if !self.is_up() {
            return Err(CallError::NoQuorum);
        }
        let operation = Bytes::from(request.to_bytes());
        if operation.len() > MAX_REQUEST_BYTES {
            return Err(CallError::TooLarge);
        }
        let (map, seq) = &mut *self.state.lock().unwrap();
        *seq += 1;
        let context = Context { client: client(), seq: Seq::new(*seq), index: 0, room: MAX_RESULT_BYTES };
        let result = self.store.apply(&mut Space::new(map), &context, &operation);
        Answer::parse(&result).map_err(|_| CallError::NotUnderstood)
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
    pub(super) fn stop(&self) {
        self.is_down.store(true, Ordering::Relaxed);
    }
}
