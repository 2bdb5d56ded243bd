//! Carries out a transaction that compares encrypted values: it reads them, and makes attempts until a guard holds.
//!
//! The caller's timeout bounds the attempts. One whose outcome is unknown ends the call, because it may have written.

use super::Encrypting;
use super::comparisons::{self, Compared};
use crate::backend::BackendError;
use bytes::Bytes;
use futures_util::future::join_all;
use std::collections::HashMap;
use std::convert::Infallible;
use std::ops::ControlFlow::{self, Break, Continue};
use std::sync::{Mutex, PoisonError};
use synod_etcd::{
    Answer, Caller, Error, KeyRange, KeyValue, Operation, RangeRequest, RangeResponse, Request, TxnRequest,
};
use synod_kernel::Digest;
use synod_keyring::{Keyring, is_encrypted};

/// Keys and ranges of one transaction that are read at a time, at most. Each read may have some megabytes.
const READS_MAX: usize = 8;

/// How a call ends.
type Outcome = Result<Answer, BackendError>;

/// One call with a transaction that compares encrypted values.
struct Guarded<'c> {
    gateway: &'c Encrypting,
    caller: &'c Option<Caller>,
    txn: &'c TxnRequest,
    keyring: &'c Keyring,
    /// The digests of the plain values that single keys were read with.
    plain: Mutex<HashMap<Bytes, Digest>>,
}

impl Encrypting {
    /// The values that `txn` writes are encrypted already, and it compares some that `keyring` covers.
    pub(super) async fn call_guarded(&self, caller: &Option<Caller>, txn: &TxnRequest, keyring: &Keyring) -> Outcome {
        let call = Guarded { gateway: self, caller, txn, keyring, plain: Mutex::default() };
        if let [only] = &comparisons::compared_by(txn, keyring)[..]
            && only.range.is_one()
        {
            let Break(outcome) = call.attempt_by_forecasts(only.range.key.clone()).await;
            // The guard of a forecast has a whole value, so a request that fits without it may not fit with it.
            if !matches!(outcome, Err(BackendError::TooLarge) | Ok(Answer::Refused(Error::RequestTooLarge))) {
                return outcome;
            }
        }
        let Break(outcome) = call.attempt_by_reads().await;
        outcome
    }
}

impl Guarded<'_> {
    async fn attempt_by_forecasts(&self, key: Bytes) -> ControlFlow<Outcome, Infallible> {
        let forecasts = &self.gateway.forecasts;
        let interest = forecasts.join(self.caller.clone(), key.clone());
        let mut read = None;
        loop {
            if let Some((attempt, series)) = interest.attempt(self.txn, self.keyring, read.take()) {
                let sent = self.send(attempt).await;
                if !matches!(sent, Break(Ok(Answer::Txn(_)))) {
                    interest.give_up(series);
                }
                sent?;
            } else {
                let page = self.read_page(KeyRange::one(key.clone())).await?;
                read = Some(forecasts.starting_from(page.kvs.first()));
            }
        }
    }

    async fn attempt_by_reads(&self) -> ControlFlow<Outcome, Infallible> {
        loop {
            let mut compared = comparisons::compared_by(self.txn, self.keyring);
            for group in compared.chunks_mut(READS_MAX) {
                for read in join_all(group.iter_mut().map(|compared| self.read_compared(compared))).await {
                    read?;
                }
            }
            self.send(comparisons::attempt(self.txn, &compared)).await?;
        }
    }

    /// Reads a key or a range page by page, and keeps none of its values.
    async fn read_compared(&self, compared: &mut Compared) -> ControlFlow<Outcome> {
        let mut rest = compared.range.clone();
        loop {
            let page = self.read_page(rest.clone()).await?;
            compared.begin_at(page.revision);
            for kv in &page.kvs {
                compared.see(&kv.value, &comparisons::unchanged(kv));
            }
            match page.next {
                Some(next) if !compared.is_settled() => rest.key = next,
                Some(_) | None => return Continue(()),
            }
        }
    }

    /// The first keys of a range, read with the caller's rights, and decrypted.
    async fn read_page(&self, range: KeyRange) -> ControlFlow<Outcome, RangeResponse> {
        let operation = Operation::Range(RangeRequest { range: range.clone(), ..RangeRequest::default() });
        let read = async {
            let mut answer =
                self.gateway.backend.store.call(Request { caller: self.caller.clone(), operation }).await?;
            if let Answer::Range(page) = &answer
                && range.is_one()
            {
                self.note_if_plain(&range.key, &page.kvs)?;
            }
            self.gateway.decrypt_answer(&mut answer).await?;
            Ok(answer)
        };
        match read.await {
            Ok(Answer::Range(page)) => Continue(page),
            other => Break(other),
        }
    }

    /// The replicas see the result of each comparison. If they could show another plain value for each attempt, they
    /// could search for the operand. A store that keeps its rule takes no plain value there from any client.
    fn note_if_plain(&self, key: &Bytes, read: &[KeyValue]) -> Result<(), BackendError> {
        for kv in read.iter().filter(|kv| !kv.value.is_empty() && !is_encrypted(&kv.value)) {
            let digest = Digest::of("synod compared value", &kv.value);
            let mut plain = self.plain.lock().unwrap_or_else(PoisonError::into_inner);
            if *plain.entry(key.clone()).or_insert(digest) != digest {
                return Err(BackendError::PlainValueChanged);
            }
        }
        Ok(())
    }

    /// Sends an attempt. The call goes on only if its guard has failed.
    async fn send(&self, attempt: TxnRequest) -> ControlFlow<Outcome> {
        let request = Request { caller: self.caller.clone(), operation: Operation::Txn(attempt) };
        match self.gateway.backend.store.call(request).await {
            Ok(Answer::Txn(response)) if response.succeeded => Break(comparisons::inner_answer(response)),
            Ok(Answer::Txn(_)) => Continue(()),
            other => Break(other),
        }
    }
}
