//! What callers get while the gateway or the cluster is away, and afterwards.

use super::*;
use std::fs;
use std::time::Instant;

const KEYED: &str = "POST /v1/call\nIdempotency-Key: first";

struct NextTally;

impl Service for NextTally {
    const NAME: &'static str = "tally/2";
    type Operation = Order;
    type Answer = Answer;

    fn apply(&self, space: &mut Space<'_>, context: &Context, order: Order) -> Answer {
        Tally.apply(space, context, order)
    }

    fn upgrade(&self) -> Option<crate::Upgrade> {
        Some(crate::Upgrade::new(Tally, |_| ()))
    }
}

/// Waits until the only key has its file.
async fn file_of_key(cluster: &Cluster<Tally>) -> PathBuf {
    loop {
        let mut files = fs::read_dir(cluster.client_folder().join("idempotency")).unwrap().map(|it| it.unwrap().path());
        match files.find(|path| path.extension().is_none()) {
            Some(path) => return path,
            None => tokio::task::yield_now().await,
        }
    }
}

/// Leaves the file as a crash would while the reply is written.
async fn lose_reply(cluster: &Cluster<Tally>) {
    let path = file_of_key(cluster).await;
    fs::write(&path, fs::read(&path).unwrap().split_last().unwrap().1).unwrap();
}

#[tokio::test]
async fn a_lost_reply_is_found_again_and_its_call_is_known_after_a_switch() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    cluster.corrupt(1, "lying-replies");
    let served = Served::start(&cluster).await;
    assert_eq!(served.ask(KEYED, add(1)).await, total(1));
    served.crash();
    lose_reply(&cluster).await;

    // The other program's connections are the newest, which get the replies of sessions that nobody announces.
    let (served, other) = (Served::start(&cluster).await, cluster.client().await);
    assert_eq!(other.call(Order::Add { number: 2, note: None }).await, Ok(Answer::Total(3)));
    let (_, found) = served.ask(&KEYED.replace("call", "call-with-receipt"), add(1)).await;
    assert!(found["answer"]["Total"] == 1 && found["receipt"].is_string(), "{found}");

    served.crash();
    lose_reply(&cluster).await;
    let cluster = cluster.switch(|| NextTally).await;
    let served = Served::start(&cluster).await;
    assert_eq!(served.ask(KEYED, add(1)).await.1["outcome"], "executed");
    assert_eq!(served.ask("POST /v1/read", READ_TOTAL).await, total(3));
}

#[tokio::test]
async fn a_call_whose_session_was_never_opened_is_signed_anew_after_a_crash() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let served = Served::start(&cluster).await;
    (0..4).for_each(|replica| cluster.crash(replica));
    let _waiting = served.send(KEYED, add(1).as_bytes()).await;
    file_of_key(&cluster).await;
    served.crash();
    (0..4).for_each(|replica| cluster.restart(replica));
    let served = Served::start(&cluster).await;
    assert_eq!(served.ask("POST /v1/call", add(10)).await, total(10));
    assert_eq!([served.ask(KEYED, add(1)).await, served.ask(KEYED, add(1)).await], [total(11), total(11)]);
}

