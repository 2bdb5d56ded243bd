//! What the gateway needs of a store, with one trait for each job.
//!
//! No method has a default. A wrapper replaces the one part that it changes, and so cannot forget to pass anything on.

use prometheus_client::registry::Registry;
use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::{Download, SaveError};
use synod_etcd::{Answer, LeaseStatus, Operation, Request, Revision};
use synod_governance::Registration;
use synod_governance::audit::Usage;
use synod_kernel::{ClientId, Seq};
use synod_keyring::NoSecret;

/// What the parts of a [`Backend`] return: the outcome, once it is known.
pub type Answered<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A store as a gateway uses it. One is made from a [`Cluster`](crate::Cluster) or an
/// [`Encrypting`](crate::Encrypting).
#[derive(Clone)]
pub struct Backend {
    /// Executes operations.
    pub store: Arc<dyn Store>,
    /// Says whether that is possible now.
    pub health: Arc<dyn Health>,
    /// Says when it is worth while to ask for events.
    pub news: Arc<dyn News>,
    /// Answers the questions that are no operations.
    pub administration: Arc<dyn Administration>,
    /// The parts that have metrics of their own.
    pub metrics: Vec<Arc<dyn Measured>>,
    /// Who the store and the gateway are.
    pub identity: Identity,
}

/// Executes operations one after the other. Every value passes these methods, and no others.
pub trait Store: Send + Sync {
    /// Has a request executed, at most once, and returns its answer. Whoever stops waiting does not learn whether it
    /// was executed.
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>>;

    /// The answer to a request that changes nothing, from a state that may be old. None if there is no such answer.
    fn call_stale(&self, request: Request) -> Answered<'_, Option<Answer>>;

    /// Has an operation executed that changes nothing. Returns in which batch that was, too, if the store knows.
    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>>;
}

/// What is known of a store without asking it.
pub trait Health: Send + Sync {
    /// Whether the store seems able to execute operations.
    fn has_quorum(&self) -> bool;

    /// Whether the store refuses what would make it grow because disks are full, whatever its quota allows.
    fn are_disks_full(&self) -> bool;

    /// Whether the store was found to have lost what it had acknowledged. It then stays so, and has no quorum.
    fn is_behind(&self) -> bool;

    /// Waits until [`Health::is_behind`].
    fn falls_behind(&self) -> Answered<'_, ()>;

    /// Whether the store refuses the key of this gateway. It then has no quorum. That ends if the key is registered.
    fn is_shut_out(&self) -> bool;

    /// Waits until [`Health::is_shut_out`].
    fn gets_shut_out(&self) -> Answered<'_, ()>;
}

/// Hints that a store has changed.
pub trait News: Send + Sync {
    /// Whether the store tells of changes by itself, so that [`News::wait`] is prompt.
    fn tells(&self) -> bool;

    /// Waits until it is worth while to ask for further events. The last answer was of the batch `since`, and `quiet`
    /// is how many times in a row there were none.
    fn wait(&self, since: Seq, quiet: u32) -> Answered<'_, ()>;
}

/// What the replicas tell or do besides operations.
pub trait Administration: Send + Sync {
    /// Whether an operator has suspended the key of this gateway. False if the store does not tell.
    fn is_suspended(&self) -> Answered<'_, bool>;

    /// How full the budgets of this gateway's key are. None without a retention, and if the store does not tell.
    fn usage(&self) -> Answered<'_, Option<Usage>>;

    /// The name and the rights of this gateway's key. None if it may do everything, and if the store does not tell.
    fn registration(&self) -> Answered<'_, Option<Registration>>;

    /// How much time a lease has left since this renewal or a later one. None if the store cannot tell.
    fn time_left(&self, lease: &LeaseStatus) -> Answered<'_, Option<Duration>>;

    /// Returns when the replicas have given the space of deleted data back to their disks.
    fn has_cleaned_disks(&self) -> Answered<'_, ()>;

    /// Begins a backup with every write that was acknowledged before. None if the store makes no backups.
    fn back_up(&self) -> Answered<'_, Option<Result<Download, SaveError>>>;

    /// The revision at which the store was restored from a backup, if that is known. No key has changed at it.
    fn restored_at(&self) -> Option<Revision>;
}

/// Something with metrics.
pub trait Measured: Send + Sync {
    /// Adds its metrics.
    fn register_metrics(&self, registry: &mut Registry);
}

/// Who a store and a gateway are.
#[derive(Clone)]
pub struct Identity {
    /// Names the store: the same number on every gateway to it, and another one for every other store.
    pub store: u64,
    /// The client as which the store knows this gateway.
    pub client: ClientId,
    /// A secret that stays the same when the gateway starts again. Gateways that share it accept each other's logins,
    /// and whoever else learns it can pass for any user.
    pub secret: [u8; 32],
}

/// How long to wait before asking a store that does not tell of changes: longer and longer, up to 100 ms.
pub(crate) fn pause(quiet: u32) -> Duration {
    FIRST_PAUSE.saturating_mul(1_u32.checked_shl(quiet).unwrap_or(u32::MAX)).min(LONGEST_PAUSE)
}

const FIRST_PAUSE: Duration = Duration::from_millis(5);
pub(crate) const LONGEST_PAUSE: Duration = Duration::from_millis(100);

/// Why an operation has no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum BackendError {
    /// It was not executed and will not be: too few replicas can be reached.
    #[error("too few replicas can be reached")]
    NoQuorum,
    /// It was not executed, because it is larger than an operation can be.
    #[error("the operation is too large")]
    TooLarge,
    /// It may have been executed, or may still be.
    #[error("too few replicas answered in time; the operation may have been executed, or may still be")]
    Unknown,
    /// It was executed, but there is no answer that this program understands.
    #[error("executed, but there is no answer that this program understands")]
    NotUnderstood,
    /// The store has lost what it had acknowledged. If the operation was executed, then on that older state.
    #[error("the cluster has fallen behind what this gateway has seen, and acknowledged writes are lost; see its log")]
    Behind,
    /// The store refuses the key of this gateway. The operation was not executed, unless it was under way when the key
    /// was revoked.
    #[error("the cluster refuses this gateway's key, which was revoked or is not registered")]
    ShutOut,
    /// It has changed nothing, and needs a value that cannot be decrypted.
    #[error("a value cannot be decrypted with this gateway's keyring; `synod keyring check` lists such values")]
    Unreadable,
    /// It was executed, and its answer has a value that cannot be decrypted.
    #[error(
        "the request WAS executed, so do not repeat it, but its answer has a value that cannot be decrypted with this \
         gateway's keyring; `synod keyring check` lists such values"
    )]
    UnreadableAfterWrite,
    /// It has changed nothing, and needs a secret that the gateway lacks. Its values were not sent.
    #[error("{0}")]
    NoSecret(NoSecret),
    /// The same, but the gateway has learnt so only from the refusal of the replicas.
    #[error("the replicas have refused this request, but HAVE SEEN its values as they were sent, because {0}")]
    NoSecretAfterSending(NoSecret),
    /// It was not executed, because the store has shown two different plain values for a compared key.
    #[error("a compared value is not encrypted, and has changed meanwhile; run `synod keyring check`")]
    PlainValueChanged,
    /// It was not executed, because the store cannot sort ciphertext.
    #[error("this range has encrypted values, which cannot be sorted; sort them in the client")]
    SortsEncrypted,
}
