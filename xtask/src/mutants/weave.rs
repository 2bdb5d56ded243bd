//! Finds the changes of mutants in the sources, and gives functions several bodies of which one is active.
//!
//! A change is found by its tokens, so formatting, comments and the neighbouring code do not matter. All mutants fit
//! into one build, because they only change the bodies of functions.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::{fs, io};

use proc_macro2::{Delimiter, TokenStream, TokenTree};
use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Signature};

use super::mutant::{Change, Mutant, fault_of};

/// The variable with the id of the mutant that is active in a woven program.
pub(super) const ACTIVE: &str = "SYNOD_MUTANT";
/// With this in place of an id, each woven function prints the ids of its mutants when it is first called.
pub(super) const REPORT_REACHED: &str = "?";

/// The texts of files, by their paths from the root.
pub(super) type Texts = BTreeMap<String, String>;

/// The files that some mutants change, with the edits of each mutant.
#[derive(Default)]
pub(super) struct Loom(BTreeMap<String, Source>);

impl Loom {
    /// Finds all changes in the repository at `root`. The error names every mutant that does not fit.
    pub(super) fn of<'a>(root: &Path, mutants: impl IntoIterator<Item = &'a Mutant>) -> io::Result<Self> {
        let mut loom = Self::default();
        let mut misfits = Vec::new();
        for mutant in mutants {
            for change in &mutant.changes {
                if let Err(why) = loom.source(root, &change.file).and_then(|source| source.add(&mutant.id, change)) {
                    misfits.push(fault_of(&mutant.id, &why).to_string());
                }
            }
        }
        if misfits.is_empty() { Ok(loom) } else { Err(io::Error::other(misfits.join("\n"))) }
    }

    /// The files with the bodies of all mutants beside the original ones.
    pub(super) fn woven(&self) -> Texts {
        self.0.iter().map(|(path, source)| (path.clone(), source.woven())).collect()
    }

    /// The files with the changes made for good. This is for a loom with one mutant.
    pub(super) fn planted(&self) -> Texts {
        self.0.iter().map(|(path, source)| (path.clone(), source.planted())).collect()
    }

    fn source(&mut self, root: &Path, path: &str) -> Result<&mut Source, String> {
        if !self.0.contains_key(path) {
            let text = fs::read_to_string(root.join(path)).map_err(|error| format!("{path}: {error}"))?;
            self.0.insert(path.to_owned(), Source::parse(text).map_err(|error| format!("{path}: {error}"))?);
        }
        Ok(self.0.get_mut(path).expect("it was read"))
    }
}

/// A file, with its functions in their order.
struct Source {
    text: String,
    tokens: Vec<Token>,
    functions: Vec<Function>,
}

struct Function {
    /// As a [`Change`] names it.
    name: String,
    /// Where its body is, with the braces.
    body: Range<usize>,
    /// Why it cannot have several bodies, if it cannot.
    obstacle: Option<&'static str>,
    /// What each mutant changes in it, by the id of the mutant.
    edits: BTreeMap<String, Vec<Edit>>,
}

/// A part of a file, and the text that takes its place.
#[derive(Clone)]
struct Edit {
    range: Range<usize>,
    text: String,
}

impl Source {
    fn parse(text: String) -> Result<Self, String> {
        let mut finder = Finder { text: &text, owner: None, found: Vec::new() };
        finder.visit_file(&syn::parse_file(&text).map_err(|error| error.to_string())?);
        Ok(Self { functions: finder.found, tokens: tokens(&text)?, text })
    }

    /// Finds the one place of a change.
    fn add(&mut self, id: &str, change: &Change) -> Result<(), String> {
        let Change { file, function: name, replace, with } = change;
        let mut wanted = tokens(replace).map_err(|error| format!("`replace` has an open bracket or quote: {error}"))?;
        tokens(with).map_err(|error| format!("`with` has an open bracket or quote: {error}"))?;
        // The source has no token for this comma if a closing bracket follows it.
        let ends_with_comma = wanted.pop_if(|last| last.text == ",").is_some();
        let Some(last) = wanted.len().checked_sub(1) else { return Err("`replace` is empty".to_owned()) };
        if !self.functions.iter().any(|function| function.name == *name) {
            let names: Vec<&str> = self.functions.iter().map(|function| function.name.as_str()).collect();
            return Err(format!("{file} has no function {name}; it has [{}]", names.join(", ")));
        }
        let is_wanted = |run: &&[Token]| run.iter().zip(&wanted).all(|(token, wanted)| token.text == wanted.text);
        let runs = self.tokens.windows(wanted.len()).filter(is_wanted);
        let function_at = |offset| self.functions.iter().position(|it| it.name == *name && it.body.contains(&offset));
        let end_of = |Token { range, .. }: &Token| {
            range.end + usize::from(ends_with_comma && self.text[range.end..].starts_with(','))
        };
        let places = runs.map(|run| run[0].range.start..end_of(&run[last]));
        let places: Vec<_> = places.filter_map(|range| Some((function_at(range.start)?, range))).collect();
        let [(position, range)] = &places[..] else {
            let replace = replace.trim();
            return Err(match places.len() {
                0 => format!("{name} in {file} has no `{replace}`; copy `replace` from the function as it is now"),
                count => format!("{name} in {file} has `{replace}` {count} times; add the code beside the right one"),
            });
        };
        let function = &mut self.functions[*position];
        if let Some(obstacle) = function.obstacle {
            return Err(format!("{name} {obstacle}, so it cannot have two bodies; change its caller"));
        }
        let edits = function.edits.entry(id.to_owned()).or_default();
        if edits.iter().any(|edit| edit.range.start < range.end && range.start < edit.range.end) {
            return Err(format!("two changes of {name} overlap"));
        }
        // The spaces keep the new text from joining the tokens beside it.
        edits.push(Edit { range: range.clone(), text: format!(" {with} ") });
        Ok(())
    }

