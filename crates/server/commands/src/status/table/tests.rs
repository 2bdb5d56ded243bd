//! The table and the JSON of a cluster in which one replica is the primary, one lies and one does not answer.
#![allow(clippy::unwrap_used)]

use super::*;
use synod_kernel::{Digest, Faults, Membership, View};
use synod_net::status::{PeerLink, Queues};

fn status(state: &str, accused: &[u16]) -> Word {
    Ok(Status {
        state: state.to_owned(),
        view: View::new(1),
        executed: Seq::new(130),
        checkpoint: Seq::new(128),
        digest: Digest::of("test", b"state"),
        pending: 2,
        accused: accused.iter().copied().map(ReplicaId::new).collect(),
    })
}

fn vitals() -> Option<Vitals> {
    let link = |replica, outbound| PeerLink { replica: ReplicaId::new(replica), inbound: true, outbound };
    let usage = Usage {
        resident_bytes: Some(64 << 20),
        queues: Queues { inputs: 1, held_effects: 2, log: 3, tasks: 4 },
        peers: vec![link(0, true), link(2, true), link(3, false)],
        ..Usage::default()
    };
    Some(Vitals { usage, rates: Some(Rates { operations: 12_345.0, cpu_percent: Some(42.0), syncs: 310.0 }) })
}

