//! The results, as a table and as JSON.

use super::quantities::{QUANTITIES, Quantity, median, times};
use super::{Prices, Service, load};
use crate::bench::BenchReport;
use crate::failure::Failure;
use crate::output;
use crate::sim::report::count;
use serde::Serialize;
use std::collections::BTreeMap;
use std::path::PathBuf;

/// What the numbers mean.
const NOTES: &str = "
From processor time on, the numbers are for one operation, summed over all replicas and clients. Each is followed by its
ratio to that in the first column.
";

/// Why protocols differ, and what the single server is.
const NOTES_ON_PROTOCOLS: &str = "The single server runs the same program with one replica.

Signatures that each protocol needs:
  paxos                  none: replicas do not lie, and channels are authenticated. Requests and answers are signed only
                         because clients are the same for all protocols.
  byzantine-paxos, pbft  those of requests, so that no replica can invent one, and of votes: a quorum of them is a proof
                         for the next primary, and for replicas that fell behind.
";

/// The results for one service.
#[derive(Serialize)]
pub(super) struct Priced {
    #[serde(skip)]
    service: Service,
    protocol: &'static str,
    replicas: u16,
    faults: u16,
    /// By the keys of the quantities.
    medians: BTreeMap<&'static str, Option<f64>>,
    rounds: Vec<BenchReport>,
}

impl Priced {
    pub(super) fn new(service: Service, rounds: Vec<BenchReport>) -> Self {
        let median_of = |quantity: &Quantity| (quantity.key, median(rounds.iter().map(quantity.of)));
        let medians = QUANTITIES.iter().map(median_of).collect();
        let Service { protocol, replicas, faults } = service;
        Self { service, protocol: protocol.name(), replicas, faults, medians, rounds }
    }

    fn median(&self, quantity: &Quantity) -> Option<f64> {
        self.medians.get(quantity.key).copied().flatten()
    }
}

/// All results.
#[derive(Serialize)]
pub(super) struct PriceList {
    faults: u16,
    seconds: u64,
    clients: u16,
    outstanding: u16,
    value_size: u32,
    /// What the others are compared to first.
    services: Vec<Priced>,
    #[serde(skip)]
    are_sizes: bool,
}

impl PriceList {
    pub(super) fn new(arguments: &Prices, services: Vec<Priced>) -> Self {
        let Prices { faults, seconds, clients, outstanding, .. } = *arguments;
        let are_sizes = !arguments.replicas.is_empty();
        let value_size = load(arguments, PathBuf::new()).value_size;
        Self { faults, seconds, clients, outstanding, value_size, services, are_sizes }
    }

    /// Prints it on standard output.
    pub(super) fn tell(&self, is_json: bool) -> Result<(), Failure> {
        if is_json { output::print_json(self) } else { output::print(&self.text()) }
    }

    pub(super) fn text(&self) -> String {
        let Self { faults, seconds, clients, outstanding, value_size, services, are_sizes } = self;
        let rounds = services[0].rounds.len();
        let clients = if *clients == 1 { "1 client".to_owned() } else { format!("{clients} clients") };
        let compared = match are_sizes {
            true => "PBFT with more and more replicas".to_owned(),
            false => format!("Clusters that tolerate f = {faults}"),
        };
        let mut text = format!(
            "{compared}. {clients} with {outstanding} outstanding each, puts of \
             {value_size} bytes; medians of {rounds} x {seconds} s, in turns.\n\n"
        );
        text += &output::table(&self.rows());
        text += NOTES;
        text += if *are_sizes { "" } else { NOTES_ON_PROTOCOLS };
        for Priced { service, rounds, .. } in services {
            let doubtful: u64 = rounds.iter().map(|round| round.counts().failed()).sum();
            if doubtful > 0 {
                text += &format!("\n{service}: {doubtful} operations were not acknowledged, and are not counted.\n");
            }
        }
        text
    }

    /// The names, then one row for each quantity, two cells for each service.
    fn rows(&self) -> Vec<Vec<String>> {
        let row = |name: &str, cells: &dyn Fn(&Priced) -> [String; 2]| {
            let mut row = vec![name.to_owned()];
            row.extend(self.services.iter().flat_map(cells));
            row
        };
        let mut rows = vec![
            row("", &|priced| [priced.service.to_string(), String::new()]),
            row("replicas", &|priced| [priced.replicas.to_string(), String::new()]),
            row("may be faulty", &|priced| [priced.faults.to_string(), String::new()]),
        ];
        rows.extend(QUANTITIES.iter().map(|quantity| {
            let unit = self.services[0].median(quantity);
            row(quantity.name, &|priced| {
                let value = priced.median(quantity);
                let times = times(value, unit).map_or_else(String::new, |times| format!("x{times:.2}"));
                [value.map_or_else(|| "-".to_owned(), |value| number(value, quantity.digits)), times]
            })
        }));
        rows
    }
}

/// A number with so many decimals. If it has none, its thousands are separated.
fn number(value: f64, digits: usize) -> String {
    let text = format!("{value:.digits$}");
    text.parse().map_or(text, count)
}
