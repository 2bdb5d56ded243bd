//! A replica that has lost its log.

use crate::cluster::{Cluster, hint};
use synod_kernel::frame::Frame;
use synod_kernel::{Message, Process};
use synod_protocols::paxos::{Hint, Replica, Rule};

fn all_vote(cluster: &Cluster) -> bool {
    cluster.nodes.iter().all(|node| !node.core.has_forgotten())
}

#[test]
fn what_was_chosen_with_a_lost_vote_outlasts_the_only_other_acceptor() {
    for learns in [false, true] {
        let mut cluster = Cluster::new(3);
        cluster.lose(move |_, to, message| match hint(message) {
            Some(Hint::Accept { .. }) => to == 2,
            Some(Hint::Learned { .. }) => to == 2 || !learns,
            _ => false,
        });
        cluster.run(0, [1]);
        cluster.lose_disk(1);
        cluster.tick_until(all_vote);
        cluster.crash(0);
        cluster.reboot(1);
        cluster.heal();
        cluster.submit(2, 2);
        cluster.tick_until(|cluster| cluster.executed(2) == [1, 2]);
    }
}

#[test]
fn it_is_silent_until_all_have_answered_this_start() {
    let mut cluster = Cluster::new(5);
    cluster.isolate(4);
    cluster.lose_disk(1);
    cluster.deliver_now(4, 1, &Message::Hint(Hint::Latest { nonce: 0, ballot: None }));
    cluster.run(0, 1..=3);
    cluster.prepare(1, 2);
    cluster.tick(100);
    assert_eq!((cluster.vows(1).count(), cluster.applied(1, Rule::Prepare)), (0, 0));
    cluster.heal();
    cluster.tick_until(all_vote);
}

#[test]
fn its_own_promise_does_not_count() {
    let mut cluster = Cluster::new(3);
    cluster.lose_disk(0);
    cluster.lose_disk(1);
    cluster.tick(200);
    assert_eq!(cluster.leader(), None);
}

#[test]
fn two_of_five_come_back_together_the_leader_among_them() {
    let mut cluster = Cluster::new(5);
    cluster.run(0, 1..=30);
    cluster.lose_disk(0);
    cluster.lose_disk(3);
    cluster.tick_until(all_vote);
    cluster.crash(1);
    cluster.crash(2);
    cluster.submit(4, 31);
    cluster.tick_until(|cluster| [0, 3, 4].iter().all(|&at| cluster.executed(at).len() == 31));
}

/// They would take what they cannot decode for an offence, and shut the sender out.
#[test]
fn the_question_and_its_answer_have_a_kind_of_frame_of_their_own() {
    assert_eq!(Replica::frame_for(&Hint::AskLatest { nonce: 1 }), Frame::RecoveryHint);
    assert_eq!(Replica::frame_for(&Hint::Latest { nonce: 1, ballot: None }), Frame::RecoveryHint);
}
