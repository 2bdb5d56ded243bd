//! Tells the user of an unoptimised program what to build instead, wherever speed matters.

use crate::stderr::tell;
use std::sync::Once;

const ADVICE: &str = "\
This build is not optimised, so clusters and simulations run several times
slower. For measurements and long simulations, use `cargo build --release`.";

/// Prints the advice if it applies, but only once in a process.
pub(crate) fn mention() {
    static MENTIONED: Once = Once::new();
    // Only the profiles of Cargo that leave the server unoptimised give this crate debug assertions.
    if cfg!(debug_assertions) {
        MENTIONED.call_once(|| tell!("{ADVICE}"));
    }
}
