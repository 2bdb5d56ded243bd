//! Types as release 0.2.0 exported them, and conversions from and to their successors, which have the same names.
//!
//! Programs match all variants of these enums and write all fields of these structs, so nothing can be added here. The
//! successors are not exported by the crate `synod`, and grow as they need to.
//!
//! A conversion to a successor is always possible: what is new gets its default. A conversion from a successor leaves
//! out what is new. Decision 0013 has the reasons.

mod descriptor;
mod effect;
mod protocol;

pub use descriptor::{Descriptor, Parameters};
pub use effect::{Admitted, Effect, Gate, Task};
pub use protocol::Protocol;
