//! After a panic the replicas take a checkpoint, so that a corrected program does not execute the operation again.

use super::*;
use std::io::{Read, Write};
use synod::{Item, User};

const OWNER: Item<String> = Item::new("owner");
const DELAYED: Timers<String> = Timers::new("delayed");

/// The first one who asks becomes the owner.
#[derive(Clone, Copy, PartialEq)]
enum Prize {
    /// It panics if ann asks.
    Defective,
    Corrected,
}

#[derive(Serialize, Deserialize)]
enum Claim {
    Now(String),
    ByTimer(String),
}

impl Prize {
    fn give(self, space: &mut Space<'_>, name: &String) {
        assert!(self == Self::Corrected || name != "ann", "a defect");
        if OWNER.get(space).is_none() {
            OWNER.set(space, name);
        }
    }
}

impl Service for Prize {
    const NAME: &'static str = "prize/1";
    type Operation = Claim;
    type Answer = Option<String>;

    fn apply(&self, space: &mut Space<'_>, _: &Context, claim: Claim) -> Option<String> {
        match claim {
            Claim::Now(name) => self.give(space, &name),
            Claim::ByTimer(name) => DELAYED.set(space, &name, Duration::ZERO),
        }
        OWNER.get(space)
    }

    fn on_timer(&self, space: &mut Space<'_>, timer: &Timer) {
        self.give(space, &DELAYED.key(timer).unwrap());
    }

    fn is_user(&self, _: &Space<'_>, _: Caller) -> bool {
        true
    }
}

/// Waits until every replica has had so many stable checkpoints. No client writes meanwhile.
pub(super) fn wait_for_checkpoints(client: &Path, count: u64) {
    let begun = Instant::now();
    let parameters = synod_folders::ClientFolder::open(client).unwrap().cluster().contents().parameters;
    for replica in ClientFolder::open(client).unwrap().cluster().replicas {
        loop {
            let mut socket = std::net::TcpStream::connect(&replica.admin).unwrap();
            let mut page = String::new();
            socket.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").unwrap();
            socket.read_to_string(&mut page).unwrap();
            let stable = page.lines().find_map(|line| line.strip_prefix("synod_checkpoint ")).unwrap();
            if stable.parse::<u64>().unwrap() >= count * parameters.checkpoint_interval {
                break;
            }
            assert!(begun.elapsed() < Duration::from_secs(60), "the replicas take no checkpoint");
            std::thread::sleep(Duration::from_millis(50)); // sleep: nothing tells of a change of the metrics
        }
    }
}

/// Lets ben take the prize, and asserts that he keeps it when all replicas restart with the corrected program.
async fn keeps_the_later_write(mut cluster: Cluster<Prize>, replicas: u16) {
    let client = cluster.client().await;
    assert_eq!(client.call(Claim::Now("ben".into())).await, Ok(Some("ben".into())));
    wait_for_checkpoints(cluster.client_folder(), 1);
    (0..replicas).for_each(|replica| cluster.crash(replica));
    (0..replicas).for_each(|replica| cluster.replace(replica, || Prize::Corrected));
    assert_eq!(client.call(Claim::Now("ann".into())).await, Ok(Some("ben".into())));
}

#[tokio::test]
async fn a_corrected_program_does_not_repeat_an_operation_that_has_panicked() {
    for (protocol, replicas) in [(Protocol::default(), 4), (Protocol::Paxos, 3), (Protocol::GuardedPaxos, 3)] {
        let cluster = Cluster::of(ClusterBuilder::edition_2028().protocol(protocol), || Prize::Defective);
        assert_eq!(cluster.client().await.call(Claim::Now("ann".into())).await, Err(Failure::Panicked.into()));
        keeps_the_later_write(cluster, replicas).await;
    }
}

#[tokio::test]
async fn a_corrected_program_does_not_repeat_the_request_of_a_user_that_has_panicked() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Prize::Defective);
    let client = cluster.client().await;
    let request = User::new([1; 32]).sign::<Prize>(client.cluster_name(), 0, &Claim::Now("ann".into())).unwrap();
    assert_eq!(client.carry(&request).await, Ok(Err(Failure::Panicked)));
    keeps_the_later_write(cluster, 1).await;
}

#[tokio::test]
async fn a_corrected_program_does_not_repeat_a_timer_that_has_panicked() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Prize::Defective);
    assert_eq!(cluster.client().await.call(Claim::ByTimer("ann".into())).await, Ok(None));
    wait_for_checkpoints(cluster.client_folder(), 1);
    keeps_the_later_write(cluster, 1).await;
}
