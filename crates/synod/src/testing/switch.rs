//! Switches a cluster of a test to another version of its service, as `synod change` does.

use std::collections::BTreeMap;
use std::time::{Duration, SystemTime};
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_folders::genesis::DevCluster;
use synod_folders::{ClientFolder, read_key};
use synod_governance::{SystemAnswer, SystemOperation};
use synod_handover::{Answer, Question};
use synod_kernel::Seq;
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::{Cluster, Draft, ServiceName, Succession};
use synod_kernel::ed25519::SecretKey;
use synod_net::handover;
use tokio::time::{Instant, sleep};

/// How long a switch may take, how long a replica may take to answer, and the pause before it is asked again.
const SWITCH_MAX: Duration = Duration::from_secs(60);
const ANSWER_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

/// Returns when the replicas prove the new epoch.
pub(super) async fn order(made: &DevCluster, client: &Client, service: ServiceName) {
    let (until, cluster) = (Instant::now() + SWITCH_MAX, client.cluster());
    let folder = ClientFolder::open(&made.client).unwrap_or_else(|error| panic!("{error}"));
    let successor = successor(made, &cluster, service);
    govern(client, &SystemOperation::Announce(Box::new(successor.clone()))).await;
    let (question, mut consents) = (Question::Consent(Box::new(successor.clone())), BTreeMap::new());
    while consents.len() < cluster.scope().membership.strong() {
        let mut objections = Vec::new();
        for (position, replica) in (0..).zip(&cluster.contents().replicas) {
            match handover::ask(folder.transport(), &replica.address, &question, ANSWER_MAX).await {
                Ok((_, Answer::Consent(it))) if it.endorsement.position == position => {
                    consents.insert(position, it.endorsement);
                }
                answer => objections.push((position, answer.map(|(_, answer)| answer))),
            }
        }
        assert!(Instant::now() < until, "too few replicas consent; a `tracing` subscriber shows why: {objections:?}");
        sleep(PAUSE).await;
    }
    let consents = consents.into_values().collect();
    govern(client, &SystemOperation::Switch { successor: successor.draft.digest(), consents }).await;
    while folder.clone().catch_up(ANSWER_MAX).await.chain().epoch() <= cluster.epoch() {
        assert!(Instant::now() < until, "the switch was ordered, but the replicas do not agree on the migrated state");
        sleep(PAUSE).await;
    }
}

fn successor(made: &DevCluster, cluster: &Cluster, service: ServiceName) -> Successor {
    let now = SystemTime::UNIX_EPOCH.elapsed().unwrap_or_default();
    let [proposed_ms, expires_ms] = [now, now + 2 * SWITCH_MAX].map(|it| it.as_millis().try_into().unwrap_or(u64::MAX));
    let (name, predecessor, last_seq) = (cluster.scope().domain.cluster, cluster.digest(), Seq::new(1_000_000_000));
    let mut descriptor = cluster.contents().clone();
    descriptor.epoch += 1;
    descriptor.governance.as_mut().expect("guarded Paxos cannot switch").succession =
        Some(Succession { cluster: name, predecessor, proposed_ms, expires_ms, last_seq });
    let draft = Draft { descriptor, service: Some(service) };
    let seed = read_key(&made.operator.join("operator.key")).unwrap_or_else(|error| panic!("{error}"));
    let approvals = vec![Endorsement { position: 0, signature: SecretKey::from_seed(&seed).sign(&draft.digest()) }];
    Successor { draft, possessions: Vec::new(), approvals }
}

async fn govern(client: &Client, operation: &SystemOperation) {
    let outcome = client.call(vec![operation.encoded()]).await;
    let Ok(Outcome::Committed { results, .. }) = outcome else { panic!("the switch was not ordered: {outcome:?}") };
    let answer = results.first().and_then(SystemAnswer::parse);
    assert!(matches!(answer, Some(SystemAnswer::Done)), "the switch was denied: {answer:?}");
}
