//! Lets many transactions on one encrypted key be under way at once.
//!
//! If each of them read the key and guarded its revision, only one in each batch would succeed. So the gateway
//! forecasts what the key will have after the transactions that it has sent, decides the next one by that value, and
//! guards it by the ciphertext. A wrong forecast only fails that guard. It never gives a wrong result.

use super::comparisons::{self, Compared};
use bytes::Bytes;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use synod_etcd::{Caller, Compare, CompareResult, CompareTarget, KeyRange, KeyValue, RequestOp, TxnRequest};
use synod_keyring::Keyring;

/// Bytes of a value that is forecast, at most. Its ciphertext is sent a second time in the guard.
const VALUE_BYTES_MAX: usize = 16 << 10;

/// Each caller has forecasts of its own. Otherwise one who may not read a key could have comparisons decided by its
/// value, and the replicas would see their results.
type Subject = (Option<Caller>, Bytes);

/// The forecasts for the keys that calls are comparing now.
#[derive(Default)]
pub(super) struct Forecasts {
    keys: Mutex<HashMap<Subject, Shared>>,
    series: AtomicU64,
}

#[derive(Default)]
struct Shared {
    calls: usize,
    forecast: Option<Forecast>,
}

/// What a key has, or will have.
#[derive(Clone)]
pub(super) struct Forecast {
    /// Forecasts that build on each other have the same number, and fail together.
    series: u64,
    /// The decrypted value, and what holds only while the key has it. None if the key does not exist.
    value: Option<(Bytes, Compare)>,
}

/// The part of one call in the forecasts for a key. They end with the last call.
pub(super) struct Interest<'f> {
    forecasts: &'f Forecasts,
    subject: Subject,
}

impl Forecasts {
    pub(super) fn join(&self, caller: Option<Caller>, key: Bytes) -> Interest<'_> {
        let subject = (caller, key);
        self.keys().entry(subject.clone()).or_default().calls += 1;
        Interest { forecasts: self, subject }
    }

    /// Begins a series with what was read of a key, decrypted.
    pub(super) fn starting_from(&self, kv: Option<&KeyValue>) -> Forecast {
        let value = kv.map(|kv| (kv.value.clone(), comparisons::unchanged(kv)));
        Forecast { series: self.series.fetch_add(1, Ordering::Relaxed), value }
    }

    fn keys(&self) -> MutexGuard<'_, HashMap<Subject, Shared>> {
        self.keys.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Interest<'_> {
    /// The next attempt at a transaction that compares only this key, and the series on which it builds. It builds on
    /// the forecast if there is one, and otherwise on `read`. None if there is neither.
    pub(super) fn attempt(
        &self,
        txn: &TxnRequest,
        keyring: &Keyring,
        read: Option<Forecast>,
    ) -> Option<(TxnRequest, u64)> {
        let mut keys = self.forecasts.keys();
        let shared = keys.get_mut(&self.subject)?;
        let forecast = shared.forecast.take().or(read)?;
        let mut compared: Vec<Compared> = comparisons::compared_by(txn, keyring);
        if let (Some((value, guard)), Some(compared)) = (&forecast.value, compared.first_mut()) {
            compared.see(value, guard);
        }
        let attempt = comparisons::attempt(txn, &compared);
        let series = forecast.series;
        shared.forecast = forecast.after(&attempt, &self.subject.1, keyring);
        Some((attempt, series))
    }

    /// Notes that an attempt of this series has not done what was forecast.
    pub(super) fn give_up(&self, series: u64) {
        if let Some(shared) = self.forecasts.keys().get_mut(&self.subject) {
            shared.forecast.take_if(|forecast| forecast.series == series);
        }
    }
}

impl Drop for Interest<'_> {
    fn drop(&mut self) {
        let mut keys = self.forecasts.keys();
        if let Some(shared) = keys.get_mut(&self.subject) {
            shared.calls -= 1;
            if shared.calls == 0 {
                keys.remove(&self.subject);
            }
        }
    }
}

impl Forecast {
    /// What the key will probably have after an attempt. None if that cannot be guarded cheaply.
    fn after(mut self, attempt: &TxnRequest, key: &Bytes, keyring: &Keyring) -> Option<Self> {
        for step in comparisons::likely_steps(attempt) {
            match step {
                RequestOp::Put(put) if put.key == key => {
                    if put.ignore_value || put.value.len() > VALUE_BYTES_MAX {
                        return None;
                    }
                    let target = CompareTarget::Value(put.value.clone());
                    let guard = Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target };
                    self.value = Some((keyring.decrypt(key, &put.value).ok()?, guard));
                }
                RequestOp::DeleteRange(deletion) if deletion.range.contains(key) => self.value = None,
                _ => {}
            }
        }
        Some(self)
    }
}
