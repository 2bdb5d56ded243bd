//! The part of the replicated state that says who belongs to the cluster: its clients with their rights, and the change
//! that is under way.
//!
//! A request whose only operation begins with [`MARK`] is a [`SystemOperation`], which the service never sees. All of
//! these are decided at execution, where replicas agree.
//!
//! A cluster that lacks one of the recommended terms denies the operations of that term as malformed, as the releases
//! without it did. The module `legacy` has those rules.
//!
//! # Joint governance
//! Administrators decide nothing alone. They [`Propose`](SystemOperation::Propose) an [`Action`], which is carried out
//! when g+1 operators have voted for it. One operator can only [`Suspend`](SystemOperation::Suspend) one client.
//!
//! # A retention
//! Under a retention every change is recorded in the [`audit`] log, and each client has a budget.
//!
//! # A change
//! 1. [`Announce`](SystemOperation::Announce) puts an approved successor into the state. From then on its newcomers may
//!    fetch the state. A change that was proposed later supersedes it for good.
//! 2. [`Switch`](SystemOperation::Switch) carries the consent of a strong quorum of the successor's replicas, and of
//!    all its newcomers. So no client can switch to a cluster that cannot work. The switch migrates the state of the
//!    service and *closes* the epoch: nothing after this request is executed in it, and no read is answered.
//!
//! The closed state is the first state of the next epoch. The crate `handover` says how replicas get there.
#![cfg_attr(not(test), no_std)]

extern crate alloc;

mod agenda;
pub mod audit;
mod changes;
mod erasure;
mod legacy;
mod operation;
mod proposals;
mod registry;
mod restore;
mod rivals;
mod survivors;
mod suspension;
mod table;

pub use agenda::{Action, Ballot, BudgetChange, Item, Proposal, Suspension, voted_bytes_max};
pub use agenda::{MAX_BALLOTS, MAX_PROPOSAL_BYTES, MAX_VOTED_BYTES, MAX_VOTED_OPERATIONS, MAX_VOTED_RESULT_BYTES};
pub use agenda::{MAX_SHORT_ACTION_BYTES, MAX_SHORT_BALLOTS};
pub use erasure::{Erasure, SCRUB_DELAY, Scrub};
pub use operation::{Denial, MARK, SystemAnswer, SystemOperation};
pub use operation::{read_successor, write_successor};
pub use registry::{MAX_CLIENTS, Named, Registration};
pub use restore::{Inherited, range_for_restore, restored, rights_after};
pub use rivals::SettingOf;
pub use suspension::SUSPENDED_REQUEST_BYTES_MAX;
pub use synod_kernel::descriptor::{MAX_PREFIX_BYTES, MAX_PREFIXES, Rights};
pub use table::{Switched, SystemTables};

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{Cluster, ServiceName};
use synod_kernel::rulebook::{Accounts, Clients, Rulebook, SystemOperations};
use synod_kernel::{ClientId, Request, Seq};
use synod_map::MerkleMap;

/// The first byte of the keys that synod itself uses in the replicated map.
pub const SYSTEM: u8 = 0;

/// Turns the state of the service into that of the service with this name. Returns false if it cannot.
pub type Migrate<'a> = dyn FnMut(&mut MerkleMap, Option<&ServiceName>) -> bool + 'a;

/// Applies the descriptor of one epoch to the state.
#[derive(Debug)]
pub struct Authority {
    cluster: Arc<Cluster>,
    /// The rules of the epoch. Governance has no level, so they hold throughout it.
    rules: Rulebook,
    /// The clients that the descriptor lists.
    listed: BTreeMap<ClientId, Registration>,
}

/// Whether the requests of a key are executed.
pub enum Access {
    /// The requests of the key are executed, with these rights.
    Granted(Allowed),
    /// Not yet: it may be registered later.
    Unknown,
    /// Never again.
    Revoked,
}

/// What a client may ask of the service. The default is everything.
#[derive(Clone, Debug, Default)]
pub struct Allowed {
    /// The client's rights; `None` if it may read and write everything.
    pub rights: Option<Arc<Rights>>,
    /// How far the client may change the settings of the service.
    pub privilege: Privilege,
}

/// How far an operation may change the settings of a service that restrain all of its clients.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Privilege {
    /// The operation may change no such setting, because it comes from a client under joint governance.
    Ordinary,
    /// The operation may change users and roles, because its client has that right under joint governance.
    Users,
    /// The operation may change settings as far as the rights to data go: the operators have voted for it, or do not
    /// govern jointly.
    #[default]
    Full,
}

/// What is left to do after a system operation.
#[derive(Default)]
pub struct Consequences {
    /// The clients whose sessions are no longer needed.
    pub revoked: Vec<ClientId>,
    /// The operations of the service for which the operators have voted.
    pub voted: Vec<Bytes>,
}

/// A request, and the sequence number at which it is executed.
#[derive(Clone, Copy)]
struct Ordered<'r> {
    request: &'r Request,
    seq: Seq,
}

