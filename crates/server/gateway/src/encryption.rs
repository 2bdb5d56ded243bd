//! Encrypts values on their way to the store, and decrypts them on their way back.
//!
//! Every value passes a [`Store`]. So one store around another one covers ranges, previous values, watches, locks and
//! elections, and the rest of the gateway sees only plain values.
//!
//! * `values` finds the values in requests and answers.
//! * `comparisons` decides the comparisons of values, which the store cannot make on ciphertext.
//! * `forecasts` lets many such transactions on one key be under way at once.
//! * `guarded` reads the compared values, and makes the attempts.

mod comparisons;
mod forecasts;
mod guarded;
mod values;

use crate::backend::{Answered, Backend, BackendError, Measured, Store};
use bytes::Bytes;
use forecasts::Forecasts;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::encryption::EncryptionRequest;
use synod_etcd::{Answer, Error, Event, KeyValue, Operation, Request, Version};
use synod_kernel::Seq;
use synod_keyring::{AskError, Follower, Keyring, Knowledge, NoSecret, Stored, Unreadable};

/// Stands in an event whose value cannot be decrypted. No key has this version.
///
/// All watches share their reads, so such an event must not fail the read. It ends only the watches that want it.
const UNREADABLE: Version = Version::new(-1);
/// How often the rules are asked for. That is well within the age that they may have, so no write waits for them.
const RULES_PAUSE: Duration = Duration::from_secs(1);
/// After so many of these questions, the gateway also asks whether a reader was revoked.
const QUESTIONS_PER_REVIEW: u32 = 10;

/// A store whose values below some prefixes are encrypted.
pub struct Encrypting {
    /// It has the ciphertext.
    backend: Backend,
    follower: Follower,
    forecasts: Forecasts,
    plain_values: Counter,
    unreadable_values: Counter,
    rotations_due: Gauge,
}

/// A store as the carrier of declarations.
pub(crate) struct Mailbox<'s>(pub(crate) &'s dyn Store);

impl synod_keyring::Store for Mailbox<'_> {
    type Error = BackendError;

    fn ask(&self, request: EncryptionRequest) -> impl Future<Output = Result<Answer, BackendError>> + Send {
        self.0.call(Operation::from(request).into())
    }
}

/// The error of a call that was not sent, because the rules are not known.
fn without_rules(why: AskError<BackendError>) -> BackendError {
    match why {
        AskError::Unanswered(why @ (BackendError::Behind | BackendError::ShutOut)) => why,
        AskError::Unanswered(_) | AskError::Refused(_) | AskError::Unexpected => BackendError::NoQuorum,
    }
}

/// Whether the value of an event could not be decrypted.
pub(crate) fn is_unreadable(event: &Event) -> bool {
    event.kv.version == UNREADABLE
}

impl From<Arc<Encrypting>> for Backend {
    fn from(encrypting: Arc<Encrypting>) -> Self {
        let mut backend = encrypting.backend.clone();
        backend.metrics.push(encrypting.clone());
        Self { store: encrypting, ..backend }
    }
}

impl Encrypting {
    /// The same store, with the values encrypted that the store or the follower's folder names now or later.
    pub fn new(backend: Backend, follower: Follower) -> Self {
        Self {
            backend,
            follower,
            forecasts: Forecasts::default(),
            plain_values: Counter::default(),
            unreadable_values: Counter::default(),
            rotations_due: Gauge::default(),
        }
    }

    /// Keeps the keyring and its metrics up to date. Without this, a write has to wait for that now and then.
    pub async fn follow(&self) -> Infallible {
        loop {
            for question in 0..QUESTIONS_PER_REVIEW {
                // The calls that need the answer report why there is none.
                if self.backend.health.has_quorum()
                    && let Ok(knowledge) = self.newest().await
                    && question == 0
                {
                    self.review(&knowledge).await;
                }
                tokio::time::sleep(RULES_PAUSE).await;
            }
        }
    }

