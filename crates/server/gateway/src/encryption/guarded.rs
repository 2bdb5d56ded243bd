//! Carries out a transaction that compares encrypted values: it reads them, and makes attempts until a guard holds.
//!
//! The caller's timeout bounds the attempts. One whose outcome is unknown ends the call, because it may have written.

use super::Encrypting;
use super::comparisons::{self, Compared};
use crate::backend::{Backend, BackendError};
use bytes::Bytes;
use futures_util::future::join_all;
use std::convert::Infallible;
use std::ops::ControlFlow::{self, Break, Continue};
use synod_etcd::{Answer, Caller, KeyRange, Operation, RangeRequest, RangeResponse, Request, TxnRequest};
use synod_keyring::Keyring;

/// Keys and ranges of one transaction that are read at a time, at most. Each read may have some megabytes.
const READS_MAX: usize = 8;

/// How a call ends.
type Outcome = Result<Answer, BackendError>;

impl<B: Backend> Encrypting<B> {
    /// The values that `txn` writes are encrypted already, and it compares some that `keyring` covers.
    pub(super) async fn call_guarded(&self, caller: &Option<Caller>, txn: &TxnRequest, keyring: &Keyring) -> Outcome {
        let only_key = match &comparisons::compared_by(txn, keyring)[..] {
            [only] if only.range.is_one() => Some(only.range.key.clone()),
            _ => None,
        };
        let Break(outcome) = match only_key {
            Some(key) => self.attempt_by_forecasts(caller, txn, keyring, key).await,
            None => self.attempt_by_reads(caller, txn, keyring).await,
        };
        outcome
    }

    async fn attempt_by_forecasts(
        &self,
        caller: &Option<Caller>,
        txn: &TxnRequest,
        keyring: &Keyring,
        key: Bytes,
    ) -> ControlFlow<Outcome, Infallible> {
        let interest = self.forecasts.join(caller.clone(), key.clone());
        let mut read = None;
        loop {
            if let Some((attempt, series)) = interest.attempt(txn, keyring, read.take()) {
                let sent = self.send(caller, attempt).await;
                if !matches!(sent, Break(Ok(Answer::Txn(_)))) {
                    interest.give_up(series);
                }
                sent?;
            } else {
                let page = self.read_page(caller, KeyRange::one(key.clone())).await?;
                read = Some(self.forecasts.starting_from(page.kvs.first()));
            }
        }
    }

    async fn attempt_by_reads(
        &self,
        caller: &Option<Caller>,
        txn: &TxnRequest,
        keyring: &Keyring,
    ) -> ControlFlow<Outcome, Infallible> {
        loop {
            let mut compared = comparisons::compared_by(txn, keyring);
            for group in compared.chunks_mut(READS_MAX) {
                for read in join_all(group.iter_mut().map(|compared| self.read_compared(caller, compared))).await {
                    read?;
                }
            }
            self.send(caller, comparisons::attempt(txn, &compared)).await?;
        }
    }

    /// Reads a key or a range page by page, and keeps none of its values.
    async fn read_compared(&self, caller: &Option<Caller>, compared: &mut Compared) -> ControlFlow<Outcome> {
        let mut rest = compared.range.clone();
        loop {
            let page = self.read_page(caller, rest.clone()).await?;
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
    async fn read_page(&self, caller: &Option<Caller>, range: KeyRange) -> ControlFlow<Outcome, RangeResponse> {
        let operation = Operation::Range(RangeRequest { range, ..RangeRequest::default() });
        let read = async {
            let mut answer = self.store.call(Request { caller: caller.clone(), operation }).await?;
            self.decrypt_answer(&mut answer).await?;
            Ok(answer)
        };
        match read.await {
            Ok(Answer::Range(page)) => Continue(page),
            other => Break(other),
        }
    }

    /// Sends an attempt. The call goes on only if its guard has failed.
    async fn send(&self, caller: &Option<Caller>, attempt: TxnRequest) -> ControlFlow<Outcome> {
        match self.store.call(Request { caller: caller.clone(), operation: Operation::Txn(attempt) }).await {
            Ok(Answer::Txn(response)) if response.succeeded => Break(comparisons::inner_answer(response)),
            Ok(Answer::Txn(_)) => Continue(()),
            other => Break(other),
        }
    }
}
