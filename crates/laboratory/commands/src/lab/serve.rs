//! `synod lab serve`: the laboratory in a browser.

use clap::Args;
use std::process::{Command, Stdio};
use std::sync::Arc;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::output;
use synod_terminal::runtime::block_on;
use synod_web::{Server, Source};

/// The port that is tried first, so that links to the page go on working after a restart.
const USUAL_PORT: u16 = 7800;

/// Show the course and the simulator in your browser
///
/// The page draws the runs of the real protocol code, explains each decision, and lets you play the attacker. It is
/// served on 127.0.0.1 only, and needs no network. Ctrl-C ends the command.
#[derive(Args, Debug)]
#[command(after_help = "Examples:\n  synod lab serve\n  synod lab serve --port 8000 --no-browser")]
pub(super) struct Serve {
    #[command(flatten)]
    page: Page,
}

/// Where a page is served.
#[derive(Args, Clone, Copy, Debug)]
pub(crate) struct Page {
    /// The port of the page; 0 for any that is free [default: 7800 if it is free]
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Only print the address of the page, and start no browser
    #[arg(long)]
    no_browser: bool,
}

pub(super) fn run(Serve { page }: &Serve) -> Result<(), Failure> {
    block_on(async {
        let server = page.bind(None).await?;
        output::print(&format!("The laboratory is at {}\nCtrl-C ends it.", server.url()))?;
        page.open(&server.url());
        match server.run().await {}
    })
}

impl Page {
    /// A page whose address is only printed.
    pub(crate) fn without_browser(port: Option<u16>) -> Self {
        Self { port, no_browser: true }
    }

    /// Listens for a browser.
    pub(crate) async fn bind(self, source: Option<Arc<dyn Source>>) -> Result<Server, Failure> {
        let port = self.port.unwrap_or(USUAL_PORT);
        let bound = match Server::bind(port, source.clone()).await {
            Err(_) if self.port.is_none() => Server::bind(0, source).await,
            bound => bound,
        };
        bound.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot listen on port {port}: {error}")))
    }

    /// Starts the desktop's browser, if there is a desktop. The address was printed in any case.
    pub(crate) fn open(self, url: &str) {
        let has_desktop = ["DISPLAY", "WAYLAND_DISPLAY"].iter().any(|name| std::env::var_os(name).is_some());
        if has_desktop && !self.no_browser {
            let mut command = Command::new("xdg-open");
            command.arg(url).stdin(Stdio::null()).stdout(Stdio::null()).stderr(Stdio::null());
            std::thread::spawn(move || command.status());
        }
    }
}
