//! A run gives the verdicts that the definition of the logic gives.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::syntax::Formula;

const REPLICAS: u16 = 4;
/// Steps use values below this, and quantifiers one value more.
const VALUES: Value = 3;

/// Evaluates formulas by trying every value of every variable. A set is the bits of its members.
struct Naive {
    facts: BTreeSet<(String, Vec<Value>)>,
}

type Values = BTreeMap<String, Value>;

fn domain(sort: &str) -> Vec<Value> {
    let sets = |size: u32| (0..1 << REPLICAS).filter(|set: &Value| set.count_ones() >= size).collect();
    match sort {
        "replica" => (0..REPLICAS.into()).collect(),
        "quorum" => sets(3),
        "weak" => sets(2),
        _ => (0..=VALUES).collect(),
    }
}

impl Naive {
    fn holds(&self, formula: &Formula, values: &mut Values) -> bool {
        let of = |term: &Term| values.get(&term.name).copied().unwrap_or_default();
        match formula {
            Formula::Holds(name, terms) if name == "in_quorum" || name == "in_weak" => {
                of(&terms[1]) >> of(&terms[0]) & 1 == 1
            }
            Formula::Holds(name, terms) => self.facts.contains(&(name.clone(), terms.iter().map(of).collect())),
            Formula::Equal(left, right) => of(left) == of(right),
            Formula::Less(left, right) => of(left) < of(right),
            Formula::Not(inner) => !self.holds(inner, values),
            Formula::And(operands) => operands.iter().all(|operand| self.holds(operand, values)),
            Formula::Or(operands) => operands.iter().any(|operand| self.holds(operand, values)),
            Formula::Exists(variable, inner) => domain(&variable.sort).into_iter().any(|value| {
                values.insert(variable.name.clone(), value);
                self.holds(inner, values)
            }),
        }
    }

    /// Returns the first guard that is false.
    fn step<'a>(&mut self, action: &'a Action, arguments: &[Value]) -> Option<&'a str> {
        let values: Values =
            action.parameters.iter().map(|it| it.name.clone()).zip(arguments.iter().copied()).collect();
        if let Some(guard) = action.guards.iter().find(|guard| !self.holds(&guard.formula, &mut values.clone())) {
            return Some(&guard.label);
        }
        for assignment in &action.assignments {
            let mut all = vec![values.clone()];
            for variable in assignment.arguments.iter().filter(|it| it.is_variable()) {
                let with = |(values, value): (&Values, Value)| {
                    values.clone().into_iter().chain([(variable.name.clone(), value)])
                };
                let pairs =
                    all.iter().flat_map(|values| domain(&variable.sort).into_iter().map(move |it| (values, it)));
                all = pairs.map(|pair| with(pair).collect()).collect();
            }
            let new: Vec<bool> = all.iter_mut().map(|values| self.holds(&assignment.value, values)).collect();
            for (values, holds) in all.iter().zip(new) {
                let tuple = assignment.arguments.iter().map(|it| values.get(&it.name).copied().unwrap_or_default());
                let fact = (assignment.relation.clone(), tuple.collect());
                let _ = if holds { self.facts.insert(fact) } else { self.facts.remove(&fact) };
            }
        }
        None
    }
}

/// Seeded numbers below a bound.
fn dice(mut state: u64) -> impl FnMut(usize) -> usize {
    move |bound| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 33).unwrap() % bound
    }
}

/// Takes random steps in both evaluators, and notes which actions were taken and which guards have refused.
fn compare(program: &Program, seed: u64, seen: &mut BTreeSet<String>) {
    let (specification, mut below) = (program.specification(), dice(seed));
    let (mut run, mut naive) = (Run::new(program, REPLICAS, 1), Naive { facts: BTreeSet::new() });
    naive.step(&specification.init, &[]);
    let members = |set: Value| (0..REPLICAS.into()).filter(move |id| set >> id & 1 == 1);
    let quorums: BTreeMap<Value, Value> =
        domain("quorum").into_iter().map(|it| (it, run.quorum(members(it)).unwrap())).collect();
    let mut pick = |sort: &str| match sort {
        "replica" | "quorum" => domain(sort)[below(domain(sort).len())],
        "action" => below(specification.actions.len()) as Value,
        "view" | "seq" => below(3) as Value,
        _ => below(2) as Value,
    };
    for (name, sorts) in
        specification.relations.iter().filter(|it| !specification.is_assigned(&it.0) && !it.0.starts_with("in_"))
    {
        let has_bound = specification.axioms.iter().any(|axiom| axiom.label == format!("{name}_downward"));
        for _ in 0..(seed % 3 + 1) * (1 + 3 * u64::from(name == "follows")) {
            let mut tuple: Vec<Value> = sorts.iter().map(|sort| pick(sort)).collect();
            let named = sorts.iter().zip(&tuple).map(|(sort, it)| if sort == "quorum" { quorums[it] } else { *it });
            run.give(name, &named.collect::<Vec<_>>());
            while naive.facts.insert((name.clone(), tuple.clone())) && has_bound && tuple[sorts.len() - 1] > 0 {
                tuple[sorts.len() - 1] -= 1;
            }
        }
    }
    for _ in 0..3000 {
        let action = &specification.actions[usize::try_from(pick("action")).unwrap()];
        let arguments: Vec<Value> = action.parameters.iter().map(|parameter| pick(&parameter.sort)).collect();
        if action.name == "lose_log" && (0..3).any(|_| pick("digest") == 0) {
            continue;
        }
        let named = action
            .parameters
            .iter()
            .zip(&arguments)
            .map(|(it, value)| if it.sort == "quorum" { quorums[value] } else { *value });
        let refused = run.step(&action.name, &named.collect::<Vec<_>>()).err().map(|it| it.guard.label.as_str());
        assert_eq!(refused, naive.step(action, &arguments), "seed {seed}: {} {arguments:?}", action.name);
        seen.insert(format!("{}{}", action.name, refused.map(|label| format!(".{label}")).unwrap_or_default()));
    }
}

#[test]
fn random_steps_of_the_specification_get_the_verdicts_of_a_naive_evaluator() {
    let (program, mut seen) = (Program::new(Specification::built_in()).unwrap(), BTreeSet::new());
    (0..40).for_each(|seed| compare(&program, seed, &mut seen));
    let actions = &program.specification().actions;
    let verdicts: usize = actions.iter().map(|action| 1 + action.guards.len()).sum();
    assert!(
        10 * seen.len() >= 9 * verdicts && seen.contains("propose_null") && seen.contains("propose_round"),
        "too few verdicts were compared: {seen:?}"
    );
}

#[test]
fn too_few_replicas_are_no_quorum() {
    let program = Program::new(Specification::built_in()).unwrap();
    for (n, f, size) in [(4, 1, 3), (5, 1, 4), (6, 1, 4), (7, 2, 5)] {
        let mut run = Run::new(&program, n, f);
        assert!(run.quorum((0..size - 1).chain([0, 99])).is_none() && run.quorum(0..size).is_some());
    }
}

#[test]
fn what_cannot_be_executed_is_refused() {
    let head = "type replica type t relation p(X:t) relation q(X:t, Y:t) action reads(x:t) = { require [g] q(x,x); }";
    for assignment in ["q(X,x) := true;", "q(x,X) := p(X);", "q(x,x) := ~q(x,x);"] {
        let specification =
            Specification::read("main", &|_| Some(format!("{head} action s(x:t) = {{ {assignment} }}")));
        assert!(Program::new(specification.unwrap()).unwrap_err().contains("cannot be executed"), "{assignment}");
    }
}
