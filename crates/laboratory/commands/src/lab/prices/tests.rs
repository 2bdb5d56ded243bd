//! Which clusters are compared, and the arithmetic of the list.
#![allow(clippy::unwrap_used)]

use super::quantities::{median, times};
use super::*;
use crate::tests::Cli;
use clap::Parser;

/// A round in which everything cost this much.
fn round(cost: f64) -> BenchReport {
    let mut report = BenchReport::default();
    report.ops_per_second = 10_000.0 / cost;
    for price in [&mut report.cpu_us_per_op, &mut report.signatures_made_per_op, &mut report.fsyncs_per_op] {
        *price = Some(cost);
    }
    report
}

fn arguments(more: &[&str]) -> Prices {
    let line = [&["synod", "lab", "prices"], more].concat();
    let Cli::Lab(lab) = Cli::try_parse_from(line).unwrap() else { panic!("it is the laboratory") };
    let crate::lab::Command::Prices(arguments) = lab.command else { panic!("it is the price list") };
    arguments
}

fn list(costs: [&[f64]; 4]) -> PriceList {
    let rounds = costs.map(|costs| costs.iter().copied().map(round).collect());
    let arguments = arguments(&["--duration", "5", "--warmup", "0", "--clients", "2", "--outstanding", "8"]);
    let services = Service::chosen(&arguments).into_iter().zip(rounds);
    PriceList::new(&arguments, services.map(|(service, rounds)| Priced::new(service, rounds)).collect())
}

#[test]
fn clusters_survive_the_same_number_of_faults_and_have_no_replica_too_many() {
    let sizes = |faults| Service::all(faults).map(|service| (service.protocol, service.replicas, service.faults));
    let (paxos, byzantine, pbft) = (Protocol::Paxos, Protocol::ByzantinePaxos, Protocol::Pbft);
    assert_eq!(sizes(1), [(paxos, 1, 0), (paxos, 3, 1), (byzantine, 4, 1), (pbft, 4, 1)]);
    let most = u16::try_from(FAULTS_MAX).unwrap();
    for Service { protocol, replicas, faults } in Service::all(most) {
        protocol.membership(replicas, faults).unwrap();
    }
    assert!(Protocol::Pbft.membership(100, most + 1).is_err(), "more could not be asked for");
}

#[test]
fn clusters_of_one_protocol_can_be_compared_by_their_size() {
    let chosen = Service::chosen(&arguments(&["--replicas", "4,7,31"]));
    let sizes: Vec<_> = chosen.iter().map(|service| (service.protocol, service.replicas, service.faults)).collect();
    assert_eq!(sizes, [(Protocol::Pbft, 4, 1), (Protocol::Pbft, 7, 2), (Protocol::Pbft, 31, 10)]);
}

#[test]
fn medians_are_in_the_middle_and_unknown_if_a_round_is() {
    let of = |values: &[f64]| median(values.iter().copied().map(Some));
    assert_eq!((of(&[]), of(&[7.0]), of(&[9.0, 1.0, 2.0]), of(&[4.0, 1.0])), (None, Some(7.0), Some(2.0), Some(2.5)));
    assert_eq!(median([Some(1.0), None, Some(2.0)].into_iter()), None);
}

#[test]
fn nothing_is_so_many_times_nothing() {
    assert_eq!(times(Some(6.0), Some(4.0)), Some(1.5));
    for (value, unit) in [(Some(6.0), Some(0.0)), (Some(6.0), None), (None, Some(4.0))] {
        assert_eq!(times(value, unit), None);
    }
}

#[test]
fn the_list_has_medians_beside_their_ratio_to_one_server() {
    let list = list([&[4.0, 2.0, 2.0], &[3.0, 9.0, 1.0], &[8.0, 8.0, 8.0], &[5.0, 5.0, 5.0]]);
    let text = list.text();
    let row = |name: &str| {
        let line = text.lines().find(|line| line.starts_with(name)).unwrap_or_else(|| panic!("no {name} in\n{text}"));
        line[name.len()..].split_whitespace().collect::<Vec<_>>().join(" ")
    };
    assert_eq!(row("replicas"), "1 3 4 4");
    assert_eq!(row("operations a second"), "5,000 x1.00 3,333 x0.67 1,250 x0.25 2,000 x0.40");
    assert_eq!(row("signatures made"), "2.000 x1.00 3.000 x1.50 8.000 x4.00 5.000 x2.50");
    assert_eq!(row("p50, us"), "- - - -", "nobody knows it");
    assert!(text.lines().all(|line| line.len() <= 120), "{text}");

    let json = serde_json::to_value(&list).unwrap();
    let paxos = &json["services"][1];
    assert_eq!((&paxos["protocol"], &paxos["medians"]["fsyncs_per_op"]), (&"paxos".into(), &3.0.into()));
    assert_eq!((paxos["rounds"].as_array().unwrap().len(), &paxos["medians"]["p50_us"]), (3, &().into()));
}

#[test]
fn all_get_the_load_that_was_asked_for() {
    let arguments = arguments(&["--clients", "3", "--outstanding", "5", "--duration", "7", "--warmup", "1"]);
    let load = load(&arguments, "client".into());
    assert_eq!((load.clients, load.outstanding, load.seconds, load.warmup), (3, 5, 7, 1));
    assert_eq!((load.read_percent, load.value_size), (0, 256), "what was not said is as usual");
    assert_eq!(load.dir, PathBuf::from("client"));
}
