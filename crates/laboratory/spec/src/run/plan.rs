//! Plans how the formulas of one action are evaluated.

use super::query::{Atom, Limit, Slot, Stage, Test};
use super::{REPLICA, SETS};
use crate::syntax::{Formula, Specification, Term};

/// What is known while the formulas of an action are planned.
pub(super) struct Planner<'a> {
    specification: &'a Specification,
    /// For each relation, whether its table holds bounds.
    has_bounds: &'a [bool],
    /// The term in each slot. The parameters come first.
    pub(super) slots: Vec<Term>,
    /// The variables that have values at this point.
    pub(super) known: Vec<Term>,
    /// The sets whose members are being counted at this point.
    counted: Vec<Term>,
}

/// The formulas that all have to hold for this formula to hold.
fn conjuncts(formula: Formula) -> Vec<Formula> {
    match formula {
        Formula::And(operands) => operands.into_iter().flat_map(conjuncts).collect(),
        Formula::Not(inner) => match *inner {
            Formula::Or(operands) => operands.into_iter().map(Formula::negated).flat_map(conjuncts).collect(),
            other => vec![other.negated()],
        },
        other => vec![other],
    }
}

impl<'a> Planner<'a> {
    pub(super) fn new(specification: &'a Specification, has_bounds: &'a [bool], parameters: &[Term]) -> Self {
        Self { specification, has_bounds, slots: parameters.to_vec(), known: Vec::new(), counted: Vec::new() }
    }

    /// The slot of a term. Nothing writes to the slot of a constant 0, so it has that value.
    pub(super) fn slot(&mut self, term: &Term) -> Slot {
        if !self.slots.contains(term) {
            self.slots.push(term.clone());
        }
        self.slots.iter().position(|known| known == term).expect("it was added")
    }

    pub(super) fn atom(&mut self, name: &str, terms: &[Term]) -> Atom {
        let relation = self.specification.relations.iter().position(|it| it.0 == name).expect("the parser knows it");
        let mut key: Vec<Slot> = terms.iter().map(|term| self.slot(term)).collect();
        let bounded = if self.has_bounds[relation] { key.pop() } else { None };
        Atom { relation, key, bounded }
    }

    fn is_known(&self, term: &Term) -> bool {
        !term.is_variable() || self.known.contains(term)
    }

    pub(super) fn test(&mut self, formula: &Formula) -> Result<Test, String> {
        let mut all = |operands: &[Formula]| operands.iter().map(|it| self.test(it)).collect::<Result<Vec<_>, _>>();
        Ok(match formula {
            Formula::And(operands) => Test::And(all(operands)?),
            Formula::Or(operands) => Test::Or(all(operands)?),
            Formula::Not(inner) => Test::Not(Box::new(self.test(inner)?)),
            Formula::Equal(left, right) => Test::Equal(self.slot(left), self.slot(right)),
            Formula::Less(left, right) => Test::Less(self.slot(left), self.slot(right)),
            Formula::Holds(name, terms) => match terms.iter().find(|term| self.counted.contains(term)) {
                Some(set) => Test::IsSet(self.slot(set)),
                None => Test::Holds(self.atom(name, terms)),
            },
            Formula::Exists(set, inner) if SETS.iter().any(|(sort, _)| *sort == set.sort) => self.count(set, inner)?,
            Formula::Exists(..) => {
                let mut variables = Vec::new();
                let mut body = formula;
                while let Formula::Exists(variable, inner) = body
                    && SETS.iter().all(|(sort, _)| *sort != variable.sort)
                {
                    variables.push(variable.clone());
                    body = inner;
                }
                Test::Exists(self.search(&variables, body.clone())?)
            }
        })
    }

    fn count(&mut self, set: &Term, inner: &Formula) -> Result<Test, String> {
        let kind = SETS.iter().position(|(sort, _)| *sort == set.sort).expect("it is a set");
        let (variables, broken) = inner.counterexample();
        let refusal = format!("{} has to be followed by one \"for all\" over its members", set.name);
        let [replica] = &variables[..] else { return Err(refusal) };
        let membership = Formula::Holds(SETS[kind].1.to_owned(), vec![replica.clone(), set.clone()]);
        // Replicas are counted one at a time, so the body may ask nothing about the set but whether this one is in it.
        let mut is_plain = true;
        broken.walk(&mut |part| match part {
            Formula::Holds(_, terms) => is_plain &= !terms.contains(set) || *part == membership,
            Formula::Equal(left, right) | Formula::Less(left, right) => is_plain &= left != set && right != set,
            Formula::Not(_) | Formula::And(_) | Formula::Or(_) | Formula::Exists(..) => {}
        });
        if !is_plain {
            return Err(refusal);
        }
        self.counted.push(set.clone());
        self.known.extend([set.clone(), replica.clone()]);
        let body = Box::new(self.test(&broken.negated())?);
        self.known.truncate(self.known.len() - 2);
        self.counted.pop();
        Ok(Test::Count { kind, set: self.slot(set), replica: self.slot(replica), body })
    }

