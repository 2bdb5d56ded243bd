//! A public gateway has nothing ordered but reads and the next requests of users, and only at its rate.

use super::*;
use crate::User;
use synod_schema::Envelope;

const ANN: [u8; 32] = [1; 32];
/// Any bytes of this length are an operation, even if they begin like an envelope.
const OPERATION: [u8; 24] = [0; 24];

/// Counts its operations. Its only user is Ann.
struct Club;

impl Service for Club {
    const NAME: &'static str = "club/1";
    type Operation = [u8; 24];
    type Answer = u64;

    fn apply(&self, space: &mut Space<'_>, _: &Context, _: [u8; 24]) -> u64 {
        TOTAL.next(space)
    }

    fn is_user(&self, _: &Space<'_>, key: Caller) -> bool {
        key == User::new(ANN).caller()
    }
}

/// A cluster, a gateway that carries its users, and the socket of that gateway.
fn club() -> (Cluster<Club>, PublicGateway<Club>, PathBuf) {
    let cluster = Cluster::of(ClusterBuilder::edition_2028().replicas(1), || Club);
    let socket = cluster.client_folder().with_file_name("public");
    let gateway = PublicGateway::new(cluster.client_folder()).listen(&format!("unix:{}", socket.display()));
    (cluster, gateway.carrying_users(), socket)
}

async fn status(socket: &Path, line: &str, body: &[u8]) -> u16 {
    let mut stream = UnixStream::connect(socket).await.unwrap();
    let head = format!("{line} HTTP/1.0\r\nContent-Length: {}\r\n\r\n", body.len());
    stream.write_all(&[head.as_bytes(), body].concat()).await.unwrap();
    let mut response = Vec::new();
    stream.read_to_end(&mut response).await.unwrap();
    str::from_utf8(&response[9..12]).unwrap().parse().unwrap()
}

async fn post(socket: &Path, request: &[u8]) -> u16 {
    status(socket, "POST /v1/receipt", request).await
}

#[tokio::test]
async fn nobody_writes_or_follows_events_in_the_name_of_a_public_gateway() {
    let (cluster, gateway, socket) = club();
    let call = Envelope::Call { service: Club::NAME, operation: &OPERATION }.to_vec();
    let events = Envelope::Events { service: Club::NAME, stream: "added", after: 0 }.to_vec();
    let mut disguised = Envelope::Read { service: "", operation: &[] }.to_vec();
    disguised.resize(OPERATION.len(), 0);
    let ask = async {
        for request in [call, events, disguised] {
            assert_eq!(post(&socket, &request).await, 400, "{request:?}");
        }
    };
    gateway.serve_until(ask).await.unwrap();
    assert_eq!(cluster.client().await.call(OPERATION).await, Ok(1));
}

#[tokio::test]
async fn a_public_gateway_carries_only_the_next_and_the_last_request_of_a_user() {
    let (cluster, gateway, socket) = club();
    let client = cluster.client().await;
    let name = client.cluster_name();
    let sign = |secret, name, counter| User::new(secret).sign::<Club>(name, counter, &OPERATION).unwrap();
    let steps = [
        (sign(ANN, [7; 32], 0), 403),
        (sign([2; 32], name, 0), 403),
        (sign(ANN, name, 1), 409),
        (sign(ANN, name, 0), 200),
        (sign(ANN, name, 0), 200),
        (sign(ANN, name, 1), 200),
        (sign(ANN, name, 0), 424),
    ];
    let ask = async {
        let of_stranger = Envelope::Counter { service: Club::NAME, user: [2; 32] }.to_vec();
        assert_eq!(post(&socket, &of_stranger).await, 403);
        for (position, (request, expected)) in steps.iter().enumerate() {
            assert_eq!(post(&socket, request.as_bytes()).await, *expected, "step {position}");
        }
    };
    gateway.serve_until(ask).await.unwrap();
    assert_eq!(client.call(OPERATION).await, Ok(3));
}

#[tokio::test]
async fn the_public_address_keeps_its_rate_and_has_no_page_that_asks_the_replicas() {
    let (_cluster, gateway, socket) = club();
    let read = Envelope::Read { service: Club::NAME, operation: &OPERATION }.to_vec();
    let ask = async {
        assert_eq!(post(&socket, &read).await, 429);
        for line in ["GET /metrics", "GET /health", "GET /readyz"] {
            assert_eq!(status(&socket, line, b"").await, 404, "{line}");
        }
    };
    gateway.rate(0).serve_until(ask).await.unwrap();
}
