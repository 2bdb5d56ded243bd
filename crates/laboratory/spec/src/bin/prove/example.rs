//! Finds a small state in which a step breaks an invariant, and writes it down for people.
//!
//! Quantifiers are written out for the few elements of each sort, because solvers are slow to find a state otherwise.

use crate::solver::{Answer, Solver};
use std::collections::BTreeMap;
use synod_spec::Specification;
use synod_spec::smt::{self, Obligation};
use synod_spec::syntax::{Action, Formula, Statement, Term, ZERO};

/// The most elements of a sort that are tried.
pub(crate) const SIZE_MAX: usize = 3;
/// How long one search may take, in seconds.
const SECONDS: u32 = 16;
/// The maximum number of columns of the text.
const WIDTH: usize = 80;

/// How many elements each sort has, at most.
pub(crate) type Sizes<'a> = BTreeMap<&'a str, usize>;

/// A search for a small state with all axioms and invariants in which an action can happen.
pub(crate) struct Search<'a> {
    pub(crate) specification: &'a Specification,
    pub(crate) solver: Solver,
    pub(crate) action: &'a Action,
    /// The invariant that the action has to break in the state that is sought.
    pub(crate) broken: Option<&'a Statement>,
}

/// The formula without quantifiers, for sorts of these sizes.
fn written_out(formula: &Formula, sizes: &Sizes<'_>) -> Formula {
    let all = |operands: &[Formula]| operands.iter().map(|operand| written_out(operand, sizes)).collect();
    match formula {
        Formula::Holds(..) | Formula::Equal(..) | Formula::Less(..) => formula.clone(),
        Formula::Not(inner) => written_out(inner, sizes).negated(),
        Formula::And(operands) => Formula::And(all(operands)),
        Formula::Or(operands) => Formula::Or(all(operands)),
        Formula::Exists(variable, inner) => {
            let inner = written_out(inner, sizes);
            let with = |index| {
                let mut instance = inner.clone();
                let value = element(&variable.sort, index);
                instance.change_terms(&mut |term| {
                    if term == variable {
                        term.clone_from(&value);
                    }
                });
                instance
            };
            Formula::Or((0..sizes[variable.sort.as_str()]).map(with).collect())
        }
    }
}

fn element(sort: &str, index: usize) -> Term {
    Term { name: if index == 0 { ZERO.to_owned() } else { format!("element.{index}") }, sort: sort.to_owned() }
}