#[tokio::test]
async fn followers_outlast_an_outage_that_health_shows_and_a_stop_lets_calls_finish() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let mut served = Served::start(&cluster).await;
    assert_eq!(served.ask("POST /v1/call", add(7)).await, total(7));
    (2..4).for_each(|replica| cluster.crash(replica));
    let mut events = served.send("GET /js/v1/events/added", b"").await.lines();
    assert_eq!([served.ask("GET /readyz", "").await.0, served.ask("GET /livez", "").await.0], [503, 200]);
    assert!(events.next_line().await.unwrap().unwrap().ends_with("200 OK"));
    (2..4).for_each(|replica| cluster.restart(replica));
    while events.next_line().await.unwrap().unwrap() != r#"data: "7""# {}
    while served.ask("GET /health", "").await.0 != 200 {}

    let mut call = BufReader::new(UnixStream::connect(&served.socket).await.unwrap());
    let head = format!("POST /v1/call HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: {}\r\n\r\n", add(1).len());
    call.write_all(head.as_bytes()).await.unwrap();
    call.read_exact(&mut [0; "HTTP/1.1 100 Continue\r\n\r\n".len()]).await.unwrap();

    served.socket.set_extension("monitoring");
    assert_eq!(served.ask("POST /v1/call", add(1)).await.0, 404);
    let (_, metrics) = text_of(served.send("GET /metrics", b"").await).await;
    assert!(metrics.contains(r#"synod_service_gateway_responses_total{route="/v1/call",status="200"} 1"#), "{metrics}");
    assert!(metrics.contains(r#"synod_gateway_wrong_answers_total{operator="alice",replica="0"} 0"#), "{metrics}");

    drop(served.stop.take());
    while events.next_line().await.unwrap().is_some() {}
    call.write_all(add(1).as_bytes()).await.unwrap();
    assert_eq!(json_of(call).await, total(8));
    served.thread.join().unwrap();
}

/// The metrics at a socket, as soon as they have this line.
async fn metrics_with(socket: &Path, line: &str) -> String {
    let deadline = Instant::now() + Duration::from_secs(60);
    loop {
        let mut page = String::new();
        if let Ok(mut stream) = UnixStream::connect(socket).await {
            stream.write_all(b"GET /metrics HTTP/1.0\r\n\r\n").await.unwrap();
            stream.read_to_string(&mut page).await.unwrap();
            assert!(page.starts_with("HTTP/1.0 200"), "{page}");
        }
        if page.contains(&format!("\n{line}")) {
            return page;
        }
        assert!(Instant::now() < deadline, "`{line}` is missing in:\n{page}");
        tokio::task::yield_now().await;
    }
}

#[tokio::test]
async fn both_gateways_report_who_is_missing_and_that_they_have_no_quorum() {
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    let served = Served::start(&cluster).await;
    let sockets = ["monitoring", "public-monitoring"].map(|name| served.socket.with_extension(name));
    let public = PublicGateway::<Tally>::new(cluster.client_folder())
        .listen(&format!("unix:{}.public", served.socket.display()))
        .monitored_at(&format!("unix:{}", sockets[1].display()));
    let look = async {
        for socket in &sockets {
            metrics_with(socket, "synod_gateway_has_quorum 1").await;
        }
        (2..4).for_each(|replica| cluster.crash(replica));
        for socket in &sockets {
            let page = metrics_with(socket, "synod_service_gateway_ready 0").await;
            assert!(page.contains("synod_gateway_has_quorum 0"), "{page}");
            assert!(page.contains(r#"synod_gateway_replica_answers{operator="dave",replica="3"} 0"#), "{page}");
            assert!(page.contains(r#"synod_gateway_writes_refused{cause="key"} 0"#), "{page}");
        }
    };
    public.serve_until(look).await.unwrap();
}

#[tokio::test]
async fn a_gateway_knows_a_liar_after_a_restart() {
    const SERIES: &str = r#"synod_gateway_wrong_answers_total{operator="dave",replica="3"}"#;
    let mut cluster = Cluster::of(ClusterBuilder::edition_2028(), || Tally);
    cluster.corrupt(3, "lying-replies");
    let served = Served::start(&cluster).await;
    let socket = served.socket.with_extension("monitoring");
    while metrics_with(&socket, SERIES).await.contains(&format!("{SERIES} 0")) {
        served.ask("POST /v1/call", add(1)).await;
    }
    served.crash();
    cluster.crash(3);

    let _served = Served::start(&cluster).await;
    let page = metrics_with(&socket, SERIES).await;
    assert!(page.contains(&format!("{SERIES} 1\n")) && page.contains("too_many_faulty 0"), "{page}");
}

#[tokio::test]
async fn a_gateway_whose_client_has_lost_its_rights_is_not_ready() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Tally);
    let client = cluster.client_named("ann").await;
    let served = Served::in_folder::<Tally>(&cluster.folder_of("ann")).await;
    while served.ask("GET /readyz", "").await.0 != 200 {}
    let action = synod_governance::Action::Grant { client: client.client.identity(), rights: Default::default() };
    let propose =
        synod_governance::SystemOperation::Propose { epoch: Default::default(), action, expires_ms: u64::MAX };
    for operator in ["alice", "bob"] {
        let voter = Client::<Tally>::connect(cluster.client_folder().with_file_name(operator).join("client")).await;
        voter.unwrap().client.call(vec![propose.encoded()]).await.unwrap();
    }
    assert_eq!([served.ask("POST /v1/call", add(1)).await.0, served.ask("GET /readyz", "").await.0], [403, 503]);
}

#[tokio::test]
async fn a_gateway_whose_cluster_has_lost_writes_says_so_everywhere() {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Tally);
    let folder = synod_folders::ClientFolder::open(cluster.client_folder()).unwrap();
    synod_folders::NewestFile::of(&folder).add(synod_folders::Proved::new(synod_kernel::Seq::new(1_000_000), 0));
    let served = Served::start(&cluster).await;
    let (status, reply) = served.ask("POST /v1/call", add(1)).await;
    assert!(status == 424 && reply["cause"].as_str().unwrap().contains("fallen behind"), "{reply}");
    assert!(served.ask("GET /readyz", "").await.1["reason"].as_str().unwrap().contains("fallen behind"));
    let (_, metrics) = text_of(served.send("GET /metrics", b"").await).await;
    assert!(metrics.contains("synod_gateway_behind 1"), "{metrics}");
}

#[tokio::test]
async fn the_replicas_are_probed_at_the_pace_of_the_gateway() {
    let (cluster, folder) =
        (Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Tally), tempfile::tempdir().unwrap());
    let (client, journal) = (cluster.client().await, Journal::open(folder.path(), 0).unwrap());
    let begun = tokio::time::Instant::now();
    let pages = monitoring::Monitoring::new(client, Some(journal));
    for path in ["/readyz", "/health", "/metrics", "/readyz"] {
        assert!(pages.page(path).await.is_some());
    }
    assert!(begun.elapsed() >= 3 * monitoring::PROBE_INTERVAL);
}
