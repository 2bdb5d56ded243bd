//! Which operations are sent together and when, and that every caller gets its own result: first with a simulated
//! cluster that the test controls, then with real replicas.
#![allow(clippy::unwrap_used)]

use super::packer::{QUEUE_BYTES, QUEUE_OPERATIONS};
use super::*;
use crate::ClientOptions;
use crate::fixture::{Site, soon};
use std::collections::BTreeSet;
use synod_folders::ClientFolder;
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::request::MAX_OPERATIONS;
use synod_kernel::signature::Author;
use synod_kernel::{
    ClientId, Digest, Domain, Epoch, Faults, Membership, ReplicaId, Reply, RequestId, RequestKey, Seq, SessionId, View,
};
use synod_state::Refusal;
use synod_testkit::symbolic::Referee;
use tokio::sync::{Notify, Semaphore, mpsc, oneshot};
use tokio::task::{JoinHandle, yield_now};

type Answered = Result<OperationOutcome, ClientError>;

/// A request whose outcome the test decides.
struct Asked {
    operations: Vec<Bytes>,
    answer: oneshot::Sender<Result<Outcome, ClientError>>,
}

impl Asked {
    /// Executes the request: the result of each operation is the operation in brackets.
    fn commit(self) {
        let results = self.operations.iter().map(result_of).collect();
        let outcome = Outcome::Committed { seq: Seq::new(1), results, certificate: certificate() };
        self.answer.send(Ok(outcome)).unwrap();
    }

    fn names(&self) -> Vec<String> {
        self.operations.iter().map(|operation| String::from_utf8(operation.to_vec()).unwrap()).collect()
    }
}

fn result_of(operation: &Bytes) -> Bytes {
    [b"<", &operation[..], b">"].concat().into()
}

/// Signatures of two of four replicas.
fn certificate() -> AnswerCertificate {
    let members = Membership::new(4, Faults::Byzantine(1)).unwrap();
    let domain = Domain { cluster: Digest::of("test cluster", b""), epoch: Epoch::new(0) };
    let referee = Referee::new(1, members, []);
    let key = RequestKey { client: ClientId::new([1; 32]), session: SessionId::new(1), id: RequestId::new(1) };
    let replies = [0, 1].map(|replica| {
        let signer = referee.signer(Author::Replica(ReplicaId::new(replica)));
        Reply::sign(View::new(0), key, Seq::new(1), Bytes::new(), &domain, &signer)
    });
    AnswerCertificate::gather(replies[0].answer(), &replies, &members).unwrap()
}

#[derive(Clone)]
struct Scripted(mpsc::UnboundedSender<Asked>);

impl Carrier for Scripted {
    type Operation = Bytes;
    type Outcome = OperationOutcome;
    type Turn = ();

    async fn turn(&self) {}

    async fn carry(&self, operations: &[Bytes]) -> Result<Vec<OperationOutcome>, ClientError> {
        let (answer, answered) = oneshot::channel();
        self.0.send(Asked { operations: operations.to_vec(), answer }).unwrap();
        Ok(OperationOutcome::of_all(answered.await.unwrap()?, operations.len()))
    }

    fn is_near(&self) -> bool {
        false
    }
}

/// A bundler, and the requests that it sends.
fn scripted(requests_max: usize) -> (Bundler<Scripted>, mpsc::UnboundedReceiver<Asked>) {
    let (bundler, packer) = Bundler::open();
    let (asked, requests) = mpsc::unbounded_channel();
    tokio::spawn(Worker::new(Scripted(asked), requests_max, packer).run());
    (bundler, requests)
}

/// A task that waits for the outcome of one operation.
fn ask<C>(bundler: &Bundler<C>, operation: impl Into<Bytes>) -> JoinHandle<Answered>
where
    C: Carrier<Operation = Bytes, Outcome = OperationOutcome>,
{
    let (bundler, operation) = (bundler.clone(), operation.into());
    tokio::spawn(async move { bundler.call(operation).await })
}

/// Runs every task of this thread until it waits.
async fn let_tasks_run() {
    for _ in 0..64 {
        yield_now().await;
    }
}

