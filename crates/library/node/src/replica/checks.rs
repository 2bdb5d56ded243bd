//! Stops a replica before a batch does harm that its program cannot see.
//!
//! The checks run after a batch is executed, and before its results are reported or its state is saved.

use super::member::Services;
use super::replay::{Effects, Replay};
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use synod_folders::{FileError, FileProblem, ReplicaFolder, UNDONE_FILE, undone_switches};
use synod_kernel::{Digest, Executed, Seq};
use synod_state::{Service, StateMachine};

pub(super) struct Checks {
    pub(super) replay: Option<Replay>,
    services: Arc<dyn Services>,
    /// The closed states that this replica must not sign.
    undone_switches: BTreeSet<Digest>,
    folder: PathBuf,
}

impl Checks {
    /// The checks of a replica. A bare state machine has none, unless a switch was undone in its folder.
    pub(super) fn of(folder: &ReplicaFolder, services: &Arc<dyn Services>) -> Result<Option<Self>, FileError> {
        let undone_switches = undone_switches(folder.path())?;
        if !services.is_checked() && undone_switches.is_empty() {
            return Ok(None);
        }
        let replay = services.is_checked().then(|| Replay::open(&folder.data())).flatten();
        Ok(Some(Self { replay, services: services.clone(), undone_switches, folder: folder.path().to_owned() }))
    }

    /// The service has executed a batch.
    ///
    /// # Errors
    /// If the replica has to stop.
    pub(super) fn executed<M: StateMachine>(
        &mut self,
        seq: Seq,
        batch: Digest,
        outcomes: &[Executed],
        service: &Service<M>,
    ) -> Result<(), FileError> {
        let refuse = |path, place, why| Err(FileError { path, problem: FileProblem::Value { place, why } });
        let switched =
            (service.is_closed() && self.services.is_checked()).then(|| service.system_tables().switched()).flatten();
        // A strong quorum has consented, so the others close the epoch. A replica that denied the switch and went on
        // could join the faulty replicas in acknowledging a write that the next epoch lacks.
        if let Some(name) =
            switched.map(|it| it.successor.draft.service).filter(|name| !self.services.can_switch_to(name.as_ref()))
        {
            let place = format!("batch {seq} switches to `{}`", name.as_ref().map_or("kv", |name| name.as_str()));
            return refuse(
                self.folder.clone(),
                place,
                "this program does not have that version; start one that has it",
            );
        }
        if service.is_closed() && self.undone_switches.contains(&service.root()) {
            let why = "it must never be signed again; start a program whose migration writes something else, or panics";
            return refuse(
                self.folder.join(UNDONE_FILE),
                "the migration has led to a state that was undone".to_owned(),
                why,
            );
        }
        let effects = Effects { outcomes, writes: service.writes(), has_closed: service.is_closed() };
        self.replay.as_mut().map_or(Ok(()), |replay| replay.executed(seq, batch, &effects))
    }
}

/// Stops a replica whose program cannot run on its state. `data` is the data folder.
pub(super) fn check_state<M: StateMachine>(service: &Service<M>, data: &Path) -> Result<(), FileError> {
    let why = "nothing is lost; start a program that can run this state, such as a later release";
    service
        .check_state()
        .map_err(|place| FileError { path: data.to_owned(), problem: FileProblem::Value { place, why } })
}
