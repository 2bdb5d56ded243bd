//! Takes a replica from epoch to epoch. [`Handover`] has the rules, and this module applies them to what happens.

mod answering;
mod asking;
mod observer;
mod pacing;
mod trial;

pub use answering::Asker;
pub use asking::Round;
pub use observer::{Observation, Observer};
pub use trial::{MigrationTrial, TrialError};

use crate::Due;
use crate::directory::Directory;
use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use answering::Backups;
use asking::PollSchedule;
use pacing::Pacing;
use synod_governance::SystemTables;
use synod_handover::{Duty, Handover};
use synod_kernel::change::Chain;
use synod_kernel::ed25519::SecretKey;
use synod_kernel::{Epoch, ReplicaId, Seq};
use synod_state::map::{MerkleMap, Snapshot};
use synod_storage::checkpoint::CheckpointError;
use synod_storage::try_read;
use trial::Trials;

/// All that one replica knows and decides about epochs.
///
/// After each call, whoever does the I/O looks at the [`Situation`], and acts on what has changed.
///
/// A call that reads a state fails if a record cannot be read. The replica then has to open its folder again, and to
/// tell the coordinator with [`reopen`](Self::reopen). Until then further calls may fail, too.
///
/// # A change, step by step
/// 1. `synod change apply` (`change::apply` in the server's commands) has the *announcement* ordered, and drives the
///    cluster to a checkpoint. [`governance`](synod_governance) executes the announcement, and
///    [`observe`](Self::observe) adds the newcomers to the [`Directory`].
/// 2. A newcomer has the duty to fetch. [`poll`](Self::poll) gives it questions for the members, which they answer with
///    [`survey`](Self::survey) and [`Asker::chunk`]. It passes the answers to [`hear`](Self::hear), and saves what
///    [`take_fetched`](Self::take_fetched) returns.
/// 3. The command asks each replica of the successor for its [`consent`](Self::consent), again and again. If the
///    service changes, a member begins a [`trial`](Self::trial) of the migration, and objects until that has ended.
/// 4. The command has the *switch* ordered, with the consents. Executing it closes the state, and
///    [`Driver::save_if_closed`](crate::Driver::save_if_closed) has that state saved.
/// 5. [`observe`](Self::observe) learns that the closed state is durable, and passes it to [`Handover::hold`], which
///    signs the closing statement. The replica polls the others for their signatures. A strong quorum of them makes the
///    link, which extends the chain.
/// 6. The situation now has a later epoch. The replica ends the old protocol, makes the [`chain`](Self::chain) durable,
///    and reports that with [`rest`](Self::rest).
/// 7. Its duty is to run, unless it has left or has to fetch the closed state first. [`OwnPast`](crate::OwnPast) says
///    how the new protocol starts. If this process has [seen the old epoch running](Self::has_seen_switch),
///    through its own protocol or the reports of a strong quorum, it cannot have voted in the new one, and may vote at
///    once. Otherwise it first asks the others. `replica::member` in the crate `synod-node` lists the node's part.
#[derive(Debug)]
pub struct EpochCoordinator {
    handover: Handover,
    policy: Policy,
    /// The chain on the disk. The handover may know later epochs.
    durable_chain: Chain,
    transport_key: [u8; 32],
    directory: Arc<Directory>,
    /// The state of the running protocol; `None` while no protocol runs.
    running: Option<Running>,
    /// A state that was fetched and is not durable yet.
    fetched: Option<(Seq, Snapshot)>,
    schedule: PollSchedule,
    backups: Backups,
    pacing: Pacing,
}

/// What the services of a program ask of the handover.
#[derive(Clone, Copy, Debug, Default)]
pub struct Policy {
    /// Whether a client that may read everything may also fetch the whole state.
    pub shows_all_to_readers: bool,
    /// Whether a migration is tried twice, and only on the state in which its change was announced.
    pub checks_migrations: bool,
}

/// What is known while a protocol runs.
#[derive(Debug)]
struct Running {
    id: ReplicaId,
    is_change_announced: bool,
    due: Due,
    trials: Trials,
}

/// What a replica has to do now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Situation {
    /// The newest epoch that is known. A protocol of an earlier epoch has to end.
    pub epoch: Epoch,
    /// What the replica has to do in the newest known epoch.
    pub duty: Duty,
    /// Whether a fetched state waits to be saved.
    pub has_fetched: bool,
    /// Whether clients wait for the handover, so that the next poll should come at once.
    pub is_urgent: bool,
    /// What the replica has to report of the time.
    pub due: Due,
}

impl EpochCoordinator {
    /// Creates the coordinator of a replica with this durable chain, these voting keys and these durable states. It
    /// admits nobody until it is told to [`rest`](Self::rest).
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn new(
        chain: Chain,
        keys: Vec<SecretKey>,
        states: BTreeMap<Seq, Snapshot>,
        policy: Policy,
    ) -> Result<Self, CheckpointError> {
        Ok(Self {
            handover: try_read(|| Handover::new(chain.clone(), keys, states))?,
            policy,
            durable_chain: chain,
            transport_key: [0; 32],
            directory: Arc::default(),
            running: None,
            fetched: None,
            schedule: PollSchedule::default(),
            backups: Backups::default(),
            pacing: Pacing::default(),
        })
    }

