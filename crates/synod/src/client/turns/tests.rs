//! A call waits for its turn only so long, and is called not executed only if it was never sent.

use super::*;
use std::future::{pending, ready};
use tokio::task::{JoinSet, yield_now};

const WAIT_MAX: Duration = Duration::from_secs(1);

#[tokio::test(start_paused = true)]
async fn a_call_whose_client_has_ended_may_have_been_executed() {
    let outcome = Turns::new(WAIT_MAX).take(|| ready(Err::<(), _>(ClientError::Ended))).await;
    assert_eq!(outcome, Err(CallError::Unknown));
}

#[tokio::test(start_paused = true)]
async fn a_call_gives_up_on_a_session_that_stays_full() {
    let turns = Turns::new(WAIT_MAX);
    let busy = || ready(Err::<(), _>(ClientError::Submit(SubmitError::Busy { outstanding: 1 })));
    let outcome = timeout(2 * WAIT_MAX, turns.take(busy)).await;
    assert!(matches!(outcome, Ok(Err(CallError::NotExecuted(_)))), "{outcome:?}");
}

#[tokio::test(start_paused = true)]
async fn a_call_is_not_sent_while_all_turns_are_taken() {
    let turns = Turns::new(WAIT_MAX);
    let mut waiting = JoinSet::new();
    for _ in 0..REQUESTS_MAX {
        let turns = turns.clone();
        waiting.spawn(async move { turns.take(pending::<Result<(), ClientError>>).await });
        yield_now().await;
    }
    let outcome = turns.take(|| ready(Ok(()))).await;
    assert!(matches!(outcome, Err(CallError::NotExecuted(_))), "{outcome:?}");
    waiting.shutdown().await;
    assert_eq!(turns.take(|| ready(Ok(()))).await, Ok(()));
}
