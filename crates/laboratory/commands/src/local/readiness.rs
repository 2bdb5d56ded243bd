//! Waits until every replica is connected to every other, according to their admin pages.

use super::replicas::Replicas;
use crate::failure::{Cause, Failure};
use serde::Deserialize;
use std::time::Duration;
use synod_folders::genesis::DevCluster;
use synod_kernel::ReplicaState;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;
use tokio::time::{Instant, sleep, timeout};

/// How long to wait for all replicas.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(60);
const LOOK: Duration = Duration::from_millis(50);
/// How long to wait for one page.
const PAGE_TIMEOUT: Duration = Duration::from_secs(2);

/// The part of the page that we need.
#[derive(Deserialize)]
struct Readiness {
    state: String,
    missing: Vec<u16>,
}

/// Waits until all replicas are connected to each other, and none is still starting. A replica that is starting ignores
/// requests and proposals, which would look like a slow primary.
pub(crate) async fn wait_until_connected(replicas: &mut Replicas, made: &DevCluster) -> Result<(), Failure> {
    let until = Instant::now() + CONNECT_TIMEOUT;
    for (position, entry) in made.cluster.contents().replicas.iter().enumerate() {
        loop {
            replicas.check()?;
            let fault = match timeout(PAGE_TIMEOUT, ask(&entry.admin)).await.ok().flatten() {
                None => format!("did not answer on {}", entry.admin),
                Some(Readiness { missing, .. }) if !missing.is_empty() => {
                    format!("was not connected to replicas {missing:?}")
                }
                Some(Readiness { state, .. }) if ReplicaState::from_word(&state) == Some(ReplicaState::Starting) => {
                    "was still starting".to_owned()
                }
                Some(_) => break,
            };
            if Instant::now() > until {
                let sentence = format!("replica {position} {fault} after {CONNECT_TIMEOUT:?}");
                return Err(Failure::new(Cause::Unreachable, sentence));
            }
            sleep(LOOK).await;
        }
    }
    Ok(())
}

/// What one replica says of itself; `None` if it does not answer.
async fn ask(address: &str) -> Option<Readiness> {
    let mut connection = TcpStream::connect(address).await.ok()?;
    connection.write_all(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await.ok()?;
    let mut page = String::new();
    connection.read_to_string(&mut page).await.ok()?;
    serde_json::from_str(page.split_once("\r\n\r\n")?.1).ok()
}
