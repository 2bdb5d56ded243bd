//! Clients of a service.

mod history;
mod replicas;
#[cfg(feature = "gateway")]
pub(crate) mod stored;
mod turns;

pub(crate) use history::History;
pub use replicas::ReplicaReport;
pub(crate) use turns::Turns;

use crate::cluster::{ClientFolder, ClientOptions};
use crate::error::debug_as_display;
use crate::replica::expect_service;
use crate::request::{Envelope, Envelopes, encode_operation, enveloped};
use crate::service::{self, Failure, GAIN_CLOCKS, NOT_DECODABLE, Service};
use crate::{Caller, Error, Receipt};
use bytes::Bytes;
use serde::de::DeserializeOwned;
use std::fmt;
use std::marker::PhantomData;
use std::path::Path;
use synod_client::{Bundler, Found};
use synod_client_logic::SubmitError;
use synod_client_logic::receipt::{ProofError, Proved};
use synod_client_logic::{Destination, Outcome};
use synod_kernel::Seq;
use synod_state::Refusal;
use tokio::time::timeout;

/// A client of a service. It trusts no replica: it accepts an answer that f+1 of them give.
///
/// Clones share its connections. Any number of calls may wait at once; see also [`Client::bundled`].
pub struct Client<S> {
    pub(crate) client: synod_client::Client,
    bundler: Option<Bundler>,
    /// Turns for operations that need a request of their own.
    turns: Turns,
    pub(crate) history: History,
    pub(crate) envelopes: Envelopes,
    service: PhantomData<fn() -> S>,
}

/// Why a call has no answer.
#[derive(Clone, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum CallError {
    /// The operation was not executed and will not be.
    #[error("not executed: {0}")]
    NotExecuted(String),
    /// The operation has changed nothing, for this reason.
    #[error(transparent)]
    Failed(#[from] Failure),
    /// The operation may have been executed, or may still be: too few replicas answered in time.
    #[error("too few replicas answered in time; the operation may have been executed, or may still be")]
    Unknown,
    /// The operation may have taken effect, and will not do so later.
    ///
    /// The replicas have no answers for its request. They say that in the same words whether they have undone a write
    /// because the client's budget is full, or have executed the request and forgotten its answers. In a
    /// [bundle](Client::bundled), one write that is undone costs all calls their answers. A bare state machine that
    /// panics without an answer for that case, or whose result is too long, ends a call in this way, too.
    #[error(
        "the outcome is unknown: the replicas have refused a write because this client's budget is full, or they have \
         forgotten the answer"
    )]
    RefusedOrForgotten,
    /// The replicas agree on an answer that this program cannot decode.
    #[error(
        "executed, but this program cannot decode the answer: it has another version of the service, or the answer \
         {NOT_DECODABLE}"
    )]
    NotUnderstood,
    /// The operation was executed, but the answers of the replicas make no receipt. That takes more than f faulty
    /// replicas, or descriptors that alone are too large for a receipt.
    #[error("executed, but there is no receipt: {0}")]
    NoReceipt(String),
    /// The cluster has lost what it had acknowledged, as when all replicas are put back to older copies. The call that
    /// notices this may have been executed on the older state. Later ones are not sent.
    #[error(
        "the cluster has fallen behind batch {batch}, which was proved to this client: acknowledged writes are lost. \
         Tell its operators, who have to restore it"
    )]
    FallenBehind {
        /// The highest batch that was proved to the programs of the client's folder.
        batch: u64,
    },
}

debug_as_display!(CallError);

impl<S: Service> Client<S> {
    /// Connects with the keys in the folder of a client, and waits until enough replicas are connected, or for 5 s.
    /// Missing and broken connections are retried as long as the client lives.
    ///
    /// # Errors
    /// If a file in the folder cannot be used, or the cluster runs another service.
    ///
    /// # Panics
    /// Outside a tokio runtime with I/O and time enabled.
    pub async fn connect(dir: impl AsRef<Path>) -> Result<Self, Error> {
        Self::connect_with(&ClientFolder::open(dir)?, ClientOptions::default()).await
    }

