//! Encrypts values on their way to the store, and decrypts them on their way back.
//!
//! Every value passes the methods `call`, `call_stale` and `read` of a [`Backend`]. So one backend around another one
//! covers ranges, previous values, watches, locks and elections, and the rest of the gateway sees only plain values.
//!
//! * `values` finds the values in requests and answers.
//! * `comparisons` decides the comparisons of values, which the store cannot make on ciphertext.

mod comparisons;
mod values;

use crate::Probes;
use crate::backend::{Answered, Backend, BackendError};
use bytes::Bytes;
use comparisons::Guarded;
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::gauge::ConstGauge;
use prometheus_client::registry::Registry;
use std::sync::Arc;
use std::time::Duration;
use synod_client::snapshot::{Download, SaveError};
use synod_etcd::{Answer, Caller, Event, KeyValue, LeaseStatus, Operation, Request, Revision, TxnRequest, Version};
use synod_governance::Registration;
use synod_governance::audit::Usage;
use synod_kernel::{ClientId, Seq};
use synod_keyring::{Keyring, Stored, Unreadable, WatchedKeyring, is_encrypted};

/// Stands in an event whose value cannot be decrypted. No key has this version.
///
/// All watches share their reads, so such an event must not fail the read. It ends only the watches that want it.
const UNREADABLE: Version = Version::new(-1);

/// A store whose values below the prefixes of a keyring are encrypted.
pub struct Encrypting<B> {
    store: B,
    keyring: WatchedKeyring,
    plain_values: Counter,
    unreadable_values: Counter,
}

/// Whether the value of an event could not be decrypted.
pub(crate) fn is_unreadable(event: &Event) -> bool {
    event.kv.version == UNREADABLE
}

impl<B: Backend> Encrypting<B> {
    /// The same store, with the values encrypted that the keyring names now or later.
    pub fn new(store: B, keyring: WatchedKeyring) -> Self {
        Self { store, keyring, plain_values: Counter::default(), unreadable_values: Counter::default() }
    }

    /// The store, which has the ciphertext.
    pub fn store(&self) -> &B {
        &self.store
    }

    async fn execute(&self, mut request: Request) -> Result<Answer, BackendError> {
        let is_read_only = request.operation.is_read_only();
        let compared = self.prepare(&mut request.operation)?;
        let mut answer = match request.operation {
            // Boxed, or every call would need the memory for this future.
            Operation::Txn(txn) if !compared.is_empty() => {
                Box::pin(self.compare(request.caller, txn, compared)).await?
            }
            _ => self.store.call(request).await?,
        };
        match self.decrypt_answer(&mut answer) {
            Ok(()) => Ok(answer),
            Err(error) if is_read_only => Err(error),
            Err(_) => Err(BackendError::UnreadableAfterWrite),
        }
    }

    /// Encrypts the values that an operation writes. Returns the keys whose values the gateway has to compare itself.
    fn prepare(&self, operation: &mut Operation) -> Result<Vec<Bytes>, BackendError> {
        if !values::depends_on_keyring(operation) {
            return Ok(Vec::new());
        }
        let keyring = self.keyring.current().ok_or(BackendError::KeyringUnusable)?;
        values::encrypt(operation, &keyring)?;
        match operation {
            Operation::Txn(txn) => comparisons::compared_keys(txn, &keyring),
            _ => Ok(Vec::new()),
        }
    }

    /// Carries out a transaction that compares the values of these keys. The caller's timeout bounds the attempts.
    async fn compare(&self, caller: Option<Caller>, txn: TxnRequest, keys: Vec<Bytes>) -> Result<Answer, BackendError> {
        let guarded = Guarded::new(txn, keys);
        let mut next = guarded.first_read();
        loop {
            // An attempt whose outcome is unknown ends the call here, because it may have written.
            let request = Request { caller: caller.clone(), operation: Operation::Txn(next) };
            let mut response = match self.store.call(request).await? {
                Answer::Txn(response) if response.succeeded => return Guarded::inner_answer(response),
                Answer::Txn(response) => response,
                refusal => return Ok(refusal),
            };
            let mut keyring = Lazy::new(&self.keyring);
            values::visit_txn(&mut response, &mut |kv| self.decrypt(kv, &mut keyring))?;
            next = guarded.attempt(response)?;
        }
    }

    fn decrypt_answer(&self, answer: &mut Answer) -> Result<(), BackendError> {
        let mut keyring = Lazy::new(&self.keyring);
        let (Answer::Events(response) | Answer::ReadableEvents { response, .. }) = answer else {
            return values::visit(answer, &mut |kv| self.decrypt(kv, &mut keyring));
        };
        for Event { kv, prev_kv, .. } in &mut response.events {
            if self.decrypt(kv, &mut keyring).is_err() {
                kv.value.clear();
                kv.version = UNREADABLE;
            }
            // Clients know events without a previous value from compactions. So a repair gets through to them.
            prev_kv.take_if(|previous| self.decrypt(previous, &mut keyring).is_err());
        }
        Ok(())
    }

