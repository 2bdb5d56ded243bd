//! One service in four implementations, of which one has a bug. Replicas that run the same program share its bugs, and
//! no protocol helps against that. Replicas that run different programs outvote each other's bugs.
//!
//! ```text
//! cargo run --example calendars
//! ```
//!
//! The service adds the days of a year to a total, and answers with that total. All implementations have to keep the
//! same state, so they share the collection.

use std::error::Error;
use synod::testing::Cluster;
use synod::{ClusterBuilder, Collection, Context, Counter, ReplicaReport, Service, Space};

const DAYS: Counter = Counter::new("days");

/// Follows the rule as it is usually told.
struct Rules;

impl Service for Rules {
    const NAME: &'static str = "calendar/1";
    type Operation = u16;
    type Answer = u64;

    fn collections(&self) -> Vec<Collection> {
        vec![DAYS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, year: u16) -> u64 {
        let is_leap = year.is_multiple_of(4) && (!year.is_multiple_of(100) || year.is_multiple_of(400));
        DAYS.add(space, if is_leap { 366 } else { 365 })
    }

    fn implementation(&self) -> &str {
        "rules"
    }
}

/// Counts the days before the year and before the next year.
struct Difference;

impl Service for Difference {
    const NAME: &'static str = "calendar/1";
    type Operation = u16;
    type Answer = u64;

    fn collections(&self) -> Vec<Collection> {
        vec![DAYS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, year: u16) -> u64 {
        let before = |year: u64| 365 * year + year.div_ceil(4) - year.div_ceil(100) + year.div_ceil(400);
        DAYS.add(space, before(u64::from(year) + 1) - before(year.into()))
    }

    fn implementation(&self) -> &str {
        "difference"
    }
}

/// Adds up the months.
struct Months;

impl Service for Months {
    const NAME: &'static str = "calendar/1";
    type Operation = u16;
    type Answer = u64;

    fn collections(&self) -> Vec<Collection> {
        vec![DAYS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, year: u16) -> u64 {
        let february = match (year % 100, year / 100) {
            (0, century) if century % 4 != 0 => 28,
            (within, _) if within % 4 == 0 => 29,
            _ => 28,
        };
        DAYS.add(space, [31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31].iter().sum())
    }

    fn implementation(&self) -> &str {
        "months"
    }
}

/// Has the bug of early spreadsheets, for which 1900 was a leap year.
struct Spreadsheet;

impl Service for Spreadsheet {
    const NAME: &'static str = "calendar/1";
    type Operation = u16;
    type Answer = u64;

    fn collections(&self) -> Vec<Collection> {
        vec![DAYS.listed()]
    }

    fn apply(&self, space: &mut Space<'_>, _: &Context, year: u16) -> u64 {
        DAYS.add(space, 365 + u64::from(year.trailing_zeros() >= 2))
    }

    fn implementation(&self) -> &str {
        "spreadsheet"
    }
}

/// Adds the year 1900 again and again, until a replica notices that its state differs from that of the others. Returns
/// how many answers were checked, and what the replicas say.
async fn run() -> Result<(u64, Vec<ReplicaReport>), Box<dyn Error>> {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Rules);
    cluster.replace(1, || Difference);
    cluster.replace(2, || Spreadsheet);
    cluster.replace(3, || Months);
    let client = cluster.client().await;
    for years in 1..=5000 {
        assert_eq!(client.call(1900).await?, 365 * years, "the bug has reached a client");
        let reports = if years % 50 == 0 { client.replicas().await } else { continue };
        if reports.len() == 4 && reports.iter().any(|report| report.diverges) {
            return Ok((years, reports));
        }
    }
    Err("no replica has noticed a difference".into())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let (answers, reports) = run().await?;
    println!("All {answers} answers were right.");
    for ReplicaReport { replica, implementation, diverges, .. } in reports {
        let finding = if diverges { "computes something else than the others" } else { "agrees" };
        println!("replica {replica} runs {implementation:<11} and {finding}");
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use synod::testing::{Random, Simulation};

    fn year(random: &mut Random<'_>) -> u16 {
        random.pick(&[0, 1900, 1999, 2000, 2004, 2010, u16::MAX])
    }

    #[test]
    fn three_implementations_agree() {
        Simulation::of(|| Rules, year).compare_with(|| Difference).compare_with(|| Months).seeds(1).run();
    }

    #[test]
    #[should_panic(expected = "two implementations differ\n  the operation: 1900, sent by client-")]
    fn a_comparison_finds_the_bug() {
        Simulation::of(|| Rules, year).compare_with(|| Spreadsheet).show_answers().seeds(1).run();
    }

    #[tokio::test]
    async fn clients_get_right_answers_and_the_faulty_implementation_is_named() -> Result<(), Box<dyn Error>> {
        let faulty = run().await?.1.into_iter().filter(|report| report.diverges);
        assert_eq!(faulty.map(|report| report.implementation).collect::<Vec<_>>(), ["spreadsheet"]);
        Ok(())
    }
}
