//! What the operators' commands share: the files that they exchange, their folders, and the words of a review.
//!
//! Every file here may come from a stranger. Its signatures are checked when it is read, and its names are escaped when
//! they are shown.

pub(crate) mod capacity;
pub(crate) mod card;
pub(crate) mod connection;
pub(crate) mod consent;
pub(crate) mod folders;
pub(crate) mod inheritance;
pub(crate) mod json;
pub(crate) mod members;
pub(crate) mod names;
pub(crate) mod notes;
pub(crate) mod provenance;
pub(crate) mod retention;
pub(crate) mod review;
pub(crate) mod safeguards;
pub(crate) mod signed;
pub(crate) mod sizing;
pub(crate) mod terms;
pub(crate) mod text;
pub(crate) mod tolerance;
