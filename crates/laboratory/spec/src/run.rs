//! Executes a specification: takes a step if its guards hold, and otherwise says which guard refuses it.
//!
//! Values are numbers, and `<` is their order. The caller gives the relations that nothing assigns, as it learns about
//! them, and answers for their axioms. Relations that no guard reads are left out.

mod plan;
mod query;
mod table;
mod update;

use crate::syntax::{Action, Specification, Statement, Term};
use plan::Planner;
use query::{Database, Slot, Stage};
use std::collections::{BTreeMap, BTreeSet};
use table::{ARITY_MAX, Table, key};
use update::Update;

/// An element of any sort.
pub type Value = u64;

/// The sort whose elements are the numbers below n.
const REPLICA: &str = "replica";
/// The sorts of strong and of weak quorums, each with the relation that says who is a member.
const SETS: [(&str, &str); 2] = [("quorum", "in_quorum"), ("weak", "in_weak")];

/// A specification that is ready to be executed.
#[derive(Debug)]
pub struct Program {
    specification: Specification,
    /// For each relation, whether its table holds bounds for the last argument.
    has_bounds: Vec<bool>,
    /// For each relation that nothing assigns, its position and the number of its arguments.
    given: BTreeMap<String, (usize, usize)>,
    steps: BTreeMap<String, Step>,
}

#[derive(Debug)]
struct Step {
    parameters: Vec<Term>,
    slots: usize,
    guards: Vec<Guard>,
    updates: Vec<Update>,
}

#[derive(Debug)]
struct Guard {
    statement: Statement,
    /// The guard's outer variables.
    variables: Vec<(Term, Slot)>,
    /// The search for values of the outer variables that make the guard false.
    stages: Vec<Stage>,
}

/// Why a step cannot be taken.
#[derive(Clone, Debug)]
pub struct Refusal<'a> {
    /// The name of the action.
    pub action: &'a str,
    /// The action's parameters with their values.
    pub arguments: Vec<(&'a Term, Value)>,
    /// The first guard that is false.
    pub guard: &'a Statement,
    /// The values of the guard's outer variables for which it is false.
    pub bindings: Vec<(&'a Term, Value)>,
}

impl Program {
    /// Plans the execution.
    ///
    /// # Errors
    /// A sentence about a guard or an assignment that cannot be executed.
    pub fn new(specification: Specification) -> Result<Self, String> {
        let actions = || specification.actions.iter().chain([&specification.init]);
        let has_bounds = |(name, _): &(String, _)| {
            specification.axioms.iter().any(|axiom| axiom.label == format!("{name}_downward"))
                || actions().flat_map(|it| &it.assignments).any(|it| it.relation == *name && update::is_of_bound(it))
        };
        let has_bounds: Vec<bool> = specification.relations.iter().map(has_bounds).collect();
        if let Some((name, _)) = specification.relations.iter().find(|(_, sorts)| sorts.len() > ARITY_MAX) {
            return Err(format!("{name} has more than {ARITY_MAX} arguments"));
        }
        let plan = |action: &Action| {
            let step = Step::plan(&specification, &has_bounds, action);
            Ok((action.name.clone(), step.map_err(|why| format!("in {}, {why}", action.name))?))
        };
        let steps = actions().map(plan).collect::<Result<_, String>>()?;
        let given =
            specification.relations.iter().enumerate().filter(|(_, (name, _))| !specification.is_assigned(name));
        let given = given.map(|(index, (name, sorts))| (name.clone(), (index, sorts.len())));
        Ok(Self { given: given.collect(), specification, has_bounds, steps })
    }

    /// What is executed.
    pub fn specification(&self) -> &Specification {
        &self.specification
    }
}

impl Step {
    fn plan(specification: &Specification, has_bounds: &[bool], action: &Action) -> Result<Self, String> {
        let mut planner = Planner::new(specification, has_bounds, &action.parameters);
        let mut guards = Vec::new();
        for guard in &action.guards {
            let (variables, broken) = guard.formula.counterexample();
            let stages = planner.search(&variables, broken)?;
            let variables = variables.into_iter().map(|it| (it.clone(), planner.slot(&it))).collect();
            guards.push(Guard { statement: guard.clone(), variables, stages });
        }
        let all_guards = || specification.actions.iter().flat_map(|action| &action.guards);
        let read =
            action.assignments.iter().filter(|it| all_guards().any(|guard| guard.formula.mentions(&it.relation)));
        let updates = read.map(|assignment| Update::plan(assignment, &mut planner)).collect::<Result<_, _>>()?;
        Ok(Self { parameters: action.parameters.clone(), slots: planner.slots.len(), guards, updates })
    }
}

/// A run of a specification, for a cluster of a certain size.
#[derive(Clone, Debug)]
pub struct Run<'a> {
    program: &'a Program,
    database: Database,
    /// How many quorums have been named.
    quorums: Value,
    /// How often each action has been taken.
    taken: BTreeMap<&'a str, u64>,
}