#[tokio::test]
async fn operations_that_come_while_requests_are_in_flight_leave_together_and_each_gets_its_own_outcome() {
    let (bundler, mut requests) = scripted(2);
    let first = ask(&bundler, "a");
    let one = soon(requests.recv()).await.unwrap();
    assert_eq!(one.names(), ["a"], "an operation on an idle handle leaves at once");
    let second = ask(&bundler, "b");
    let two = soon(requests.recv()).await.unwrap();
    assert_eq!(two.names(), ["b"]);

    let others: Vec<_> = ["c", "d", "e"].into_iter().map(|name| ask(&bundler, name)).collect();
    let_tasks_run().await;
    assert!(requests.try_recv().is_err(), "two requests are in flight");
    two.commit();
    let three = soon(requests.recv()).await.unwrap();
    assert_eq!(three.names(), ["c", "d", "e"]);
    three.commit();
    one.commit();
    assert_eq!(first.await.unwrap().unwrap().result().unwrap(), "<a>");
    assert_eq!(second.await.unwrap().unwrap().result().unwrap(), "<b>");
    for (index, (task, expected)) in others.into_iter().zip(["<c>", "<d>", "<e>"]).enumerate() {
        let outcome = task.await.unwrap().unwrap();
        assert_eq!((outcome.result().unwrap().as_ref(), outcome.index()), (expected.as_bytes(), index));
    }
}

#[tokio::test]
async fn those_who_are_told_and_ask_again_leave_together() {
    let (bundler, mut requests) = scripted(1);
    let ask_twice = |name: &'static str| {
        let bundler = bundler.clone();
        tokio::spawn(async move {
            for _ in 0..2 {
                bundler.call(Bytes::from(name)).await.unwrap();
            }
        })
    };
    ask_twice("a");
    soon(requests.recv()).await.unwrap().commit();
    for name in ["b", "c"] {
        ask_twice(name);
    }
    let together = soon(requests.recv()).await.unwrap();
    assert_eq!(together.names(), ["b", "c", "a"], "who was told went on before the next bundle was made");
    together.commit();
    assert_eq!(soon(requests.recv()).await.unwrap().names(), ["b", "c"]);
}

#[tokio::test]
async fn a_bundle_keeps_the_bounds_of_a_request_and_the_order() {
    let (bundler, mut requests) = scripted(1);
    ask(&bundler, "first");
    let in_flight = soon(requests.recv()).await.unwrap();
    let small = MAX_OPERATIONS + 1;
    (0..small).for_each(|number| drop(ask(&bundler, number.to_string())));
    let_tasks_run().await;
    in_flight.commit();
    let full = soon(requests.recv()).await.unwrap();
    assert_eq!(full.names(), (0..MAX_OPERATIONS).map(|number| number.to_string()).collect::<Vec<_>>());
    let large = vec![b'x'; MAX_REQUEST_BYTES - 3];
    for operation in [large.clone(), b"fit".to_vec(), b"last".to_vec()] {
        ask(&bundler, operation);
        let_tasks_run().await;
    }
    full.commit();
    let rest = soon(requests.recv()).await.unwrap();
    assert_eq!(rest.names(), [MAX_OPERATIONS.to_string()], "the large one does not fit beside it");
    rest.commit();
    let large_one = soon(requests.recv()).await.unwrap();
    assert_eq!(large_one.operations, [Bytes::from(large), Bytes::from("fit")]);
    large_one.commit();
    assert_eq!(soon(requests.recv()).await.unwrap().names(), ["last"]);
}

#[tokio::test]
async fn who_stops_waiting_takes_back_what_has_not_left() {
    let (bundler, mut requests) = scripted(1);
    ask(&bundler, "first");
    let in_flight = soon(requests.recv()).await.unwrap();
    let gone = ask(&bundler, "gone");
    let_tasks_run().await;
    gone.abort();
    let_tasks_run().await;
    let stays = ask(&bundler, "stays");
    let_tasks_run().await;
    in_flight.commit();
    let next = soon(requests.recv()).await.unwrap();
    assert_eq!(next.names(), ["stays"]);
    next.commit();
    assert_eq!(stays.await.unwrap().unwrap().result().unwrap(), "<stays>");
    assert_eq!(bundler.inlet.room(), QUEUE_BYTES, "all permits were given back");
}

