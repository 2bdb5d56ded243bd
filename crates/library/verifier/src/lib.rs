//! Makes requests for a service and verifies their receipts. As WebAssembly, this is the npm package in `clients/js`.
//!
//! The verifier makes the bytes of each request itself, and accepts only the receipt of exactly these bytes. A read
//! ends with random bytes, and a user's request has a counter. So whoever carries them can only refuse an answer.
//!
//! * `json` converts between JSON and the service's encoding, by the shapes of its types.
//! * `exports` is the interface of the module.

#[cfg(target_family = "wasm")]
mod exports;
mod json;

use serde::Serialize;
use serde_json::Value;
use synod_client_logic::receipt::{Proof, Weakness};
use synod_kernel::change::{Chain, Lineage};
use synod_kernel::descriptor::Draft;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, plain};
use synod_schema::{Envelope, Shape, Signed, TrustFile};

/// Knows one version of a service in one cluster.
pub struct Verifier {
    file: TrustFile,
    chain: Chain,
    takes_development: bool,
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
        let damaged = || Error::Trust("this is no trust file of format 1, or it is damaged".to_owned());
        let file = TrustFile::parse(file).ok_or_else(damaged)?;
        let draft: Draft = plain::decode(file.first.clone().into()).map_err(|_| damaged())?;
        let first = Chain::new(draft.named(&draft.digest()).ok_or_else(damaged)?);
        let lineage: Lineage = plain::decode(file.lineage.clone().into()).map_err(|_| damaged())?;
        let chain = lineage.verify(&first).map_err(|_| damaged())?;
        let verifier = Self { file, chain, takes_development };
        verifier.check_cluster(&verifier.chain).map_err(Error::Trust)?;
        Ok(verifier)
    }

    /// The name of the cluster.
    pub fn cluster(&self) -> Digest {
        self.chain.clusters()[0].digest()
    }

    /// The name of the service.
    pub fn service(&self) -> &str {
        &self.file.service
    }

    /// The request for an operation that changes nothing. `nonce` must be random.
    pub fn read(&self, operation: &Value, nonce: &[u8; 16]) -> Result<Vec<u8>, Error> {
        let envelope = Envelope::Read { service: self.service(), operation: &self.encode(operation)? };
        Ok([&envelope.to_vec(), &nonce[..]].concat())
    }

    /// The request for the counter of a user. `nonce` must be random.
    pub fn counter(&self, user: [u8; 32], nonce: &[u8; 16]) -> Vec<u8> {
        [&Envelope::Counter { service: self.service(), user }.to_vec(), &nonce[..]].concat()
    }

    /// The request for an operation of a user.
    pub fn sign(&self, key: &SecretKey, counter: u64, operation: &Value) -> Result<Vec<u8>, Error> {
        Ok(Signed::seal(key, &self.cluster(), self.service(), counter, &self.encode(operation)?))
    }

    /// The answer that a receipt proves for one of this verifier's requests.
    pub fn verify(&self, request: &[u8], receipt: Vec<u8>) -> Result<Verified, Error> {
        let proved = Proof::from_file(&receipt.into()).and_then(|proof| proof.verify(&self.chain, &Weakness::ALL));
        let proved = proved.map_err(|why| Error::Unverified(why.to_string()))?;
        // The keys of an epoch that has ended may be in any hands by now.
        if proved.chain().epoch() < self.chain.epoch() {
            return Err(Error::Unverified("the receipt is signed by the replicas of an epoch that has ended".into()));
        }
        self.check_cluster(proved.chain()).map_err(Error::Unverified)?;
        let other = || Error::Unverified("the receipt is genuine, but that of another request".to_owned());
        let [execution] = proved.executions() else { return Err(other()) };
        let [(operation, result)] = &execution.steps[..] else { return Err(other()) };
        if operation != request {
            return Err(other());
        }
        if execution.cluster.service().is_none_or(|name| name.as_str() != self.service()) {
            return Err(Error::Trust("the cluster runs another version of the service; get a new trust file".into()));
        }
        let answer = match Envelope::parse(request) {
            Some(Envelope::Counter { .. }) => self.answer(result, &Shape::of::<u64>())?,
            Some(Envelope::Signed(_)) => self.answer(self.success(result, Error::Refused)?, &self.file.answer)?,
            _ => self.answer(result, &self.file.answer)?,
        };
        Ok(Verified { answer, batch: execution.seq.get(), carrier: hex::encode(execution.client.as_bytes()) })
    }

    /// One replica of any epoch could make up all later epochs, if that epoch tolerates no lies.
    fn check_cluster(&self, chain: &Chain) -> Result<(), String> {
        for cluster in chain.clusters().iter().filter(|cluster| cluster.epoch() >= self.chain.epoch()) {
            if cluster.scope().membership.weak() < 2 {
                return Err("a single replica could make up answers, because the cluster tolerates no lies".to_owned());
            }
            if cluster.contents().dev && !self.takes_development {
                return Err(
                    "one person has made all keys of this development cluster, and could make up answers".into()
                );
            }
        }
        Ok(())
    }

    fn encode(&self, operation: &Value) -> Result<Vec<u8>, Error> {
        json::encode(&self.file.operation, operation).map_err(Error::Operation)
    }

    fn answer(&self, result: &[u8], shape: &Shape) -> Result<Value, Error> {
        json::decode(shape, self.success(result, Error::Failed)?).ok_or_else(other_types)
    }

    /// What an encoded `Result` holds if it is `Ok`.
    fn success<'a>(&self, result: &'a [u8], failed: fn(Value) -> Error) -> Result<&'a [u8], Error> {
        match result {
            [0, answer @ ..] => Ok(answer),
            [1, failure @ ..] => Err(json::decode(&self.file.failure, failure).map_or_else(other_types, failed)),
            _ => Err(other_types()),
        }
    }
}

fn other_types() -> Error {
    Error::Trust("the answer is genuine, but does not fit the types in the trust file".to_owned())
}
