//! Which attacks are measured, and what the table says of them.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::tests::Cli;
use clap::Parser;
use synod_kernel::Protocol;

fn arguments(more: &[&str]) -> Result<Bench, clap::Error> {
    let line = [&["synod", "bench"], more].concat();
    let Cli::Bench(arguments) = Cli::try_parse_from(line)? else { panic!("it is bench") };
    Ok(arguments)
}

#[test]
fn attacks_are_named_one_by_one_or_all_together() {
    let names = |more: &[&str]| -> Vec<&str> {
        chosen(&arguments(more).unwrap()).unwrap().into_iter().map(Attack::name).collect()
    };
    assert_eq!(names(&["--attack", "silent,equivocate"]), ["silent", "equivocate"]);
    assert_eq!(names(&["--attack", "all"]).len(), Attack::against(Protocol::Pbft).len());
    assert!(names(&["--attack", "all", "--protocol", "speculative-pbft"]).contains(&"split-offers"));
    assert!(chosen(&arguments(&["--attack", "split-offers"]).unwrap()).is_err(), "PBFT has no offers");
    assert!(arguments(&["--attack", "nobody"]).unwrap_err().to_string().contains("nobody"));
    assert!(arguments(&["--attack", "silent", "--dir", "client"]).is_err(), "the clusters are new");
}

#[test]
fn the_table_compares_each_attack_with_peace() {
    let report = |rate| {
        let mut report = BenchReport::default();
        (report.ops_per_second, report.p50_us) = (rate, Some(1500));
        report
    };
    let table = Table::new(vec![("none", report(900.0)), ("silent", report(500.0)), ("none", report(1100.0))]);
    let text = table.text(&arguments(&["--attack", "silent"]).unwrap());
    let rows: Vec<Vec<&str>> = text.lines().skip(4).map(|line| line.split_whitespace().collect()).collect();
    assert_eq!(rows[0], ["attack", "rate", "share", "p50", "p99", "longest", "failed"]);
    assert_eq!(rows[2], ["silent", "500", "50", "%", "1.50", "-", "-", "0"]);
    assert_eq!((rows[1][2], rows[3][2]), ("90", "110"));
    assert!(text.lines().all(|line| line.len() <= 80), "{text}");
    let json = serde_json::to_value(&table).unwrap();
    assert_eq!((&json["clusters"][1]["attack"], &json["clusters"][1]["of_peaceful"]), (&"silent".into(), &0.5.into()));
    assert_eq!(json["clusters"][1]["p50_us"], 1500);
}
