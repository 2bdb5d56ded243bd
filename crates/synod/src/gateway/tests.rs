//! A gateway on a real cluster, asked over HTTP.
#![allow(clippy::unwrap_used)]

mod outages;
mod public;
#[path = "../../examples/shapes/service.rs"]
mod shapes;
mod values;

use super::*;
use crate::testing::Cluster;
use crate::{Caller, ClusterBuilder, Context, Counter, Receipt, Remaining, Space, Timers};
use base64::prelude::{BASE64_STANDARD, Engine};
use serde::Deserialize;
use serde_json::{Value, json};
use std::thread::JoinHandle;
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::UnixStream;
use tokio::runtime::Builder;
use tokio::sync::oneshot;

const TOTAL: Counter = Counter::new("total");
const ADDED: Events<u64> = Events::new("added").keeping(3);
const TIMERS: Timers<u8> = Timers::new("timers");

struct Tally;

#[derive(Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
enum Order {
    Add { number: u64, note: Option<String> },
    Total,
    IsMe(Caller),
    Wait(u64),
}

#[derive(Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
enum Answer {
    Total(u64),
    Me(Caller, bool),
    Waiting(Option<Remaining>),
}

impl Service for Tally {
    const NAME: &'static str = "tally/1";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        match order {
            Order::Add { number, .. } => {
                ADDED.emit(space, &number);
                Answer::Total(TOTAL.add(space, number))
            }
            Order::Total => Answer::Total(TOTAL.get(space)),
            Order::IsMe(caller) => Answer::Me(context.caller(), caller == context.caller()),
            Order::Wait(seconds) => {
                TIMERS.set(space, &0, Duration::from_secs(seconds));
                Answer::Waiting(TIMERS.remaining(space, &0))
            }
        }
    }
}

/// A gateway on a Unix socket beside its client's folder. It has its own runtime, so that a crash ends all its tasks.
struct Served {
    socket: PathBuf,
    /// To drop this stops the gateway in good order.
    stop: Option<oneshot::Sender<()>>,
    crash: oneshot::Sender<()>,
    thread: JoinHandle<()>,
}

impl Served {
    async fn start<S>(cluster: &Cluster<S>) -> Self
    where
        S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>,
    {
        Self::in_folder::<S>(cluster.client_folder()).await
    }

    async fn in_folder<S>(folder: &Path) -> Self
    where
        S: Service<Operation: JsonSchema + Send + Sync, Answer: JsonSchema + Send>,
    {
        let socket = folder.with_file_name("socket");
        let gateway = Gateway::<S>::new(folder).events(&ADDED);
        let address = format!("unix:{}", socket.display());
        let gateway = gateway.listen(&address).monitored_at(&format!("{address}.monitoring"));
        let ((stop, stopped), (crash, crashed)) = (oneshot::channel(), oneshot::channel());
        let run = async {
            tokio::select! {
                ended = gateway.serve_until(async { _ = stopped.await }) => ended.unwrap(),
                _ = crashed => {}
            }
        };
        let thread = std::thread::spawn(|| Builder::new_current_thread().enable_all().build().unwrap().block_on(run));
        while UnixStream::connect(socket.with_extension("monitoring")).await.is_err() {
            assert!(!thread.is_finished());
            tokio::task::yield_now().await;
        }
        Self { socket, stop: Some(stop), crash, thread }
    }

    fn crash(self) {
        drop(self.crash);
        self.thread.join().unwrap();
    }

    async fn send(&self, head: &str, body: &[u8]) -> BufReader<UnixStream> {
        let (mut socket, (line, headers)) =
            (UnixStream::connect(&self.socket).await.unwrap(), head.split_once('\n').unzip());
        let (line, headers) = (line.unwrap_or(head), headers.map(|it| format!("{it}\r\n")).unwrap_or_default());
        let head = format!("{line} HTTP/1.0\r\n{headers}Content-Length: {}\r\n\r\n", body.len());
        // The gateway may refuse a body before all of it is sent.
        let _ = socket.write_all(&[head.as_bytes(), body].concat()).await;
        BufReader::new(socket)
    }

