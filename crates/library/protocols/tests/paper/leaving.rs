//! §4.4: between leaving a view and the start of the next.

use super::view_change::{asks_for, is_commit, suspicion};
use crate::support::{Cluster, hint, vow};
use synod_kernel::{Effect, Message, Record, Seq, View};
use synod_protocols::pbft::{Checkpoint, Fact, Hint, Prepare, Rule, Suspect, Timer, ViewChange, Vow};

#[test]
fn pbft_4_4_who_is_still_in_an_older_view_is_not_followed_back() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit_all(1);
    cluster.time_out(1..4);
    let old = asks_for(&cluster, 0, 1);
    cluster.deliver_now(0, 3, &old);
    assert_eq!((cluster.status(3).view, cluster.applied(3, Rule::IgnoreOldView)), (View::new(1), 1));
    assert!(cluster.nodes[3].last.iter().all(|effect| matches!(effect, Effect::Applied(_))));
}

#[test]
fn pbft_4_4_a_view_change_message_that_comes_twice_is_told_of_once() {
    let mut cluster = Cluster::new(7, 2);
    let view_change = asks_for(&cluster, 1, 1);
    cluster.deliver_now(1, 3, &view_change);
    let told = cluster.nodes[3].notes.len();
    cluster.deliver_now(1, 3, &view_change);
    assert_eq!(cluster.nodes[3].notes.len(), told);
}

/// Votes of the view that was left bind nobody any more.
#[test]
fn pbft_4_4_votes_are_forgotten_with_their_view() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Checkpoint(_))));
    cluster.run(1..=4);
    cluster.lose(|_, _, message| is_commit(message));
    cluster.run([5]);
    let has_vote = |cluster: &Cluster| cluster.vows(2).iter().any(|vow| matches!(vow, Vow::Prepare(_)));
    assert!(has_vote(&cluster));
    let view_change = asks_for(&cluster, 1, 1);
    cluster.deliver_now(1, 2, &view_change);
    // A checkpoint becomes stable on the way, and the log is written anew.
    let state = cluster.nodes[0].service.durable.digest();
    let proof = cluster.certificate(&[0, 1, 3], Checkpoint { seq: Seq::new(4), state });
    cluster.deliver_now(1, 2, &Message::Hint(Hint::Stable(proof)));
    assert_eq!((cluster.status(2).state.as_str(), cluster.status(2).checkpoint), ("view-change", Seq::new(4)));
    assert!(!has_vote(&cluster), "{:?}", cluster.vows(2));
}

/// Replica 1 has learned from others what is decided, and forgotten it again with the checkpoint.
#[test]
fn pbft_4_4_a_new_primary_needs_no_batch_that_its_own_state_has() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, to, message| match vow(message) {
        Some(Vow::Checkpoint(_)) => true,
        Some(_) => to == 1,
        None => false,
    });
    cluster.run(1..=4);
    cluster.tick(2);
    cluster.assert_executed([1], &[1, 2, 3, 4]);
    let view_changes = [2, 3].map(|from| cluster.justify(from, cluster.would_send_view_change(from).unwrap()));
    cluster.isolate(1);
    for from in [2, 3] {
        let message = suspicion(&cluster, from);
        cluster.deliver_now(from, 1, &message);
    }
    let state = cluster.nodes[0].service.durable.digest();
    let proof = cluster.certificate(&[0, 2, 3], Checkpoint { seq: Seq::new(4), state });
    cluster.deliver_now(0, 1, &Message::Hint(Hint::Stable(proof)));
    assert_eq!((cluster.status(1).view, cluster.status(1).checkpoint), (View::new(1), Seq::new(4)));
    [2, 3].into_iter().zip(&view_changes).for_each(|(from, view_change)| cluster.deliver_now(from, 1, view_change));
    assert_eq!(cluster.applied(1, Rule::SendNewView), 1);
}

/// One replica has never seen a batch that prepared in view 0. Only the next primary needs it to begin.
#[test]
fn pbft_4_4_the_new_primary_asks_at_once_for_what_it_lacks_and_nobody_else_does() {
    for (at, asks) in [(1, true), (3, false)] {
        let mut cluster = Cluster::new(4, 1);
        cluster.lose(move |_, to, message| to == at || is_commit(message));
        cluster.submit(0, 1);
        cluster.deliver_all();
        cluster.heal();
        cluster.crash(0);
        let asked = std::rc::Rc::new(std::cell::Cell::new(false));
        let noted = asked.clone();
        cluster.lose(move |from, _, message| {
            let has_begun = matches!(vow(message), Some(Vow::NewView(_)));
            noted.set(noted.get() || from == at && matches!(hint(message), Some(Hint::Fetch(_))));
            has_begun
        });
        cluster.submit_all(2);
        cluster.time_out(1..4);
        assert_eq!((cluster.applied(1, Rule::SendNewView), asked.get()), (1, asks), "{at}");
    }
}

