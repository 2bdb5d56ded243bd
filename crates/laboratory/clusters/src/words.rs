//! The messages of all protocols in the words of their papers, for people who read a run.
//!
//! The first word is the name of the message, which scripts use (`hold PRE-PREPARE`). Digests and clients are printed
//! as they are; the simulator's narrator replaces them by short names.

pub mod guard;
pub mod paxos;
pub mod pbft;

use std::fmt::Display;
use synod_kernel::ReplicaId;

/// The names of replicas as a part of a sentence: `r0, r1 and r2`, or `nobody`.
pub fn replicas(ids: impl IntoIterator<Item = ReplicaId>) -> String {
    let names: Vec<String> = ids.into_iter().map(|id| format!("r{id}")).collect();
    match &names[..] {
        [] => "nobody".to_owned(),
        [one] => one.clone(),
        [others @ .., last] => format!("{} and {last}", others.join(", ")),
    }
}

/// All of them, or `none` if there are none.
pub fn all<T: Display>(things: impl IntoIterator<Item = T>, none: &str) -> String {
    let things: Vec<String> = things.into_iter().map(|thing| thing.to_string()).collect();
    if things.is_empty() { none.to_owned() } else { things.join("; ") }
}
