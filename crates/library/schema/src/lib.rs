//! What a service on the library shares with whoever verifies its answers.
//!
//! * A [`Shape`] says how the values of a type are encoded. `trace` finds it, and `difference` compares two.
//! * A [`JsonForm`] says where the JSON of a type departs from its shape.
//! * An [`Envelope`] asks the library for something, and a [`Signed`] one is the request of a user.
//! * A [`TrustFile`] has all that a verifier needs of a cluster and its service.

mod difference;
mod envelope;
mod json_form;
mod shape;
mod trace;
mod trust;

pub use envelope::{Envelope, Signed};
pub use json_form::{JsonForm, TextForm, UnknownForm};
pub use shape::{CALLER, Kind, Node, SHAPES_PREFIX, Shape};
pub use trust::TrustFile;

#[cfg(test)]
mod tests;
