//! §4.1 and §4.5.2: who is answered, who is waited for, and for how long.

use super::view_change::asks_for;
use crate::support::{CLIENT, Cluster, hint, id, vow};
use bytes::Bytes;
use synod_kernel::process::Completion;
use synod_kernel::{Address, Effect, Executed, ExecutionOutcome, Input, Recalled, RequestId, Seq, Task, View};
use synod_protocols::pbft::{Hint, Replica, Rule, Timer, Vow};

fn waits(cluster: &Cluster, at: usize) -> usize {
    cluster.nodes[at].timers.keys().filter(|timer| matches!(timer, Timer::Request(..))).count()
}

#[test]
fn pbft_4_1_a_client_that_reaches_one_backup_only_is_served() {
    let mut cluster = Cluster::new(4, 1);
    cluster.submit(2, 1);
    assert_eq!(waits(&cluster, 2), 1);
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1]);
    assert_eq!(waits(&cluster, 2), 0);
    assert_eq!(cluster.status(2).view, View::new(0));
}

#[test]
fn pbft_4_1_a_lost_forward_is_repeated() {
    let mut cluster = Cluster::new(4, 1);
    cluster.cut(2, 0);
    cluster.submit(2, 1);
    cluster.deliver_all();
    cluster.heal();
    cluster.tick(1);
    cluster.assert_executed(0..4, &[1]);
    assert_eq!(cluster.applied(2, Rule::LeaveView), 0);
}

#[test]
fn pbft_4_1_what_a_liar_relays_to_backups_reaches_the_primary() {
    let mut cluster = Cluster::new(4, 1);
    let request = cluster.request(1);
    for at in [1, 2] {
        let from = Address::Replica(id(3));
        cluster.step(at, Input::Request { from, request: request.clone() });
    }
    cluster.deliver_all();
    cluster.assert_executed(0..4, &[1]);
    assert_eq!((waits(&cluster, 1), waits(&cluster, 2)), (0, 0));
}

#[test]
fn pbft_4_1_a_liar_that_repeats_a_request_costs_one_message() {
    let mut cluster = Cluster::new(4, 1);
    let request = cluster.request(1);
    for _ in 0..3 {
        let from = Address::Replica(id(3));
        cluster.step(2, Input::Request { from, request: request.clone() });
        assert_eq!(cluster.in_flight_requests(), 1);
    }
}

#[test]
fn pbft_4_1_a_repeated_request_is_answered_and_not_executed_again() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run([1, 1]);
    cluster.assert_executed(0..4, &[1]);
    for at in 0..4 {
        assert_eq!(cluster.applied(at, Rule::RepeatReply), 1);
        let replies = &cluster.nodes[usize::from(at)].replies;
        assert_eq!(replies.len(), 2);
        assert_eq!(replies[0], replies[1]);
        assert_eq!(replies[0].answer().seq, Seq::new(1));
    }
}

#[test]
fn pbft_4_1_decided_batches_do_not_wait_behind_questions_about_old_requests() {
    let mut cluster = Cluster::new(4, 1);
    let asked = |effects: &[Effect<Replica>]| {
        effects.iter().filter(|effect| matches!(effect, Effect::Ask(Task::Recall { .. }))).count()
    };
    let from = Address::Client(CLIENT);
    let mut open = 0;
    for number in 1..=30 {
        let request = cluster.request(number);
        open += asked(&cluster.effects_of(2, Input::Request { from, request }));
    }
    assert_eq!(open, 4, "questions that the service has before it can execute anything");
    // Each answer frees capacity for a question, until all were asked.
    for number in 1..=30 {
        let (request, outcome) = (cluster.request(number), Recalled::Unknown);
        let completion = Completion::Recalled { request, outcome };
        let more = asked(&cluster.effects_of(2, Input::Done(completion)));
        assert_eq!(more, usize::from(number <= 26), "after answer {number}");
    }
}

#[test]
fn pbft_4_5_2_no_timer_starts_for_what_was_executed() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=4);
    // A crash forgets the replies; the service has not forgotten.
    cluster.reboot(2);
    cluster.cut(2, 0);
    cluster.submit(2, 1);
    assert_eq!((waits(&cluster, 2), cluster.status(2).pending), (0, 0));
    assert_eq!(cluster.nodes[2].replies.len(), 5);
}

#[test]
fn pbft_4_5_2_a_client_that_repeats_itself_does_not_stop_the_timer() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit(2, 1);
    for _ in 0..3 {
        cluster.submit(2, 1);
        let armed = cluster.nodes[2].last.iter().any(|effect| matches!(effect, Effect::Arm { .. }));
        assert!(!armed, "armed again, it would never fire");
    }
    assert_eq!(waits(&cluster, 2), 1);
}

