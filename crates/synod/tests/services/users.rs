//! Whoever carries the request of a user can neither forge it, nor change it, nor have it executed twice.

use super::*;
use serde_json::json;
use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use synod::{Counter, PublicGateway, SignedRequest, User};
use synod_kernel::Digest;
use synod_kernel::ed25519::SecretKey;
use synod_verifier::{Error, Verifier};
use tokio::task::{JoinSet, spawn_blocking};

const TOTAL: Counter = Counter::new("total");
const ANN: [u8; 32] = [1; 32];
const STRANGER: [u8; 32] = [0; 32];

/// Adds the number, and answers with the total and the caller. 0 only reads, 1 is aborted, and 2 panics.
struct Tally(Caller);

fn tally() -> Tally {
    Tally(User::new(STRANGER).caller())
}

impl Service for Tally {
    const NAME: &'static str = "tally/1";
    type Operation = u64;
    type Answer = (u64, Caller);

    fn apply(&self, space: &mut Space<'_>, context: &Context, number: u64) -> (u64, Caller) {
        assert_eq!(context.is_user(), context.name().is_empty());
        let total = if number == 0 { TOTAL.get(space) } else { TOTAL.add(space, number) };
        assert_ne!(number, 2);
        if number == 1 {
            space.abort();
        }
        (total, context.caller())
    }

    fn is_user(&self, _: &Space<'_>, key: Caller) -> bool {
        key != self.0
    }
}

#[tokio::test]
async fn a_request_is_executed_once_as_it_was_signed() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), tally);
    let client = cluster.client().await;
    let ann = User::new(ANN);
    let sign = |counter, number| ann.sign::<Tally>(client.cluster_name(), counter, &number).unwrap();
    let wrong_counter = |next| Err(Failure::WrongCounter { next }.into());

    let first = sign(0, 10);
    let mut changed = first.as_bytes().to_vec();
    // The operation is the last byte before the signature and its length.
    let position = changed.len() - 66;
    assert_eq!(std::mem::replace(&mut changed[position], 11), 10);
    let elsewhere = ann.sign::<Tally>([7; 32], 0, &10).unwrap();
    let strange = User::new(STRANGER).sign::<Tally>(client.cluster_name(), 0, &10).unwrap();
    for forged in [SignedRequest::from_bytes(changed).unwrap(), elsewhere, strange] {
        assert_eq!(client.carry(&forged).await, Err(Failure::NoUser.into()));
    }
    assert_eq!(client.carry(&sign(1, 10)).await, wrong_counter(0));
    assert_eq!(client.carry(&first).await, Ok(Ok((10, ann.caller()))));
    assert_eq!(client.carry(&first).await, Ok(Ok((10, ann.caller()))));
    assert_eq!(client.carry(&sign(0, 20)).await, wrong_counter(1));

    // An operation that fails loses its writes, and spends its counter.
    assert_eq!(client.carry(&sign(1, 1)).await, Ok(Ok((11, ann.caller()))));
    assert_eq!(client.carry(&sign(2, 2)).await, Ok(Err(Failure::Panicked)));
    assert_eq!(client.carry(&first).await, wrong_counter(3));
    assert_eq!(client.counter(ann.caller()).await, Ok(3));
    assert_eq!(client.read(0).await, Ok((10, client.caller())));
}

#[tokio::test]
async fn the_earlier_edition_knows_no_users() {
    let cluster = Cluster::of(ClusterBuilder::edition_2027(), tally);
    let client = cluster.client().await;
    let request = User::new(ANN).sign::<Tally>(client.cluster_name(), 0, &10).unwrap();
    assert_eq!(client.carry(&request).await, Err(Failure::NotUnderstood.into()));
}

/// The status and the body with which the gateway at a socket answers a request.
async fn post(socket: &Path, request: &[u8]) -> (u16, Vec<u8>) {
    let head = format!("POST /v1/receipt HTTP/1.0\r\nContent-Length: {}\r\n\r\n", request.len());
    let request = [head.as_bytes(), request].concat();
    let mut stream = loop {
        match UnixStream::connect(socket) {
            Ok(stream) => break stream,
            Err(_) => tokio::task::yield_now().await,
        }
    };
    let exchange = move || {
        let mut response = Vec::new();
        stream.write_all(&request).and_then(|()| stream.read_to_end(&mut response)).unwrap();
        let body = response.windows(4).position(|window| window == b"\r\n\r\n").unwrap() + 4;
        (str::from_utf8(&response[9..12]).unwrap().parse().unwrap(), response.split_off(body))
    };
    spawn_blocking(exchange).await.unwrap()
}

