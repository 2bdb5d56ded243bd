//! Evaluates a formula on tables, like a query on a database.
//!
//! A quantifier does not try all values of its sort. It scans the tuples of a relation that has to hold, within the
//! range that the comparisons beside it leave. "There is a quorum whose members all ..." counts replicas.

use super::Value;
use super::table::{Key, Table, key};
use std::ops::RangeInclusive;

/// The position of a term among the values of a step.
pub(super) type Slot = usize;

/// A relation with its arguments.
#[derive(Clone, Debug)]
pub(super) struct Atom {
    pub(super) relation: usize,
    /// The arguments that make the key.
    pub(super) key: Vec<Slot>,
    /// The last argument, if the table holds bounds for it.
    pub(super) bounded: Option<Slot>,
}

/// A formula whose free terms have values.
#[derive(Clone, Debug)]
pub(super) enum Test {
    Holds(Atom),
    Equal(Slot, Slot),
    Less(Slot, Slot),
    Not(Box<Test>),
    And(Vec<Test>),
    Or(Vec<Test>),
    /// The stages can all be passed.
    Exists(Vec<Stage>),
    /// There is a set of at least `sizes[kind]` replicas such that `body` holds for each replica. The slot `set` is 1
    /// for a replica in the set, and 0 for the others.
    Count {
        kind: usize,
        set: Slot,
        replica: Slot,
        body: Box<Test>,
    },
    /// The slot is not 0.
    IsSet(Slot),
}

/// One stage of a search.
#[derive(Clone, Debug)]
pub(super) enum Stage {
    Test(Test),
    /// Gives the key of each tuple to the slots. The first `known` slots have their values, and the next has limits.
    Scan {
        atom: Atom,
        known: usize,
        is_new: Vec<bool>,
        limits: Vec<Limit>,
    },
    /// Tries each value within the limits, from the highest down.
    Each {
        slot: Slot,
        limits: Vec<Limit>,
    },
}

/// What a test that comes later demands of a variable.
#[derive(Clone, Debug)]
pub(super) enum Limit {
    /// Below n.
    Replica,
    Below(Slot),
    Above(Slot),
    AtMost(Slot),
    AtLeast(Slot),
    /// At most the bound of this atom.
    Within(Atom),
    /// More than the bound of this atom.
    Beyond(Atom),
}

/// What formulas are evaluated on.
#[derive(Clone, Debug)]
pub(super) struct Database {
    pub(super) tables: Vec<Table>,
    pub(super) replicas: Value,
    /// The least size of each kind of set.
    pub(super) sizes: [u64; 2],
}

impl Atom {
    pub(super) fn key(&self, values: &[Value]) -> Key {
        key(self.key.iter().map(|slot| values[*slot]))
    }
}

impl Database {
    fn bound(&self, atom: &Atom, values: &[Value]) -> Option<Value> {
        self.tables[atom.relation].0.get(&atom.key(values)).copied()
    }

    pub(super) fn holds(&self, test: &Test, values: &mut [Value]) -> bool {
        match test {
            Test::Holds(atom) => {
                self.bound(atom, values).is_some_and(|it| atom.bounded.is_none_or(|last| values[last] <= it))
            }
            Test::Equal(left, right) => values[*left] == values[*right],
            Test::Less(left, right) => values[*left] < values[*right],
            Test::Not(inner) => !self.holds(inner, values),
            Test::And(operands) => operands.iter().all(|operand| self.holds(operand, values)),
            Test::Or(operands) => operands.iter().any(|operand| self.holds(operand, values)),
            Test::Exists(stages) => self.search(stages, values),
            Test::IsSet(slot) => values[*slot] != 0,
            Test::Count { kind, set, replica, body } => {
                let mut members = 0;
                for id in 0..self.replicas {
                    values[*replica] = id;
                    values[*set] = 1;
                    if self.holds(body, values) {
                        members += 1;
                        continue;
                    }
                    // This replica cannot be a member, so the body has to hold with the replica outside the set.
                    values[*set] = 0;
                    if !self.holds(body, values) {
                        return false;
                    }
                }
                members >= self.sizes[*kind]
            }
        }
    }

    /// Whether all stages can be passed. If so, the slots have the values with which they were.
    pub(super) fn search(&self, stages: &[Stage], values: &mut [Value]) -> bool {
        let Some((stage, rest)) = stages.split_first() else { return true };
        match stage {
            Stage::Test(test) => self.holds(test, values) && self.search(rest, values),
            Stage::Each { slot, limits } => self.range(limits, values).is_some_and(|range| {
                range.rev().any(|value| {
                    values[*slot] = value;
                    self.search(rest, values)
                })
            }),
            Stage::Scan { atom, known, is_new, limits } => self.range(limits, values).is_some_and(|range| {
                self.tables[atom.relation].scan(atom.key(values), *known, range).any(|found| {
                    let new = atom.key.iter().zip(found).zip(is_new).filter(|(_, is_new)| **is_new);
                    for ((slot, value), _) in new {
                        values[*slot] = *value;
                    }
                    atom.key(values) == *found && self.search(rest, values)
                })
            }),
        }
    }

    /// The range of values that the limits allow; `None` if no value is left.
    fn range(&self, limits: &[Limit], values: &[Value]) -> Option<RangeInclusive<Value>> {
        let mut least = 0;
        let mut most = Value::MAX;
        for limit in limits {
            match limit {
                Limit::Replica => most = most.min(self.replicas.checked_sub(1)?),
                Limit::Below(slot) => most = most.min(values[*slot].checked_sub(1)?),
                Limit::Above(slot) => least = least.max(values[*slot].checked_add(1)?),
                Limit::AtMost(slot) => most = most.min(values[*slot]),
                Limit::AtLeast(slot) => least = least.max(values[*slot]),
                Limit::Within(atom) => most = most.min(self.bound(atom, values)?),
                Limit::Beyond(atom) => {
                    least = least.max(self.bound(atom, values).map_or(Some(0), |it| it.checked_add(1))?)
                }
            }
        }
        Some(least..=most)
    }
}