#[test]
fn pbft_4_5_2_timers_stop_whatever_body_was_executed() {
    let mut cluster = Cluster::new(4, 1);
    let other = cluster.request_with(1, b"another body");
    cluster.lose_forwards(true);
    cluster.step(2, Input::Request { from: Address::Client(CLIENT), request: other });
    assert_eq!(waits(&cluster, 2), 1);
    cluster.run([1]);
    assert_eq!(waits(&cluster, 2), 0);
    assert!(cluster.applied(2, Rule::IgnoreDifferentBody) > 0);
}

#[test]
fn pbft_4_5_2_timers_stop_for_what_will_never_be_executed() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    (1..=3).for_each(|number| cluster.submit(2, number));
    assert_eq!(waits(&cluster, 2), 3);
    let key = cluster.request(9).key();
    let (fate, result) = (ExecutionOutcome::Executed, Bytes::from_static(b"done"));
    let outcome = Executed { request: key, fate, seq: Seq::new(1), result, floor: RequestId::new(2) };
    cluster.step(2, Input::Done(Completion::Executed { seq: Seq::new(1), outcomes: vec![outcome] }));
    let left: Vec<Timer> = cluster.nodes[2].timers.keys().copied().collect();
    assert_eq!(left, [Timer::Request(cluster.request(3).key(), View::new(0)), Timer::Status]);
}

#[test]
fn pbft_4_5_2_a_primary_that_ignores_one_client_is_replaced() {
    let mut cluster = Cluster::new(4, 1);
    // The primary serves everything but request 1, which never reaches it.
    cluster.lose_forwards(true);
    (1..4).for_each(|at| cluster.submit(at, 1));
    for number in 2..=10 {
        cluster.submit(0, number);
        cluster.deliver_all();
    }
    assert!(cluster.executed(1).contains(&10) && !cluster.executed(1).contains(&1));
    cluster.tick(20);
    cluster.lose_forwards(false);
    cluster.tick(1);
    for at in 0..4 {
        assert!(cluster.executed(at).contains(&1), "replica {at}");
        assert_eq!(cluster.status(at).view, View::new(1));
    }
}

#[test]
fn pbft_4_4_the_new_primary_is_given_what_waits() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit(2, 1);
    cluster.submit(3, 1);
    cluster.deliver_all();
    // The primary of the last view was reminded, ever more rarely. This one has not heard of it.
    cluster.tick(5);
    cluster.time_out([2, 3]);
    assert_eq!(cluster.status(1).view, View::new(1));
    cluster.tick(1);
    cluster.assert_executed(1..4, &[1]);
}

#[test]
fn pbft_4_1_one_client_cannot_fill_the_memory() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    (1..=131).for_each(|number| cluster.submit(2, number));
    // It also gets one of the reserved places.
    assert_eq!((cluster.status(2).pending, cluster.applied(2, Rule::IgnoreFlood)), (129, 2));
}

#[test]
fn pbft_4_5_2_a_client_that_floods_the_primary_cannot_have_it_turn_backups_away() {
    let mut cluster = Cluster::new(4, 1);
    (1..4).for_each(|at| cluster.crash(at));
    (1..=130).for_each(|number| cluster.submit(0, number));
    assert_eq!((cluster.status(0).pending, cluster.applied(0, Rule::IgnoreFlood)), (129, 1));
    // Backups wait for these and will blame the primary if it does not propose them.
    for (backup, number) in [(1, 131), (2, 132), (3, 133)] {
        let request = cluster.request(number);
        cluster.step(0, Input::Request { from: Address::Replica(id(backup)), request });
    }
    assert_eq!((cluster.status(0).pending, cluster.applied(0, Rule::IgnoreFlood)), (132, 1));
}

#[test]
fn pbft_4_1_a_liar_cannot_fill_the_memory_with_a_clients_requests() {
    let mut cluster = Cluster::new(4, 1);
    (1..4).for_each(|at| cluster.crash(at));
    for number in 1..=1000 {
        let request = cluster.request(number);
        cluster.step(0, Input::Request { from: Address::Replica(id(3)), request });
    }
    assert_eq!((cluster.status(0).pending, cluster.applied(0, Rule::IgnoreFlood)), (512, 488));
    cluster.submit(0, 1001);
    assert_eq!(cluster.status(0).pending, 513, "its client still has its own capacity");
}

#[test]
fn pbft_4_1_a_backup_keeps_fewer_for_a_peer_than_the_primary_does() {
    let mut cluster = Cluster::new(4, 1);
    for number in 1..=200 {
        let request = cluster.request(number);
        cluster.step(2, Input::Request { from: Address::Replica(id(3)), request });
    }
    assert_eq!((cluster.status(2).pending, cluster.applied(2, Rule::IgnoreFlood)), (64, 136));
}