    /// The same with other limits of time: [`Timeouts::deadline`](crate::cluster::Timeouts::deadline) is how long
    /// a call waits for its answer.
    ///
    /// # Errors
    /// If the cluster runs another service.
    pub async fn connect_with(folder: &ClientFolder, options: ClientOptions) -> Result<Self, Error> {
        // The cluster may have switched to another version since the folder was last used. Connecting succeeds all the
        // same, so the replicas are asked for later epochs.
        let (asked, client) = tokio::join!(
            folder.0.clone().catch_up(options.connect_timeout),
            synod_client::Client::connect_without_proofs(&folder.0, options.complete())
        );
        let followed = client.chain();
        let chain = if followed.epoch() > asked.chain().epoch() { &followed } else { asked.chain() };
        expect_service::<S>(chain.current())?;
        Ok(Self {
            client,
            envelopes: Envelopes::of(chain),
            bundler: None,
            turns: Turns::new(options.patience.deadline),
            history: History::open(&folder.0),
            service: PhantomData,
        })
    }

    /// A clone whose calls share requests while they wait together, and so signatures and syncs. For many calls at once
    /// that is several times faster.
    ///
    /// They also share what may go wrong. Replicas with full disks take no request in which any operation may grow the
    /// state. The answers of a request outlast a restart of all replicas only if they have 64 KiB at most together. And
    /// if one write exceeds the client's budget, the outcome of all calls is [unknown](CallError::RefusedOrForgotten).
    ///
    /// # Panics
    /// Outside a tokio runtime.
    #[must_use]
    pub fn bundled(&self) -> Self {
        Self { bundler: Some(Bundler::new(self.client.clone(), Bundler::USUAL_REQUESTS)), ..self.clone() }
    }

    /// Has an operation executed, exactly once, and returns its answer. It is sent again while the replicas are silent,
    /// for up to 60 s. If 64 other calls are in flight, it first waits for its turn, at most as long.
    ///
    /// # Errors
    /// [`CallError`] says whether the operation was executed.
    pub async fn call(&self, operation: S::Operation) -> Result<S::Answer, CallError> {
        self.call_encoded(self.encode(&operation)?).await
    }

    /// The id by which the service knows this client.
    pub fn caller(&self) -> Caller {
        Caller::of(self.client.identity())
    }

    pub(crate) fn encode(&self, operation: &S::Operation) -> Result<Bytes, CallError> {
        let operation = encode_plain::<S>(operation)?;
        Ok(match self.envelopes {
            Envelopes::Refused | Envelopes::Taken => operation,
            Envelopes::Required => enveloped::<S>(Envelope::Call { service: S::NAME, operation: &operation }),
        })
    }

    pub(crate) async fn call_encoded<T: DeserializeOwned>(&self, operation: Bytes) -> Result<T, CallError> {
        self.check_suspension()?;
        let Some(bundler) = &self.bundler else { return self.call_alone(operation).await };
        let before = self.history.begin()?;
        let outcome =
            timeout(self.turns.wait_max, bundler.call(operation.clone())).await.map_err(|_| CallError::Unknown)?;
        let outcome = match outcome {
            Err(synod_client::ClientError::Submit(SubmitError::Busy { .. })) => {
                return self.call_alone(operation).await;
            }
            outcome => outcome.map_err(unanswered)?,
        };
        self.history.ordered(before, outcome.request())?;
        match self.answer(outcome.request(), outcome.index()) {
            // It has changed nothing. The answers of a request share one size limit, so this one may fit in a request
            // of its own.
            Err(CallError::Failed(Failure::AnswerTooLong { .. })) => self.call_alone(operation).await,
            answer => answer,
        }
    }

    /// Like [`Client::call`], and also returns a [`Receipt`], which proves the operation and its answer to anybody who
    /// has the cluster's first descriptor. The operation is always ordered, in a request of its own.
    ///
    /// # Errors
    /// [`CallError`] says whether the operation was executed.
    pub async fn call_with_receipt(&self, operation: S::Operation) -> Result<(S::Answer, Receipt), CallError> {
        let operation = self.encode(&operation)?;
        self.check_suspension()?;
        let send = || self.client.call_with_receipt(vec![operation.clone()], Destination::default());
        let before = self.history.begin()?;
        let (outcome, proved) = self.turns.take(send).await?;
        self.history.ordered(before, &outcome)?;
        Ok((self.answer(&outcome, 0)?, receipt(proved)?))
    }

