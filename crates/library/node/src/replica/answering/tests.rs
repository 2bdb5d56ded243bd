//! Which states are shown to those who read without ordering.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::Counter;
use crate::replica::executor_thread::Work;
use std::sync::mpsc;
use synod_kernel::frame::HEADER_BYTES;
use synod_kernel::plain;
use synod_kernel::request::Replier;
use synod_kernel::{Address, ClientId, Digest, Domain, Encode, Epoch, ReplicaId};
use synod_net::metrics::Metrics;
use synod_net::transport::{Origin, SendQueue, Weight};
use synod_state::query::waiting::QueryBudget;
use synod_state::query::{Query, Told};
use tokio::sync::Semaphore;

const DOMAIN: Domain = Domain { cluster: Digest::ZERO, epoch: Epoch::new(0) };

const QUEUE_BYTES: usize = 1 << 20;

/// A replica that has executed five batches and prepared everything up to `frontier`, and a client that asks it.
struct Site {
    queries: Arc<Queries>,
    asked: mpsc::Receiver<Work>,
    origin: Arc<Origin>,
    answering: Answering<Counter>,
    service: Service<Counter>,
}

impl Site {
    fn new(frontier: u64) -> Self {
        let queries = Arc::new(Queries::new(DOMAIN, 1, ReplicaId::new(0)));
        let (work, asked) = mpsc::channel();
        queries.open(work);
        queries.prepared(Some(Seq::new(frontier)), false);
        let client = Address::Client(ClientId::new([7; 32]));
        let queue = Arc::new(SendQueue::dropping(QUEUE_BYTES, 1000));
        let counters = Metrics::default().peer(client);
        let origin = Arc::new(Origin::new(client, queue, Arc::new(Semaphore::new(0)), counters));
        let (answering, service) =
            (Answering::new(queries.clone(), Privacy::ByRights, Seq::new(5)), Service::new(Arc::new(Counter)));
        Self { queries, asked, origin, answering, service }
    }

    /// The client asks for a state.
    fn ask(&mut self, at: Option<u64>) {
        let operations = vec![Bytes::from_static(b"look")];
        let query = Query { number: 1, at: at.map(Seq::new), replier: Replier::Everyone, operations };
        self.queries.take(&self.origin, Bytes::from(query.to_bytes()), usize::MAX).unwrap();
        if let Ok(Work::Answer(question)) = self.asked.try_recv() {
            self.answering.take(question, &self.service);
        }
    }

    /// The state that the client is told of, if it is answered by now; none in it if the replica cannot tell.
    async fn answer(&mut self) -> Option<Option<u64>> {
        self.answering.go_on().unwrap();
        // On a busy machine a slice of time can pass before any work is done in it.
        while !self.answering.ready.is_empty() {
            self.answering.go_on().unwrap();
        }
        if self.origin.queue.is_empty() {
            return None;
        }
        let mut frames = Vec::new();
        self.origin.queue.next_batch(usize::MAX, &mut frames).await.unwrap();
        let told: Told = plain::decode(frames.last().unwrap().slice(4 + HEADER_BYTES..)).unwrap();
        Some(told.seen.map(|seen| seen.seq.get()))
    }
}

#[tokio::test]
async fn a_state_is_shown_when_nothing_can_undo_it() {
    let mut site = Site::new(5);
    site.queries.show(Seq::new(4));
    site.ask(None);
    assert_eq!(site.answer().await, None, "its own vote for the last batch is not durable");
    site.queries.show(Seq::new(5));
    assert!(matches!(site.asked.try_recv(), Ok(Work::Show)));
    site.answering.go_through();
    assert_eq!(site.answer().await, Some(Some(5)));
}

#[test]
fn after_a_long_read_the_waiting_tasks_get_as_much_time() {
    let mut site = Site::new(5);
    site.queries.show(Seq::new(5));
    site.ask(None);
    site.answering.owed_to_tasks = Duration::from_secs(7);
    for _ in 0..6 {
        site.answering.go_on_after_tasks(Duration::from_secs(1)).unwrap();
    }
    assert!(site.origin.queue.is_empty(), "the next read has come before the tasks");
    while !site.answering.ready.is_empty() {
        site.answering.go_on_after_tasks(Duration::from_secs(1)).unwrap();
    }
    assert!(!site.origin.queue.is_empty());
}

#[tokio::test]
async fn a_question_waits_for_what_was_prepared_when_it_came() {
    let mut site = Site::new(6);
    site.queries.show(Seq::new(5));
    site.ask(None);
    assert_eq!(site.answer().await, None);
    site.queries.show(Seq::new(6));
    site.answering.advance(Seq::new(6), &site.service, 100);
    assert_eq!(site.answer().await, Some(Some(6)));
}

#[tokio::test]
async fn earlier_states_are_kept_for_a_while_and_absurd_ones_are_not_waited_for() {
    let mut site = Site::new(5);
    site.queries.show(Seq::new(99));
    site.ask(None);
    assert_eq!(site.answer().await, Some(Some(5)));
    site.answering.advance(Seq::new(6), &site.service, 100);
    for (at, answer) in [(5, Some(5)), (6, Some(6)), (4, None), (7, None)] {
        site.ask(Some(at));
        assert_eq!(site.answer().await, Some(answer), "the state after {at}");
    }
}

#[tokio::test]
async fn earlier_states_are_forgotten_when_much_has_changed() {
    let mut site = Site::new(5);
    site.queries.show(Seq::new(99));
    site.ask(None);
    assert_eq!(site.answer().await, Some(Some(5)));
    for (seq, earlier) in [(6, Some(5)), (7, None), (8, Some(7))] {
        site.answering.advance(Seq::new(seq), &site.service, 10 << 20);
        site.ask(Some(seq - 1));
        assert_eq!(site.answer().await, Some(earlier), "the state before {seq}");
    }
}

#[tokio::test]
async fn a_client_that_has_much_to_read_gets_no_more_and_keeps_its_connection() {
    for (unread, answer) in [(QUEUE_BYTES / 2, Some(5)), (QUEUE_BYTES - 100, None)] {
        let mut site = Site::new(5);
        site.queries.show(Seq::new(5));
        site.origin.queue.push(Bytes::from(vec![0; unread]), Weight::Essential);
        site.ask(None);
        assert_eq!(site.answer().await, Some(answer));
    }
}

#[tokio::test]
async fn a_stale_read_waits_for_the_log_and_not_for_what_is_prepared() {
    let mut site = Site::new(9);
    site.queries.show(Seq::new(4));
    site.ask(Some(synod_state::query::NEWEST.get()));
    assert_eq!(site.answer().await, None);
    site.queries.show(Seq::new(5));
    site.answering.go_through();
    assert_eq!(site.answer().await, Some(Some(5)));
}

#[tokio::test]
async fn reads_beyond_their_budget_are_refused_at_once_and_the_others_after_their_deadline() {
    let mut site = Site::new(7);
    site.queries.show(Seq::new(5));
    (0..QueryBudget::READS_EACH).for_each(|_| site.ask(None));
    assert_eq!(site.answer().await, None);
    site.ask(None);
    assert_eq!(site.answer().await, Some(None));
    while let Some(time) = site.answering.idle_for() {
        assert!(site.asked.recv_timeout(time).is_err());
        site.answering.go_on().unwrap();
    }
    assert_eq!(site.answer().await, Some(None));
    site.ask(None);
    assert_eq!(site.answer().await, None, "there is space again");
}
