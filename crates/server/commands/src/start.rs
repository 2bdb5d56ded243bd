//! `synod start`: runs one replica until it is told to end.

use crate::ceremony::folders::Role;
use crate::failure::{Cause, Failure};
use crate::interrupts::end_on_signals;
use crate::logging::{self, LogFormat};
use crate::output::{program, typed};
use crate::program::start_anew;
use crate::recover::can_recover;
use crate::stderr;
use crate::store::Stores;
use crate::store::store_of;
use clap::Args;
use std::env;
use std::io::{self, Read};
use std::path::PathBuf;
use std::sync::Arc;
use std::thread;
use synod_folders::ReplicaFolder;
use synod_node::{MemoryPlan, ReplicaOptions, RunError, Services, Shutdown, ShutdownHandle, shutdown};

/// Up to this limit, the free memory that the allocator keeps matters more than its speed.
const TIGHT_BYTES: u64 = 1 << 30;
/// Has mimalloc give free memory back after 20 ms instead of a second, and do without huge pages.
const THRIFTY: [(&str, &str); 2] = [("MIMALLOC_PURGE_DELAY", "20"), ("MIMALLOC_ALLOW_THP", "0")];

/// Run one replica until it is told to end
///
/// Ctrl-C and SIGTERM end it in an orderly way. It logs to standard error; the variable SYNOD_LOG sets the level, e.g.
/// SYNOD_LOG=debug. The admin address in the descriptor serves /healthz, /readyz and /metrics.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod start --dir cluster/replica-0")]
pub struct Start {
    /// The replica's folder, or the folder that `init` has made
    #[arg(long)]
    dir: PathBuf,
    /// The format of the log
    #[arg(long, value_name = "FORMAT", default_value_t = LogFormat::Text)]
    log_format: LogFormat,
    /// End also when standard input is closed
    #[arg(long, hide = true)]
    until_stdin_closes: bool,
}

/// Runs an honest replica.
pub fn run(arguments: &Start) -> Result<(), Failure> {
    let folder = arguments.open()?;
    if MemoryPlan::of(&folder).limit_bytes().is_some_and(|limit| limit <= TIGHT_BYTES) {
        start_anew_with_thrifty_allocator();
    }
    arguments.run_by(&folder, |folder, services, options, shutdown| {
        synod_replica::run_services(folder, synod_replica::Stance::Guarding, services, options, shutdown)
    })
}

/// Replaces this process with the same command and [`THRIFTY`], unless one of these variables is set already. The
/// allocator reads them before `main` begins, and has no other settings without unsafe code.
fn start_anew_with_thrifty_allocator() {
    if THRIFTY.iter().any(|(name, _)| env::var_os(name).is_some()) {
        return;
    }
    let error = start_anew(env::args_os().skip(1), &THRIFTY);
    tracing::warn!(
        "the allocator may keep up to 100 MiB that are free, because this program cannot start anew: {error}"
    );
}

impl Start {
    /// Starts the log, and opens the replica's folder.
    pub fn open(&self) -> Result<ReplicaFolder, Failure> {
        stderr::go_on_without_readers(self.log_format);
        logging::start(self.log_format, "info")?;
        Ok(ReplicaFolder::open(&Role::Replica.find_or_keep(&self.dir))?)
    }

    /// Starts the store of this folder, and has `run` replicate it until the process is told to end.
    pub fn run_by(
        &self,
        folder: &ReplicaFolder,
        run: impl FnOnce(&ReplicaFolder, Arc<dyn Services>, ReplicaOptions, Shutdown) -> Result<(), RunError>,
    ) -> Result<(), Failure> {
        store_of(folder.cluster())?;
        let (handle, shutdown) = shutdown();
        end_on_signals(handle.clone())?;
        if self.until_stdin_closes {
            end_with_stdin(handle)?;
        }
        let protocol = folder.cluster().contents().protocol;
        let members = folder.cluster().scope().membership;
        run(folder, Arc::new(Stores), ReplicaOptions::default(), shutdown).map_err(|error| {
            if matches!(error, RunError::VotesLost { .. }) && can_recover(protocol, &members) {
                let recover = format!("{} recover --dir {}", program(), typed(&self.dir));
                return Failure::new(
                    Cause::Configuration,
                    format_args!("{error}. If it is lost, `{recover}` lets it come back"),
                );
            }
            error.into()
        })
    }
}

/// Shuts the replica down when the process at the other end of standard input ends, in whatever way.
fn end_with_stdin(handle: ShutdownHandle) -> Result<(), Failure> {
    let wait = move || {
        let mut ignored = [0; 64];
        while matches!(io::stdin().read(&mut ignored), Ok(count) if count > 0) {}
        tracing::info!("standard input is closed: ending");
        handle.trigger();
    };
    let spawned = thread::Builder::new().name("stdin".to_owned()).spawn(wait);
    spawned.map_err(|error| Failure::new(Cause::Disk, format_args!("cannot watch standard input: {error}")))?;
    Ok(())
}
