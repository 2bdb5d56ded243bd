//! The gateway in front of real replicas.

use super::Served;
use super::maintenance::hash;
use super::watches::{Watching, prefix};
use crate::api::etcdserverpb as pb;
use crate::{BackendError, Cluster, Health, News, Store};
use std::fs;
use std::future::Future;
use std::iter;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::Arc;
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};
use synod_client::snapshot::{Header, Reader};
use synod_client::{Client, ClientOptions};
use synod_etcd::{
    Answer, AuthRequest, EtcdStore, KeyRange, Operation, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use synod_folders::genesis::{self, DevOptions};
use synod_folders::{ClientFolder, ReplicaFolder};
use synod_kernel::{ClientId, Protocol, ReplicaId};
use synod_node::ReplicaOptions;
use synod_node::{OneService, RunError, ShutdownHandle, run_member, shutdown};
use synod_protocols::pbft::{Config, Replica};
use tempfile::TempDir;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{sleep, timeout};
use tonic::Code;

/// Waits longer than any of these tests needs, and fails if `what` does not happen.
pub(super) async fn soon<T>(what: impl Future<Output = T>) -> T {
    timeout(Duration::from_secs(30), what).await.expect("it happens soon")
}

type Running = (ShutdownHandle, JoinHandle<Result<(), RunError>>);

fn start(folder: &Path) -> Running {
    let (handle, shutdown) = shutdown();
    let folder = ReplicaFolder::open(folder).unwrap();
    let thread = thread::spawn(move || {
        let store = EtcdStore::new([ClientId::new([1; 32])], 1, 1 << 30);
        let options = ReplicaOptions::default();
        let build = |cluster: &synod_kernel::descriptor::Cluster, _, signer| {
            Replica::new(Config::of(*cluster.scope(), cluster.contents().parameters, signer))
        };
        let services = OneService::of(&folder, Arc::new(store));
        run_member(&folder, services, options, shutdown, &mut |instance| instance.run(build))
    });
    (handle, thread)
}

fn stop((handle, thread): Running) {
    handle.trigger();
    thread.join().unwrap().unwrap();
}

/// Replicas, usually four, and the folder of their client.
pub(super) struct Site {
    folder: TempDir,
    replicas: Vec<Running>,
}

impl Site {
    pub(super) fn start() -> Self {
        Self::with(&DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap())
    }

    pub(super) fn with(options: &DevOptions) -> Self {
        let folder = TempDir::new().unwrap();
        let made = genesis::Ungoverned::default().create(&folder.path().join("cluster"), options).unwrap();
        Self { replicas: made.replicas.iter().map(|folder| start(folder)).collect(), folder }
    }

    /// The path of a file or folder of the cluster.
    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join("cluster").join(name)
    }

    pub(super) fn client(&self) -> ClientFolder {
        ClientFolder::open(&self.folder.path().join("cluster/client")).unwrap()
    }

    pub(super) async fn connect(&self) -> Cluster {
        Cluster::connect(&self.client()).await.unwrap()
    }

    /// Stops all replicas, does something to their folders, and starts them again.
    fn restart(&mut self, change: impl Fn(&Path)) {
        self.replicas.drain(..).for_each(stop);
        let folders = (0..4).map(|position| self.folder.path().join(format!("cluster/replica-{position}")));
        self.replicas = folders.inspect(|folder| change(folder)).map(|folder| start(&folder)).collect();
    }

    pub(super) fn stop_one(&mut self) {
        stop(self.replicas.remove(0));
    }

    pub(super) fn stop_last(&mut self) {
        stop(self.replicas.pop().unwrap());
    }

    pub(super) fn end(self) {
        self.replicas.into_iter().for_each(stop);
    }
}

#[tokio::test]
async fn one_replica_may_fail_and_without_two_only_stale_reads_go_on() {
    let mut site = Site::start();
    let gateway = Served::with(Arc::new(site.connect().await)).await;

    assert_eq!(gateway.put("a", "1").await, 2);
    site.stop_one();
    assert_eq!(gateway.put("a", "2").await, 3);
    let request = pb::RangeRequest { key: "a".into(), ..pb::RangeRequest::default() };
    let read: pb::RangeResponse = gateway.call("KV/Range", request.clone()).await.unwrap();
    assert_eq!((&*read.kvs[0].value, read.kvs[0].version), (&b"2"[..], 2));

    site.stop_one();
    let refused = soon(gateway.call::<pb::RangeResponse>("KV/Range", request.clone())).await;
    assert_eq!(refused.unwrap_err().code(), Code::Unavailable);

    let stale = pb::RangeRequest { serializable: true, ..request };
    assert_eq!(soon(gateway.call::<pb::RangeResponse>("KV/Range", stale.clone())).await.unwrap(), read);
    assert_eq!(soon(super::maintenance::stream(&gateway, stale.clone())).await, [read]);
    site.stop_one();
    let refused = soon(gateway.call::<pb::RangeResponse>("KV/Range", stale)).await;
    assert_eq!(refused.unwrap_err().code(), Code::Unavailable, "one replica is never believed");
    site.replicas.into_iter().for_each(stop);
}

