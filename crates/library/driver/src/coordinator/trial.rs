//! Tries a migration on a copy of the state, before the replica consents to a successor with another service.

use super::EpochCoordinator;
use synod_handover::{Objection, Trial};
use synod_kernel::change::Successor;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{Digest, Seq};
use synod_state::map::Snapshot;
use synod_state::{Space, StateMachine, Terms};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::try_read;

/// The trials of one epoch. At most one runs at a time.
#[derive(Debug, Default)]
pub(super) struct Trials {
    /// The digest of the announced successor, if it has another service.
    announced: Option<Digest>,
    /// The state in which the successor was announced, until its trial begins. All members have the same state there,
    /// so their trials can be compared.
    state: Option<(Seq, Snapshot)>,
    /// The successor of the latest trial and its result, which is [`Objection::Migrating`] until the trial ends.
    latest: Option<(Digest, Result<Trial, Objection>)>,
    /// A trial that nobody has taken yet.
    due: Option<MigrationTrial>,
}

/// A trial that has to be run. It can take long, so the node gives it a thread.
#[derive(Debug)]
pub struct MigrationTrial {
    successor: Digest,
    service: Option<ServiceName>,
    seq: Seq,
    state: Snapshot,
    is_repeated: bool,
}

/// Why a trial has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum TrialError {
    /// The service cannot migrate, or has panicked.
    Failed,
    /// Two migrations of the same state have given different results.
    NotDeterministic,
    /// A record of the state cannot be read. That says nothing about the migration, so the trial has no end.
    Unreadable(CheckpointError),
}

impl Trials {
    /// The records of governance have changed in this state, in which `announced` is the successor to migrate to.
    pub(super) fn note_announcement(&mut self, announced: Option<Digest>, seq: Seq, state: Snapshot) {
        if core::mem::replace(&mut self.announced, announced) != announced {
            self.state = announced.map(|_| (seq, state));
        }
    }

    /// This checkpoint is the newest. It takes the place of an earlier state that would hold an erasure up.
    pub(super) fn note_checkpoint(&mut self, seq: Seq, newest: &Snapshot) {
        if self.state.as_ref().is_some_and(|(at, state)| *at < seq && synod_storage::is_superseded(state, newest)) {
            self.state = Some((seq, newest.clone()));
        }
    }
}

impl MigrationTrial {
    /// Migrates a copy of the state, and returns the digest of the result.
    ///
    /// # Errors
    /// [`TrialError`].
    pub fn run<M: StateMachine + ?Sized>(&self, machine: &M) -> Result<Digest, TrialError> {
        let migrate = || {
            let mut map = self.state.to_map();
            let mut space = Space::new(&mut map).on_terms(Terms { is_trial: true, ..Terms::default() });
            synod_storage::migrate(machine, &mut space, self.service.as_ref()).then(|| map.root())
        };
        let migrate = || try_read(migrate).map_err(TrialError::Unreadable);
        let root = migrate()?.ok_or(TrialError::Failed)?;
        // Any client can collect consents and order the switch, without comparing the trials of the replicas.
        if self.is_repeated && migrate()? != Some(root) { Err(TrialError::NotDeterministic) } else { Ok(root) }
    }
}

impl EpochCoordinator {
    /// The result of the trial that a consent to this successor needs. None if the service stays, or no protocol runs.
    ///
    /// # Errors
    /// [`Objection::Migrating`] until the trial has ended, which [`take_trial`](Self::take_trial) may now return.
    /// [`Objection::CannotMigrate`] if it has failed.
    pub fn trial(&mut self, successor: &Successor) -> Result<Option<Trial>, Objection> {
        let digest = successor.draft.digest();
        let service = &successor.draft.service;
        let Some(running) = &mut self.running else { return Ok(None) };
        if service.as_ref() == self.durable_chain.current().service() {
            return Ok(None);
        }
        let trials = &mut running.trials;
        // Only one trial runs at a time, so a question about another successor has to wait for its end.
        if let Some((tried, result)) = trials.latest
            && (tried == digest || result == Err(Objection::Migrating))
        {
            return result.map(Some);
        }
        // Anybody may ask. A question that came early, or was about another successor, must not lead to a trial on
        // another state, if trials count only when they can be compared.
        let announced = if trials.announced == Some(digest) { trials.state.take() } else { None };
        let newest = if self.policy.checks_migrations { None } else { self.handover.newest() };
        let (seq, state) = announced.or(newest.map(|(seq, state)| (seq, state.clone()))).ok_or(Objection::Migrating)?;
        trials.latest = Some((digest, Err(Objection::Migrating)));
        let is_repeated = self.policy.checks_migrations;
        trials.due = Some(MigrationTrial { successor: digest, service: service.clone(), seq, state, is_repeated });
        Err(Objection::Migrating)
    }

    /// The trial that has to be run, if there is one.
    pub fn take_trial(&mut self) -> Option<MigrationTrial> {
        self.running.as_mut()?.trials.due.take()
    }

    /// A trial has ended with this digest of the migrated state, or has failed.
    pub fn end_trial(&mut self, trial: &MigrationTrial, root: Option<Digest>) {
        let latest = self.running.as_mut().and_then(|running| running.trials.latest.as_mut());
        if let Some((_, result)) = latest.filter(|(of, _)| *of == trial.successor) {
            *result = root.map(|root| Trial { seq: trial.seq, root }).ok_or(Objection::CannotMigrate);
        }
    }
}