#[tokio::test]
async fn a_request_without_an_answer_frees_its_slot_when_its_last_caller_has_left() {
    let (bundler, mut requests) = scripted(2);
    let [gone, stays] = ["gone", "stays"].map(|name| ask(&bundler, name));
    let awaited = soon(requests.recv()).await.unwrap();
    assert_eq!(awaited.names(), ["gone", "stays"]);
    let (begun, alone) = (std::time::Instant::now(), ask(&bundler, "alone"));
    let unanswered = soon(requests.recv()).await.unwrap();
    gone.abort();
    alone.abort();
    ask(&bundler, "next");
    let next = soon(requests.recv()).await.unwrap();
    assert_eq!(next.names(), ["next"]);
    assert!(unanswered.answer.is_closed() && begun.elapsed().as_millis() >= 500);
    awaited.commit();
    assert_eq!(stays.await.unwrap().unwrap().result().unwrap(), "<stays>");
}

#[tokio::test]
async fn the_operations_of_a_bundle_share_its_outcome_and_no_others_do() {
    let (bundler, mut requests) = scripted(2);
    let first = ask(&bundler, "first");
    let one = soon(requests.recv()).await.unwrap();
    let second = ask(&bundler, "second");
    let two = soon(requests.recv()).await.unwrap();
    let third = [ask(&bundler, "x"), ask(&bundler, "y")];
    let_tasks_run().await;
    one.answer.send(Ok(Outcome::Unknown)).unwrap();
    let three = soon(requests.recv()).await.unwrap();
    assert_eq!(three.names(), ["x", "y"], "nothing is asked again by itself");
    let too_far = Outcome::Rejected(Refusal::TooFarAhead);
    three.answer.send(Ok(too_far.clone())).unwrap();
    two.commit();
    let outcome = first.await.unwrap().unwrap();
    assert_eq!((outcome.request(), outcome.result()), (&Outcome::Unknown, None));
    assert_eq!(second.await.unwrap().unwrap().result().unwrap(), "<second>");
    for task in third {
        assert_eq!(*task.await.unwrap().unwrap().request(), too_far);
    }
}

#[tokio::test]
async fn a_full_session_is_waited_for_while_a_request_is_in_flight() {
    let busy = Err(ClientError::Submit(SubmitError::Busy { outstanding: 64 }));
    let (bundler, mut requests) = scripted(2);
    let first = ask(&bundler, "first");
    let one = soon(requests.recv()).await.unwrap();
    let second = ask(&bundler, "second");
    let two = soon(requests.recv()).await.unwrap();
    two.answer.send(busy.clone()).unwrap();
    let third = ask(&bundler, "third");
    let_tasks_run().await;
    assert!(requests.try_recv().is_err(), "there was no capacity, and nothing has become of the first");
    one.commit();
    let again = soon(requests.recv()).await.unwrap();
    assert_eq!(again.names(), ["second"]);
    let last = soon(requests.recv()).await.unwrap();
    assert_eq!(last.names(), ["third"], "what came later leaves later");
    last.commit();
    assert!(third.await.unwrap().is_ok());
    again.answer.send(busy.clone()).unwrap();
    assert_eq!(second.await.unwrap(), busy.map(|_: Outcome| unreachable!()), "nothing of ours can free capacity");
    assert!(first.await.unwrap().is_ok());
}

#[tokio::test]
async fn what_waits_is_bounded_and_what_cannot_be_sent_is_refused() {
    let (bundler, packer) = Bundler::open();
    let large = || vec![b'x'; MAX_REQUEST_BYTES];
    let tasks: Vec<_> = (0..3).map(|_| ask(&bundler, large())).collect();
    let_tasks_run().await;
    assert_eq!(bundler.inlet.room(), 0);
    assert_eq!(packer.waiting(), 2, "the third waits for capacity");
    let (asked, mut requests) = mpsc::unbounded_channel();
    tokio::spawn(Worker::new(Scripted(asked), 0, packer).run());
    for _ in 0..3 {
        let request = soon(requests.recv()).await.unwrap();
        assert_eq!(request.operations.len(), 1);
        request.commit();
    }
    for task in tasks {
        assert!(task.await.unwrap().is_ok());
    }
    let too_large = bundler.call(Bytes::from(vec![0; MAX_REQUEST_BYTES + 1])).await.unwrap_err();
    assert_eq!(too_large, ClientError::Submit(SubmitError::Request(RequestError::TooLarge(MAX_REQUEST_BYTES + 1))));
    assert!(requests.try_recv().is_err());
}