/// Few of these answers fit into one result, and a client may have only 64 requests outstanding.
#[tokio::test]
async fn operations_with_large_answers_wait_for_their_turns() {
    let site = Site::start();
    let cluster = Arc::new(site.connect().await);
    let put =
        |key: &'static str, bytes| PutRequest { key: key.into(), value: vec![7; bytes].into(), ..Default::default() };
    cluster.call(Operation::Put(put("large", 300_000)).into()).await.unwrap();
    let read = RangeRequest { range: KeyRange::one("large"), ..RangeRequest::default() };
    let success = vec![RequestOp::Put(put("small", 1)), RequestOp::Range(read)];
    let operation = Operation::Txn(TxnRequest { success, ..TxnRequest::default() });
    let call = |(cluster, operation): (Arc<Cluster>, Operation)| async move { cluster.call(operation.into()).await };
    let calls: JoinSet<_> = iter::repeat_n((cluster, operation), 120).map(call).collect();
    for answer in calls.join_all().await {
        assert!(matches!(answer, Ok(Answer::Txn(_))), "{answer:?}");
    }
    site.end();
}

/// Also if the client says that an old answer will do.
#[tokio::test]
async fn a_replica_that_lags_makes_no_answer_old() {
    let mut site = Site::start();
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    stop(site.replicas.pop().unwrap());
    gateway.put("a", "1").await;
    site.replicas.push(start(&site.folder.path().join("cluster/replica-3")));
    let other = Served::with(Arc::new(site.connect().await)).await;
    for version in 2..20 {
        let revision = gateway.put("a", "2").await;
        let read = pb::RangeRequest { key: "a".into(), serializable: true, ..pb::RangeRequest::default() };
        let read: pb::RangeResponse = other.call("KV/Range", read).await.unwrap();
        assert_eq!((read.kvs[0].version, read.kvs[0].mod_revision), (version, revision));
        let [one, same] = [hash(&gateway, revision).await.unwrap(), hash(&other, revision).await.unwrap()];
        assert_eq!((one.hash, one.hash_revision), (same.hash, revision));
    }
    site.replicas.into_iter().for_each(stop);
}

/// The gateway that watches never asks by itself, so it must have been told, although one replica is silent.
#[tokio::test]
async fn an_idle_watch_costs_nothing_and_its_events_come_at_once() {
    let mut site = Site::start();
    let cluster = site.connect().await.with_round(Duration::from_secs(3600));
    let watched = Served::with(Arc::new(cluster)).await;
    let other = Served::with(Arc::new(site.connect().await)).await;
    let mut watching = Watching::start(&watched).await;
    watching.create(prefix("a", "b")).await;
    stop(site.replicas.pop().unwrap());
    soon(async {
        while !watched.store.tells() {
            yield_now().await;
        }
    })
    .await;
    other.put("a", "1").await;
    assert_eq!(soon(watching.events()).await.1[0].2, 2);

    let client = Client::connect(&site.client(), ClientOptions::default()).await;
    let batches = async || client.status(ReplicaId::new(0)).await.unwrap().usage.executed.batches;
    let before = batches().await;
    sleep(Duration::from_secs(1)).await; // sleep: what happens while nothing happens is counted
    let asked = batches().await - before;
    assert!(asked <= 2, "{asked} batches in a second");
    for revision in 3..10 {
        other.put("a", "2").await;
        assert_eq!(soon(watching.events()).await.1[0].2, revision);
    }
    site.replicas.into_iter().for_each(stop);
}

