//! `synod recover --undo-switch`: takes a replica back to before a switch whose migration has differed between
//! replicas.
//!
//! A link needs a strong quorum of signatures under one state. Faulty replicas may sign any state and keep that secret.
//! So no link exists only if too few replicas have the same state to make a strong quorum together with them. No link
//! arises later either, because a replica that is undone never signs one of these states.

use crate::failure::{Cause, Failure};
use crate::output;
use synod_folders::ReplicaFolder;
use synod_kernel::Digest;
use synod_node::{closed_state, undo_switch};

/// Reads a digest as this command shows it.
pub(super) fn parse_digest(text: &str) -> Result<Digest, &'static str> {
    let mut digest = Digest::ZERO;
    hex::decode_to_slice(text.trim(), &mut digest.0).map(|()| digest).map_err(|_| "a digest has 64 hexadecimal digits")
}

/// Shows the digest of the closed state if no digests are given, and otherwise drops that state.
pub(super) fn run(folder: &ReplicaFolder, digests: &[Digest]) -> Result<(), Failure> {
    let refuse = |cause, sentence: &str| Err(Failure::new(cause, sentence));
    if folder.is_running() {
        return refuse(Cause::Configuration, "this replica is running; stop all replicas first");
    }
    let Some(own) = closed_state(folder)? else {
        let sentence = "this replica is not stuck in a switch, so there is nothing to undo; if the others are, start \
                        it beside them with their program until it has executed the switch, too";
        return refuse(Cause::Configuration, sentence);
    };
    let members = folder.cluster().scope().membership;
    if digests.is_empty() {
        return output::print(&format!(
            "The migration has left replica {} with this state:\n  {}\nCollect the digests of all {} replicas, and \
             give them to --undo-switch,\nin the order of the replicas and with commas between.",
            folder.id(),
            hex::encode(own.0),
            members.size()
        ));
    }
    if digests.len() != usize::from(members.size()) || digests[folder.id().index()] != own {
        return refuse(Cause::Usage, "--undo-switch takes the digest of every replica, in the order of the replicas");
    }
    let most = digests.iter().map(|digest| digests.iter().filter(|other| *other == digest).count()).max();
    if most.unwrap_or(0) + (members.weak() - 1) >= members.strong() {
        let sentence = "so many replicas have the same state that a faulty replica could prove the switch at any time, \
                        so it must not be undone; start all replicas, and restore a backup if the cluster stays stuck";
        return refuse(Cause::Failed, sentence);
    }
    undo_switch(folder, digests)?;
    output::print(
        "The switch is undone here. Start this replica with a program whose migration\nis deterministic, or panics. \
         It will execute the switch again.",
    )
}
