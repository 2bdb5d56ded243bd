//! §4.2: batches, which travel with their proposals, by themselves, or with the proof that they are decided.

use super::normal::{position, sends};
use super::view_change::asks_for;
use crate::support::{Cluster, id};
use synod_kernel::descriptor::Parameters;
use synod_kernel::{Effect, Input, Message, Record, Seq, Target, View};
use synod_protocols::pbft::{Commit, Fact, Hint, Prepare, Progress, Replica, Rule, Vow};

/// A primary that lies may propose a batch twice, and first without its requests. Both sequence numbers have them from
/// then on.
#[test]
fn pbft_4_2_a_batch_counts_wherever_it_is_proposed() {
    let mut cluster = Cluster::new(4, 1);
    cluster.corrupt.insert(0);
    let batch = cluster.batch(&[1]);
    let shown = |cluster: &Cluster, seq| {
        let statement = Prepare { view: View::default(), seq: Seq::new(seq), digest: batch.digest() };
        Message::Hint(Hint::Proposal(cluster.sign(0, statement)))
    };
    let votes = |cluster: &Cluster, seq| {
        let is_vote = sends(|vow| matches!(vow, Vow::Prepare(vote) if vote.statement().seq == Seq::new(seq)));
        cluster.nodes[1].last.iter().any(is_vote)
    };
    let first = shown(&cluster, 1);
    cluster.deliver_now(0, 1, &first);
    let message = cluster.pre_prepare(0, 0, 2, batch.clone());
    cluster.deliver_now(0, 1, &message);
    assert!(votes(&cluster, 1) && votes(&cluster, 2));
    let third = shown(&cluster, 3);
    cluster.deliver_now(0, 1, &third);
    assert!(votes(&cluster, 3));
}

#[test]
fn pbft_4_2_a_batch_is_recorded_once() {
    let mut cluster = Cluster::new(4, 1);
    let message = cluster.pre_prepare(0, 0, 1, cluster.batch(&[1]));
    cluster.deliver_now(0, 1, &message);
    cluster.deliver_now(0, 1, &message);
    let is_body = |record: &&Record<Replica>| matches!(record, Record::Fact(Fact::Body(_)));
    assert_eq!(cluster.nodes[1].records.iter().filter(is_body).count(), 1);
}

#[test]
fn pbft_4_2_a_batch_that_is_decided_and_not_here_is_fetched_at_once() {
    let mut cluster = Cluster::new(4, 1);
    let digest = cluster.batch(&[1]).digest();
    let fetch = Message::Hint(Hint::Fetch(digest));
    let asks = |effect: &Effect<Replica>| matches!(effect, Effect::Send { message, .. } if *message == fetch);
    for (peer, asked) in [(0, false), (1, false), (2, true)] {
        let statement = Commit { view: View::default(), seq: Seq::new(1), digest };
        let commit = Message::Vow(Vow::Commit(cluster.sign(peer, statement)));
        cluster.deliver_now(peer, 3, &commit);
        assert_eq!(cluster.nodes[3].last.iter().any(asks), asked);
    }
}

#[test]
fn pbft_4_2_the_primary_repeats_its_proposal_with_the_batch() {
    let mut cluster = Cluster::new(4, 1);
    cluster.lose(|_, _, _| true);
    cluster.submit(0, 1);
    cluster.deliver_all();
    let zero = Seq::default();
    let progress = Progress { active: true, stable: zero, ordered: zero, stuck: true, ..Progress::default() };
    let says = cluster.effects_of(0, Input::Deliver { from: id(3), message: Message::Hint(Hint::Progress(progress)) });
    position(&says, sends(|vow| matches!(vow, Vow::PrePrepare(_))));
}

#[test]
fn pbft_4_2_a_proposal_that_is_shown_is_of_this_view_or_ignored() {
    let mut cluster = Cluster::new(4, 1);
    let batch = cluster.batch(&[1]);
    let shown = |cluster: &Cluster, view, primary| {
        let statement = Prepare { view: View::new(view), seq: Seq::new(1), digest: batch.digest() };
        Message::Hint(Hint::Proposal(cluster.sign(primary, statement)))
    };
    let later = shown(&cluster, 1, 1);
    cluster.deliver_now(1, 3, &later);
    assert_eq!((cluster.applied(3, Rule::IgnoreOtherView), cluster.applied(3, Rule::AcceptPrePrepare)), (1, 0));
    let current = shown(&cluster, 0, 0);
    cluster.deliver_now(1, 3, &current);
    assert_eq!(cluster.applied(3, Rule::AcceptPrePrepare), 1);
    let asks = Effect::Send { to: Target::One(id(1)), message: Message::Hint(Hint::Fetch(batch.digest())) };
    assert!(cluster.nodes[3].last.contains(&asks), "whoever shows it has the batch, perhaps");
    // On the way to the next view nothing is accepted any more.
    let message = asks_for(&cluster, 0, 1);
    cluster.deliver_now(0, 2, &message);
    let in_vain = shown(&cluster, 1, 1);
    cluster.deliver_now(1, 2, &in_vain);
    assert_eq!((cluster.applied(2, Rule::IgnoreOtherView), cluster.applied(2, Rule::AcceptPrePrepare)), (1, 0));
}

#[test]
fn pbft_4_2_a_batch_may_be_as_large_as_agreed() {
    let size = Cluster::new(4, 1).request(1).size();
    for (limit, accepted) in [(2 * size, 1), (2 * size - 1, 0)] {
        let parameters = Parameters { batch_bytes: u32::try_from(limit).unwrap(), ..Parameters::default() };
        let mut cluster = Cluster::with(4, 1, parameters);
        let message = cluster.pre_prepare(0, 0, 1, cluster.batch(&[1, 2]));
        cluster.deliver_now(0, 1, &message);
        assert_eq!(cluster.applied(1, Rule::AcceptPrePrepare), accepted, "{limit} bytes");
    }
}

#[test]
fn pbft_4_2_the_primary_skips_sequence_numbers_that_are_decided() {
    let mut cluster = Cluster::deep(4, 1);
    let batch = cluster.batch(&[9]);
    let statement = Commit { view: View::default(), seq: Seq::new(2), digest: batch.digest() };
    let certificate = cluster.certificate(&[1, 2, 3], statement);
    cluster.deliver_now(3, 0, &Message::Hint(Hint::Decided { certificate, batch, more: false }));
    [1, 2].into_iter().for_each(|number| cluster.submit(0, number));
    let seq_of = |vow: &Vow| match vow {
        Vow::PrePrepare(proposal) => Some(proposal.vote().statement().seq.get()),
        _ => None,
    };
    assert_eq!(cluster.vows(0).iter().filter_map(seq_of).collect::<Vec<_>>(), [1, 3]);
}

#[test]
fn pbft_tocs_batching_a_batch_is_filled_as_far_as_agreed() {
    let size = u32::try_from(Cluster::new(4, 1).request(1).size()).unwrap();
    let parameters = Parameters { pipeline: 1, batch_bytes: 4 * size, ..Parameters::default() };
    let mut cluster = Cluster::with(4, 1, parameters);
    (1..=6).for_each(|number| cluster.submit(0, number));
    cluster.deliver_all();
    let sizes = cluster.nodes[1].service.batches.iter().map(|(_, batch)| batch.requests().len());
    assert_eq!(sizes.collect::<Vec<_>>(), [1, 4, 1]);
}