    /// Counts the prefixes of this client whose owners have to rotate.
    async fn review(&self, Knowledge { memory, keyring, .. }: &Knowledge) {
        let declarations: Vec<_> = memory.declarations().collect();
        let Ok(revoked) = synod_keyring::revoked_among(&self.mailbox(), &declarations).await else { return };
        let prefixes = declarations.iter().map(|declaration| &declaration.terms.prefix);
        let is_unconfirmed = |prefix: &Bytes| {
            matches!(keyring.writer_of(prefix), Err(NoSecret::Unconfirmed { .. } | NoSecret::NotTaken))
        };
        let due = prefixes.filter(|prefix| revoked.contains(prefix) || is_unconfirmed(prefix)).count();
        self.rotations_due.set(i64::try_from(due).unwrap_or(i64::MAX));
    }

    fn mailbox(&self) -> Mailbox<'_> {
        Mailbox(&*self.backend.store)
    }

    async fn newest(&self) -> Result<Arc<Knowledge>, BackendError> {
        self.follower.newest(&self.mailbox()).await.map_err(without_rules)
    }

    async fn execute(&self, request: Request) -> Result<Answer, BackendError> {
        let is_read_only = request.operation.is_read_only();
        let mut answer = if values::depends_on_keyring(&request.operation) {
            self.call_encrypted(&request).await?
        } else {
            self.backend.store.call(request).await?
        };
        match self.decrypt_answer(&mut answer).await {
            Ok(()) => Ok(answer),
            Err(error) if is_read_only => Err(error),
            Err(_) => Err(BackendError::UnreadableAfterWrite),
        }
    }

    /// Has a request executed with its values encrypted. If it is refused and the keyring has changed meanwhile, it is
    /// encrypted again. So a rotation fails no call.
    async fn call_encrypted(&self, request: &Request) -> Result<Answer, BackendError> {
        let mut knowledge = self.follower.recent(&self.mailbox()).await.map_err(without_rules)?;
        let mut was_sent = false;
        loop {
            let outcome = self.call_with(&knowledge.keyring, request.clone()).await;
            match outcome {
                Ok(Answer::Refused(Error::PermissionDenied)) => was_sent = true,
                Err(BackendError::NoSecret(why)) if was_sent => return Err(BackendError::NoSecretAfterSending(why)),
                Err(BackendError::NoSecret(_)) => {}
                _ => return outcome,
            }
            let newest = self.newest().await?;
            if Arc::ptr_eq(&newest, &knowledge) {
                return outcome;
            }
            knowledge = newest;
        }
    }

    async fn call_with(&self, keyring: &Keyring, mut request: Request) -> Result<Answer, BackendError> {
        values::encrypt(&mut request.operation, keyring)?;
        match &request.operation {
            Operation::Txn(txn) if !comparisons::compared_by(txn, keyring).is_empty() => {
                // Boxed, or every call would need the memory for this future.
                Box::pin(self.call_guarded(&request.caller, txn, keyring)).await
            }
            _ => self.backend.store.call(request).await,
        }
    }

    async fn decrypt_answer(&self, answer: &mut Answer) -> Result<(), BackendError> {
        let mut knowledge = self.follower.known();
        if needs_newer(answer, &knowledge.keyring) {
            knowledge = self.newest().await?;
        }
        self.decrypt_with(&knowledge.keyring, answer)
    }

    fn decrypt_with(&self, keyring: &Keyring, answer: &mut Answer) -> Result<(), BackendError> {
        let (Answer::Events(response) | Answer::ReadableEvents { response, .. }) = answer else {
            return values::visit(answer, &mut |kv| self.decrypt(kv, keyring));
        };
        for Event { kv, prev_kv, .. } in &mut response.events {
            if self.decrypt(kv, keyring).is_err() {
                kv.value.clear();
                kv.version = UNREADABLE;
            }
            // Clients know events without a previous value from compactions. So a repair gets through to them.
            prev_kv.take_if(|previous| self.decrypt(previous, keyring).is_err());
        }
        Ok(())
    }

    fn decrypt(&self, kv: &mut KeyValue, keyring: &Keyring) -> Result<(), BackendError> {
        match keyring.examine(&kv.key, &kv.value) {
            Ok(Stored::Exempt) => {}
            Ok(Stored::Plain) => {
                self.plain_values.inc();
            }
            Ok(Stored::Decrypted { value, .. }) => {
                // The key would otherwise keep the whole answer with its ciphertext in memory.
                kv.key = Bytes::copy_from_slice(&kv.key);
                kv.value = value;
            }
            // Watches share reads that span other prefixes, so this is no sign of trouble.
            Err(Unreadable::Withheld(why)) => return Err(BackendError::NoSecret(why)),
            Err(why) => {
                // Whoever can write such values must not be able to fill the log.
                let count = self.unreadable_values.inc() + 1;
                if count.is_power_of_two() {
                    let key = kv.key.escape_ascii();
                    tracing::warn!("cannot decrypt the value of `{key}`: {why}; such failures so far: {count}");
                }
                return Err(BackendError::Unreadable);
            }
        }
        Ok(())
    }
}

