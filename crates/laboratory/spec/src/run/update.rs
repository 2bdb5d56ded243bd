//! Carries out the assignments to the relations that guards read.
//!
//! Only a few forms of assignment can be carried out without visiting every tuple, and others are refused.

use super::plan::Planner;
use super::query::{Atom, Database, Slot, Test};
use super::{REPLICA, Value};
use crate::syntax::{Assignment, Formula, Term};

/// An assignment that can be carried out.
#[derive(Clone, Debug)]
pub(super) struct Update {
    atom: Atom,
    /// For each argument of the key, whether it is a variable.
    is_variable: Vec<bool>,
    change: Change,
}

#[derive(Clone, Debug)]
enum Change {
    /// `r(a) := true`
    Insert,
    /// `r(a,X) := false`, or `r(a,X) := r(a,X) & test`
    Retain(Test),
    /// `r(a,X) := X <= b`
    Set(Bound),
    /// `r(a,X) := r(a,X) | X <= b`
    Raise(Bound),
}

/// `X <= b` or `X < b`.
#[derive(Clone, Copy, Debug)]
struct Bound {
    slot: Slot,
    less: Value,
}

/// The term that bounds the last argument in this formula, and how much less the highest value is.
fn bound<'a>(assignment: &Assignment, formula: &'a Formula) -> Option<(&'a Term, Value)> {
    let last = assignment.arguments.last().filter(|last| last.is_variable())?;
    let (left, right, less) = match formula {
        Formula::Less(left, right) => (left, right, 1),
        Formula::Or(operands) => match &operands[..] {
            [Formula::Less(left, right), equal] if *equal == Formula::Equal(left.clone(), right.clone()) => {
                (left, right, 0)
            }
            _ => return None,
        },
        _ => return None,
    };
    (left == last && !right.is_variable()).then_some((right, less))
}

/// What is combined with the old value, if the assignment has that form.
fn beside_old_value<'a>(assignment: &Assignment, operands: &'a [Formula]) -> Option<&'a Formula> {
    let old = Formula::Holds(assignment.relation.clone(), assignment.arguments.clone());
    if let [first, second] = operands { (*first == old).then_some(second) } else { None }
}

/// Whether the assignment sets or raises a bound for the last argument.
pub(super) fn is_of_bound(assignment: &Assignment) -> bool {
    let raised =
        if let Formula::Or(operands) = &assignment.value { beside_old_value(assignment, operands) } else { None };
    bound(assignment, raised.unwrap_or(&assignment.value)).is_some()
}

impl Update {
    pub(super) fn plan(assignment: &Assignment, planner: &mut Planner<'_>) -> Result<Self, String> {
        let Assignment { relation, arguments, value } = assignment;
        let refusal = format!("the assignment to {relation} has a form that cannot be executed");
        let atom = planner.atom(relation, arguments);
        let (key, last) = arguments.split_at(atom.key.len());
        let mut planned =
            |formula| bound(assignment, formula).map(|(term, less)| Bound { slot: planner.slot(term), less });
        let change = match (value, planned(value)) {
            (_, Some(bound)) => Change::Set(bound),
            (Formula::And(operands), _) if operands.is_empty() && last.is_empty() => Change::Insert,
            (Formula::Or(operands), _) if operands.is_empty() => Change::Retain(Test::Or(Vec::new())),
            (Formula::Or(operands), _) => {
                Change::Raise(beside_old_value(assignment, operands).and_then(planned).ok_or(&refusal)?)
            }
            (Formula::And(operands), _) => {
                let is_of_key = |test: &&Formula| test.free_variables().iter().all(|it| key.contains(it));
                Change::Retain(planner.test(beside_old_value(assignment, operands).filter(is_of_key).ok_or(&refusal)?)?)
            }
            _ => return Err(refusal),
        };
        // New tuples are made for one key, or for one key of each replica.
        let is_finite = |(index, term): (usize, &Term)| !term.is_variable() || (index == 0 && term.sort == REPLICA);
        let is_removal = matches!(change, Change::Retain(_));
        if !last.iter().all(Term::is_variable) || !(is_removal || key.iter().enumerate().all(is_finite)) {
            return Err(refusal);
        }
        Ok(Self { atom, is_variable: key.iter().map(Term::is_variable).collect(), change })
    }

    pub(super) fn apply(&self, database: &mut Database, values: &mut [Value]) {
        if self.is_variable.first() != Some(&true) || matches!(self.change, Change::Retain(_)) {
            return self.apply_once(database, values);
        }
        for replica in 0..database.replicas {
            values[self.atom.key[0]] = replica;
            self.apply_once(database, values);
        }
    }

    fn apply_once(&self, database: &mut Database, values: &mut [Value]) {
        let key = self.atom.key(values);
        let relation = self.atom.relation;
        match &self.change {
            Change::Insert => database.tables[relation].raise(key, 0),
            Change::Set(bound) | Change::Raise(bound) => {
                if matches!(self.change, Change::Set(_)) {
                    database.tables[relation].0.remove(&key);
                }
                if let Some(highest) = values[bound.slot].checked_sub(bound.less) {
                    database.tables[relation].raise(key, highest);
                }
            }
            Change::Retain(test) => {
                let known = self.is_variable.iter().take_while(|is_variable| !**is_variable).count();
                let is_dropped = |found: &&[Value; _]| {
                    for ((slot, value), is_variable) in self.atom.key.iter().zip(*found).zip(&self.is_variable) {
                        if *is_variable {
                            values[*slot] = *value;
                        }
                    }
                    self.atom.key(values) == **found && !database.holds(test, values)
                };
                let table = &database.tables[relation];
                for dropped in table.scan(key, known, 0..=Value::MAX).filter(is_dropped).copied().collect::<Vec<_>>() {
                    database.tables[relation].0.remove(&dropped);
                }
            }
        }
    }
}
