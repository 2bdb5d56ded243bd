//! No bytes make a replica decode for ever or exhaust its stack, whatever the type of its operations is.

use super::*;
use synod::Item;
use synod_client_logic::Outcome;
use synod_kernel::Digest;
use synod_kernel::ed25519::SecretKey;
use synod_schema::{Envelope, Signed};

/// Says how deep a formula is, or how long a list.
struct Formulas;

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
enum Formula {
    #[default]
    True,
    Not(Box<Formula>),
    Marks(Vec<()>),
    Lists(Vec<Vec<()>>),
}

impl Service for Formulas {
    const NAME: &'static str = "formulas/1";
    type Operation = Formula;
    type Answer = Formula;

    /// Negates the stored formula, so that it grows deeper than any operation.
    fn apply(&self, space: &mut Space<'_>, _: &Context, _: Formula) -> Formula {
        let stored = Item::new("stored");
        let negated = Formula::Not(Box::new(stored.get(space).unwrap_or_default()));
        stored.set(space, &negated);
        negated
    }

    fn is_user(&self, _: &Space<'_>, _: Caller) -> bool {
        true
    }
}

fn nested(levels: usize) -> Formula {
    (1..levels).fold(Formula::True, |inner, _| Formula::Not(Box::new(inner)))
}

/// Sends these bytes as an operation, as a call, as a read and as the request of a user.
async fn is_not_understood_in_any_envelope(operation: &[u8]) {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Formulas);
    let typed = cluster.client().await;
    let folder = synod_folders::ClientFolder::open(cluster.client_folder()).unwrap();
    let client = synod_client::Client::connect(&folder, Default::default()).await;
    let service = Formulas::NAME;
    let user = SecretKey::from_seed(&[1; 32].into());
    let failure = Err::<(), _>(Failure::NotUnderstood);
    let failed = postcard::to_vec(&failure).unwrap();
    let failed_for_user = postcard::to_vec(&Ok::<_, Failure>(failure)).unwrap();
    let requests = [
        (operation.to_vec(), &failed),
        (Envelope::Call { service, operation }.to_vec(), &failed),
        (Envelope::Read { service, operation }.to_vec(), &failed),
        (Signed::seal(&user, &Digest(typed.cluster_name()), service, 0, operation), &failed_for_user),
    ];
    for (request, expected) in requests {
        let outcome = client.call(vec![request.into()]).await.unwrap();
        assert!(matches!(&outcome, Outcome::Committed { results, .. } if results[0] == *expected), "{outcome:?}");
    }
    assert_eq!(typed.call(Formula::True).await, Ok(nested(2)));
}

#[tokio::test]
async fn an_operation_that_is_nested_too_deeply_stops_no_replica() {
    is_not_understood_in_any_envelope(&[vec![1; 500_000], vec![0]].concat()).await;
}

#[tokio::test]
async fn a_list_that_claims_endless_items_without_bytes_stops_no_replica() {
    is_not_understood_in_any_envelope(&postcard::to_vec(&(2_u8, usize::MAX)).unwrap()).await;
}

#[tokio::test]
async fn a_client_says_which_bound_its_operation_exceeds() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Formulas);
    let client = cluster.client().await;
    for within in [nested(128), Formula::Marks(vec![(); 1024])] {
        assert!(client.call(within).await.is_ok());
    }
    let beyond = [
        (nested(129), "more than 128 levels"),
        (Formula::Marks(vec![(); 1100]), "items that take no bytes"),
        (Formula::Lists(vec![vec![(); 600]; 2]), "items that take no bytes"),
    ];
    for (operation, bound) in beyond {
        let called = client.call(operation).await;
        assert!(matches!(&called, Err(CallError::NotExecuted(why)) if why.contains(bound)), "{called:?}");
    }
}

#[test]
fn stored_values_and_answers_may_be_deeper_than_operations() {
    let mut single = Single::new(Formulas);
    for levels in 2..200 {
        assert_eq!(single.call("ann", Formula::True), Ok(nested(levels)));
    }
}
