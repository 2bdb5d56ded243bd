//! What a replica is told when it is made: who it is, whose cluster this is, and the agreed parameters.

use alloc::sync::Arc;
use core::{fmt, hash, time::Duration};
use synod_kernel::descriptor::Parameters;
use synod_kernel::request::REQUEST_MEMORY;
use synod_kernel::signature::Author;
use synod_kernel::{Batch, Domain, Membership, ReplicaId, Request, Scope, Seq, Signed, Signer, Statement, View};

/// The view timeout doubles at most this often, so that it stays finite: 2^10 times the base.
const DOUBLINGS_MAX: u32 = 10;

/// Bytes of decided batches below the last stable checkpoint that are kept in memory for replicas that lag, at most:
/// some seconds of a busy cluster, so that a replica that fetched a state finds what was decided meanwhile.
pub const HISTORY_BYTES: usize = 64 << 20;
/// The maximum number of bytes of replies that are kept in memory to be given again.
const REPLY_BYTES: usize = 128 << 20;
/// Clients repeat a request at least every two seconds. This leaves another second for its way.
const REPETITION_MS: u32 = 3000;
/// The bytes of the smallest request, which has one empty operation.
const REQUEST_MIN: usize = 122;

/// The sizes of what a replica keeps only to help others. Replicas of one cluster may have different sizes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Caches {
    /// Bytes of decided batches, for replicas that lag.
    pub history_bytes: usize,
    /// Bytes of replies, for clients that have missed them.
    pub reply_bytes: usize,
}

impl Caches {
    /// The sizes where memory is ample.
    pub const FULL: Self = Self { history_bytes: HISTORY_BYTES, reply_bytes: REPLY_BYTES };

    /// The bytes of memory that both caches take at most, however small the requests are.
    pub fn memory_max(&self) -> usize {
        self.reply_bytes + self.history_bytes + self.history_bytes / REQUEST_MIN * REQUEST_MEMORY
    }
}

/// Everything about a replica that does not change while it runs.
#[derive(Clone)]
pub struct Config {
    id: ReplicaId,
    scope: Scope,
    parameters: Parameters,
    signer: Arc<dyn Signer>,
    caches: Caches,
}

impl Config {
    /// The replica whose voting key this is.
    ///
    /// # Panics
    /// If the key is not a member's voting key: handing over another is our own mistake.
    pub fn of(scope: Scope, parameters: Parameters, signer: Arc<dyn Signer>) -> Self {
        let Author::Replica(id) = signer.author() else { panic!("a replica signs with its voting key") };
        assert!(scope.membership.contains(id), "a replica is a member");
        Self { id, scope, parameters, signer, caches: Caches::FULL }
    }

    /// Keeps so many bytes of what was decided lately, in place of [`HISTORY_BYTES`].
    #[must_use]
    pub fn with_history(self, history_bytes: usize) -> Self {
        Self { caches: Caches { history_bytes, ..self.caches }, ..self }
    }

    /// Keeps caches of these sizes.
    #[must_use]
    pub fn with_caches(self, caches: Caches) -> Self {
        Self { caches, ..self }
    }

    pub(crate) fn history_bytes(&self) -> usize {
        self.caches.history_bytes
    }

    pub(crate) fn reply_bytes(&self) -> usize {
        self.caches.reply_bytes
    }

    pub(crate) fn id(&self) -> ReplicaId {
        self.id
    }

    pub(crate) fn membership(&self) -> &Membership {
        &self.scope.membership
    }

    pub(crate) fn domain(&self) -> &Domain {
        &self.scope.domain
    }

    pub(crate) fn signer(&self) -> &dyn Signer {
        &*self.signer
    }

    /// Signs as this replica.
    pub(crate) fn sign<S: Statement>(&self, statement: S) -> Signed<S> {
        Signed::sign(statement, self.domain(), self.signer())
    }

    pub(crate) fn primary(&self, view: View) -> ReplicaId {
        self.scope.membership.primary(view)
    }

    pub(crate) fn is_primary(&self, view: View) -> bool {
        self.primary(view) == self.id
    }

    /// L, the distance between the watermarks. [PBFT-OSDI99 §4.2]
    pub(crate) fn window(&self) -> u64 {
        self.parameters.window
    }

    pub(crate) fn pipeline(&self) -> u64 {
        self.parameters.pipeline
    }

    pub(crate) fn batch_bytes(&self) -> usize {
        self.parameters.batch_bytes as usize
    }

    /// Whether a batch is larger than agreed. A batch with a single request is exempt.
    pub(crate) fn is_oversized(&self, batch: &Batch) -> bool {
        let bytes = batch.requests().iter().map(Request::size).sum::<usize>();
        bytes > self.batch_bytes() && batch.requests().len() > 1
    }

    /// K, the number of batches between two checkpoints. [PBFT-OSDI99 §4.3]
    pub(crate) fn checkpoint_interval(&self) -> u64 {
        self.parameters.checkpoint_interval
    }

    /// Whether a checkpoint is due after this batch. [PBFT-OSDI99 §4.3]
    pub(crate) fn is_checkpoint(&self, seq: Seq) -> bool {
        seq.get() > 0 && seq.get().is_multiple_of(self.parameters.checkpoint_interval)
    }

    /// The view timeout after so many view changes without progress. [PBFT-OSDI99 §4.4]
    pub(crate) fn view_timeout(&self, attempts: u32) -> Duration {
        let base = Duration::from_millis(u64::from(self.parameters.view_timeout_ms));
        base * 2_u32.pow(attempts.min(DOUBLINGS_MAX))
    }

    pub(crate) fn status_interval(&self) -> Duration {
        Duration::from_millis(u64::from(self.parameters.status_interval_ms))
    }

    /// The status intervals after which a client that has not repeated a request is taken to have given it up.
    pub(crate) fn repetition_intervals(&self) -> u32 {
        REPETITION_MS.div_ceil(self.parameters.status_interval_ms.max(1)).saturating_add(1)
    }

    /// How long one peer may take for one piece of state before another is asked.
    pub(crate) fn transfer_timeout(&self) -> Duration {
        self.view_timeout(0)
    }
}

impl fmt::Debug for Config {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "replica {} of {}", self.id, self.scope.membership.size())
    }
}

impl hash::Hash for Config {
    fn hash<H: hash::Hasher>(&self, state: &mut H) {
        (self.id, self.scope, self.parameters).hash(state);
    }
}
