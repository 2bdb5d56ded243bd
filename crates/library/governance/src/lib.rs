//! The part of the replicated state that says who belongs to the cluster: its clients with their rights, and the change
//! that is under way.
//!
//! A request whose only operation begins with [`MARK`] is a [`SystemOperation`], which the service never sees. All of
//! these are decided at execution, where replicas agree.
//!
//! A cluster with a descriptor of format 1 may have replicas and logs of releases that pass such bytes to the service.
//! So until its operators have announced a change, it passes on everything but a valid announcement. No old log holds
//! one, because no operator could sign it.
//!
//! The same holds for what format 4 has added: an epoch without joint governance denies those operations as malformed,
//! as earlier releases do.
//!
//! # Joint governance
//! Administrators decide nothing alone. They [`Propose`](SystemOperation::Propose) an [`Action`], which is carried out
//! when g+1 operators have voted for it. One operator can only [`Suspend`](SystemOperation::Suspend) one client.
//!
//! # A retention
//! With a descriptor of format 5 every change is recorded in the [`audit`] log, and each client has a budget. Earlier
//! epochs deny its operations as malformed.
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
mod operation;
mod proposals;
mod registry;
mod restore;
mod survivors;
mod suspension;
mod table;

pub use agenda::{Action, Ballot, BudgetChange, Item, Proposal, Suspension};
pub use agenda::{MAX_BALLOTS, MAX_VOTED_BYTES, MAX_VOTED_OPERATIONS};
pub use erasure::{Erasure, SCRUB_DELAY, Scrub};
pub use operation::{Denial, MARK, SystemAnswer, SystemOperation};
pub use operation::{read_successor, write_successor};
pub use registry::{MAX_CLIENTS, Named, Registration};
pub use restore::{Inherited, restored};
pub use suspension::SUSPENDED_REQUEST_BYTES_MAX;
pub use synod_kernel::descriptor::{MAX_PREFIX_BYTES, MAX_PREFIXES, Rights};
pub use table::{Switched, SystemTables};

use alloc::collections::BTreeMap;
use alloc::sync::Arc;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::descriptor::{Cluster, ServiceName};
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

impl Authority {
    /// The authority in the epoch of this descriptor.
    pub fn new(cluster: Arc<Cluster>) -> Self {
        Self { listed: registry::listed(cluster.contents()), cluster }
    }

    /// The descriptor.
    pub fn cluster(&self) -> &Cluster {
        &self.cluster
    }

    /// Whether clients can be registered and revoked. With format 1 only clients of the descriptor can sign a request.
    fn has_registry(&self) -> bool {
        self.cluster.contents().governance.is_some()
    }

    fn is_joint(&self) -> bool {
        self.cluster.contents().is_joint()
    }

    /// Whether the requests of a key are executed on this state, and with which rights.
    pub fn access(&self, map: &MerkleMap, client: ClientId) -> Access {
        if !self.has_registry() {
            return Access::Granted(Allowed::default());
        }
        let rights = match self.registration(map, client) {
            Some(_) if self.is_joint() && SystemTables::of(map).suspension(client).is_active() => Rights::default(),
            Some(registration) => registration.rights,
            None if SystemTables::of(map).is_taken(client.as_bytes()) => return Access::Revoked,
            None => return Access::Unknown,
        };
        let privilege = match self.is_joint() {
            false => Privilege::Full,
            true if rights.users => Privilege::Users,
            true => Privilege::Ordinary,
        };
        Access::Granted(Allowed { rights: (!rights.are_full()).then(|| Arc::new(rights)), privilege })
    }

    /// Executes a request if it is a system operation. Its answer fits into the room that every request has.
    pub fn execute(
        &self,
        map: &mut MerkleMap,
        request: &Request,
        seq: Seq,
        migrate: &mut Migrate<'_>,
    ) -> Option<(SystemAnswer, Consequences)> {
        let mut operations = request.operations();
        let bytes = (operations.len() == 1).then(|| operations.next()).flatten()?;
        let operation = bytes.starts_with(MARK).then(|| SystemOperation::parse(&bytes))?;
        let is_known = self.has_registry() || SystemTables::of(map).version() > 0;
        let (sender, mut after) = (request.key().client, Consequences::default());
        let is_replica = self.listed.get(&sender).is_some_and(|client| client.is_replica);
        let operation = operation.filter(|it| self.understands(it) && self.knows_terms_of(it) && self.fits_edition(it));
        let deed = operation.as_ref().filter(|_| self.is_joint()).and_then(|it| self.deed(map, request, it));
        let answer = match operation {
            None | Some(SystemOperation::Names { .. }) => Err(Denial::Malformed),
            Some(_) if deed.as_ref().is_some_and(|deed| deed.is_beyond_budget()) => Err(Denial::BudgetSpent),
            Some(SystemOperation::Scrub { erasure }) => self.ask_to_scrub(map, sender, erasure),
            Some(SystemOperation::Audit(question)) => Ok(self.audit(map, sender, question)),
            Some(SystemOperation::Report { records, now_ms }) if is_replica => {
                Ok(self.report(map, seq, sender, audit::DateReport { records, now_ms }, &mut after))
            }
            Some(SystemOperation::Tick(report)) if is_replica => {
                Ok(self.report_tick(map, seq, sender, report, &mut after))
            }
            Some(SystemOperation::Expire { now_ms }) if is_replica => Ok(self.expire(map, sender, now_ms)),
            Some(SystemOperation::Report { .. } | SystemOperation::Tick(_) | SystemOperation::Expire { .. }) => {
                Err(Denial::NotAllowed)
            }
            Some(_) if is_replica => Err(Denial::NotAllowed),
            Some(SystemOperation::Seal) => Ok(self.ask_for_seal(map)),
            Some(SystemOperation::Announce(successor)) => self.announce(map, seq, &successor),
            Some(SystemOperation::Switch { successor, consents }) => {
                let switch = changes::OrderedSwitch { seq, digest: &successor, consents: &consents };
                self.switch(map, switch, migrate, &mut after.revoked)
            }
            Some(SystemOperation::Clients { after }) => Ok(self.list(map, sender, after)),
            Some(SystemOperation::Register { name, keys, rights }) => {
                self.decide_alone(map, sender, Action::Register { name, keys, rights }, &mut after)
            }
            Some(SystemOperation::Grant { client, rights }) => {
                self.decide_alone(map, sender, Action::Grant { client, rights }, &mut after)
            }
            Some(SystemOperation::Revoke { client }) => {
                self.decide_alone(map, sender, Action::Revoke { client }, &mut after)
            }
            Some(SystemOperation::Propose { epoch, action, expires_ms }) => {
                self.ballot(sender, expires_ms).and_then(|ballot| self.propose(map, epoch, action, ballot, &mut after))
            }
            Some(SystemOperation::Vote { proposal, expires_ms }) => {
                self.ballot(sender, expires_ms).and_then(|ballot| self.vote(map, &proposal, ballot, &mut after))
            }
            Some(SystemOperation::Withdraw { proposal }) => self.withdraw(map, sender, &proposal),
            Some(SystemOperation::Suspend { client }) => self.suspend(map, sender, client),
            Some(SystemOperation::Agenda { after }) => Ok(self.agenda(map, sender, &after)),
        };
        if !is_known && SystemTables::of(map).version() == 0 {
            return None;
        }
        let answer = answer.unwrap_or_else(SystemAnswer::Denied);
        deed.into_iter().for_each(|deed| deed.record(map, seq, request, &answer));
        Some((answer, after))
    }

