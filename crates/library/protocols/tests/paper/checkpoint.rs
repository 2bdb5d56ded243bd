//! §4.3: what is stable, and what may be forgotten because of it.

use super::view_change::asks_for;
use crate::support::{Cluster, hint, id, vow};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Digest, Effect, Message, Record, Seq, Task};
use synod_protocols::pbft::{Checkpoint, Evidence, Fact, Hint, Progress, Replica, Rule, Timer, Vow};

fn checkpoint(cluster: &Cluster, from: u16, seq: u64, state: Digest) -> Message<Replica> {
    Message::Vow(Vow::Checkpoint(cluster.sign(from, Checkpoint { seq: Seq::new(seq), state })))
}

fn is_checkpoint(message: &Message<Replica>) -> bool {
    matches!(vow(message), Some(Vow::Checkpoint(_)))
}

#[test]
fn pbft_4_3_the_window_moves_when_a_strong_quorum_has_the_state() {
    for (n, f, strong) in [(4, 1, 3), (5, 1, 4), (7, 2, 5)] {
        let mut cluster = Cluster::new(n, f);
        cluster.lose(|_, _, message| is_checkpoint(message));
        cluster.run(1..=4);
        let state = cluster.nodes[0].service.durable.digest();
        for peer in 1..strong {
            assert_eq!(cluster.status(0).checkpoint, Seq::new(0), "{peer} of {n} is not enough");
            let message = checkpoint(&cluster, peer, 4, state);
            cluster.deliver_now(peer, 0, &message);
        }
        assert_eq!(cluster.status(0).checkpoint, Seq::new(4));
        assert_eq!(cluster.status(0).digest, state);
        assert_eq!(cluster.applied(0, Rule::StableCheckpoint), 1);
    }
}

#[test]
fn pbft_4_3_differing_states_do_not_add_up() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| is_checkpoint(message));
    cluster.run(1..=4);
    let state = cluster.nodes[0].service.durable.digest();
    for (peer, state) in [(1, state), (2, Digest::ZERO), (3, Digest::of("test", b"third"))] {
        let message = checkpoint(&cluster, peer, 4, state);
        cluster.deliver_now(peer, 0, &message);
    }
    assert_eq!(cluster.status(0).checkpoint, Seq::new(0));
}

#[test]
fn pbft_4_3_a_replica_waits_for_its_own_state() {
    let mut cluster = Cluster::new(4, 1);
    cluster.node(0).holds = |task| matches!(task, Task::Checkpoint { .. });
    cluster.run(1..=6);
    assert_eq!(cluster.status(1).checkpoint, Seq::new(4));
    assert_eq!(cluster.status(0).checkpoint, Seq::new(0), "three others have it, this one does not");
    cluster.do_held(0);
    assert_eq!(cluster.status(0).checkpoint, Seq::new(4));
    assert!(cluster.nodes[0].last.contains(&Effect::Ask(Task::Discard { before: Seq::new(4) })));
    let decided = |record: &&Record<Replica>| matches!(record, Record::Fact(Fact::Decided(_)));
    assert_eq!(cluster.nodes[0].records.iter().filter(decided).count(), 2, "of what is above it");
}

#[test]
fn pbft_4_3_the_log_is_replaced_only_with_the_proof_in_it() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| is_checkpoint(message));
    cluster.run(1..=4);
    let state = cluster.nodes[0].service.durable.digest();
    for peer in 1..3 {
        let message = checkpoint(&cluster, peer, 4, state);
        cluster.deliver_now(peer, 0, &message);
    }
    let compact = cluster.nodes[0].last.iter().find_map(|effect| match effect {
        Effect::Compact(records) => Some(records),
        _ => None,
    });
    assert!(matches!(compact.unwrap()[..], [Record::Fact(Fact::Stable(_))]), "nothing else is in flight");
}

#[test]
fn pbft_4_3_the_window_moves_on_for_ever() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=50);
    cluster.assert_executed(0..4, &(1..=50).collect::<Vec<_>>());
    for at in 0..4 {
        assert_eq!(cluster.status(at).checkpoint, Seq::new(48));
        assert!(cluster.nodes[usize::from(at)].records.len() < 20, "the log is kept short");
    }
}

#[test]
fn pbft_4_3_two_states_of_one_replica_are_evidence() {
    let mut cluster = Cluster::new(4, 1);
    for state in [Digest::ZERO, Digest::of("test", b"other")] {
        let message = checkpoint(&cluster, 2, 4, state);
        cluster.deliver_now(2, 0, &message);
    }
    assert!(matches!(cluster.nodes[0].core.evidence().next(), Some(Evidence::Checkpoint(_))));
    assert_eq!(cluster.status(0).accused, [id(2)]);
}

