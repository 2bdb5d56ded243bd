//! `synod proof make`: has reads ordered, and joins their receipts.
//!
//! The file is written only if a verifier would find in it a claim about the keys that were asked for.

use super::allowed::allowing;
use super::arguments::{Make, Subject};
use super::claim::{Claim, Finding, Span};
use super::file;
use super::report::ProofReport;
use crate::audit::auditor::Auditor;
use crate::ceremony::text::{misuse, next, say};
use crate::failure::{Cause, Failure};
use crate::files::advised;
use crate::output;
use crate::session::{self, Session};
use crate::store::refusal;
use crate::store::store_of;
use bytes::Bytes;
use std::ffi::OsString;
use std::os::unix::ffi::OsStrExt;
use synod_client_logic::receipt::{Proof, ProofError, Proved, Weakness};
use synod_client_logic::{Destination, Outcome};
use synod_etcd::history::{HistoryAnswer, HistoryRequest};
use synod_etcd::{Answer, Error, KeyRange, MAX_KEY_BYTES, RangeRequest, Revision};
use synod_kernel::Encode;
use synod_kv::Operation;
use synod_state::Refusal;
use synod_stores::name::Store;

/// How often a page is asked for, and how often a range is begun, at most.
const ATTEMPTS: usize = 4;

/// What to prove.
#[derive(Clone)]
enum Wanted {
    Key(Bytes),
    Author(Bytes),
    Span(Span),
}

pub(super) fn run(arguments: &Make) -> Result<(), Failure> {
    let wanted = match Wanted::of(&arguments.subject)? {
        Wanted::Key(key) if arguments.author && key.len() > MAX_KEY_BYTES => {
            return Err(misuse(format_args!(
                "a key has at most {MAX_KEY_BYTES} bytes, so nobody has written this one"
            )));
        }
        Wanted::Key(key) if arguments.author => Wanted::Author(key),
        wanted => wanted,
    };
    let target = file::target(&arguments.out)?;
    let (proved, claim) = session::block_on(async {
        let session = Session::open(&arguments.dir, arguments.timeout).await?;
        if arguments.author {
            Auditor::of(session.client.clone())?.check_store()?;
        }
        for _ in 0..ATTEMPTS {
            if let Some(proved) = read(&session, wanted.clone(), arguments.rev.map(Revision::new)).await? {
                match Claim::of(proved.executions()) {
                    Claim::Executed => {}
                    Claim::Value { .. } if arguments.author => {
                        let why = "the value has no author, because it is older than the retention or than a restore";
                        return Err(Failure::new(Cause::Failed, why));
                    }
                    claim => return Ok((proved, claim)),
                }
            }
        }
        let sentence = format_args!(
            "the store changed between the pages of this range, {ATTEMPTS} times; prove a smaller range, or try again \
             when nobody writes"
        );
        Err(Failure::new(Cause::Failed, sentence))
    })?;
    target.write(&proved.proof().to_file())?;
    let report = ProofReport::new(&proved, &claim);
    if arguments.json {
        return output::print_json(&report);
    }
    report.print()?;
    say(format_args!("\nWrote the proof to {}.", target.name()))?;
    let allow = allowing(proved.weaknesses());
    let verify = format_args!("proof verify {} --descriptor descriptor.toml{allow}", advised(&arguments.out));
    next("Anybody who has the cluster's descriptor can verify it:", verify)
}

/// Reads all pages. None if the store or the epoch has changed between two of them.
async fn read(session: &Session, mut wanted: Wanted, mut at: Option<Revision>) -> Result<Option<Proved>, Failure> {
    let store = store_of(&session.cluster())?;
    let mut joined: Option<Proof> = None;
    let mut first_revision = None;
    loop {
        let proved = ask(session, wanted.operation(store, at)?).await?;
        let execution = &proved.executions()[0];
        let page = match Finding::of(execution) {
            Some(Finding::Whole(_)) => return Ok(Some(proved)),
            Some(Finding::Page(page)) => page,
            None => return Err(refused(&execution.steps[0].1)),
        };
        if *first_revision.get_or_insert(page.revision) != page.revision {
            return Ok(None);
        }
        let proof = match joined.map_or(Ok(proved.proof().clone()), |earlier| earlier.join(proved.proof().clone())) {
            Ok(proof) => proof,
            Err(ProofError::MixedEpochs) => return Ok(None),
            Err(why) => return Err(Failure::new(Cause::Failed, format_args!("{why}; prove a smaller range"))),
        };
        let (Some(from), Wanted::Span(span)) = (page.next, &mut wanted) else {
            return proof.verify(proved.chain(), &Weakness::ALL).map(Some).map_err(unproved);
        };
        span.from = from;
        joined = Some(proof);
        at = (store == Store::Etcd).then(|| Revision::new(page.revision.cast_signed()));
    }
}

