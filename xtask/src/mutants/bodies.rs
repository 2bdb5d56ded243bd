//! Functions with several bodies, of which one is active: how many mutants fit into one build.
//!
//! Most mutants only change what some functions do, so their bodies can stand side by side in one text. That is not
//! possible for changes to a type, a signature or a constant, nor for a `const fn`, which the compiler itself may have
//! to call.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;
use std::{fs, io};

use syn::spanned::Spanned;
use syn::visit::{self, Visit};
use syn::{Block, Signature};

use super::patch::Patch;

/// An expression for the number in `SYNOD_MUTANT`, or for zero. It needs nothing of the crate in which it stands.
const ACTIVE: &str = r#"{
    extern crate std;
    static ACTIVE: std::sync::OnceLock<usize> = std::sync::OnceLock::new();
    *ACTIVE.get_or_init(|| std::env::var("SYNOD_MUTANT").ok().and_then(|number| number.parse().ok()).unwrap_or(0))
}"#;

/// Files by their path, with the bodies of all mutants that can stand side by side.
#[derive(Default)]
pub(super) struct Woven {
    files: BTreeMap<String, Source>,
    /// These mutants, with their numbers.
    pub(super) numbers: BTreeMap<String, usize>,
}

impl Woven {
    /// Adds the bodies of every mutant for which that is possible.
    pub(super) fn weave<'a>(root: &Path, patches: impl Iterator<Item = &'a Patch>) -> io::Result<Self> {
        let mut woven = Self::default();
        for (number, patch) in (1..).zip(patches) {
            let texts = patch.apply(root)?;
            for path in texts.keys().filter(|path| !woven.files.contains_key(*path)).cloned().collect::<Vec<_>>() {
                let source = Source::parse(fs::read_to_string(root.join(&path))?)?;
                woven.files.insert(path, source);
            }
            let changed = texts.iter().map(|(path, text)| Some((path, woven.files[path].difference(text)?)));
            if let Some(changed) = changed.collect::<Option<Vec<_>>>() {
                for (path, changed) in changed {
                    woven.files.get_mut(path).expect("it was read").add(number, changed);
                }
                woven.numbers.insert(patch.id.clone(), number);
            }
        }
        Ok(woven)
    }

    /// The files with the mutants in them.
    pub(super) fn texts(&self) -> BTreeMap<String, String> {
        self.files.iter().map(|(path, source)| (path.clone(), source.woven())).collect()
    }
}

/// A file, and the bodies that mutants have for its functions, with their numbers, by the position of the function.
struct Source {
    text: String,
    bodies: Vec<Body>,
    others: BTreeMap<usize, Vec<(usize, String)>>,
}

/// Where the body of a function is.
struct Body {
    range: Range<usize>,
    /// Whether it can have another one besides.
    is_free: bool,
}

impl Source {
    fn parse(text: String) -> io::Result<Self> {
        let mut finder = Finder { text: &text, found: Vec::new() };
        finder.visit_file(&syn::parse_file(&text).map_err(io::Error::other)?);
        Ok(Self { bodies: finder.found, text, others: BTreeMap::new() })
    }

    /// What a mutant makes of this file, if that is nothing but other bodies for some functions: their positions, and
    /// the bodies.
    fn difference(&self, text: &str) -> Option<Vec<(usize, String)>> {
        let mutant = Self::parse(text.to_owned()).ok()?;
        if mutant.without_bodies() != self.without_bodies() {
            return None;
        }
        let pairs = self.bodies.iter().zip(&mutant.bodies).enumerate();
        let differ = |old: &Body, new: &Body| self.text[old.range.clone()] != text[new.range.clone()];
        let changed = pairs.filter(|(_, (old, new))| differ(old, new));
        changed
            .map(|(position, (old, new))| old.is_free.then(|| (position, text[new.range.clone()].to_owned())))
            .collect()
    }

    fn add(&mut self, mutant: usize, changed: Vec<(usize, String)>) {
        for (position, body) in changed {
            self.others.entry(position).or_default().push((mutant, body));
        }
    }

    /// The text with something else instead of each body.
    fn replaced(&self, body: impl Fn(usize, &str) -> String) -> String {
        let mut text = String::new();
        let mut done = 0;
        for (position, Body { range, .. }) in self.bodies.iter().enumerate() {
            text += &self.text[done..range.start];
            text += &body(position, &self.text[range.clone()]);
            done = range.end;
        }
        text + &self.text[done..]
    }

    fn without_bodies(&self) -> String {
        self.replaced(|_, _| "{}".to_owned())
    }

    /// The file with everything that was added to it.
    fn woven(&self) -> String {
        self.replaced(|position, sound| match self.others.get(&position) {
            None => sound.to_owned(),
            Some(others) => {
                let arms: String = others.iter().map(|(mutant, body)| format!(" {mutant} => {body}")).collect();
                format!("{{ match {ACTIVE} {{{arms} _ => {sound} }} }}")
            }
        })
    }
}

/// Finds the bodies of all functions that are not within others, in order.
struct Finder<'a> {
    text: &'a str,
    found: Vec<Body>,
}

impl Finder<'_> {
    fn note(&mut self, signature: &Signature, block: &Block) {
        // Two bodies cannot return two types where the signature hides which it is.
        let hides = self.text[signature.output.span().byte_range()].contains("impl ");
        self.found.push(Body { range: block.span().byte_range(), is_free: signature.constness.is_none() && !hides });
    }
}

impl<'ast> Visit<'ast> for Finder<'_> {
    fn visit_item_fn(&mut self, function: &'ast syn::ItemFn) {
        self.note(&function.sig, &function.block);
    }

    fn visit_impl_item_fn(&mut self, function: &'ast syn::ImplItemFn) {
        self.note(&function.sig, &function.block);
    }

    fn visit_trait_item_fn(&mut self, function: &'ast syn::TraitItemFn) {
        match &function.default {
            Some(block) => self.note(&function.sig, block),
            None => visit::visit_trait_item_fn(self, function),
        }
    }
}

#[cfg(test)]
mod tests;
