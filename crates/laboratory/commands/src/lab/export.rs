//! `synod lab export`: writes a page that works without synod.

use crate::web::{Run, Simulator, export_course, export_run, simulate};
use clap::Args;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use synod_folders::read_small_text;
use synod_lab::trace::BYTES_MAX;
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::output::{self, Layout, typed};
use synod_terminal::tell;

/// Write a run, or the whole course, as one HTML file that works without synod
///
/// The file needs no server and no network, and any web server can serve it as a static site. With --simulator,
/// visitors can also attack its clusters. `cargo xtask course` builds the simulator and exports the course with it.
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
    /// The simulator as WebAssembly, which the course then contains
    #[arg(long, value_name = "FILE", conflicts_with = "file")]
    simulator: Option<PathBuf>,
}

const WITHOUT_SIMULATOR: &str = "\
This course has no simulator: visitors can step through its lessons, but cannot
attack a cluster. For a course that can be played, run `cargo xtask course` in a
clone of synod's repository.";

pub(super) fn run(Export { file, out, simulator }: &Export) -> Result<(), Failure> {
    let page = match file {
        Some(file) => export_run(&read(file)?),
        None => export_course(simulator.as_deref().map(read_simulator).transpose()?.as_ref()),
    };
    if file.is_none() && simulator.is_none() {
        tell!("{WITHOUT_SIMULATOR}");
    }
    if synod_server::files::is_standard(out) {
        return output::print(&page);
    }
    crate::results::write(out, &page, |earlier| earlier.contains("<title>synod</title>"))?;
    output::print(&format!("Wrote {}. Open it in a browser.", typed(out)))
}

fn read(path: &Path) -> Result<Run, Failure> {
    simulate(&read_small_text(path, "a script or a trace", BYTES_MAX as u64)?).map_err(|why| {
        Failure::new(
            Cause::Usage,
            format_args!("{}: {}", path.display(), output::escaped(why.as_bytes(), Layout::Lines)),
        )
    })
}

fn read_simulator(path: &Path) -> Result<Simulator, Failure> {
    let refused = |why: &dyn std::fmt::Display| Failure::new(Cause::Usage, format_args!("{}: {why}", path.display()));
    let mut module = Vec::new();
    let read = File::open(path).and_then(|file| file.take(Simulator::BYTES_MAX + 1).read_to_end(&mut module));
    if read.map_err(|error| refused(&error))? as u64 > Simulator::BYTES_MAX {
        return Err(refused(&"the simulator has at most 64 MiB; build it with the profile `wasm`"));
    }
    Simulator::new(module).map_err(|why| refused(&format_args!("{why}; `cargo xtask course` builds it")))
}
