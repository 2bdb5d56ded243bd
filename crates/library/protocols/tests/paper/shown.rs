//! What a replica shows of itself to those who check it, and to those who look at every state that it can be in.

use super::new_view::before_new_view;
use crate::support::{Cluster, vow};
use std::collections::BTreeSet;
use std::hash::{DefaultHasher, Hash, Hasher};
use synod_kernel::process::{Proof, Question, Shown};
use synod_kernel::{Message, Record, Seq, Statement, View};
use synod_protocols::pbft::{
    Checkpoint, Commit, Fact, Hint, NewView, Prepare, Replica, Suspect, ViewChange, Vow, promises, proofs,
};

fn hash(thing: &impl Hash) -> u64 {
    let mut hasher = DefaultHasher::new();
    thing.hash(&mut hasher);
    hasher.finish()
}

fn question<S: Statement>(view: Option<u64>, seq: u64) -> Question {
    Question { statement: S::KIND.statement, view: view.map(View::new), seq: Some(Seq::new(seq)) }
}

/// A view that was left with two prepared batches above a checkpoint, and the view-change message of a replica that
/// left it.
fn left_view() -> (Cluster, Message<Replica>) {
    let mut cluster = Cluster::new(4, 1);
    cluster.run(1..=4);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    cluster.run(5..=6);
    let message = cluster.justify(2, cluster.would_send_view_change(2).unwrap());
    (cluster, message)
}

#[test]
fn every_certificate_in_a_view_change_message_is_shown() {
    let (_, message) = left_view();
    let shown = proofs(Shown::Message(&message));
    let about: BTreeSet<Question> = shown.iter().map(|proof: &Proof| proof.question).collect();
    let suspected = Question { statement: Suspect::KIND.statement, view: Some(View::new(0)), seq: None };
    let prepared = [5, 6].map(|seq| question::<Prepare>(Some(0), seq));
    assert_eq!(about, BTreeSet::from([question::<Checkpoint>(None, 4), prepared[0], prepared[1], suspected]));
}

#[test]
fn every_certificate_in_the_proof_of_a_view_is_shown_wherever_it_stands() {
    let (mut cluster, new_view) = before_new_view();
    cluster.heal();
    cluster.time_out(1..4);
    assert_eq!(cluster.nodes[2].core.view(), new_view.view());
    let records = cluster.nodes[2].records.clone();
    let record = records.iter().find(|record| matches!(record, Record::Fact(Fact::NewView(_)))).unwrap();
    let Record::Fact(Fact::NewView(message)) = record else { unreachable!("it is one") };
    // The first and the third sequence number prepared, according to all three view-change messages.
    let expected: usize =
        new_view.view_changes().iter().map(|view_change| view_change.statement().prepared().len()).sum();
    assert_eq!(expected, 6);
    let forms = [Message::Vow(Vow::NewView(message.clone())), Message::Hint(Hint::NewView(message.clone()))];
    assert_eq!(forms.map(|form| proofs(Shown::Message(&form)).len()), [expected; 2]);
    assert_eq!(proofs(Shown::Record(record)).len(), expected);
    // Whoever starts it promises what it proposes.
    let promised: Vec<Question> = promises(&Vow::NewView(message.clone())).iter().map(|(about, _)| *about).collect();
    assert_eq!(promised[1..], [1, 2, 3].map(|seq| question::<Prepare>(Some(1), seq)));
}

#[test]
fn what_is_decided_or_prepared_is_shown_with_the_promises_it_stands_on() {
    let cluster = Cluster::new(4, 1);
    let batch = cluster.batch(&[1]);
    let (view, seq, digest) = (View::new(0), Seq::new(1), batch.digest());
    let certificate = cluster.certificate(&[0, 1, 2], Commit { view, seq, digest });
    let decided = Record::Fact(Fact::Decided(certificate.clone()));
    let shown = Message::Hint(Hint::Decided { certificate, batch, more: false });
    for found in [proofs(Shown::Record(&decided)), proofs(Shown::Message(&shown))] {
        let proof = &found[0];
        let promised = Some(question::<Commit>(Some(0), 1));
        assert_eq!((found.len(), proof.question, proof.answer), (1, question::<Commit>(None, 1), digest));
        assert_eq!((proof.promised, proof.signers.len()), (promised, 3));
    }
    let prepared = Fact::Prepared(cluster.certificate(&[0, 1, 2], Prepare { view, seq, digest }));
    assert_eq!(proofs(Shown::Record(&Record::Fact(prepared)))[0].question, question::<Prepare>(Some(0), 1));
}

#[test]
fn two_view_changes_or_new_views_for_one_view_contradict_each_other_and_two_suspicions_do_not() {
    let (cluster, new_view) = before_new_view();
    let members = &cluster.scope.membership;
    let empty = |view| ViewChange::new(View::new(view), None, Vec::new(), members).unwrap();
    let full = new_view
        .view_changes()
        .iter()
        .map(|view_change| view_change.statement())
        .find(|view_change| !view_change.prepared().is_empty());
    let full = full.unwrap();
    assert!(full.contradicts(&empty(1)) && !full.contradicts(&empty(2)) && !full.contradicts(full));
    let begin = |view| {
        let view_changes = (0..3).map(|at| cluster.sign(at, empty(view))).collect();
        NewView::new(View::new(view), view_changes, Vec::new(), members).unwrap()
    };
    assert!(new_view.contradicts(&begin(1)) && !new_view.contradicts(&begin(2)) && !new_view.contradicts(&new_view));
    assert!(!Suspect { view: View::new(0) }.contradicts(&Suspect { view: View::new(1) }));
}

/// Where every state is looked at, two that differ in nothing that matters have to be one.
#[test]
fn what_only_time_makes_a_difference_of_can_be_forgotten() {
    let mut cluster = Cluster::new(4, 1);
    cluster.run([1]);
    let before = cluster.nodes[1].core.clone();
    // A vote for a later view, help for a peer, and an answer that was asked for again.
    let early = cluster.pre_prepare(1, 2, 2, cluster.batch(&[9]));
    let Message::Vow(Vow::PrePrepare(proposal)) = &early else { unreachable!("it is one") };
    let early = Message::Vow(Vow::Prepare(cluster.sign(3, *proposal.vote().statement())));
    let batch = Message::Hint(Hint::Fetch(cluster.batch(&[1]).digest()));
    cluster.lose(|_, _, _| true);
    for does in 0..3 {
        let mut cluster = cluster.clone();
        match does {
            0 => cluster.deliver_now(3, 1, &early),
            1 => cluster.deliver_now(3, 1, &batch),
            _ => cluster.submit(1, 1),
        }
        let [mut before, mut after] = [before.clone(), cluster.nodes[1].core.clone()];
        assert_ne!(hash(&before), hash(&after), "{does} leaves something");
        [&mut before, &mut after].into_iter().for_each(Replica::forget_time);
        assert_eq!(hash(&before), hash(&after), "{does}");
    }
}

#[test]
fn replicas_are_told_apart() {
    let cluster = Cluster::new(4, 1);
    let new = cluster.positions().map(|at| hash(&Replica::new(cluster.config(at))));
    assert_eq!(new.collect::<BTreeSet<u64>>().len(), 4);
}
