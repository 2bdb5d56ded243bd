//! `synod kv import`: writes many keys from standard input, with several requests in flight.
//!
//! A key is printed only when f+1 replicas have signed the result of its write. Unanswered requests are sent again with
//! the same id, so each happens at most once, even if every replica crashes in between.

mod lines;
mod tables;
mod tally;
mod waiting;
mod writes;

use super::Kv;
use super::arguments::ImportArguments;
use super::report::Style;
use super::text;
use crate::failure::{Cause, Failure};
use crate::interrupts::{INTERRUPTED, Interrupts};
use crate::output::{self, Layout, Text};
use crate::requests;
use crate::session::{self, SUSPENDED, Session};
use crate::stderr::tell;
use crate::store::explained_refusal;
use crate::store::store_of;
use lines::{Form, Line, Lines};
use serde::Serialize;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::process;
use std::thread;
use std::time::Duration;
use synod_client::{Client, CompletedCall};
use synod_client_logic::{Destination, Outcome};
use synod_folders::ClientFolder;
use synod_keyring::Keyring;
use synod_kv::Revision;
use synod_state::Refusal;
use tally::Tally;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::Instant;
use waiting::Waiting;
use writes::{Effect, Leases};

/// Requests in flight at once; well below what a client session allows.
const REQUESTS_MAX: usize = 16;
/// Lines in one request, at most.
const REQUEST_LINES: usize = 64;
/// Lines that were read but not sent yet, at most.
const QUEUE_MAX: usize = 256;
/// How long to wait for an answer before sending the request again, to all replicas.
const ATTEMPT: Duration = Duration::from_secs(4);

/// The acknowledged writes of one request.
struct Written {
    /// The keys, each with the revision of its write.
    keys: Vec<(Vec<u8>, Revision)>,
    /// The keys that the store has left as they are, because they have a lease.
    leased: Vec<Vec<u8>>,
    seq: u64,
    /// Why the store has not carried out the others, if there are any.
    refused: Option<Failure>,
}

#[derive(Serialize)]
struct Json<'a> {
    key: Text<'a>,
    revision: u64,
    seq: u64,
}

/// Writes every line of standard input.
pub(super) fn run(arguments: &Kv, options: &ImportArguments) -> Result<(), Failure> {
    let leases = if options.without_leases { Leases::Dropped } else { Leases::Respected };
    let form = match options {
        ImportArguments { jsonl: true, .. } => Form::Json,
        ImportArguments { as_is: true, .. } => Form::AsIs,
        ImportArguments { .. } => Form::Unknown,
    };
    let folder = ClientFolder::open(&arguments.dir)?;
    let service = store_of(folder.cluster())?;
    let keyring = Keyring::of(&folder)?;
    let input = io::stdin().as_fd().try_clone_to_owned().map(File::from).map_err(lines::unreadable)?;
    let lines_of =
        |input| Lines::new(BufReader::new(input), form, service).encrypting(keyring.clone()).with_leases(leases);
    check(&input, lines_of)?;
    let reader = lines_of(input);
    let (sender, lines) = mpsc::channel(QUEUE_MAX);
    let read = move || send(reader, &sender);
    let spawned = thread::Builder::new().name("stdin".to_owned()).spawn(read);
    spawned.map_err(lines::unreadable)?;
    session::block_on(async {
        let attempt = ATTEMPT.min(arguments.timeout);
        let session = Session::open_for(&arguments.dir, attempt, arguments.timeout).await?;
        write_all(arguments, &session, lines).await
    })
}

/// Checks all lines of a file before any of them is written. Other inputs, such as pipes, can be read only once, so
/// they are not checked beforehand.
fn check(mut input: &File, lines_of: impl Fn(File) -> Lines<BufReader<File>>) -> Result<(), Failure> {
    if !input.metadata().map_err(lines::unreadable)?.is_file() {
        return Ok(());
    }
    // A shell may have read the beginning of the file already.
    let start = input.stream_position().map_err(lines::unreadable)?;
    let mut lines = lines_of(input.try_clone().map_err(lines::unreadable)?);
    while lines.next().map_err(|why| why.and("nothing was written"))?.is_some() {}
    input.seek(SeekFrom::Start(start)).map(drop).map_err(lines::unreadable)
}