/// The operation of a request, if it is the only one and has the mark of a system operation.
fn marked_operation(request: &Request) -> Option<Bytes> {
    let mut operations = request.operations();
    if operations.len() != 1 {
        return None;
    }
    operations.next().filter(|operation| operation.starts_with(MARK))
}

impl Authority {
    /// The authority in the epoch of this descriptor.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { rules: Rulebook::of(cluster.contents()), listed: registry::listed(cluster.contents()), cluster }
    }

    /// The descriptor.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// The rules of the epoch.
    pub fn rules(&self) -> Rulebook {
        self.rules
    }

    fn is_joint(&self) -> bool {
        self.cluster.contents().is_joint()
    }

    fn is_replica(&self, client: ClientId) -> bool {
        self.listed.get(&client).is_some_and(|client| client.is_replica)
    }

    /// Whether the requests of a key are executed on this state, and with which rights.
    pub fn access(&self, map: &MerkleMap, client: ClientId) -> Access {
        match self.rules.clients {
            Clients::Registered => {}
            // Only the clients of the descriptor can sign a request.
            Clients::Legacy => return Access::Granted(Allowed::default()),
        }
        let tables = SystemTables::of(map);
        let Some(registration) = self.registration(map, client) else {
            return if tables.is_taken(client.as_bytes()) { Access::Revoked } else { Access::Unknown };
        };
        // A suspended client keeps its sessions. Its requests are executed, but without any right.
        let is_suspended = self.is_joint() && tables.suspension(client).is_active();
        let rights = if is_suspended { Rights::default() } else { registration.rights };
        let privilege = if !self.is_joint() {
            Privilege::Full
        } else if rights.users {
            Privilege::Users
        } else {
            Privilege::Ordinary
        };
        let rights = if rights.are_full() { None } else { Some(Arc::new(rights)) };
        Access::Granted(Allowed { rights, privilege })
    }

    /// Executes a request if it is a system operation. Its answer fits into the room that every request has.
    pub fn execute(
        &self,
        map: &mut MerkleMap,
        request: &Request,
        seq: Seq,
        migrate: &mut Migrate<'_>,
    ) -> Option<(SystemAnswer, Consequences)> {
        let bytes = marked_operation(request)?;
        let operation = SystemOperation::parse(&bytes).filter(|operation| self.knows(operation));
        let mut consequences = Consequences::default();
        let answer = match operation {
            Some(operation) => {
                let ordered = Ordered { request, seq };
                self.execute_and_record(map, ordered, operation, migrate, &mut consequences)
            }
            None => SystemAnswer::Denied(Denial::Malformed),
        };
        match self.rules.clients {
            Clients::Legacy if legacy::is_for_service(map) => None,
            Clients::Registered | Clients::Legacy => Some((answer, consequences)),
        }
    }

    /// Whether this cluster knows an operation.
    fn knows(&self, operation: &SystemOperation) -> bool {
        if let SystemOperation::Propose { action: Action::Execute { operations }, .. } = operation
            && operations.iter().any(|operation| operation.len() > voted_bytes_max(self.rules))
        {
            return false;
        }
        match self.rules.accounts {
            Accounts::Legacy if legacy::needs_edition_2028(&self.cluster, operation) => return false,
            Accounts::Shared | Accounts::Legacy => {}
        }
        match self.rules.system_operations {
            // The cluster's clock has replaced the reports of dates.
            SystemOperations::Recommended => !matches!(operation, SystemOperation::Report { .. }),
            SystemOperations::Legacy => legacy::knows(&self.cluster, operation),
        }
    }

    fn execute_and_record(
        &self,
        map: &mut MerkleMap,
        ordered: Ordered<'_>,
        operation: SystemOperation,
        migrate: &mut Migrate<'_>,
        consequences: &mut Consequences,
    ) -> SystemAnswer {
        // The audit log describes a proposal as it was before the operation, which may close it.
        let record = self.prepare_record(map, ordered.request, &operation);
        let sender = ordered.request.key().client;
        let answer = if record.as_ref().is_some_and(|record| record.is_beyond_budget()) {
            Err(Denial::BudgetSpent)
        } else if self.is_replica(sender) {
            self.execute_for_replica(map, ordered, operation, consequences)
        } else {
            self.execute_for_client(map, ordered, operation, migrate, consequences)
        };
        let answer = answer.unwrap_or_else(SystemAnswer::Denied);
        if let Some(record) = record {
            record.write(map, ordered.seq, ordered.request, &answer);
        }
        answer
    }

    /// The client of a replica only tells the time, asks for the sessions to be scrubbed, and asks about the audit log.
    fn execute_for_replica(
        &self,
        map: &mut MerkleMap,
        Ordered { request, seq }: Ordered<'_>,
        operation: SystemOperation,
        consequences: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        let replica = request.key().client;
        match operation {
            SystemOperation::Tick(report) => Ok(self.report_tick(map, seq, replica, report, consequences)),
            SystemOperation::Expire { now_ms } => Ok(self.expire(map, replica, now_ms)),
            SystemOperation::Scrub { erasure } => Ok(self.ask_to_scrub(map, replica, erasure)),
            SystemOperation::Audit(question) => Ok(self.audit(map, replica, question)),
            SystemOperation::Report { records, now_ms } => {
                let report = audit::legacy::DateReport { records, now_ms };
                Ok(self.report_date(map, seq, replica, report, consequences))
            }
            SystemOperation::Names { .. } => Err(Denial::Malformed),
            _ => Err(Denial::NotAllowed),
        }
    }

    fn execute_for_client(
        &self,
        map: &mut MerkleMap,
        Ordered { request, seq }: Ordered<'_>,
        operation: SystemOperation,
        migrate: &mut Migrate<'_>,
        consequences: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        let sender = request.key().client;
        match operation {
            SystemOperation::Announce(successor) => self.announce(map, seq, &successor),
            SystemOperation::Switch { successor, consents } => {
                let switch = changes::OrderedSwitch { seq, digest: &successor, consents: &consents };
                self.switch(map, switch, migrate, &mut consequences.revoked)
            }
            SystemOperation::Propose { epoch, action, expires_ms } => {
                let ballot = self.ballot(sender, expires_ms)?;
                self.propose(map, epoch, action, ballot, consequences)
            }
            SystemOperation::Vote { proposal, expires_ms } => {
                let ballot = self.ballot(sender, expires_ms)?;
                self.vote(map, &proposal, ballot, consequences)
            }
            SystemOperation::Withdraw { proposal } => self.withdraw(map, sender, &proposal),
            SystemOperation::Suspend { client } => self.suspend(map, sender, client),
            SystemOperation::Register { name, keys, rights } => {
                self.decide_alone(map, sender, Action::Register { name, keys, rights }, consequences)
            }
            SystemOperation::Grant { client, rights } => {
                self.decide_alone(map, sender, Action::Grant { client, rights }, consequences)
            }
            SystemOperation::Revoke { client } => {
                self.decide_alone(map, sender, Action::Revoke { client }, consequences)
            }
            SystemOperation::Seal => Ok(self.ask_for_seal(map)),
            SystemOperation::Clients { after } => Ok(self.list(map, sender, after)),
            SystemOperation::Agenda { after } => Ok(self.agenda(map, sender, &after)),
            SystemOperation::Audit(question) => Ok(self.audit(map, sender, question)),
            // Names are only ever read without ordering.
            SystemOperation::Names { .. } => Err(Denial::Malformed),
            SystemOperation::Tick(_)
            | SystemOperation::Expire { .. }
            | SystemOperation::Scrub { .. }
            | SystemOperation::Report { .. } => Err(Denial::NotAllowed),
        }
    }

    /// The result of a system operation that is answered without being ordered; none for any other bytes.
    ///
    /// Clients compare these results to find faulty replicas. So all releases have to give the same.
    pub fn read(&self, map: &MerkleMap, sender: ClientId, operation: &Bytes) -> Option<Bytes> {
        if !self.is_joint() {
            return None;
        }
        let answer = match SystemOperation::parse(operation)? {
            SystemOperation::Agenda { after } => self.agenda(map, sender, &after),
            SystemOperation::Names { after } => self.names(map, sender, &after),
            SystemOperation::Audit(question) if self.cluster.contents().retention().is_some() => {
                self.audit(map, sender, question)
            }
            _ => return None,
        };
        Some(answer.encoded())
    }

    /// Carries out what one administrator asks for, unless that needs votes.
    fn decide_alone(
        &self,
        map: &mut MerkleMap,
        sender: ClientId,
        action: Action,
        after: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        self.check_administrator(map, sender)?;
        if self.is_joint() {
            return Err(Denial::NeedsVotes);
        }
        self.carry_out(map, sender, action, after)
    }

    /// Carries out an action that was decided. `by` is the administrator that has asked for it first.
    fn carry_out(
        &self,
        map: &mut MerkleMap,
        by: ClientId,
        action: Action,
        after: &mut Consequences,
    ) -> Result<SystemAnswer, Denial> {
        match action {
            Action::Register { name, keys, rights } => self.register(map, by, name, *keys, rights)?,
            Action::Grant { client, rights } => self.grant(map, by, client, rights)?,
            Action::Budget { client, change } => self.set_budget(map, by, client, change)?,
            Action::Revoke { client } => {
                self.revoke(map, client)?;
                after.revoked.push(client);
            }
            Action::Resume { client } => suspension::resume(map, client)?,
            Action::Renew { operator } => suspension::renew(map, &operator)?,
            // This crate cannot call the service, so its caller applies the operations, within the same request.
            Action::Execute { operations } => after.voted = operations,
        }
        Ok(SystemAnswer::Done)
    }
}

/// The clients of a cluster in a state of its epoch, in the order of their keys. A suspended client is listed with the
/// rights that it gets back.
pub fn clients(cluster: &Cluster, map: &MerkleMap) -> Vec<Registration> {
    let mut clients = registry::listed(cluster.contents());
    let tables = SystemTables::of(map);
    clients.retain(|client, _| !tables.is_taken(client.as_bytes()));
    clients.extend(tables.registrations(None).map(|registration| (registration.client, registration)));
    clients.into_values().collect()
}
