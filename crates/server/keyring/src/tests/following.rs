//! A client asks the store seldom, and never encrypts by old rules.

use super::*;
use crate::{AGE_MAX, AskError, fetch, revoked_among};
use std::time::Duration;
use synod_etcd::Error;
use synod_etcd::encryption::Standing;

#[tokio::test(start_paused = true)]
async fn many_calls_share_one_question_until_its_answer_is_too_old() {
    let [owner, reader] = [1, 2].map(Party::new);
    let replicas = Replicas::default();
    let follower = reader.following(&owner);
    let asking = Asking(&replicas, reader.keys().client);
    assert_eq!(follower.recent(&asking).await.unwrap().keyring.writer_of(b"s/k"), Ok(None));

    let declaration = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    replicas.take(&declaration);
    let executed = replicas.executed();
    tokio::time::advance(AGE_MAX - Duration::from_millis(1)).await;
    follower.recent(&asking).await.unwrap();
    assert_eq!(replicas.executed(), executed);

    tokio::time::advance(Duration::from_millis(1)).await;
    let known = follower.recent(&asking).await.unwrap();
    assert_eq!(known.keyring.writer_of(b"s/k"), Ok(Some(declaration.terms.accepted[0])));
}

/// A store whose answers take a while on their way back.
struct Slow<'r>(Asking<'r>);

impl Store for Slow<'_> {
    type Error = Infallible;

    async fn ask(&self, request: EncryptionRequest) -> Result<Answer, Infallible> {
        let answer = self.0.ask(request).await;
        tokio::time::advance(AGE_MAX).await;
        answer
    }
}

#[tokio::test(start_paused = true)]
async fn an_answer_is_as_old_as_its_question() {
    let reader = Party::new(2);
    let replicas = Replicas::default();
    let follower = reader.following_with(Memory::default());
    let slow = Slow(Asking(&replicas, reader.keys().client));
    follower.recent(&slow).await.unwrap();
    follower.recent(&slow).await.unwrap();
    assert_eq!(replicas.executed(), 2);
}

/// A store whose answers a test makes up.
struct Scripted<F>(F);

impl<F: Fn(EncryptionRequest) -> Answer + Sync> Store for Scripted<F> {
    type Error = Infallible;

    async fn ask(&self, request: EncryptionRequest) -> Result<Answer, Infallible> {
        Ok(self.0(request))
    }
}

#[tokio::test(start_paused = true)]
async fn a_question_that_is_refused_gives_no_keyring_and_does_not_renew_the_old_one() {
    let reader = Party::new(2);
    let follower = reader.following_with(Memory::default());
    Replicas::default().tell(&follower).await;
    tokio::time::advance(AGE_MAX).await;
    let refusing = Scripted(|_| Answer::Refused(Error::PermissionDenied));
    for _ in 0..2 {
        assert_eq!(follower.recent(&refusing).await.err(), Some(AskError::Refused(Error::PermissionDenied)));
    }
}

#[tokio::test]
async fn a_rotation_between_the_list_of_the_rules_and_the_fetch_stops_no_write() {
    let [owner, reader] = [1, 2].map(Party::new);
    let first = owner.declare("s/", &RecoveryKey::generate(), &[&reader]);
    let rotated = owner.amend(&first, Draft::rotate);
    let replicas = Replicas::default();
    replicas.take(&first);
    let overtaken = Scripted(|request: EncryptionRequest| {
        if matches!(request, EncryptionRequest::Fetch { .. }) {
            replicas.take(&rotated);
        }
        replicas.run(reader.keys().client, &request.into())
    });
    let known = reader.following(&owner).newest(&overtaken).await.unwrap();
    assert_eq!(known.keyring.writer_of(b"s/k"), Ok(Some(rotated.terms.accepted[0])));
}

#[tokio::test]
async fn the_declaration_of_another_prefix_is_no_answer() {
    let owner = Party::new(1);
    let replicas = Replicas::default();
    replicas.take(&owner.declare("t/", &RecoveryKey::generate(), &[]));
    let other = EncryptionRequest::Fetch { prefix: "t/".into() };
    let lying = Scripted(|_| replicas.run(owner.keys().client, &other.clone().into()));
    assert_eq!(fetch(&lying, &"s/".into()).await, Err(AskError::Unexpected));
}

#[tokio::test]
async fn a_rotation_is_due_for_a_revoked_reader_and_not_for_a_suspended_one() {
    let [owner, suspended, revoked] = [1, 2, 3].map(Party::new);
    let key = RecoveryKey::generate();
    let standing = |client: &ClientId| match *client {
        client if client == revoked.keys().client => Standing::Revoked,
        client if client == suspended.keys().client => Standing::Suspended,
        _ => Standing::Good,
    };
    let store = Scripted(|request| {
        let EncryptionRequest::Standings { clients } = request else { panic!("{request:?}") };
        let response = EncryptionResponse::Standings(clients.iter().map(standing).collect());
        Answer::Encryption { revision: Revision::new(1), response: Box::new(response) }
    });
    let waiting = owner.declare("s/", &key, &[&suspended]);
    let due = owner.declare("t/", &key, &[&suspended, &revoked]);
    assert_eq!(revoked_among(&store, &[&waiting, &due]).await.unwrap(), ["t/"]);
}