impl<'a> Search<'a> {
    /// The sizes of a state in which every sort has `size` elements, if one is found.
    pub(crate) fn find_of_size(&self, size: usize) -> Option<Sizes<'a>> {
        let sizes = self.specification.sorts.iter().map(|sort| (sort.as_str(), size)).collect();
        self.values(&sizes, &[]).map(|_| sizes)
    }

    /// The sizes of a state, if a small one is found.
    pub(crate) fn find(&self) -> Option<Sizes<'a>> {
        (1..=SIZE_MAX).find_map(|size| self.find_of_size(size))
    }

    /// Describes a state that is as small as it can be made, with the relations that this obligation mentions.
    pub(crate) fn describe(&self, mut sizes: Sizes<'a>, obligation: Obligation<'_>) -> Option<String> {
        for sort in &self.specification.sorts {
            let mut smaller = sizes.clone();
            while *smaller.entry(sort).and_modify(|size| *size -= 1).or_default() > 0
                && self.values(&smaller, &[]).is_some()
            {
                sizes.clone_from(&smaller);
            }
        }
        let Obligation { action, invariant } = obligation;
        let (variables, _) = invariant.formula.counterexample();
        let values = action.parameters.iter().chain(&variables).flat_map(|term| {
            (0..sizes[term.sort.as_str()]).map(|index| Formula::Equal(term.clone(), element(&term.sort, index)))
        });
        let statements = || action.guards.iter().chain([invariant]);
        let relations =
            self.specification.relations.iter().filter(|(name, _)| {
                name == "correct" || statements().any(|statement| statement.formula.mentions(name))
            });
        let atoms = relations.flat_map(|(name, sorts)| {
            tuples(sorts, &sizes).into_iter().map(|tuple| Formula::Holds(name.clone(), tuple))
        });
        let asked: Vec<Formula> = values.chain(atoms).collect();
        let facts: Vec<&Formula> =
            asked.iter().zip(self.values(&sizes, &asked)?).filter(|it| it.1).map(|it| it.0).collect();
        Some(self.write(&facts, &variables, obligation))
    }

    fn write(
        &self,
        facts: &[&Formula],
        variables: &[Term],
        Obligation { action, invariant }: Obligation<'_>,
    ) -> String {
        let values = |terms: &[Term]| {
            let value = |term: &Term| {
                facts.iter().find_map(|fact| match fact {
                    Formula::Equal(named, value) if named == term => {
                        Some(format!("{} = {},", term.name, self.name(value)))
                    }
                    _ => None,
                })
            };
            terms.iter().filter_map(value).collect::<Vec<_>>()
        };
        let mut text = "  Take a state with these facts. It has all invariants, but need not be
"
        .to_owned();
        text += "  reachable. The relations that the guards and the broken invariant mention are
";
        text += "  false elsewhere, and other relations are not shown.
";
        for (relation, _) in &self.specification.relations {
            let tuple = |fact: &&Formula| match fact {
                Formula::Holds(name, terms) if name == relation => {
                    Some(format!("{name}({})", terms.iter().map(|it| self.name(it)).collect::<Vec<_>>().join(",")))
                }
                _ => None,
            };
            text += &fill(facts.iter().filter_map(tuple).collect());
        }
        text += &format!("  Then {} happens, with\n{}", action.name, fill(values(&action.parameters)));
        text += &format!(
            "  Afterwards {} ({}) is false, for\n{}",
            invariant.label,
            invariant.place,
            fill(values(variables))
        );
        text
    }

    /// The elements of an ordered sort are numbers, and others have the name of their sort before the number.
    fn name(&self, Term { name, sort }: &Term) -> String {
        let number = name.trim_start_matches("element.");
        if self.is_ordered(sort) { number.to_owned() } else { format!("{sort}{number}") }
    }

    fn is_ordered(&self, sort: &str) -> bool {
        let mut is_compared = false;
        for axiom in &self.specification.axioms {
            axiom.formula.walk(&mut |part| is_compared |= matches!(part, Formula::Less(left, _) if left.sort == sort));
        }
        is_compared
    }

    /// The assertions about a state with exactly these sizes. The elements are parameters of the action.
    fn assertions(&self, sizes: &Sizes<'_>) -> String {
        let mut specification = self.specification.clone();
        let mut action = self.action.clone();
        let statements = specification.axioms.iter_mut().chain(&mut specification.invariants).chain(&mut action.guards);
        for statement in statements {
            statement.formula = written_out(&statement.formula, sizes);
        }
        if self.action.name == "init" {
            specification.invariants.clear();
        }
        let (variables, broken) =
            self.broken.map_or((Vec::new(), Formula::And(Vec::new())), |it| it.formula.counterexample());
        action.parameters.extend(variables);
        let is_element = |term: &Term| {
            Formula::Or(
                (0..sizes[term.sort.as_str()])
                    .map(|it| Formula::Equal(term.clone(), element(&term.sort, it)))
                    .collect(),
            )
        };
        let mut shape: Vec<Formula> = action.parameters.iter().map(is_element).collect();
        for (sort, &size) in sizes {
            action.parameters.extend((1..size).map(|index| element(sort, index)));
            for (earlier, later) in (0..size).flat_map(|later| (0..later).map(move |earlier| (earlier, later))) {
                let earlier = element(sort, earlier);
                let later = element(sort, later);
                shape.push(match self.is_ordered(sort) {
                    true => Formula::Less(earlier, later),
                    false => Formula::Equal(earlier, later).negated(),
                });
            }
        }
        let shape = format!("(assert {})\n", smt::before_step(&Formula::And(shape)));
        smt::can_happen(&specification, &action)
            + &shape
            + &smt::breaks(&action, &written_out(&broken, sizes).negated())
    }

    /// The values of some formulas in a state with exactly these sizes. None if no such state is found.
    fn values(&self, sizes: &Sizes<'_>, asked: &[Formula]) -> Option<Vec<bool>> {
        let mut script = self.assertions(sizes);
        script += "(check-sat)\n";
        script.extend(asked.iter().map(|formula| format!("(get-value ({}))\n", smt::before_step(formula))));
        let Answer::Satisfiable(printed) = self.solver.ask(&script, SECONDS) else { return None };
        let words = printed.split(|letter: char| letter.is_whitespace() || "()".contains(letter));
        Some(words.filter_map(|word| word.parse().ok()).collect())
    }
}

fn tuples(sorts: &[String], sizes: &Sizes<'_>) -> Vec<Vec<Term>> {
    sorts.iter().fold(vec![Vec::new()], |shorter, sort| {
        let longer = |tuple: Vec<Term>| {
            (0..sizes[sort.as_str()]).map(move |index| [tuple.clone(), vec![element(sort, index)]].concat())
        };
        shorter.into_iter().flat_map(longer).collect()
    })
}

/// Indented lines with these words, and without a comma at the end.
fn fill(words: Vec<String>) -> String {
    let mut lines = Vec::<String>::new();
    for word in words {
        match lines.last_mut().filter(|line| line.len() + 1 + word.len() <= WIDTH) {
            Some(line) => *line += &format!(" {word}"),
            None => lines.push(format!("    {word}")),
        }
    }
    if lines.is_empty() { String::new() } else { lines.join("\n").trim_end_matches(',').to_owned() + "\n" }
}
