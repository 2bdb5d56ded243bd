//! A specification as a tree. Every term has its sort, every statement is closed, and definitions are expanded.

/// The name of the only constant, which every sort has.
pub const ZERO: &str = "0";

/// A variable if its name begins with a capital letter, and otherwise [`ZERO`] or a parameter of an action.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Term {
    /// Its name.
    pub name: String,
    /// The name of the term's sort.
    pub sort: String,
}

/// A formula of first-order logic without functions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Formula {
    /// The relation with this name holds for these terms.
    Holds(String, Vec<Term>),
    /// Two terms are equal.
    Equal(Term, Term),
    /// The first term is less than the second.
    Less(Term, Term),
    /// Negation.
    Not(Box<Formula>),
    /// Conjunction, which is true without operands.
    And(Vec<Formula>),
    /// Disjunction, which is false without operands.
    Or(Vec<Formula>),
    /// The formula holds for some value of the variable. "For all" is written with two negations.
    Exists(Term, Box<Formula>),
}

/// An axiom, an invariant or a guard.
#[derive(Clone, Debug)]
pub struct Statement {
    /// The name in the statement's brackets.
    pub label: String,
    /// The lines of the comment directly above the statement.
    pub comment: Vec<String>,
    /// The file and the line of the statement.
    pub place: String,
    /// What the statement says.
    pub formula: Formula,
    /// How many `include` lines came before the statement. Its proof assumes only statements with the same or a lower
    /// number.
    pub part: usize,
    /// The labels of earlier invariants of which this invariant is a consequence in every state. It is proved by
    /// induction if there are none.
    pub follows_from: Vec<String>,
}

/// Gives a relation a new value wherever its arguments match.
#[derive(Clone, Debug)]
pub struct Assignment {
    /// The name of the relation.
    pub relation: String,
    /// Distinct variables, which match everything, and other terms, which match themselves.
    pub arguments: Vec<Term>,
    /// The new value, without quantifiers.
    pub value: Formula,
}

/// A step that can happen whenever all its guards hold.
#[derive(Clone, Debug, Default)]
pub struct Action {
    /// Its name.
    pub name: String,
    /// The lines of the comment directly above the action.
    pub comment: Vec<String>,
    /// The action's parameters.
    pub parameters: Vec<Term>,
    /// What has to hold before the step.
    pub guards: Vec<Statement>,
    /// What the step does, in order. Each assignment sees the effects of the earlier assignments.
    pub assignments: Vec<Assignment>,
}

/// A system of transitions, with the invariants that are claimed of it.
#[derive(Clone, Debug, Default)]
pub struct Specification {
    /// The names of the sorts.
    pub sorts: Vec<String>,
    /// The name of each relation, and the sorts of its arguments.
    pub relations: Vec<(String, Vec<String>)>,
    /// What is assumed of the relations that nothing assigns.
    pub axioms: Vec<Statement>,
    /// Makes the first state. A relation that it leaves out may have any value.
    pub init: Action,
    /// The steps.
    pub actions: Vec<Action>,
    /// What is to be proved of every state that the steps can reach.
    pub invariants: Vec<Statement>,
}

impl Term {
    /// Whether this is a variable.
    pub fn is_variable(&self) -> bool {
        self.name.starts_with(char::is_uppercase)
    }
}

impl Formula {
    /// The negation of this formula.
    #[must_use]
    pub fn negated(self) -> Self {
        if let Self::Not(inner) = self { *inner } else { Self::Not(Box::new(self)) }
    }

    /// Calls `visit` on this formula, and then on everything inside it.
    pub fn walk<'a>(&'a self, visit: &mut dyn FnMut(&'a Self)) {
        visit(self);
        match self {
            Self::Holds(..) | Self::Equal(..) | Self::Less(..) => {}
            Self::Not(inner) | Self::Exists(_, inner) => inner.walk(visit),
            Self::And(operands) | Self::Or(operands) => {
                for operand in operands {
                    operand.walk(visit);
                }
            }
        }
    }

    /// Calls `change` on every term, including the variables that quantifiers bind.
    pub fn change_terms(&mut self, change: &mut dyn FnMut(&mut Term)) {
        match self {
            Self::Holds(_, terms) => {
                for term in terms {
                    change(term);
                }
            }
            Self::Equal(left, right) | Self::Less(left, right) => {
                change(left);
                change(right);
            }
            Self::Not(inner) => inner.change_terms(change),
            Self::And(operands) | Self::Or(operands) => {
                for operand in operands {
                    operand.change_terms(change);
                }
            }
            Self::Exists(variable, inner) => {
                change(variable);
                inner.change_terms(change);
            }
        }
    }

    /// Whether the formula mentions this relation.
    pub fn mentions(&self, relation: &str) -> bool {
        let mut is_mentioned = false;
        self.walk(&mut |part| is_mentioned |= matches!(part, Self::Holds(name, _) if name == relation));
        is_mentioned
    }

    /// The variables that no quantifier binds, in the order in which they first appear.
    pub fn free_variables(&self) -> Vec<Term> {
        let all = match self {
            Self::Holds(_, terms) => terms.clone(),
            Self::Equal(left, right) | Self::Less(left, right) => vec![left.clone(), right.clone()],
            Self::Not(inner) => inner.free_variables(),
            Self::And(operands) | Self::Or(operands) => operands.iter().flat_map(Self::free_variables).collect(),
            Self::Exists(bound, inner) => inner.free_variables().into_iter().filter(|it| it != bound).collect(),
        };
        let is_first = |(index, term): &(usize, &Term)| term.is_variable() && !all[..*index].contains(term);
        all.iter().enumerate().filter(is_first).map(|(_, term)| term.clone()).collect()
    }

    /// What has to hold for this formula to be false: the variables of its outer "for all", and a formula about them.
    pub fn counterexample(&self) -> (Vec<Term>, Self) {
        let mut variables = Vec::new();
        let mut rest = self.clone().negated();
        while let Self::Exists(variable, inner) = rest {
            variables.push(variable);
            rest = *inner;
        }
        (variables, rest)
    }
}

impl Statement {
    /// The statement's comment as one line.
    pub fn description(&self) -> String {
        self.comment.join(" ")
    }
}

impl Specification {
    /// The sorts of a relation's arguments.
    pub fn sorts_of(&self, relation: &str) -> Option<&[String]> {
        self.relations.iter().find(|(name, _)| name == relation).map(|(_, sorts)| &sorts[..])
    }

    /// Whether the first state or any step assigns this relation.
    pub fn is_assigned(&self, relation: &str) -> bool {
        self.actions.iter().chain([&self.init]).flat_map(|it| &it.assignments).any(|it| it.relation == relation)
    }
}
