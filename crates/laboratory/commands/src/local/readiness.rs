//! Waits until every replica is connected to every other, according to their admin pages.

use super::replicas::Replicas;
use crate::failure::{Cause, Failure};
use serde::Deserialize;
use std::time::Duration;
use synod_node::genesis::DevCluster;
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
    missing: Vec<u16>,
}

/// Waits until all replicas are connected to each other.
pub(crate) async fn wait_until_connected(replicas: &mut Replicas, made: &DevCluster) -> Result<(), Failure> {
    let until = Instant::now() + CONNECT_TIMEOUT;
    for (position, entry) in made.cluster.contents().replicas.iter().enumerate() {
        loop {
            replicas.check()?;
            let missing = timeout(PAGE_TIMEOUT, ask(&entry.admin)).await.ok().flatten();
            if missing.as_ref().is_some_and(Vec::is_empty) {
                break;
            }
            if Instant::now() > until {
                let sentence = match missing {
                    None => format!("replica {position} did not answer on {} for {CONNECT_TIMEOUT:?}", entry.admin),
                    Some(missing) => {
                        format!(
                            "replica {position} was not connected to replicas {missing:?} after {CONNECT_TIMEOUT:?}"
                        )
                    }
                };
                return Err(Failure::new(Cause::Unreachable, sentence));
            }
            sleep(LOOK).await;
        }
    }
    Ok(())
}

/// The peers that one replica is not connected to; `None` if it does not answer.
async fn ask(address: &str) -> Option<Vec<u16>> {
    let mut connection = TcpStream::connect(address).await.ok()?;
    connection.write_all(b"GET /readyz HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n").await.ok()?;
    let mut page = String::new();
    connection.read_to_string(&mut page).await.ok()?;
    let (_, body) = page.split_once("\r\n\r\n")?;
    let Readiness { missing } = serde_json::from_str(body).ok()?;
    Some(missing)
}
