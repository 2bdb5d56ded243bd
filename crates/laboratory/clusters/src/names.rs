//! Names that people type. An unknown name is refused with a suggestion.

use std::fmt;

/// Letters that may differ between a typed name and a suggestion.
const DIFFERENCES_MAX: usize = 3;

/// An unknown name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct UnknownName {
    /// What kind of thing it should name: an attack, a protocol.
    pub kind: &'static str,
    /// What was typed.
    pub name: String,
    /// The names that exist.
    pub known: Vec<&'static str>,
}

impl fmt::Display for UnknownName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { kind, name, known } = self;
        write!(f, "there is no {kind} `{name}`")?;
        match nearest(name, known) {
            Some(near) => write!(f, "; did you mean `{near}`?"),
            None => write!(f, "; there are: {}", known.join(", ")),
        }
    }
}

impl std::error::Error for UnknownName {}

/// The known name that differs least, if it is similar enough.
pub fn nearest<'a>(name: &str, known: &[&'a str]) -> Option<&'a str> {
    let distances = known.iter().map(|other| (strsim::levenshtein(name, other), *other));
    let (least, other) = distances.min_by_key(|(distance, _)| *distance)?;
    (least <= DIFFERENCES_MAX && 2 * least <= name.chars().count() + 1).then_some(other)
}
