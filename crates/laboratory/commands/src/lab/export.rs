//! `synod lab export`: writes a page that works without synod.

use clap::Args;
use std::fs;
use std::path::{Path, PathBuf};
use synod_folders::read_small_text;
use synod_lab::trace::BYTES_MAX;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::output::{self, Layout, typed};
use synod_web::{Run, export_course, export_run};

/// Write a run, or the whole course, as one HTML file that works without synod
///
/// The file needs no server and no network, and any web server can serve it as a static site. Its runs can be stepped
/// through, but not changed.
#[derive(Args, Debug)]
#[command(after_help = "\
Examples:
  synod lab export --out index.html
  synod lab export mine.txt --out mine.html")]
pub(super) struct Export {
    /// A script or a trace [default: the whole course]
    file: Option<PathBuf>,
    /// The file to write, or - for standard output
    #[arg(long, value_name = "FILE")]
    out: PathBuf,
}

pub(super) fn run(Export { file, out }: &Export) -> Result<(), Failure> {
    let page = match file {
        Some(file) => export_run(&read(file)?),
        None => export_course(),
    };
    if synod_server::files::is_standard(out) {
        return output::print(&page);
    }
    fs::write(out, page).map_err(|error| Failure::new(Cause::Disk, format_args!("{}: {error}", out.display())))?;
    output::print(&format!("Wrote {}. Open it in a browser.", typed(out)))
}

fn read(path: &Path) -> Result<Run, Failure> {
    Run::of_text(&read_small_text(path, "a script or a trace", BYTES_MAX as u64)?).map_err(|why| {
        Failure::new(
            Cause::Usage,
            format_args!("{}: {}", path.display(), output::escaped(why.as_bytes(), Layout::Lines)),
        )
    })
}