#[tokio::test]
async fn a_public_gateway_only_reads_and_no_damaged_receipt_verifies() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), tally);
    cluster.client().await.call(10).await.unwrap();
    let trust_file = synod::trust_file::<Tally>(cluster.client_folder().join("descriptor.toml")).unwrap();
    let takes_development = true;
    let mut verifier = Verifier::open(&trust_file, takes_development).unwrap();
    let before = verifier.progress().unwrap();
    let socket = home(cluster.client_folder()).join("public.sock");
    let gateway = PublicGateway::<Tally>::new(cluster.client_folder()).listen(&format!("unix:{}", text(&socket)));
    let ask = async {
        assert_eq!(post(&socket, &[10]).await.0, 400);
        let mut padded = verifier.read("0", &[0; 16]).unwrap();
        padded.resize((16 << 10) + 1, 0);
        assert_eq!(post(&socket, &padded).await.0, 413);
        let signed = verifier.sign(&SecretKey::from_seed(&ANN.into()), 0, "10").unwrap();
        assert_eq!(post(&socket, &signed).await.0, 403);
        let write = verifier.read("10", &[1; 16]).unwrap();
        assert_eq!(
            verifier.verify(&write, before, post(&socket, &write).await.1),
            Err(Error::Failed(json!("NotReadOnly")))
        );
        let read = verifier.read("0", &[2; 16]).unwrap();
        let receipt = post(&socket, &read).await.1;
        assert_eq!(verifier.verify(&read, before, receipt.clone()).unwrap().answer[0], 10);
        let later = verifier.read("0", &[3; 16]).unwrap();
        assert!(matches!(verifier.verify(&later, before, receipt.clone()), Err(Error::Unverified(_))));
        for position in 0..receipt.len() {
            assert!(matches!(verifier.verify(&read, before, damaged(&receipt, position)), Err(Error::Unverified(_))));
        }
        for position in 0..trust_file.len() {
            let opened = Verifier::open(&damaged(&trust_file, position), takes_development);
            // A damaged shape can give another answer, but nothing may panic.
            let _ = opened.and_then(|mut verifier| verifier.verify(&read, before, receipt.clone()));
        }
    };
    gateway.serve_until(ask).await.unwrap();
}

fn damaged(bytes: &[u8], position: usize) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    bytes[position] ^= Digest::of("synod test damage", &position.to_le_bytes()).0[0].max(1);
    bytes
}

#[test]
fn a_cluster_that_tolerates_no_lies_is_not_trusted() {
    let folder = tempfile::tempdir().unwrap();
    let made = ClusterBuilder::edition_2028().protocol(Protocol::Paxos).create::<Tally>(folder.path().join("try"));
    let trust_file = synod::trust_file::<Tally>(made.unwrap().client.join("descriptor.toml")).unwrap();
    let takes_development = true;
    let opened = Verifier::open(&trust_file, takes_development);
    assert!(matches!(opened, Err(Error::Trust(why)) if why.contains("tolerates no lies")));
}

#[tokio::test]
#[ignore = "it measures, and needs an idle machine"]
async fn the_rate_of_signed_requests() {
    const USERS: u16 = 500;
    const EACH: u64 = 40;
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), tally);
    let client = cluster.client().await.bundled();
    let requests_of = |number: u16| -> Vec<_> {
        let user = User::new(Digest::of("synod test user", &number.to_le_bytes()).0);
        (0..EACH).map(|counter| user.sign::<Tally>(client.cluster_name(), counter, &10).unwrap()).collect()
    };
    let signed: Vec<_> = (0..USERS).map(requests_of).collect();
    let begun = Instant::now();
    let mut users = JoinSet::new();
    for requests in signed {
        let client = client.clone();
        users.spawn(async move {
            for request in &requests {
                client.carry(request).await.unwrap().unwrap();
            }
        });
    }
    users.join_all().await;
    let count = u64::from(USERS) * EACH;
    println!("{:.0} signed requests a second", count as f64 / begun.elapsed().as_secs_f64());
    assert_eq!(client.read(0).await.unwrap().0, 10 * count);
}

#[tokio::test]
async fn the_receipt_of_an_epoch_that_the_trust_file_has_left_behind_is_refused() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), tally);
    let (_, receipt) = cluster.client().await.call_with_receipt(0).await.unwrap();
    let verify = || {
        let trust_file = synod::trust_file::<Tally>(cluster.client_folder().join("descriptor.toml")).unwrap();
        let takes_development = true;
        let mut verifier = Verifier::open(&trust_file, takes_development).unwrap();
        verifier.verify(&[0], verifier.progress().unwrap(), receipt.as_bytes().to_vec())
    };
    assert!(verify().is_ok());
    approved(cluster.client_folder(), &["--retention", "8days"])(&[]).expect(0, &[]);
    assert!(matches!(verify(), Err(Error::Unverified(why)) if why.contains("has ended")));
}
