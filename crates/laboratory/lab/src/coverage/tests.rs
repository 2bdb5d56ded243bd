//! The ids of faults that attacks and the simulator claim, and the report about them.

use super::*;
use crate::summary::Subject;
use crate::{Protocol, Shard};
use std::collections::BTreeSet;
use synod_kernel::{Faults, Membership};

const FAULTS: &str = include_str!("../../faults.md");

#[test]
fn every_fault_that_is_claimed_is_in_the_document() {
    let known: BTreeSet<&str> = ids(FAULTS).collect();
    let claimed = INJECTED.iter().flat_map(|(_, ids)| ids.iter());
    for id in claimed.chain(descriptions().iter().flat_map(|description| description.rows)) {
        assert!(known.contains(id), "{id} is no row of crates/laboratory/lab/faults.md");
    }
}

#[test]
fn a_report_says_what_brought_a_fault_about() {
    let membership = Membership::new(4, Faults::Byzantine(1)).expect("four replicas tolerate a liar");
    let mut summary = Summary::of(Subject::of(Protocol::Pbft, membership), Shard::WHOLE, []);
    summary.attacks.insert("silent".to_owned(), 12);
    summary.sometimes.insert(Count::PowerCuts.name().to_owned(), 7);
    assert!(Coverage::of("| a table | of something else |\n", &summary).is_empty());
    let faults = "| id | attack |\n|---|---|\n| L-07, X-02 | silence |\n| G-01 | members |\n";
    assert_eq!(
        Coverage::of(faults, &summary).to_string(),
        format!(
            "2 of 3 known faults happened in this campaign:\n  L-07  silent (12)\n  X-02  {} (7)\n  G-01  -\n",
            Count::PowerCuts.name()
        )
    );
}
