//! Services that were built with a released library are built with this one, and open the clusters that they wrote.

#[rustfmt::skip]
#[allow(unreachable_pub, reason = "it stays as it was written")]
#[path = "released/7c584a25/guests-service/src/lib.rs"]
mod guests;
#[rustfmt::skip]
#[allow(unreachable_pub, reason = "it stays as it was written")]
#[path = "released/a659f0f0/parking-service/src/lib.rs"]
mod parking;
#[rustfmt::skip]
#[allow(dead_code, unreachable_pub, clippy::all, reason = "it stays as it was written")]
#[path = "released/fd3ae41/registry-service/src/lib.rs"]
mod registry;

use crate::released::Released;
use crate::released_2_0::RELEASE;
use guests::{Entry, Guests, guest};
use parking::{First, GATE, METERS, Order, Second};
use registry::{Op, Registry};
use std::fs;
use std::time::Duration;
use synod::testing::Single;
use synod::{Client, Receipt, Replica, Service, SignedRequest};
use synod_verifier::Verifier;
use tokio::sync::watch;
use tokio::task::JoinSet;

const VERIFY_SNAPSHOT: &str =
    "snapshot verify backup.snapshot --descriptor first-descriptor.toml --allow development --json";

/// Runs the replicas of a cluster during a test. None may end before the test does.
async fn during<S: Service>(cluster: &Released, service: fn() -> S, test: impl Future<Output = ()>) {
    let (stop, mut replicas) = (watch::Sender::new(()), JoinSet::new());
    for folder in cluster.replicas() {
        let mut stopped = stop.subscribe();
        replicas.spawn(Replica::open(folder).unwrap().serve(service(), async move { drop(stopped.changed().await) }));
    }
    tokio::select! {
        ended = replicas.join_next() => panic!("a replica has ended: {ended:?}"),
        tested = tokio::time::timeout(Duration::from_secs(120), test) => tested.unwrap(),
    }
    drop(stop);
    replicas.join_all().await.into_iter().for_each(Result::unwrap);
}

async fn registry_goes_on(commit: &str) {
    use registry::Answer::{Forbidden, Key, Logged};
    let cluster = Released::unpack(&format!("{commit}/registry"));
    let test = async {
        let first = Client::<Registry>::connect(cluster.dir.join("client")).await.unwrap();
        let owner = Client::<Registry>::connect(cluster.dir.join("client-2")).await.unwrap();
        for (name, key) in [("name-18", None), ("name-19", Some("key-19")), ("name-20", Some("after-a-kill"))] {
            assert_eq!(first.call(Op::Lookup(name.into())).await, Ok(Key(key.map(String::from))));
        }
        let rotate = Op::Rotate { name: "name-19".into(), key: "new".into() };
        assert_eq!(first.call(rotate.clone()).await, Ok(Forbidden));
        // Twenty names were registered, eighteen have expired, and one has got another key.
        assert_eq!(owner.call(rotate).await, Ok(Logged(40)));
    };
    during(&cluster, || Registry, test).await;
}

#[tokio::test]
async fn a_service_of_90a8720() {
    registry_goes_on("90a8720").await;
}

#[tokio::test]
async fn a_service_of_cf74f7f() {
    registry_goes_on("cf74f7f").await;
}

#[tokio::test]
async fn a_service_of_d86756f() {
    registry_goes_on("d86756f").await;
}

/// The name of a development cluster's first client in an archive.
fn first_client(commit: &str) -> &'static str {
    if commit == RELEASE { "client" } else { "dev" }
}

fn only_the_bus(commit: &str, counted: u64) -> parking::Answer {
    parking::Answer::Cars(vec![("bus".into(), first_client(commit).into())], counted)
}

/// The service has its events, and fires the timer that was pending.
async fn parking_goes_on(commit: &str) {
    let cluster = Released::unpack(&format!("{commit}/parking"));
    let test = async {
        let client = Client::<Second>::connect(cluster.dir.join("client")).await.unwrap();
        let mut gate = client.follow(&GATE, 0);
        let released = ["bus came", "van came", "van was towed", "cab came", "cab was towed", "jeep came", "jeep left"];
        for (number, event) in (1..).zip(released.into_iter().chain(["after-a-kill came", "after-a-kill was towed"])) {
            assert_eq!(gate.next().await, Ok((number, event.to_owned())));
        }
        assert_eq!(client.read(Order::List).await, Ok(only_the_bus(commit, 4)));
        assert_eq!(client.call(Order::Leave("bus".into())).await, Ok(parking::Answer::Done));
    };
    during(&cluster, || Second, test).await;
}