/// Sends lines to `sender` until the input ends, a line is invalid, or the receiver is gone.
fn send(mut lines: Lines<impl BufRead>, sender: &mpsc::Sender<Result<Line, Failure>>) {
    while let Some(line) = lines.next().transpose() {
        for remark in lines.remarks() {
            tell!("{remark}");
        }
        let is_last = line.is_err();
        if sender.blocking_send(line).is_err() || is_last {
            return;
        }
    }
}

/// Sends lines as they arrive. After the first failure it sends nothing more, but waits for the requests in flight.
async fn write_all(
    arguments: &Kv,
    session: &Session,
    mut lines: mpsc::Receiver<Result<Line, Failure>>,
) -> Result<(), Failure> {
    let mut interrupts = Interrupts::new()?;
    let (mut in_flight, mut batch, mut waiting) = (JoinSet::new(), Vec::new(), Waiting::default());
    let mut tally = Tally::default();
    let (mut failure, mut is_open, mut is_interrupted) = (None, true, false);
    while is_open || !in_flight.is_empty() || !waiting.is_empty() {
        // One read can return lines for more requests than may be in flight.
        while in_flight.len() < REQUESTS_MAX
            && let Some(bundle) = waiting.next()
        {
            let (client, all) = (session.client.clone(), arguments.all);
            let (attempt, timeout) = (session.request_timeout, arguments.timeout);
            let destination = if all { Destination::All } else { Destination::Primary };
            in_flight.spawn(async move { write(&client, bundle, destination, attempt, timeout).await });
        }
        tokio::select! {
            count = lines.recv_many(&mut batch, REQUEST_LINES), if is_open && waiting.is_empty() => {
                is_open = count > 0;
                let (good, bad) = split(batch.drain(..));
                if bad.is_some() {
                    (failure, is_open) = (failure.or(bad), false);
                }
                let (skipped, wanted): (Vec<_>, Vec<_>) = good.into_iter().partition(|line| line.is_skipped);
                tally.skipped += skipped.len() as u64;
                waiting.extend(wanted);
            }
            Some(ended) = in_flight.join_next(), if !in_flight.is_empty() => {
                let why = match ended.map_err(|error| Failure::new(Cause::Internal, error))? {
                    Ok(bundle) => {
                        tally.written += bundle.keys.len() as u64;
                        for key in &bundle.leased {
                            tally.note_leased(key);
                        }
                        waiting.complete(bundle.keys.iter().map(|(key, _)| key).chain(&bundle.leased));
                        acknowledge(&bundle, arguments)?;
                        bundle.refused.or(session.newest.vouched(bundle.seq).err())
                    }
                    Err(why) => Some(why),
                };
                if why.is_some() {
                    waiting.clear();
                    (failure, is_open) = (failure.or(why), false);
                }
            }
            signal = interrupts.next() => {
                if !is_interrupted {
                    if !in_flight.is_empty() {
                        tell!("{signal}: waiting for the writes that were sent; a second signal ends at once");
                    }
                    waiting.clear();
                    let why = Failure::new(Cause::Failed, format_args!("ended by {signal}"));
                    (failure, is_open, is_interrupted) = (failure.or(Some(why)), false, true);
                } else if signal != "SIGHUP" {
                    // Closing a terminal can raise SIGHUP more than once; that does not mean that the user wants to end
                    // at once.
                    process::exit(INTERRUPTED);
                }
            }
        }
    }
    if let Some(why) = &failure
        && why.cause() == Cause::Unreachable
        && let Some(full) = session.full_disks().await
    {
        failure = failure.map(|why| why.and(full));
    }
    tally.conclude(failure)
}

/// The lines before the first invalid one, and the error for that one.
fn split(batch: impl Iterator<Item = Result<Line, Failure>>) -> (Vec<Line>, Option<Failure>) {
    let mut good = Vec::new();
    for line in batch {
        match line {
            Ok(line) => good.push(line),
            Err(failure) => return (good, Some(failure)),
        }
    }
    (good, None)
}

