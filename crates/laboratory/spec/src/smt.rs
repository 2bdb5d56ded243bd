//! Writes what a solver has to decide, in SMT-LIB.
//!
//! The invariants hold in every reachable state if each [`Obligation`] is unsatisfiable. Most invariants are proved by
//! induction: the first state has the invariant, and no step breaks it in a state that has the invariants of the same
//! and of earlier files. The others follow in every state from some invariants that stand before them.

use crate::syntax::{Action, Assignment, Formula, Specification, Statement, Term};
use std::collections::BTreeMap;
use std::sync::LazyLock;

/// The step that changes nothing, across which an invariant follows from other invariants.
static NO_STEP: LazyLock<Action> = LazyLock::new(|| Action { name: "logic".to_owned(), ..Action::default() });

/// The claim that an invariant holds after a step.
#[derive(Clone, Copy, Debug)]
pub struct Obligation<'a> {
    /// The step, which may be `init`, or `logic` for an invariant that follows from others.
    pub action: &'a Action,
    /// The invariant.
    pub invariant: &'a Statement,
}

/// All obligations. A step that assigns no relation of an invariant keeps that invariant, and needs none.
pub fn obligations(specification: &Specification) -> Vec<Obligation<'_>> {
    let mut all = Vec::new();
    for invariant in &specification.invariants {
        if !invariant.follows_from.is_empty() {
            all.push(Obligation { action: &NO_STEP, invariant });
            continue;
        }
        let changes = |action: &&Action| action.assignments.iter().any(|it| invariant.formula.mentions(&it.relation));
        let actions = [&specification.init].into_iter().chain(specification.actions.iter().filter(changes));
        all.extend(actions.map(|action| Obligation { action, invariant }));
    }
    all
}

impl Obligation<'_> {
    /// The assertions that have to be unsatisfiable.
    pub fn assertions(&self, specification: &Specification) -> String {
        let Self { action, invariant } = *self;
        let is_assumed = |other: &&Statement| match invariant.follows_from.is_empty() {
            true => !std::ptr::eq(action, &specification.init) && other.part <= invariant.part,
            false => invariant.follows_from.contains(&other.label),
        };
        let axioms = specification.axioms.iter().filter(|axiom| axiom.part <= invariant.part);
        let assumed = axioms.chain(specification.invariants.iter().filter(is_assumed));
        before(specification, action, assumed) + &breaks(action, &invariant.formula)
    }
}

/// Asserts that the action can happen in a state that has all axioms and all invariants.
pub fn can_happen(specification: &Specification, action: &Action) -> String {
    before(specification, action, specification.axioms.iter().chain(&specification.invariants))
}

/// Declares a state and the parameters of an action, and asserts these statements and the guards.
fn before<'a>(
    specification: &Specification,
    action: &'a Action,
    assumed: impl Iterator<Item = &'a Statement>,
) -> String {
    let mut lines = vec!["(set-logic UF)".to_owned()];
    for sort in &specification.sorts {
        lines.push(format!("(declare-sort ${sort} 0) (declare-const $0/{sort} ${sort})"));
        lines.push(format!("(declare-fun $less/{sort} (${sort} ${sort}) Bool)"));
    }
    for (name, sorts) in &specification.relations {
        lines.push(format!("(declare-fun {} ({}) Bool)", relation(name, 0), list(sorts, |sort| format!("${sort}"))));
    }
    lines.extend(action.parameters.iter().map(constant));
    lines
        .extend(assumed.chain(&action.guards).map(|statement| format!("(assert {})", before_step(&statement.formula))));
    lines.join("\n") + "\n"
}

/// Asserts that the action breaks the invariant. The outer variables of the invariant become constants.
pub fn breaks(action: &Action, invariant: &Formula) -> String {
    let mut lines = Vec::new();
    let mut versions = Versions::new();
    for assignment in &action.assignments {
        lines.push(next_version(assignment, &versions));
        *versions.entry(&assignment.relation).or_default() += 1;
    }
    let (variables, broken) = invariant.counterexample();
    lines.extend(variables.iter().map(constant));
    lines.push(format!("(assert {})", formula(&broken, &versions)));
    lines.join("\n") + "\n"
}

/// How often each relation has been assigned in the step so far.
type Versions<'a> = BTreeMap<&'a str, usize>;

/// Defines the relation as it is after this assignment.
fn next_version(Assignment { relation: name, arguments, value }: &Assignment, versions: &Versions<'_>) -> String {
    let place = |(index, argument): (usize, &Term)| match argument.is_variable() {
        true => argument.clone(),
        false => Term { name: format!("Argument.{index}"), sort: argument.sort.clone() },
    };
    let places: Vec<Term> = arguments.iter().enumerate().map(place).collect();
    let equal = |(place, argument): (&Term, &Term)| Formula::Equal(place.clone(), argument.clone());
    let matches = Formula::And(places.iter().zip(arguments).filter(|(a, b)| a != b).map(equal).collect());
    let unchanged = Formula::Holds(name.clone(), places.clone());
    let [matches, value, unchanged] = [&matches, value, &unchanged].map(|part| formula(part, versions));
    let next = relation(name, versions.get(name.as_str()).map_or(1, |version| version + 1));
    format!("(define-fun {next} ({}) Bool (ite {matches} {value} {unchanged}))", list(&places, binding))
}

fn formula(whole: &Formula, versions: &Versions<'_>) -> String {
    let all = |operands: &[Formula]| list(operands, |operand| formula(operand, versions));
    match whole {
        Formula::Holds(name, terms) => {
            let name = relation(name, versions.get(name.as_str()).copied().unwrap_or_default());
            if terms.is_empty() { name } else { format!("({name} {})", list(terms, term)) }
        }
        Formula::Equal(left, right) => format!("(= {} {})", term(left), term(right)),
        Formula::Less(left, right) => format!("($less/{} {} {})", left.sort, term(left), term(right)),
        Formula::Not(inner) => format!("(not {})", formula(inner, versions)),
        // SMT-LIB wants two operands at least.
        Formula::And(operands) => format!("(and true true {})", all(operands)),
        Formula::Or(operands) => format!("(or false false {})", all(operands)),
        Formula::Exists(variable, inner) => format!("(exists ({}) {})", binding(variable), formula(inner, versions)),
    }
}

/// The name of a term for the solver.
fn term(Term { name, sort }: &Term) -> String {
    format!("${name}/{sort}")
}

/// A formula about the state before the step.
pub fn before_step(whole: &Formula) -> String {
    formula(whole, &Versions::new())
}

/// Declares a term as a constant.
fn constant(name: &Term) -> String {
    format!("(declare-const {} ${})", term(name), name.sort)
}

fn binding(variable: &Term) -> String {
    format!("({} ${})", term(variable), variable.sort)
}

fn relation(name: &str, version: usize) -> String {
    format!("${name}!{version}")
}

fn list<T>(items: &[T], write: impl Fn(&T) -> String) -> String {
    items.iter().map(write).collect::<Vec<_>>().join(" ")
}
