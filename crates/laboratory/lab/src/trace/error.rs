//! Why a text is not a trace that can be replayed.

use super::VERSION;
use crate::names::UnknownName;
use synod_kernel::membership::MembershipError;
use synod_sim::options::NumberError;

/// An error in a trace, and its line.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("line {line}: {problem}")]
pub struct TraceError {
    /// The number of the line, from 1.
    pub line: usize,
    /// What is wrong there.
    pub problem: Problem,
}

/// What is wrong with a trace.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// It is another kind of file.
    #[error("this is no trace: the first line has to be `synod-trace {VERSION}`")]
    NotATrace,
    /// It has another version.
    #[error("the trace has version {0}, and this program reads version {VERSION}")]
    Version(String),
    /// It is larger than any trace.
    #[error("a trace of {0} bytes is too large")]
    TooLarge(usize),
    /// The text ends too early.
    #[error("the trace ends here, and `{0}` is missing: it was cut off")]
    Truncated(&'static str),
    /// A line is not the one that has to follow.
    #[error("`{0}` has to stand here")]
    Missing(&'static str),
    /// A value cannot be parsed.
    #[error("`{value}` is no {what}")]
    Value {
        /// What it should be.
        what: &'static str,
        /// The text.
        value: String,
    },
    /// An unknown name.
    #[error("{0}")]
    Name(#[from] UnknownName),
    /// There is no such rule.
    #[error("there is no rule `{0}`")]
    Rule(String),
    /// There can be no such cluster.
    #[error("{0}")]
    Membership(#[from] MembershipError),
    /// Corrupted replicas without an attack, an attack without corrupted replicas, or a replica that does not exist or
    /// is named twice.
    #[error(
        "corrupted and frail replicas have to be members, in order and apart; the corrupted belong to an attack, and \
             the frail are no more than may lie"
    )]
    Coalition,
    /// An option has no such value.
    #[error("option `{name}`: {why}")]
    Option {
        /// The name of the option.
        name: String,
        /// Why it is refused.
        why: NumberError,
    },
    /// An option is missing.
    #[error("option `{0}` is missing")]
    NoOption(&'static str),
    /// The sizes of the protocol contradict each other.
    #[error("{0}")]
    Sizes(String),
    /// An answer is not below the number of options.
    #[error("answer {answer} to `{question}`: there are only {options} options")]
    Answer {
        /// The question.
        question: String,
        /// The number of possible answers.
        options: usize,
        /// The answer.
        answer: usize,
    },
    /// The number of lines is not the announced one.
    #[error("{found} {what} where {said} were said to be")]
    Count {
        /// What is counted.
        what: &'static str,
        /// The announced number.
        said: usize,
        /// The actual number.
        found: usize,
    },
}
