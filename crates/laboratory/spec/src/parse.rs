//! Reads the declarations of a specification. Whatever lies outside the subset of Ivy that `spec/README.md` describes
//! is refused, so nothing in a file is ever ignored.

mod formula;
mod tokens;

use crate::syntax::{Action, Assignment, Formula, Specification, Statement, Term};
use formula::{Definitions, Reader, for_all};
use std::collections::BTreeSet;
use std::fmt;
use tokens::Tokens;

/// Why a text is no specification.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SyntaxError {
    /// The name of the file, without its extension.
    pub file: String,
    /// The line, counted from 1.
    pub line: usize,
    /// What is wrong.
    pub sentence: String,
}

impl fmt::Display for SyntaxError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.ivy, line {}: {}", self.file, self.line, self.sentence)
    }
}

impl std::error::Error for SyntaxError {}

impl Specification {
    /// Reads the file `name` and all that it includes. `file` returns the text of a file, if there is one.
    ///
    /// # Errors
    /// The first mistake in the text.
    pub fn read(name: &str, file: &dyn Fn(&str) -> Option<String>) -> Result<Self, SyntaxError> {
        let init = Action { name: "init".to_owned(), ..Action::default() };
        let specification = Self { init, ..Self::default() };
        let mut parser = Parser {
            specification,
            definitions: Definitions::new(),
            defined_in_proof: BTreeSet::new(),
            names: BTreeSet::from([("step", "init".to_owned())]),
            part: 0,
            is_in_proof: false,
        };
        let mut tokens = Tokens::of(name, &format!("include {name}"))?;
        parser.declaration(&mut tokens, file)?;
        let specification = parser.specification;
        // An axiom about a relation that changes would be assumed of every state without a proof.
        for (relation, _) in specification.relations.iter().filter(|(name, _)| specification.is_assigned(name)) {
            if let Some(axiom) = specification.axioms.iter().find(|axiom| axiom.formula.mentions(relation)) {
                return Err(tokens.error(format!("the axiom {} mentions {relation}, which is assigned", axiom.label)));
            }
        }
        Ok(specification)
    }
}

/// The kind of the relations that files of the proof declare.
const OF_PROOF: &str = "relation of the proof";

struct Parser {
    specification: Specification,
    definitions: Definitions,
    /// The names of the definitions that stand in files of the proof.
    defined_in_proof: BTreeSet<String>,
    /// What has been declared, each with its kind.
    names: BTreeSet<(&'static str, String)>,
    part: usize,
    /// Whether the name of the file that is being read begins with `proof_`.
    is_in_proof: bool,
}

impl Parser {
    fn declaration(&mut self, tokens: &mut Tokens, file: &dyn Fn(&str) -> Option<String>) -> Result<(), SyntaxError> {
        let comment = tokens.comment();
        match tokens.word()?.as_str() {
            keyword @ ("include" | "type" | "axiom" | "action") if self.is_in_proof => {
                return Err(tokens.error(format!("a file of the proof cannot have `{keyword}`")));
            }
            "include" => {
                let name = self.new_name(tokens, "file")?;
                let text = file(&name).ok_or_else(|| tokens.error(format!("cannot read {name}.ivy")))?;
                let mut included = Tokens::of(&name, &text)?;
                self.part += 1;
                self.is_in_proof = name.starts_with("proof_");
                while !included.peek().is_empty() {
                    self.declaration(&mut included, file)?;
                }
                self.is_in_proof = false;
            }
            "type" => {
                let name = self.new_name(tokens, "sort")?;
                self.specification.sorts.push(name);
            }
            "relation" => self.relation(tokens)?,
            keyword @ ("axiom" | "invariant") => {
                let statement = self.statement(tokens, comment, &[])?;
                self.declare(tokens, "statement", &statement.label)?;
                let Specification { axioms, invariants, .. } = &mut self.specification;
                if keyword == "axiom" { axioms } else { invariants }.push(statement);
            }
            "action" => self.action(tokens, comment)?,
            "after" => self.after(tokens)?,
            // Ivy proves only the actions that are exported. Here all are proved.
            "export" => drop(self.known_action(tokens)?),
            other => return Err(tokens.error(format!("{other} begins no declaration"))),
        }
        Ok(())
    }

