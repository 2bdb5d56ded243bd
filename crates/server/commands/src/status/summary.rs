//! Puts into words what the replicas say: whether they can order writes, and the warnings about them.
//!
//! Scripts search for "tolerates N more faults" (or "1 more fault") and for "N of M replicas take part".

use super::assessment::{Assessment, Standing, Writes};
use crate::session::MAYBE_RESTORED;
use synod_kernel::ReplicaId;
use synod_kernel::ReplicaState;
use synod_net::status::{DiskReport, Fetched};

/// Whether the replicas can order writes, and how many more faults they tolerate, on one line.
pub(super) fn ordering(assessment: &Assessment) -> String {
    let answering = assessment.answering();
    let needed = assessment.needed();
    let size = assessment.size();
    if !assessment.has_quorum() {
        let restored = if answering == 0 { format!("; {MAYBE_RESTORED}") } else { String::new() };
        return format!(
            "no quorum: {answering} of {size} replicas answer and {needed} are needed, so nothing can be read or \
             written{restored}"
        );
    }
    let taking_part = assessment.count(Standing::TakesPart);
    let waiting = match assessment.count(Standing::Waits) {
        0 => String::new(),
        waiting => format!(" and {waiting} will at the next change of the view"),
    };
    let counts = format!("{taking_part} of {size} replicas take part{waiting}, {needed} are needed");
    let counts = match assessment.liars().count() {
        0 => counts,
        1 => format!("{counts}, and 1 lies"),
        liars => format!("{counts}, and {liars} lie"),
    };
    let tolerates = match assessment.tolerates() {
        1 => "tolerates 1 more fault".to_owned(),
        more => format!("tolerates {more} more faults"),
    };
    match assessment.writes() {
        Writes::Stopped if assessment.may_accused_help() => {
            format!("no write can be ordered now unless an accused replica chooses to help; {tolerates}: {counts}")
        }
        Writes::Stopped => format!("no write can be ordered now; {tolerates}: {counts}{}", reasons(assessment)),
        Writes::AfterViewChange => {
            let primary = assessment.primary().map_or_else(String::new, |primary| format!(", replica {primary},"));
            format!("{tolerates}: {counts}; the primary{primary} is not among them: a write waits for a view change")
        }
        Writes::Ordered if assessment.tolerates() > 0 => format!("{tolerates}: {counts}"),
        Writes::Ordered if assessment.has_too_many_faulty() => format!("{tolerates} ({counts})"),
        Writes::Ordered if assessment.liars().next().is_some() => {
            format!("{tolerates}: any further one can stop or corrupt the service ({counts})")
        }
        Writes::Ordered if taking_part == size && needed == size => {
            format!("{tolerates}: any further one stops the service ({counts}; it was made to tolerate none)")
        }
        Writes::Ordered => format!("{tolerates}: any further one stops the service ({counts})"),
    }
}

/// Why replicas that answer do not take part.
fn reasons(assessment: &Assessment) -> String {
    let cut_off = assessment.count(Standing::CutOff);
    let busy = assessment.count(Standing::StandsBy) + assessment.count(Standing::Waits);
    let mut reasons = String::new();
    if cut_off > 0 {
        let (are, others) = if cut_off == 1 { ("replica is", "") } else { ("replicas are", "each ") };
        reasons += &format!("; {cut_off} {are} {others}connected to too few others");
    }
    let stuck = assessment.stuck();
    if !stuck.is_empty() {
        let needed = assessment.needed();
        reasons += &format!("; {} have forgotten votes, and each needs {needed} others that have not", named(&stuck));
    } else if busy > 0 {
        reasons += "; replicas are changing views or fetching state";
    }
    reasons
}

/// `replica 1`, `replicas 0 and 1`, `replicas 0, 1 and 2`.
pub(super) fn named(replicas: &[ReplicaId]) -> String {
    listed(replicas.iter().map(ToString::to_string))
}

/// `replica 1 (bob)`, `replicas 0 (alice) and 1 (bob)`. Whatever calls for action names the operators who have to act.
pub(super) fn with_operators(assessment: &Assessment, replicas: &[ReplicaId]) -> String {
    listed(replicas.iter().map(|id| match assessment.operators.get(id.index()) {
        Some(operator) => format!("{id} ({operator})"),
        None => id.to_string(),
    }))
}

fn listed(replicas: impl Iterator<Item = String>) -> String {
    let replicas: Vec<String> = replicas.collect();
    match replicas.split_last() {
        Some((only, [])) => format!("replica {only}"),
        Some((last, others)) => format!("replicas {} and {last}", others.join(", ")),
        None => "no replica".to_owned(),
    }
}

/// The warning that the cluster makes no progress although it could. Without a quorum or disk space it could not.
pub(super) fn stall(assessment: &Assessment) -> Option<String> {
    let sentence = "STALLED: requests wait, and none has been executed for a while. If this lasts, see \"Requests wait \
                    and none is executed\" in the manual";
    let could_order = assessment.writes() != Writes::Stopped && assessment.have_disk_space();
    (assessment.is_stalled && could_order).then(|| sentence.to_owned())
}

/// A warning for each replica that has given this command a wrong answer.
pub(super) fn wrong_answers(assessment: &Assessment) -> impl Iterator<Item = String> {
    assessment.liars().map(|id| {
        let liar = with_operators(assessment, &[id]);
        format!(
            "WRONG ANSWERS: {liar} has answered this command wrongly, and the others have outvoted it. Count it as a \
             fault until it is replaced; see \"A replica gives wrong answers\" in the manual"
        )
    })
}

