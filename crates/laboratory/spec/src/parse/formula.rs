//! Reads one formula, finds the sorts of its terms, and expands the definitions in it.
//!
//! A name has one sort throughout a formula. `~` binds most tightly, then `&`, then `|`, and then `->` and `<->`, which
//! cannot be chained. A quantifier reaches as far to the right as it can.

use super::SyntaxError;
use super::tokens::Tokens;
use crate::syntax::{Formula, Specification, Term, ZERO};
use std::collections::{BTreeMap, BTreeSet};

/// How deeply a formula may nest.
const DEPTH_MAX: usize = 64;

/// The parameters and the body of each relation that is defined by a formula.
pub(super) type Definitions = BTreeMap<String, (Vec<Term>, Formula)>;

/// What is needed to read the formulas of one statement.
pub(super) struct Reader<'a> {
    pub(super) tokens: &'a mut Tokens,
    pub(super) specification: &'a Specification,
    pub(super) definitions: &'a Definitions,
    /// The definitions that files of the proof have made, if the formula stands in another file and may not use them.
    pub(super) forbidden: Option<&'a BTreeSet<String>>,
    /// The sorts of the parameters, and of the variables as far as they are known.
    pub(super) sorts: BTreeMap<String, String>,
    /// How many definitions were expanded.
    pub(super) expansions: usize,
}

/// "For all values of these variables".
pub(super) fn for_all(variables: Vec<Term>, body: Formula) -> Formula {
    exists(variables, body.negated()).negated()
}

fn exists(variables: Vec<Term>, body: Formula) -> Formula {
    variables.into_iter().rev().fold(body, |body, variable| Formula::Exists(variable, Box::new(body)))
}

fn implies(premise: Formula, conclusion: Formula) -> Formula {
    Formula::Or(vec![premise.negated(), conclusion])
}