    async fn ask(&self, head: &str, body: impl AsRef<[u8]>) -> (u16, Value) {
        json_of(self.send(head, body.as_ref()).await).await
    }
}

async fn text_of(mut response: BufReader<UnixStream>) -> (u16, String) {
    let mut text = Vec::new();
    let _ = response.read_to_end(&mut text).await;
    let text = String::from_utf8(text).unwrap();
    (text[9..12].parse().unwrap(), text.split_once("\r\n\r\n").unwrap().1.to_owned())
}

async fn json_of(response: BufReader<UnixStream>) -> (u16, Value) {
    let (status, text) = text_of(response).await;
    (status, serde_json::from_str(&text).unwrap())
}

fn add(number: u64) -> String {
    json!({ "operation": { "Add": { "number": number } } }).to_string()
}

fn total(total: u64) -> (u16, Value) {
    (200, json!({ "answer": { "Total": total } }))
}

const READ_TOTAL: &str = r#"{"operation": "Total"}"#;

#[tokio::test]
async fn calls_reads_receipts_timers_and_events_are_right_although_a_replica_lies() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    cluster.corrupt(1, "lying-replies");
    let served = Served::start(&cluster).await;
    assert_eq!(served.ask("POST /v1/call", add(2)).await, total(2));
    assert_eq!(served.ask("POST /v1/read", add(2)).await.0, 422);
    assert_eq!(served.ask("POST /v1/read", format!("\u{feff}{READ_TOTAL}")).await, total(2));
    let me = format!("{:#}", cluster.client().await.caller());
    let asked = json!({ "operation": { "IsMe": me } }).to_string();
    assert_eq!(served.ask("POST /v1/read", asked).await.1["answer"]["Me"], json!([me, true]));

    let receipt = served.ask("POST /v1/call-with-receipt", add(3)).await.1["receipt"].take();
    let receipt = Receipt::from_bytes(BASE64_STANDARD.decode(receipt.as_str().unwrap()).unwrap());
    let descriptor = cluster.client_folder().join("descriptor.toml");
    let proved = receipt.verify_allowing::<Tally>(descriptor, &[crate::Weakness::Development]).unwrap();
    assert_eq!(proved.answer, Answer::Total(5));

    let waiting = served.ask("POST /v1/call", r#"{"operation": {"Wait": 9000}}"#).await.1["answer"]["Waiting"].take();
    let mut left = 9_000_000;
    while left == 9_000_000 {
        left = served.ask("POST /v1/time-left", waiting.to_string()).await.1["milliseconds"].as_u64().unwrap();
    }
    assert!((8_900_000..9_000_000).contains(&left), "{left}");

    let mut resumed = served.send("GET /v1/events/added?after=0\nLast-Event-ID: 1", b"").await.lines();
    for number in [4, 5] {
        served.ask("POST /v1/call", add(number)).await;
    }
    let mut late = served.send("GET /v1/events/added", b"").await.lines();
    for (lines, expected) in
        [(&mut resumed, "id: 2 data: 3 id: 3 data: 4"), (&mut late, "id: 1 event: missed id: 2 data: 3")]
    {
        let mut seen = Vec::new();
        while seen.len() < 4 {
            let line = lines.next_line().await.unwrap().unwrap();
            let is_wanted = ["id:", "event:", "data:"].iter().any(|it| line.starts_with(it)) && !line.contains('"');
            seen.extend(is_wanted.then_some(line));
        }
        assert_eq!(seen.join(" "), expected);
    }
    assert_eq!(served.ask("GET /v1/events/added?after=9", "").await.0, 400);
    let description = served.ask("GET /openapi.json", "").await.1;
    assert_eq!(description["components"]["schemas"]["Caller"]["type"], "string");
    assert_eq!(description["components"]["schemas"]["OrderAddFields"]["required"], json!(["number"]));
}