#[test]
fn pbft_4_1_large_requests_take_the_capacity_of_many() {
    static LARGE: [u8; 1 << 20] = [0; 1 << 20];
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    for number in 1..=20 {
        let request = cluster.request_with(number, &LARGE);
        cluster.step(2, Input::Request { from: Address::Client(CLIENT), request });
    }
    assert_eq!((cluster.status(2).pending, cluster.applied(2, Rule::IgnoreFlood)), (8, 12));
}

#[test]
fn pbft_4_5_2_a_replica_that_fetches_state_does_not_blame_the_primary() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    cluster.run(1..=20);
    cluster.heal();
    cluster.lose(|_, to, message| to == 3 && matches!(hint(message), Some(Hint::Chunk { .. })));
    cluster.tick(4);
    assert_eq!(cluster.status(3).state, "transfer");
    let before = waits(&cluster, 3);
    assert!(before > 0);
    cluster.time_out([3]);
    assert_eq!(cluster.status(3).view, View::new(0));
    assert_eq!(waits(&cluster, 3), before, "it waits once more");
    assert!(cluster.vows(3).iter().all(|vow| !matches!(vow, Vow::ViewChange(_))));
}

#[test]
fn pbft_4_1_replies_name_the_view_and_the_sequence_number() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit_all(1);
    cluster.time_out(1..4);
    let reply = &cluster.nodes[3].replies[0];
    assert_eq!(reply.view(), View::new(1));
    let statement = reply.answer();
    assert_eq!((statement.request, statement.seq), (cluster.request(1).key(), Seq::new(1)));
}

/// The service is asked once what it knows of a request, however often that comes, and whoever sent it itself is
/// answered.
#[test]
fn pbft_4_1_who_asks_while_the_service_is_asked_is_answered() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=4);
    cluster.reboot(2);
    cluster.node(2).holds = |task| matches!(task, Task::Recall { .. });
    cluster.node(2).replies.clear();
    let request = cluster.request(1);
    for from in [Address::Replica(id(3)), Address::Client(CLIENT), Address::Client(CLIENT)] {
        cluster.step(2, Input::Request { from, request: request.clone() });
    }
    assert_eq!((cluster.nodes[2].held.len(), cluster.nodes[2].replies.len()), (1, 0));
    cluster.resume(2);
    assert_eq!(cluster.nodes[2].replies.len(), 1);
}

#[test]
fn pbft_4_1_nothing_is_handed_on_between_views() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit(2, 1);
    let message = asks_for(&cluster, 3, 1);
    cluster.deliver_now(3, 2, &message);
    let waiting = cluster.in_flight_requests();
    (0..3).for_each(|_| cluster.fire(2, Timer::Status));
    assert_eq!((cluster.status(2).state.as_str(), cluster.in_flight_requests()), ("view-change", waiting));
}

/// What a view begins with is in flight already.
#[test]
fn pbft_4_4_the_new_primary_proposes_nothing_twice() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run([1]);
    cluster.time_out(1..4);
    assert_eq!((cluster.status(1).view, cluster.status(1).pending), (View::new(1), 1));
    assert_eq!(cluster.applied(1, Rule::Propose), 0);
}

#[test]
fn pbft_4_5_2_a_timer_of_the_last_view_says_nothing_about_this_one() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::PrePrepare(_))));
    cluster.submit_all(1);
    cluster.time_out(1..4);
    let key = cluster.request(1).key();
    cluster.step(2, Input::Timeout(Timer::Request(key, View::new(0))));
    assert_eq!((cluster.status(2).view, cluster.applied(2, Rule::IgnoreStaleTimer)), (View::new(1), 1));
}

/// When a state is installed, what waits may be in it. Nothing runs against the primary until the service has said.
#[test]
fn pbft_4_5_2_what_waits_is_looked_up_in_an_installed_state() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    cluster.run(1..=20);
    cluster.lose_forwards(true);
    cluster.submit(3, 21);
    cluster.heal();
    cluster.node(3).holds = |task| matches!(task, Task::Recall { .. });
    cluster.tick(4);
    assert_eq!((cluster.applied(3, Rule::FinishTransfer), waits(&cluster, 3)), (1, 0));
    let request = cluster.request(21);
    cluster.step(3, Input::Request { from: Address::Client(CLIENT), request });
    assert_eq!(cluster.nodes[3].held.len(), 4, "no more than that at once");
    cluster.resume(3);
    assert_eq!((cluster.status(3).pending, waits(&cluster, 3)), (1, 1));
}

#[test]
fn an_inquiry_is_answered_by_the_primary_without_a_batch() {
    let mut cluster = Cluster::new(4, 1);
    cluster.submit(0, 0);
    cluster.deliver_all();
    assert_eq!((cluster.nodes[0].replies.len(), cluster.applied(0, Rule::Propose)), (1, 0));
}
