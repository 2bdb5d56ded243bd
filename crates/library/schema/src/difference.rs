//! Whether a program reads stored values as they were meant.

use crate::shape::{Kind, Node, Shape};
use std::collections::BTreeSet;

impl Shape {
    /// Says where a type of this shape would misread a value that was `stored` with another. The only change that keeps
    /// the meaning of all values is a new variant at the end of an enum.
    pub fn difference_from(&self, stored: &Self) -> Option<String> {
        let mut compared = BTreeSet::new();
        let mut open = vec![(0, 0, "value".to_owned())];
        while let Some((old, new, path)) = open.pop() {
            if !compared.insert((old, new)) {
                continue;
            }
            let (Some(old), Some(new)) = (stored.node(old), self.node(new)) else {
                return Some(format!("the shape of `{path}` is damaged"));
            };
            if !reads(new, old) {
                return Some(format!("`{path}` was stored as {}, and is now {}", describe(old), describe(new)));
            }
            for (position, (old_part, new_part)) in old.parts.iter().zip(&new.parts).enumerate().rev() {
                open.push((*old_part, *new_part, path_of(&path, old, position)));
            }
        }
        None
    }
}

fn reads(new: &Node, old: &Node) -> bool {
    match (&new.kind, &old.kind) {
        (Kind::Enum(now), Kind::Enum(before)) => {
            // With as many aliases as before, no alias can have become a variant in the middle.
            now.starts_with(before) && now.len() + old.parts.len() == before.len() + new.parts.len()
        }
        (now, before) => now == before && new.parts.len() == old.parts.len(),
    }
}

fn path_of(path: &str, node: &Node, position: usize) -> String {
    match &node.kind {
        Kind::Struct(names) | Kind::Enum(names) if names.len() == node.parts.len() => {
            format!("{path}.{}", names[position])
        }
        Kind::Option | Kind::Newtype => path.to_owned(),
        Kind::List => format!("{path}[]"),
        _ => format!("{path}.{position}"),
    }
}

fn describe(Node { kind, parts }: &Node) -> String {
    match kind {
        Kind::Struct(names) => format!("a struct {{ {} }}", names.join(", ")),
        Kind::Enum(names) => format!("an enum {{ {} }}", names.join(", ")),
        Kind::Tuple => format!("a tuple of {}", parts.len()),
        Kind::Nothing => "a variant without data".to_owned(),
        Kind::Caller | Kind::Newtype | Kind::List | Kind::Map => format!("a {kind:?}").to_lowercase(),
        Kind::Option => "an option".to_owned(),
        _ => format!("{kind:?}").to_lowercase(),
    }
}