/// Prints the keys whose writes are acknowledged.
fn acknowledge(bundle: &Written, arguments: &Kv) -> Result<(), Failure> {
    let style = Style::of(arguments);
    let mut lines = Vec::new();
    for (key, revision) in &bundle.keys {
        if arguments.json {
            let line = Json { key: Text(key), revision: revision.get(), seq: bundle.seq };
            lines.extend(output::json_line(&line).into_bytes());
        } else {
            // A key from a JSON line may contain the end of a line; it is escaped so that it stays on one line.
            let style = if text::obstacle(key, &[]).is_some() { Style::Escaped } else { style };
            lines.extend_from_slice(&style.show(key, Layout::Cell));
            lines.push(b'\n');
        }
    }
    output::show_bytes(&lines).map(drop)
}

/// Writes lines as one request. Each attempt takes at most `attempt`; no attempt starts that would end much later than
/// `timeout` after the first.
async fn write(
    client: &Client,
    bundle: Vec<Line>,
    destination: Destination,
    attempt: Duration,
    timeout: Duration,
) -> Result<Written, Failure> {
    let last = Instant::now() + timeout.saturating_sub(attempt / 2);
    let (keys, operations): (Vec<_>, Vec<_>) = bundle.into_iter().map(|line| (line.key, line.operation)).unzip();
    loop {
        let completed = requests::submit(client, &operations, destination).await;
        let mut completed = completed.map_err(|error| Failure::new(Cause::Failed, error))?;
        while completed.outcome == Outcome::Unknown && Instant::now() < last && !client.is_suspended() {
            completed = client.retry(completed.ticket).await.map_err(|error| Failure::new(Cause::Internal, error))?;
        }
        let CompletedCall { outcome, .. } = completed;
        match outcome {
            Outcome::Unavailable if client.is_suspended() => return Err(Failure::new(Cause::Failed, SUSPENDED)),
            // It was never sent, so it may be submitted again as a new request.
            Outcome::Unavailable if Instant::now() < last => {}
            outcome => return interpret(client, outcome, keys, timeout).await,
        }
    }
}

/// Turns the outcome of a request into the result of its writes.
async fn interpret(
    client: &Client,
    outcome: Outcome,
    keys: Vec<Vec<u8>>,
    timeout: Duration,
) -> Result<Written, Failure> {
    let count = keys.len();
    match outcome {
        Outcome::Committed { seq, results, .. } => {
            if results.len() != count {
                return Err(nonsense());
            }
            let mut written =
                Written { keys: Vec::with_capacity(count), leased: Vec::new(), seq: seq.get(), refused: None };
            for (key, result) in keys.into_iter().zip(&results) {
                match writes::effect(result) {
                    Ok(Effect::Written(revision)) => written.keys.push((key, revision)),
                    Ok(Effect::Leased) => written.leased.push(key),
                    Err(why) if written.refused.is_none() => {
                        written.refused = Some(explained_refusal(client, result).await.unwrap_or(why));
                    }
                    Err(_) => {}
                }
            }
            Ok(written)
        }
        Outcome::Rejected(refusal) => Err(match refusal {
            Refusal::SessionEvicted { .. } | Refusal::Stale { .. } | Refusal::ResultForgotten { .. } => Failure::new(
                Cause::Unreachable,
                format_args!("THE OUTCOME OF {count} OR MORE WRITES IS UNKNOWN; the cluster says: {refusal}"),
            ),
            Refusal::SessionNeverOpened { .. } | Refusal::TooFarAhead | Refusal::DifferentBody => {
                Failure::new(Cause::Failed, format_args!("the cluster refused a request: {refusal}"))
            }
        }),
        Outcome::Unavailable => Err(Failure::new(
            Cause::Unreachable,
            format_args!("too few replicas answered within {timeout:?}: {count} or more lines were not sent"),
        )),
        Outcome::Unknown => Err(Failure::new(
            Cause::Unreachable,
            format_args!(
                "too few replicas answered alike within {timeout:?}: THE OUTCOME OF {count} OR MORE WRITES IS UNKNOWN"
            ),
        )),
    }
}

fn nonsense() -> Failure {
    let sentence = "enough replicas vouch for an answer that no key-value store gives to a write: this cluster runs \
                    another service or version, or more replicas lie than it tolerates";
    Failure::new(Cause::Unverified, sentence)
}
