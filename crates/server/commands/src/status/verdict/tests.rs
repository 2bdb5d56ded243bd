//! The verdict on four replicas, for every combination of what can be wrong with them and with their store.
#![allow(clippy::unwrap_used)]

use super::{Facts, Urgency, Verdict};
use crate::failure::Cause;
use crate::status::assessment::Assessment;
use crate::status::{remedies, summary};
use Condition::*;
use std::collections::BTreeSet;
use synod_kernel::{Digest, Faults, Membership, ReplicaId, Seq, Status, View};
use synod_net::status::DiskReport;

/// What is the matter with one replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Condition {
    Sound,
    Down,
    LiedAndIsDown,
    CutOff,
    Recovering,
    FullDisk,
    Diverging,
    RunsTwice,
    Lies,
    Accused,
    LiesAndIsAccused,
}

const CONDITIONS: [Condition; 11] =
    [Sound, Down, LiedAndIsDown, CutOff, Recovering, FullDisk, Diverging, RunsTwice, Lies, Accused, LiesAndIsAccused];
const DOWN: &[Condition] = &[Down, LiedAndIsDown];
const VOTING: &[Condition] = &[Sound, FullDisk, Diverging, Lies];
const LYING: &[Condition] = &[LiedAndIsDown, Lies, LiesAndIsAccused];
const ACCUSED: &[Condition] = &[Accused, LiesAndIsAccused];
const FAULTY: &[Condition] = &[LiedAndIsDown, Diverging, RunsTwice, Lies, Accused, LiesAndIsAccused];

const SUSPECTED: &[Condition] = &[LiedAndIsDown, Lies, Accused, LiesAndIsAccused];
const OPERATORS: [&str; 4] = ["alice", "bob", "carol", "dave"];

/// Replica 0 is the primary.
type Replicas = [Condition; 4];

fn those(replicas: Replicas, conditions: &[Condition]) -> Vec<ReplicaId> {
    let numbered = (0..).map(ReplicaId::new).zip(replicas);
    numbered.filter(|(_, condition)| conditions.contains(condition)).map(|(id, _)| id).collect()
}

fn assess(replicas: Replicas) -> Assessment {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let word = |condition| {
        let state = match condition {
            Down | LiedAndIsDown => return Err("connection refused".to_owned()),
            Recovering => "recovering",
            Diverging => "diverging:3/8",
            RunsTwice => "runs-twice",
            Sound | CutOff | FullDisk | Lies | Accused | LiesAndIsAccused => "normal",
        };
        Ok(Status {
            state: state.to_owned(),
            view: View::new(0),
            executed: Seq::new(5),
            checkpoint: Seq::new(0),
            digest: Digest::ZERO,
            pending: 0,
            accused: those(replicas, ACCUSED),
        })
    };
    let unheard = those(replicas, &[Down, LiedAndIsDown, CutOff]);
    let heard: Vec<ReplicaId> = members.replicas().filter(|id| !unheard.contains(id)).collect();
    let full = DiskReport { free_bytes: 0, needed_bytes: 1, is_nearly_full: true, is_full: true };
    let mut assessment = Assessment::new(&members, 256, replicas.map(word).to_vec(), &vec![heard; 4]);
    assessment.operators = OPERATORS.map(str::to_owned).to_vec();
    assessment
        .with_disks(replicas.map(|condition| (condition == FullDisk).then_some(full)).to_vec(), Vec::new())
        .with_wrong_answers(replicas.map(|condition| u64::from(LYING.contains(&condition))).to_vec())
}

/// The facts of a store with which nothing is wrong.
fn facts(assessment: &Assessment) -> Facts<'_> {
    Facts {
        assessment,
        has_lost_writes: false,
        has_alarm: false,
        is_store_full: false,
        refused_clients: Vec::new(),
        waiting_decisions: 0,
        warning: None,
    }
}

fn verdict(replicas: Replicas) -> Verdict {
    Verdict::of(&facts(&assess(replicas)))
}

/// The clusters in which at most one replica lies or is accused.
fn tolerated_clusters() -> impl Iterator<Item = Replicas> {
    all_clusters().into_iter().filter(|replicas| those(*replicas, SUSPECTED).len() <= 1)
}

/// All clusters, apart from the order of the three backups.
fn all_clusters() -> Vec<Replicas> {
    let count = CONDITIONS.len();
    let cluster = |number: usize| [0, 1, 2, 3].map(|digit| CONDITIONS[number / count.pow(digit) % count]);
    (0..count.pow(4)).map(cluster).filter(|replicas| replicas[1..].is_sorted()).collect()
}

