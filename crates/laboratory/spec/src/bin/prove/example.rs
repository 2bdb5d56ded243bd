//! Finds a small state in which a step breaks an invariant, and writes it down for people.

use crate::solver::{Answer, Solver};
use std::collections::BTreeMap;
use synod_spec::Specification;
use synod_spec::smt::{self, Obligation};
use synod_spec::syntax::{Formula, Term, ZERO};

/// The most elements of a sort that are tried.
const SIZE_MAX: usize = 4;
/// How long one search may take, in seconds.
const SECONDS: u32 = 16;
/// Columns of the text, at most.
const WIDTH: usize = 80;

/// How many elements each sort has, at most.
pub(crate) type Sizes<'a> = BTreeMap<&'a str, usize>;

/// A search for a small state that satisfies some assertions.
pub(crate) struct Search<'a> {
    pub(crate) specification: &'a Specification,
    pub(crate) solver: Solver,
    pub(crate) assertions: String,
}

fn element(sort: &str, index: usize) -> Term {
    Term { name: if index == 0 { ZERO.to_owned() } else { format!("element.{index}") }, sort: sort.to_owned() }
}

impl<'a> Search<'a> {
    /// The sizes of a state, if a small one is found.
    pub(crate) fn find(&self) -> Option<Sizes<'a>> {
        let uniform = |size| self.specification.sorts.iter().map(|sort| (sort.as_str(), size)).collect();
        (2..=SIZE_MAX).map(uniform).find(|sizes| self.values(sizes, &[]).is_some())
    }

    /// Describes a state that is as small as it can be made, for assertions about this obligation.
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
        let mut text = "  Before the step these facts hold. Relations of the guards and of the\n".to_owned();
        text += "  invariant are false wherever they are not listed.\n";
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
        text += &format!("  Afterwards {} is false, for\n{}", invariant.label, fill(values(variables)));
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

    /// The values of some formulas in a state with exactly these sizes. None if no such state is found.
    fn values(&self, sizes: &Sizes<'_>, asked: &[Formula]) -> Option<Vec<bool>> {
        let mut script = self.assertions.clone();
        for (sort, &size) in sizes {
            let elements: Vec<Term> = (0..size).map(|index| element(sort, index)).collect();
            script.extend(elements[1..].iter().map(smt::constant));
            let any = Term { name: "Any".to_owned(), sort: (*sort).to_owned() };
            let is_listed = Formula::Or(elements.iter().map(|it| Formula::Equal(any.clone(), it.clone())).collect());
            let mut shape = vec![Formula::Exists(any, Box::new(is_listed.negated())).negated()];
            for (index, later) in elements.iter().enumerate() {
                shape.extend(elements[..index].iter().map(|earlier| match self.is_ordered(sort) {
                    true => Formula::Less(earlier.clone(), later.clone()),
                    false => Formula::Equal(earlier.clone(), later.clone()).negated(),
                }));
            }
            script += &format!("(assert {})\n", smt::before_step(&Formula::And(shape)));
        }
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