#[tokio::test]
async fn a_cluster_that_was_put_back_is_refused_until_the_operator_accepts_it() {
    let mut site = Site::start();
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    gateway.put("a", "kept").await;
    site.restart(|folder| {
        assert!(Command::new("cp").arg("-a").args([folder, &folder.with_extension("old")]).status().unwrap().success());
    });
    soon(async { while gateway.store.read(Operation::Status).await.is_err() || !gateway.store.has_quorum() {} }).await;
    for _ in 0..20 {
        gateway.put("a", "lost").await;
    }
    site.restart(|folder| {
        fs::remove_dir_all(folder).unwrap();
        fs::rename(folder.with_extension("old"), folder).unwrap();
    });

    // No client asks anything meanwhile.
    soon(gateway.store.falls_behind()).await;
    let read = pb::RangeRequest { key: "a".into(), ..pb::RangeRequest::default() };
    for serializable in [false, true] {
        let refused = gateway.call::<pb::RangeResponse>("KV/Range", pb::RangeRequest { serializable, ..read.clone() });
        assert_eq!(refused.await.unwrap_err().code(), Code::DataLoss);
    }
    let put = pb::PutRequest { key: "a".into(), ..pb::PutRequest::default() };
    assert_eq!(gateway.call::<pb::PutResponse>("KV/Put", put).await.unwrap_err().code(), Code::DataLoss);
    assert!(Cluster::connect(&site.client()).await.is_err());

    fs::remove_file(site.client().path().join("newest")).unwrap();
    let accepted = Served::with(Arc::new(site.connect().await)).await;
    assert_eq!(accepted.call::<pb::RangeResponse>("KV/Range", read).await.unwrap().kvs[0].value, "kept");
    site.replicas.into_iter().for_each(stop);
}

#[tokio::test]
async fn a_write_that_waits_when_the_disks_fill_ends_in_doubt_and_a_renewal_and_a_compaction_wait_on() {
    let mut site = Site::start();
    let cluster = site.connect().await;
    site.replicas.drain(..).for_each(stop);
    let put = synod_etcd::PutRequest { key: "a".into(), ..synod_etcd::PutRequest::default() };
    let [put, renewal] = [Operation::Put(put), Operation::LeaseRenew { ids: Vec::new() }];
    let fill_later = async {
        // By then the put has left the queue.
        for _ in 0..64 {
            tokio::task::yield_now().await;
        }
        cluster.fill_disks();
    };
    tokio::select! {
        biased;
        renewed = cluster.call(renewal.into()) => panic!("{renewed:?}"),
        swept = cluster.call(Operation::Sweep.into()) => panic!("{swept:?}"),
        (put, ()) = async { tokio::join!(biased; cluster.call(put.into()), fill_later) } => {
            assert_eq!(put, Err(BackendError::Unknown));
        }
    }
}

#[tokio::test]
async fn a_put_that_has_not_left_when_the_disks_fill_is_refused_and_the_rest_of_its_bundle_is_executed() {
    use synod_etcd::{Answer, DeleteRangeRequest, Error, KeyRange, PutRequest};
    let site = Site::start();
    let cluster = site.connect().await;
    let put = |key: &'static str| Operation::Put(PutRequest { key: key.into(), ..PutRequest::default() }).into();
    let delete = |key| Operation::DeleteRange(DeleteRangeRequest { range: KeyRange::one(key), prev_kv: false }).into();
    soon(cluster.call(put("old"))).await.unwrap();

    let calls = [put("new"), delete("old"), put("new"), delete("new")].map(|request| cluster.call(request));
    let both = async { tokio::join!(biased; futures_util::future::join_all(calls), async { cluster.fill_disks() }) };
    let deleted = |answer| match answer {
        Ok(Answer::DeleteRange(response)) => Ok(response.deleted),
        Ok(Answer::Refused(error)) => Err(error),
        other => panic!("{other:?}"),
    };
    let outcomes: Vec<_> = soon(both).await.0.into_iter().map(deleted).collect();
    assert_eq!(outcomes, [Err(Error::NoSpace), Ok(1), Err(Error::NoSpace), Ok(0)]);
    site.replicas.into_iter().for_each(stop);
}

/// Medians of the time until a put is answered, and until its event arrives.
async fn times(writer: &Served<Cluster>, watching: &mut Watching) -> (Duration, Duration) {
    const PUTS: usize = 200;
    let mut times = Vec::new();
    for _ in 0..PUTS {
        let begun = Instant::now();
        let put = async {
            writer.put("a", "1").await;
            begun.elapsed()
        };
        let event = async {
            watching.events().await;
            begun.elapsed()
        };
        times.push(tokio::join!(put, event));
        sleep(Duration::from_millis(20)).await; // sleep: the cluster is idle before each put
    }
    let (mut puts, mut events): (Vec<_>, Vec<_>) = times.into_iter().unzip();
    puts.sort_unstable();
    events.sort_unstable();
    (puts[PUTS / 2], events[PUTS / 2])
}

