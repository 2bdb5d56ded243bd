//! `synod snapshot save`: fetches a certified state from a running cluster.

use super::output::Output;
use super::summary::{self, size};
use crate::arguments::{CLIENT_FOLDER, parse_duration};
use crate::ceremony::connection;
use crate::ceremony::text::{misuse, now_ms, say, shown};
use crate::failure::{Cause, Failure};
use crate::files::metrics::{self, Gauge};
use crate::files::{Place, Target};
use crate::output::{self, Layout};
use crate::progress::{APART, ProgressLines};
use crate::session::{MAYBE_RESTORED, block_on};
use crate::stderr::tell;
use clap::Args;
use serde_json::json;
use std::path::PathBuf;
use std::pin::pin;
use std::time::{Duration, Instant};
use synod_client::snapshot::{Download, Progress, SaveError};
use synod_client_logic::receipt::Weakness;
use synod_folders::DESCRIPTOR_FILE;
use synod_kernel::descriptor::Cluster;
use synod_stores::name::Store;

/// An output that stands still for so long is the likely cause if the replicas give up, which they do after 30 s.
const STALL: Duration = Duration::from_secs(20);

/// The arguments of `synod snapshot save`.
#[derive(Args, Debug)]
#[command(after_help = "\
The file has every write that was acknowledged before the command began. It
gets its name only when it is whole, and then replaces an earlier snapshot of
the same cluster. Any other snapshot of that name is kept under another name.
After an interruption FILE.partial stays, and the same command fetches only what
is still missing or has changed. The file is not encrypted.

A restore verifies the file by the descriptor.toml in the client's folder, so
keep a copy of that on another machine, and renew it after each change.

With --current the file lacks the history. It restores to the same keys, and its
size follows those keys alone. An interrupted attempt then begins anew.

A file that exists keeps its owner and mode, and a symbolic link stays. An empty
file or a pipe is written directly, and has a whole snapshot only if the exit
code is 0. With - the report goes to standard error, if that is a terminal or
--json is given.

Examples:
  synod snapshot save nightly.snapshot --dir cluster/client
  synod snapshot save hourly.snapshot --current --dir cluster/client
  synod snapshot save - --dir cluster/client | zstd > nightly.snapshot.zst")]
pub struct Save {
    /// The file to write, or - for standard output
    file: PathBuf,
    /// The folder of a client with the right --snapshots; without joint governance, of one that may read all keys
    #[arg(long, default_value = CLIENT_FOLDER)]
    dir: PathBuf,
    /// Save only the current state of a store with etcd's data model, without its history
    #[arg(long)]
    current: bool,
    /// How long to wait for a request, and for the replicas to save a checkpoint. Each chunk of the state may take as
    /// long, but at least 30s
    #[arg(long, value_name = "TIME", default_value = "30s", value_parser = parse_duration)]
    timeout: Duration,
    /// Keep the time of the last good backup in this file, for the textfile collector of Prometheus' node exporter
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
    /// Report as JSON
    #[arg(long)]
    json: bool,
}

pub(super) fn run(arguments: &Save) -> Result<(), Failure> {
    // Huge pages would more than double the memory of this command, and make it no faster.
    #[cfg(target_os = "linux")]
    let _ = rustix::thread::disable_transparent_huge_pages(true);
    let Some(path) = &arguments.metrics_file else { return block_on(save(arguments)) };
    // Backups that have never succeeded have to raise the alert, too.
    metrics::initialize(path, &[last_success(0)])?;
    block_on(save(arguments))?;
    metrics::write(path, &[last_success(now_ms() / 1000)])
}

fn last_success(seconds: u64) -> Gauge {
    Gauge { name: "synod_backup_success_timestamp_seconds", help: "When the last good backup ended", value: seconds }
}