impl<'a> Run<'a> {
    /// The first state, for `replicas` replicas of which `tolerated` may be faulty. The quorums have the sizes that
    /// `spec/quorums.smt2` gives them.
    pub fn new(program: &'a Program, replicas: u16, tolerated: u16) -> Self {
        let n = u64::from(replicas);
        let f = u64::from(tolerated);
        let tables = vec![Table::default(); program.specification.relations.len()];
        // A strong quorum has more than (n + f) / 2 members, and a weak one more than f.
        let database = Database { tables, replicas: n, sizes: [(n + f + 2) / 2, f + 1] };
        let mut run = Self { program, database, quorums: 0, taken: BTreeMap::new() };
        run.step("init", &[]).expect("init has no guards");
        run.taken.clear();
        run
    }

    /// Says that a relation which nothing assigns holds for these values. If the relation has an axiom called
    /// `<relation>_downward`, it then also holds for all lower values of its last argument.
    ///
    /// # Panics
    /// If the specification has no such relation with so many arguments.
    pub fn give(&mut self, relation: &str, values: &[Value]) {
        let given = self.program.given.get(relation).filter(|(_, arity)| *arity == values.len());
        let (index, _) = given.unwrap_or_else(|| panic!("{relation} is not given by {} values", values.len()));
        let (values, bound) = values.split_at(values.len() - usize::from(self.program.has_bounds[*index]));
        self.database.tables[*index].raise(key(values.iter().copied()), bound.first().copied().unwrap_or_default());
    }

    /// The strong quorum with these members. None if they are too few.
    pub fn quorum(&mut self, members: impl IntoIterator<Item = Value>) -> Option<Value> {
        let members: BTreeSet<Value> = members.into_iter().filter(|id| *id < self.database.replicas).collect();
        if (members.len() as u64) < self.database.sizes[0] {
            return None;
        }
        self.quorums += 1;
        for member in members {
            self.give(SETS[0].1, &[member, self.quorums]);
        }
        Some(self.quorums)
    }

    /// Takes a step.
    ///
    /// # Errors
    /// If a guard is false. Nothing has changed then.
    ///
    /// # Panics
    /// If the specification has no such action with so many parameters.
    pub fn step(&mut self, action: &str, arguments: &[Value]) -> Result<(), Refusal<'a>> {
        let known =
            self.program.steps.get_key_value(action).filter(|(_, step)| step.parameters.len() == arguments.len());
        let (action, step) = known.unwrap_or_else(|| panic!("{action} is no action with {} values", arguments.len()));
        let mut values = vec![0; step.slots];
        values[..arguments.len()].copy_from_slice(arguments);
        for Guard { statement: guard, variables, stages } in &step.guards {
            if self.database.search(stages, &mut values) {
                let bindings = variables.iter().map(|(variable, slot)| (variable, values[*slot])).collect();
                let arguments = step.parameters.iter().zip(arguments.iter().copied()).collect();
                return Err(Refusal { action, arguments, guard, bindings });
            }
        }
        for update in &step.updates {
            update.apply(&mut self.database, &mut values);
        }
        *self.taken.entry(action).or_default() += 1;
        Ok(())
    }

    /// How often each action has been taken.
    pub fn taken(&self) -> &BTreeMap<&'a str, u64> {
        &self.taken
    }
}

#[cfg(test)]
mod tests;