    /// A part of the text, with edits that lie within it.
    fn edited(&self, part: Range<usize>, edits: impl IntoIterator<Item = Edit>) -> String {
        let mut edits: Vec<Edit> = edits.into_iter().collect();
        edits.sort_by_key(|edit| edit.range.start);
        let mut text = String::new();
        let mut done = part.start;
        for edit in edits {
            text += &self.text[done..edit.range.start];
            text += &edit.text;
            done = edit.range.end;
        }
        text + &self.text[done..part.end]
    }

    fn planted(&self) -> String {
        let edits = self.functions.iter().flat_map(|function| function.edits.values().flatten());
        self.edited(0..self.text.len(), edits.cloned())
    }

    fn woven(&self) -> String {
        let changed = self.functions.iter().filter(|function| !function.edits.is_empty());
        let bodies = changed.map(|function| Edit { range: function.body.clone(), text: self.woven_body(function) });
        self.edited(0..self.text.len(), bodies)
    }

    fn woven_body(&self, function: &Function) -> String {
        let mut arms = String::new();
        for (position, edits) in function.edits.values().enumerate() {
            arms += &format!("{position} => {} ", self.edited(function.body.clone(), edits.iter().cloned()));
        }
        let ids: Vec<&String> = function.edits.keys().collect();
        format!("{{ match {} {{ {arms}_ => {} }} }}", switch(&ids), &self.text[function.body.clone()])
    }
}

/// An expression for the position of the active mutant among these, or for their number if none is active. It needs
/// nothing of the crate in which it stands, and a new mutant changes no other function, which would be built again.
fn switch(ids: &[&String]) -> String {
    format!(
        "{{ extern crate std; \
         static POSITION: std::sync::OnceLock<usize> = std::sync::OnceLock::new(); \
         *POSITION.get_or_init(|| {{ \
         let ids = {ids:?}; \
         let active = std::env::var({ACTIVE:?}).unwrap_or_default(); \
         if active == {REPORT_REACHED:?} {{ std::eprintln!(\"reached {{ids:?}}\"); }} \
         ids.iter().position(|id| **id == *active).unwrap_or(ids.len()) }}) }}"
    )
}

/// A word, a literal, a bracket or one character of punctuation, and where it stands.
struct Token {
    text: String,
    range: Range<usize>,
}

/// The tokens of a text whose brackets are balanced.
fn tokens(text: &str) -> Result<Vec<Token>, String> {
    let mut tokens = Vec::new();
    flatten(text.parse::<TokenStream>().map_err(|error| error.to_string())?, &mut tokens);
    Ok(tokens)
}

fn flatten(stream: TokenStream, tokens: &mut Vec<Token>) {
    for tree in stream {
        let TokenTree::Group(group) = tree else {
            tokens.push(Token { text: tree.to_string(), range: tree.span().byte_range() });
            continue;
        };
        let (open, close) = match group.delimiter() {
            Delimiter::Parenthesis | Delimiter::None => ("(", ")"),
            Delimiter::Brace => ("{", "}"),
            Delimiter::Bracket => ("[", "]"),
        };
        tokens.push(Token { text: open.to_owned(), range: group.span_open().byte_range() });
        flatten(group.stream(), tokens);
        // The formatter adds and removes this comma as lines grow and shrink.
        tokens.pop_if(|last| last.text == ",");
        tokens.push(Token { text: close.to_owned(), range: group.span_close().byte_range() });
    }
}

/// Finds all functions that are not within others, in order.
struct Finder<'a> {
    text: &'a str,
    /// The type or the trait whose functions are being visited.
    owner: Option<String>,
    found: Vec<Function>,
}

impl Finder<'_> {
    fn note(&mut self, signature: &Signature, block: &Block) {
        let name = &signature.ident;
        let name = self.owner.as_ref().map_or_else(|| name.to_string(), |owner| format!("{owner}::{name}"));
        let obstacle = if signature.constness.is_some() {
            Some("is a `const fn`")
        } else if self.text[signature.output.span().byte_range()].contains("impl ") {
            Some("hides the type that it returns")
        } else {
            None
        };
        self.found.push(Function { name, body: block.span().byte_range(), obstacle, edits: BTreeMap::new() });
    }
}

/// The name of a type without its path, its generics and references to it.
fn name_of(kind: &syn::Type) -> Option<String> {
    match kind {
        syn::Type::Path(kind) => kind.path.segments.last().map(|segment| segment.ident.to_string()),
        syn::Type::Reference(reference) => name_of(&reference.elem),
        _ => None,
    }
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item_impl(&mut self, item: &'ast syn::ItemImpl) {
        self.owner = name_of(&item.self_ty);
        visit::visit_item_impl(self, item);
        self.owner = None;
    }

    fn visit_item_trait(&mut self, item: &'ast syn::ItemTrait) {
        self.owner = Some(item.ident.to_string());
        visit::visit_item_trait(self, item);
        self.owner = None;
    }

    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.note(&function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        self.note(&function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &'ast syn::TraitItemFn) {
        if let Some(block) = &function.default {
            self.note(&function.sig, block);
        }
    }
}

#[cfg(test)]
mod tests;
