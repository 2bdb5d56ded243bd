//! The tests of the specification. They are one program, which is linked once.

mod axioms;
#[cfg(feature = "prover")]
mod text;