#[tokio::test]
#[ignore = "measures time: run it alone"]
async fn an_event_takes_less_than_twice_the_time_of_its_put() {
    let site = Site::start();
    let one = Served::with(Arc::new(site.connect().await)).await;
    let other = Served::with(Arc::new(site.connect().await)).await;
    let mut watching = Watching::start(&one).await;
    watching.create(prefix("a", "b")).await;
    for (writer, whose) in [(&one, "the same"), (&other, "another")] {
        let (put, event) = times(writer, &mut watching).await;
        println!("through {whose} gateway a put takes {put:?}, its event {event:?}");
        assert!(event < 2 * put, "{event:?} after {put:?}");
    }
    site.replicas.into_iter().for_each(stop);
}

/// The gateway has the TLS library built with TLS 1.2, for all who use that library in the same program.
#[tokio::test]
async fn replicas_speak_no_tls_1_2() {
    let site = Site::start();
    let _connected = site.connect().await;
    let address = site.client().cluster().contents().replicas[0].address.clone();
    let socket = tokio::net::TcpStream::connect(address).await.unwrap();
    let client = super::tls::client(&rustls::version::TLS12, None);
    let refused = client.connect("127.0.0.1".try_into().unwrap(), socket).await.unwrap_err();
    assert!(refused.to_string().contains("ProtocolVersion"), "{refused}");
}

#[tokio::test]
async fn monitoring_hears_of_a_replica_that_is_gone_of_the_next_view_and_of_full_disks() {
    let mut site = Site::start();
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    let rises = async |series| soon(async { while gateway.metric(series).await < Some(1.0) {} }).await;
    rises(r#"etcd_network_peer_round_trip_time_seconds_count{To="replica-1"}"#).await;
    rises(r#"etcd_network_peer_round_trip_time_seconds_count{To="replica-2"}"#).await;
    // A primary transfers its leadership when it shuts down.
    stop(site.replicas.remove(0));
    rises(r#"etcd_network_peer_sent_failures_total{To="replica-0"}"#).await;
    gateway.put("a", "1").await;
    rises("etcd_server_leader_changes_seen_total").await;
    // The next status of any replica says that its disk has space.
    let is_full = async || {
        gateway.store.fill_disks();
        gateway.get("/health").await.1.contains("ALARM NOSPACE")
    };
    soon(async { while !is_full().await {} }).await;
}

#[tokio::test]
async fn root_gets_a_snapshot_that_verifies_and_nobody_else_does() {
    let mut options = DevOptions::on_free_ports(Protocol::Pbft, 4, 1).unwrap().unwrap();
    options.parameters.checkpoint_interval = 8;
    let site = Site::with(&options);
    let gateway = Served::with(Arc::new(site.connect().await)).await;
    gateway.put("a", "a value that is in the file").await;
    let fetch = async || {
        let (mut client, codec) = (gateway.client(), tonic_prost::ProstCodec::<_, pb::SnapshotResponse>::default());
        let path = "/etcdserverpb.Maintenance/Snapshot".parse().unwrap();
        client.ready().await.unwrap();
        let mut parts =
            client.server_streaming(tonic::Request::new(pb::SnapshotRequest {}), path, codec).await?.into_inner();
        let mut file = Vec::new();
        let mut remaining = None;
        while let Some(part) = parts.message().await? {
            assert!(remaining != Some(0) && part.version == "3.6.0", "{remaining:?} {}", part.version);
            remaining = Some(part.remaining_bytes);
            file.extend(part.blob);
        }
        assert_eq!(remaining, Some(0));
        Ok::<_, tonic::Status>(file)
    };
    let file = fetch().await.unwrap();
    let (reader, mut is_found) = (Reader::new(&file[..]).unwrap(), false);
    assert!(matches!(reader.header(), Header::Backup(backup) if backup.verify(site.client().chain()).is_ok()));
    reader.read(|_, value| is_found |= String::from_utf8_lossy(value).contains("in the file")).unwrap();
    assert!(is_found);
    let (code, lines) = gateway.fetch("POST /v3/maintenance/snapshot", "{}").await;
    // The file begins with "synod snapshot ", and the body ends with the empty chunk of HTTP.
    assert!(
        code == 200 && lines.contains(r#""blob":"c3lub2Qgc25hcHNob3Qg"#) && lines.ends_with("\n0\r\n\r\n"),
        "{lines}"
    );

    let (name, role, store) = ("root".to_owned(), "root".to_owned(), site.connect().await);
    let add = AuthRequest::UserAdd { name: name.clone(), password: None };
    for request in [add, AuthRequest::UserGrantRole { name, role }, AuthRequest::Enable] {
        store.call(Operation::Auth(request).into()).await.unwrap();
    }
    assert_eq!(fetch().await.unwrap_err().code(), Code::InvalidArgument);
    let (code, refusal) = gateway.fetch("POST /v3/maintenance/snapshot", "{}").await;
    assert!(code == 400 && refusal.contains("user name is empty"), "{code} {refusal}");
    site.end();
}
