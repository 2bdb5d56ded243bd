//! Services of one's own over the years: users, timers, events, backups, and new versions.

mod beginning;
mod budgets;
mod declarations;
mod decoding;
mod defects;
mod diverging;
mod lost_rules;
mod lost_timers;
mod metrics;
mod privacy;
mod shapes;
mod users;
mod versions;

use crate::support::{Ended, approved, synod, text};
use serde::{Deserialize, Serialize};
use std::hash::{BuildHasher, RandomState};
use std::path::Path;
use std::time::{Duration, Instant};
use synod::cluster::{ClientFolder, Protocol, ReplicaFolder};
use synod::testing::{Cluster, Simulation, Single};
use synod::{
    CallError, Caller, Client, ClusterBuilder, Context, Events, Failure, FollowError, Map, Service, Space, Timer,
    Timers,
};

/// Notes that clients write, and that vanish after some time.
struct Notes(&'static str);

#[derive(Clone, Debug, Serialize, Deserialize)]
enum Order {
    Write(String),
    Expire(String, Duration),
    List,
    WhoAmI,
    /// Writes a value that depends on the random seed of a hash table.
    Shuffle,
    /// Writes a value whose type postcard cannot decode.
    Untagged,
}

#[derive(Debug, PartialEq, Serialize, Deserialize)]
enum Answer {
    Done,
    Notes(Vec<String>),
    You(Caller, String),
}

#[derive(Serialize, Deserialize)]
#[serde(untagged)]
enum Untagged {
    Number(u64),
}

const NOTES: Map<String, u64> = Map::new("notes");
const EXPIRY: Timers<String> = Timers::new("expiry");
const NEWS: Events<String> = Events::new("news").keeping(5);

impl Service for Notes {
    const NAME: &'static str = "notes/1";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        match order {
            Order::Write(note) => {
                let number = NEWS.emit(space, &note);
                NOTES.insert(space, &note, &number);
            }
            Order::Expire(note, after) => EXPIRY.set(space, &note, after),
            Order::List => return Answer::Notes(NOTES.iter(space).map(|(note, _)| note).collect()),
            Order::WhoAmI => return Answer::You(context.caller(), context.name().to_owned()),
            Order::Shuffle => NOTES.insert(space, "first", &RandomState::new().hash_one(0)),
            Order::Untagged => Map::<u8, _>::new("odd").insert(space, &0, &Untagged::Number(1)),
        }
        Answer::Done
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        let note = EXPIRY.key(timer).unwrap();
        NOTES.remove(space, &note);
        assert_ne!(note, "cursed");
        NEWS.emit(space, &format!("no {note}"));
        if note == "again" {
            EXPIRY.set(space, &note, Duration::from_secs(1));
        }
    }

    fn may_follow(&self, _: &Space<'_>, context: &Context, _: &str) -> bool {
        context.name() != "eve"
    }

    fn implementation(&self) -> &str {
        self.0
    }
}

fn notes() -> Notes {
    Notes("")
}

fn listed(notes: &[&str]) -> Result<Answer, CallError> {
    Ok(Answer::Notes(notes.iter().map(|note| (*note).to_owned()).collect()))
}

async fn write(client: &Client<Notes>, notes: &[&str]) {
    for note in notes {
        assert_eq!(client.call(Order::Write((*note).to_owned())).await, Ok(Answer::Done));
    }
}

/// Asserts that a command has ended with this code, and has printed these words.
fn prints(ended: Ended, code: i32, words: &[&str]) {
    let output = ended.expect(code, &[]).output;
    assert!(words.iter().all(|words| output.contains(words)), "{words:?} are not all in {output}");
}

/// The folder of the cluster that a client's folder is in.
fn home(client: &Path) -> &Path {
    client.parent().unwrap()
}

#[tokio::test]
async fn the_key_of_a_replica_gets_no_receipt_for_an_operation_of_the_service() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), notes);
    let clock = synod_folders::ClientFolder::open(&home(cluster.client_folder()).join("replica-0/client")).unwrap();
    let client = synod_client::Client::connect(&clock, Default::default()).await;
    let operation = postcard::to_vec(&Order::List).unwrap().into();
    let (_, proved) = client.call_with_receipt(vec![operation], Default::default()).await.unwrap();
    let receipt = synod::Receipt::from_bytes(proved.unwrap().proof().to_file());
    let descriptor = cluster.client_folder().join("descriptor.toml");
    let verified = receipt.verify_allowing::<Notes>(descriptor, &synod::Weakness::ALL);
    assert!(matches!(verified, Err(synod::ReceiptError::NotUnderstood)), "{verified:?}");
}

#[tokio::test]
async fn a_service_knows_its_clients_and_a_read_refuses_to_write() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    let ann = cluster.client_named("ann").await;
    let ben = cluster.client_named("ben").await;
    assert_ne!(ann.caller(), ben.caller());
    assert_eq!(ann.call(Order::WhoAmI).await, Ok(Answer::You(ann.caller(), "ann".into())));
    assert_eq!(
        cluster.client_named("ben").await.read(Order::WhoAmI).await,
        Ok(Answer::You(ben.caller(), "ben".into()))
    );
    assert!(matches!(cluster.client().await.call(Order::WhoAmI).await, Ok(Answer::You(_, name)) if name == "client"));

    assert_eq!(ann.read(Order::Write("a".into())).await, Err(Failure::NotReadOnly.into()));
    assert_eq!(ann.read_stale(Order::Write("a".into())).await, Err(Failure::NotReadOnly.into()));
    assert_eq!(ann.call(Order::Untagged).await, Err(Failure::Panicked.into()));
    assert_eq!(ann.read(Order::List).await, listed(&[]));
    let refused = cluster.client_named("eve").await.follow(&NEWS, 0).next().await;
    assert_eq!(refused, Err(FollowError::Call(Failure::NotPermitted.into())));
}