    /// The result of a system operation that is answered without being ordered; none for any other bytes.
    ///
    /// Under an edition, clients compare these results to find faulty replicas. So all releases have to give the same.
    pub fn read(&self, map: &MerkleMap, sender: ClientId, operation: &Bytes) -> Option<Bytes> {
        match self.is_joint().then(|| SystemOperation::parse(operation))?.filter(|it| self.knows_terms_of(it))? {
            SystemOperation::Agenda { after } => Some(self.agenda(map, sender, &after).encoded()),
            SystemOperation::Audit(question) => Some(self.audit(map, sender, question).encoded()),
            SystemOperation::Names { after } => Some(self.names(map, sender, &after).encoded()),
            _ => None,
        }
    }

    /// False for what releases before 1.0 cannot decode, unless the operators have chosen an edition. Dates seal
    /// nothing under an edition.
    fn fits_edition(&self, operation: &SystemOperation) -> bool {
        match operation {
            _ if self.cluster.contents().edition().is_some() => !matches!(operation, SystemOperation::Report { .. }),
            SystemOperation::Announce(successor) => {
                successor.draft.descriptor.edition().is_none() || successor.verify(&self.cluster).is_ok()
            }
            SystemOperation::Scrub { .. } => false,
            SystemOperation::Propose { action: Action::Budget { .. }, .. } => false,
            SystemOperation::Audit(audit::AuditQuestion::Usage { .. } | audit::AuditQuestion::Timed { .. }) => false,
            SystemOperation::Tick(_) | SystemOperation::Seal => false,
            _ => true,
        }
    }

    /// False for what releases before 0.8.0 cannot decode, unless the operators have chosen a retention.
    fn knows_terms_of(&self, operation: &SystemOperation) -> bool {
        use SystemOperation::{Announce, Audit, Grant, Propose, Register, Report};
        match operation {
            _ if self.cluster.contents().retention().is_some() => true,
            Announce(successor) => {
                let descriptor = &successor.draft.descriptor;
                let has_new_rights = descriptor.grants().iter().any(|grant| grant.rights.need_retention());
                descriptor.retention().is_none() && !has_new_rights || successor.verify(&self.cluster).is_ok()
            }
            Register { rights, .. }
            | Grant { rights, .. }
            | Propose { action: Action::Register { rights, .. } | Action::Grant { rights, .. }, .. } => {
                !rights.need_retention()
            }
            Report { .. } | Audit(_) | SystemOperation::Tick(_) | SystemOperation::Seal => false,
            _ => true,
        }
    }

    /// False for what releases before 0.7.0 cannot decode, unless the operators have chosen it. Old logs may hold such
    /// bytes, and replicas of those releases may be members.
    fn understands(&self, operation: &SystemOperation) -> bool {
        use SystemOperation::{Agenda, Announce, Clients, Expire, Grant, Propose, Register};
        use SystemOperation::{Revoke, Suspend, Switch, Vote, Withdraw};
        match operation {
            _ if self.is_joint() => true,
            Announce(successor) => {
                successor.draft.descriptor.rules().is_none()
                    || self.cluster.contents().rules().is_some()
                    || successor.verify(&self.cluster).is_ok()
            }
            Register { rights, .. } | Grant { rights, .. } => !rights.need_joint_governance(),
            SystemOperation::Scrub { .. } => false,
            Switch { .. } | Revoke { .. } | Clients { .. } => true,
            Propose { .. } | Vote { .. } | Withdraw { .. } | Suspend { .. } | Expire { .. } | Agenda { .. } => false,
            SystemOperation::Report { .. } | SystemOperation::Audit(_) | SystemOperation::Names { .. } => false,
            SystemOperation::Tick(_) | SystemOperation::Seal => false,
        }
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
            Action::Revoke { client } => self.revoke(map, client).map(|()| after.revoked.push(client))?,
            Action::Resume { client } => suspension::resume(map, client)?,
            Action::Renew { operator } => suspension::renew(map, &operator)?,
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