    fn declare(&mut self, tokens: &Tokens, kind: &'static str, name: &str) -> Result<(), SyntaxError> {
        let is_new = self.names.insert((kind, name.to_owned()));
        if is_new { Ok(()) } else { Err(tokens.error(format!("there is a {kind} {name} already"))) }
    }

    fn new_name(&mut self, tokens: &mut Tokens, kind: &'static str) -> Result<String, SyntaxError> {
        let name = tokens.word()?;
        self.declare(tokens, kind, &name).map(|()| name)
    }

    fn known_action(&mut self, tokens: &mut Tokens) -> Result<&mut Action, SyntaxError> {
        let name = tokens.word()?;
        let Specification { init, actions, .. } = &mut self.specification;
        let action = actions.iter_mut().chain([init]).find(|action| action.name == name);
        action.ok_or_else(|| tokens.error(format!("{name} is no action")))
    }

    fn reader<'a>(&'a self, tokens: &'a mut Tokens, parameters: &[Term]) -> Reader<'a> {
        let sorts = parameters.iter().map(|it| (it.name.clone(), it.sort.clone())).collect();
        let forbidden = (!self.is_in_proof).then_some(&self.defined_in_proof);
        let Self { specification, definitions, .. } = self;
        Reader { tokens, specification, definitions, forbidden, sorts, expansions: 0 }
    }

    /// Distinct names with their sorts, in parentheses. `is_allowed` says what a name may begin with.
    fn parameters(&self, tokens: &mut Tokens, is_allowed: fn(char) -> bool) -> Result<Vec<Term>, SyntaxError> {
        let mut parameters = Vec::<Term>::new();
        while tokens.skip(if parameters.is_empty() { "(" } else { "," }) {
            let name = tokens.word()?;
            tokens.expect(":")?;
            let sort = tokens.word()?;
            if !name.starts_with(is_allowed) || parameters.iter().any(|other| other.name == name) {
                return Err(tokens.error(format!("a parameter cannot be called {name} here")));
            }
            if !self.specification.sorts.contains(&sort) {
                return Err(tokens.error(format!("{sort} is no sort")));
            }
            parameters.push(Term { name, sort });
        }
        if parameters.is_empty() { Ok(parameters) } else { tokens.expect(")").map(|()| parameters) }
    }

    fn relation(&mut self, tokens: &mut Tokens) -> Result<(), SyntaxError> {
        let name = self.new_name(tokens, "relation")?;
        let parameters = self.parameters(tokens, char::is_uppercase)?;
        if !tokens.skip("=") {
            if self.is_in_proof {
                self.names.insert((OF_PROOF, name.clone()));
            }
            self.specification.relations.push((name, parameters.into_iter().map(|it| it.sort).collect()));
            return Ok(());
        }
        let body = self.reader(tokens, &parameters).formula()?;
        let mut is_hidden = false;
        body.walk(&mut |part| is_hidden |= matches!(part, Formula::Exists(bound, _) if parameters.contains(bound)));
        if is_hidden || body.free_variables().iter().any(|variable| !parameters.contains(variable)) {
            return Err(tokens.error(format!("the definition of {name} binds a parameter, or has a free variable")));
        }
        if self.is_in_proof {
            self.defined_in_proof.insert(name.clone());
        }
        self.definitions.insert(name, (parameters, body));
        Ok(())
    }

    /// The rules and the promises mean the same without the files of the proof.
    fn keep_proof_apart(&self, tokens: &Tokens, formula: &Formula) -> Result<(), SyntaxError> {
        match self.names.iter().find(|(kind, name)| *kind == OF_PROOF && !self.is_in_proof && formula.mentions(name)) {
            Some((_, name)) => Err(tokens.error(format!("{name} belongs to the proof"))),
            None => Ok(()),
        }
    }

