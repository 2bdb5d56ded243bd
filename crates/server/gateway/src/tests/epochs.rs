//! The gateway in front of real replicas whose cluster changes, and whose administrator changes the gateway's rights.

use super::Served;
use super::cluster::{Site, soon};
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use crate::{Cluster, Health};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use synod_client::{Client, ClientOptions};
use synod_client_logic::Outcome;
use synod_folders::ClientFolder;
use synod_folders::genesis::DevOptions;
use synod_folders::{VOTING_KEY, read_key};
use synod_governance::{Rights, SystemAnswer, SystemOperation};
use synod_kernel::change::{Endorsement, Successor, consent_statement};
use synod_kernel::descriptor::{Descriptor, Draft, Governance, Succession};
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Digest, Protocol, Seq};
use tokio::time::sleep;
use tonic::Code;

/// A cluster with a second client, which administers it from the next epoch on.
async fn start(replicas: u16) -> (Site, Client) {
    let options = DevOptions::on_free_ports(Protocol::Pbft, replicas, 1).unwrap().unwrap();
    let site = Site::with(&DevOptions { clients: 2, ..options });
    let folder = ClientFolder::open(&site.path("client-2")).unwrap();
    (site, Client::connect_without_proofs(&folder, ClientOptions::default()).await)
}

async fn order(administrator: &Client, operation: SystemOperation) {
    let outcome = soon(administrator.call(vec![operation.encoded()])).await.unwrap();
    let Outcome::Committed { results, .. } = outcome else { panic!("{outcome:?}") };
    assert_eq!(SystemAnswer::parse(&results[0]), Some(SystemAnswer::Done));
}

fn endorse(position: u16, key: &Path, digest: &Digest) -> Endorsement {
    Endorsement { position, signature: SecretKey::from_seed(&read_key(key).unwrap()).sign(digest) }
}

/// Switches to an epoch that has the last four replicas.
async fn switch(site: &Site, administrator: &Client) {
    let cluster = administrator.cluster();
    let (first, predecessor) = (cluster.contents().replicas.len() - 4, cluster.digest());
    let (proposed_ms, expires_ms, last_seq) = (1, u64::MAX, Seq::new(1 << 20));
    let succession = Some(Succession { cluster: predecessor, predecessor, proposed_ms, expires_ms, last_seq });
    let administrators = vec![administrator.identity()];
    let descriptor = Descriptor {
        epoch: 1,
        replicas: cluster.contents().replicas[first..].to_vec(),
        governance: Some(Governance { administrators, succession, ..Governance::usual(1, 1) }),
        ..cluster.contents().clone()
    };
    let draft = Draft { descriptor, service: None };
    let successor = draft.digest();
    let approvals = vec![endorse(0, &site.path("operator/operator.key"), &successor)];
    order(administrator, SystemOperation::Announce(Box::new(Successor { draft, possessions: vec![], approvals })))
        .await;
    let key = |position| site.path(&format!("replica-{}", first + usize::from(position))).join(VOTING_KEY);
    let consents = (0..4).map(|position| endorse(position, &key(position), &consent_statement(&successor))).collect();
    order(administrator, SystemOperation::Switch { successor, consents }).await;
}

async fn finds_quorum(cluster: &Cluster) {
    while !cluster.has_quorum() {
        sleep(Duration::from_millis(5)).await; // sleep: samples a state that has no event.
    }
}

#[tokio::test]
async fn writes_and_watches_go_on_while_the_first_of_five_replicas_leaves() {
    let (mut site, administrator) = start(5).await;
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    assert_eq!(gateway.put("a", "").await, 2);
    let writes = async {
        for revision in 3..40 {
            assert_eq!(gateway.put("a", "").await, revision);
        }
    };
    let new_epoch = administrator.next_epoch(administrator.cluster().epoch());
    tokio::join!(writes, switch(&site, &administrator), new_epoch);
    assert_eq!(gateway.put("a", "").await, 40);

    // Three replicas are a quorum of the new epoch only.
    site.stop_one();
    site.stop_last();
    sleep(Duration::from_secs(5)).await; // sleep: outlasts the time for which an earlier quorum counts.
    soon(finds_quorum(&gateway.store)).await;
    assert_eq!(gateway.put("a", "").await, 41);
    let mut revisions = Vec::new();
    while revisions.last() != Some(&41) {
        revisions.extend(soon(watching.events()).await.1.into_iter().map(|(.., revision)| revision));
    }
    assert!(revisions.into_iter().eq(2..=41));
    site.end();
}

#[tokio::test]
async fn an_administrator_restricts_and_then_revokes_a_running_gateway() {
    let (site, administrator) = start(4).await;
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    watching.create(prefix("c", "d")).await;
    switch(&site, &administrator).await;

    let (client, read) = (site.client().id(), vec!["a".into()]);
    let rights = Rights { write: read.clone(), read, ..Rights::default() };
    order(&administrator, SystemOperation::Grant { client, rights }).await;
    watching.ends_with_denial().await;
    let mut watching = Watching::start(&gateway).await;
    watching.create(prefix("a", "b")).await;
    gateway.put("a", "").await;
    assert_eq!(soon(watching.events()).await.0, 0);

    order(&administrator, SystemOperation::Revoke { client }).await;
    let put = pb::PutRequest { key: "a".into(), ..pb::PutRequest::default() };
    // Until the gateway has dialled again and been refused, the closed connections may look like an outage.
    let failed = gateway.call::<pb::PutResponse>("KV/Put", put.clone()).await.unwrap_err();
    assert!([Code::PermissionDenied, Code::Unavailable].contains(&failed.code()), "{failed:?}");
    soon(gateway.store.gets_shut_out()).await;
    let refused = gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err();
    assert_eq!(refused.code(), Code::PermissionDenied, "{refused:?}");
    let ended = soon(watching.answers.message()).await;
    assert_eq!(ended.unwrap_err().code(), Code::PermissionDenied);
    assert!(gateway.store.is_shut_out() && !gateway.store.has_quorum());
    site.end();
}