#[test]
fn pbft_4_3_checkpoints_elsewhere_are_ignored() {
    let mut cluster = Cluster::new(4, 1);
    for seq in [0, 3, 20] {
        let message = checkpoint(&cluster, 2, seq, Digest::ZERO);
        cluster.deliver_now(2, 0, &message);
    }
    assert_eq!(cluster.applied(0, Rule::IgnoreOutsideWindow), 3);
    cluster.run(1..=4);
    let message = checkpoint(&cluster, 2, 4, Digest::ZERO);
    cluster.deliver_now(2, 0, &message);
    assert_eq!(
        cluster.nodes[0].last,
        [Effect::Applied(Rule::IgnoreOutsideWindow)],
        "votes for a stable checkpoint are stale"
    );
}

#[test]
fn pbft_4_3_what_is_kept_is_what_start_needs() {
    let mut cluster = Cluster::deep(4, 1);
    cluster.run(1..=3);
    // Two more prepare and do not commit, one is only proposed; then the checkpoint at 4 becomes stable.
    cluster.lose(|_, _, message| match vow(message) {
        Some(Vow::Commit(vote)) => vote.statement().seq > Seq::new(4),
        Some(Vow::Prepare(vote)) => vote.statement().seq > Seq::new(6),
        _ => false,
    });
    for number in 4..=7 {
        cluster.submit(0, number);
    }
    cluster.deliver_all();
    for at in 0..4 {
        assert_eq!(cluster.status(at).checkpoint, Seq::new(4));
        let proposals = cluster.nodes[usize::from(at)].records.iter();
        let proposals = proposals.filter(|record| matches!(record, Record::Fact(Fact::Proposal(_))));
        assert_eq!(proposals.count(), 3, "5, 6 and 7 are in flight");
        let before = cluster.vows(at);
        assert!(before.len() >= 4, "{before:?}");
        let view_change = cluster.would_send_view_change(at).unwrap();
        cluster.reboot(at);
        assert_eq!(cluster.vows(at), before, "a reboot promises nothing new");
        assert_eq!(cluster.would_send_view_change(at).as_ref(), Some(&view_change), "P is the same after a reboot");
        assert_eq!(view_change.prepared().len(), 2);
        assert_eq!(view_change.stable_seq(), Seq::new(4));
    }
    cluster.heal();
    cluster.deliver_all();
    cluster.tick(3);
    cluster.assert_executed(0..4, &[1, 2, 3, 4, 5, 6, 7]);
}

#[test]
fn pbft_4_3_a_later_checkpoint_is_still_promised_when_an_earlier_one_is_stable() {
    let mut cluster = Cluster::new(4, 1);
    let mut at_four = Digest::ZERO;
    cluster.lose(|_, _, message| is_checkpoint(message));
    for number in 1..=8 {
        cluster.submit_all(number);
        if number == 4 {
            at_four = cluster.nodes[0].service.durable.digest();
        }
    }
    for peer in 1..3 {
        let message = checkpoint(&cluster, peer, 4, at_four);
        cluster.deliver_now(peer, 0, &message);
    }
    assert_eq!(cluster.status(0).checkpoint, Seq::new(4));
    let is_promised = |vow: &Vow| matches!(vow, Vow::Checkpoint(vote) if vote.statement().seq == Seq::new(8));
    assert!(cluster.vows(0).iter().any(is_promised));
}

#[test]
fn pbft_4_3_what_was_beyond_the_window_is_voted_for_when_it_moves() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, to, message| to == 3 && is_checkpoint(message));
    cluster.run(1..=4);
    let state = cluster.nodes[3].service.durable.digest();
    cluster.run(5..=10);
    let prepared = |cluster: &Cluster| {
        let vows = cluster.vows(3).into_iter();
        let seqs = vows.filter_map(|vow| match vow {
            Vow::Prepare(vote) => Some(vote.statement().seq.get()),
            _ => None,
        });
        seqs.max()
    };
    assert_eq!(prepared(&cluster), Some(8), "h is 0 here, and 4 elsewhere");
    for peer in 0..2 {
        let message = checkpoint(&cluster, peer, 4, state);
        cluster.deliver_now(peer, 3, &message);
    }
    assert_eq!(prepared(&cluster), Some(10));
}

#[test]
fn pbft_4_3_lost_checkpoints_are_repeated() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, message| is_checkpoint(message));
    cluster.run(1..=12);
    assert_eq!(cluster.executed(0).len(), 8, "the window is full");
    cluster.heal();
    cluster.tick(3);
    cluster.assert_executed(0..4, &(1..=12).collect::<Vec<_>>());
}

