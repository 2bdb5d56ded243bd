//! Refuses a cluster that tolerates no fault, unless an option asks for one.
//!
//! The numbers of faulty replicas and operators follow from the members. So one card too few, or one removal too many,
//! would otherwise give a cluster that a single party controls.

use super::terms::Terms;
use super::text::misuse;
use crate::failure::Failure;
use synod_kernel::Protocol;
use synod_kernel::descriptor::Descriptor;

/// Checks a descriptor to which these terms were applied. A cluster that has tolerated no fault so far may stay so.
pub(super) fn check(terms: &Terms, after: &Descriptor, before: Option<&Descriptor>) -> Result<(), Failure> {
    // No option that is named here would mend such a threshold, and the check of the descriptor says what does.
    if !(1..=after.operators.len()).contains(&after.threshold()) {
        return Ok(());
    }
    let mut reasons = Vec::new();
    let mut options = Vec::new();
    let had_no_spare_replica = before.is_some_and(|before| before.faults == 0);
    if after.faults == 0 && terms.faults.is_none() && !had_no_spare_replica {
        reasons.push(too_few_replicas(after.protocol, after.replicas.len()));
        options.push("--faults 0");
    }
    if gives_power_to_single_operators(after, before) && terms.faulty_operators.is_none() {
        reasons.push("no operator may be faulty, so each of them decides alone".to_owned());
        options.push("--faulty-operators 0");
    }
    if reasons.is_empty() {
        return Ok(());
    }
    let reasons = reasons.join(", and ");
    let options = options.join(" ");
    Err(misuse(format_args!("{reasons}. If you want such a cluster, add {options}")))
}

/// Says that so many replicas tolerate no fault, and how many would.
pub(crate) fn too_few_replicas(protocol: Protocol, replicas: usize) -> String {
    let needed = protocol.fewest_replicas(1);
    format!("the cluster would tolerate no faulty replica, because that takes {needed} replicas and it has {replicas}")
}

/// Whether an operator can decide alone who could not so far. The single owner of a new cluster can anyway.
fn gives_power_to_single_operators(after: &Descriptor, before: Option<&Descriptor>) -> bool {
    if after.votes_needed() > 1 {
        return false;
    }
    let has_several = after.operators.len() > 1;
    match before {
        None => has_several,
        Some(before) if before.votes_needed() > 1 => true,
        Some(before) => has_several && before.operators.len() == 1,
    }
}
