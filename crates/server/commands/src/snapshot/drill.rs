//! `synod snapshot drill`: restores a backup into a temporary cluster of one replica, and reads it there.

use super::first::First;
use super::restore::{self, Choices};
use super::verify::{OpenBackup, lacks_history, open_backup};
use crate::arguments::parse_duration;
use crate::ceremony::text::{now_ms, refused, say, unusable};
use crate::failure::{Cause, Failure};
use crate::files::input::is_stream;
use crate::files::metrics::{self, Gauge};
use crate::proof::allowed::{Allowed, allowing};
use crate::reporting::{Reporting, path_json, warn};
use crate::session::block_on;
use crate::trust::Trust;
use crate::{genesis, keyring, output};
use clap::Args;
use serde_json::{Value, json};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::{Duration, SystemTime};
use std::{env, io};
use synod_client::snapshot::Extent;
use synod_terminal::cleanup::Cleanup;
use synod_terminal::temporary::TemporaryFolder;

/// How often to look whether the replica has ended.
const PAUSE: Duration = Duration::from_millis(100);

/// The arguments of `synod snapshot drill`.
#[derive(Args, Debug)]
#[command(after_help = "\
It verifies the backup, restores it, starts one replica on this machine, and
reads every key there. It does not touch the real cluster, and leaves nothing
behind. TMPDIR needs room for several times the current keys.

