//! Makes requests for a service and verifies their receipts. As WebAssembly, this is the npm package in `clients/js`.
//!
//! The verifier makes the bytes of each request itself, and accepts only the receipt of exactly these bytes. A read
//! ends with random bytes, and a user's request has a counter. So whoever carries them can only refuse an answer.
//! Like every client, a verifier remembers how far the cluster has come, and accepts no answer from before that.
//!
//! * `json` converts between JSON and the service's encoding, by the shapes of its types.
//! * `exports` is the interface of the module.

#[cfg(target_family = "wasm")]
mod exports;
pub mod json;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use synod_client_logic::receipt::{Proof, ProofError, Proved, Weakness};
use synod_kernel::change::{Chain, Lineage};
use synod_kernel::descriptor::Draft;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, plain};
use synod_schema::{Envelope, JsonForm, Shape, Signed, TrustFile};

/// Knows one version of a service in one cluster.
pub struct Verifier {
    file: TrustFile,
    /// The descriptors of the trust file, and all later ones that receipts have proved.
    chain: Chain,
    allowed: Vec<Weakness>,
    /// The highest batch of any receipt.
    batch: u64,
    /// Whether the cluster was found to have lost what it had acknowledged.
    is_behind: bool,
}

/// How far the cluster was proved to have come when a request was sent. Its answer is compared with this and not with
/// what is known when it arrives, so answers may overtake each other.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Progress {
    ended_epochs: usize,
    batch: u64,
}

/// Why there is no request or no answer.
#[derive(Debug, PartialEq, Serialize)]
#[serde(tag = "kind", content = "detail", rename_all = "kebab-case")]
pub enum Error {
    /// The trust file cannot be used.
    Trust(String),
    /// The operation does not fit its type.
    Operation(String),
    /// The receipt proves nothing about the request.
    Unverified(String),
    /// The cluster has lost what it had acknowledged.
    Behind(String),
    /// The operation has provably changed nothing, and never will. This is its `Failure`.
    Failed(Value),
    /// The replicas have not taken a user's request. It may still be executed while its counter is not spent.
    Refused(Value),
}

/// An answer that f+1 replicas have signed.
#[derive(Debug, PartialEq, Serialize)]
pub struct Verified {
    /// The answer, as the gateway for JSON would write it.
    pub answer: Value,
    /// The batch in which the request was executed.
    pub batch: u64,
    /// The key of the client that has carried the request. A service sees it as the caller of a read.
    pub carrier: String,
}

impl Verifier {
    /// Reads a trust file. Refuses a cluster that tolerates no lies, and a development cluster unless it is taken.
    pub fn open(file: &[u8], takes_development: bool) -> Result<Self, Error> {
        let damaged = || Error::Trust("this is no trust file of format 1 or 2, or it is damaged".to_owned());
        let file = TrustFile::parse(file).ok_or_else(damaged)?;
        let draft: Draft = plain::decode(file.first.clone().into()).map_err(|_| damaged())?;
        let first = Chain::new(draft.named(&draft.digest()).ok_or_else(damaged)?);
        let lineage: Lineage = plain::decode(file.lineage.clone().into()).map_err(|_| damaged())?;
        let chain = lineage.verify(&first).map_err(|_| damaged())?;
        let allowed = if takes_development { vec![Weakness::Development] } else { Vec::new() };
        // Every receipt would have these weaknesses, so the reader hears of them at once.
        if let Some(weakness) = Weakness::of_epoch(chain.current()).iter().find(|found| !allowed.contains(found)) {
            return Err(Error::Trust(format!("no receipt would verify, because {weakness}")));
        }
        Ok(Self { file, chain, allowed, batch: 0, is_behind: false })
    }

    /// The name of the cluster.
    pub fn cluster(&self) -> Digest {
        self.chain.clusters()[0].digest()
    }

    /// The name of the service.
    pub fn service(&self) -> &str {
        &self.file.service
    }

    /// The request for an operation in JSON that changes nothing. `nonce` must be random.
    pub fn read(&self, operation: &str, nonce: &[u8; 16]) -> Result<Vec<u8>, Error> {
        let envelope = Envelope::Read { service: self.service(), operation: &self.encode(operation)? };
        Ok([&envelope.to_vec(), &nonce[..]].concat())
    }

    /// The request for the counter of a user. `nonce` must be random.
    pub fn counter(&self, user: [u8; 32], nonce: &[u8; 16]) -> Vec<u8> {
        [&Envelope::Counter { service: self.service(), user }.to_vec(), &nonce[..]].concat()
    }

