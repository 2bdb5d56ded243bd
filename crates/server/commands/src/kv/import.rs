//! `synod kv import`: writes many keys from standard input, with several requests in flight.
//!
//! A key is printed only when f+1 replicas have signed the result of its write. Unanswered requests are sent again with
//! the same id, so each happens at most once, even if every replica crashes in between.

mod cells;
mod lines;
mod tally;
mod waiting;
mod writer;
mod writes;

use super::Kv;
use super::arguments::ImportArguments;
use super::report::Style;
use super::text;
use crate::failure::{Cause, Failure};
use crate::interrupts::{INTERRUPTED, Interrupts};
use crate::output::{self, Layout, Text};
use crate::session::{self, Session};
use crate::stderr::tell;
use crate::store::store_of;
use lines::{Form, Line, Lines};
use serde::Serialize;
use std::fs::File;
use std::io::{self, BufRead, BufReader, Seek, SeekFrom};
use std::os::fd::AsFd;
use std::process;
use std::sync::Arc;
use std::thread;
use std::time::Duration;
use synod_client_logic::Destination;
use synod_folders::ClientFolder;
use synod_keyring::Follower;
use tally::Tally;
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use waiting::Waiting;
use writer::{Writer, Written};
use writes::Leases;

/// Requests in flight at once; well below what a client session allows.
const REQUESTS_MAX: usize = 16;
/// Lines in one request, at most.
const REQUEST_LINES: usize = 64;
/// Lines that were read but not sent yet, at most.
const QUEUE_MAX: usize = 256;
/// How long to wait for an answer before sending the request again, to all replicas.
const ATTEMPT: Duration = Duration::from_secs(4);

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
        ImportArguments { quoted: true, .. } => Form::Quoted,
        ImportArguments { .. } => Form::Unknown,
    };
    let folder = ClientFolder::open(&session::client_folder(&arguments.dir)?)?;
    let service = store_of(folder.cluster())?;
    let keyring = Follower::open(&folder)?;
    let input = io::stdin().as_fd().try_clone_to_owned().map(File::from).map_err(lines::unreadable)?;
    let lines_of = |input| Lines::new(BufReader::new(input), form, service).with_leases(leases);
    check(&input, lines_of)?;
    let reader = lines_of(input);
    let (sender, lines) = mpsc::channel(QUEUE_MAX);
    let read = move || send(reader, &sender);
    let spawned = thread::Builder::new().name("stdin".to_owned()).spawn(read);
    spawned.map_err(lines::unreadable)?;
    session::block_on(async {
        let attempt = ATTEMPT.min(arguments.timeout);
        let session = Session::open_for(&arguments.dir, attempt, arguments.timeout).await?;
        let writer = Writer {
            client: session.client.clone(),
            keyring,
            service,
            leases,
            destination: if arguments.all { Destination::All } else { Destination::Primary },
            attempt: session.request_timeout,
            timeout: arguments.timeout,
        };
        write_all(arguments, &session, Arc::new(writer), lines).await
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
    writer: Arc<Writer>,
    mut lines: mpsc::Receiver<Result<Line, Failure>>,
) -> Result<(), Failure> {
    let mut interrupts = Interrupts::new()?;
    let mut in_flight = JoinSet::new();
    let mut batch = Vec::new();
    let mut waiting = Waiting::default();
    let mut tally = Tally::default();
    let mut failure = None;
    let mut is_open = true;
    let mut is_interrupted = false;
    while is_open || !in_flight.is_empty() || !waiting.is_empty() {
        // One read can return lines for more requests than may be in flight.
        while in_flight.len() < REQUESTS_MAX
            && let Some(bundle) = waiting.next()
        {
            let writer = writer.clone();
            in_flight.spawn(async move { writer.write(bundle).await });
        }
        tokio::select! {
            count = lines.recv_many(&mut batch, REQUEST_LINES), if is_open && waiting.is_empty() => {
                is_open = count > 0;
                let (good, bad) = split(batch.drain(..));
                if bad.is_some() {
                    failure = failure.or(bad);
                    is_open = false;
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
                    failure = failure.or(why);
                    is_open = false;
                }
            }
            signal = interrupts.next() => {
                if !is_interrupted {
                    if !in_flight.is_empty() {
                        tell!("{signal}: waiting for the writes that were sent; a second signal ends at once");
                    }
                    waiting.clear();
                    let why = Failure::new(Cause::Failed, format_args!("ended by {signal}"));
                    failure = failure.or(Some(why));
                    is_open = false;
                    is_interrupted = true;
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