    fn decrypt(&self, kv: &mut KeyValue, keyring: &mut Lazy<'_>) -> Result<(), BackendError> {
        match keyring.examine(kv) {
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
            Err(Unreadable::Withheld) => return Err(BackendError::Unreadable),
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

/// The keyring for one answer. It looks at the file at most once, for an encrypted value that it cannot decrypt.
struct Lazy<'a> {
    source: &'a WatchedKeyring,
    keyring: Arc<Keyring>,
    is_current: bool,
}

impl<'a> Lazy<'a> {
    fn new(source: &'a WatchedKeyring) -> Self {
        Self { source, keyring: source.known(), is_current: false }
    }

    fn examine(&mut self, KeyValue { key, value, .. }: &KeyValue) -> Result<Stored, Unreadable> {
        let found = self.keyring.examine(key, value);
        // A keyring only grows, so what has been decrypted is the same with any later one.
        let may_need_newer = is_encrypted(value) && !matches!(found, Ok(Stored::Decrypted { .. }));
        if self.is_current || !may_need_newer {
            return found;
        }
        self.is_current = true;
        if let Some(current) = self.source.current() {
            self.keyring = current;
        }
        self.keyring.examine(key, value)
    }
}

// A method that the trait gains has to be passed on, too, although its default would compile.
#[warn(clippy::missing_trait_methods)]
impl<B: Backend> Backend for Encrypting<B> {
    fn call(&self, request: Request) -> Answered<'_, Result<Answer, BackendError>> {
        Box::pin(self.execute(request))
    }

    fn call_stale(&self, mut request: Request) -> Answered<'_, Option<Answer>> {
        Box::pin(async move {
            // A comparison takes two steps, which could see two different old states.
            if !self.prepare(&mut request.operation).ok()?.is_empty() {
                return None;
            }
            let mut answer = self.store.call_stale(request).await?;
            self.decrypt_answer(&mut answer).ok()?;
            Some(answer)
        })
    }

    fn read(&self, operation: Operation) -> Answered<'_, Result<(Answer, Seq), BackendError>> {
        Box::pin(async move {
            if values::depends_on_keyring(&operation) {
                return Ok((self.execute(operation.into()).await?, Seq::default()));
            }
            let (mut answer, seq) = self.store.read(operation).await?;
            self.decrypt_answer(&mut answer)?;
            Ok((answer, seq))
        })
    }

    fn register_metrics(&self, registry: &mut Registry) {
        self.store.register_metrics(registry);
        let registry = registry.sub_registry_with_prefix("synod_gateway");
        let help = "Values below an encrypted prefix that were read and were not encrypted";
        registry.register("plain_values", help, self.plain_values.clone());
        let help = "Values that were read and could not be decrypted";
        registry.register("unreadable_values", help, self.unreadable_values.clone());
        let is_usable = self.keyring.current().is_some();
        let help = "Whether the file of the keyring cannot be used, so that no values are written";
        registry.register("keyring_unusable", help, ConstGauge::new(u64::from(!is_usable)));
        let generations = self.keyring.known().generations().len() as u64;
        registry.register("keyring_generations", "Generations in the keyring", ConstGauge::new(generations));
    }

    // No value passes the other methods.

    fn has_quorum(&self) -> bool {
        self.store.has_quorum()
    }

    fn has_cleaned_disks(&self) -> Answered<'_, ()> {
        self.store.has_cleaned_disks()
    }

    fn are_disks_full(&self) -> bool {
        self.store.are_disks_full()
    }

    fn probes(&self) -> Option<&Probes> {
        self.store.probes()
    }

    fn is_behind(&self) -> bool {
        self.store.is_behind()
    }

    fn falls_behind(&self) -> Answered<'_, ()> {
        self.store.falls_behind()
    }

    fn is_shut_out(&self) -> bool {
        self.store.is_shut_out()
    }

    fn gets_shut_out(&self) -> Answered<'_, ()> {
        self.store.gets_shut_out()
    }

    fn wrong_answers(&self) -> Vec<u64> {
        self.store.wrong_answers()
    }

    fn is_suspended(&self) -> Answered<'_, bool> {
        self.store.is_suspended()
    }

    fn usage(&self) -> Answered<'_, Option<Usage>> {
        self.store.usage()
    }

    fn registration(&self) -> Answered<'_, Option<Registration>> {
        self.store.registration()
    }

    fn time_left(&self, lease: &LeaseStatus) -> Answered<'_, Option<Duration>> {
        self.store.time_left(lease)
    }

    fn back_up(&self) -> Answered<'_, Option<Result<Download, SaveError>>> {
        self.store.back_up()
    }

    fn restored_at(&self) -> Option<Revision> {
        self.store.restored_at()
    }

    fn id(&self) -> u64 {
        self.store.id()
    }

    fn client(&self) -> ClientId {
        self.store.client()
    }

    fn secret(&self) -> [u8; 32] {
        self.store.secret()
    }

    fn tells(&self) -> bool {
        self.store.tells()
    }

    fn news(&self, since: Seq, quiet: u32) -> Answered<'_, ()> {
        self.store.news(since, quiet)
    }
}
