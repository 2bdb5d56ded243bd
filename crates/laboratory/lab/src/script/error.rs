//! Why a script cannot be parsed or performed.

use crate::names::UnknownName;
use synod_attacks::pbft::pattern::UnknownMove;
use synod_kernel::membership::MembershipError;
use synod_sim::options::NumberError;

/// An error in a script, and its line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct ScriptError {
    /// The number of the line, from 1.
    pub line: usize,
    /// What is wrong there.
    pub problem: Problem,
}

/// What is wrong with a line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The text is larger than any script.
    #[error("a script of {0} bytes is too large")]
    TooLarge(usize),
    /// The first command is not `cluster`.
    #[error("the first command has to be `cluster`, as in `cluster pbft, replicas = 4`")]
    NoCluster,
    /// The lines end as on old Macs, so they would be read as one.
    #[error("it has a carriage return without a line feed; save the script with LF or CRLF as line ends")]
    CarriageReturn,
    /// An unknown name.
    #[error("{0}")]
    Name(#[from] UnknownName),
    /// A command has too few or too many parts.
    #[error("`{0}` is how it is written")]
    Usage(&'static str),
    /// A move of a pattern that does not exist.
    #[error("{0}")]
    Move(UnknownMove),
    /// A replica or client that does not exist.
    #[error("there is no `{0}` in this cluster")]
    Nobody(String),
    /// There can be no such cluster.
    #[error("{0}")]
    Membership(#[from] MembershipError),
    /// Corrupted replicas without an attack, or an attack without corrupted replicas.
    #[error("`attack = NAME` and `liars = r0 …` go together, or else `attack = NAME` and a later `lie r0`")]
    Coalition,
    /// The run is too long for a picture.
    #[error("{0}")]
    TooLong(#[from] crate::picture::TooLong),
    /// An option has no such value.
    #[error("`{name} = {value}`: {why}")]
    Option {
        /// The name of the option.
        name: String,
        /// The value in the script.
        value: String,
        /// Why it is refused.
        why: NumberError,
    },
    /// An option would have no effect.
    #[error("`{0}` is for seeds; in a script you say what happens and when, as in `crash r1`")]
    OnlyOfSeeds(String),
    /// The sizes of the protocol contradict each other.
    #[error("{0}")]
    Sizes(String),
    /// The service does not know an operation.
    #[error("no operation is written like `{0}`; there are `put k = v`, `get k` and `delete k`, with `;` between them")]
    Operation(String),
    /// The command is about something that is not pending.
    #[error("nothing like `{wanted}` is {wherever}{}", there_is(.there))]
    NotThere {
        /// What the command asked for.
        wanted: String,
        /// Where it should be.
        wherever: &'static str,
        /// What is there instead.
        there: Vec<String>,
    },
    /// The command causes too many events.
    #[error("this does not come to an end: {0} events, and more")]
    Endless(usize),
    /// Something panicked, so the run cannot go on.
    #[error("the world has ended: {0}")]
    Ended(String),
}

fn there_is(there: &[String]) -> String {
    if there.is_empty() { String::new() } else { format!("; there are: {}", there.join(", ")) }
}