#[tokio::test]
async fn small_operations_are_bounded_by_their_number_and_hear_when_the_packer_ends() {
    let (bundler, packer) = Bundler::<Scripted>::open();
    let tasks: Vec<_> = (0..=QUEUE_OPERATIONS).map(|_| ask(&bundler, "small")).collect();
    soon(async {
        while packer.waiting() < QUEUE_OPERATIONS {
            yield_now().await;
        }
    })
    .await;
    let_tasks_run().await;
    assert_eq!(packer.waiting(), QUEUE_OPERATIONS);
    drop(packer);
    for task in tasks {
        assert_eq!(soon(task).await.unwrap(), Err(ClientError::Ended));
    }
}

#[tokio::test]
async fn what_was_taken_in_leaves_when_the_last_handle_is_gone() {
    let (bundler, mut requests) = scripted(1);
    ask(&bundler, "first");
    let one = soon(requests.recv()).await.unwrap();
    let second = ask(&bundler, "second");
    let_tasks_run().await;
    drop(bundler);
    one.commit();
    soon(requests.recv()).await.unwrap().commit();
    assert!(second.await.unwrap().is_ok());
    assert!(soon(requests.recv()).await.is_none(), "the task has ended");
}

#[tokio::test]
async fn real_replicas_execute_every_operation_once() {
    let site = Site::new();
    let running: Vec<_> = (0..4).map(|position| site.start(position)).collect();
    let folder = ClientFolder::open(&site.made.client).unwrap();
    let client = soon(Client::connect(&folder, ClientOptions::default())).await;
    let bundler = Bundler::new(client, Bundler::USUAL_REQUESTS);
    let tasks: Vec<_> = (0..300).map(|_| ask(&bundler, "count")).collect();
    let (mut counts, mut requests) = (BTreeSet::new(), 0);
    for task in tasks {
        let outcome = soon(task).await.unwrap().unwrap();
        assert!(matches!(outcome.request(), Outcome::Committed { .. }), "{outcome:?}");
        counts.insert(u64::from_le_bytes(outcome.result().unwrap()[..].try_into().unwrap()));
        requests += usize::from(outcome.index() == 0);
    }
    assert_eq!(counts, (1..=300).collect());
    assert!(requests < 100, "{requests} requests for 300 operations that came together");
    running.into_iter().for_each(|replica| replica.end().unwrap());
}

/// Sends a request whenever it gets a permit, and answers each operation with all operations of that request.
#[derive(Clone)]
struct InTurns {
    permits: Arc<Semaphore>,
    waits: Arc<Notify>,
}

impl Carrier for InTurns {
    type Operation = &'static str;
    type Outcome = String;
    type Turn = ();

    async fn turn(&self) {
        self.waits.notify_one();
        self.permits.acquire().await.unwrap().forget();
    }

    async fn carry(&self, operations: &[&'static str]) -> Result<Vec<String>, ClientError> {
        Ok(vec![operations.join(" "); operations.len()])
    }

    fn is_near(&self) -> bool {
        true
    }
}

#[tokio::test]
async fn an_operation_that_is_cancelled_while_its_request_waits_for_a_turn_is_not_sent() {
    let carrier = InTurns { permits: Arc::new(Semaphore::new(0)), waits: Arc::default() };
    let bundler = Bundler::new(carrier.clone(), 1);
    let cancelled = bundler.inlet.add("cancelled").await.unwrap();
    let awaited = bundler.inlet.add("awaited").await.unwrap();
    carrier.waits.notified().await;
    drop(cancelled);
    carrier.permits.add_permits(1);
    assert_eq!(awaited.await.unwrap().unwrap(), "awaited");
}
