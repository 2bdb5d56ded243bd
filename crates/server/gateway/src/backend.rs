//! What the gateway needs of a store.

use crate::Probes;
use prometheus_client::registry::Registry;
use std::future::{Future, pending};
use std::pin::Pin;
use std::time::Duration;
use synod_client::snapshot::{Download, SaveError};
use synod_etcd::{Answer, LeaseStatus, Operation, Request, Revision};
use synod_governance::Registration;
use synod_governance::audit::Usage;
use synod_kernel::{ClientId, Seq};
use synod_keyring::NoSecret;

/// What a [`Backend`] returns: the outcome, once it is known.
pub type Answered<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A store that executes operations one after the other.
pub trait Backend: Send + Sync + 'static {
    /// Has a request executed, at most once, and returns its answer. Whoever stops waiting does not learn whether it
    /// was executed.
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>>;

    /// The answer to a request that changes nothing, from a state that may be old. None if there is no such answer.
    fn call_stale(&self, _request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async { None })
    }

    /// Whether the store seems able to execute operations.
    fn has_quorum(&self) -> bool {
        true
    }

    /// Returns when the replicas have given the space of deleted data back to their disks.
    fn has_cleaned_disks(&self) -> Answered<'_, ()> {
        Box::pin(async {})
    }

    /// Whether the store refuses what would make it grow because disks are full, whatever its quota allows.
    fn are_disks_full(&self) -> bool {
        false
    }

    /// What is seen of the store's replicas, for metrics.
    fn probes(&self) -> Option<&Probes> {
        None
    }

    /// Adds the metrics that only this kind of store has.
    fn register_metrics(&self, _registry: &mut Registry) {}

    /// Whether the store was found to have lost what it had acknowledged. It then stays so, and has no quorum.
    fn is_behind(&self) -> bool {
        false
    }

    /// Waits until [`Backend::is_behind`].
    fn falls_behind(&self) -> Answered<'_, ()> {
        Box::pin(pending())
    }

    /// Whether the store refuses the key of this gateway. It then has no quorum. That ends if the key is registered.
    fn is_shut_out(&self) -> bool {
        false
    }

    /// Waits until [`Backend::is_shut_out`].
    fn gets_shut_out(&self) -> Answered<'_, ()> {
        Box::pin(pending())
    }

    /// Whether an operator has suspended the key of this gateway. False if the store does not tell.
    fn is_suspended(&self) -> Answered<'_, bool> {
        Box::pin(async { false })
    }

    /// How full the budgets of this gateway's key are. None without a retention, and if the store does not tell.
    fn usage(&self) -> Answered<'_, Option<Usage>> {
        Box::pin(async { None })
    }

    /// The name and the rights of this gateway's key. None if it may do everything, and if the store does not tell.
    fn registration(&self) -> Answered<'_, Option<Registration>> {
        Box::pin(async { None })
    }

    /// How much time a lease has left since this renewal or a later one. None if the store cannot tell.
    fn time_left(&self, _lease: &LeaseStatus) -> Answered<'_, Option<Duration>> {
        Box::pin(async { None })
    }

    /// Begins a backup with every write that was acknowledged before. None if the store makes no backups.
    fn back_up(&self) -> Answered<'_, Option<Result<Download, SaveError>>> {
        Box::pin(async { None })
    }

    /// The revision at which the store was restored from a backup, if that is known. No key has changed at it.
    fn restored_at(&self) -> Option<Revision> {
        None
    }

    /// Names the store: the same number on every gateway to it, and another one for every other store.
    fn id(&self) -> u64;

    /// The client as which the store knows this gateway.
    fn client(&self) -> ClientId;

    /// A secret that stays the same when the gateway starts again. Gateways that share it accept each other's logins,
    /// and whoever else learns it can pass for any user.
    fn secret(&self) -> [u8; 32];

    /// Has an operation executed that changes nothing. Returns in which batch that was, too, if the store knows.
    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>> {
        Box::pin(async move { Ok((self.call(operation.into()).await?, Seq::default())) })
    }

    /// Whether the store tells of changes by itself, so that [`Backend::news`] is prompt.
    fn tells(&self) -> bool {
        false
    }

    /// Waits until it is worth while to ask for further events. The last answer was of the batch `since`, and `quiet`
    /// is how many times in a row there were none.
    ///
    /// This one waits for longer and longer, up to 100 ms.
    fn news(&self, _since: Seq, quiet: u32) -> Answered<'_, ()> {
        Box::pin(tokio::time::sleep(pause(quiet)))
    }
}

/// How long to wait before asking a store that does not tell of changes.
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
