//! A primary that postpones an operation whenever it can does not succeed for long.
#![allow(clippy::unwrap_used)]

use super::*;
use std::cell::{Cell, RefCell};
use synod_etcd::{Answer, Error};
use tokio::time::sleep;

/// Any answer that is final.
const DONE: Answer = Answer::Refused(Error::NoSpace);

#[tokio::test(start_paused = true)]
async fn postponed_operations_get_through_a_steady_load_and_take_turns_with_it() {
    let precedence = Precedence::default();
    let under_way = Cell::new(0);
    let executed = RefCell::new(String::new());
    let attempt = async |name: char, milliseconds: u64| {
        under_way.set(under_way.get() + 1);
        // The clock is virtual, so this takes no real time.
        sleep(Duration::from_millis(milliseconds)).await; // sleep: the clock is paused.
        under_way.set(under_way.get() - 1);
        if name == 'L' && under_way.get() > 0 {
            return Ok(POSTPONED);
        }
        executed.borrow_mut().push(name);
        Ok(DONE)
    };
    let ordinary = async |name, milliseconds| {
        let _shared = precedence.share().await;
        attempt(name, milliseconds).await
    };
    let large = async || {
        let verdict = precedence.until_executed(|| ordinary('L', 1300), || attempt('L', 1300)).await;
        assert_eq!(verdict, Ok(DONE));
    };
    let small_ones = async {
        for _ in 0..6 {
            ordinary('s', 2000).await.unwrap();
        }
    };
    tokio::join!(large(), large(), small_ones);
    assert_eq!(*executed.borrow(), "sssLsLss");
}
