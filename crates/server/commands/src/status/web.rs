//! `status --web`: asks the cluster at a steady pace, and serves the answers as a page.

use super::Observer;
use crate::failure::{Cause, Failure};
use crate::interrupts::Interrupts;
use crate::output;
use crate::page::{Board, Sample, Server, Site, status_page};
use crate::stderr::tell;
use clap::Args;
use serde_json::json;
use std::ffi::OsStr;
use std::io;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::time::Duration;
use synod_terminal::temporary::TemporaryFolder;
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

    /// Starts the desktop's browser, if there is a desktop. Other users can see `location`, so it must be no secret.
    pub fn open(self, location: impl AsRef<OsStr>) {
        if self.has_browser() {
            let mut command = Command::new("xdg-open");
            command.arg(location).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            std::thread::spawn(move || command.status());
        }
    }

    /// Opens an address with a secret, through a file that leads there. The file stays until the result is dropped.
    fn open_secret(self, url: &str) -> io::Result<Option<TemporaryFolder>> {
        if !self.has_browser() {
            return Ok(None);
        }
        let folder = TemporaryFolder::new("synod-page-")?;
        let file = folder.path().join("status.html");
        let refresh = format!(r#"<meta http-equiv="refresh" content="0; url={url}">"#);
        let page = format!("<!doctype html>\n<title>synod</title>\n{refresh}\n");
        synod_folders::durable::replace(&file, 0o600, page.as_bytes())?;
        self.open(file);
        Ok(Some(folder))
    }

    fn has_browser(self) -> bool {
        let has_desktop = ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
        has_desktop && !self.no_browser
    }
}

/// Takes samples until this future is dropped, or the replicas refuse the observer's key.
pub async fn follow(mut observer: Observer, board: &Board) -> Failure {
    loop {
        let overview = observer.overview().await;
        if let Some(refusal) = observer.refusal_of_key() {
            return refusal;
        }
        let figures = json!(overview.figures);
        let changes = json!(overview.changes);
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
    let _redirection = page.open_secret(&url).inspect_err(|error| tell!("cannot start a browser: {error}"));
    tokio::select! {
        _ = interrupts.next() => Ok(()),
        never = server.run() => match never {},
        failure = follow(observer, &board) => Err(failure),
    }
}
