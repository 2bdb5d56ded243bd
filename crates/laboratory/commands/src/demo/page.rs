//! The page of a demonstration that stays up.

use super::prompt::Remote;
use crate::failure::Failure;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use synod_server::page::Server;
use synod_server::status::{Observer, Page, follow};
use tokio::sync::Notify;

/// How long to wait for the status of a replica.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// A page that listens, and has yet to be served.
pub(crate) struct DemoPage {
    server: Server,
    remote: Arc<Remote>,
    /// The folder of the client that asks the replicas.
    client: PathBuf,
    healed: Arc<Notify>,
}

impl DemoPage {
    /// Listens at this port, or else at any. The page will ask with the keys in the folder of a client.
    pub(crate) async fn open(
        remote: Remote,
        healed: Arc<Notify>,
        client: &Path,
        port: Option<u16>,
    ) -> Result<Self, Failure> {
        let remote = Arc::new(remote);
        let server = Page::without_browser(port).bind(crate::web::site(Some(remote.clone()))).await?;
        Ok(Self { server, remote, client: client.to_owned(), healed })
    }

    /// The address, with the secret that the buttons need.
    pub(crate) fn url(&self) -> String {
        self.server.url() + &self.remote.board.fragment()
    }

    /// Serves the page until this future is dropped, or the replicas cannot be asked.
    pub(crate) async fn serve(self) -> Failure {
        tokio::select! {
            never = self.server.run() => match never {},
            failure = observe(&self.client, &self.remote, &self.healed) => failure,
        }
    }
}

/// Takes samples for the page. An observer remembers wrong answers, so a new one takes over when the liars are healed.
async fn observe(client: &Path, remote: &Remote, healed: &Notify) -> Failure {
    loop {
        let observer = match Observer::open(client, STATUS_TIMEOUT).await {
            Ok(observer) => observer,
            Err(failure) => return failure,
        };
        tokio::select! {
            failure = follow(observer, &remote.board) => return failure,
            () = healed.notified() => {}
        }
    }
}
