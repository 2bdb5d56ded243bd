//! An empty package whose dependencies have all features that any test needs.
//!
//! Cargo chooses the features of shared crates by the packages that a command selects, and builds them again for each
//! other choice. `cargo test -p synod-storage -p test-features` shares its build with `cargo test`.
