//! What the leader of a new round may propose: the rule that Paxos and the view change of PBFT share.
//!
//! Replicas report what they accepted or prepared last. The leader takes the reports of a quorum, and has to propose
//! the value of the latest round among them.

use super::{Heard, Said, Value, Who};
use synod_sim::transcript::Meaning;

/// The value that a replica accepted or prepared last, and the round in which it did: a ballot, or a view.
pub type Report = Option<(u8, Value)>;

/// Whether these reports of a quorum allow a leader to propose this value: that of the latest round, or any if there is
/// none.
pub(super) fn allow(because: &[(Who, Report)], quorum: u8, value: Value) -> bool {
    let reports = || because.iter().map(|(_, report)| *report);
    let follows = latest(reports()).is_none_or(|round| reports().any(|report| report == Some((round, value))));
    because.len() >= usize::from(quorum) && follows
}

/// The reports in these messages, each with its sender. `report` reads one.
pub(super) fn shown<W>(messages: &[&Said<W>], report: impl Fn(&W) -> Option<Report>) -> Vec<(Who, Report)> {
    messages.iter().filter_map(|said| Some((said.by, report(&said.word)?))).collect()
}

/// Every quorum of reports, and the values that a correct leader may propose after it, if its own value is `mine`.
/// There are several values only if a report is a lie.
pub(super) fn choices<'a, W: Ord>(
    heard: Heard<'a, W>,
    quorum: u8,
    report: impl Fn(&W) -> Option<Report>,
    mine: Value,
) -> Vec<(Vec<&'a Said<W>>, Vec<Value>)> {
    let choose = |messages: Vec<&'a Said<W>>| {
        let reports = || messages.iter().filter_map(|said| report(&said.word));
        let mut values = match latest(reports()) {
            None => vec![mine],
            Some(round) => reports().flatten().filter(|(other, _)| *other == round).map(|(_, value)| value).collect(),
        };
        values.sort_unstable();
        values.dedup();
        (messages, values)
    };
    heard.quorums(quorum, |said| report(&said.word).is_some()).into_iter().map(choose).collect()
}

/// The reports that a faulty leader can show for this value, if there are any. It can add one of `mine`, signed by
/// itself.
pub(super) fn pretext<W: Ord>(
    heard: Heard<'_, W>,
    (liar, mine): (Who, impl Iterator<Item = W>),
    quorum: u8,
    report: impl Fn(&W) -> Option<Report>,
    value: Value,
) -> Option<Vec<(Who, Report)>> {
    let mine: Vec<Said<W>> = mine.map(|word| Said { by: liar, word }).collect();
    let all: Vec<&Said<W>> = heard.iter().chain(&mine).collect();
    let quorums = Heard::new(&all).quorums(quorum, |said| report(&said.word).is_some());
    quorums.iter().map(|messages| shown(messages, &report)).find(|because| allow(because, quorum, value))
}

/// The meaning of a message with a report of what its sender has `done`.
pub(crate) fn reporting(meaning: Meaning, done: &str, report: Report) -> Meaning {
    match report {
        None => meaning.with(format!("{done}: nothing")),
        Some((_, value)) => meaning.with(format!("{done}: {value}")).about(value),
    }
}

fn latest(reports: impl Iterator<Item = Report>) -> Option<u8> {
    reports.flatten().map(|(round, _)| round).max()
}
