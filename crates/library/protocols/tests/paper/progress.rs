//! Reports of progress: when a replica says that it is stuck, to whom, and what it answers others. [PBFT-TOCS02]

use super::catch_up::remembering;
use super::new_view::before_new_view;
use super::view_change::asks_for;
use crate::support::{CLIENT, Cluster, hint, id, vow};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Address, Effect, Input, Message, Seq, Target, Task, View};
use synod_protocols::pbft::{Checkpoint, Commit, Hint, Progress, Replica, Rule, Timer, Vow};

fn progress(view: u64, active: bool, ordered: u64, stuck: bool) -> Message<Replica> {
    let ordered = Seq::new(ordered);
    Message::Hint(Hint::Progress(Progress {
        view: View::new(view),
        active,
        stable: Seq::default(),
        ordered,
        stuck,
        ..Progress::default()
    }))
}

/// What the last step of a replica sent, to whom.
fn sent(cluster: &Cluster, at: u16) -> impl Iterator<Item = (Target, &Message<Replica>)> {
    cluster.nodes[usize::from(at)].last.iter().filter_map(|effect| match effect {
        Effect::Send { to, message } => Some((*to, message)),
        _ => None,
    })
}

/// To whom it said how far it is, and whether it is stuck.
fn told(cluster: &Cluster, at: u16) -> Vec<(Target, bool)> {
    let progress = |(to, message)| match hint(message) {
        Some(Hint::Progress(progress)) => Some((to, progress.stuck)),
        _ => None,
    };
    sent(cluster, at).filter_map(progress).collect()
}

#[test]
fn pbft_tocs_who_restarts_says_so_and_is_stuck_until_it_gets_on() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=5);
    cluster.reboot(2);
    assert_eq!(told(&cluster, 2), [(Target::Others, true)]);
    assert!(cluster.nodes[2].last.contains(&Effect::Ask(Task::Discard { before: Seq::new(4) })));
    cluster.fire(2, Timer::Status);
    assert_eq!(told(&cluster, 2), [(Target::Others, true)]);
    cluster.deliver_all();
    cluster.fire(2, Timer::Status);
    assert_eq!(told(&cluster, 2), [(Target::Others, false)]);
}

#[test]
fn pbft_tocs_who_lags_by_more_than_the_pipeline_asks_one_of_those_ahead() {
    for (ordered, one) in [(4, false), (5, true)] {
        let mut cluster = Cluster::new(4, 1);
        for (from, ordered) in [(0, 0), (1, ordered), (2, ordered)] {
            cluster.deliver_now(from, 3, &progress(0, true, ordered, false));
        }
        for turn in 0..4 {
            cluster.fire(3, Timer::Status);
            let helper = Target::One(id(1 + turn % 2));
            let expected =
                if one { vec![(Target::Others, false), (helper, true)] } else { vec![(Target::Others, true)] };
            assert_eq!(told(&cluster, 3), expected, "{ordered} behind");
        }
    }
}

#[test]
fn pbft_tocs_who_gets_on_fetches_no_state() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    cluster.run(1..=4);
    let state = cluster.nodes[0].service.durable.digest();
    let proof = cluster.certificate(&[0, 1, 2], Checkpoint { seq: Seq::new(4), state });
    cluster.deliver_now(0, 3, &Message::Hint(Hint::Stable(proof)));
    cluster.node(3).holds = |task| matches!(task, Task::Checkpoint { .. });
    for number in 1..=4 {
        let batch = cluster.batch(&[number]);
        let commit = Commit { view: View::new(0), seq: Seq::new(number), digest: batch.digest() };
        let certificate = cluster.certificate(&[0, 1, 2], commit);
        cluster.deliver_now(0, 3, &Message::Hint(Hint::Decided { certificate, batch, more: false }));
        cluster.fire(3, Timer::Status);
    }
    // It has come there, and its own checkpoint takes a while.
    (0..3).for_each(|_| cluster.fire(3, Timer::Status));
    assert_eq!((cluster.status(3).executed, cluster.applied(3, Rule::StartTransfer)), (Seq::new(4), 0));
    cluster.resume(3);
    assert_eq!(cluster.status(3).checkpoint, Seq::new(4));
}

#[test]
fn pbft_tocs_only_who_is_behind_is_shown_the_view() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(0);
    cluster.submit_all(1);
    cluster.time_out(1..4);
    let shows = |cluster: &mut Cluster, view, active| {
        cluster.deliver_now(1, 3, &progress(view, active, 1, false));
        sent(cluster, 3).count()
    };
    let shown = [(0, true), (0, false), (1, false), (1, true), (2, true), (2, false)];
    let shown = shown.map(|(view, active)| shows(&mut cluster, view, active));
    assert_eq!(shown, [1, 1, 1, 0, 0, 0]);
    // On the way to view 2 it repeats its view-change message to whoever is not there yet.
    let message = asks_for(&cluster, 2, 2);
    cluster.deliver_now(2, 3, &message);
    let shown = [(1, true), (2, false), (3, false)].map(|(view, active)| shows(&mut cluster, view, active));
    assert_eq!(shown, [1, 1, 0]);
}

/// The sequence numbers whose decisions it shows, and whether it has more.
fn decisions(cluster: &Cluster, at: u16) -> Vec<(u64, bool)> {
    let decision = |(_, message)| match hint(message) {
        Some(Hint::Decided { certificate, more, .. }) => Some((certificate.statement().seq.get(), *more)),
        _ => None,
    };
    sent(cluster, at).filter_map(decision).collect()
}

