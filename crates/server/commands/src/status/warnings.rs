//! Lists the warnings of a report for the text and for the page, each with its urgency and with what it rests on.

use super::summary;
use super::table::{self, Shown};
use super::verdict::Urgency;
use serde::Serialize;

/// Something that must not be overlooked.
#[derive(Serialize)]
pub(super) struct Warning {
    pub(super) urgency: Urgency,
    pub(super) trust: Trust,
    pub(super) text: String,
}

impl Warning {
    /// The words in capitals with which every warning begins, as a headline.
    pub(super) fn heading(&self) -> String {
        let capitals = self.text.split(':').next().unwrap_or_default();
        let mut letters = capitals.chars();
        let first = letters.next();
        first.into_iter().chain(letters.flat_map(char::to_lowercase)).collect()
    }
}

/// What a warning rests on.
#[derive(Clone, Copy, Serialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Trust {
    /// It follows from the answers of f+1 replicas.
    Vouched,
    /// The word of one replica may have raised it.
    Claimed,
}

/// The warnings, the worst first. Mere advice is not among them.
pub(super) fn warnings(shown: &Shown<'_>) -> Vec<Warning> {
    let assessment = shown.assessment;
    grouped([
        (Urgency::Outage, Trust::Vouched, Vec::from_iter(shown.newest.map(table::fallen_behind))),
        (Urgency::Outage, Trust::Vouched, Vec::from_iter(summary::stall(assessment))),
        (Urgency::Fault, Trust::Vouched, Vec::from_iter(summary::wrong_answers(assessment))),
        (Urgency::Fault, Trust::Claimed, summary::reported_faults(assessment)),
        (Urgency::Attention, Trust::Vouched, Vec::from_iter(table::store_warnings(shown))),
        (Urgency::Attention, Trust::Claimed, summary::upkeep(assessment)),
        (Urgency::Attention, Trust::Claimed, shown.waits.warnings(assessment)),
        (Urgency::Attention, Trust::Claimed, Vec::from_iter(shown.clocks.warnings())),
    ])
}

/// Makes a warning of each text in each group.
pub(super) fn grouped(groups: impl IntoIterator<Item = (Urgency, Trust, Vec<String>)>) -> Vec<Warning> {
    let mut warnings = Vec::new();
    for (urgency, trust, texts) in groups {
        warnings.extend(texts.into_iter().map(|text| Warning { urgency, trust, text }));
    }
    warnings
}
