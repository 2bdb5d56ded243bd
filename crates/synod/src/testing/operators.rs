//! Plays the operators of a test's cluster: registers clients, and switches to another version of the service.

use crate::Service;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::time::{Duration, SystemTime};
use synod_client::Client;
use synod_client_logic::Outcome;
use synod_folders::genesis::DevCluster;
use synod_folders::{ClientFolder, read_key};
use synod_governance::{Action, Rights, SystemAnswer, SystemOperation};
use synod_handover::{Answer, Question};
use synod_kernel::Seq;
use synod_kernel::change::{Endorsement, Possession, Successor};
use synod_kernel::descriptor::{Cluster, Draft, ServiceName, Succession};
use synod_kernel::ed25519::SecretKey;
use synod_net::handover;
use tokio::time::{Instant, sleep};

/// How long a switch may take, how long a replica may take to answer, and the pause before it is asked again.
const SWITCH_MAX: Duration = Duration::from_secs(60);
const ANSWER_MAX: Duration = Duration::from_secs(2);
const PAUSE: Duration = Duration::from_millis(100);

/// Registers a client that may read and write everything.
pub(super) async fn register<S: Service>(made: &DevCluster, name: &str, keys: Box<[Possession; 2]>) {
    let connect = async |folder| crate::Client::<S>::connect(folder).await.unwrap_or_else(|error| panic!("{error}"));
    let descriptor = made.cluster.contents();
    assert!(descriptor.is_joint(), "guarded Paxos registers no clients; name `{name}` with `ClusterBuilder::clients`");
    let action = Action::Register { name: name.to_owned(), keys, rights: Rights::full() };
    let mut answer = None;
    for operator in operator_folders(made).into_iter().take(descriptor.votes_needed()) {
        let voter = connect(operator.with_file_name("client")).await.client;
        let epoch = voter.cluster().epoch();
        // The same proposal of a further operator counts as a vote.
        let propose = SystemOperation::Propose { epoch, action: action.clone(), expires_ms: u64::MAX };
        answer = call(&voter, &propose).await;
    }
    assert!(matches!(answer, Some(SystemAnswer::Done)), "the client `{name}` was not registered: {answer:?}");
}

/// The folders with the operators' keys, in the order of the descriptor.
fn operator_folders(made: &DevCluster) -> Vec<PathBuf> {
    let descriptor = made.cluster.contents();
    let folder_of = |name: &str| made.client.with_file_name(name).join("operator");
    descriptor.operators.iter().map(|operator| folder_of(&operator.name)).collect()
}

/// Switches to another service, as `synod change` does. Returns when the replicas prove the new epoch.
pub(super) async fn switch(made: &DevCluster, client: &Client, service: ServiceName) {
    let until = Instant::now() + SWITCH_MAX;
    let cluster = client.cluster();
    let folder = ClientFolder::open(&made.client).unwrap_or_else(|error| panic!("{error}"));
    let successor = successor(made, &cluster, service);
    govern(client, &SystemOperation::Announce(Box::new(successor.clone()))).await;
    let question = Question::Consent(Box::new(successor.clone()));
    let mut consents = BTreeMap::new();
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
    let mut descriptor = cluster.contents().clone();
    descriptor.epoch += 1;
    let governance = descriptor.governance.as_mut().expect("guarded Paxos cannot switch");
    governance.succession = Some(Succession {
        cluster: cluster.scope().domain.cluster,
        predecessor: cluster.digest(),
        proposed_ms,
        expires_ms,
        last_seq: Seq::new(1_000_000_000),
    });
    if let Some(rules) = &mut governance.rules {
        // A registry would revoke the clients that were registered later.
        rules.registry = None;
    }
    let draft = Draft { descriptor, service: Some(service) };
    let approve = |(position, folder): (u16, PathBuf)| {
        let seed = read_key(&folder.join("operator.key")).unwrap_or_else(|error| panic!("{error}"));
        Endorsement { position, signature: SecretKey::from_seed(&seed).sign(&draft.digest()) }
    };
    let approvals = (0..).zip(operator_folders(made)).map(approve).collect();
    Successor { draft, possessions: Vec::new(), approvals }
}

async fn govern(client: &Client, operation: &SystemOperation) {
    let answer = call(client, operation).await;
    assert!(matches!(answer, Some(SystemAnswer::Done)), "the switch was denied: {answer:?}");
}

async fn call(client: &Client, operation: &SystemOperation) -> Option<SystemAnswer> {
    match client.call(vec![operation.encoded()]).await {
        Ok(Outcome::Committed { results, .. }) => results.first().and_then(SystemAnswer::parse),
        outcome => panic!("the cluster has not ordered what its operators asked for: {outcome:?}"),
    }
}
