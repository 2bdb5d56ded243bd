//! Says which budget of history and which disk a given load needs.

use super::capacity::{self, writing_accounts};
use super::review::{duration, exact};
use super::text::{misuse, size};
use crate::arguments::parse_size;
use crate::failure::Failure;
use crate::genesis::is_etcd;
use bytes::Bytes;
use clap::Args;
use serde::Serialize;
use std::fmt;
use synod_etcd::{MAX_KEY_BYTES, UpdateShape};
use synod_kernel::Rulebook;
use synod_kernel::descriptor::{Budget, Draft, Retention, Rights};
use synod_kernel::request::MAX_REQUEST_BYTES;

const HOUR_SECONDS: u64 = 3600;
const DAY_SECONDS: u64 = 24 * HOUR_SECONDS;
/// The retentions with which a longer one is compared, in seconds.
const SHORTER_RETENTIONS: [u64; 6] =
    [30 * DAY_SECONDS, 7 * DAY_SECONDS, 3 * DAY_SECONDS, DAY_SECONDS, 6 * HOUR_SECONDS, HOUR_SECONDS];
const COMPARED_MAX: usize = 2;

/// The load of one account, as options.
#[derive(Args, Clone, Debug, Default)]
pub(crate) struct Load {
    /// Show the budget and the disk that so many puts a second need, day and night. This changes no term
    #[arg(long, value_name = "N", requires = "value_size", help_heading = "Sizing", value_parser = parse_rate)]
    rate: Option<f64>,
    /// The size of the value of such a put, e.g. 2KiB
    #[arg(long, value_name = "SIZE", requires = "rate", help_heading = "Sizing")]
    #[arg(value_parser = |text: &str| parse_size(text, MAX_REQUEST_BYTES))]
    value_size: Option<usize>,
    /// How much of the value such a put changes, e.g. 20B. Add 6 bytes for each further place that it changes
    /// [default: all of it, as with encrypted values]
    #[arg(long, value_name = "SIZE", requires = "rate", help_heading = "Sizing")]
    #[arg(value_parser = |text: &str| parse_size(text, MAX_REQUEST_BYTES))]
    changed_size: Option<usize>,
    /// The size of its key
    #[arg(long, value_name = "SIZE", default_value = "40B", requires = "rate", help_heading = "Sizing")]
    #[arg(value_parser = |text: &str| parse_size(text, MAX_KEY_BYTES))]
    key_size: usize,
}

/// What a load needs of a cluster.
#[derive(Debug, Serialize)]
pub(crate) struct Sizing {
    puts_per_second: f64,
    history_bytes_per_put: u64,
    /// The usual budget of history in the cluster's terms.
    history_budget: u64,
    /// How many clients or shared accounts write. The disks are planned for all of them.
    writers: usize,
    needs: Need,
    with_shorter_retentions: Vec<Need>,
}

/// What a load needs under one retention.
#[derive(Debug, Serialize)]
struct Need {
    retention_seconds: u64,
    history_bytes: u64,
    /// The disk of each replica, if `history_bytes` is the usual budget, and the quota and all budgets are used up.
    disk_bytes: u64,
}

fn parse_rate(text: &str) -> Result<f64, String> {
    let rate = text.parse().ok().filter(|rate| (0.001..=1e6).contains(rate));
    rate.ok_or_else(|| "write a number of puts a second between 0.001 and 1000000, like 130".to_owned())
}

impl Load {
    /// Whether a load is given.
    pub(crate) fn is_given(&self) -> bool {
        self.rate.is_some()
    }

    /// What the load needs of a cluster with these terms, whose clients have these rights. None if no load is given.
    pub(crate) fn on(&self, draft: &Draft, mut clients: Vec<Rights>) -> Result<Option<Sizing>, Failure> {
        let Draft { descriptor, service } = draft;
        let Some((puts_per_second, value_bytes)) = self.rate.zip(self.value_size) else { return Ok(None) };
        let retention = match descriptor.retention() {
            Some(retention) if service.as_ref().is_some_and(is_etcd) => retention,
            Some(_) | None => {
                let why = "--rate sizes the history of a store, so it needs the service etcd and a retention";
                return Err(misuse(why));
            }
        };
        let changed_bytes = self.changed_size.unwrap_or(value_bytes);
        if changed_bytes > value_bytes {
            return Err(misuse("--changed-size is a part of --value-size, and cannot be larger"));
        }
        let shape = UpdateShape { key_bytes: self.key_size, value_bytes, changed_bytes };
        let history_bytes_per_put = shape.history_bytes(Rulebook::of(descriptor));
        // If no client has the usual budget, the load is that of a further one.
        if writing_accounts(&clients, |rights| rights).all(|rights| rights.budget.is_some()) {
            clients.push(Rights { write: vec![Bytes::new()], ..Rights::default() });
        }

        let need = |retention_seconds: u64| {
            // Records expire together when their seal does, so the oldest of them are older than the retention.
            let seconds = retention_seconds + (retention_seconds / 16).min(HOUR_SECONDS);
            #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "the rate is bounded")]
            let puts = (puts_per_second * seconds as f64).ceil() as u64;
            let history_bytes = puts.saturating_mul(history_bytes_per_put);
            let sized = Retention { seconds: retention_seconds, budget: Budget { history_bytes, ..retention.budget } };
            let disk_bytes = capacity::disk_bytes_under(draft, Some(sized), clients.iter()).unwrap_or_default();
            Need { retention_seconds, history_bytes, disk_bytes }
        };
        let shorter = SHORTER_RETENTIONS.into_iter().filter(|seconds| *seconds < retention.seconds);
        Ok(Some(Sizing {
            puts_per_second,
            history_bytes_per_put,
            history_budget: retention.budget.history_bytes,
            writers: writing_accounts(&clients, |rights| rights).count(),
            needs: need(retention.seconds),
            with_shorter_retentions: shorter.take(COMPARED_MAX).map(need).collect(),
        }))
    }
}

impl Need {
    /// The budget, with a unit that an option takes.
    fn budget(&self) -> String {
        size(self.history_bytes.max(1 << 20))
    }
}

impl fmt::Display for Sizing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { puts_per_second, history_bytes_per_put, history_budget, writers, needs, with_shorter_retentions } =
            self;
        writeln!(
            f,
            "\nEach put of your load costs about {history_bytes_per_put} bytes of history. At {puts_per_second} a \
             second, it needs:"
        )?;
        writeln!(f, "  {:12} {:18} disk of each replica", "retention", "budget of history")?;
        for need in [needs].into_iter().chain(with_shorter_retentions) {
            let retention = duration(need.retention_seconds);
            let saved_bytes = needs.disk_bytes - need.disk_bytes;
            let saving = if saved_bytes > 0 { format!(", which saves {}", size(saved_bytes)) } else { String::new() };
            writeln!(f, "  {retention:12} {:18} {}{saving}", need.budget(), size(need.disk_bytes))?;
        }
        let clients = if *writers == 1 { "1 client that writes" } else { &format!("{writers} clients that write") };
        writeln!(f, "The disk is for {clients}, if that budget becomes the usual one.")?;
        let usual = exact(*history_budget);
        if needs.history_bytes > *history_budget {
            let budget = needs.budget();
            writeln!(f, "The usual budget of {usual} IS TOO SMALL for that. Give --history-budget {budget} or more.")
        } else {
            writeln!(f, "The usual budget of {usual} carries that load.")
        }
    }
}
