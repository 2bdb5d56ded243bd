//! The frames that wait for verification are bounded, and each peer may send only what fits its role.

use super::*;
use crate::disk_space::DiskSpace;
use crate::fixture::{Counter, Site};
use crate::status::Sources;
use synod_driver::Directory;
use synod_kernel::change::Chain;
use synod_kernel::request::Replier;
use synod_kernel::{Digest, Encode, ReplicaId, Seq, Status, View, Writer};
use synod_net::transport::{Connectivity, Limits, SendQueue};
use synod_net::verify::{BatchVerifier, Inputs, Pool, PoolContext, inputs};
use synod_protocols::pbft::Replica;
use synod_state::map::MerkleMap;
use synod_state::query::Query;
use synod_storage::SyncCounter;
use tokio::sync::watch;

const PROTOCOL: u8 = synod_protocols::pbft::PROTOCOL;

/// A body of this length.
struct Raw(usize);

impl Encode for Raw {
    fn encode(&self, writer: &mut Writer) {
        writer.raw(&vec![0; self.0]);
    }
}

fn status() -> Status {
    Status {
        state: "normal".to_owned(),
        view: View::default(),
        executed: Seq::default(),
        checkpoint: Seq::default(),
        digest: Digest::ZERO,
        pending: 0,
        accused: Vec::new(),
    }
}

async fn admit_and_take(ingress: &Ingress, origin: &Arc<Origin>, frame: &Bytes) -> Result<(), Refusal> {
    let permits = ingress.admit(origin, frame.len()).await;
    ingress.take(origin, frame.clone(), permits).await
}

/// The ingress of replica 0. No frame is ever verified.
struct Receiver {
    ingress: Ingress,
    /// The client of the last replica.
    replica_client: ClientId,
    ordinary_client: ClientId,
    _pool: Pool,
    _verified: Inputs<Replica>,
}

fn receiver(limits: &Limits) -> Receiver {
    let site = Site::with_own_clients(8);
    let cluster = &site.made.cluster;
    let metrics = Arc::new(Metrics::default());
    let directory = Arc::new(PeerDirectory::default());
    directory.publish(&Arc::new(Directory::new(&Chain::new(cluster.clone()), &MerkleMap::new(), [0; 32])));
    let scope = *cluster.scope();
    let (out, verified) = inputs();
    let roster = Arc::new(Roster::new(limits.clone(), Connectivity::new(&scope.membership), metrics.clone()));
    let (pool, _) = Pool::start::<Replica>(
        0,
        PoolContext { scope, verifier: &BatchVerifier::new(cluster), roster: &roster, metrics: &metrics },
        &out,
    )
    .expect("no threads");
    let status = watch::Sender::new(status());
    let reporter = StatusReporter::new(Sources {
        id: ReplicaId::new(0),
        membership: scope.membership,
        status: status.subscribe(),
        connectivity: Connectivity::new(&scope.membership),
        metrics: metrics.clone(),
        disk: DiskSpace::unknown(&metrics),
        allowances: Arc::default(),
        log_syncs: SyncCounter::default(),
        checkpoint_syncs: SyncCounter::default(),
    });
    let ingress = Ingress::new(
        scope.domain,
        PROTOCOL,
        pool.handle(),
        Arc::new(Counter),
        super::SharedParts { limits, reporter: &reporter, metrics: &metrics, roster: &roster, directory: &directory },
    );
    Receiver {
        ingress,
        replica_client: cluster.contents().replica_clients()[3],
        ordinary_client: ClientId::new(cluster.contents().clients[0].key),
        _pool: pool,
        _verified: verified,
    }
}

fn origin_of(peer: Address, budget: usize) -> Arc<Origin> {
    let queue = Arc::new(SendQueue::dropping(1000, 10));
    Arc::new(Origin::new(peer, queue, Arc::new(Semaphore::new(budget)), Metrics::default().peer(peer)))
}

/// A frame without its length, as the ingress gets it.
fn frame_for(ingress: &Ingress, kind: Frame, body: &impl Encode) -> Bytes {
    Bytes::from(ingress.shared.header.frame(kind, body)).slice(4..)
}

