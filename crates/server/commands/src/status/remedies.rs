//! What an operator can do about each finding, in sentences. The verdict chooses among them.
//!
//! A title in quotation marks is that of a procedure in `docs/operating/failures.md`. A remedy for one replica names
//! its operator, because nobody else can reach that replica's machine.

use super::assessment::{Assessment, Standing, Writes};
use super::summary::{named, with_operators};
use synod_kernel::{ReplicaId, ReplicaState};

pub(super) const LOST_WRITES: &str =
    "Stop the clients, tell all operators, and follow \"The cluster has fallen behind\" in the manual.";
pub(super) const FULL_STORE: &str =
    "Delete keys, or ask the operators to raise the quota, as \"The store is full\" in the manual describes.";
pub(super) const FULL_BUDGET: &str =
    "Ask the operators to raise the budget, or see \"A budget is full\" in the manual for other remedies.";
pub(super) const ALARM: &str =
    "Ask the operators why they have raised the alarm. When its cause is gone, they run `synod alarm disarm`.";

/// How to make more replicas take part. It is empty if all do, apart from faulty ones.
pub(super) fn absent_replicas(assessment: &Assessment) -> Vec<String> {
    let mut steps = Vec::from_iter(unreachable(assessment));
    let cut_off = assessment.with_standing(Standing::CutOff);
    if !cut_off.is_empty() {
        // A replica that has just started is cut off for a moment.
        let operators = operators_of(assessment, &cut_off);
        steps.push(format!("If this lasts, ask {operators} to repair the network to the other replicas."));
    }
    let mut busy = assessment.with_standing(Standing::StandsBy);
    // A replica that runs twice does not come back by itself.
    busy.retain(|id| assessment.running_twice().all(|twice| twice != *id));
    let stuck = assessment.stuck();
    if !stuck.is_empty() {
        let operators = operators_of(assessment, &stuck);
        steps.push(format!("Ask {operators} to follow \"Too many replicas have lost their logs\" in the manual."));
    } else if assessment.has_quorum() && !busy.is_empty() {
        steps.push(format!(
            "Wait for {} to take part again. If that takes minutes, ask {} to look it up in \"Failures\" in the \
             manual.",
            named(&busy),
            operators_of(assessment, &busy)
        ));
    }
    steps
}

/// Which replicas to start. Without a quorum, it says how many of them are enough for one.
fn unreachable(assessment: &Assessment) -> Option<String> {
    let mut down = assessment.with_standing(Standing::Unreachable);
    // These answer, and will not vote just because one further replica is back.
    let is_out = |id: ReplicaId, state| {
        let is_barred = matches!(state, Some(ReplicaState::Recovering | ReplicaState::RunsTwice));
        is_barred || assessment.standing(id) == Standing::Accused
    };
    let words = assessment.words();
    let helping = words.filter(|(id, word)| word.as_ref().is_ok_and(|it| !is_out(*id, it.replica_state()))).count();
    let missing = assessment.needed().saturating_sub(helping);
    // A faulty replica was probably stopped on purpose, so it is named only if there is no quorum without it.
    let faulty = assessment.suspects();
    let sound: Vec<ReplicaId> = down.iter().copied().filter(|id| !faulty.contains(id)).collect();
    if sound.len() >= missing {
        down = sound;
    }
    let operators = operators_of(assessment, &down);
    let start = match down.len() {
        0 => return None,
        1 => format!("Ask {operators} to start it, or to repair its network if it runs already."),
        _ => format!("Ask {operators} to start them, or to repair their networks if they run already."),
    };
    let enough = match missing {
        1 if down.len() > 1 => " One of them is enough for a quorum.".to_owned(),
        2.. if missing < down.len() => format!(" {missing} of them are enough for a quorum."),
        _ => String::new(),
    };
    Some(start + &enough)
}

/// For a cluster in which no replica is absent or faulty, and which is still not at its best.
pub(super) fn connections(assessment: &Assessment) -> String {
    let lacks_peer = |id: &ReplicaId| assessment.reached_by(*id).count() + 1 < assessment.size();
    let lacking: Vec<ReplicaId> = assessment.words().map(|(id, _)| id).filter(lacks_peer).collect();
    if lacking.is_empty() {
        return "Nothing, because the replicas agree on a new view by themselves at the next write.".to_owned();
    }
    format!("Ask {} to repair the connections between them.", operators_of(assessment, &lacking))
}

pub(super) fn full_disks(assessment: &Assessment) -> String {
    let full: Vec<ReplicaId> = assessment.disks().filter(|(_, disk)| disk.is_full).map(|(id, _)| id).collect();
    format!("Ask {} to make room on their disks.", operators_of(assessment, &full))
}

/// For a stall in a cluster whose replicas could order.
pub(super) fn stall(assessment: &Assessment) -> &'static str {
    if assessment.awaits_checkpoint() {
        "Ask all operators to look for slow or full disks, because writes wait for a stable checkpoint."
    } else if assessment.writes() == Writes::AfterViewChange {
        "Writes go on as soon as the others have replaced the primary."
    } else {
        "Check again in a minute, because the replicas replace a faulty primary by themselves."
    }
}

/// It names nobody who is not proved faulty, because the liars may have outvoted or accused the correct replicas.
pub(super) fn too_many_faulty(assessment: &Assessment) -> String {
    let steps = "Stop the clients, tell all operators, and follow \"Too many replicas are faulty\" in the manual.";
    if assessment.suspects() == assessment.proved_faulty {
        return steps.to_owned();
    }
    format!("{steps} This status cannot tell who lies, so stop or reinstall no replica on its word.")
}

pub(super) fn liars(assessment: &Assessment, replicas: &[ReplicaId]) -> String {
    format!(
        "Ask the other operators whether they get wrong answers, too. If they do, ask {} to follow \"Reinstall a \
         replica\" in the manual. A status that keeps running shows the finding until you restart it or a change \
         begins a new epoch.",
        operators_of(assessment, replicas)
    )
}

pub(super) fn accused(assessment: &Assessment, replicas: &[ReplicaId]) -> String {
    format!(
        "Ask {} to follow \"A replica is accused\" in the manual. The finding stays until a change replaces {}.",
        operators_of(assessment, replicas),
        named(replicas)
    )
}

pub(super) fn runs_twice(assessment: &Assessment, replicas: &[ReplicaId]) -> String {
    format!("Ask {} to follow \"A replica runs twice\" in the manual.", operators_of(assessment, replicas))
}

pub(super) fn diverges(assessment: &Assessment) -> String {
    let mut replicas: Vec<ReplicaId> = assessment.diverging().into_iter().map(|(id, ..)| id).collect();
    replicas.extend(assessment.diverged().into_iter().filter_map(|seq| assessment.outvoted(seq)).flatten());
    replicas.sort_unstable();
    replicas.dedup();
    let operators = if replicas.is_empty() { "all operators".to_owned() } else { operators_of(assessment, &replicas) };
    format!("Ask {operators} to follow \"A replica diverges\" in the manual.")
}

/// `the operator of replica 1 (bob)`.
fn operators_of(assessment: &Assessment, replicas: &[ReplicaId]) -> String {
    let noun = if replicas.len() == 1 { "operator" } else { "operators" };
    format!("the {noun} of {}", with_operators(assessment, replicas))
}
