//! Copies become the state only if their batches are decided, and their results take bounded memory.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::executor::tests::batch;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use synod_state::{Context, Space};

/// Appends each operation to a text and answers with that, or with a mebibyte for `large`. Counts its calls.
#[derive(Default)]
struct Appender(AtomicUsize);

impl StateMachine for Appender {
    fn apply(&self, space: &mut Space<'_>, _: &Context, operation: &Bytes) -> Bytes {
        self.0.fetch_add(1, Ordering::Relaxed);
        let text = [space.get(b"text").map_or(&[][..], |text| text), operation].concat();
        space.insert(b"text", &text).unwrap();
        if operation == "large" { vec![0; 1 << 20].into() } else { text.into() }
    }
}

struct Bench {
    machine: Arc<Appender>,
    service: Service<Appender>,
    executed: Seq,
    speculation: Speculation<Appender>,
}

impl Bench {
    fn new() -> Self {
        let machine = Arc::<Appender>::default();
        let service = Service::new(machine.clone());
        Self { machine, service, executed: Seq::default(), speculation: Speculation::default() }
    }

    fn extend(&mut self, seq: u64, operation: &'static [u8]) -> Vec<Executed> {
        self.speculation.extend(&self.service, self.executed, Seq::new(seq), &batch(seq, operation))
    }

    fn decide(&mut self, operation: &'static [u8]) -> Vec<Executed> {
        self.executed = self.executed.next();
        self.speculation.decide(&mut self.service, self.executed, &batch(self.executed.get(), operation)).0
    }
}

#[test]
fn a_batch_that_is_decided_as_it_was_tried_is_executed_once() {
    let mut bench = Bench::new();
    let tried = [bench.extend(1, b"a"), bench.extend(2, b"b")];
    assert!(tried[1][0].result.ends_with(b"ab"));
    assert_eq!([bench.decide(b"a"), bench.decide(b"b")], tried);
    assert_eq!(bench.machine.0.load(Ordering::Relaxed), 2);
}

#[test]
fn another_decision_drops_the_copies_of_all_later_batches() {
    let (mut bench, mut plain) = (Bench::new(), Bench::new());
    bench.extend(1, b"a");
    bench.extend(2, b"b");
    assert_eq!([bench.decide(b"c"), bench.decide(b"b")], [plain.decide(b"c"), plain.decide(b"b")]);
    assert_eq!(bench.service.seal().root(), plain.service.seal().root());
}

#[test]
fn large_results_end_the_speculation_until_their_batches_are_decided() {
    let mut bench = Bench::new();
    let answered = (1..=40).filter(|seq| !bench.extend(*seq, b"large").is_empty()).count();
    assert_eq!(answered, RESULTS_MAX >> 20);
    assert!((1..=40).all(|_| bench.decide(b"large").len() == 1));
    assert_eq!(bench.extend(41, b"a").len(), 1);
}