#[test]
fn pbft_4_5_2_the_time_for_a_new_view_runs_from_the_strong_quorum_on() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(2);
    for (from, is_armed) in [(3, false), (1, true), (0, false)] {
        let view_change = asks_for(&cluster, from, 1);
        cluster.deliver_now(from, 2, &view_change);
        let arms = |effect: &Effect<_>| matches!(effect, Effect::Arm { timer: Timer::NewView(_), .. });
        assert_eq!(cluster.nodes[2].last.iter().any(arms), is_armed, "after {from}");
    }
}

#[test]
fn pbft_4_5_2_who_waited_in_vain_for_a_new_view_says_so_again() {
    let mut cluster = Cluster::new(7, 2);
    cluster.crash(0);
    cluster.crash(1);
    cluster.submit_all(1);
    cluster.time_out(2..7);
    cluster.lose(|_, _, message| matches!(hint(message), Some(Hint::Suspect(_))));
    (2..7).for_each(|at| cluster.fire(at, Timer::NewView(View::new(1))));
    cluster.deliver_all();
    assert!((2..7).all(|at| cluster.status(at).view == View::new(1)));
    cluster.heal();
    cluster.tick(1);
    cluster.assert_executed(2..7, &[1]);
}

/// A replica that missed the end of a view learns of the next by its proof.
#[test]
fn pbft_4_4_a_view_is_entered_without_anything_of_the_last() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|from, to, message| match vow(message) {
        Some(Vow::NewView(_)) => false,
        Some(Vow::PrePrepare(_)) if from == 0 => true,
        _ => to == 3,
    });
    cluster.submit_all(1);
    let message = suspicion(&cluster, 1);
    cluster.deliver_now(1, 3, &message);
    cluster.time_out(1..3);
    assert_eq!((cluster.status(3).view, cluster.applied(3, Rule::JoinViewChange)), (View::new(1), 0));
    let old = |timer: &&Timer| matches!(timer, Timer::Request(_, view) if *view == View::new(0));
    assert_eq!(cluster.nodes[3].timers.keys().find(old), None);
    let message = Message::Hint(Hint::Suspect(cluster.sign(2, Suspect { view: View::new(1) })));
    cluster.deliver_now(2, 3, &message);
    let told = &cluster.nodes[3].notes.last().unwrap().sentence;
    assert_eq!(told, "replica 2 suspects replica 1, the primary of view 1: that makes 1, and 2 are needed");
}

/// Neither a view nor a checkpoint comes for a long time: one liar and a bad network are enough for that.
#[test]
fn pbft_4_4_the_log_does_not_grow_with_views_that_never_start() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| is_commit(message));
    cluster.run([1]);
    let mut longest = 0;
    for view in 1..=100 {
        let view_change = asks_for(&cluster, u16::from(view % 4 == 1), view);
        cluster.deliver_now(u16::from(view % 4 == 1), 3, &view_change);
        assert_eq!(cluster.status(3).view, View::new(view));
        longest = longest.max(cluster.nodes[3].records.len());
        if view % 5 == 0 {
            cluster.reboot(3);
            assert_eq!(
                (cluster.status(3).view, cluster.would_send_view_change(3).unwrap().prepared().len()),
                (View::new(view), 1)
            );
        }
    }
    assert!((9..=13).contains(&longest), "{longest} records");
}

/// Whenever replica 3 is about to begin a view, a liar's view-change message names another batch that prepared long
/// ago, and the liar supplies that batch.
#[test]
fn pbft_4_4_batches_for_views_that_never_start_are_forgotten() {
    let mut cluster = Cluster::new(4, 1);
    for view in (3..=99).step_by(4) {
        let batch = cluster.batch(&[view]);
        let statement = Prepare { view: View::new(view - 3), seq: Seq::new(1), digest: batch.digest() };
        let proof = cluster.certificate(&[0, 1, 2], statement);
        let view_change = ViewChange::new(View::new(view), None, vec![proof], &cluster.scope.membership).unwrap();
        let view_change = cluster.justify(0, view_change);
        cluster.deliver_now(0, 3, &view_change);
        cluster.deliver_now(0, 3, &Message::Hint(Hint::Body(batch)));
        let view_change = asks_for(&cluster, 1, view + 1);
        cluster.deliver_now(1, 3, &view_change);
    }
    assert_eq!(cluster.status(3).view, View::new(100));
    let is_body = |record: &&Record<_>| matches!(record, Record::Fact(Fact::Body(_)));
    let bodies = cluster.nodes[3].records.iter().filter(is_body).count();
    assert!((1..=6).contains(&bodies), "{bodies} batches are in the log");
}