/// Whether an answer has a value that may have been encrypted under a later declaration than the keyring knows.
fn needs_newer(answer: &mut Answer, keyring: &Keyring) -> bool {
    let lacks_secret = |kv: &KeyValue| keyring.lacks_secret_of(&kv.key, &kv.value);
    let (Answer::Events(response) | Answer::ReadableEvents { response, .. }) = answer else {
        return values::visit(answer, &mut |kv| if lacks_secret(kv) { Err(()) } else { Ok(()) }).is_err();
    };
    // The events of other tenants pass here all the time, and must not cost a further read each.
    let is_foreign = |kv: &KeyValue| matches!(keyring.examine(&kv.key, &kv.value), Err(Unreadable::Withheld(_)));
    response.events.iter().any(|event| lacks_secret(&event.kv) && !is_foreign(&event.kv))
}

impl Store for Encrypting {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(self.execute(request))
    }

    fn call_stale(&self, mut request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async move {
            // Without recent rules, an operand could be that of a prefix which is encrypted by now.
            if values::compares_values(&request.operation) {
                return None;
            }
            let knowledge = self.follower.known();
            values::encrypt(&mut request.operation, &knowledge.keyring).ok()?;
            let mut answer = self.backend.store.call_stale(request).await?;
            if needs_newer(&mut answer, &knowledge.keyring) {
                return None;
            }
            self.decrypt_with(&knowledge.keyring, &mut answer).ok()?;
            Some(answer)
        })
    }

    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>> {
        Box::pin(async move {
            if values::depends_on_keyring(&operation) {
                return Ok((self.execute(operation.into()).await?, Seq::default()));
            }
            let (mut answer, seq) = self.backend.store.read(operation).await?;
            self.decrypt_answer(&mut answer).await?;
            Ok((answer, seq))
        })
    }
}

impl Measured for Encrypting {
    fn register_metrics(&self, registry: &mut Registry) {
        let registry = registry.sub_registry_with_prefix("synod_gateway");
        let help = "Values below an encrypted prefix that were read and were not encrypted";
        registry.register("plain_values", help, self.plain_values.clone());
        let help = "Values that were read and could not be decrypted";
        registry.register("unreadable_values", help, self.unreadable_values.clone());
        let is_usable = self.follower.is_file_usable();
        let help = "Whether the file of the keyring is lost or damaged, so that the gateway would not start again";
        registry.register("keyring_unusable", help, ConstGauge::new(u64::from(!is_usable)));
        let generations = self.follower.known().keyring.secret_count() as u64;
        registry.register("keyring_generations", "Secrets that the gateway has", ConstGauge::new(generations));
        let help = "Encrypted prefixes that have a revoked reader, or take no values until their owner rotates";
        registry.register("rotations_due", help, self.rotations_due.clone());
    }
}