    /// A label and a formula, which holds for all values of its free variables.
    fn statement(&self, tokens: &mut Tokens, comment: Vec<String>, of: &[Term]) -> Result<Statement, SyntaxError> {
        tokens.expect("[")?;
        let label = tokens.word()?;
        tokens.expect("]")?;
        let place = tokens.place();
        let formula = self.reader(tokens, of).formula()?;
        self.keep_proof_apart(tokens, &formula)?;
        let lists = comment.iter().filter_map(|line| line.strip_prefix("Follows from:"));
        let follows_from: Vec<String> = lists.flat_map(str::split_whitespace).map(str::to_owned).collect();
        // Only earlier invariants are known here, so no invariant can follow from itself.
        let is_unknown = |name: &&String| self.specification.invariants.iter().all(|earlier| earlier.label != **name);
        if let Some(name) = follows_from.iter().find(is_unknown) {
            return Err(tokens.error(format!("{name} is no earlier invariant")));
        }
        Ok(Statement {
            label,
            place,
            comment,
            formula: for_all(formula.free_variables(), formula),
            part: self.part,
            follows_from,
        })
    }

    fn action(&mut self, tokens: &mut Tokens, comment: Vec<String>) -> Result<(), SyntaxError> {
        let name = self.new_name(tokens, "step")?;
        let parameters = self.parameters(tokens, char::is_lowercase)?;
        tokens.expect("=")?;
        tokens.expect("{")?;
        let mut guards = Vec::new();
        loop {
            // The comment belongs to the keyword, so it is read before that is skipped.
            let comment = tokens.comment();
            if !tokens.skip("require") {
                break;
            }
            let guard = self.statement(tokens, comment, &parameters)?;
            self.declare(tokens, "guard", &format!("{name}.{}", guard.label))?;
            guards.push(guard);
            tokens.expect(";")?;
        }
        let assignments = self.assignments(tokens, &parameters)?;
        self.specification.actions.push(Action { name, comment, parameters, guards, assignments });
        Ok(())
    }

    /// Further assignments at the end of an action.
    fn after(&mut self, tokens: &mut Tokens) -> Result<(), SyntaxError> {
        let mut action = self.known_action(tokens)?.clone();
        tokens.expect("{")?;
        action.assignments.extend(self.assignments(tokens, &action.parameters)?);
        let Specification { init, actions, .. } = &mut self.specification;
        for known in actions.iter_mut().chain([init]).filter(|it| it.name == action.name) {
            known.clone_from(&action);
        }
        Ok(())
    }

    /// Assignments, up to and with the closing brace.
    fn assignments(&self, tokens: &mut Tokens, parameters: &[Term]) -> Result<Vec<Assignment>, SyntaxError> {
        let mut assignments = Vec::new();
        while !tokens.skip("}") {
            let relation = tokens.word()?;
            let Some(sorts) = self.specification.sorts_of(&relation) else {
                return Err(
                    tokens.error(format!("{relation} is no relation that can be assigned, and guards come first"))
                );
            };
            let mut reader = self.reader(tokens, parameters);
            let arguments = reader.arguments(sorts)?;
            reader.tokens.expect(":=")?;
            let value = reader.formula()?;
            let variables: Vec<&Term> = arguments.iter().filter(|it| it.is_variable()).collect();
            let mut is_plain = BTreeSet::from_iter(&variables).len() == variables.len()
                && value.free_variables().iter().all(|variable| variables.contains(&variable));
            value.walk(&mut |part| is_plain &= !matches!(part, Formula::Exists(..)));
            if !is_plain {
                return Err(tokens.error("an assignment has each variable once on its left, and no quantifier".into()));
            }
            if self.is_in_proof != self.names.contains(&(OF_PROOF, relation.clone())) {
                return Err(tokens.error(format!("the proof and the rules cannot both assign {relation}")));
            }
            self.keep_proof_apart(tokens, &value)?;
            tokens.expect(";")?;
            assignments.push(Assignment { relation, arguments, value });
        }
        Ok(assignments)
    }
}

#[cfg(test)]
mod tests;
