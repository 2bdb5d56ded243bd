//! Which commands wait for a turn.
#![allow(clippy::unwrap_used)]

use super::*;

#[tokio::test]
async fn as_many_as_there_are_turns_run_at_once_and_the_next_waits() {
    let folder = tempfile::tempdir().unwrap();
    let mut taken: Vec<Turn> = (0..TURNS).map(|_| look(folder.path()).unwrap()).collect();
    assert!(look(folder.path()).is_none());
    let late = Turn::take(folder.path(), Duration::ZERO).await;
    assert!(late.lock.is_none(), "it goes on without a turn");
    drop(taken.pop());
    assert!(look(folder.path()).unwrap().lock.is_some());
}

#[test]
fn nobody_waits_where_there_are_no_turns() {
    assert!(look(Path::new("/nowhere/at/all")).unwrap().lock.is_none());
}
