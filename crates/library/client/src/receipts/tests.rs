//! A receipt has the request that was executed, and only good signatures.
#![allow(clippy::unwrap_used)]

use super::*;
use crate::fixture::{self, Counter, Site, soon};
use crate::{Client, ClientOptions};
use bytes::Bytes;
use std::sync::Arc;
use synod_client_logic::Destination;
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::descriptor::Cluster;
use synod_kernel::ed25519::{Ed25519Signer, SecretKey};
use synod_kernel::reply::AnswerCertificate;
use synod_kernel::{RequestId, Seq, SessionId, View};
use synod_node::{measure, run_measured, shutdown};
use synod_state::Resolution;

#[test]
fn a_receipt_has_the_request_that_was_sent_last() {
    let site = Site::new();
    let folder = ClientFolder::open(&site.made.clients[0]).unwrap();
    let (scope, ticket, seq) = (folder.cluster().scope(), Ticket::default(), Seq::new(1));
    let [first, anew] = [1, 2].map(|session| {
        let (session, id) = (SessionId::new(session), RequestId::new(1));
        Request::sign(session, id, vec![Bytes::from("add")], &scope.domain, &**folder.signer()).unwrap()
    });
    let results = vec![Bytes::from("1")];
    let resolution = Resolution::encoded(&anew, ReplyBody::Executed(results.clone()));
    let replies = [0, 1].map(|position| {
        let replica = ReplicaFolder::open(site.folder(position)).unwrap();
        Reply::sign(View::default(), anew.key(), seq, resolution.clone(), &scope.domain, &**replica.signer())
    });
    let certificate = AnswerCertificate::gather(replies[0].answer(), &replies, &scope.membership).unwrap();

    let (mut receipts, (caller, mut made)) = (Receipts::new(folder.chain().clone()), oneshot::channel());
    receipts.want(ticket, caller);
    receipts.on_sent(ticket, &first);
    receipts.on_sent(ticket, &anew);
    receipts.on_outcome(ticket, &Outcome::Committed { seq, results, certificate });
    let (proof, chain) = made.try_recv().unwrap();
    let proved = proof.verify(&chain, &synod_client_logic::receipt::Weakness::ALL).unwrap();
    assert_eq!(proved.executions()[0].steps, [(Bytes::from("add"), Bytes::from("1"))]);
}

#[tokio::test]
async fn a_replica_that_gives_true_answers_with_bad_signatures_spoils_no_receipt() {
    let site = Site::new();
    let correct = [0, 1, 2].map(|position| site.start(position));
    let (replica, options, (handle, shutdown)) =
        (ReplicaFolder::open(site.folder(3)).unwrap(), site.options(3), shutdown());
    let build = |cluster: &Cluster, id, _| {
        fixture::build(cluster, id, Arc::new(Ed25519Signer::replica(id, SecretKey::from_seed(&[9; 32].into()))))
    };
    let faulty = std::thread::spawn(move || {
        run_measured(&replica, build, Arc::new(Counter), options, shutdown, Box::new(measure))
    });
    let folder = ClientFolder::open(&site.made.clients[0]).unwrap();
    let client = Client::connect_without_proofs(&folder, ClientOptions::default()).await;
    let (cluster, add) = (folder.cluster(), || vec![Bytes::from("add")]);

    // The calls without a receipt show that the faulty replica is often among the first to answer.
    let mut spoiled = 0;
    let calls = async {
        while spoiled < 10 {
            let Outcome::Committed { certificate, .. } = client.call(add()).await.unwrap() else { panic!("no result") };
            spoiled += usize::from(certificate.verify(&cluster.scope().domain, cluster.verifier()).is_err());
            client.call_with_receipt(add(), Destination::Primary).await.unwrap().1.unwrap();
        }
    };
    soon(calls).await;
    handle.trigger();
    faulty.join().unwrap().unwrap();
    correct.into_iter().for_each(|replica| replica.end().unwrap());
}
