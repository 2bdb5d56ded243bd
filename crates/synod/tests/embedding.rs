//! Services of one's own: what goes wrong is told to whoever can mend it, and harms nobody else.

use crate::support::{approved, synod, text};
use serde::{Deserialize, Serialize};
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use synod::cluster::{ClientFolder, ClientOptions, ReplicaFolder};
use synod::machine::{self, ReplicaOptions, StateMachine};
use synod::testing::{Cluster, Simulation};
use synod::{
    Bytes, CallError, Client, ClusterBuilder, Context, Counter, Failure, Map, Protocol, Replica, Service, Space,
};

/// Adds numbers, and does what no service should do, if its clients ask for it.
struct Tally {
    /// What this replica adds to each number by mistake.
    mistake: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Order {
    Add(u64),
    Panic,
    /// Keep the processor busy.
    Loop(Duration),
    /// Answer with as many bytes.
    Answer(usize),
    Seconds,
    Nanoseconds,
    HashMap,
    Memory,
}

const TOTAL: Counter = Counter::new("total");
const WORDS: Map<String, ()> = Map::new("words");

impl Service for Tally {
    const NAME: &'static str = "tally/1";
    type Operation = Order;
    type Answer = (u64, Vec<u8>);

    fn apply(&self, space: &mut Space<'_>, _: &Context, order: Order) -> (u64, Vec<u8>) {
        static MEMORY: AtomicU64 = AtomicU64::new(0);
        let since = || SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
        let number = match order {
            Order::Add(number) => TOTAL.add(space, number + self.mistake),
            Order::Panic => {
                TOTAL.add(space, 1_000);
                panic!("as asked")
            }
            Order::Loop(how_long) => {
                let begun = Instant::now();
                while begun.elapsed() < how_long {}
                0
            }
            Order::Answer(length) => return (TOTAL.add(space, 1_000), vec![0; length]),
            Order::Seconds => since().as_secs(),
            Order::Nanoseconds => since().subsec_nanos().into(),
            Order::HashMap => {
                let map: HashMap<u64, u64> = (0..64).map(|number| (number, number)).collect();
                map.into_keys().next().unwrap()
            }
            Order::Memory => MEMORY.fetch_add(1, Ordering::Relaxed),
        };
        (number, Vec::new())
    }
}

/// The same, under another name.
struct Other;

impl Service for Other {
    const NAME: &'static str = "tally/2";
    type Operation = Order;
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, _: Order) -> u64 {
        WORDS.insert(space, &"x".repeat(2_000), &());
        0
    }
}

fn simulate(order: Order) {
    let draw = move |random: &mut synod::testing::Random<'_>| match random.below(4) {
        0 => order.clone(),
        number => Order::Add(number),
    };
    Simulation::of(|| Tally { mistake: 0 }, draw).seeds(3).run();
}

#[test]
#[should_panic(expected = "seed 0, 4 replicas with speculative-pbft")]
fn a_simulation_finds_a_clock() {
    simulate(Order::Nanoseconds);
}

#[test]
#[should_panic(expected = "depends on something else than its arguments")]
fn a_simulation_finds_a_clock_of_whole_seconds() {
    simulate(Order::Seconds);
}

#[test]
#[should_panic(expected = "seed 0, 4 replicas with speculative-pbft")]
fn a_simulation_finds_an_order_that_is_random() {
    simulate(Order::HashMap);
}

#[test]
#[should_panic(expected = "seed 0, 4 replicas with speculative-pbft")]
fn a_simulation_finds_state_outside_the_space() {
    simulate(Order::Memory);
}

#[test]
#[should_panic(expected = "as asked")]
fn a_simulation_finds_a_panic() {
    simulate(Order::Panic);
}

