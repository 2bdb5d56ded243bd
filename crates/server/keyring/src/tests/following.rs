//! A client asks the store seldom, and never encrypts by old rules.

use super::*;
use crate::AGE_MAX;
use std::time::Duration;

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
