//! Whose answers to a local question count, and how long they are waited for.

use super::*;
use crate::fixture::soon;

const NEVER: Duration = Duration::from_secs(3600);

/// Asks four replicas with a quorum of three. Each of `said` is a replica, how far the number that it names is off, and
/// its answer.
async fn ask(said: &[(u16, u64, Option<&'static str>)], time_limit: Duration) -> Vec<(u16, Bytes)> {
    let (mut questions, (caller, heard)) = (LocalQuestions::default(), mpsc::unbounded_channel());
    let number = questions.add(Bytes::new(), &[0, 1, 2, 3].map(ReplicaId::new), caller).number;
    for (from, off, answer) in said {
        questions.hear(ReplicaId::new(*from), LocalAnswer { number: number + off, answer: answer.map(Bytes::from) });
    }
    let answers = soon(gather(heard, 3, Instant::now() + time_limit)).await;
    answers.into_iter().map(|(from, answer)| (from.get(), answer)).collect()
}

#[tokio::test]
async fn a_replica_has_one_answer_and_only_to_this_question() {
    let said =
        [(0, 1, Some("other")), (1, 0, Some("first")), (1, 0, Some("second")), (2, 0, None), (2, 0, Some("late"))];
    assert_eq!(ask(&said, Duration::from_millis(10)).await, [(1, Bytes::from("first"))]);
}

#[tokio::test]
async fn nobody_waits_for_the_deadline_once_a_quorum_or_all_have_answered() {
    assert_eq!(ask(&[(0, 0, Some("a")), (1, 0, Some("b")), (3, 0, Some("c"))], NEVER).await.len(), 3);
    assert_eq!(ask(&[(0, 0, Some("a")), (1, 0, None), (2, 0, None), (3, 0, None)], NEVER).await.len(), 1);
}
