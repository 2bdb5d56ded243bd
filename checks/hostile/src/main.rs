//! A client and attacks that were written from docs/reference/wire.md alone.
//!
//! They share no code with synod. That this client works shows that the document is complete, and the attacks send what
//! attackers outside the project could send. Attacks are limited in time, in their numbers and in processor time, and
//! address only the replicas in one descriptor, which must be marked as that of a development cluster.

mod attack;
mod channel;
mod client;
mod codec;
mod descriptor;
mod digest;
mod folder;
mod frame;
mod governance;
mod kv;
mod line;
mod pace;
mod reply;
mod request;
mod status;
mod tls;

use attack::hoards::{self, Hoard};
use attack::{Attack, Bounds};
use clap::{Args, Parser, Subcommand, ValueEnum};
use client::Client;
use folder::Folder;
use kv::Answer;
use std::io::{self, Write};
use std::path::PathBuf;
use std::process::ExitCode;
use std::sync::Arc;
use std::time::Duration;

/// A client for synod, written from docs/reference/wire.md alone, and attacks for tests.
#[derive(Debug, Parser)]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Debug, Subcommand)]
enum Command {
    /// Write a key; succeeds when f+1 replicas have signed the result.
    Put {
        /// The client's folder.
        #[arg(long)]
        dir: PathBuf,
        /// The key.
        key: String,
        /// The new value.
        value: String,
    },
    /// Read a key.
    Get {
        /// The client's folder.
        #[arg(long)]
        dir: PathBuf,
        /// The key.
        key: String,
    },
    /// Query the status of a replica.
    Status {
        /// The client's folder.
        #[arg(long)]
        dir: PathBuf,
        /// The replica, counted from 0.
        replica: usize,
    },
    /// Carry out an attack for a while, and report its counts as JSON.
    Attack {
        /// The attack.
        attack: Attack,
        #[command(flatten)]
        target: Target,
    },
    /// Make the replicas hold much memory for a while, and report the counts as JSON.
    Hoard {
        /// What they are to hold.
        hoard: Hoard,
        #[command(flatten)]
        target: Target,
    },
    /// List the attacks, one per line: the name, the share of its rate that an honest client must keep, and why.
    Attacks,
}

/// Whom to attack, and within which bounds.
#[derive(Debug, Args)]
struct Target {
    /// The folder of a client of a development cluster.
    #[arg(long)]
    dir: PathBuf,
    /// How long to attack, in seconds.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u64).range(1..=3600))]
    seconds: u64,
    /// The processor time that the attacker may use, in percent of one core.
    #[arg(long, value_name = "N", default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..=100))]
    processor: u32,
}

impl Target {
    fn open(&self) -> io::Result<(Arc<Folder>, Bounds)> {
        let folder = Arc::new(Folder::open(&self.dir)?);
        folder.descriptor.check_that_it_may_be_attacked()?;
        Ok((folder, Bounds { time: Duration::from_secs(self.seconds), processor: f64::from(self.processor) / 100.0 }))
    }
}

fn main() -> ExitCode {
    match run(Arguments::parse().command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            eprintln!("synod-hostile: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(command: Command) -> io::Result<()> {
    match command {
        Command::Put { dir, key, value } => {
            let answer = call(&dir, &kv::put(key.as_bytes(), value.as_bytes()))?;
            writeln!(io::stdout(), "{answer:?}")
        }
        Command::Get { dir, key } => match call(&dir, &kv::get(key.as_bytes()))? {
            Answer::Value { entry: Some(entry), .. } => io::stdout().write_all(&entry.value),
            answer => Err(io::Error::other(format!("{answer:?}"))),
        },
        Command::Status { dir, replica } => {
            let status = runtime()?.block_on(status::ask(&Folder::open(&dir)?, replica))?;
            writeln!(io::stdout(), "{status:?}")
        }
        Command::Hoard { hoard, target } => {
            let (folder, bounds) = target.open()?;
            writeln!(io::stdout(), "{}", runtime()?.block_on(hoards::run(hoard, &folder, bounds)))
        }
        Command::Attack { attack, target } => {
            let (folder, bounds) = target.open()?;
            let report = runtime()?.block_on(attack::run(attack, folder, bounds))?;
            writeln!(io::stdout(), "{report}")
        }
        Command::Attacks => {
            for attack in Attack::value_variants() {
                let (rate, why) = attack.rate_kept();
                writeln!(io::stdout(), "{}\t{rate}\t{why}", attack.name())?;
            }
            Ok(())
        }
    }
}

/// A runtime with a single thread, so that the processor time of this thread is that of the whole attacker.
fn runtime() -> io::Result<tokio::runtime::Runtime> {
    tokio::runtime::Builder::new_current_thread().enable_all().build()
}

fn call(dir: &std::path::Path, operation: &[u8]) -> io::Result<Answer> {
    let folder = Arc::new(Folder::open(dir)?);
    runtime()?.block_on(async {
        let mut client = Client::connect(folder, client::new_session()).await;
        let results = client.call(&[operation.to_vec()]).await?;
        match results.as_slice() {
            [result] => Answer::decode(result),
            _ => Err(io::Error::other("one operation, and not one result")),
        }
    })
}

#[cfg(test)]
mod tests;