    /// The receipt of an encoded operation, whatever its result.
    #[cfg(feature = "gateway")]
    pub(crate) async fn receipt_of(&self, operation: Bytes) -> Result<Receipt, CallError> {
        self.check_suspension()?;
        let send = || self.client.call_with_receipt(vec![operation.clone()], Destination::default());
        let before = self.history.begin()?;
        let (outcome, proved) = self.turns.take(send).await?;
        self.history.ordered(before, &outcome)?;
        result(&outcome, 0)?;
        receipt(proved)
    }

    /// Sends an operation in a request of its own.
    async fn call_alone<T: DeserializeOwned>(&self, operation: Bytes) -> Result<T, CallError> {
        let before = self.history.begin()?;
        let outcome = self.turns.take(|| self.client.call(vec![operation.clone()])).await?;
        self.history.ordered(before, &outcome)?;
        self.answer(&outcome, 0)
    }

    /// Reads without ordering. None if the operation has to be ordered.
    pub(crate) async fn query(&self, operation: Bytes) -> Result<Option<Found>, CallError> {
        let before = self.history.begin()?;
        let Some(found) = self.client.query(operation).await else { return Ok(None) };
        self.history.read(before, found.seq)?;
        Ok(Some(found))
    }

    /// Like [`Client::call`], for an operation that changes nothing. It is not ordered if that can be avoided, which is
    /// several times faster, and its answer is just as new.
    ///
    /// An operation that writes changes nothing, and fails with [`Failure::NotReadOnly`].
    ///
    /// # Errors
    /// As those of [`Client::call`].
    pub async fn read(&self, operation: S::Operation) -> Result<S::Answer, CallError> {
        let operation = encode_plain::<S>(&operation)?;
        // A read that is not ordered never writes, so replicas that take no envelopes can answer that.
        if self.envelopes == Envelopes::Refused
            && let Some(found) = self.query(operation.clone()).await?
        {
            return decode(&found.result);
        }
        Ok(self.read_enveloped(Envelope::Read { service: S::NAME, operation: &operation }).await?.1)
    }

    /// Another name of [`Client::read`].
    ///
    /// # Errors
    /// As those of [`Client::call`].
    #[deprecated(note = "use `read`, which does the same")]
    pub async fn read_only(&self, operation: S::Operation) -> Result<S::Answer, CallError> {
        self.read(operation).await
    }

    /// The answer to an envelope that changes nothing, and the last batch that the answer certainly includes.
    pub(crate) async fn read_enveloped<T: DeserializeOwned>(
        &self,
        envelope: Envelope<'_>,
    ) -> Result<(Seq, T), CallError> {
        if self.envelopes == Envelopes::Refused {
            let why = "this needs a cluster whose replicas have clocks";
            return Err(not_executed(format_args!("{why}; {GAIN_CLOCKS}")));
        }
        let operation = enveloped::<S>(envelope);
        if let Some(found) = self.query(operation.clone()).await? {
            return Ok((found.seq, decode(&found.result)?));
        }
        let before = self.history.begin()?;
        let order = || self.turns.take(|| self.client.read(vec![operation.clone()]));
        let outcome = match order().await? {
            Outcome::Rejected(Refusal::ResultForgotten { .. }) => order().await?,
            outcome => outcome,
        };
        self.history.ordered(before, &outcome)?;
        let seq = if let Outcome::Committed { seq, .. } = outcome { seq } else { Seq::default() };
        Ok((seq, self.answer(&outcome, 0)?))
    }

