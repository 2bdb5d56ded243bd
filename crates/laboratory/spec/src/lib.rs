//! Reads the specification in `spec/`, which is written in a small subset of Ivy's notation, and uses it in two ways.
//!
//! [`smt`] turns it into proof obligations for a solver, and [`Run`] executes it on the steps of a real run. Both work
//! on the one syntax tree that [`Specification::read`] makes, so runs are checked against the text that is proved.
//!
//! **The proof trusts the modules `syntax`, `parse` and `smt`, and the program `prove`, which reads the solver's
//! answers.** A mistake elsewhere can let a wrong run pass, but cannot make a false statement provable.

pub mod fragment;
mod parse;
mod run;
pub mod smt;
pub mod syntax;

pub use parse::SyntaxError;
pub use run::{Program, Refusal, Run, Value};
pub use syntax::Specification;

macro_rules! files {
    ($($name:literal),*) => { [$(($name, include_str!(concat!("../text/", $name, ".ivy")))),*] };
}

/// The files of synod's specification, by the names under which they are included.
const FILES: [(&str, &str); 14] = files!(
    "synod",
    "model",
    "agreement",
    "recovery",
    "states",
    "reads",
    "epochs",
    "promises",
    "proof_of_views",
    "proof_of_agreement",
    "proof_of_states",
    "proof_of_reads",
    "proof_of_epochs",
    "proof_of_storage"
);

impl Specification {
    /// synod's specification, as it was when this program was built.
    pub fn built_in() -> Self {
        let file = |name: &str| FILES.iter().find(|(known, _)| *known == name).map(|(_, text)| (*text).to_owned());
        Self::read("synod", &file).expect("the tests read the same text")
    }
}