fn files_of_parking_verify(commit: &str) {
    let cluster = Released::unpack(&format!("{commit}/parking"));
    let receipt = Receipt::from_bytes(fs::read(cluster.dir.join("first.receipt")).unwrap());
    let descriptor = cluster.dir.join("first-descriptor.toml");
    let proved = receipt.verify_allowing::<First>(descriptor, &[synod::Weakness::Development]).unwrap();
    assert_eq!((proved.operation, proved.answer), (Order::List, only_the_bus(commit, 0)));
    cluster.reports(VERIFY_SNAPSHOT, "backup.snapshot.json");
    let mut migrated = Single::from_snapshot(Second, cluster.dir.join("backup.snapshot"));
    assert_eq!(migrated.call(first_client(commit), Order::List), Ok(only_the_bus(commit, 1)));
    assert!(METERS.is_set(&migrated.space(), "bus"));
}

#[tokio::test]
async fn a_service_of_a659f0f0() {
    parking_goes_on("a659f0f0").await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_a659f0f0_verify() {
    files_of_parking_verify("a659f0f0");
}

#[tokio::test]
async fn a_service_of_d674a682() {
    parking_goes_on("d674a682").await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_d674a682_verify() {
    files_of_parking_verify("d674a682");
}

#[tokio::test]
async fn a_service_of_bde20156() {
    parking_goes_on("bde20156").await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_bde20156_verify() {
    files_of_parking_verify("bde20156");
}

#[tokio::test]
async fn a_service_of_f65d0c40() {
    parking_goes_on("f65d0c40").await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_f65d0c40_verify() {
    files_of_parking_verify("f65d0c40");
}

#[tokio::test]
async fn a_service_of_3dedb038() {
    parking_goes_on("3dedb038").await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_3dedb038_verify() {
    files_of_parking_verify("3dedb038");
}

#[tokio::test]
async fn a_service_of_2_0() {
    parking_goes_on(RELEASE).await;
}

#[test]
fn the_receipt_and_the_snapshot_of_a_service_of_2_0_verify() {
    files_of_parking_verify(RELEASE);
}

fn is_signed(entry: Option<Entry>, expected: &str) -> bool {
    matches!(entry, Some(Entry::Signed { text, time: Some(_) }) if text == expected)
}

/// The user's last request gets its answer again, its earlier one stays spent, and the time goes on.
#[tokio::test]
async fn a_service_with_users_of_2_0() {
    let cluster = Released::unpack(&format!("{RELEASE}/guests"));
    let request = |name: &str| SignedRequest::from_bytes(fs::read(cluster.dir.join(name)).unwrap()).unwrap();
    let test = async {
        let client = Client::<Guests>::connect(cluster.dir.join("client")).await.unwrap();
        assert!(is_signed(client.carry(&request("last.request")).await.unwrap().unwrap(), "early"));
        assert!(client.carry(&request("early.request")).await.is_err());
        let counter = client.counter(guest().caller()).await.unwrap();
        let next = guest().sign::<Guests>(client.cluster_name(), counter, &guests::Order::Sign("now".into()));
        assert!(is_signed(client.carry(&next.unwrap()).await.unwrap().unwrap(), "after-a-kill"));
        assert!(is_signed(client.read(guests::Order::Read(guest().caller())).await.unwrap(), "now"));
    };
    during(&cluster, || Guests, test).await;
}

#[test]
fn the_first_state_the_trust_file_and_the_snapshot_of_2_0_hold() {
    let cluster = Released::unpack(&format!("{RELEASE}/guests"));
    let read = |name: &str| fs::read(cluster.dir.join(name)).unwrap();
    let digest = hex::encode(guests::first_state().unwrap().digest());
    assert!(String::from_utf8(read("first-descriptor.toml")).unwrap().contains(&digest));

    let takes_development = true;
    let mut verifier = Verifier::open(&read("guests.trust"), takes_development).unwrap();
    let operation = postcard::to_vec(&guests::Order::Read(guest().caller())).unwrap();
    let verified = verifier.verify(&operation, verifier.progress().unwrap(), read("early.receipt"));
    assert_eq!(verified.unwrap().answer["Signed"]["text"], "early");

    cluster.reports(VERIFY_SNAPSHOT, "backup.snapshot.json");
    let mut restored = Single::from_snapshot(Guests, cluster.dir.join("backup.snapshot"));
    assert!(is_signed(guests::BOOK.get(&restored.space(), &guest().caller()), "early"));
}
