//! Gateways list each other, but only those that a client has reason to trust and can reach.

use super::Served;
use super::cluster::soon;
use super::store::{CLIENT, Memory};
use crate::api::etcdserverpb as pb;
use crate::gateway::Gateway;
use crate::members::{Members, ROUND, SILENT_ROUNDS};
use crate::{Options, Url};
use std::sync::Arc;
use std::time::Duration;
use synod_etcd::{Answer, GatewayRequest, Operation, Revision};
use synod_kernel::ClientId;
use synod_net::http::Stop;
use tokio::task::{JoinSet, yield_now};
use tokio::time::{advance, pause};

const STRANGER: ClientId = ClientId::new([2; 32]);

/// The hold of each gateway that the store knows of.
fn announced(store: &Memory) -> Vec<Option<Revision>> {
    let listed = store.execute(&Operation::Gateways(GatewayRequest::List).into());
    let Ok(Answer::Gateways { gateways, .. }) = listed else { panic!("{listed:?}") };
    gateways.into_iter().map(|gateway| gateway.announcement.hold).collect()
}

async fn members(gateway: &Served) -> Vec<(u64, String)> {
    let request = pb::MemberListRequest::default();
    let listed: pb::MemberListResponse = gateway.call("Cluster/MemberList", request).await.unwrap();
    let mut members: Vec<_> = listed.members.into_iter().map(|it| (it.id, it.client_ur_ls.concat())).collect();
    members.sort();
    members
}

#[tokio::test]
async fn gateways_list_those_with_their_own_key_or_a_named_one_and_agree_on_a_leader() {
    let first = Served::start().await;
    let second = Served::with(first.store.clone()).await;
    let options = Options { listed_clients: vec![CLIENT], ..Options::default() };
    let stranger = Served::with_options(Arc::new(first.store.as_client(STRANGER)), options).await;
    soon(async {
        while announced(&first.store).len() < 3 {
            yield_now().await;
        }
    })
    .await;
    let listed = members(&first).await;
    let mut urls: Vec<_> = listed.iter().map(|(_, url)| url.clone()).collect();
    urls.sort_by_key(|url| *url != format!("http://{}", first.address));
    assert_eq!(urls, [&first, &second].map(|gateway| format!("http://{}", gateway.address)));
    assert_eq!(members(&second).await, listed);
    assert_eq!(members(&stranger).await.len(), 3);
    for gateway in [&first, &second] {
        let status: pb::StatusResponse = gateway.call("Maintenance/Status", pb::StatusRequest {}).await.unwrap();
        assert_eq!(status.leader, listed[0].0);
    }
}

/// A gateway on a machine, which announces this URL as long as the set of tasks lives.
async fn run(store: &Arc<Memory>, machine: &str, url: &str) -> (Gateway, JoinSet<()>) {
    let options = Options { advertised_urls: vec![url.parse().unwrap()], ..Options::default() };
    let members = Arc::new(Members::new(CLIENT, machine.to_owned(), &[], &options));
    let gateway = Gateway { members, ..Gateway::new(store.clone(), &[], options, Stop::default().signal()) };
    let mut tasks = JoinSet::new();
    tasks.spawn(gateway.clone().follow_members());
    yield_now().await;
    (gateway, tasks)
}

async fn pass_rounds(rounds: u32) {
    for _ in 0..rounds {
        advance(ROUND + Duration::from_millis(2)).await;
        yield_now().await;
    }
}

#[tokio::test]
async fn no_client_is_sent_to_plain_text_or_to_the_loopback_of_another_machine() {
    let store = Arc::new(Memory::default());
    let (own, _own) = run(&store, "here", "http://127.0.0.1:1").await;
    let _others = [
        run(&store, "there", "http://127.0.0.1:2").await,
        run(&store, "plain", "http://192.0.2.3:3").await,
        run(&store, "secure", "https://192.0.2.4:4").await,
    ];
    own.glance_at_members().await;
    for (entrance, expected) in [
        ("http://127.0.0.1:1", "http://192.0.2.3:3"),
        ("http://192.0.2.1:1", "http://192.0.2.3:3"),
        ("https://192.0.2.1:1", "https://192.0.2.4:4"),
    ] {
        let others = own.members.others_for(&entrance.parse().unwrap());
        let urls: Vec<String> = others.iter().flat_map(|other| &other.urls).map(Url::to_string).collect();
        assert_eq!(urls, [expected], "{entrance}");
    }
}

#[tokio::test]
async fn a_silent_gateway_is_forgotten_with_its_hold_but_not_for_an_outage() {
    pause();
    let store = Arc::new(Memory::default());
    let (_first, (second, tasks)) = (run(&store, "a", "http://a:1").await, run(&store, "b", "http://b:1").await);
    drop(second.hold(Revision::new(1)).await.unwrap());
    yield_now().await;
    assert_eq!(announced(&store), [None, None], "the end of a hold is announced at once");
    let _hold = second.hold(Revision::new(1)).await.unwrap();
    pass_rounds(2 * SILENT_ROUNDS).await;
    drop(tasks);
    store.stop();
    pass_rounds(2 * SILENT_ROUNDS).await;
    store.resume();
    pass_rounds(2).await;
    assert!(announced(&store).contains(&Some(Revision::new(1))));
    pass_rounds(SILENT_ROUNDS).await;
    assert_eq!(announced(&store), [None]);
}
