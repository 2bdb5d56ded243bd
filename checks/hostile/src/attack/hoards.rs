//! Attacks on memory by a registered client, with requests that are valid. Many clients can carry them out at once.

use super::{Bounds, Tally};
use crate::channel::{shrink, tcp, tls_over};
use crate::client::new_session;
use crate::folder::Folder;
use crate::kv;
use crate::pace::Pace;
use crate::request::{Request, RequestId};
use crate::tls::Show;
use clap::ValueEnum;
use std::io;
use std::time::Duration;
use tokio::io::AsyncWriteExt;
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::client::TlsStream;

/// How long a connection or a write may take before the connection is given up.
const PATIENCE: Duration = Duration::from_secs(2);
/// The sessions that a client may have.
const SESSIONS: u64 = 64;

/// What a client wants the replicas to hold. It sends each replica other requests, and reads no answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Hoard {
    /// Requests of 1.4 MB.
    LargeRequests,
    /// As many small requests as may wait.
    SmallRequests,
    /// Results of 4 MB: each request reads the key `hoard/large`, which should have a value of 1 MB, four times.
    LargeResults,
    /// Results that all its sessions keep: each request reads the key `hoard/kept`, which should have 60 kB.
    KeptResults,
}

impl Hoard {
    /// Requests a second, at most.
    fn rate(self) -> u32 {
        match self {
            Self::LargeRequests => 20,
            Self::LargeResults => 50,
            Self::KeptResults => 200,
            Self::SmallRequests => 1_000,
        }
    }

    fn operations(self) -> Vec<Vec<u8>> {
        match self {
            // That is no operation of a store, so no budget limits it. It is ordered and logged all the same.
            Self::LargeRequests => vec![vec![0x7e; 1_400_000]],
            Self::SmallRequests => vec![kv::get(b"hoard/none")],
            Self::LargeResults => vec![kv::get(b"hoard/large"); 4],
            Self::KeptResults => vec![kv::get(b"hoard/kept")],
        }
    }
}

async fn connect(folder: &Folder, replica: usize) -> io::Result<TlsStream<TcpStream>> {
    let stream = tcp(&folder.descriptor.replica[replica].address).await?;
    shrink(&stream)?;
    tls_over(stream, folder, replica, Show::Key(folder.transport)).await
}

/// Carries out an attack, and returns a report in JSON.
pub(crate) async fn run(hoard: Hoard, folder: &Folder, bounds: Bounds) -> String {
    let mut pace = Pace::new(hoard.rate(), bounds.time, bounds.processor);
    let mut tally = Tally::default();
    let mut streams: Vec<Option<TlsStream<TcpStream>>> = (0..folder.replicas()).map(|_| None).collect();
    let operations = hoard.operations();
    let first_session = new_session();
    let mut replicas = (0..folder.replicas()).cycle();
    while let Some(portion) = pace.portion().await {
        for replica in replicas.by_ref().take(usize::try_from(portion).unwrap_or_default()) {
            let session = first_session + tally.actions % SESSIONS;
            let id = 1 + tally.actions / SESSIONS;
            // The first round goes to one replica, so that the sessions are opened in the order of their numbers.
            let replica = if id == 1 && hoard == Hoard::KeptResults { 0 } else { replica };
            let frame = Request::sign(folder, RequestId { session, id }, &operations).frame(folder);
            let stream = streams[replica].take();
            let send = async {
                let mut stream = match stream {
                    Some(stream) => stream,
                    None => connect(folder, replica).await?,
                };
                stream.write_all(&frame).await?;
                stream.flush().await.map(|()| stream)
            };
            streams[replica] = timeout(PATIENCE.min(pace.left()), send).await.ok().and_then(Result::ok);
            tally.actions += 1;
            tally.failed += u64::from(streams[replica].is_none());
        }
    }
    serde_json::json!({ "actions": tally.actions, "failed": tally.failed }).to_string()
}
