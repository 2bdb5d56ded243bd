//! The test kit for the unit tests of this crate.
//!
//! The kit depends on this crate, whose unit tests have types of their own. So the parts of the kit that name those
//! types are compiled here once more. The tests of the adversary are here, too, because they need the fixture.
#![allow(dead_code, unreachable_pub, unused_imports, reason = "other crates use the rest")]

#[path = "../../testkit/src/adversary/mod.rs"]
pub(crate) mod adversary;
#[path = "../../testkit/src/symbolic.rs"]
pub(crate) mod symbolic;
mod tests;

pub(crate) use synod_testkit::chooser;
