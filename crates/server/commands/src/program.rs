//! What `main` does in both programs, the lean and the full one.
//!
//! Results go to standard output, everything else to standard error. The process ends with one of the exit codes of
//! [`Cause`], also for an invalid command line and for a panic.

mod help;
mod nested;
mod shared;

pub use shared::SharedCommand;

use crate::failure::{Cause, Failure};
use crate::logging::{self, LogFormat};
use crate::output::{self, Layout};
use crate::stderr::tell;
use clap::{Command, CommandFactory, Parser};
use std::backtrace::{Backtrace, BacktraceStatus};
use std::ffi::{OsStr, OsString};
use std::io::{self, IsTerminal};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{self, ExitCode};
use std::{env, panic, thread};

/// The end of a program's help.
const EXIT_CODES: &str = "\
Exit codes:
  0   done
  1   failed, or the answer is no, for instance because a key is absent
  2   inconclusive: a simulation ended before it reached a verdict
  3   too few replicas answered; a write may or may not have happened
  4   replicas sent something that does not verify, or a file does not
  5   the cluster differs from its file
  64  the command line is not valid
  70  a bug in synod
  74  an error of the disk, or of another part of the system
  78  keys, descriptor, settings or folders cannot be used
  130 ended at once by a second signal

SYNOD_LOG=debug makes every command log to standard error what it does.";

/// The end of a program's `--help`: its examples, and the exit codes.
pub fn with_exit_codes(examples: &str) -> String {
    format!("{examples}\n\n{EXIT_CODES}")
}

/// Reads the command line, runs the command, and reports how it has ended.
pub fn main<Cli: Parser>(run: impl FnOnce(Cli) -> Result<(), Failure>) -> ExitCode {
    end_on_panic();
    let matches = command::<Cli>().try_get_matches();
    let cli = match matches.and_then(|matches| Cli::from_arg_matches(&matches)) {
        Ok(cli) => cli,
        Err(mut error) => {
            nested::suggest(&command::<Cli>(), &mut error);
            let code = if error.use_stderr() { Cause::Usage.code() } else { 0 };
            if error.use_stderr() {
                // The message quotes the arguments, which `tell!` escapes.
                tell!("{}", error.render().to_string().trim_end());
            } else {
                // If printing fails, there is nobody to report it to.
                let _ = error.print();
            }
            return ExitCode::from(code);
        }
    };
    let Err(failure) = run(cli) else { return ExitCode::SUCCESS };
    if let Some(message) = failure.message() {
        // In a file or a pipe an error stays one line, which scripts and journals rely on.
        let columns = if io::stderr().is_terminal() { output::columns() } else { usize::MAX };
        // The message may name a path or quote a file, which must not control the terminal.
        let message = output::escaped(message.as_bytes(), output::Layout::Lines);
        tell!("{}", output::fitted(&format!("error: {message}"), columns).trim_end());
    }
    ExitCode::from(failure.cause().code())
}

/// The definition of a program's command line, with the help that people see.
pub(crate) fn command<Cli: CommandFactory>() -> Command {
    let command = Cli::command();
    let name = command.get_name().to_owned();
    help::grouped(with_examples_for(&name, command))
}

/// Has the examples in the help of every command begin with the name of this program.
fn with_examples_for(name: &str, command: Command) -> Command {
    // Every start does this. To remove the styles would take most of the time of a short command.
    let help = command.get_after_help().map(|help| help.ansi().to_string().replace("  synod ", &format!("  {name} ")));
    help.into_iter().fold(command, Command::after_help).mut_subcommands(|inner| with_examples_for(name, inner))
}

/// Runs a command that logs nothing unless `SYNOD_LOG` asks for that. Servers start their logs themselves.
pub fn quietly<Arguments>(run: fn(&Arguments) -> Result<(), Failure>, arguments: &Arguments) -> Result<(), Failure> {
    logging::start(LogFormat::Text, "off")?;
    run(arguments)
}

/// Replaces this process by the same program, with these arguments and further variables. Returns only if that fails.
pub(crate) fn start_anew(arguments: impl IntoIterator<Item = OsString>, variables: &[(&str, &str)]) -> io::Error {
    let name = env::args_os().next().unwrap_or_default();
    match env::current_exe().map(installed) {
        Ok(program) => process::Command::new(program).arg0(name).args(arguments).envs(variables.iter().copied()).exec(),
        Err(error) => error,
    }
}

/// The file to run for the program that Linux names so. It marks the name of a file that was replaced or removed.
fn installed(named: PathBuf) -> PathBuf {
    if named.exists() {
        return named;
    }
    let Some(unmarked) = named.as_os_str().as_bytes().strip_suffix(b" (deleted)") else { return named };
    // A supervisor would start the new file, too. If there is none, the old file can still be run through this link.
    let successor = Path::new(OsStr::from_bytes(unmarked));
    if successor.exists() { successor.to_owned() } else { PathBuf::from("/proc/self/exe") }
}

/// Makes every panic end the whole process with the exit code for a bug, even if nothing can be printed. Panics of the
/// replicated service are the exception: the replica survives them and logs them.
fn end_on_panic() {
    panic::set_hook(Box::new(|panic| {
        if synod_storage::is_service_panic(panic) {
            return;
        }
        let backtrace = Backtrace::capture();
        let backtrace = match backtrace.status() {
            BacktraceStatus::Captured => backtrace.to_string(),
            _ => "set RUST_BACKTRACE=1 in the environment to see a backtrace".to_owned(),
        };
        let thread = thread::current().name().unwrap_or("without a name").to_owned();
        let report = format!("thread {thread} {panic}\n{backtrace}");
        tell!(
            "{}\nerror: this is a defect of synod, please report it together with the lines above",
            output::escaped(report.as_bytes(), Layout::Lines)
        );
        process::exit(i32::from(Cause::Internal.code()));
    }));
}

#[cfg(test)]
mod tests;
