//! Determinism: the same input in the same state leads to the same state and the same effects.

use super::{Rule, Violation};
use crate::transcript::Fingerprint;
use std::hash::{Hash, Hasher};
use synod_kernel::ReplicaId;
use synod_kernel::process::{Input, Outbox, Process};

/// Repeats a step on a copy: a replica took `input` in state `before`, is now in state `after`, and `said` this.
///
/// # Errors
/// If the copy ends in another state or has other effects.
pub fn repeats<P: Process>(
    at: ReplicaId,
    mut before: P,
    input: Input<P>,
    after: &P,
    said: &Outbox<P>,
) -> Result<(), Violation> {
    let what = format!("{input:?}");
    let mut again = Outbox::default();
    before.step(input, &mut again);
    if (fingerprint(&before), fingerprint(&again)) == (fingerprint(after), fingerprint(said)) {
        return Ok(());
    }
    let sentence = format!("replica {at} and a copy of it do different things upon {what}");
    Err(Violation::of(Rule::Determinism, sentence))
}

fn fingerprint(value: &impl Hash) -> u64 {
    let mut hash = Fingerprint::default();
    value.hash(&mut hash);
    hash.finish()
}

#[cfg(test)]
mod tests;
