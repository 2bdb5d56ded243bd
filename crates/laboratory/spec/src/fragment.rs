//! Checks that all obligations lie in the decidable fragment that Ivy uses.
//!
//! "For every quorum there is a replica" leads from the sort of quorums to that of replicas. If no chain of such arrows
//! leads from a sort back to itself, a solver has only finitely many terms to try, and so comes to an answer.

use crate::syntax::{Formula, Specification, Statement, Term};
use std::collections::BTreeMap;

/// For each arrow from a sort to a sort, the label of a statement that has it.
type Arrows<'a> = BTreeMap<(String, String), &'a str>;

/// Fails with a sentence that names a cycle of arrows, and the statements that they come from.
///
/// # Errors
/// If there is such a cycle.
pub fn check(specification: &Specification) -> Result<(), String> {
    let mut arrows = Arrows::new();
    let guards = specification.actions.iter().flat_map(|action| &action.guards);
    for Statement { label, formula, .. } in specification.axioms.iter().chain(&specification.invariants).chain(guards) {
        collect(formula, Polarity::Asserted, &[], label, &mut arrows);
    }
    for Statement { label, formula, .. } in &specification.invariants {
        collect(formula, Polarity::Denied, &[], label, &mut arrows);
    }
    // What is left when no arrow can be removed from an end consists of cycles.
    loop {
        let all: Vec<(String, String)> = arrows.keys().cloned().collect();
        arrows.retain(|(from, to), _| all.iter().any(|it| it.1 == *from) && all.iter().any(|it| it.0 == *to));
        if arrows.is_empty() {
            return Ok(());
        }
        if arrows.len() == all.len() {
            let arrows = arrows.iter().map(|((from, to), label)| format!("\n  from {from} to {to} in {label}"));
            return Err(format!("\"for all, there exists\" leads in a cycle:{}", arrows.collect::<String>()));
        }
    }
}

#[derive(Clone, Copy)]
enum Polarity {
    Asserted,
    Denied,
}

fn collect<'a>(formula: &Formula, polarity: Polarity, universal: &[Term], label: &'a str, arrows: &mut Arrows<'a>) {
    match (formula, polarity) {
        (Formula::Holds(..) | Formula::Equal(..) | Formula::Less(..), _) => {}
        (Formula::Not(inner), Polarity::Asserted) => collect(inner, Polarity::Denied, universal, label, arrows),
        (Formula::Not(inner), Polarity::Denied) => collect(inner, Polarity::Asserted, universal, label, arrows),
        (Formula::And(operands) | Formula::Or(operands), _) => {
            for operand in operands {
                collect(operand, polarity, universal, label, arrows);
            }
        }
        (Formula::Exists(variable, inner), Polarity::Denied) => {
            collect(inner, polarity, &[universal, std::slice::from_ref(variable)].concat(), label, arrows);
        }
        (Formula::Exists(variable, inner), Polarity::Asserted) => {
            for source in formula.free_variables().into_iter().filter(|it| universal.contains(it)) {
                arrows.entry((source.sort, variable.sort.clone())).or_insert(label);
            }
            collect(inner, polarity, universal, label, arrows);
        }
    }
}
