//! `status --web`: asks the cluster at a steady pace, and serves the answers as a page.

use super::Observer;
use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::output;
use clap::Args;
use serde_json::json;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use synod_page::{Board, Sample, Server, Site, status_page};
use tokio::time::sleep;

/// The pause between two samples. A cluster that answers slowly is thus asked less often.
const PAUSE: Duration = Duration::from_secs(1);
/// The port that is tried first, so that links to the page go on working after a restart.
const USUAL_PORT: u16 = 7800;

/// Where a page is served.
#[derive(Args, Clone, Copy, Debug)]
pub struct Page {
    /// The port of the page; 0 for any that is free [default: 7800 if it is free]
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Only print the address of the page, and start no browser
    #[arg(long)]
    no_browser: bool,
}

impl Page {
    /// A page whose address is only printed.
    pub fn without_browser(port: Option<u16>) -> Self {
        Self { port, no_browser: true }
    }

    /// Listens for a browser.
    pub async fn bind(self, site: Site) -> Result<Server, Failure> {
        let port = self.port.unwrap_or(USUAL_PORT);
        let bound = match Server::bind(port, site.clone()).await {
            Err(_) if self.port.is_none() => Server::bind(0, site).await,
            bound => bound,
        };
        bound.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot listen on port {port}: {error}")))
    }

    /// Starts the desktop's browser, if there is a desktop. The address was printed in any case.
    pub fn open(self, url: &str) {
        let has_desktop = ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
        if has_desktop && !self.no_browser {
            let mut command = Command::new("xdg-open");
            command.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            std::thread::spawn(move || command.status());
        }
    }
}

/// Takes samples until this future is dropped, or the replicas refuse the observer's key.
pub async fn follow(mut observer: Observer, board: &Board) -> Failure {
    loop {
        let overview = observer.overview().await;
        if let Some(refusal) = observer.refusal_of_key() {
            return refusal;
        }
        let (figures, changes) = (json!(overview.figures), json!(overview.changes));
        board.record(Sample { overview: json!(overview), figures, changes, delay_max: observer.delay_max() });
        sleep(PAUSE).await;
    }
}

/// Serves the status until a signal arrives.
pub(super) async fn serve(page: Page, observer: Observer) -> Result<(), Failure> {
    let mut interrupts = Interrupts::new()?;
    let board = Arc::new(Board::new().map_err(|error| Failure::new(Cause::Disk, error))?);
    let server = page.bind(Site { page: status_page(), source: Some(board.clone()), runs: None }).await?;
    let url = server.url() + &board.fragment();
    output::print(&format!("The status is at {url}\nCtrl-C ends it."))?;
    page.open(&url);
    tokio::select! {
        _ = interrupts.next() => Ok(()),
        never = server.run() => match never {},
        failure = follow(observer, &board) => Err(failure),
    }
}