/// Only replica 1 learns that four batches are decided. It takes its checkpoint and restarts from it; replica 2 has
/// left the view, of which nobody hears yet, replica 3 is gone. Replica 0 gets there only if replica 1 can still prove
/// what it executed.
#[test]
fn pbft_4_3_the_proofs_of_what_a_checkpoint_holds_survive_with_it() {
    let mut cluster = Cluster::deep(4, 1);
    cluster.lose(|_, to, message| to != 1 && matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run(1..=4);
    cluster.assert_executed([1], &[1, 2, 3, 4]);
    cluster.assert_executed([0, 2], &[]);
    cluster.crash(3);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::ViewChange(_))));
    let view_change = asks_for(&cluster, 3, 1);
    cluster.deliver_now(3, 2, &view_change);
    cluster.reboot(1);
    cluster.tick(4);
    assert_eq!([0, 1, 2].map(|at| cluster.status(at).view.get()), [0, 0, 1]);
    cluster.assert_executed([0], &[1, 2, 3, 4]);
}

#[test]
fn pbft_4_3_a_checkpoint_gets_stable_once() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=4);
    let state = cluster.nodes[0].service.durable.digest();
    let proof = cluster.certificate(&[0, 1, 2], Checkpoint { seq: Seq::new(4), state });
    cluster.deliver_now(1, 0, &Message::Hint(Hint::Stable(proof)));
    assert_eq!(cluster.applied(0, Rule::StableCheckpoint), 1);
}

/// What a collection of a replica holds, as it is printed.
fn printed(cluster: &mut Cluster, at: u16, name: &str) -> String {
    let text = format!("{:?}", cluster.node(at).core);
    let (_, rest) = text.split_once(&format!(" {name}: {{")).expect("a collection of this name");
    rest.split_once('}').expect("its end").0.to_owned()
}

#[test]
fn pbft_4_3_what_is_known_of_earlier_checkpoints_is_forgotten() {
    let mut cluster = Cluster::new(4, 1);
    cluster.isolate(3);
    cluster.run(1..=7);
    cluster.heal();
    // Replica 3 hears of a checkpoint, and fetches a later one before it comes to it.
    cluster.lose(|_, to, message| to == 3 && !matches!(hint(message), Some(Hint::Stable(_))));
    cluster.tick(2);
    assert_ne!(printed(&mut cluster, 3, "proved"), "");
    cluster.isolate(3);
    cluster.run(8..=22);
    cluster.heal();
    cluster.tick(1);
    while cluster.fire_first(3, |timer| matches!(timer, Timer::Piece(..))) {}
    cluster.fire_first(3, |timer| matches!(timer, Timer::Transfer(..)));
    cluster.deliver_all();
    cluster.tick(4);
    assert!(cluster.applied(3, Rule::FinishTransfer) > 0);
    for at in 0..4 {
        assert_eq!(printed(&mut cluster, at, "proved"), "");
        assert_eq!(printed(&mut cluster, at, "taken").matches("Seq(").count(), 1, "the stable one");
    }
}

#[test]
fn pbft_4_3_a_primary_goes_on_when_the_window_moves() {
    let parameters = Parameters { checkpoint_interval: 8, window: 8, pipeline: 8, ..Parameters::default() };
    let mut cluster = Cluster::with_history(4, 1, parameters, 0);
    cluster.lose(|_, to, message| to == 0 && is_checkpoint(message));
    cluster.run(1..=9);
    cluster.assert_executed([0], &(1..=8).collect::<Vec<_>>());
    cluster.heal();
    let state = cluster.nodes[0].service.durable.digest();
    for peer in [1, 2] {
        let message = checkpoint(&cluster, peer, 8, state);
        cluster.deliver_now(peer, 0, &message);
    }
    cluster.deliver_all();
    cluster.assert_executed(0..4, &(1..=9).collect::<Vec<_>>());
}

#[test]
fn pbft_4_3_evidence_outlives_checkpoints_and_crashes() {
    let mut cluster = Cluster::new(4, 1);
    for state in [Digest::ZERO, Digest::of("test", b"another")] {
        let message = checkpoint(&cluster, 2, 8, state);
        cluster.deliver_now(2, 1, &message);
    }
    cluster.run(1..=4);
    assert_eq!(cluster.status(1).checkpoint, Seq::new(4));
    cluster.reboot(1);
    assert_eq!(cluster.status(1).accused, [id(2)]);
}