#[tokio::test]
async fn a_call_with_a_key_is_executed_once_across_lost_connections_and_restarts() {
    let (cluster, keyed) =
        (Cluster::of(ClusterBuilder::edition_2028(), || Tally), "POST /v1/call\nIdempotency-Key: first");
    let served = Served::start(&cluster).await;
    drop(served.send(keyed, add(1).as_bytes()).await);
    assert_eq!(tokio::join!(served.ask(keyed, add(1)), served.ask(keyed, add(1))), (total(1), total(1)));
    served.crash();

    let served = Served::start(&cluster).await;
    assert_eq!(served.ask(keyed, add(1)).await, total(1));
    assert_eq!(served.ask(keyed, format!(" {} ", add(1))).await, total(1));
    assert_eq!(served.ask(keyed, r#"{"operation": {"Add": {"note": null, "number": "1"}}}"#).await, total(1));
    assert_eq!(served.ask(keyed, add(2)).await.0, 409);
    assert_eq!(served.ask(keyed, " ".repeat(9 << 20)).await.1["outcome"], "unknown");
    assert_eq!(served.ask("POST /v1/call\nIdempotency-Key: second", add(1)).await, total(2));
}

#[tokio::test]
async fn bad_requests_are_refused_with_their_field_and_change_nothing() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let served = Served::start(&cluster).await;
    let noted = |bytes| json!({ "operation": { "Add": { "number": 1, "note": "x".repeat(bytes) } } }).to_string();
    let utf16: Vec<u8> = READ_TOTAL.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let cases: [(Vec<u8>, u16, &str, &str); 10] = [
        (b"".into(), 400, ".", "EOF"),
        (br#"{"operation": "Subtract"}"#.into(), 400, "operation", "unknown variant `Subtract`"),
        (br#"{"operation": {"Add": {"number": -1}}}"#.into(), 400, "operation.Add.number", "expected u64"),
        (br#"{"operation": {"Add": {"number": 1, "nite": ""}}}"#.into(), 400, "operation.Add.nite", "no such field"),
        (br#"{"operation": {"IsMe": "ann"}}"#.into(), 400, "operation.IsMe", "64 hexadecimal digits"),
        (format!("{} 1", add(1)).into(), 400, ".", "trailing"),
        (format!(r#"{{"operation": {}"#, "[".repeat(100_000)).into(), 400, "operation", "expected"),
        (utf16, 400, ".", "UTF-8"),
        (noted(2 << 20).into(), 413, "operation", "an encoded operation has at most"),
        (noted(9 << 20).into(), 413, "operation", "a body has at most"),
    ];
    for (body, status, field, cause) in cases {
        let (found, reply) = served.ask("POST /v1/call", body).await;
        assert_eq!(
            (found, &reply["field"], &reply["outcome"]),
            (status, &json!(field), &json!("not_executed")),
            "{reply}"
        );
        assert!(reply["cause"].as_str().unwrap().contains(cause), "{reply}");
    }
    assert_eq!(served.ask("POST /v1/call\nOrigin: https://other.example", add(1)).await.0, 403);
    assert_eq!(served.ask("GET /v1/call", "").await.0, 404);
    assert_eq!(served.ask("POST /v1/read", READ_TOTAL).await, total(0));
}

#[tokio::test]
async fn other_machines_are_served_without_tls_only_on_request() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let gateway = |address| Gateway::<Tally>::new(cluster.client_folder()).listen(address);
    let public = || PublicGateway::<Tally>::new(cluster.client_folder()).listen("0.0.0.0:0");
    let is_refused = |started: Result<(), GatewayError>, remedy| started.unwrap_err().to_string().contains(remedy);
    let at_once = || std::future::ready(());

    let shared = tokio::spawn(gateway("0.0.0.0:0").allow_plaintext().serve()).await.unwrap();
    assert!(is_refused(shared, "shared_as"));
    assert!(is_refused(gateway("0.0.0.0:0").shared_as("a").serve_until(at_once()).await, "allow_plaintext"));
    assert!(is_refused(public().carrying_users().serve_until(at_once()).await, "allow_plaintext"));
    gateway("127.0.0.1:0").shared_as("a").serve_until(at_once()).await.unwrap();
    let asked_for = gateway("0.0.0.0:0").shared_as("a").allow_plaintext();
    for reach in [asked_for.reach(), public().reach(), public().carrying_users().allow_plaintext().reach()] {
        assert_eq!(reach.refusal(), None);
    }
}

#[tokio::test]
async fn no_gateway_starts_with_the_key_of_an_administrator_or_of_a_replica() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    for (folder, whose) in [("alice/client", "an administrator's key"), ("replica-0/client", "a replica's own key")] {
        let folder = cluster.client_folder().with_file_name(folder);
        let private = Gateway::<Tally>::new(&folder).listen("127.0.0.1:0").serve_until(async {}).await;
        let public = PublicGateway::<Tally>::new(&folder).listen("127.0.0.1:0").serve_until(async {}).await;
        for started in [private, public] {
            assert!(matches!(&started, Err(GatewayError::UnfitKey(why)) if why.contains(whose)), "{started:?}");
        }
    }
}

#[test]
fn a_name_that_was_made_to_resolve_to_the_gateway_is_refused() {
    let is_served = |name: &'static str, value: &str| {
        let request = hyper::Request::builder().header(name, value).body(()).unwrap();
        synod_net::http::web_pages::refusal(&request, Some(&["gateway.example".to_owned()])).is_none()
    };
    assert!(["localhost:1", "127.0.0.1:1", "[::1]:1", "GATEWAY.example"].iter().all(|host| is_served("host", host)));
    assert!(
        !["other.example:1", "localhost.other.example", "0.0.0.0:1", ""].iter().any(|host| is_served("host", host))
    );
    assert!(is_served("sec-fetch-site", "none") && !is_served("sec-fetch-site", "same-site"));
}

#[tokio::test]
async fn a_hundred_chunked_calls_are_served_at_once() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let (served, mut calls) = (Served::start(&cluster).await, Vec::new());
    let head = "POST /v1/call HTTP/1.1\r\nConnection: close\r\nTransfer-Encoding: chunked\r\n\r\n";
    for _ in 0..100 {
        let mut socket = UnixStream::connect(&served.socket).await.unwrap();
        socket.write_all(format!("{head}{:x}\r\n{READ_TOTAL}\r\n", READ_TOTAL.len()).as_bytes()).await.unwrap();
        calls.push(socket);
    }
    for mut socket in calls.into_iter().rev() {
        socket.write_all(b"0\r\n\r\n").await.unwrap();
        assert_eq!(json_of(BufReader::new(socket)).await, total(0));
    }
}

#[test]
fn only_what_passes_by_itself_asks_for_a_repetition() {
    use crate::CallError::{Failed, NotExecuted, NotUnderstood, RefusedOrForgotten, Unknown};
    let too_long = |bytes| Failed(crate::Failure::AnswerTooLong { bytes, room: 1 << 16 });
    for (error, expected) in [
        (Unknown, json!([424, "unknown", false])),
        (NotExecuted(String::new()), json!([503, "not_executed", true])),
        (too_long(1 << 20), json!([503, "not_executed", true])),
        (too_long(5 << 20), json!([422, "not_executed", false])),
        (RefusedOrForgotten, json!([424, "unknown", false])),
        (NotUnderstood, json!([410, "executed", false])),
    ] {
        let reply = reply::Reply::of_call(&error, &revocation::Revocation::default());
        let body: Value = serde_json::from_slice(&reply.body).unwrap();
        assert_eq!(json!([reply.status.as_u16(), body["outcome"], body["retry"]]), expected);
    }
}

#[tokio::test(start_paused = true)]
async fn callers_are_told_to_give_up_only_when_the_refusal_of_their_key_lasts() {
    for (seconds, is_refused, status) in [(10, true, 503), (40, false, 503), (40, true, 403)] {
        let revocation = revocation::Revocation::default();
        tokio::time::timeout(Duration::from_secs(seconds), revocation.clone().watch(|| is_refused)).await.unwrap_err();
        assert_eq!(reply::Reply::of_read(&crate::CallError::Unknown, &revocation).status, status);
    }
}

#[test]
fn a_request_that_the_replicas_have_forgotten_is_never_signed_anew() {
    use crate::client::stored::Fate;
    use synod_state::Refusal::{SessionEvicted, Stale};
    for refusal in [Stale { floor: Default::default() }, SessionEvicted { highest: Default::default() }] {
        assert!(matches!(Fate::<()>::of(&synod_client_logic::Outcome::Rejected(refusal), None), Fate::Forgotten));
    }
}
