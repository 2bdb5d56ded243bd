//! An older copy of a log is noticed whenever a correct replica that answers holds a later vote.

use super::amnesia::{has_forgotten, start};
use crate::support::{Cluster, hint, vow};
use synod_kernel::process::Memory;
use synod_kernel::{Message, View};
use synod_protocols::pbft::{Hint, Inquiry, Progress, Replica, Vow};

const NONCE: u64 = 11;

/// A cluster in which replica 2 is down, with a copy of its folder from before it voted for request 3.
fn with_old_copy() -> Cluster {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    let copy = (cluster.nodes[2].records.clone(), cluster.nodes[2].service.clone());
    // Without the votes of replica 3, those of replica 2 are in every certificate.
    cluster.lose(|from, _, _| from == 3);
    cluster.run([3]);
    cluster.heal();
    cluster.crash(2);
    let node = cluster.node(2);
    (node.records, node.service) = copy;
    cluster
}

fn is_inquiry(message: &Message<Replica>) -> bool {
    matches!(hint(message), Some(Hint::Inquiry(_)))
}

fn holds_nothing() -> Message<Replica> {
    Message::Hint(Hint::Inquiry(Inquiry::Tell { nonce: NONCE, view: View::new(0), is_sure: true, held: Vec::new() }))
}

fn has_noticed(cluster: &Cluster) -> bool {
    cluster.nodes[2].notes.iter().any(|note| note.sentence.contains("older copy"))
}

/// Replica 2 starts. Replicas 0 and 3 say that they hold nothing of it, and replica 1 does not hear the question.
fn start_unaware(cluster: &mut Cluster) {
    cluster.lose(|_, _, message| is_inquiry(message));
    start(cluster, 2, Memory::Kept, NONCE);
    [0, 3].into_iter().for_each(|from| cluster.deliver_now(from, 2, &holds_nothing()));
}

#[test]
fn progress_reports_that_were_queued_for_a_replica_are_no_answers() {
    let mut cluster = with_old_copy();
    cluster.lose(|_, _, message| is_inquiry(message));
    start(&mut cluster, 2, Memory::Kept, NONCE);
    for from in [0, 1, 3].repeat(100) {
        cluster.deliver_now(from, 2, &Message::Hint(Hint::Progress(Progress::default())));
    }
    cluster.tick(8);
    assert_eq!(cluster.status(2).state, "starting");
    cluster.heal();
    cluster.tick(1);
    assert!(has_noticed(&cluster));
}

#[test]
fn a_replica_does_not_begin_among_peers_that_only_report_their_progress() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    cluster.crash(2);
    cluster.lose(|_, _, message| is_inquiry(message));
    start(&mut cluster, 2, Memory::Kept, NONCE);
    cluster.tick(46);
    assert_eq!(cluster.status(2).state, "starting");
}

#[test]
fn a_replica_waits_a_moment_for_the_last_answer() {
    let mut cluster = with_old_copy();
    start_unaware(&mut cluster);
    cluster.tick(3);
    assert_eq!(cluster.status(2).state, "starting");
    cluster.tick(1);
    assert_eq!(cluster.status(2).state, "normal");
}

#[test]
fn a_late_answer_counts_also_if_the_view_has_changed_since() {
    let mut cluster = with_old_copy();
    start_unaware(&mut cluster);
    // It gets no chance to sign the same votes again.
    cluster.lose(|_, to, message| is_inquiry(message) || to == 2);
    cluster.tick(4);
    cluster.lose(|_, _, message| is_inquiry(message));
    cluster.hand_over(0);
    cluster.deliver_all();
    assert_eq!((cluster.status(2).view, has_forgotten(&cluster, 2)), (View::new(1), false));
    cluster.heal();
    cluster.tick(1);
    assert!(has_noticed(&cluster));
    cluster.tick(20);
    assert!(!has_forgotten(&cluster, 2), "{:#?}", cluster.summary());
}

#[test]
fn what_a_replica_has_signed_since_its_start_is_not_taken_for_a_lost_vote() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=2);
    cluster.crash(2);
    start_unaware(&mut cluster);
    cluster.tick(4);
    cluster.run([3]);
    cluster.hand_over(0);
    cluster.deliver_all();
    cluster.heal();
    cluster.tick(2);
    assert!(!has_noticed(&cluster));
    assert!(cluster.needs_not(2, &holds_nothing()), "all have answered");
}

#[test]
fn nobody_can_have_signatures_checked_for_ever() {
    let mut cluster = with_old_copy();
    start_unaware(&mut cluster);
    cluster.tick(40);
    assert!(!cluster.needs_not(2, &holds_nothing()));
    cluster.tick(4);
    assert!(cluster.needs_not(2, &holds_nothing()));
}

#[test]
fn an_older_copy_is_noticed_after_many_checkpoints_without_it() {
    let mut cluster = with_old_copy();
    cluster.run(4..=20);
    assert!(cluster.status(0).checkpoint.get() > 10);
    start(&mut cluster, 2, Memory::Kept, NONCE);
    cluster.deliver_all();
    assert!(has_noticed(&cluster));
}

#[test]
fn a_copy_from_before_a_replica_began_its_view_is_noticed() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, to, message| to == 1 && matches!(vow(message), Some(Vow::ViewChange(_))));
    cluster.hand_over(0);
    cluster.deliver_all();
    assert_eq!(cluster.status(1).state, "view-change");
    let copy = cluster.nodes[1].records.clone();
    cluster.heal();
    cluster.tick(2);
    assert_eq!((cluster.status(1).view, &*cluster.status(1).state), (View::new(1), "normal"));
    cluster.crash(1);
    cluster.node(1).records = copy;
    start(&mut cluster, 1, Memory::Kept, NONCE);
    cluster.deliver_all();
    assert!(cluster.nodes[1].notes.iter().any(|note| note.sentence.contains("older copy")));
}
