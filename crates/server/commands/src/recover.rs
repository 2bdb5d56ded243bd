//! `synod recover`: lets a replica start whose data was lost, or is an older copy.

mod undo;

use crate::ceremony::folders::Role;
use crate::failure::{Cause, Failure};
use crate::output::{self, program, typed};
use crate::snapshot::summary::counted;
use clap::Args;
use std::path::PathBuf;
use synod_folders::ReplicaFolder;
use synod_kernel::{Digest, Membership, Protocol};

/// Let a replica start whose data was lost, or restored from a copy
///
/// A replica must never contradict what it has signed, so it does not start without its log. This command notes that it
/// may have forgotten votes. From the next start on it fetches what is missing from the others, and votes again by
/// itself once it cannot contradict itself any more. Its keys and its descriptor must be in the folder.
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  synod recover --dir cluster/replica-2\n  synod start --dir cluster/replica-2")]
pub struct Recover {
    /// The replica's folder
    #[arg(long)]
    dir: PathBuf,
    /// Instead, take back a switch whose migration has left the replicas with different states. Without a value this
    /// shows the digest of this replica's state; give it the digests of all replicas to go back
    #[arg(long, value_name = "DIGESTS", value_delimiter = ',', num_args = 0..=1, value_parser = undo::parse_digest)]
    undo_switch: Option<Vec<Digest>>,
}

/// Marks the replica as one that has forgotten its votes.
pub fn run(arguments: &Recover) -> Result<(), Failure> {
    let dir = Role::Replica.find_or_keep(&arguments.dir);
    let folder = ReplicaFolder::open(&dir)?;
    if let Some(digests) = &arguments.undo_switch {
        return undo::run(&folder, digests);
    }
    let start = format!("{} start --dir {}", program(), typed(&arguments.dir));
    let protocol = folder.cluster().contents().protocol;
    let members = folder.cluster().scope().membership;
    if !can_recover(protocol, &members) {
        let sentence = format!(
            "a replica of this cluster ({protocol}, {}) cannot vote again once it has lost its log: put its \
             own data back, never an older copy, or leave it off",
            counted(members.size().into(), "replica", "replicas")
        );
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    if folder.is_running() {
        let sentence = "this replica is running, and `recover` is for one whose data is lost or an older copy: it \
                        gives up the votes in its log. If that is meant, stop the replica first";
        return Err(Failure::new(Cause::Configuration, sentence));
    }
    folder.begin_recovery()?;
    output::print(&format!(
        "Replica {} will recover. Start it as always:\n  {start}\nWhile {} others run, it fetches what it lacks and \
         votes again by itself. Until then it counts as faulty: never do this to more than {} at a time.\n\
         If you find its complete and current data, remove this file before you start it:\n  {}\n",
        folder.id(),
        if protocol == Protocol::Paxos { usize::from(members.size()) - 1 } else { members.strong() },
        members.tolerated(),
        typed(dir.join("recovering"))
    ))
}

/// Whether the protocol has rules for a replica without its log, and the others can be a strong quorum.
pub(crate) fn can_recover(protocol: Protocol, members: &Membership) -> bool {
    protocol != Protocol::GuardedPaxos && usize::from(members.size()) > members.strong()
}