/// Receives frames with bodies of `bytes` from one replica until its budget is used up, and returns their number.
async fn frames_that_wait(bytes: usize, budget: usize) -> usize {
    let receiver = receiver(&Limits { replica_budget_bytes: budget, ..Limits::default() });
    let ingress = &receiver.ingress;
    let origin = origin_of(Address::Replica(ReplicaId::new(1)), budget);
    let frame = frame_for(ingress, Frame::Message, &Raw(bytes));
    let mut taken = 0;
    loop {
        tokio::select! {
            biased;
            taking = admit_and_take(ingress, &origin, &frame) => assert!(taking.is_ok()),
            // No budget is ever released here, so a frame that has to wait would wait forever.
            () = std::future::ready(()) => return taken,
        }
        taken += 1;
        assert!(taken < 100, "there is no end to it");
    }
}

#[tokio::test]
async fn frames_of_next_to_nothing_have_an_end_too() {
    for (bytes, expected) in [(0, 20), (1, 19), (FRAME_BYTES, 10)] {
        let budget = 20 * (FRAME_BYTES + HEADER_BYTES);
        assert_eq!(frames_that_wait(bytes, budget).await, expected, "{bytes} bytes");
    }
}

#[tokio::test]
async fn one_frame_larger_than_the_budget_is_let_in() {
    assert_eq!(frames_that_wait(10 * FRAME_BYTES, 2 * FRAME_BYTES).await, 1);
}

#[tokio::test]
async fn the_client_of_a_replica_has_a_fraction_of_the_rates_of_other_clients() {
    let few_requests = Limits { client_requests_per_second: 16, ..Limits::default() };
    let few_bytes = Limits { client_bytes_per_second: 16 << 10, ..Limits::default() };
    for limits in [few_requests, few_bytes] {
        let Receiver { ingress, replica_client, ordinary_client, .. } = &receiver(&limits);
        // The first frame of a client fills its buckets at the moment at which it is charged, so no time passes.
        assert_eq!(ingress.wait(*ordinary_client, 1 << 10), Duration::ZERO);
        assert_eq!(ingress.wait(*replica_client, 1 << 10), Duration::from_secs(1));
    }
}

#[tokio::test]
async fn a_query_of_the_client_of_a_replica_reaches_the_service_only_with_few_operations() {
    let Receiver { ingress, replica_client, ordinary_client, .. } = &receiver(&Limits::default());
    let (service, work) = std::sync::mpsc::channel();
    ingress.queries().open(service);
    ingress.queries().prepared(Some(Seq::default()), false);
    for (client, count, is_passed_on) in
        [(replica_client, 2, true), (replica_client, 3, false), (ordinary_client, 3, true)]
    {
        let operations = vec![Bytes::from_static(b"look"); count];
        let query = Query { number: 1, at: None, replier: Replier::Everyone, operations };
        let origin = origin_of(Address::Client(*client), 0);
        assert!(ingress.take(&origin, frame_for(ingress, Frame::Query, &query), Permits::new()).await.is_ok());
        assert_eq!(work.try_recv().is_ok(), is_passed_on, "{count} operations");
    }
}

#[tokio::test]
async fn a_client_cannot_send_what_replicas_tell_each_other() {
    let Receiver { ingress, ordinary_client, .. } = &receiver(&Limits::default());
    let frames = [
        (Frame::Message, 1),
        (Frame::RecoveryHint, 1),
        (Frame::DeltaHint, 1),
        (Frame::AcceptedHint, 1),
        (Frame::PingHint, 1),
        (Frame::Disk, 1),
        (Frame::Process, 8),
        (Frame::Fill, 0),
    ];
    for (kind, bytes) in frames {
        let frame = frame_for(ingress, kind, &Raw(bytes));
        for (peer, is_taken) in
            [(Address::Replica(ReplicaId::new(1)), true), (Address::Client(*ordinary_client), false)]
        {
            let taken = ingress.take(&origin_of(peer, 0), frame.clone(), Permits::new()).await;
            assert_eq!(taken.is_ok(), is_taken, "{kind:?} from {peer}");
        }
    }
}
