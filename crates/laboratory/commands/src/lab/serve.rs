//! `synod lab serve`: the laboratory in a browser.

use clap::Args;
use synod_server::status::Page;
use synod_terminal::failure::Failure;
use synod_terminal::output;
use synod_terminal::runtime::block_on;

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

pub(super) fn run(Serve { page }: &Serve) -> Result<(), Failure> {
    block_on(async {
        let server = page.bind(crate::web::site(None)).await?;
        output::print(&format!("The laboratory is at {}\nCtrl-C ends it.", server.url()))?;
        page.open(server.url());
        match server.run().await {}
    })
}
