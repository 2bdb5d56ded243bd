//! What an operator can do about each finding, in sentences. The verdict chooses among them.
//!
//! A title in quotation marks is that of a procedure in `docs/operating/failures.md`.

use super::assessment::{Assessment, Standing, Writes};
use super::summary::named;
use synod_kernel::ReplicaId;

pub(super) const LOST_WRITES: &str = "Stop the clients, and follow \"The cluster has fallen behind\" in the manual.";
pub(super) const ALARM: &str =
    "Remove the cause of the alarm, if it has one, and have the operators run `synod alarm disarm`.";
pub(super) const FULL_STORE: &str = "Delete keys or raise the quota, as \"The store is full\" in the manual describes.";
pub(super) const FULL_BUDGET: &str = "Raise the budget, or see \"A budget is full\" in the manual for other remedies.";
pub(super) const BROKEN_LINKS: &str = "Repair the network between the replicas that are not connected to each other.";
pub(super) const RUNS_TWICE: &str = "Follow \"A replica runs twice\" in the manual.";
pub(super) const DIVERGES: &str = "Follow \"A replica diverges\" in the manual.";

/// How to make more replicas take part. It is empty if all do, apart from faulty ones.
pub(super) fn absent_replicas(assessment: &Assessment) -> Vec<String> {
    let mut steps = Vec::from_iter(unreachable(assessment));
    let cut_off = assessment.with_standing(Standing::CutOff);
    if !cut_off.is_empty() {
        // A replica that has just started is cut off for a moment.
        steps.push(format!("If this lasts, repair the network between {} and the others.", named(&cut_off)));
    }
    let mut busy = assessment.with_standing(Standing::StandsBy);
    // A replica that runs twice does not come back by itself.
    busy.retain(|id| assessment.running_twice().all(|twice| twice != *id));
    if !assessment.stuck().is_empty() {
        steps.push("Follow \"Too many replicas have lost their logs\" in the manual.".to_owned());
    } else if assessment.has_quorum() && !busy.is_empty() {
        steps.push(format!(
            "Wait for {} to take part again. If that takes minutes, see \"Failures\" in the manual.",
            named(&busy)
        ));
    }
    steps
}

/// Which replicas to start. Without a quorum, it says how many of them are enough for one.
fn unreachable(assessment: &Assessment) -> Option<String> {
    let mut down = assessment.with_standing(Standing::Unreachable);
    let helping = assessment.answering() - assessment.count(Standing::Accused);
    let missing = assessment.needed().saturating_sub(helping);
    // A faulty replica was probably stopped on purpose, so it is named only if there is no quorum without it.
    let mut faulty = assessment.proved_faulty.clone();
    faulty.extend(assessment.liars().chain(assessment.accused()));
    let sound: Vec<ReplicaId> = down.iter().copied().filter(|id| !faulty.contains(id)).collect();
    if sound.len() >= missing {
        down = sound;
    }
    let which = match missing {
        _ if down.is_empty() => return None,
        1 if down.len() > 1 => format!("one of the {}", named(&down)),
        2.. if missing < down.len() => format!("at least {missing} of the {}", named(&down)),
        _ => named(&down),
    };
    let otherwise = if down.len() == 1 { "If it runs already" } else { "If they run already" };
    Some(format!("Start {which}. {otherwise}, repair the network."))
}

pub(super) fn full_disks(assessment: &Assessment) -> String {
    let full: Vec<ReplicaId> = assessment.disks().filter(|(_, disk)| disk.is_full).map(|(id, _)| id).collect();
    format!("Make room on the disks of {}.", named(&full))
}

/// For a stall in a cluster whose replicas could order.
pub(super) fn stall(assessment: &Assessment) -> &'static str {
    if assessment.awaits_checkpoint() {
        "Look for slow or full disks, because writes wait for a stable checkpoint."
    } else if assessment.writes() == Writes::AfterViewChange {
        "Writes go on as soon as the others have replaced the primary."
    } else {
        "Check again in a minute, because the replicas replace a faulty primary by themselves."
    }
}

pub(super) fn liars(replicas: &[ReplicaId]) -> String {
    format!(
        "Run the status once more to confirm the wrong answers, and have {} reinstalled. A status that keeps running \
         shows the finding until you restart it or a change begins a new epoch.",
        named(replicas)
    )
}

pub(super) fn accused(replicas: &[ReplicaId]) -> String {
    format!(
        "Follow \"A replica is accused\" in the manual. The finding stays until a change replaces {}.",
        named(replicas)
    )
}
