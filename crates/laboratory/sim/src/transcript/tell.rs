//! The events of a transcript as lines for people: in the words of the protocol's paper, and with short names in place
//! of digests. Repetitions are left out; the fingerprint covers them.

use super::{MicrosAsMillis, Narrator, Transcript};
use crate::scenario::Scenario;
use std::fmt::Debug;
use synod_kernel::ClientId;
use synod_kernel::process::Process;

/// Letters of a line, at most.
const LINE_MAX: usize = 220;

impl<P: Process> Transcript<P> {
    /// The events as lines, for a world with these clients.
    pub fn tell<S: Scenario<Process = P>>(&self, clients: &[ClientId], scenario: &S) -> Vec<String> {
        let mut narrator = Narrator::new(clients);
        let mut lines = Vec::new();
        for entry in &self.entries {
            let what = narrator.note(entry, scenario);
            let rules = applied(&entry.rules);
            lines.push(shortened(format!("{:>10} {:<3} {what}", MicrosAsMillis(entry.at), entry.location), &rules));
        }
        lines
    }
}

/// The name of a rule, a message or a timer as words: `accept pre-prepare` for `AcceptPrePrepare`.
pub fn in_words(name: &str) -> String {
    let mut words = String::with_capacity(name.len() + 4);
    for letter in name.chars() {
        if letter.is_uppercase() && !words.is_empty() {
            words.push(' ');
        }
        words.extend(letter.to_lowercase());
    }
    words.replace("pre prepare", "pre-prepare").replace("no op", "no-op")
}

/// The rules that were applied, in brackets; an empty string if there were none.
pub(crate) fn applied(rules: &[impl Debug]) -> String {
    let rules: Vec<String> = rules.iter().map(|rule| in_words(&format!("{rule:?}"))).collect();
    if rules.is_empty() { String::new() } else { format!("   [{}]", rules.join(", ")) }
}

/// The text with bare numbers, and without names that are repeated.
pub(crate) fn terse(line: &str) -> String {
    let mut text = bare(&bare(line, "View("), "Seq(");
    // `Prepare(Prepare { … })` is `Prepare { … }`.
    if let Some(open) = text.find('(') {
        let start = text[..open].rfind(' ').map_or(0, |space| space + 1);
        let name = text[start..open].to_owned();
        let is_twice = !name.is_empty() && text[open + 1..].starts_with(&format!("{name} {{"));
        let end = text.find("   [").unwrap_or(text.len());
        if is_twice && text[..end].ends_with(')') {
            text.remove(end - 1);
            text.replace_range(start..=open, "");
        }
    }
    text
}

/// Removes `name` and its closing bracket wherever there are only digits between them.
fn bare(text: &str, name: &str) -> String {
    let mut bare = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(name) {
        let inside = &rest[at + name.len()..];
        let digits = inside.bytes().take_while(u8::is_ascii_digit).count();
        bare.push_str(&rest[..at]);
        if digits > 0 && inside[digits..].starts_with(')') {
            bare.push_str(&inside[..digits]);
            rest = &inside[digits + 1..];
        } else {
            bare.push_str(name);
            rest = inside;
        }
    }
    bare + rest
}

/// A line with its rules. A line that is too long is cut, but its rules are kept.
fn shortened(line: String, rules: &str) -> String {
    let line = line.trim_end();
    if line.chars().count() <= LINE_MAX {
        return line.to_owned() + rules;
    }
    let kept: String = line.chars().take(LINE_MAX).collect();
    format!("{kept}…{rules}")
}

#[cfg(test)]
mod tests;
