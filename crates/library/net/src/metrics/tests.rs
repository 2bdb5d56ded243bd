//! The page with the metrics.

use super::*;
use synod_kernel::{ClientId, Digest, ReplicaId, Seq, View};

#[test]
fn every_counter_has_its_line() {
    let metrics = Metrics::default();
    let peer = Address::Replica(ReplicaId::new(3));
    metrics.peer(peer).frames_received.inc();
    metrics.refuse(Address::Client(ClientId::new([1; 32])), "malformed content");
    metrics.refuse_handshake("unknown-key");
    metrics.rule("AcceptPrePrepare".to_owned()).inc();
    metrics.show(&Status {
        state: "normal".to_owned(),
        view: View::new(u64::MAX),
        executed: Seq::new(7),
        checkpoint: Seq::new(4),
        digest: Digest::ZERO,
        pending: 2,
        accused: vec![ReplicaId::new(1)],
    });
    let page = metrics.render();
    for line in [
        "synod_frames_received_total{peer=\"replica-3\"} 1",
        "synod_frames_refused_total{peer=\"clients\",reason=\"malformed content\"} 1",
        "synod_handshakes_refused_total{reason=\"unknown-key\"} 1",
        "synod_rules_applied_total{rule=\"AcceptPrePrepare\"} 1",
        "synod_view 9223372036854775807",
        "synod_executed 7",
        "synod_checkpoint 4",
        "synod_accused 1",
        "# HELP synod_log_syncs Times the log was made durable.",
    ] {
        assert!(page.lines().any(|found| found == line), "{line} is not in\n{page}");
    }
}

#[test]
fn every_series_is_there_before_anything_happens() {
    let metrics = Metrics::default();
    metrics.begin([0, 2].map(ReplicaId::new).into_iter(), &["Accuse", "LeaveView"]);
    let stages = [Stage::Verify, Stage::Order, Stage::Log, Stage::Execute, Stage::Save, Stage::Send, Stage::Reply];
    stages.into_iter().for_each(|stage| drop(metrics.stage(stage)));
    metrics.show_service(&[("orders", 0.0)]);
    let page = metrics.render();
    // The series of a budget are named after a client, and begin when the cluster knows that client.
    for name in NAMES.iter().filter(|name| !name.starts_with("budget_")) {
        let has_series = |line: &str| {
            let series = line.strip_prefix("synod_").and_then(|line| line.strip_prefix(name));
            series.is_some_and(|rest| rest.starts_with(['{', ' ', '_']))
        };
        assert!(page.lines().any(has_series), "{name} has no series in\n{page}");
    }
    for line in [
        "synod_rules_applied_total{rule=\"Accuse\"} 0",
        "synod_frames_refused_total{peer=\"replica-2\",reason=\"a bad signature\"} 0",
        "synod_frames_refused_total{peer=\"clients\",reason=\"foreign\"} 0",
        "synod_frames_dropped_total{peer=\"replica-0\"} 0",
        "synod_handshakes_refused_total{reason=\"unknown-key\"} 0",
        "synod_syncs_total{purpose=\"log-upkeep\"} 0",
        "synod_service_panics_total 0",
    ] {
        assert!(page.lines().any(|found| found == line), "{line} is not in\n{page}");
    }
}

#[test]
fn two_replicas_in_one_process_count_apart() {
    let (one, other) = (Metrics::default(), Metrics::default());
    one.replies.inc();
    assert_eq!(other.replies.get(), 0);
}