/// It lies to one replica only. All others learn of it, those that were away or did not hear it at first, too.
#[test]
fn pbft_4_3_evidence_reaches_everybody() {
    let mut cluster = Cluster::new(4, 1);
    cluster.crash(3);
    cluster.lose(|_, to, message| to == 0 && matches!(hint(message), Some(Hint::Evidence(_))));
    for state in [Digest::ZERO, Digest::of("test", b"another")] {
        let message = checkpoint(&cluster, 2, 4, state);
        cluster.deliver_now(2, 1, &message);
    }
    cluster.deliver_all();
    let accused = |cluster: &Cluster| [0, 1, 3].map(|at| cluster.status(at).accused.len());
    assert_eq!(accused(&cluster), [0, 1, 0]);
    cluster.heal();
    cluster.tick(1);
    assert_eq!(accused(&cluster), [1, 1, 0]);
    cluster.crash(1);
    cluster.reboot(3);
    cluster.deliver_all();
    assert_eq!((accused(&cluster), cluster.status(3).accused), ([1, 1, 1], vec![id(2)]));
    let shown = cluster.applied(0, Rule::IgnoreUnwanted);
    cluster.tick(3);
    assert_eq!(cluster.applied(0, Rule::IgnoreUnwanted), shown, "once is enough");
}

/// Evidence may be large, and a liar may say without end that it knows of none.
#[test]
fn pbft_4_3_evidence_is_shown_piece_by_piece_and_looked_at_once() {
    let mut cluster = Cluster::new(10, 3);
    for liar in 1..=3 {
        for state in [Digest::ZERO, Digest::of("test", b"another")] {
            let message = checkpoint(&cluster, liar, 4, state);
            cluster.deliver_now(liar, 0, &message);
        }
    }
    for evidence in cluster.nodes[0].core.evidence() {
        let message = Message::Hint(Hint::Evidence(Box::new(evidence.clone())));
        assert!(cluster.needs_not(0, &message) && !cluster.needs_not(4, &message));
    }
    for (known, shown) in [(0, 1), (1, 1), (2, 1), (3, 0)] {
        let progress = Progress { active: true, accused: (1..=known).map(id).collect(), ..Progress::default() };
        cluster.deliver_now(4, 0, &Message::Hint(Hint::Progress(progress)));
        let is_shown =
            |effect: &&Effect<_>| matches!(effect, Effect::Send { message: Message::Hint(Hint::Evidence(_)), .. });
        assert_eq!(cluster.nodes[0].last.iter().filter(is_shown).count(), shown, "who knows of {known}");
    }
}

/// Whatever comes after the last checkpoint is done again after each crash, and written down again.
#[test]
fn pbft_4_3_the_log_does_not_grow_with_crashes() {
    let mut cluster = Cluster::new(4, 1);
    cluster.node(1).holds = |task| matches!(task, Task::Checkpoint { .. });
    cluster.run(1..=4);
    let written = cluster.nodes[1].records.len();
    for _ in 0..50 {
        cluster.reboot(1);
        cluster.deliver_all();
        assert_eq!((cluster.status(1).executed, cluster.status(1).checkpoint), (Seq::new(4), Seq::new(0)));
    }
    let records = cluster.nodes[1].records.len();
    assert!(records <= 2 * written + 4, "{records} records, and {written} at first");
}

#[test]
fn only_a_primary_that_is_idle_fills_the_interval_with_null_requests() {
    let parameters = Parameters { checkpoint_interval: 4, window: 8, pipeline: 4, ..Parameters::default() };
    let unbounded = [Cluster::with(4, 1, parameters), Cluster::speculative(parameters)];
    for mut cluster in unbounded.into_iter().chain(Cluster::bounded(parameters)) {
        cluster.submit(0, 1);
        cluster.fill_interval(0);
        cluster.deliver_all();
        cluster.fill_interval(1);
        cluster.deliver_all();
        assert_eq!(cluster.status(1).executed, Seq::new(1));
        for checkpoint in [4, 8, 12].map(Seq::new) {
            cluster.fill_interval(0);
            cluster.fill_interval(0);
            cluster.deliver_all();
            assert!(cluster.positions().map(|at| cluster.status(at)).all(|it| it.checkpoint == checkpoint));
            assert_eq!(cluster.status(0).executed, checkpoint);
        }
        cluster.run([2]);
        cluster.assert_executed(0..4, &[1, 2]);
    }
}

#[test]
fn a_replica_does_not_vouch_for_a_state_that_it_has_not_saved() {
    let mut cluster = Cluster::new(4, 1);
    cluster.node(0).holds = |task| matches!(task, Task::Checkpoint { .. });
    cluster.run(1..=4);
    cluster.deliver_now(1, 0, &checkpoint(&cluster, 1, 4, cluster.nodes[1].service.durable.digest()));
    assert!(!cluster.vows(0).iter().any(|vow| matches!(vow, Vow::Checkpoint(_))));
}
