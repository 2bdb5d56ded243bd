//! Calls whose signed requests are stored before they are sent, so that their outcomes can be found out after a crash.

use super::{CallError, Client, answer, not_executed, receipt};
use crate::{Receipt, Service};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use std::io;
use synod_client::StoredRequest;
use synod_client_logic::Outcome;
use synod_client_logic::receipt::{ProofError, Proved};
use synod_kernel::{Encode, Request, Unverified};
use synod_state::Refusal;

/// What has come of a stored request.
pub(crate) enum Fate<T> {
    /// The request has ended like any other call. After [`CallError::Unknown`] it can be sent again.
    Called(Result<(T, Option<Receipt>), CallError>),
    /// The request was not executed and never will be, because of its session. Its operation can be signed anew.
    Void,
    /// The replicas can no longer tell whether the request was executed.
    Forgotten,
}

impl<S: Service> Client<S> {
    /// Signs an encoded operation, has `store` make the request durable, and then sends it.
    pub(crate) async fn call_stored<F>(
        &self,
        operation: &Bytes,
        with_receipt: bool,
        store: impl Fn(Vec<u8>) -> F,
    ) -> Fate<S::Answer>
    where
        F: Future<Output = io::Result<()>>,
    {
        let before = match self.check_suspension().and_then(|()| self.history.begin()) {
            Ok(before) => before,
            Err(error) => return Fate::Called(Err(error)),
        };
        let send = || async {
            let (ticket, request) = self.client.prepare(operation.clone(), with_receipt).await?;
            if let Err(error) = store(request.to_bytes()).await {
                self.client.forget(ticket).await;
                return Ok(Fate::Called(Err(not_executed(format_args!("the key cannot be kept: {error}")))));
            }
            let (outcome, proved) = self.client.send_stored(StoredRequest::Prepared(ticket), with_receipt).await?;
            Ok(match self.history.ordered(before, &outcome) {
                Ok(()) => Fate::of(&outcome, with_receipt.then_some(proved)),
                Err(error) => Fate::Called(Err(error)),
            })
        };
        self.turns.take(send).await.unwrap_or_else(|error| Fate::Called(Err(error)))
    }

    /// Sends a stored request again, which cannot execute it twice.
    pub(crate) async fn resume<T: DeserializeOwned>(&self, stored: Vec<u8>, with_receipt: bool) -> Fate<T> {
        // The request may have been executed long ago, so its batch shows no loss.
        if let Err(error) = self.history.begin() {
            return Fate::Called(Err(error));
        }
        let Some(request) = self.own_request(stored) else { return Fate::Forgotten };
        let send = || self.client.send_stored(StoredRequest::Earlier(request.clone()), with_receipt);
        match self.turns.take(send).await {
            // That nothing was sent this time says nothing about the earlier times.
            Ok((Outcome::Unavailable, _)) | Err(_) => Fate::Called(Err(CallError::Unknown)),
            Ok((outcome, proved)) => Fate::of(&outcome, with_receipt.then_some(proved)),
        }
    }

    /// Decodes a stored request; `None` if the request is of another key or cluster, as after a restore from a backup.
    fn own_request(&self, stored: Vec<u8>) -> Option<Request> {
        let cluster = self.client.cluster();
        let request = Unverified::<Request>::decode(stored.into(), cluster.scope()).ok()?;
        request.verify(cluster.verifier()).ok().filter(|request| request.key().client == self.client.identity())
    }
}

impl<T: DeserializeOwned> Fate<T> {
    pub(crate) fn of(outcome: &Outcome, proved: Option<Result<Proved, ProofError>>) -> Self {
        match outcome {
            Outcome::Rejected(Refusal::SessionNeverOpened { .. } | Refusal::DifferentBody) => Self::Void,
            Outcome::Rejected(Refusal::SessionEvicted { .. } | Refusal::Stale { .. }) => Self::Forgotten,
            _ => Self::Called(answer(outcome, 0).and_then(|answer| Ok((answer, proved.map(receipt).transpose()?)))),
        }
    }
}