#[test]
#[should_panic(expected = "the total is odd")]
fn a_simulation_finds_a_broken_invariant() {
    let even = |space: &Space<'_>| assert!(TOTAL.get(space).is_multiple_of(2), "the total is odd");
    Simulation::of(|| Tally { mistake: 0 }, |random| Order::Add(random.below(10))).always(even).run();
}

async fn add(client: &Client<Tally>, number: u64) -> u64 {
    client.call(Order::Add(number)).await.unwrap().0
}

#[tokio::test]
async fn what_a_service_does_wrong_has_an_answer_and_changes_nothing() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally { mistake: 0 });
    let client = cluster.client().await;
    assert_eq!(add(&client, 1).await, 1);
    assert_eq!(client.call(Order::Panic).await, Err(CallError::Failed(Failure::Panicked)));
    let too_long = client.call(Order::Answer(5 << 20)).await;
    assert!(matches!(too_long, Err(CallError::Failed(Failure::AnswerTooLong { .. }))), "{too_long:?}");
    assert_eq!(client.call(Order::Answer(100_000)).await.unwrap(), (1_001, vec![0; 100_000]));
    assert_eq!(client.read(Order::Loop(Duration::ZERO)).await.unwrap().0, 0, "it changes nothing");
    assert_eq!(client.read(Order::Panic).await, Err(CallError::Failed(Failure::Panicked)));
    let busy = client.call(Order::Loop(Duration::from_secs(3)));
    let (busy, other) = tokio::join!(busy, client.call(Order::Add(1)));
    assert_eq!((busy.unwrap().0, other.unwrap().0), (0, 1_002), "replicas wait for a slow operation");
}

#[tokio::test]
async fn clients_do_not_see_a_replica_that_computes_otherwise() {
    static STARTED: AtomicU64 = AtomicU64::new(0);
    // The second replica is wrong from the start.
    let mistaken = || Tally { mistake: u64::from(STARTED.fetch_add(1, Ordering::Relaxed) == 1) };
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), mistaken);
    let client = cluster.client().await;
    for total in 1..=300 {
        assert_eq!(add(&client, 1).await, total);
    }
}

#[tokio::test]
async fn a_crash_tolerant_cluster_needs_three_replicas() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().protocol(Protocol::Paxos), || Tally { mistake: 0 });
    let client = cluster.client().await;
    assert_eq!(add(&client, 1).await, 1);
    cluster.crash(0);
    assert_eq!(add(&client, 1).await, 2);
}

#[tokio::test]
async fn programs_of_another_service_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    let made = ClusterBuilder::edition_2028().create::<Tally>(folder.path().join("try")).unwrap();
    let refused = Client::<Other>::connect(&made.client).await.unwrap_err().to_string();
    let expected = "this program has the service `tally/2`, and this cluster runs `tally/1`: use the program that \
                    belongs to it";
    assert_eq!(refused, expected);
    let replica = Replica::open(&made.replicas[0]).unwrap();
    assert_eq!(replica.serve(Other, std::future::pending()).await.unwrap_err().to_string(), expected);

    let theirs = "this cluster runs the service `tally/1`";
    synod(&["start", "--dir", text(&made.replicas[0])]).expect(78, &[theirs]);
    synod(&["kv", "--dir", text(&made.client), "get", "a"]).expect(78, &[theirs]);
}

#[test]
fn the_command_makes_clusters_for_any_service() {
    let folder = tempfile::tempdir().unwrap();
    let dir = folder.path().join("try");
    let made = synod(&["genesis", "dev", "--dir", text(&dir), "--service", "tally/1", "--json"]).expect(0, &[]).json();
    assert_eq!(made["service"], "tally/1");
    assert_eq!(ClientFolder::open(dir.join("client")).unwrap().cluster().service.unwrap(), "tally/1");
    synod(&["genesis", "dev", "--dir", text(&dir), "--service", "two words"]).expect(64, &["1 to 64 letters"]);
}