    /// The request for an operation of a user.
    pub fn sign(&self, key: &SecretKey, counter: u64, operation: &str) -> Result<Vec<u8>, Error> {
        Ok(Signed::seal(key, &self.cluster(), self.service(), counter, &self.encode(operation)?))
    }

    /// What the answer to a request that is sent now has to reach. Fails once the cluster has fallen behind.
    pub fn progress(&self) -> Result<Progress, Error> {
        if self.is_behind {
            return Err(self.fallen_behind());
        }
        Ok(Progress { ended_epochs: self.chain.links().len(), batch: self.batch })
    }

    /// The answer that a receipt proves for one of this verifier's requests, which was sent at `before`.
    pub fn verify(&mut self, request: &[u8], before: Progress, receipt: Vec<u8>) -> Result<Verified, Error> {
        // This answer may have been on its way when another one showed the loss.
        if self.is_behind {
            return Err(self.fallen_behind());
        }
        let proved = self.prove(before, receipt)?;
        if proved.chain().epoch() > self.chain.epoch() {
            self.chain = proved.chain().clone();
        }
        let other = || Error::Unverified("the receipt is genuine, but that of another request".to_owned());
        let [execution] = proved.executions() else { return Err(other()) };
        let [(operation, result)] = &execution.steps[..] else { return Err(other()) };
        if operation != request {
            return Err(other());
        }
        if execution.cluster.service().is_none_or(|name| name.as_str() != self.service()) {
            return Err(Error::Trust("the cluster runs another version of the service; get a new trust file".into()));
        }
        let batch = execution.seq.get();
        let envelope = Envelope::parse(request);
        // Nobody knew the random bytes of a read before it was sent. A user's request may have an earlier receipt.
        let is_fresh = matches!(envelope, Some(Envelope::Read { .. } | Envelope::Counter { .. }));
        if is_fresh && batch <= before.batch {
            self.is_behind = true;
            return Err(self.fallen_behind());
        }
        self.batch = self.batch.max(batch);
        let TrustFile { answer: shape, answer_form: form, .. } = &self.file;
        let answer = match envelope {
            Some(Envelope::Counter { .. }) => self.answer(result, &Shape::of::<u64>(), &JsonForm::default())?,
            Some(Envelope::Signed(_)) => self.answer(self.success(result, Error::Refused)?, shape, form)?,
            _ => self.answer(result, shape, form)?,
        };
        Ok(Verified { answer, batch, carrier: hex::encode(execution.client.as_bytes()) })
    }

    fn prove(&self, before: Progress, receipt: Vec<u8>) -> Result<Proved, Error> {
        let unverified = |why: ProofError| Error::Unverified(format!("the receipt does not verify: {why}"));
        let proof = Proof::from_file(&receipt.into()).map_err(unverified)?;
        let mut allowed = self.allowed.clone();
        // An epoch may end while its answer is on the way.
        if proof.ended_epochs() >= before.ended_epochs {
            allowed.push(Weakness::EndedEpoch);
        }
        proof.verify(&self.chain, &allowed).map_err(|why| match &why {
            // The gateway is not to blame for what the operators have made of the cluster.
            ProofError::Weak(found) if !found.contains(&Weakness::EndedEpoch) => {
                Error::Trust(format!("the receipt does not verify: {why}"))
            }
            _ => unverified(why),
        })
    }

    fn fallen_behind(&self) -> Error {
        Error::Behind(format!(
            "the cluster has fallen behind batch {}, which it had proved: acknowledged writes are lost, so tell its \
             operators",
            self.batch
        ))
    }

    fn encode(&self, operation: &str) -> Result<Vec<u8>, Error> {
        json::encode(&self.file.operation, &self.file.operation_form, operation).map_err(Error::Operation)
    }

    fn answer(&self, result: &[u8], shape: &Shape, form: &JsonForm) -> Result<Value, Error> {
        json::decode(shape, form, self.success(result, Error::Failed)?).ok_or_else(other_types)
    }

    /// What an encoded `Result` holds if it is `Ok`.
    fn success<'a>(&self, result: &'a [u8], failed: fn(Value) -> Error) -> Result<&'a [u8], Error> {
        match result {
            [0, answer @ ..] => Ok(answer),
            [1, failure @ ..] => {
                Err(json::decode(&self.file.failure, &JsonForm::default(), failure).map_or_else(other_types, failed))
            }
            _ => Err(other_types()),
        }
    }
}

fn other_types() -> Error {
    Error::Trust("the answer is genuine, but does not fit the types in the trust file".to_owned())
}

#[cfg(test)]
mod tests;
