//! `synod start`: runs one replica until it is told to end.
//!
//! With `--lie` the replica lies, to test the others. This is possible only if the descriptor, which the operators have
//! signed, says that it is a development cluster.

use crate::cli::Start;
use crate::failure::{Cause, Failure};
use crate::interrupts::end_on_signals;
use crate::lease_clock::Clock;
use crate::level;
use crate::logging;
use crate::output::{program, typed};
use crate::recover::can_recover;
use crate::service::{self, Known};
use crate::stderr;
use std::io::{self, Read};
use std::sync::Arc;
use std::thread;
use synod::testing::{Role, run_role_knowing};
use synod_kernel::Protocol;
use synod_lab::Attack;
use synod_node::{ReplicaFolder, ReplicaOptions, RunError, ShutdownHandle, shutdown, waiting_requests};

/// Runs the replica.
pub(crate) fn run(arguments: &Start) -> Result<(), Failure> {
    stderr::go_on_without_readers(arguments.log_format);
    logging::start(arguments.log_format, "info")?;
    let folder = ReplicaFolder::open(&arguments.dir)?;
    let service = Known::of(folder.cluster())?;
    if let Some(lie) = arguments.lie.filter(|_| !folder.cluster().descriptor().dev) {
        let sentence = format!(
            "--lie {lie}: {} is not a development cluster's, and a replica of a real cluster must not lie; make a \
             cluster to try this in with `synod genesis dev`",
            arguments.dir.display()
        );
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    if let Some(lie) = arguments.lie {
        check_lie(folder.cluster().descriptor().protocol, lie.name())?;
    }
    let (handle, shutdown) = shutdown();
    end_on_signals(handle.clone())?;
    if arguments.until_stdin_closes {
        end_with_stdin(handle)?;
    }
    let mut options = ReplicaOptions::new(folder.cluster().descriptor().protocol.number());
    let role = arguments.lie.map_or(Role::HONEST, |lie| Role::of(lie.name()));
    let clock = Arc::new(Clock::default());
    let machine = service.machine(folder.cluster(), clock.clone());
    if service == Known::Etcd {
        let (waiting, questions) = waiting_requests();
        options.questions = questions;
        clock.start(&folder, waiting)?;
    }
    let machine = match service {
        Known::Etcd => level::attend(&folder, service::levels(folder.cluster()), machine)?,
        Known::KeyValue => machine,
    };
    let (protocol, members) = (folder.cluster().descriptor().protocol, folder.cluster().scope().membership);
    let harmful = if service == Known::Etcd { synod_lab::harmful_operations() } else { Vec::new() };
    run_role_knowing(&folder, &role, harmful, machine, options, shutdown).map_err(|error| {
        let cause = match error.exit_code() {
            74 => Cause::Disk,
            78 => Cause::Configuration,
            _ => Cause::Internal,
        };
        match &error {
            RunError::VotesLost { .. } if can_recover(protocol, &members) => {
                let (program, dir) = (program(), typed(&arguments.dir));
                Failure::new(
                    cause,
                    format_args!("{error}. If it is lost, `{program} recover --dir {dir}` lets it come back"),
                )
            }
            _ => Failure::new(cause, error),
        }
    })
}

/// Refuses a lie that the protocol does not withstand, or that does not exist for it.
pub(crate) fn check_lie(protocol: Protocol, lie: &str) -> Result<(), Failure> {
    let withstood = Attack::against(protocol);
    if withstood.iter().any(|attack| attack.name() == lie) {
        return Ok(());
    }
    let sentence = if protocol.survives_lies() {
        format!("there is no attack `{lie}` on {protocol}; `synod attacks --brief` lists them")
    } else {
        let known: Vec<&str> = withstood.into_iter().map(Attack::name).collect();
        format!("{protocol} tolerates replicas that stop, and not one that lies ({lie}); try {}", known.join(", "))
    };
    Err(Failure::new(Cause::Usage, sentence))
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