async fn save(Save { file, dir, current, timeout, json, .. }: &Save) -> Result<(), Failure> {
    let target = Target::of(file)?;
    let folder = connection::open(dir).await?;
    let begun = Instant::now();
    if *current {
        check_has_history(folder.cluster())?;
    }
    let mut output = if *current { Output::create(&target)? } else { Output::resume(&target)? };
    let client = connection::connect(&folder, *timeout).await?;
    let mut lines = ProgressLines::new();
    let beginning = Download::begin(&folder, &client, *timeout);
    let mut download = match waiting(&mut lines, "a signed checkpoint", beginning).await {
        Err(_) if client.is_shut_out() => return Err(connection::shut_out()),
        Err(_) if client.connected().is_empty() => {
            return Err(Failure::new(Cause::Unreachable, format_args!("no replica can be reached; {MAYBE_RESTORED}")));
        }
        begun => begun.map_err(|error| failure(&error, "Nothing was fetched. Run the command again."))?,
    };
    drop(client);
    if *current {
        // The cluster may have changed its service since the folder was opened.
        check_has_history(download.chain().current())?;
        download.leave_history_out(&synod_etcd::current_state());
    } else if let Some(earlier) = output.earlier() {
        tell!("continuing an interrupted attempt: only what differs from it is fetched");
        download.reuse(earlier);
    }
    let mut longest_write = Duration::ZERO;
    loop {
        let Progress { entries, total, bytes, .. } = download.progress();
        // Nobody knows in advance how many entries the current state has.
        let of_total = if *current || total == 0 { String::new() } else { format!(" of {total}") };
        let so_far = format!("{} so far: {entries}{of_total} entries", size(bytes));
        lines.tell(&so_far);
        let next = waiting(&mut lines, "the next chunk, which may take 30 s or more", download.next()).await;
        let next = next.map_err(|error| {
            let then = if output.is_resumable() { "fetches only what is missing" } else { "begins anew" };
            interruption(&error, longest_write, &format!("Fetched {so_far}. Run the command again; it {then}."))
        });
        let Some(bytes) = next? else { break };
        let writing = Instant::now();
        output.write(&bytes)?;
        longest_write = longest_write.max(writing.elapsed());
    }
    output.finish()?;
    for (position, complaint) in download.complaints() {
        tell!("warning: replica {position} was not asked further: {}", shown(complaint));
    }
    let cluster = download.chain().current();
    let Progress { bytes, received, .. } = download.progress();
    if *json {
        let mut report = summary::report(cluster, download.certificate(), bytes);
        report["received_bytes"] = json!(received);
        report["current_only"] = json!(current);
        return output::print_json(&report);
    }
    if matches!(target.place(), Place::Standard) && !lines.is_watched() {
        return Ok(());
    }
    let weaknesses = Weakness::of_epoch(cluster).into_iter().collect();
    let proved = summary::proved(cluster, download.certificate(), &weaknesses);
    let seconds = begun.elapsed().as_secs_f32();
    say(format_args!("Saved {} to {} in {seconds:.1} s. {proved}", size(bytes), target.name()))?;
    let descriptor = output::typed(folder.path().join(DESCRIPTOR_FILE));
    say(format_args!("Keep a copy of {descriptor} on another machine. A restore verifies the file by it."))
}

/// Awaits `work`, and tells a person meanwhile what the command is waiting for.
async fn waiting<T>(lines: &mut ProgressLines, what: &str, work: impl Future<Output = T>) -> T {
    let begun = Instant::now();
    let mut work = pin!(work);
    loop {
        match tokio::time::timeout(APART, &mut work).await {
            Ok(result) => return result,
            Err(_) => lines.tell(format_args!("waited {} s for {what}", begun.elapsed().as_secs())),
        }
    }
}

fn check_has_history(cluster: &Cluster) -> Result<(), Failure> {
    match Store::of_service(cluster.service()) {
        Some(Store::Etcd) => Ok(()),
        Some(Store::KeyValue) | None => Err(misuse("--current is for stores with etcd's data model; leave it out")),
    }
}

fn interruption(error: &SaveError, longest_write: Duration, advice: &str) -> Failure {
    if longest_write < STALL {
        return failure(error, advice);
    }
    let seconds = longest_write.as_secs();
    let why = format!("the output took nothing for {seconds} s, and the replicas wait for 30 s; save to a file first");
    Failure::new(Cause::Disk, why)
}

fn failure(error: &SaveError, advice: &str) -> Failure {
    let text = output::escaped(error.to_string().as_bytes(), Layout::Lines);
    match error {
        SaveError::NotAllowed => Failure::new(Cause::Configuration, text),
        SaveError::NoQuorum | SaveError::Uncertified(_) | SaveError::Interrupted(_) => {
            Failure::new(Cause::Unreachable, format!("{text}\n{advice}"))
        }
    }
}
