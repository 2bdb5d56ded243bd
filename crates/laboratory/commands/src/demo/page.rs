//! The page of a demonstration that stays up.

use super::prompt::{Orders, Remote};
use crate::failure::Failure;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use synod_page::Server;
use synod_server::status::{Observer, Page, follow};

/// How long to wait for the status of a replica.
const STATUS_TIMEOUT: Duration = Duration::from_secs(1);

/// A page that listens, and has yet to be served.
pub(crate) struct DemoPage {
    server: Server,
    remote: Arc<Remote>,
    observer: Observer,
    orders: Orders,
}

impl DemoPage {
    /// Listens at this port, or else at any, and connects with the keys in the folder of a client.
    pub(crate) async fn open(
        remote: Remote,
        orders: Orders,
        client: &Path,
        port: Option<u16>,
    ) -> Result<Self, Failure> {
        let remote = Arc::new(remote);
        let server = Page::without_browser(port).bind(synod_web::site(Some(remote.clone()))).await?;
        Ok(Self { server, remote, observer: Observer::open(client, STATUS_TIMEOUT).await?, orders })
    }

    /// The address, with the secret that the buttons need.
    pub(crate) fn url(&self) -> String {
        self.server.url() + &self.remote.board.fragment()
    }

    /// Serves the page for as long as `prompt` carries out its orders.
    pub(crate) async fn serve(self, prompt: impl AsyncFnOnce(Orders) -> Result<(), Failure>) -> Result<(), Failure> {
        tokio::select! {
            ended = prompt(self.orders) => ended,
            never = self.server.run() => match never {},
            failure = follow(self.observer, &self.remote.board) => Err(failure),
        }
    }
}
