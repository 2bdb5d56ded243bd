//! The command-line arguments of `synod bench`.

use super::attacks::Named;
use clap::{Args, Command, FromArgMatches};
use std::path::PathBuf;
use std::time::Duration;
use synod_client::Bundler;
use synod_kernel::Protocol;
use synod_kv::MAX_VALUE_BYTES;
use synod_lab::protocol;
use synod_server::arguments::{CLIENT_FOLDER, parse_duration, parse_seconds, parse_size};

/// Clients, at most. Together with the one that queries the status of the replicas, they open as many connections as a
/// replica accepts from one client key.
pub(crate) const CLIENTS_MAX: i64 = 63;

/// Measure throughput, latency and the cost of an operation
///
/// Starts --clients clients, each with its own connections and client session, and keeps --outstanding operations of
/// each in flight: when one ends, the next begins. Operations are puts over a fixed set of keys, and gets with
/// --read-percent. Puts are ordered by the cluster, are durable before they are acknowledged, and count when f+1
/// replicas have given the result. Gets are not ordered unless they have to be: f+1 replicas tell the result.
///
/// The keys it writes begin with `bench-`. They are not removed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  Measure the throughput, with 1024 operations outstanding for ten seconds:
      synod bench --dir cluster/client --clients 16 --outstanding 64

  Measure how long a single write takes:
      synod bench --dir cluster/client --clients 1 --outstanding 1

  Measure what is left of the throughput while a replica lies:
      synod bench --attack equivocate,slow-primary --clients 16

Other programs on the machine change the numbers: stop them, and measure more than once.
cpu is the processor time, user and system, of all replicas and of this command; replicas report their own.
docs/reference/performance.md tells what to measure, and how.")]
pub struct Bench {
    /// The client's folder
    #[arg(long, default_value = CLIENT_FOLDER)]
    pub(crate) dir: PathBuf,
    /// Compare clusters in which one replica lies with one in which none does: names from `synod attacks`, or all. Each
    /// cluster is new and on this machine, and the liar is its first primary
    #[arg(long, value_name = "NAME", num_args = 1.., value_delimiter = ',', value_parser = Named::parse)]
    #[arg(conflicts_with = "dir")]
    pub(crate) attack: Vec<Named>,
    /// The protocol of the clusters that --attack makes
    #[arg(long, value_name = "NAME", default_value_t = Protocol::Pbft)]
    #[arg(value_parser = protocol::parse, requires = "attack")]
    pub(crate) protocol: Protocol,
    /// With --attack, a backup lies instead of the first primary
    #[arg(long, requires = "attack")]
    pub(crate) backup_lies: bool,
    /// How many clients, each with its own connections and client session
    #[arg(long, value_name = "C", default_value_t = 1, value_parser = clap::value_parser!(u16).range(1..=CLIENTS_MAX))]
    pub(crate) clients: u16,
    /// How many operations each client keeps outstanding
    #[arg(long, value_name = "O", default_value_t = 64, value_parser = clap::value_parser!(u16).range(1..=4096))]
    pub(crate) outstanding: u16,
    /// The size of each value, e.g. 256B or 4KiB
    #[arg(long, value_name = "SIZE", default_value_t = 256)]
    #[arg(value_parser = |text: &str| parse_size(text, u32::try_from(MAX_VALUE_BYTES).unwrap_or(u32::MAX)))]
    pub(crate) value_size: u32,
    /// How long to measure, e.g. 10s or 1m
    #[arg(long = "duration", value_name = "TIME", default_value = "10s")]
    #[arg(value_parser = |text: &str| parse_seconds(text, 1..=86_400))]
    pub(crate) seconds: u64,
    /// How long to run the load before measuring, e.g. 2s or 1m
    #[arg(long, value_name = "TIME", default_value = "2s", value_parser = |text: &str| parse_seconds(text, 0..=3600))]
    pub(crate) warmup: u64,
    /// How long to pause after each operation, e.g. 150ms [default: no pause]
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(crate) pause: Option<Duration>,
    /// The percentage of operations that are gets; the rest are puts
    #[arg(long, value_name = "R", default_value_t = 0, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub(crate) read_percent: u8,
    /// How many different keys to use
    #[arg(long, value_name = "K", default_value_t = 10_000)]
    #[arg(value_parser = clap::value_parser!(u32).range(1..=10_000_000))]
    pub(crate) keys: u32,
    /// How many signed requests each client may have in flight; further operations wait and share the next request
    #[arg(long, value_name = "N", default_value_t = Bundler::USUAL_REQUESTS as u16)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..=32))]
    pub(crate) bundles: u16,
    /// Always ask for signed answers and check them, also where the cluster speculates
    #[arg(long)]
    pub(crate) signed_answers: bool,
    /// How long to wait for the outcome of an operation, e.g. 500ms or 30s
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = parse_duration)]
    pub(crate) timeout: Duration,
    /// Report as JSON
    #[arg(long)]
    pub(crate) json: bool,
}

impl Default for Bench {
    /// The default of every argument.
    fn default() -> Self {
        let matches = Self::augment_args(Command::new("bench")).get_matches_from(["bench"]);
        Self::from_arg_matches(&matches).expect("every argument has a default")
    }
}
