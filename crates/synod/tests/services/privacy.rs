//! The audit log has the first bytes of each call, and shows them to no ordinary client.

use super::*;
use synod_client_logic::Outcome;
use synod_governance::audit::{AuditQuestion, Filter};
use synod_governance::{Denial, SystemAnswer, SystemOperation};

const SECRET: &str = "pin-4711";

#[tokio::test]
async fn only_operators_and_savers_of_snapshots_see_the_calls_of_others() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028(), notes);
    write(&cluster.client().await, &[SECRET]).await;
    let folder = |name| home(cluster.client_folder()).join(name);
    let (eve, alice) = (folder("eve"), folder("alice"));
    let descriptor = cluster.client_folder().join("descriptor.toml");
    synod(&["client", "init", "--name", "eve", "--descriptor", text(&descriptor), "--dir", text(&eve)]).expect(0, &[]);
    let card = eve.join("eve.card");
    for operator in [&alice, &folder("bob")] {
        synod(&["client", "add", text(&card), "--write", "", "--dir", text(operator)]).expect(0, &[]);
    }

    for auditor in [&alice, cluster.client_folder()] {
        prints(synod(&["audit", "log", "--dir", text(auditor)]), 0, &[SECRET]);
    }
    synod(&["audit", "log", "--dir", text(&eve)]).expect(1, &["for operators"]);
    synod(&["snapshot", "save", text(&folder("copy")), "--dir", text(&eve)]).expect(78, &["--snapshots"]);

    let question = SystemOperation::Audit(AuditQuestion::Records { before: u64::MAX, filter: Filter::ALL }).encoded();
    let connect = async |dir: &Path, seconds| {
        let mut options = synod_client::ClientOptions::default();
        options.patience.deadline = Duration::from_secs(seconds);
        synod_client::Client::connect_without_proofs(&synod_folders::ClientFolder::open(dir).unwrap(), options).await
    };
    let ordered = connect(cluster.client_folder(), 60).await.call(vec![question.clone()]).await;
    assert!(matches!(ordered, Ok(Outcome::Committed { .. })), "{ordered:?}");

    let patient = connect(&eve, 60).await;
    let typed = Client::<Notes>::connect(&eve).await.unwrap();
    assert_eq!(typed.call(Order::List).await, listed(&[SECRET]), "the replicas serve this client");
    let stale = patient.query_stale(question.clone()).await;
    assert_eq!(stale, Some(SystemAnswer::Denied(Denial::NoAuditor).encoded()));
    // A request that no replica takes ends only by its deadline.
    let ordered = connect(&eve, 3).await.call(vec![question]).await;
    assert!(matches!(ordered, Ok(Outcome::Unknown | Outcome::Unavailable)), "{ordered:?}");
}