#[test]
fn the_verdict_begins_with_what_stops_writes_in_every_combination_of_faults() {
    for replicas in tolerated_clusters() {
        let count = |conditions| those(replicas, conditions).len();
        let mut assessment = assess(replicas);
        for bits in 0..32 {
            let [has_lost_writes, has_alarm, is_store_full, is_stalled, is_budget_full] =
                [1, 2, 4, 8, 16].map(|bit| bits & bit != 0);
            assessment.is_stalled = is_stalled;
            let refused_clients = Vec::from_iter(is_budget_full.then(|| "app".to_owned()));
            let facts = Facts { has_lost_writes, has_alarm, is_store_full, refused_clients, ..facts(&assessment) };
            let verdict = Verdict::of(&facts);

            let lost = Some(Cause::Unverified);
            let stopped = Some(Cause::Unreachable);
            let faulty = (count(FAULTY) > 0).then_some(Cause::Failed);
            let is_sound = count(&[Sound, FullDisk]) == 4;
            let expectations = [
                (has_lost_writes, "acknowledged writes are lost", Urgency::Outage, lost),
                (count(DOWN) > 1, "no quorum", Urgency::Outage, stopped),
                (count(VOTING) < 3, "no write can be ordered now", Urgency::Outage, stopped),
                (count(&[FullDisk]) > 1, "no write is taken, because disks", Urgency::Outage, stopped),
                (has_alarm, "no write is taken, because an alarm", Urgency::Outage, stopped),
                (is_store_full, "no write is taken, because the store", Urgency::Outage, stopped),
                (is_stalled, "requests wait", Urgency::Outage, stopped),
                (is_budget_full, "the client app is refused", Urgency::Outage, faulty),
                (!is_sound, "tolerates 0 more faults", Urgency::Fault, faulty),
                (is_sound, "tolerates 1 more fault", Urgency::None, None),
            ];
            let (_, beginning, urgency, failure) = expectations.into_iter().find(|expected| expected.0).unwrap();
            assert!(verdict.summary.starts_with(beginning), "{replicas:?} {bits}: {verdict:?}");
            assert_eq!((verdict.urgency, verdict.failure), (urgency, failure), "{replicas:?} {bits}: {verdict:?}");
            assert_eq!(verdict.remedy.is_none(), urgency == Urgency::None, "{replicas:?} {bits}: {verdict:?}");
        }
    }
}

#[test]
fn the_remedy_fits_the_faults_in_every_combination_and_blames_no_primary_for_an_outage() {
    for replicas in tolerated_clusters() {
        let count = |conditions| those(replicas, conditions).len();
        let mut assessment = assess(replicas);
        // Requests wait in every outage.
        assessment.is_stalled = count(VOTING) < 3 || count(&[FullDisk]) > 1;
        let verdict = Verdict::of(&facts(&assessment));
        let remedy = verdict.remedy.clone().unwrap_or_default();
        assert!(!remedy.contains("primary") && summary::stall(&assessment).is_none(), "{replicas:?}: {verdict:?}");
        if count(VOTING) >= 3 && count(&[FullDisk]) > 1 {
            assert!(remedy.contains("to make room"), "{replicas:?}: {verdict:?}");
            continue;
        }
        let has_to_start = count(&[Down]) > 0 || count(DOWN) > 0 && count(DOWN) + count(&[Recovering, RunsTwice]) > 1;
        assert_eq!(remedy.contains(" to start "), has_to_start, "{replicas:?}: {verdict:?}");
        assert_eq!(remedy.contains("Reinstall"), count(LYING) > 0, "{replicas:?}: {verdict:?}");
        assert!(!remedy.contains("the network to") || count(&[CutOff]) > 0, "{replicas:?}: {verdict:?}");
        let may_accused_help = count(VOTING) < 3 && count(VOTING) + count(ACCUSED) >= 3;
        assert_eq!(verdict.headline == "Too few sound replicas", may_accused_help, "{replicas:?}: {verdict:?}");
    }
}

#[test]
fn a_replica_that_has_lied_counts_once_toward_the_quorum() {
    let verdict = verdict([Sound, Down, Lies, Down]);
    assert_eq!(verdict.headline, "Writes have stopped");
    let remedy = verdict.remedy.unwrap();
    assert!(remedy.starts_with("Ask the operators of replicas 1 (bob) and 3 (dave) to start them"), "{remedy}");
    assert!(remedy.contains("One of them is enough"), "{remedy}");
}

#[test]
fn one_further_replica_is_not_called_enough_if_one_that_answers_cannot_vote() {
    for condition in [Accused, Recovering, RunsTwice] {
        let Verdict { summary, remedy, .. } = verdict([Sound, condition, Down, Down]);
        let text = summary + &remedy.unwrap();
        assert!(text.contains("2 (carol) and 3 (dave) to start them"), "{text}");
        assert!(!text.contains("enough") && !text.contains("1 more"), "{text}");
    }
}

#[test]
fn the_remedy_for_one_replica_names_its_operator_and_no_other() {
    for condition in [Down, CutOff, Recovering, Diverging, RunsTwice, Lies, Accused] {
        let remedy = verdict([Sound, Sound, condition, Sound]).remedy.unwrap();
        assert_eq!(OPERATORS.map(|name| remedy.contains(name)), [false, false, true, false], "{remedy}");
    }
}