impl Reader<'_> {
    /// A whole formula, in which every term has its sort.
    pub(super) fn formula(&mut self) -> Result<Formula, SyntaxError> {
        let mut formula = self.implication(0)?;
        let mut unknown = None;
        formula.change_terms(&mut |term| match self.sorts.get(&term.name) {
            _ if !term.sort.is_empty() => {}
            Some(sort) => term.sort.clone_from(sort),
            None => unknown = Some(term.name.clone()),
        });
        unknown.map_or(Ok(formula), |name| Err(self.tokens.error(format!("the sort of {name} is not known"))))
    }

    /// The arguments of a relation with these sorts.
    pub(super) fn arguments(&mut self, sorts: &[String]) -> Result<Vec<Term>, SyntaxError> {
        let mut terms = Vec::new();
        let count = |tokens: &Tokens| tokens.error(format!("this relation takes {} arguments", sorts.len()));
        for sort in sorts {
            self.tokens.expect(if terms.is_empty() { "(" } else { "," }).map_err(|_| count(self.tokens))?;
            let name = self.name()?;
            terms.push(self.term(name, sort.clone())?);
        }
        if !terms.is_empty() {
            self.tokens.expect(")").map_err(|_| count(self.tokens))?;
        }
        Ok(terms)
    }

    fn implication(&mut self, depth: usize) -> Result<Formula, SyntaxError> {
        let left = self.chain("|", depth)?;
        if self.tokens.skip("->") {
            return Ok(implies(left, self.chain("|", depth)?));
        }
        if self.tokens.skip("<->") {
            let right = self.chain("|", depth)?;
            return Ok(Formula::And(vec![implies(left.clone(), right.clone()), implies(right, left)]));
        }
        Ok(left)
    }

    /// Operands with `|` between them, or with `&`.
    fn chain(&mut self, symbol: &str, depth: usize) -> Result<Formula, SyntaxError> {
        let mut operands = Vec::new();
        while operands.is_empty() || self.tokens.skip(symbol) {
            operands.push(if symbol == "|" { self.chain("&", depth)? } else { self.operand(depth + 1)? });
        }
        Ok(match symbol {
            _ if operands.len() == 1 => operands.remove(0),
            "|" => Formula::Or(operands),
            _ => Formula::And(operands),
        })
    }

    fn operand(&mut self, depth: usize) -> Result<Formula, SyntaxError> {
        if depth > DEPTH_MAX {
            return Err(self.tokens.error(format!("a formula is nested more than {DEPTH_MAX} deep")));
        }
        let word = self.tokens.peek().to_owned();
        if self.forbidden.is_some_and(|forbidden| forbidden.contains(&word)) {
            return Err(self.tokens.error(format!("{word} belongs to the proof")));
        }
        let definition = self.definitions.get(&word);
        let relation = self.specification.sorts_of(&word);
        let is_special = ["~", "(", "true", "false", "forall", "exists"].contains(&word.as_str());
        if !is_special && definition.is_none() && relation.is_none() {
            return self.comparison();
        }
        self.tokens.expect(&word)?;
        match (word.as_str(), definition) {
            ("~", _) => Ok(self.operand(depth + 1)?.negated()),
            ("(", _) => self.implication(depth).and_then(|inner| self.tokens.expect(")").map(|()| inner)),
            ("true", _) => Ok(Formula::And(Vec::new())),
            ("false", _) => Ok(Formula::Or(Vec::new())),
            ("forall", _) => Ok(for_all(self.bound_variables()?, self.implication(depth)?)),
            ("exists", _) => Ok(exists(self.bound_variables()?, self.implication(depth)?)),
            (_, Some((parameters, body))) => self.expand(parameters, body.clone()),
            (_, None) => Ok(Formula::Holds(word, self.arguments(relation.unwrap_or_default())?)),
        }
    }

    fn bound_variables(&mut self) -> Result<Vec<Term>, SyntaxError> {
        let mut variables = Vec::new();
        while variables.is_empty() || self.tokens.skip(",") {
            let variable = Term { name: self.name()?, sort: String::new() };
            if !variable.is_variable() {
                return Err(self.tokens.error(format!("{} is no variable", variable.name)));
            }
            variables.push(variable);
        }
        self.tokens.expect(".").map(|()| variables)
    }

    /// Puts the arguments in the place of the parameters. Bound variables get new names, so that none is captured.
    fn expand(&mut self, parameters: &[Term], mut body: Formula) -> Result<Formula, SyntaxError> {
        let arguments = self.arguments(&parameters.iter().map(|it| it.sort.clone()).collect::<Vec<_>>())?;
        self.expansions += 1;
        body.change_terms(&mut |term| match parameters.iter().position(|parameter| parameter == term) {
            Some(index) => term.clone_from(&arguments[index]),
            None if term.is_variable() => term.name = format!("{}.{}", term.name, self.expansions),
            None => {}
        });
        Ok(body)
    }

    /// One side has to have a sort by now, from an earlier use or from an annotation.
    fn comparison(&mut self) -> Result<Formula, SyntaxError> {
        let left = self.name()?;
        let Some(symbol) = ["=", "~=", "<", "<="].into_iter().find(|symbol| self.tokens.skip(symbol)) else {
            return Err(self.tokens.error(format!("{left} is no relation that has been declared")));
        };
        let right = self.name()?;
        let Some(sort) = self.sorts.get(&left).or(self.sorts.get(&right)).cloned() else {
            return Err(self.tokens.error(format!("the sort of {left} is not known yet; write {left}:sort")));
        };
        let left = self.term(left, sort.clone())?;
        let right = self.term(right, sort)?;
        Ok(match symbol {
            "=" => Formula::Equal(left, right),
            "~=" => Formula::Equal(left, right).negated(),
            "<" => Formula::Less(left, right),
            _ => Formula::Or(vec![Formula::Less(left.clone(), right.clone()), Formula::Equal(left, right)]),
        })
    }

    /// The name of a term, which may be annotated with its sort.
    fn name(&mut self) -> Result<String, SyntaxError> {
        let name = self.tokens.word()?;
        if self.tokens.skip(":") {
            let sort = self.tokens.word()?;
            self.term(name.clone(), sort)?;
        }
        Ok(name)
    }

    /// Notes that a name is used with this sort.
    fn term(&mut self, name: String, sort: String) -> Result<Term, SyntaxError> {
        let term = Term { name: name.clone(), sort: sort.clone() };
        if term.is_variable() {
            self.sorts.entry(name.clone()).or_insert(sort.clone());
        }
        match self.sorts.get(&name) {
            _ if !self.specification.sorts.contains(&sort) => Err(self.tokens.error(format!("{sort} is no sort"))),
            Some(known) if *known != sort => Err(self.tokens.error(format!("{name} is a {known}, and not a {sort}"))),
            None if name != ZERO => Err(self.tokens.error(format!("{name} is no parameter"))),
            Some(_) | None => Ok(term),
        }
    }
}