#[test]
fn the_builder_makes_the_cluster_that_the_command_recommends() {
    let folder = tempfile::tempdir().unwrap();
    let by_command = folder.path().join("command");
    let options = ["--edition", "2028", "--service", "tally/1", "--base-port", "7700", "--dir", text(&by_command)];
    synod(&[&["genesis", "dev"], &options[..]].concat()).expect(0, &[]);
    let built = ClusterBuilder::edition_2028().first_port(7700).create::<Tally>(folder.path().join("built")).unwrap();

    // Keys and signatures are the only lines that may differ.
    let terms = |client: &std::path::Path| {
        let descriptor = std::fs::read_to_string(client.join("descriptor.toml")).unwrap();
        let has_key = |line: &str| line.split(|it: char| !it.is_ascii_hexdigit()).any(|word| word.len() >= 64);
        descriptor.lines().filter(|line| !has_key(line)).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(terms(&built.client), terms(&by_command.join("client")));
    assert!(terms(&built.client).contains(&"edition = 2028".to_owned()));
}

#[test]
fn the_builder_refuses_what_makes_no_cluster() {
    let folder = tempfile::tempdir().unwrap();
    let refusal = |builder: ClusterBuilder| builder.create::<Tally>(folder.path().join("try")).unwrap_err().to_string();
    let builder = ClusterBuilder::edition_2028;
    assert!(refusal(builder().clients(&["bob"])).contains("the operators are called"));
    assert!(refusal(builder().clients(&["../ann"])).contains("cannot be called"));
    assert!(refusal(builder().clients(&["ann", "ann"])).contains("needs a name"));
    assert!(refusal(builder().first_port(65_530)).contains("beyond port 65535"));
    assert!(refusal(builder().replicas(0)).contains("make no cluster"));
    assert!(!folder.path().join("try").exists());
}

#[tokio::test]
async fn a_cluster_of_the_edition_registers_clients_by_votes_and_outvotes_a_liar() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028().clients(&["ann"]), || Tally { mistake: 0 });
    cluster.corrupt(2, "lying-replies");
    assert_eq!(add(&cluster.client_named("ann").await, 1).await, 1);
    assert_eq!(add(&cluster.client_named("newcomer").await, 2).await, 3);
}

#[tokio::test]
async fn a_thousand_calls_wait_at_once_and_each_has_the_room_of_a_request() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally { mistake: 0 });
    let client = cluster.client().await;
    let bundled = client.bundled();
    let mut calls = tokio::task::JoinSet::new();
    for number in 0..1_000 {
        let client = if number < 800 { bundled.clone() } else { client.clone() };
        let order = if number < 3 { Order::Answer(2 << 20) } else { Order::Add(1_000) };
        calls.spawn(async move { client.call(order).await.unwrap().0 / 1_000 });
    }
    let mut totals = calls.join_all().await;
    totals.sort_unstable();
    assert!(totals.into_iter().eq(1..=1_000));

    cluster.crash(2);
    cluster.crash(3);
    assert_eq!(client.read_stale(Order::Loop(Duration::ZERO)).await.unwrap().0, 0, "two replicas are enough");
}

#[tokio::test]
async fn a_service_of_ones_own_goes_on_through_changes_of_its_protocol() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally { mistake: 0 });
    let (client, folder) = (cluster.client().await, cluster.client_folder().to_owned());
    for (round, protocol) in (1..).zip(["paxos", "byzantine-paxos"]) {
        assert_eq!(client.call(Order::Add(1)).await.unwrap().0, round);
        approved(&folder, &["--protocol", protocol])(&[]).expect(0, &[]);
    }
    (0..4).for_each(|replica| cluster.restart(replica));
    assert_eq!(client.call(Order::Add(1)).await.unwrap().0, 3);
    let described = ClientFolder::open(&folder).unwrap().cluster();
    assert_eq!((described.epoch, described.protocol), (2, Protocol::ByzantinePaxos));
}