/// The receipt of one read.
async fn ask(session: &Session, operation: Bytes) -> Result<Proved, Failure> {
    for _ in 0..ATTEMPTS {
        let asked = session.client.call_with_receipt(vec![operation.clone()], Destination::Primary).await;
        match asked.map_err(|error| Failure::new(Cause::Failed, error))? {
            (Outcome::Committed { seq, .. }, receipt) => {
                session.newest.vouched(seq.get())?;
                return receipt.map_err(unproved);
            }
            // Replicas keep no long results for a request that is repeated. A read can be made again.
            (Outcome::Rejected(Refusal::ResultForgotten { .. }), _) => {}
            (Outcome::Rejected(why), _) => {
                let sentence = format_args!("the replicas refused the read: {why}");
                return Err(session.refusal_of_key().unwrap_or_else(|| Failure::new(Cause::Failed, sentence)));
            }
            (Outcome::Unavailable | Outcome::Unknown, _) => break,
        }
    }
    let sentence = "too few replicas answered, so there is no proof; `status` shows which of them are up";
    Err(session.refusal_of_key().unwrap_or_else(|| Failure::new(Cause::Unreachable, sentence)))
}

impl Wanted {
    fn of(subject: &Subject) -> Result<Self, Failure> {
        let bytes = |text: &OsString| Bytes::copy_from_slice(text.as_bytes());
        match (&subject.key, &subject.prefix, subject.range.as_deref()) {
            (Some(key), ..) if key.is_empty() => Err(misuse("the key is empty; --prefix '' proves the whole store")),
            (Some(key), ..) => Ok(Self::Key(bytes(key))),
            (_, Some(prefix), _) => Ok(Self::Span(Span::with_prefix(bytes(prefix)))),
            (.., Some([from, to])) if from < to => Ok(Self::Span(Span { from: bytes(from), to: Some(bytes(to)) })),
            _ => Err(misuse("--range: FROM must come before TO, because the range ends before TO")),
        }
    }

    /// The read that begins with the first wanted key. No argument contains a zero byte, so no span ends with the
    /// single one that means "no end" in etcd's notation.
    fn operation(&self, store: Store, at: Option<Revision>) -> Result<Bytes, Failure> {
        let least = Bytes::from_static(b"\0");
        let range = match (store, self.clone()) {
            (_, Self::Author(key)) => return Ok(HistoryRequest::Author { key }.to_bytes().into()),
            (Store::KeyValue, _) if at.is_some() => {
                return Err(misuse(
                    "--revision needs etcd's data model; the key-value store keeps only its newest revision",
                ));
            }
            (Store::KeyValue, Self::Key(key)) => return plain(&Operation::Get { key }),
            (Store::KeyValue, Self::Span(Span { from, to })) => return plain(&Operation::Range { from, to, limit: 0 }),
            (Store::Etcd, Self::Key(key)) => KeyRange::one(key),
            (Store::Etcd, Self::Span(Span { from, to })) => {
                KeyRange { key: from.max(least.clone()), range_end: to.unwrap_or(least) }
            }
        };
        let request = RangeRequest { range, revision: at.unwrap_or_default(), ..RangeRequest::default() };
        Ok(synod_etcd::Operation::Range(request).to_bytes().into())
    }
}

fn plain(operation: &Operation) -> Result<Bytes, Failure> {
    operation.check().map_err(misuse)?;
    Ok(operation.to_bytes().into())
}

/// The failure for a result that says nothing about keys.
fn refused(result: &Bytes) -> Failure {
    if let Some(HistoryAnswer::Refused(why)) = HistoryAnswer::parse(result) {
        return Failure::new(Cause::Failed, why);
    }
    let why = match (Answer::parse(result), synod_kv::Answer::parse(result)) {
        (Ok(Answer::Refused(Error::PermissionDenied)), _) => {
            "this client may not read all that it was asked to prove; an administrator can give it the right".to_owned()
        }
        (Ok(Answer::Refused(Error::Compacted)), _) => "this revision is compacted; prove a later one".to_owned(),
        (Ok(Answer::Refused(Error::FutureRevision)), _) => "the store has not reached this revision yet".to_owned(),
        (_, Ok(synod_kv::Answer::Invalid(why))) => format!("the store refused: {why}"),
        _ => return refusal(result).unwrap_or_else(crate::kv::nonsense),
    };
    Failure::new(Cause::Failed, why)
}

fn unproved(why: ProofError) -> Failure {
    Failure::new(Cause::Unverified, format_args!("the replicas' answer makes no proof: {why}"))
}