/// The warnings that a replica is faulty by its own report.
pub(super) fn reported_faults(assessment: &Assessment) -> Vec<String> {
    let contradiction = |seq| {
        let blame = match assessment.outvoted(seq) {
            Some(outvoted) => {
                format!("the fault lies with {}, and the others agree", with_operators(assessment, &outvoted))
            }
            None => "too few agree to tell which of them is faulty".to_owned(),
        };
        format!("DIVERGED: replicas report different states at checkpoint {seq}; {blame}")
    };
    let diverging = |(id, differing, checkpoints): (ReplicaId, u8, u8)| {
        let replica = with_operators(assessment, &[id]);
        format!(
            "DIVERGING: the state of {replica} differs from the others' at {differing} of the last {checkpoints} \
             checkpoints: its service computes something else"
        )
    };
    let twice = |id| {
        let replica = with_operators(assessment, &[id]);
        format!(
            "RUNS TWICE: another process has the key of {replica}, and the two contradict each other. Its operator \
             ends one of them, restarts the other one, and then reinstalls the replica"
        )
    };
    let contradictions = assessment.diverged().into_iter().map(contradiction);
    let diverging = assessment.diverging().into_iter().map(diverging);
    let twice = assessment.running_twice().map(twice);
    contradictions.chain(diverging).chain(twice).collect()
}

/// The warnings about checkpoints, repairs and disks.
pub(super) fn upkeep(assessment: &Assessment) -> Vec<String> {
    let unstable = assessment.awaits_checkpoint().then(|| {
        "NO STABLE CHECKPOINT: writes wait until a quorum has saved the same state. All operators look for slow or \
         full disks. If it lasts while the disks are idle, see \"A replica diverges\" in the manual"
            .to_owned()
    });
    unstable
        .into_iter()
        .chain(repairs(assessment))
        .chain(full_disks(assessment))
        .chain(nearly_full_disks(assessment))
        .chain(erasing(&assessment.erasing))
        .collect()
}

fn erasing(replicas: &[ReplicaId]) -> Option<String> {
    if replicas.is_empty() {
        return None;
    }
    let named = named(replicas);
    Some(format!(
        "ERASING: {named} may still have an erased value, and so may any replica that lags or does not answer"
    ))
}

/// What replicas repair, and how far they are.
fn repairs(assessment: &Assessment) -> Vec<String> {
    let has_nothing = |&(id, state): &_| state != ReplicaState::Recovering && assessment.fetched(id).is_none();
    if assessment.under_repair().filter(has_nothing).count() == assessment.size() {
        return vec![
            "STATE MISSING: every replica asks the others for the state. If this lasts, the checkpoints of all are \
             damaged, and the operators follow \"No replica has the state\" in the manual together"
                .to_owned(),
        ];
    }
    let repair = |(id, state)| {
        let has_forgotten = state == ReplicaState::Recovering;
        let what = if has_forgotten { "may have lost votes" } else { "lacks the others' state" };
        let progress = match assessment.fetched(id) {
            Some(Fetched { entries, total }) if entries >= total => "has fetched the state, and saves it".to_owned(),
            Some(Fetched { entries, total }) => {
                format!("has fetched {}% of the state's {total} entries", entries.saturating_mul(100) / total)
            }
            None if has_forgotten => format!("votes again once {} others begin a view with it", assessment.needed()),
            None => "waits for the first piece".to_owned(),
        };
        format!("REPAIRING: replica {id} {what}; it {progress}")
    };
    assessment.under_repair().map(repair).collect()
}

fn full_disks(assessment: &Assessment) -> Option<String> {
    let disks = disks(assessment, |disk| disk.is_full)?;
    let remedy = match (assessment.have_disk_space(), assessment.can_deletion_help()) {
        (true, _) => "Do not delete keys for this: the other replicas take writes",
        (false, true) if assessment.has_retention => {
            "Or shorten the retention by a change, and delete the values and leases that you can spare: overwritten \
             and deleted values keep their space until the retention has passed"
        }
        (false, true) => "Or delete keys; a store for etcd's clients also needs `etcdctl compact REVISION` afterwards",
        (false, false) => "Do not delete keys for this: too few replicas say that it would help",
    };
    let is_settling = assessment.disks().any(|(id, disk)| disk.is_full && assessment.cleaning.contains(&id));
    let settling =
        if is_settling { ". Checkpoints are freeing space now, and deletions may wait for them" } else { "" };
    Some(format!(
        "DISK FULL: {disks}. A replica without space serves reads and deletions, and takes writes again by itself. \
         Its operator enlarges the disk, or removes other files from it. {remedy}{settling}"
    ))
}

fn nearly_full_disks(assessment: &Assessment) -> Option<String> {
    let disks = disks(assessment, |disk| disk.is_nearly_full && !disk.is_full)?;
    Some(format!(
        "DISK NEARLY FULL: {disks}. With less than it needs, a replica takes no writes, so its operator \
         should enlarge the disk"
    ))
}

/// The disks of this kind, if there are any.
fn disks(assessment: &Assessment, kind: impl Fn(&DiskReport) -> bool) -> Option<String> {
    let disks = assessment.disks().filter(|(_, disk)| kind(disk)).map(|(id, disk)| {
        let free = disk.free_bytes >> 20;
        let needed = disk.needed_bytes.div_ceil(1 << 20);
        format!("{} has {free} MiB free and needs {needed}", with_operators(assessment, &[id]))
    });
    let disks: Vec<String> = disks.collect();
    (!disks.is_empty()).then(|| disks.join(", "))
}