fn shown<T>(words: Vec<Word>, show: impl FnOnce(&Shown<'_>) -> T) -> T {
    shown_with(words, Default::default(), show)
}

/// What each replica says of its disk, and whether deleting keys can relieve it.
type Disks = (Vec<Option<DiskReport>>, Vec<bool>);

fn shown_with<T>(words: Vec<Word>, disks: Disks, show: impl FnOnce(&Shown<'_>) -> T) -> T {
    shown_after(words, disks, |_| {}, show)
}

fn shown_after<T>(
    words: Vec<Word>,
    (disks, helped): Disks,
    change: fn(&mut Assessment),
    show: impl FnOnce(&Shown<'_>) -> T,
) -> T {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let everybody: Vec<ReplicaId> = members.replicas().collect();
    let assessment =
        Assessment::new(&members, 256, words, &[const { Vec::new() }; 4].map(|_: Vec<ReplicaId>| everybody.clone()));
    let mut assessment = assessment.with_disks(disks, helped);
    change(&mut assessment);
    let addresses: Vec<String> = (0..4).map(|number| format!("10.0.0.{number}:7600")).collect();
    let vitals = [vitals(), vitals(), None, None];
    show(&Shown {
        alarms: &[],
        budgets: &Budgets::default(),
        governance: Default::default(),
        clocks: &Default::default(),
        waits: &Default::default(),
        culprits: &Culprits::default(),
        assessment: &assessment,
        addresses: &addresses,
        vitals: &vitals,
        newest: None,
        untold: &[],
        quota: None,
        level: None,
        encrypted: Default::default(),
        releases: Default::default(),
        implementations: Default::default(),
    })
}

#[test]
fn the_table_shows_who_leads_who_lags_and_who_is_gone() {
    let gone = Err("connection refused".to_owned());
    let words = vec![status("normal", &[]), status("normal", &[]), status("transfer", &[]), gone];
    let text = shown(words, |shown| to_text(shown, None));
    let mut lines: Vec<&str> = text.lines().collect();
    assert!(lines.remove(1).starts_with("What to do: Ask the operator of replica 3 to start it"), "{text}");
    assert!(lines.remove(1).starts_with("REPAIRING: replica 2 lacks"), "{text}");
    assert!(lines[0].starts_with("no write can be ordered now; tolerates 0 more faults: "), "{text}");
    let cells = |line: &str| line.split_whitespace().map(str::to_owned).collect::<Vec<_>>();
    assert_eq!(cells(lines[2]), HEADER, "no column for accusers");
    let digest = Digest::of("test", b"state").to_string();
    let leader = ["1", "*", "normal", "1", "130", "0", "128", &digest, "12.3k", "42%", "64", "MiB", "310", "1/2/3/4"];
    assert_eq!(cells(lines[4]), [&leader[..], &["2/3"]].concat());
    assert_eq!(lines[6].trim_start_matches("3").trim_start(), "unreachable at 10.0.0.3:7600: connection refused");
    let start = |line: &str, word: &str| line.find(word).unwrap();
    assert_eq!(start(lines[2], "STATE"), start(lines[5], "transfer"), "{text}");
}

#[test]
fn a_faulty_replica_and_its_accusers_have_a_column() {
    let mut words = vec![status("normal", &[]), status("normal", &[0]), status("normal", &[0])];
    words.push(status("normal", &[]).map(|status| Status { digest: Digest::of("test", b"lie"), ..status }));
    let text = shown(words, |shown| to_text(shown, None));
    assert!(text.contains("DIVERGED: replicas report different states at checkpoint 128"), "{text}");
    assert!(text.contains("the fault lies with replica 3,"), "{text}");
    assert!(text.lines().filter(|line| line.contains("DIFFERS")).map(|line| &line[..1]).eq(["3"]), "{text}");
    assert!(text.contains("ACCUSED BY"), "{text}");
    let accused = text.lines().find(|line| line.starts_with("0 ")).unwrap();
    assert!(accused.contains("ACCUSED") && accused.ends_with("1, 2"), "{accused}");
    assert!(!text.contains("PROVED") && !text.contains("propose"), "accusations prove nothing: {text}");
}

#[test]
fn the_json_has_what_the_table_has() {
    let json = shown(vec![status("normal", &[]); 4], |shown| serde_json::to_value(to_json(shown)).unwrap());
    assert_eq!((&json["tolerates"], &json["view"]), (&1.into(), &1.into()));
    let replica = &json["replicas"][1];
    assert_eq!((&replica["primary"], &replica["sequence"]), (&true.into(), &130.into()));
    let usage = &replica["usage"];
    assert_eq!((&usage["operations_per_second"], &usage["peers"]), (&12_345.0.into(), &vec![0, 2].into()));
    assert!(json["replicas"][2].get("usage").is_none());
}

#[test]
fn full_disks_are_named_and_stop_writes_when_there_are_too_many() {
    let disk = |free_bytes| DiskReport {
        free_bytes,
        needed_bytes: 20 << 20,
        is_nearly_full: free_bytes < 40 << 20,
        is_full: free_bytes < 20 << 20,
    };
    let report = |disks: [Option<DiskReport>; 4]| {
        let words = vec![status("normal", &[]); 4];
        let (text, json) =
            shown_with(words, (disks.to_vec(), Vec::new()), |shown| (to_text(shown, None), to_json(shown)));
        (text, serde_json::to_value(json).unwrap())
    };
    let (text, json) = report([Some(disk(5 << 20)), Some(disk(30 << 20)), None, Some(disk(1 << 40))]);
    assert!(text.starts_with("tolerates 1 more fault: "), "{text}");
    assert!(text.contains("\nDISK FULL: replica 0 has 5 MiB free and needs 20. "), "{text}");
    assert!(text.contains("\nDISK NEARLY FULL: replica 1 has 30 MiB free and needs 20. "), "{text}");
    assert_eq!(json["writes"], "ordered");
    let disks = [0, 1, 3].map(|replica| &json["replicas"][replica]["disk"]);
    assert_eq!(disks.map(|disk| disk["full"].as_bool()), [true, false, false].map(Some));
    assert_eq!(disks.map(|disk| disk["nearly_full"].as_bool()), [true, true, false].map(Some));
    assert!(json["replicas"][2].get("disk").is_none());

    let (text, json) = report([disk(0), disk(0), disk(1 << 40), disk(1 << 40)].map(Some));
    assert!(text.starts_with("no write is taken, because disks are full; tolerates 1 more fault: "), "{text}");
    assert_eq!(json["writes"], "stopped");
}

const FULL: DiskReport = DiskReport { free_bytes: 0, needed_bytes: 1, is_nearly_full: true, is_full: true };

#[test]
fn deleting_keys_is_advised_only_if_it_makes_the_replicas_take_writes_again() {
    // For each replica whose disk is full, whether it says that deleting keys helps.
    let is_advised = |helped: &[bool]| {
        let disks = (vec![Some(FULL); helped.len()], helped.to_vec());
        let text = shown_with(vec![status("normal", &[]); 4], disks, |shown| to_text(shown, None));
        assert_ne!(text.contains("Or delete keys"), text.contains("Do not delete keys"), "{text}");
        text.contains("Or delete keys")
    };
    assert!(is_advised(&[true; 4]) && is_advised(&[true; 2]));
    assert!(is_advised(&[true, true, true, false]), "a liar does not hide the remedy");
    assert!(!is_advised(&[true]) && !is_advised(&[true, false]), "a liar does not make up the remedy");
    assert!(!is_advised(&[false; 4]) && !is_advised(&[true, true, false, false]));
}

#[test]
fn the_advice_for_full_disks_knows_of_a_retention_and_of_deletions_that_wait() {
    let text = |change| {
        let disks = (vec![Some(FULL); 3], vec![true; 3]);
        shown_after(vec![status("normal", &[]); 4], disks, change, |shown| to_text(shown, None))
    };
    let retained = text(|assessment| assessment.has_retention = true);
    assert!(retained.contains("Or shorten the retention") && !retained.contains("delete keys"), "{retained}");
    assert!(text(|assessment| assessment.cleaning = vec![ReplicaId::new(2)]).contains("deletions may wait"));
    assert!(!text(|assessment| assessment.cleaning = vec![ReplicaId::new(3)]).contains("deletions may wait"));
}

#[test]
fn whatever_one_replica_says_no_alarm_blames_another_or_asks_to_give_up_data() {
    let states = ["normal", "starting", "recovering", "transfer", "view-change", "runs-twice", "diverging:8/8"];
    let numbers = [0, 128, u64::MAX];
    for (liar, state) in (0..4).flat_map(|liar| states.map(|state| (liar, state))) {
        for (executed, checkpoint) in numbers.into_iter().flat_map(|one| numbers.map(|other| (one, other))) {
            let mut words = vec![status("normal", &[]); 4];
            words[liar] = status(state, &[0, 1, 2, 3]).map(|status| Status {
                view: View::new(executed),
                executed: Seq::new(executed),
                checkpoint: Seq::new(checkpoint),
                digest: Digest::of("test", b"lie"),
                ..status
            });
            let disks = ((0..4).map(|id| (id == liar).then_some(FULL)).collect(), vec![true; 4]);
            let (text, alarms) = shown_with(words, disks, |shown| {
                let alarms = warnings(shown).into_iter().map(|warning| warning.text).chain(shown.verdict().remedy);
                (to_text(shown, None), alarms.collect::<String>())
            });
            for remedy in ["no write", "put back", "Or delete", "NO STABLE CHECKPOINT", "STATE MISSING"] {
                assert!(!text.contains(remedy), "{text}");
            }
            for honest in (0..4).filter(|id| *id != liar) {
                assert!(!alarms.contains(&format!("replica {honest}")), "{text}");
                let row = text.lines().find(|line| line.starts_with(&format!("{honest} "))).unwrap();
                assert!(row.contains(" normal ") && !row.contains("DIFFERS"), "{text}");
            }
        }
    }
}

#[test]
fn no_line_is_wider_than_the_terminal() {
    let gone = || Err("a process listens at this address, but it is overloaded, or of another cluster".to_owned());
    let words =
        || vec![status("transfer+view-change", &[]), status("diverging:8/8", &[0]), status("normal", &[0]), gone()];
    for width in [40, 60, 80, 100, 120, 200] {
        let text = shown(words(), |shown| to_text(shown, Some(width)));
        let wide: Vec<&str> = text.lines().filter(|line| line.chars().count() > width).collect();
        assert!(wide.is_empty(), "{width}: {wide:#?}");
        assert!(text.contains("STATE") && text.contains("ACCUSED BY"), "{text}");
        assert_eq!(text.contains("--wide"), width < 150, "{text}");
    }
    let usual = shown(vec![status("normal", &[]); 4], |shown| to_text(shown, Some(80)));
    let columns: Vec<&str> = usual.lines().nth(2).unwrap().split_whitespace().collect();
    assert_eq!(
        columns,
        ["REPLICA", "STATE", "VIEW", "EXECUTED", "LAG", "CHECKPOINT", "OPS/S", "CPU", "MEMORY", "PEERS"]
    );
}

#[test]
fn nobody_leads_a_cluster_that_does_not_answer() {
    let gone = || Err("connection refused".to_owned());
    let text = shown(vec![gone(), gone(), gone(), gone()], |shown| to_text(shown, None));
    assert!(!text.contains('*') && text.starts_with("no quorum: 0 of 4 replicas answer"), "{text}");
    let json = shown(vec![gone(), gone(), gone(), gone()], |shown| serde_json::to_value(to_json(shown)).unwrap());
    assert_eq!((&json["replicas"][0]["primary"], &json["writes"]), (&false.into(), &"stopped".into()));
}

#[test]
fn the_exit_code_tells_of_stopped_writes_and_of_faulty_replicas_but_not_of_one_that_is_down() {
    use crate::failure::Cause::{Failed, Unreachable};
    let failure = |shown: &Shown<'_>| shown.verdict().failure;
    let with = |last: Word| vec![status("normal", &[]), status("normal", &[]), status("normal", &[]), last];
    let healthy = || with(status("normal", &[]));
    assert_eq!(shown(with(Err("connection refused".to_owned())), failure), None);
    assert_eq!(shown(with(status("normal", &[0])), failure), None, "a faulty replica can accuse anybody");

    let accused = vec![status("normal", &[3]), status("normal", &[3]), status("normal", &[]), status("normal", &[])];
    assert_eq!(shown(accused.clone(), failure), Some(Failed));
    let runs_twice = synod_kernel::ReplicaState::RunsTwice.to_string();
    assert_eq!(shown(with(status(&runs_twice, &[])), failure), Some(Failed));

    let stall = |assessment: &mut Assessment| assessment.is_stalled = true;
    assert_eq!(shown_after(healthy(), Default::default(), stall, failure), Some(Unreachable));
    assert_eq!(shown_after(accused, Default::default(), stall, failure), Some(Unreachable));
}

#[test]
fn a_warning_or_an_unanswered_question_keeps_the_verdict_from_being_healthy() {
    use crate::status::verdict::Urgency;
    let healthy = || vec![status("normal", &[]); 4];
    let urgency = |shown: &Shown<'_>| shown.verdict().urgency;
    assert_eq!(shown(healthy(), urgency), Urgency::None);
    let erasing = |assessment: &mut Assessment| assessment.erasing = vec![ReplicaId::new(2)];
    assert_eq!(shown_after(healthy(), Default::default(), erasing, urgency), Urgency::Attention);
    let without_alarms = |shown: &Shown<'_>| urgency(&Shown { untold: &["the alarms"], ..shown.clone() });
    assert_eq!(shown(healthy(), without_alarms), Urgency::Attention);
}

#[test]
fn the_headline_of_a_verdict_that_asks_for_attention_is_its_cause() {
    let nearly_full = vec![Some(DiskReport { is_full: false, ..FULL })];
    let headline = shown_with(vec![status("normal", &[]); 4], (nearly_full, Vec::new()), |it| it.verdict().headline);
    assert_eq!(headline, "Disk nearly full");
}

#[test]
fn two_replicas_that_accuse_the_other_two_mark_nobody_in_the_table() {
    let words =
        vec![status("normal", &[]), status("normal", &[]), status("normal", &[0, 1]), status("normal", &[0, 1])];
    let text = shown(words, |shown| to_text(shown, None));
    assert_eq!(text.matches(" in doubt ").count(), 4, "{text}");
}

#[test]
fn a_compaction_is_advised_only_without_a_retention_and_a_larger_quota_always() {
    let advice = |change| {
        let quota = Some(QuotaUsage { used_bytes: 90, bytes: 100 });
        let text = |shown: &Shown<'_>| to_text(&Shown { quota, ..shown.clone() }, None);
        let text = shown_after(vec![status("normal", &[]); 4], Default::default(), change, text);
        ["raise the quota", "etcdctl compact"].map(|words| text.contains(words))
    };
    assert_eq!(advice(|assessment| assessment.has_retention = true), [true, false]);
    assert_eq!(advice(|assessment| assessment.has_retention = false), [true, true]);
}