#[tokio::test]
async fn a_follower_gets_every_event_once_or_learns_what_it_has_missed() {
    for (protocol, replicas) in [(Protocol::Pbft, 4), (Protocol::Paxos, 3)] {
        let mut cluster = Cluster::of(ClusterBuilder::edition_2028().protocol(protocol).replicas(replicas), notes);
        let client = cluster.client().await;
        let (mut waiting, mut slow) = (client.follow(&NEWS, 0), client.follow(&NEWS, 0));
        let (first, ()) = tokio::join!(waiting.next(), write(&client, &["a"]));
        assert_eq!(first, Ok((1, "a".into())));
        cluster.crash(1);
        write(&client, &["b", "c", "d", "e", "f"]).await;
        for expected in (2..).zip(["b", "c", "d", "e", "f"].map(String::from)) {
            assert_eq!(waiting.next().await, Ok(expected));
        }
        assert_eq!(slow.next().await, Err(FollowError::Missed { until: 1 }));
        assert_eq!(slow.next().await, Ok((2, "b".into())));
        assert_eq!(client.follow(&NEWS, 5).next().await, Ok((6, "f".into())));
        assert_eq!(client.follow(&NEWS, 7).next().await, Err(FollowError::Ahead { last: 6 }));
    }
}

#[tokio::test]
async fn timers_fire_without_one_replica_never_early_and_once_even_if_they_panic() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    let client = cluster.client().await;
    write(&client, &["a", "cursed"]).await;
    cluster.crash(3);
    client.call(Order::Expire("cursed".into(), Duration::ZERO)).await.unwrap();
    let (begun, lasts) = (Instant::now(), Duration::from_millis(700));
    client.call(Order::Expire("a".into(), lasts)).await.unwrap();
    assert_eq!(client.follow(&NEWS, 2).next().await, Ok((3, "no a".into())));
    assert!(begun.elapsed() >= lasts);
    assert_eq!(client.read(Order::List).await, listed(&["cursed"]));
}

#[test]
fn a_simulation_fires_timers_of_any_length_and_ends_although_one_repeats() {
    let order = |random: &mut synod::testing::Random<'_>| {
        let after = Duration::from_secs(random.pick(&[0, 3, 365 * 86_400, u64::MAX]));
        Order::Expire(random.pick(&["again", "a", "b", "c"]).into(), after)
    };
    Simulation::of(notes, order).byzantine("censor").power_cuts().seeds(4).run();
    Simulation::of(notes, order).byzantine("split-offers").seeds(2).run();
}

#[test]
#[should_panic(expected = "Shuffle, sent by ann, in batch 3\n  `notes`, key \"first\"\n    once: encoded as")]
fn a_simulation_names_the_operation_and_the_key_that_are_not_deterministic() {
    Simulation::of(notes, |_| Order::Shuffle).clients(&["ann"]).seeds(1).run();
}

#[test]
#[should_panic(expected = "a value of `odd` cannot be decoded after it was encoded")]
fn a_value_that_could_not_be_read_is_not_stored() {
    let _ = Single::new(notes()).call("ann", Order::Untagged);
}

#[test]
fn a_main_that_returns_an_error_prints_its_message() {
    let folder = tempfile::tempdir().unwrap();
    for name in ["../ann", "", "operator", "replica-0"] {
        let error =
            ClusterBuilder::edition_2028().clients(&[name]).create::<Notes>(folder.path().join("try")).unwrap_err();
        assert!(format!("{error:?}").starts_with("a client cannot be called"));
    }
    assert_eq!(format!("{:?}", CallError::Unknown), CallError::Unknown.to_string());
    let made =
        ClusterBuilder::edition_2028().clients(&["ann", "ben"]).create::<Notes>(folder.path().join("try")).unwrap();
    assert_eq!(made.clients, ["ann", "ben"].map(|name| folder.path().join("try").join(name)));
}

#[tokio::test]
async fn status_shows_the_implementations_and_warns_of_one_that_too_many_run() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Notes("common"));
    cluster.replace(1, || Notes("rare\x1b[31m"));
    write(&cluster.client().await, &["a"]).await;
    let status = ["status", "--dir", text(cluster.client_folder())];
    prints(
        synod(&status),
        0,
        &["implementations: common on 0, 2, 3; rare\\", "WARNING: common runs on 3 of the replicas"],
    );
    let json = synod(&[&status[..], &["--json"]].concat()).expect(0, &[]).json();
    assert_eq!(json["replicas"][0]["implementation"], "common");

    [0, 2].into_iter().for_each(|replica| cluster.replace(replica, notes));
    write(&cluster.client().await, &["b"]).await;
    let status = ["status", "--dir", text(cluster.client_folder())];
    prints(synod(&status), 0, &["WARNING: the unnamed implementation runs on 2 of the replicas"]);
}