#[test]
fn pbft_tocs_decisions_are_shown_as_far_as_the_peer_keeps_them() {
    let mut cluster = remembering();
    cluster.run(1..=40);
    cluster.deliver_now(3, 0, &progress(0, true, 0, true));
    assert_eq!(decisions(&cluster, 0), (1..=16).map(|seq| (seq, seq == 16)).collect::<Vec<_>>());
    // The last ones may be above the last stable checkpoint.
    let mut cluster = remembering();
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Checkpoint(vote)) if vote.statement().seq.get() > 8));
    cluster.run(1..=16);
    cluster.deliver_now(3, 0, &progress(0, true, 0, true));
    assert_eq!((cluster.status(0).checkpoint, decisions(&cluster, 0).len()), (Seq::new(8), 16));
}

#[test]
fn pbft_tocs_one_answer_shows_no_more_than_128_decisions() {
    let parameters = Parameters { checkpoint_interval: 100, window: 200, pipeline: 4, ..Parameters::default() };
    for (decided, stable) in [(180, 100), (230, 200)] {
        let mut cluster = Cluster::with_history(4, 1, parameters, 64 << 20);
        cluster.run(1..=decided);
        cluster.deliver_now(3, 0, &progress(0, true, 0, true));
        assert_eq!((cluster.status(0).checkpoint, decisions(&cluster, 0).len()), (Seq::new(stable), 128));
    }
}

#[test]
fn pbft_tocs_who_lacks_nothing_is_sent_nothing() {
    let mut cluster = Cluster::new(4, 1);
    let asked = std::rc::Rc::new(std::cell::Cell::new(0));
    let noted = asked.clone();
    cluster.lose(move |_, _, message| {
        noted.set(noted.get() + usize::from(matches!(hint(message), Some(Hint::Fetch(_)))));
        false
    });
    cluster.run(1..=4);
    assert_eq!(asked.get(), 0, "every batch came with its proposal");
    let (view, stable) = (View::new(0), Seq::new(4));
    let progress = Progress { view, active: true, stable, ordered: stable, stuck: true, ..Progress::default() };
    cluster.deliver_now(3, 0, &Message::Hint(Hint::Progress(progress)));
    assert_eq!(sent(&cluster, 0).count(), 0);
}

#[test]
fn pbft_tocs_one_answer_shows_no_more_than_two_megabytes() {
    static MEGABYTE: [u8; 1 << 20] = [0; 1 << 20];
    let parameters = Parameters { checkpoint_interval: 100, window: 200, pipeline: 4, ..Parameters::default() };
    let mut cluster = Cluster::with(4, 1, parameters);
    for number in 1..=12 {
        let request = cluster.request_with(number, &MEGABYTE);
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
        cluster.deliver_all();
    }
    cluster.deliver_now(3, 0, &progress(0, true, 0, true));
    assert_eq!(decisions(&cluster, 0), [(1, false), (2, true)]);
}

/// Sixteen megabytes, with four replicas.
#[test]
fn pbft_tocs_proposals_are_repeated_with_few_batches_and_then_without_them() {
    static MEGABYTE: [u8; 1 << 20] = [0; 1 << 20];
    let mut cluster = Cluster::deep(4, 1);
    cluster.lose(|_, _, _| true);
    let requests: Vec<_> = (1..=4).map(|number| cluster.request_with(number, &MEGABYTE)).collect();
    for request in requests.iter().cloned() {
        cluster.step(0, Input::Request { from: Address::Client(CLIENT), request });
    }
    for with_batch in [2, 2, 2, 2, 0] {
        cluster.deliver_now(3, 0, &progress(0, true, 0, true));
        let is_bare = |message| matches!(hint(message), Some(Hint::Proposal(_)));
        assert_eq!(sent(&cluster, 0).filter(|(_, message)| vow(message).is_some()).count(), with_batch);
        assert_eq!(sent(&cluster, 0).filter(|(_, message)| is_bare(message)).count(), 4 - with_batch);
    }
}

#[test]
fn pbft_tocs_votes_are_repeated_to_whoever_can_use_them_and_not_too_many() {
    let parameters = Parameters { checkpoint_interval: 64, window: 64, pipeline: 64, ..Parameters::default() };
    let mut cluster = Cluster::with(4, 1, Parameters { batch_bytes: 1, ..parameters });
    (1..=40).for_each(|number| cluster.submit(0, number));
    let votes = |cluster: &Cluster, at| sent(cluster, at).filter(|(_, message)| vow(message).is_some()).count();
    cluster.deliver_now(3, 0, &progress(0, true, 0, true));
    assert_eq!(votes(&cluster, 0), 32);
    // A view that began with three sequence numbers, of which nothing is decided yet.
    let (mut cluster, _) = before_new_view();
    cluster.heal();
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Prepare(_))));
    cluster.time_out(1..4);
    let repeated = [(1, true), (1, false), (0, true), (2, true)].map(|(view, active)| {
        cluster.deliver_now(2, 3, &progress(view, active, 0, true));
        votes(&cluster, 3) > 0
    });
    assert_eq!((cluster.status(3).view, repeated), (View::new(1), [true, false, false, false]));
    // The second sequence number has the null request, of which there is no batch to send.
    cluster.deliver_now(2, 1, &progress(1, true, 0, true));
    let shown = |(_, message)| match hint(message) {
        Some(Hint::Proposal(vote)) => Some(vote.statement().seq.get()),
        _ => None,
    };
    assert_eq!(sent(&cluster, 1).filter_map(shown).collect::<Vec<_>>(), [2]);
}
