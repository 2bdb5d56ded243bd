//! The `synod` command.
//!
//! Results go to standard output, everything else to standard error. The process ends with one of the exit codes of
//! [`failure::Cause`], also for an invalid command line and for a panic.

// `tell!` and `output` are used instead: `eprintln!` and `println!` panic without a reader, which must not end a
// replica.
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod attacks;
mod bench;
mod cli;
mod demo;
mod gateway;
mod genesis;
mod kv;
mod lab;
mod latencies;
mod lease_clock;
mod level;
mod local;
mod quota;
mod recover;
mod requests;
mod service;
mod session;
mod sim;
mod start;
mod status;

use clap::Parser;
use cli::{Cli, Command};
use failure::{Cause, Failure};
use logging::LogFormat;
use output::Layout;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::process::{self, ExitCode};
use std::{panic, thread};
use stderr::tell;
use synod_terminal::{failure, interrupts, logging, output, stderr};

/// Replicas and clients make many small allocations that are freed on another thread.
#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

fn main() -> ExitCode {
    end_on_panic();
    let cli = match Cli::try_parse() {
        Ok(cli) => cli,
        Err(error) => {
            let code = if error.use_stderr() { Cause::Usage.code() } else { 0 };
            // If printing fails, there is nobody to report it to.
            let _ = error.print();
            return ExitCode::from(code);
        }
    };
    match run(&cli.command) {
        Ok(()) => ExitCode::SUCCESS,
        Err(failure) => {
            if let Some(message) = failure.message() {
                tell!("error: {message}");
            }
            ExitCode::from(failure.cause().code())
        }
    }
}

fn run(command: &Command) -> Result<(), Failure> {
    match command {
        // Has its own log format and default level, and starts logging itself.
        Command::Start(_) | Command::Gateway(_) => {}
        Command::Lab(arguments) if arguments.is_node() => {}
        Command::Attacks(_)
        | Command::Bench(_)
        | Command::Demo(_)
        | Command::Genesis(_)
        | Command::Kv(_)
        | Command::Lab(_)
        | Command::Recover(_)
        | Command::Sim(_)
        | Command::Status(_) => {
            logging::start(LogFormat::Text, "off")?;
        }
    }
    match command {
        Command::Attacks(arguments) => attacks::run(arguments),
        Command::Lab(arguments) => lab::run(arguments),
        Command::Bench(arguments) => bench::run(arguments),
        Command::Demo(arguments) => demo::run(arguments),
        Command::Gateway(arguments) => gateway::run(arguments),
        Command::Genesis(command) => genesis::run(command),
        Command::Recover(arguments) => recover::run(arguments),
        Command::Start(arguments) => start::run(arguments),
        Command::Kv(arguments) => kv::run(arguments),
        Command::Sim(arguments) => sim::run(arguments),
        Command::Status(arguments) => status::run(arguments),
    }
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