    /// What the replica has to do now.
    pub fn situation(&self) -> Situation {
        Situation {
            epoch: self.chain().epoch(),
            duty: self.handover.duty(),
            has_fetched: self.fetched.is_some(),
            is_urgent: self.handover.is_urgent(),
            due: self.running.as_ref().map(|running| running.due).unwrap_or_default(),
        }
    }

    /// The chain, as far as it is known. It has to be durable before a new epoch runs.
    pub fn chain(&self) -> &Chain {
        self.handover.chain()
    }

    /// Who holds each transport key. It is replaced as a whole when anything in it changes.
    pub fn directory(&self) -> &Arc<Directory> {
        &self.directory
    }

    /// Whether this process has seen the epoch before the newest one running.
    pub fn has_seen_switch(&self) -> bool {
        self.handover.has_seen_switch()
    }

    /// Replaces the voting keys. An operator may make new keys while the replica runs.
    pub fn use_keys(&mut self, keys: Vec<SecretKey>) {
        self.handover.use_keys(keys);
    }

    /// Notes that no protocol runs. The chain and the states are durable, and the replica shows this transport key.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn rest(
        &mut self,
        chain: &Chain,
        transport_key: [u8; 32],
        states: BTreeMap<Seq, Snapshot>,
    ) -> Result<(), CheckpointError> {
        self.durable_chain = chain.clone();
        self.transport_key = transport_key;
        self.running = None;
        try_read(|| {
            match states.last_key_value() {
                Some((_, newest)) => self.refresh_directory(newest.map()),
                None => self.refresh_directory(&MerkleMap::new()),
            }
            self.handover.hold(states);
        })
    }

    /// The replica has opened its checkpoints. If they are damaged or a fetch was interrupted, only what `salvaged`
    /// lacks has to be fetched.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn reopen(
        &mut self,
        states: BTreeMap<Seq, Snapshot>,
        salvaged: Option<Snapshot>,
    ) -> Result<(), CheckpointError> {
        self.fetched = None;
        try_read(|| self.handover.hold(states))?;
        self.handover.reopen(salvaged);
        Ok(())
    }

    /// What the disk has so far of a large state that is being fetched. The replica keeps it for its next start.
    pub fn partly_fetched(&self) -> Option<Snapshot> {
        self.handover.partly_fetched()
    }

    /// The earliest state of which a fetch may have left something on the disk. The replica tells its executor.
    pub fn earliest_fetched(&self) -> Option<Seq> {
        self.handover.earliest_fetched()
    }

    /// The state that was fetched, if the replica still needs it. The replica saves it, and then rests.
    pub fn take_fetched(&mut self) -> Option<(Seq, Snapshot)> {
        let fetched = self.fetched.take();
        if self.handover.duty() == Duty::Fetch { fetched } else { None }
    }

    /// The protocol of the durable chain's epoch runs from now on, as this member.
    pub fn run(&mut self, id: ReplicaId) {
        self.running = Some(Running { id, is_change_announced: false, due: Due::default(), trials: Trials::default() });
    }

    /// The protocol that runs has found enough other members to take part.
    pub fn note_epoch_seen(&mut self) {
        // The handover credits its newest epoch. If that is later than the one which runs, the replica would believe it
        // had seen an epoch that it has not, and could skip asking the others at the next switch.
        if self.chain().epoch() == self.durable_chain.epoch() {
            self.handover.note_epoch_seen();
        }
    }

    /// Takes what an [`Observer`] has seen of the executor. Returns the states that were durable before, if they are
    /// replaced, because freeing a state can take long.
    ///
    /// # Errors
    /// If a record cannot be read.
    pub fn observe(&mut self, observation: Observation) -> Result<BTreeMap<Seq, Snapshot>, CheckpointError> {
        try_read(|| self.follow(observation))
    }

    fn follow(&mut self, observation: Observation) -> BTreeMap<Seq, Snapshot> {
        if let Some(running) = &mut self.running {
            running.due.tick = observation.tick;
        }
        if let Some((executed, state)) = observation.governed {
            self.follow_governance(executed, state);
        }
        let newest = observation.durable.as_ref().and_then(BTreeMap::last_key_value);
        if let Some((running, (seq, state))) = self.running.as_mut().zip(newest) {
            running.trials.note_checkpoint(*seq, state);
        }
        match observation.durable {
            Some(states) => self.handover.hold(states),
            None => BTreeMap::new(),
        }
    }

    /// Notes a state in which the clients, the proposals or the announced change have changed.
    fn follow_governance(&mut self, executed: Seq, state: Snapshot) {
        self.refresh_directory(state.map());
        let Some(running) = &mut self.running else { return };
        let cluster = self.durable_chain.current();
        let tables = SystemTables::of(state.map());
        let own_client = cluster.contents().replica_clients().get(running.id.index()).copied();
        running.due.expiry_ms = own_client.and_then(|client| tables.next_expiry(client));
        let announced = tables.announced();
        running.is_change_announced = announced.is_some();
        let migrating = announced.filter(|successor| successor.draft.service.as_ref() != cluster.service());
        running.trials.note_announcement(migrating.map(|successor| successor.draft.digest()), executed, state);
    }

    fn refresh_directory(&mut self, state: &MerkleMap) {
        self.directory = Arc::new(Directory::new(&self.durable_chain, state, self.transport_key));
    }
}
