//! A third party verifies what a service of one's own has answered.

use crate::support::{approved, synod, text};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use synod::cluster::Protocol;
use synod::testing::Cluster;
use synod::{CallError, ClusterBuilder, Context, Counter, Failure, Receipt, ReceiptError, Service, Space, Weakness};

/// The clusters of tests are development clusters.
const DEVELOPMENT: &[Weakness] = &[Weakness::Development];

/// Adds a number, and panics for 0. Each version has another name.
struct Tally<const VERSION: u8>;

impl<const VERSION: u8> Service for Tally<VERSION> {
    const NAME: &'static str = if VERSION == 1 { "tally/1" } else { "tally/2" };
    type Operation = u64;
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, number: u64) -> u64 {
        assert!(number > 0, "as the test wants it");
        Counter::new("total").add(space, number)
    }
}

#[tokio::test]
async fn a_receipt_proves_an_operation_and_its_answer_with_the_first_descriptor() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally::<1>);
    let place = tempfile::tempdir().unwrap();
    let (client, folder) = (cluster.client().await, cluster.client_folder());
    let [descriptor, file] = ["descriptor.toml", "add.proof"].map(|name| place.path().join(name));
    fs::copy(folder.join("descriptor.toml"), &descriptor).unwrap();
    client.call(40).await.unwrap();

    let (answer, receipt) = client.call_with_receipt(2).await.unwrap();
    receipt.save(&file).unwrap();
    assert_eq!(fs::metadata(&file).unwrap().permissions().mode() & 0o777, 0o600);
    assert!(Receipt::from_bytes("another one").save(&file).is_err());
    let stored = Receipt::from_bytes(fs::read(&file).unwrap());
    let proved = stored.verify_allowing::<Tally<1>>(&descriptor, DEVELOPMENT).unwrap();
    assert_eq!((answer, proved.operation, proved.answer, proved.epoch), (42, 2, 42, 0));
    assert!(proved.client == client.caller() && proved.replicas.len() >= 2);
    let verify = ["proof", "verify", text(&file), "--descriptor", text(&descriptor), "--allow=development", "--json"];
    let report = synod(&verify).json();
    assert_eq!(report["claim"]["requests"][0]["results"][0], "002a");

    let other = receipt.verify_allowing::<Tally<2>>(&descriptor, DEVELOPMENT);
    assert!(matches!(other, Err(ReceiptError::NotUnderstood)));
    assert!(matches!(receipt.verify::<Tally<1>>(&file), Err(ReceiptError::Descriptor(_))));
    let cut = Receipt::from_bytes(receipt.as_bytes()[..100].to_vec());
    assert!(matches!(cut.verify::<Tally<1>>(&descriptor), Err(ReceiptError::Unverified(_))));
    assert_eq!(client.call_with_receipt(0).await, Err(CallError::Failed(Failure::Panicked)));

    approved(folder, &["--protocol", "byzantine-paxos"])(&[]).expect(0, &[]);
    // The client must know the links by itself, because it may be unable to keep them in its folder.
    fs::remove_file(cluster.client_folder().join("descriptor.toml")).unwrap();
    let later = client.call_with_receipt(8).await.unwrap().1;
    let later = later.verify_allowing::<Tally<1>>(&descriptor, DEVELOPMENT).unwrap();
    assert_eq!((later.answer, later.epoch), (50, 1));
    assert!(later.batch > proved.batch);
}

#[tokio::test]
async fn a_receipt_that_one_replica_could_have_made_up_verifies_only_on_request() {
    for (protocol, replicas) in [(Protocol::Paxos, 3), (Protocol::Pbft, 1)] {
        let cluster = Cluster::of(ClusterBuilder::edition_2028().protocol(protocol).replicas(replicas), || Tally::<1>);
        let descriptor = cluster.client_folder().join("descriptor.toml");
        let (_, receipt) = cluster.client().await.call_with_receipt(2).await.unwrap();
        let verified = receipt.verify_allowing::<Tally<1>>(&descriptor, DEVELOPMENT);
        assert_eq!(refused(verified), [Weakness::SingleReplica]);
        let proved = receipt.verify_allowing::<Tally<1>>(&descriptor, &Weakness::ALL).unwrap();
        assert_eq!((proved.answer, proved.weaknesses), (2, vec![Weakness::SingleReplica, Weakness::Development]));
    }
}

#[tokio::test]
async fn a_receipt_of_a_development_cluster_or_of_an_ended_epoch_verifies_only_on_request() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally::<1>);
    let descriptor = cluster.client_folder().join("descriptor.toml");
    let (_, receipt) = cluster.client().await.call_with_receipt(2).await.unwrap();
    assert_eq!(refused(receipt.verify(&descriptor)), [Weakness::Development]);
    approved(cluster.client_folder(), &["--retention", "8days"])(&[]).expect(0, &[]);
    assert_eq!(refused(receipt.verify_allowing(&descriptor, DEVELOPMENT)), [Weakness::EndedEpoch]);
}

fn refused(verified: Result<synod::Proved<Tally<1>>, ReceiptError>) -> Vec<Weakness> {
    match verified {
        Err(ReceiptError::Weak(weaknesses)) => weaknesses,
        other => panic!("{other:?}"),
    }
}