    /// The stages that find values of these variables for which `body` holds.
    pub(super) fn search(&mut self, variables: &[Term], body: Formula) -> Result<Vec<Stage>, String> {
        if let Some(variable) = variables.iter().find(|variable| self.known.contains(variable)) {
            return Err(format!("{} is bound twice", variable.name));
        }
        let outside = self.known.len();
        let mut rest = conjuncts(body);
        let mut stages = Vec::new();
        loop {
            let is_ready = |formula: &mut Formula| formula.free_variables().iter().all(|it| self.is_known(it));
            for formula in rest.extract_if(.., is_ready).collect::<Vec<_>>() {
                stages.push(Stage::Test(self.test(&formula)?));
            }
            let open: Vec<&Term> = variables.iter().filter(|variable| !self.is_known(variable)).collect();
            let Some(&first) = open.first() else { break };
            let stage = match open.iter().find(|variable| variable.sort == REPLICA) {
                Some(replica) => self.each(replica, &rest)?,
                None => self.scan(&rest).map_or_else(|| self.each(first, &rest), Ok)?,
            };
            stages.push(stage);
        }
        self.known.truncate(outside);
        Ok(stages)
    }

    fn each(&mut self, variable: &Term, rest: &[Formula]) -> Result<Stage, String> {
        let mut limits = self.limits(variable, rest);
        limits.extend((variable.sort == REPLICA).then_some(Limit::Replica));
        if limits.iter().all(|limit| matches!(limit, Limit::Above(_) | Limit::AtLeast(_) | Limit::Beyond(_))) {
            return Err(format!("no relation and no comparison limits the values of {}", variable.name));
        }
        self.known.push(variable.clone());
        Ok(Stage::Each { slot: self.slot(variable), limits })
    }

    /// A scan of the first relation that has to hold and whose key is not known yet.
    fn scan(&mut self, rest: &[Formula]) -> Option<Stage> {
        rest.iter().find_map(|formula| {
            let Formula::Holds(name, terms) = formula else { return None };
            let atom = self.atom(name, terms);
            let terms = &terms[..atom.key.len()];
            let is_new: Vec<bool> = terms.iter().map(|term| !self.is_known(term)).collect();
            let known = is_new.iter().position(|is_new| *is_new)?;
            let limits = self.limits(&terms[known], rest);
            self.known.extend(terms.iter().zip(&is_new).filter(|it| *it.1).map(|it| it.0.clone()));
            Some(Stage::Scan { atom, known, is_new, limits })
        })
    }

    /// The limits only save time: the formulas that they come from are tested all the same.
    fn limits(&mut self, variable: &Term, rest: &[Formula]) -> Vec<Limit> {
        let mut limits = Vec::new();
        for formula in rest {
            if formula.free_variables().iter().filter(|it| !self.is_known(it)).ne([variable]) {
                continue;
            }
            let (is_asserted, literal) =
                if let Formula::Not(inner) = formula { (false, &**inner) } else { (true, formula) };
            limits.extend(match (literal, is_asserted) {
                (Formula::Less(left, right), _) if left == right => None,
                (Formula::Less(left, right), true) if left == variable => Some(Limit::Below(self.slot(right))),
                (Formula::Less(left, right), false) if left == variable => Some(Limit::AtLeast(self.slot(right))),
                (Formula::Less(left, _), true) => Some(Limit::Above(self.slot(left))),
                (Formula::Less(left, _), false) => Some(Limit::AtMost(self.slot(left))),
                (Formula::Holds(name, terms), _) => {
                    let atom = self.atom(name, terms);
                    let slot = self.slot(variable);
                    let is_bound = atom.bounded == Some(slot) && !atom.key.contains(&slot);
                    is_bound.then_some(if is_asserted { Limit::Within(atom) } else { Limit::Beyond(atom) })
                }
                _ => None,
            });
        }
        limits
    }
}
