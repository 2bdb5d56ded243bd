//! `synod kv`: operations on the key-value store. A result counts only when f+1 replicas have signed it.

mod answers;
mod arguments;
mod encryption;
mod import;
mod json;
mod long;
mod range;
mod report;
mod text;

pub use arguments::Kv;
pub(crate) use range::entry;
pub(crate) use report::EntryJson;

use crate::failure::{Cause, Failure};
use crate::proof;
use crate::session::{self, Session};
use crate::store::{explained_refusal, store_of};
use crate::trust::unverified;
use arguments::{ExpectedArguments, KvCommand};
use bytes::Bytes;
use report::{KvReport, Verified};
use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::os::unix::ffi::OsStrExt;
use std::path::Path;
use synod_client_logic::receipt::{ProofError, Proved};
use synod_client_logic::{Destination, Outcome};
use synod_kernel::Encode;
use synod_kernel::request::MAX_REQUEST_BYTES;
use synod_kv::{Answer, Expected, Operation, Revision};
use synod_stores::name::Store;

/// Sends the operation and prints its result.
pub fn run(arguments: &Kv) -> Result<(), Failure> {
    let operation = match &arguments.command {
        KvCommand::Import(form) => return import::run(arguments, form),
        KvCommand::Range(wanted) => return range::run(arguments, wanted),
        KvCommand::Put { key, value, file, .. } => {
            Operation::Put { key: bytes(key), value: content(value.as_deref(), file.as_deref())? }
        }
        KvCommand::Get { key } => Operation::Get { key: bytes(key) },
        KvCommand::Del { key, .. } => Operation::Delete { key: bytes(key) },
        KvCommand::Cas { key, expected, new, file, .. } => Operation::CompareAndSwap {
            key: bytes(key),
            expected: expectation(expected),
            value: content(new.as_deref(), file.as_deref())?,
        },
    };
    check(&operation)?;
    arguments.command.receipt().map(proof::file::target).transpose()?;
    let verified = session::block_on(async {
        let session = Session::open(&arguments.dir, arguments.timeout).await?;
        encryption::ask_encrypted(&session, arguments, &operation).await
    })?;
    KvReport { arguments, operation: &operation }.verified(verified)
}

/// Rejects an operation that no store takes, before anything is opened.
fn check(operation: &Operation) -> Result<(), Failure> {
    long::check(Store::Etcd, operation)
}

/// Sends an operation and returns the result that f+1 replicas have signed.
async fn ask(session: &Session, arguments: &Kv, operation: &Operation) -> Result<Verified, Failure> {
    long::check(store_of(&session.cluster())?, operation)?;
    let report = || KvReport { arguments, operation };
    if operation.check().is_ok() {
        let verified = ask_in(session, report(), operation.to_bytes().into(), |it| Answer::parse(it).ok()).await?;
        if !long::hides_value(&verified.answer) {
            return Ok(verified);
        }
    }
    ask_in(session, report(), long::encode(operation).ok_or_else(nonsense)?, long::parse).await
}

