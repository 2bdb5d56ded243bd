//! The values that nodes report at each position, and the verdict on them.

use crate::classroom::messages::{Answer, NodeMessage};
use std::collections::{BTreeMap, BTreeSet};
use synod_lab::Verdict;
use synod_lab::positions::VALUE_BYTES_MAX;
use synod_terminal::failure::{Cause, Failure};

/// Positions that are recorded, at most: the first ones that are reported.
const POSITIONS_MAX: usize = 10_000;
/// Values that are recorded for one position, at most. Two are a violation.
const VALUES_MAX: usize = 4;
/// Bytes of a value as text, at most: a byte that is not UTF-8 takes three.
const TEXT_BYTES_MAX: usize = 3 * VALUE_BYTES_MAX;

/// The exit code for a verdict: success if the replicas withstood the attack.
///
/// # Errors
/// If they did not.
pub(crate) fn outcome(verdict: Verdict) -> Result<(), Failure> {
    match verdict {
        Verdict::Safe | Verdict::Detected => Ok(()),
        Verdict::Stuck | Verdict::Violated => Err(Failure::told(Cause::Failed)),
    }
}

/// `node 2`, `nodes 1 and 2`, `nodes 0, 1 and 2`.
pub(crate) fn named<'a>(nodes: impl IntoIterator<Item = &'a u16>) -> String {
    let numbers: Vec<String> = nodes.into_iter().map(u16::to_string).collect();
    match &numbers[..] {
        [] => "no node".to_owned(),
        [one] => format!("node {one}"),
        [others @ .., last] => format!("nodes {} and {last}", others.join(", ")),
    }
}

/// The nodes that reported a value at a position.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Known {
    /// Those whose replica has it.
    pub(crate) has: BTreeSet<u16>,
    /// Those whose client got it as an answer, which may be a lie of others.
    pub(crate) told: BTreeSet<u16>,
}

/// What honest nodes have reported. Its size is bounded.
#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    /// Values by position.
    values: BTreeMap<u64, BTreeMap<String, Known>>,
    /// Proposals without an answer, and their positions.
    open: BTreeMap<u64, u64>,
    accused: BTreeSet<u16>,
}

impl Record {
    /// Records a report, or that the node is gone.
    pub(crate) fn hear(&mut self, node: u16, report: Option<&NodeMessage>) {
        match report {
            Some(NodeMessage::Decided { position, value }) => self.hold(node, *position, value),
            Some(NodeMessage::Answer { order, answer }) => {
                if let (Some(position), Answer::Stands(value)) = (self.open.remove(order), answer) {
                    self.note(node, position, value);
                }
            }
            Some(NodeMessage::Accused(accused)) => self.accused.extend(accused),
            Some(NodeMessage::Register(_) | NodeMessage::Ready | NodeMessage::Event(_) | NodeMessage::Failed(_))
            | None => {}
        }
    }

    /// The replica of a node has this value.
    fn hold(&mut self, node: u16, position: u64, value: &str) {
        if let Some(known) = self.known(position, value) {
            known.has.insert(node);
        }
    }

    /// The client of a node got this value as an answer.
    fn note(&mut self, node: u16, position: u64, value: &str) {
        if let Some(known) = self.known(position, value) {
            known.told.insert(node);
        }
    }

    fn known(&mut self, position: u64, value: &str) -> Option<&mut Known> {
        let is_known = self.values.contains_key(&position);
        if value.len() > TEXT_BYTES_MAX || (!is_known && self.values.len() >= POSITIONS_MAX) {
            return None;
        }
        let values = self.values.entry(position).or_default();
        let has_capacity = values.len() < VALUES_MAX || values.contains_key(value);
        has_capacity.then(|| values.entry(value.to_owned()).or_default())
    }

    /// A proposal of this number was sent for a position.
    pub(crate) fn open(&mut self, proposal: u64, position: u64) {
        self.open.insert(proposal, position);
    }

    /// Whether every proposal was answered.
    pub(crate) fn is_complete(&self) -> bool {
        self.open.is_empty()
    }

    /// The nodes that honest ones can prove to be faulty.
    pub(crate) fn accused(&self) -> &BTreeSet<u16> {
        &self.accused
    }

    /// The first position with more than one value, if there is one.
    pub(crate) fn fork(&self) -> Option<(u64, &BTreeMap<String, Known>)> {
        self.values.iter().find(|(_, values)| values.len() > 1).map(|(&position, values)| (position, values))
    }

    /// How many positions have a value.
    pub(crate) fn positions(&self) -> usize {
        self.values.len()
    }

    /// Those of these nodes whose replica lacks a value that another node reported.
    pub(crate) fn lacking(&self, nodes: impl Iterator<Item = u16>) -> BTreeSet<u16> {
        let has = |node, values: &BTreeMap<String, Known>| values.values().any(|known| known.has.contains(&node));
        nodes.filter(|&node| !self.values.values().all(|values| has(node, values))).collect()
    }

    /// The verdict, if these nodes are honest.
    pub(crate) fn verdict(&self, honest: impl Iterator<Item = u16>) -> Verdict {
        if self.fork().is_some() {
            Verdict::Violated
        } else if !self.is_complete() || !self.lacking(honest).is_empty() {
            Verdict::Stuck
        } else if !self.accused.is_empty() {
            Verdict::Detected
        } else {
            Verdict::Safe
        }
    }
}

#[cfg(test)]
mod tests;
