//! The proof assumes the axioms of `states.ivy` and `epochs.ivy`, and nothing derives them. They are true of all short
//! sequences of batches.

use std::collections::BTreeMap;
use synod_spec::Specification;
use synod_spec::syntax::{Formula, Term};

const DIGESTS: usize = 2;
const LENGTH_MAX: usize = 4;
const CHECKPOINT_INTERVAL: usize = 2;
/// The first batch with this digest switches to the next epoch.
const SWITCH: usize = 1;

/// All sequences of up to [`LENGTH_MAX`] batches, the empty one first. A value of a state is a position in this list,
/// and a value of a history is the position of a state that has this history.
struct Sequences(Vec<Vec<usize>>);

impl Sequences {
    fn new() -> Self {
        let longer = |states: &Vec<Vec<usize>>| {
            Some(states.iter().flat_map(|state| (0..DIGESTS).map(|batch| [&state[..], &[batch]].concat())).collect())
        };
        Self(std::iter::successors(Some(vec![Vec::new()]), longer).take(LENGTH_MAX + 1).flatten().collect())
    }

    fn size(&self, sort: &str) -> usize {
        match sort {
            "service_state" | "history" => self.0.len(),
            "seq" => LENGTH_MAX + 2,
            "digest" => DIGESTS,
            _ => panic!("{sort} has no meaning here"),
        }
    }

    fn relation(&self, name: &str, values: &[usize]) -> bool {
        let switch = |x: usize| self.0[x].iter().position(|batch| *batch == SWITCH);
        let checkpoint = |x: usize| self.0[x].len().saturating_sub(1) / CHECKPOINT_INTERVAL * CHECKPOINT_INTERVAL;
        let recent = |x: usize| (checkpoint(x), &self.0[x][checkpoint(x)..]);
        match (name, values) {
            ("follows", &[y, x, s, d]) => self.0[y].len() == s && self.0[y].split_last() == Some((&d, &self.0[x])),
            ("has", &[x, s, d]) => s > 0 && self.0[x].get(s - 1) == Some(&d),
            ("reaches", &[x, s]) => self.0[x].len() >= s,
            ("at_checkpoint", &[x]) => self.0[x].len().is_multiple_of(CHECKPOINT_INTERVAL),
            ("recent" | "lists", &[x, s, _]) => s > checkpoint(x) && self.relation("has", values),
            ("history_of", &[x, h]) => recent(x) == recent(h),
            ("ended", &[x]) => switch(x).is_some(),
            ("overrun", &[x]) => switch(x).is_some_and(|index| index + 1 < self.0[x].len()),
            ("diverge", &[x, y]) => self.0[x].iter().zip(&self.0[y]).any(|(one, other)| one != other),
            _ => panic!("{name} has no meaning here"),
        }
    }

    /// The constants 0 have no entry in `values`.
    fn holds<'a>(&self, formula: &'a Formula, values: &mut BTreeMap<&'a str, usize>) -> bool {
        let of = |term: &Term| values.get(term.name.as_str()).copied().unwrap_or_default();
        match formula {
            Formula::Holds(name, terms) => self.relation(name, &terms.iter().map(of).collect::<Vec<_>>()),
            Formula::Equal(left, right) => of(left) == of(right),
            Formula::Less(left, right) => of(left) < of(right),
            Formula::Not(inner) => !self.holds(inner, values),
            Formula::And(operands) => operands.iter().all(|operand| self.holds(operand, values)),
            Formula::Or(operands) => operands.iter().any(|operand| self.holds(operand, values)),
            Formula::Exists(variable, inner) => (0..self.size(&variable.sort)).any(|value| {
                values.insert(&variable.name, value);
                self.holds(inner, values)
            }),
        }
    }
}

#[test]
fn the_axioms_about_states_and_epochs_are_true_of_all_short_sequences() {
    let (specification, sequences) = (Specification::built_in(), Sequences::new());
    let is_about_states = |place: &str| place.starts_with("states.ivy") || place.starts_with("epochs.ivy");
    let axioms: Vec<_> = specification.axioms.iter().filter(|axiom| is_about_states(&axiom.place)).collect();
    assert_eq!(axioms.len(), 11, "spec/README.md says how many there are");
    for axiom in axioms {
        assert!(sequences.holds(&axiom.formula, &mut BTreeMap::new()), "{}", axiom.label);
    }
}
