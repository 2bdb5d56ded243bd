//! When the service waits for the protocol.
#![allow(clippy::unwrap_used)]

use super::*;
use std::thread::{self, JoinHandle};
use synod_kernel::{ClientId, Executed, ExecutionOutcome, RequestId, RequestKey, SessionId};

/// The end of a batch whose results have these lengths.
fn executed(lengths: &[usize]) -> Done {
    let (seq, floor) = (Seq::new(1), RequestId::default());
    let request = RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(1) };
    let outcome =
        |&length| Executed { request, fate: ExecutionOutcome::Executed, seq, result: vec![0; length].into(), floor };
    let completion = Completion::Executed { seq, outcomes: lengths.iter().map(outcome).collect() };
    Done { completion: Some(completion), closed: None, at: Instant::now() }
}

/// Sends one completion from a thread, and returns when that thread has ended or waits for the whole queue.
fn send(done: Done) -> (JoinHandle<()>, mpsc::Receiver<Done>) {
    let (completions, receiver) = channel().unwrap();
    let service = thread::spawn(move || completions.send(done));
    while !service.is_finished() && receiver.capacity() > 0 {
        thread::yield_now();
    }
    (service, receiver)
}

#[test]
fn the_service_goes_on_after_results_that_are_not_large() {
    let (service, receiver) = send(executed(&[LARGE_BYTES / 2, LARGE_BYTES / 2]));
    assert!(service.is_finished() && receiver.len() == 1);
}

#[test]
fn after_large_results_the_service_waits_until_the_protocol_has_taken_them() {
    let (service, mut receiver) = send(executed(&[LARGE_BYTES / 2, LARGE_BYTES / 2, 1]));
    assert!(!service.is_finished());
    receiver.try_recv().unwrap();
    service.join().unwrap();
}

#[test]
fn the_service_stops_waiting_when_the_protocol_ends() {
    let (service, receiver) = send(executed(&[LARGE_BYTES + 1]));
    assert!(!service.is_finished());
    drop(receiver);
    service.join().unwrap();
}