Examples:
  synod snapshot drill nightly.snapshot --descriptor descriptor.toml
  synod snapshot drill backups --descriptor backup --shares shares/*.toml

Exit codes:
  0   the backup can be restored
  1   the restored cluster lacks keys, or a value cannot be decrypted
  3   its replica has not answered
  4   the backup is damaged or forged, lacks its history, or has a weakness
      that --allow does not name")]
pub struct Drill {
    /// The backup, or a folder in which the newest file that ends with .snapshot is taken
    file: PathBuf,
    #[command(flatten)]
    trust: Trust,
    /// Accept a backup without the history, as `snapshot save --current` makes it
    #[arg(long)]
    current: bool,
    #[command(flatten)]
    allowed: Allowed,
    /// Also decrypt every value of one owner with these shares
    #[arg(long, value_name = "SHARE", num_args = 1..)]
    shares: Vec<PathBuf>,
    /// How long to wait for the replica to load the state, and for each of its answers
    #[arg(long, value_name = "TIME", default_value = "30m", value_parser = parse_duration)]
    timeout: Duration,
    /// Keep the result in this file, for the textfile collector of Prometheus' node exporter
    #[arg(long, value_name = "FILE")]
    metrics_file: Option<PathBuf>,
    #[command(flatten)]
    reporting: Reporting,
}

pub(super) fn run(arguments: &Drill) -> Result<(), Failure> {
    arguments.reporting.run(|| {
        let Some(path) = &arguments.metrics_file else { return drill(arguments) };
        // A drill that never comes to its end has to raise an alert, too.
        metrics::initialize(path, &gauges(0, 0))?;
        let result = drill(arguments);
        let written = metrics::write(path, &gauges(now_ms() / 1000, result.is_err().into()));
        result.and_then(|report| written.map(|()| report))
    })
}

fn gauges(seconds: u64, failed: u64) -> [Gauge; 2] {
    [
        Gauge { name: "synod_drill_timestamp_seconds", help: "When the last drill ended", value: seconds },
        Gauge { name: "synod_drill_failed", help: "1 if the last drill failed", value: failed },
    ]
}

fn drill(arguments: &Drill) -> Result<Value, Failure> {
    let backup = newest(&arguments.file)?;
    if is_stream(&backup) {
        return Err(unusable(&backup, "a drill reads the backup twice, so it needs a file"));
    }
    let OpenBackup { reader, weaknesses, .. } = open_backup(&backup, &arguments.trust)?;
    if !arguments.current && reader.extent() == Extent::Current {
        return Err(lacks_history(&backup));
    }
    arguments.allowed.check(&backup, &weaknesses)?;
    let folder = TemporaryFolder::new("synod-drill-").map_err(|error| refused(&env::temp_dir(), &error))?;
    let _cleanup = Cleanup::on_signal(folder.path())?;
    let path = folder.path().join("first.state");
    let descriptor = &arguments.trust.descriptor;
    if !restore::make_at(SystemTime::now(), &backup, descriptor, &Choices::of_drill(), &path)? {
        return Err(unusable(&backup, "this machine's clock is behind that of the backup; set it"));
    }
    let first = First::read(&path)?;
    let Some(expected) = first.summary().keys_of_etcd() else {
        let command = format!("snapshot verify{}", allowing(&weaknesses));
        let why = format!("a drill needs etcd's data model; check this backup with `{} {command}`", output::program());
        return Err(unusable(&backup, why));
    };
    let cluster = genesis::make_single(&folder.path().join("cluster"), &first)?;
    let log = folder.path().join("log");
    let mut replica = Replica::start(&cluster.replicas[0], &log).map_err(|error| refused(&log, &error))?;
    let reading = keyring::read_restored(&cluster.client, &arguments.shares, arguments.timeout);
    let read = block_on(async {
        tokio::select! {
            read = reading => read,
            failure = replica.end(&log) => Err(failure),
        }
    })?;
    if read.keys != expected {
        let why = format_args!("the backup has {expected} keys, and the restored cluster {}", read.keys);
        return Err(Failure::new(Cause::Failed, why));
    }
    if !read.untried.is_empty() {
        let prefixes = keyring::listed(&read.untried);
        warn(format_args!("No shares were tried for the encrypted values below {prefixes}. --shares does that."))?;
    }
    let keys = if expected == 1 { "its only key".to_owned() } else { format!("all its {expected} keys") };
    say(format_args!("{} was restored, and the cluster has served {keys}.", output::typed(&backup)))?;
    let untried: Vec<_> = read.untried.iter().map(|prefix| output::Text(prefix)).collect();
    Ok(json!({ "outcome": "done", "file": path_json(&backup), "keys": expected, "untried_prefixes": untried }))
}

/// The file itself, or the snapshot in a folder that was written last.
fn newest(path: &Path) -> Result<PathBuf, Failure> {
    if !path.is_dir() {
        return Ok(path.to_owned());
    }
    let mut snapshots = Vec::new();
    for entry in fs::read_dir(path).map_err(|error| refused(path, &error))? {
        let file = entry.map_err(|error| refused(path, &error))?.path();
        if file.extension().is_some_and(|ending| ending == "snapshot") {
            let written = file.metadata().and_then(|it| it.modified()).map_err(|error| refused(&file, &error))?;
            snapshots.push((written, file));
        }
    }
    let newest = snapshots.into_iter().max().map(|(_, file)| file);
    newest.ok_or_else(|| unusable(path, "this folder has no file that ends with .snapshot"))
}

/// The process of the replica. It ends with this command, however that ends, because its input is closed then.
struct Replica(Child);

impl Replica {
    fn start(folder: &Path, log: &Path) -> io::Result<Self> {
        let mut command = Command::new(env::current_exe()?);
        command.args(["start", "--until-stdin-closes", "--dir"]).arg(folder);
        command.stdin(Stdio::piped()).stdout(Stdio::null()).stderr(File::create(log)?).spawn().map(Self)
    }

    /// Waits until the replica ends by itself, and says why it has.
    async fn end(&mut self, log: &Path) -> Failure {
        while matches!(self.0.try_wait(), Ok(None)) {
            tokio::time::sleep(PAUSE).await;
        }
        let log = fs::read_to_string(log).unwrap_or_default();
        let last_words = log.lines().last().unwrap_or_default();
        Failure::new(Cause::Failed, format_args!("the replica of the restored cluster has ended: {last_words}"))
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        // It may have ended already. Its folder is removed next, so nothing has to be saved.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[cfg(test)]
mod tests;