    /// Like [`Client::read`], but f+1 replicas are enough, so it works while the cluster can order nothing. The answer
    /// was true once, and may lack any number of acknowledged writes. A replica counts only if it has reached a quorum
    /// since it started; without f+1 such that agree, this is a [`Client::read`].
    ///
    /// # Errors
    /// As those of [`Client::call`].
    pub async fn read_stale(&self, operation: S::Operation) -> Result<S::Answer, CallError> {
        // A stale answer may be old, so it shows no loss. But a cluster that has lost writes is not believed at all.
        self.history.begin()?;
        match self.client.query_stale(self.encode(&operation)?).await {
            Some(result) => decode(&result),
            None => self.read(operation).await,
        }
    }

    /// How many wrong answers each replica has given this client and its clones in the current epoch, in the order of
    /// the replicas. The first one of each replica is also logged as a warning.
    ///
    /// The other replicas have outvoted these answers, so they did no harm. But a replica with a count above 0 is
    /// faulty and uses up the cluster's tolerance, so tell the operators.
    pub fn wrong_answers(&self) -> Vec<u64> {
        self.client.wrong_answers()
    }

    /// The answer to the operation at this position of a request of this client.
    fn answer<T: DeserializeOwned>(&self, outcome: &Outcome, position: usize) -> Result<T, CallError> {
        if *outcome == Outcome::Unavailable {
            self.check_suspension()?;
        }
        answer(outcome, position)
    }

    /// Fails as the replicas would fail a call of a suspended client. They take only a few of its requests, and a thief
    /// with its key may use those up. This is only for a call that was not sent.
    fn check_suspension(&self) -> Result<(), CallError> {
        if self.client.is_suspended() {
            return Err(Failure::NotPermitted.into());
        }
        Ok(())
    }
}

/// The answer to the operation at this position of a request.
fn answer<T: DeserializeOwned>(outcome: &Outcome, position: usize) -> Result<T, CallError> {
    decode(result(outcome, position)?)
}

/// The same as the replicas have encoded it.
pub(crate) fn result(outcome: &Outcome, position: usize) -> Result<&Bytes, CallError> {
    match outcome {
        Outcome::Committed { results, .. } => results.get(position).ok_or(CallError::NotUnderstood),
        Outcome::Rejected(refusal) => Err(refused(*refusal)),
        Outcome::Unavailable => Err(not_executed(
            "too few replicas answer at the addresses in the cluster's descriptor, or this client is not registered",
        )),
        Outcome::Unknown => Err(CallError::Unknown),
    }
}

fn receipt(proved: Result<Proved, ProofError>) -> Result<Receipt, CallError> {
    let proved = proved.map_err(|why| CallError::NoReceipt(why.to_string()))?;
    Ok(Receipt::from_bytes(proved.proof().to_file()))
}

fn decode<T: DeserializeOwned>(result: &Bytes) -> Result<T, CallError> {
    let answer = service::decode::<Result<T, Failure>>(result).ok_or(CallError::NotUnderstood)?;
    Ok(answer?)
}

pub(crate) fn encode_plain<S: Service>(operation: &S::Operation) -> Result<Bytes, CallError> {
    encode_operation(operation).map_err(|why| not_executed(format_args!("the operation {why}")))
}

fn not_executed(why: impl fmt::Display) -> CallError {
    CallError::NotExecuted(why.to_string())
}

/// Converts an error of the underlying client. A client that has ended may have sent the operation before.
fn unanswered(error: synod_client::ClientError) -> CallError {
    if let synod_client::ClientError::Ended = error { CallError::Unknown } else { not_executed(error) }
}

fn refused(refusal: Refusal) -> CallError {
    match refusal {
        Refusal::SessionNeverOpened { .. } | Refusal::DifferentBody => CallError::NotExecuted(refusal.to_string()),
        Refusal::SessionEvicted { .. } | Refusal::Stale { .. } | Refusal::TooFarAhead => CallError::Unknown,
        Refusal::ResultForgotten { .. } => CallError::RefusedOrForgotten,
    }
}

impl<S> Clone for Client<S> {
    fn clone(&self) -> Self {
        Self {
            client: self.client.clone(),
            bundler: self.bundler.clone(),
            turns: self.turns.clone(),
            history: self.history.clone(),
            envelopes: self.envelopes,
            service: PhantomData,
        }
    }
}

impl<S> fmt::Debug for Client<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Client").field(&self.client).finish()
    }
}
