//! What a faulty replica signs itself counts for nothing if a certificate within it is forged or too short.

use crate::support::{CLIENT, Cluster, id};
use bytes::Bytes;
use synod_kernel::signature::Author;
use synod_kernel::{Certificate, Domain, Encode, Faults, Membership, Message, Request, RequestId, Seq, SessionId};
use synod_kernel::{Signed, Statement, Tally, Unverified, View};
use synod_protocols::pbft::{Checkpoint, Commit, Hint, JustifiedViewChange, Prepare, Replica, ViewChange};

fn is_delivered(cluster: &Cluster, message: &Message<Replica>) -> bool {
    let decoded = Unverified::<Message<Replica>>::decode(message.to_bytes().into(), &cluster.scope);
    decoded.is_ok_and(|message| message.verify(cluster.referee()).is_ok())
}

fn next_epoch(cluster: &Cluster) -> Domain {
    Domain { epoch: cluster.scope.domain.epoch.next(), ..cluster.scope.domain }
}

/// A certificate in which the vote of replica 2 is from another epoch.
fn forged<S: Statement>(cluster: &Cluster, statement: S) -> Certificate<S> {
    let mut tally = Tally::<S>::default();
    for at in 0..2 {
        tally.cast(cluster.sign(at, statement.clone())).unwrap();
    }
    tally.cast(Signed::sign(statement.clone(), &next_epoch(cluster), &cluster.signer(Author::Replica(id(2))))).unwrap();
    tally.certificate(&statement, &cluster.scope.membership).unwrap()
}

#[test]
fn a_view_change_with_a_forged_prepared_certificate_is_refused() {
    for cluster in [Cluster::new(4, 1), Cluster::ballots(4, 1)] {
        let vote = Prepare { view: View::new(0), seq: Seq::new(1), digest: cluster.batch(&[1]).digest() };
        let message = |prepared| {
            cluster.justify(3, ViewChange::new(View::new(1), None, vec![prepared], &cluster.scope.membership).unwrap())
        };
        assert!(is_delivered(&cluster, &message(cluster.certificate(&[0, 1, 2], vote))));
        assert!(!is_delivered(&cluster, &message(forged(&cluster, vote))));
    }
}

#[test]
fn a_view_change_with_a_forged_stable_checkpoint_is_refused() {
    let cluster = Cluster::new(4, 1);
    let vote = Checkpoint { seq: Seq::new(4), state: cluster.batch(&[1]).digest() };
    let message = |stable| {
        cluster.justify(3, ViewChange::new(View::new(1), Some(stable), Vec::new(), &cluster.scope.membership).unwrap())
    };
    assert!(is_delivered(&cluster, &message(cluster.certificate(&[0, 1, 2], vote))));
    assert!(!is_delivered(&cluster, &message(forged(&cluster, vote))));
}

#[test]
fn a_decision_with_fewer_commits_than_a_strong_quorum_is_refused() {
    let cluster = Cluster::ballots(4, 1);
    let batch = cluster.batch(&[1]);
    let vote = Commit { view: View::new(0), seq: Seq::new(1), digest: batch.digest() };
    let mut tally = Tally::<Commit>::default();
    for at in 0..2 {
        tally.cast(cluster.sign(at, vote)).unwrap();
    }
    let of_two = tally.certificate(&vote, &Membership::new(3, Faults::Crash(1)).unwrap()).unwrap();
    let message = |certificate| Message::Hint(Hint::Decided { certificate, batch: batch.clone(), more: false });
    assert!(is_delivered(&cluster, &message(cluster.certificate(&[0, 1, 2], vote))));
    assert!(!is_delivered(&cluster, &message(of_two)));
}

#[test]
fn suspicions_of_the_last_view_justify_no_view_change() {
    let cluster = Cluster::new(4, 1);
    let vote = cluster.sign(3, ViewChange::new(View::new(1), None, Vec::new(), &cluster.scope.membership).unwrap());
    assert!(JustifiedViewChange::new(vote, cluster.suspicion(View::new(u64::MAX))).is_err());
}

/// A client does not know in which epoch its request will be ordered.
#[test]
fn unlike_a_vote_a_request_is_valid_in_every_epoch() {
    let cluster = Cluster::new(4, 1);
    let signer = cluster.signer(Author::Client(CLIENT));
    let operations = vec![Bytes::from_static(b"operation")];
    let request = Request::sign(SessionId::new(1), RequestId::new(1), operations, &next_epoch(&cluster), &signer);
    let decoded = Unverified::<Request>::decode(request.unwrap().to_bytes().into(), &cluster.scope).unwrap();
    assert!(decoded.verify(cluster.referee()).is_ok());
}
