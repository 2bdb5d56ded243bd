//! `synod man`: writes the help of this program, and of each of its commands, as man pages.

use crate::failure::{Cause, Failure};
use crate::output::{self, typed};
use crate::program;
use clap::{Args, Command, CommandFactory};
use clap_mangen::roff::{Roff, roman};
use std::path::{Path, PathBuf};
use std::{fs, io};

/// Write the man pages of this program and its commands
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod man --dir /usr/local/share/man/man1")]
pub struct Man {
    /// The folder for the pages; it is made if it is absent, and pages of the same names are replaced
    #[arg(long)]
    dir: PathBuf,
}

/// Writes the pages of the program whose command line is `Cli`.
pub fn run<Cli: CommandFactory>(arguments: &Man) -> Result<(), Failure> {
    let mut program = program::command::<Cli>().disable_help_subcommand(true);
    // This gives each command its full name, such as `synod-kv-put`.
    program.build();
    let source = format!("{} {}", program.get_name(), program.get_version().unwrap_or_default());
    fs::create_dir_all(&arguments.dir).map_err(|error| cannot_write(&arguments.dir, &error))?;
    let commands = visible_commands(&program);
    for command in &commands {
        let name = command.get_display_name().unwrap_or(command.get_name());
        let path = arguments.dir.join(format!("{name}.1"));
        page(command, &source).and_then(|page| fs::write(&path, page)).map_err(|error| cannot_write(&path, &error))?;
    }
    output::print(&format!("{} man pages are in {}", commands.len(), typed(&arguments.dir)))
}

/// A command, and all commands below it that the help shows.
fn visible_commands(command: &Command) -> Vec<&Command> {
    let below = command.get_subcommands().filter(|inner| !inner.is_hide_set()).flat_map(visible_commands);
    [command].into_iter().chain(below).collect()
}

fn page(command: &Command, source: &str) -> io::Result<Vec<u8>> {
    // The generator would run the lines of examples and exit codes together, so the end of the help is added below.
    let beginning = command.clone().after_help(None::<&str>).after_long_help(None::<&str>);
    let mut page = Vec::new();
    // Without a date, each run writes the same pages. The quotes keep its place in the title line.
    clap_mangen::Man::new(beginning).date("\"\"").source(source).render(&mut page)?;
    if let Some(end) = command.get_after_long_help().or(command.get_after_help()) {
        let mut notes = Roff::new();
        notes.control("SH", ["NOTES"]).control("nf", []);
        for line in end.to_string().lines() {
            notes.text([roman(line)]);
        }
        notes.control("fi", []).to_writer(&mut page)?;
    }
    Ok(page)
}

fn cannot_write(path: &Path, error: &io::Error) -> Failure {
    Failure::new(Cause::Disk, format_args!("cannot write {}: {error}; --dir takes another folder", typed(path)))
}
