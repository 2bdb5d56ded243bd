//! Which kinds of answers a replica gives, and when. [PBFT-OSDI99 §5.1.2]

use super::speculation::parameters;
use crate::support::{CLIENT, Cluster, id, vow};
use bytes::Bytes;
use synod_kernel::AnswerKind::{self, Prepared, Signed, Speculative};
use synod_kernel::request::Replier;
use synod_kernel::signature::Author;
use synod_kernel::{Address, Input, Reply, Request, RequestId, SessionId};
use synod_protocols::pbft::{Timer, Vow};

pub fn request(cluster: &Cluster, kind: AnswerKind, number: u64) -> Request {
    let (signer, operations) = (cluster.signer(Author::Client(CLIENT)), vec![Bytes::from_static(b"x")]);
    let (session, number, domain) = (SessionId::new(1), RequestId::new(number), &cluster.scope.domain);
    Request::sign_for(Replier::asking_for(id(0), kind), session, number, operations, domain, &signer).unwrap()
}

/// The client sends request `number` to a replica, and everything that follows is delivered.
pub fn ask(cluster: &mut Cluster, at: u16, kind: AnswerKind, number: u64) {
    let request = request(cluster, kind, number);
    cluster.step(at, Input::Request { from: Address::Client(CLIENT), request });
    cluster.deliver_all();
}

pub fn kinds(cluster: &Cluster, at: usize) -> Vec<AnswerKind> {
    cluster.nodes[at].replies.iter().map(Reply::kind).collect()
}

#[test]
fn a_strong_quorum_answers_when_prepared_without_any_timer_or_commit() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.crash(3);
    cluster.lose(|_, _, message| matches!(vow(message), Some(Vow::Commit(_))));
    ask(&mut cluster, 0, Speculative, 1);
    ask(&mut cluster, 0, Prepared, 2);
    assert!((0..3).all(|at| kinds(&cluster, at) == [Speculative, Prepared]));
    assert!((0..3).all(|at| cluster.nodes[at].replies[1].history() == cluster.nodes[0].replies[1].history()));
    cluster.assert_executed(0..3, &[]);
}

#[test]
fn a_batch_behind_one_that_is_not_prepared_is_not_answered() {
    let mut cluster = Cluster::speculative(parameters());
    cluster.lose(|_, to, message| match vow(message) {
        Some(Vow::Prepare(vote)) => to == 3 && vote.statement().seq.get() == 1,
        Some(Vow::Commit(_)) => to == 3,
        _ => false,
    });
    (1..=2).for_each(|number| ask(&mut cluster, 0, Prepared, number));
    assert_eq!((kinds(&cluster, 2), kinds(&cluster, 3)), (vec![Prepared; 2], vec![]));
}

#[test]
fn a_client_that_was_answered_early_gets_a_signed_answer_when_it_asks_again() {
    for kind in [Prepared, Speculative] {
        let mut cluster = Cluster::speculative(parameters());
        ask(&mut cluster, 0, kind, 1);
        cluster.fire_first(0, |timer| *timer == Timer::Round);
        cluster.deliver_all();
        cluster.assert_executed(0..4, &[1]);
        assert!((0..4).all(|at| kinds(&cluster, at) == [kind]));
        (0..4).for_each(|at| ask(&mut cluster, at, kind, 1));
        assert!((0..4).all(|at| kinds(&cluster, at) == [kind, Signed]));
        assert_eq!(cluster.nodes[1].replies[0].answer(), cluster.nodes[1].replies[1].answer());
    }
}

#[test]
fn a_batch_that_a_service_declines_to_speculate_on_is_answered_like_the_others_once_it_is_committed() {
    for kind in [Prepared, Speculative] {
        let mut cluster = Cluster::speculative(parameters());
        [0, 2].into_iter().for_each(|at| cluster.node(at).service.declines = true);
        ask(&mut cluster, 0, kind, 1);
        assert!((0..4).all(|at| kinds(&cluster, at) == [kind]));
        assert!((0..4).all(|at| cluster.nodes[at].replies[0].history() == cluster.nodes[1].replies[0].history()));
    }
}

#[test]
fn a_cluster_that_does_not_speculate_signs_its_answers() {
    let mut cluster = Cluster::new(4, 1);
    ask(&mut cluster, 0, Prepared, 1);
    assert!((0..4).all(|at| kinds(&cluster, at) == [Signed]));
}
