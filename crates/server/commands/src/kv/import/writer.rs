//! Writes the lines of one request, with their values encrypted by what the store declares at that moment.

use super::lines::Line;
use super::writes::{self, Effect, Leases};
use crate::failure::{Cause, Failure};
use crate::kv::encryption::{encrypt, unreadable};
use crate::kv::report::quoted;
use crate::requests;
use crate::session::{Mailbox, SUSPENDED, untold};
use crate::store::explained_refusal;
use bytes::Bytes;
use std::sync::Arc;
use std::time::Duration;
use synod_client::Client;
use synod_client_logic::{Destination, Outcome};
use synod_etcd::{Answer, Error};
use synod_keyring::{Follower, Keyring, Knowledge};
use synod_kv::Revision;
use synod_state::Refusal;
use synod_stores::name::Store;
use tokio::time::Instant;

/// What all requests of an import share.
pub(super) struct Writer {
    pub(super) client: Client,
    pub(super) keyring: Follower,
    pub(super) service: Store,
    pub(super) leases: Leases,
    pub(super) destination: Destination,
    /// How long each attempt takes, at most.
    pub(super) attempt: Duration,
    /// No attempt starts that would end much later than this after the first.
    pub(super) timeout: Duration,
}

/// The acknowledged writes of one request.
#[derive(Default)]
pub(super) struct Written {
    /// The keys, each with the revision of its write.
    pub(super) keys: Vec<(Vec<u8>, Revision)>,
    /// The keys that the store has left as they are, because they have a lease.
    pub(super) leased: Vec<Vec<u8>>,
    pub(super) seq: u64,
    /// Why the store has not carried out the others, if there are any.
    pub(super) refused: Option<Failure>,
}

impl Writer {
    /// Writes lines. Those that a rotation has overtaken are encrypted again, and sent in a further request.
    pub(super) async fn write(&self, mut lines: Vec<Line>) -> Result<Written, Failure> {
        let last = Instant::now() + self.timeout.saturating_sub(self.attempt / 2);
        let mut known = self.recent_keyring(last).await?;
        let mut written = Written::default();
        while !lines.is_empty() && written.refused.is_none() {
            let results = match self.send(&lines, &known.keyring, last, &mut written.seq).await {
                Ok(results) => results,
                Err(why) if written.keys.is_empty() => return Err(why),
                Err(why) => return Ok(Written { refused: Some(why), ..written }),
            };
            let is_denied = |result: &Bytes| Answer::parse(result) == Ok(Answer::Refused(Error::PermissionDenied));
            let mut has_changed = false;
            if results.iter().any(is_denied)
                && let Ok(newest) = self.keyring.newest(&Mailbox::of(&self.client)).await
            {
                has_changed = !Arc::ptr_eq(&newest, &known);
                known = newest;
            }
            for (line, result) in std::mem::take(&mut lines).into_iter().zip(&results) {
                match writes::effect(result) {
                    Ok(Effect::Written(revision)) => written.keys.push((line.key, revision)),
                    Ok(Effect::Leased) => written.leased.push(line.key),
                    Err(_) if has_changed && is_denied(result) => lines.push(line),
                    Err(why) if written.refused.is_none() => {
                        written.refused = Some(explained_refusal(&self.client, result).await.unwrap_or(why));
                    }
                    Err(_) => {}
                }
            }
        }
        Ok(written)
    }

    /// Asks for the declarations until the replicas answer, as a write is repeated while they restart.
    async fn recent_keyring(&self, last: Instant) -> Result<Arc<Knowledge>, Failure> {
        loop {
            match self.keyring.recent(&Mailbox::of(&self.client)).await.map_err(untold) {
                Err(why) if why.cause() == Cause::Unreachable && Instant::now() < last => {}
                Err(why) => return Err(why.and("so further lines were not sent")),
                Ok(known) => return Ok(known),
            }
        }
    }

    fn encode(&self, line: &Line, keyring: &Keyring) -> Result<Bytes, Failure> {
        if !keyring.covers(&line.key) {
            return Ok(line.operation.clone());
        }
        // An export of release 1.1.0 may have ciphertext, which must not be encrypted a second time.
        let value = keyring.decrypt(&line.key, &line.value).map_err(|why| unreadable(&line.key, why))?;
        let encoded = writes::encode(self.service, self.leases, &line.key, encrypt(keyring, &line.key, value)?);
        let too_long = |why| format!("key {}: {why}; that is its size when it is encrypted", quoted(&line.key));
        encoded.map_err(|why| Failure::new(Cause::Usage, too_long(why)))
    }

    /// Has lines executed as one request. Returns their results, and notes their batch in `batch`.
    async fn send(
        &self,
        lines: &[Line],
        keyring: &Keyring,
        last: Instant,
        batch: &mut u64,
    ) -> Result<Vec<Bytes>, Failure> {
        let Self { client, destination, timeout, .. } = self;
        let operations: Vec<Bytes> = lines.iter().map(|line| self.encode(line, keyring)).collect::<Result<_, _>>()?;
        loop {
            let completed = requests::submit(client, &operations, *destination).await;
            let mut completed = completed.map_err(|error| Failure::new(Cause::Failed, error))?;
            while completed.outcome == Outcome::Unknown && Instant::now() < last && !client.is_suspended() {
                completed =
                    client.retry(completed.ticket).await.map_err(|error| Failure::new(Cause::Internal, error))?;
            }
            match completed.outcome {
                Outcome::Committed { seq, results, .. } if results.len() == lines.len() => {
                    *batch = seq.get();
                    return Ok(results);
                }
                Outcome::Committed { .. } => return Err(nonsense()),
                Outcome::Unavailable if client.is_suspended() => return Err(Failure::new(Cause::Failed, SUSPENDED)),
                // It was never sent, so it may be submitted again as a new request.
                Outcome::Unavailable if Instant::now() < last => {}
                outcome => return Err(without_results(&outcome, lines.len(), *timeout)),
            }
        }
    }
}

/// The failure of a request with so many writes that has no results.
fn without_results(outcome: &Outcome, count: usize, timeout: Duration) -> Failure {
    match outcome {
        Outcome::Rejected(refusal) => match refusal {
            Refusal::SessionEvicted { .. } | Refusal::Stale { .. } | Refusal::ResultForgotten { .. } => Failure::new(
                Cause::Unreachable,
                format_args!("THE OUTCOME OF {count} OR MORE WRITES IS UNKNOWN; the cluster says: {refusal}"),
            ),
            Refusal::SessionNeverOpened { .. } | Refusal::TooFarAhead | Refusal::DifferentBody => {
                Failure::new(Cause::Failed, format_args!("the cluster refused a request: {refusal}"))
            }
        },
        Outcome::Unavailable => Failure::new(
            Cause::Unreachable,
            format_args!("too few replicas answered within {timeout:?}: {count} or more lines were not sent"),
        ),
        Outcome::Unknown | Outcome::Committed { .. } => Failure::new(
            Cause::Unreachable,
            format_args!(
                "too few replicas answered alike within {timeout:?}: THE OUTCOME OF {count} OR MORE WRITES IS UNKNOWN"
            ),
        ),
    }
}

pub(super) fn nonsense() -> Failure {
    let sentence = "enough replicas vouch for an answer that no key-value store gives to a write: this cluster runs \
                    another service or version, or more replicas lie than it tolerates";
    Failure::new(Cause::Unverified, sentence)
}