/// Sends an encoded operation, and reads the result that f+1 replicas have signed with `parse`.
async fn ask_in<T>(
    session: &Session,
    report: KvReport<'_>,
    encoded: Bytes,
    parse: impl Fn(&Bytes) -> Option<T>,
) -> Result<Verified<T>, Failure> {
    let destination = if report.arguments.all { Destination::All } else { Destination::Primary };
    // Replicas keep no long results for a request that is repeated. A read can be made again.
    let mut repeats = if matches!(report.operation, Operation::Get { .. } | Operation::Range { .. }) { 3 } else { 0 };
    let heard = if report.arguments.answers { Some(session.client.overhear().await) } else { None };
    let (outcome, receipt) = loop {
        let operations = vec![encoded.clone()];
        let completed = match report.arguments.command.receipt() {
            None => session.client.submit(operations, destination).await.map(|call| (call.outcome, None)),
            Some(path) => {
                let completed = session.client.call_with_receipt(operations, destination).await;
                completed.map(|(outcome, proved)| (outcome, Some((path, proved))))
            }
        };
        let (outcome, receipt) = completed.map_err(|error| Failure::new(Cause::Failed, error))?;
        match outcome {
            Outcome::Rejected(synod_state::Refusal::ResultForgotten { .. }) if repeats > 0 => repeats -= 1,
            outcome => break (outcome, receipt),
        }
    };
    match outcome {
        Outcome::Committed { seq, results, certificate } => {
            if let Some(heard) = heard {
                answers::tell_of(certificate.answer(), heard, &session.cluster().scope().membership).await;
            }
            let [result] = &results[..] else { return Err(nonsense()) };
            session.newest.vouched(seq.get())?;
            let seq = seq.get();
            let replicas = certificate.signers().map(synod_kernel::ReplicaId::get).collect();
            if let Some(refusal) = explained_refusal(&session.client, result).await {
                return Err(report.refused(refusal, seq, replicas));
            }
            // The operation is then sent again in another form, and the receipt is of that one.
            let is_repeated = Answer::parse(result).is_ok_and(|answer| long::hides_value(&answer));
            if !is_repeated && let Some((path, proved)) = receipt {
                keep(path, proved)?;
            }
            Ok(Verified { answer: parse(result).ok_or_else(nonsense)?, seq, replicas })
        }
        Outcome::Rejected(refusal) => Err(report.rejected(refusal)),
        Outcome::Unavailable => Err(session.refusal_of_key().unwrap_or_else(|| report.unavailable(session))),
        Outcome::Unknown => {
            if let Some(refusal) = session.refusal_of_key() {
                return Err(refusal.and(report.doubt()));
            }
            if session.client.is_suspended() {
                return Err(report.unknown(None).and(crate::session::SUSPENDED));
            }
            let full = if report.operation.may_grow() { session.full_disks().await } else { None };
            Err(report.unknown(full))
        }
    }
}

/// Writes the receipt of an operation that was executed.
fn keep(path: &Path, proved: Result<Proved, ProofError>) -> Result<(), Failure> {
    let proved = proved.map_err(|why| unverified(path, why));
    let written = proved.and_then(|proved| proof::file::target(path)?.write(&proved.proof().to_file()));
    written.map_err(|failure| failure.and("the operation WAS executed, and only its receipt is missing"))
}

/// The failure for an answer that does not fit the operation.
pub(crate) fn nonsense() -> Failure {
    let sentence = "enough replicas vouch for an answer that no key-value store gives: this cluster runs another \
                    service or version, or more replicas lie than it tolerates";
    Failure::new(Cause::Unverified, sentence)
}

fn bytes(text: impl AsRef<OsStr>) -> Bytes {
    Bytes::copy_from_slice(text.as_ref().as_bytes())
}

/// The value to write: from the command line or from a file. Exactly one of the two is given.
fn content(value: Option<&OsStr>, file: Option<&Path>) -> Result<Bytes, Failure> {
    match (value, file) {
        (None, Some(file)) => read(file),
        (value, _) => Ok(value.map(bytes).unwrap_or_default()),
    }
}

/// Reads a file, or standard input for `-`. Stops reading where it is too long for a value.
fn read(path: &Path) -> Result<Bytes, Failure> {
    let file: io::Result<Box<dyn Read>> = if path == Path::new("-") {
        Ok(Box::new(io::stdin()))
    } else {
        File::open(path).map(|file| Box::new(file) as _)
    };
    let mut content = Vec::new();
    let read = file.and_then(|file| file.take(MAX_REQUEST_BYTES as u64 + 1).read_to_end(&mut content));
    let failure = |error| Failure::new(Cause::Usage, format_args!("{}: cannot read it: {error}", path.display()));
    read.map_err(failure)?;
    if content.len() > MAX_REQUEST_BYTES {
        let sentence = format_args!("{}: a write has at most {MAX_REQUEST_BYTES} bytes", path.display());
        return Err(Failure::new(Cause::Usage, sentence));
    }
    Ok(Bytes::from(content))
}

fn expectation(expected: &ExpectedArguments) -> Expected {
    match (&expected.value, expected.mod_revision) {
        (Some(value), _) => Expected::Value(bytes(value)),
        (None, Some(revision)) => Expected::ModRevision(Revision::new(revision)),
        (None, None) => Expected::Absent,
    }
}