#[tokio::test]
async fn a_client_counts_the_wrong_answers_of_a_liar_and_of_nobody_else() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally { mistake: 0 });
    cluster.corrupt(1, "lying-replies");
    let client = cluster.client().await;
    let begun = Instant::now();
    while client.wrong_answers()[1] < 5 {
        assert!(begun.elapsed() < Duration::from_secs(60), "the liar was not counted");
        client.call(Order::Add(1)).await.unwrap();
    }
    assert!(matches!(client.wrong_answers()[..], [0, _, 0, 0]));
}

#[test]
fn a_cluster_that_tolerates_no_fault_is_made_only_on_request() {
    let folder = tempfile::tempdir().unwrap();
    let three = ClusterBuilder::edition_2028().replicas(3);
    let refused = three.clone().create::<Tally>(folder.path());
    assert!(matches!(refused, Err(synod::Error::NoFaultTolerated(3))), "{refused:?}");
    assert_eq!(three.faults(0).create::<Tally>(folder.path()).unwrap().replicas.len(), 3);
}

#[tokio::test]
async fn the_builder_makes_every_protocol_and_the_folders_name_it_and_the_cluster() {
    use Protocol::{ByzantinePaxos, GuardedPaxos, LinearPbft, Paxos, Pbft, SpeculativePbft};
    for protocol in [SpeculativePbft, Pbft, LinearPbft, ByzantinePaxos, Paxos, GuardedPaxos] {
        let builder = ClusterBuilder::edition_2028().protocol(protocol).clients(&["ann", "ben"]);
        let cluster = Cluster::of(builder, || Tally { mistake: 0 });
        assert_eq!(add(&cluster.client().await, 1).await, 1);
        assert_eq!(add(&cluster.client_named("ben").await, 2).await, 3);

        let described = ClientFolder::open(cluster.client_folder()).unwrap().cluster();
        assert_eq!((described.protocol, described.faults), (protocol, 1));
        assert_eq!(described.replicas.len(), if protocol.survives_lies() { 4 } else { 3 });
        let status = synod(&["status", "--json", "--dir", text(cluster.client_folder())]).json();
        assert_eq!([&status["protocol"], &status["cluster"]], [protocol.name(), &described.name]);
    }
}

/// Stores an operation, and returns the one before it. It panics at an empty one.
struct Register;

impl StateMachine for Register {
    fn apply(&self, space: &mut Space<'_>, _: &machine::Context, operation: &Bytes) -> Bytes {
        let before = space.insert(b"value", operation).unwrap();
        assert!(!operation.is_empty());
        before.unwrap_or_default()
    }

    fn after_panic(&self) -> Option<Bytes> {
        Some("panicked".into())
    }
}

#[tokio::test]
async fn a_state_machine_with_its_own_encoding_is_replicated_and_called() {
    let folder = tempfile::tempdir().unwrap();
    let builder = ClusterBuilder::edition_2028().first_port(crate::support::free_ports(8));
    assert!(matches!(builder.clone().create_for("two words", &folder), Err(synod::Error::ServiceName(_))));
    let made = builder.create_for("register/1", &folder).unwrap();
    let (handle, shutdown) = machine::shutdown();
    let mut replicas = Vec::new();
    for dir in &made.replicas {
        let folder = ReplicaFolder::open(dir).unwrap();
        let shutdown = shutdown.clone();
        let run = move || machine::run_state_machine(&folder, Box::new(Register), ReplicaOptions::default(), shutdown);
        replicas.push(std::thread::spawn(run));
    }
    let client = machine::Client::connect(&ClientFolder::open(&made.client).unwrap(), ClientOptions::default()).await;
    for (operation, result) in [("first", ""), ("", "panicked"), ("second", "first")] {
        assert_eq!(client.call(operation.into()).await, Ok(result.into()));
    }
    handle.trigger();
    for replica in replicas {
        replica.join().unwrap().unwrap();
    }
}