#[test]
fn nobody_is_blamed_when_more_replicas_are_outvoted_or_accused_than_may_be_faulty() {
    // It takes two replicas that answer to accuse one.
    let is_beyond = |replicas: &Replicas| those(*replicas, SUSPECTED).len() > 1 && those(*replicas, DOWN).len() < 3;
    for replicas in all_clusters().into_iter().filter(is_beyond) {
        let assessment = assess(replicas);
        let Verdict { urgency, summary, remedy, failure, .. } = Verdict::of(&facts(&assessment));
        assert!(summary.starts_with("more replicas disagree than the cluster tolerates, so answers may be wrong"));
        let remedy = remedy.unwrap();
        assert!(remedy.contains("cannot tell who lies") && !remedy.contains(char::is_numeric), "{remedy}");
        assert_eq!(summary::wrong_answers(&assessment).count(), 0, "{replicas:?}");
        assert!(urgency == Urgency::Outage && failure.is_some(), "{replicas:?}");
    }
}

#[test]
fn every_procedure_that_the_status_names_is_in_the_manual() {
    let manual = include_str!("../../../../../../docs/operating/failures.md");
    let mut remedies: Vec<String> = all_clusters().into_iter().filter_map(|it| verdict(it).remedy).collect();
    remedies.extend([remedies::LOST_WRITES, remedies::FULL_STORE, remedies::FULL_BUDGET].map(str::to_owned));
    let titles: BTreeSet<&str> = remedies.iter().flat_map(|remedy| remedy.split('"').skip(1).step_by(2)).collect();
    for title in titles {
        assert!(manual.contains(&format!("# {title}")), "{title}");
    }
}

#[test]
fn nobody_is_told_to_start_a_faulty_replica_that_the_quorum_can_do_without() {
    let remedy = |replicas| {
        let mut assessment = assess(replicas);
        assessment.proved_faulty = vec![ReplicaId::new(1)];
        Verdict::of(&facts(&assessment)).remedy.unwrap()
    };
    assert!(remedy([Sound, Down, Sound, Sound]).starts_with("Ask the operator of replica 1 (bob) to follow"));
    assert!(remedy([Sound, Down, Sound, Down]).starts_with("Ask the operator of replica 3 (dave) to start it"));
}

#[test]
fn the_verdict_on_a_liar_says_what_clears_the_finding() {
    let verdict = verdict([Sound, Sound, Lies, Sound]);
    assert_eq!(verdict.headline, "Replica 2 has answered wrongly");
    assert!(verdict.remedy.unwrap().contains("until you restart it"));
}

#[test]
fn a_proof_outranks_decisions_and_decisions_outrank_warnings() {
    let judge = |proved: &[u16], waiting_decisions| {
        let mut assessment = assess([Sound; 4]);
        assessment.proved_faulty = proved.iter().copied().map(ReplicaId::new).collect();
        let facts = Facts { waiting_decisions, warning: Some("Wrong clock".into()), ..facts(&assessment) };
        let verdict = Verdict::of(&facts);
        (verdict.urgency, verdict.headline, verdict.failure)
    };
    assert_eq!(judge(&[1, 2], 2), (Urgency::Outage, "Answers may be wrong".into(), Some(Cause::Failed)));
    assert_eq!(judge(&[1], 2), (Urgency::Fault, "Replica 1 is proved faulty".into(), Some(Cause::Failed)));
    assert_eq!(judge(&[], 2), (Urgency::Attention, "2 decisions wait".into(), None));
    assert_eq!(judge(&[], 0), (Urgency::Attention, "Wrong clock".into(), None));
}

#[test]
fn a_proved_fault_uses_the_tolerance_up_and_a_full_budget_does_not_hide_it() {
    let mut assessment = assess([Sound; 4]);
    assessment.proved_faulty = vec![ReplicaId::new(1)];
    let verdict = Verdict::of(&Facts { refused_clients: vec!["shop".into()], ..facts(&assessment) });
    assert!(verdict.summary.contains("tolerates 0 more faults"), "{verdict:?}");
    assert!(verdict.remedy.unwrap().contains("replaces replica 1"));
}

#[test]
fn only_a_used_up_tolerance_is_urgent() {
    let judge = |size: u16, faults, down| {
        let members = Membership::new(size, Faults::Byzantine(faults)).unwrap();
        let sound = assess([Sound; 4]).words().next().unwrap().1.clone();
        let words = (0..size).map(|id| if id < size - down { sound.clone() } else { Err(String::new()) }).collect();
        let assessment = Assessment::new(&members, 256, words, &vec![members.replicas().collect(); size.into()]);
        Verdict::of(&facts(&assessment))
    };
    assert_eq!(judge(7, 2, 1).headline, "Replica 6 does not take part");
    assert_eq!(judge(1, 0, 0).urgency, Urgency::None, "it was made to tolerate no fault");
    let expected = [Urgency::None, Urgency::Attention, Urgency::Fault, Urgency::Outage];
    assert_eq!([0, 1, 2, 3].map(|down| judge(7, 2, down).urgency), expected);
}
