//! Which version of each replicated rule holds.
//!
//! A replica replays its log with the program that it has now, so every rule that was ever released stays in the
//! code. Three things decide which of them hold: the format of the descriptor, its edition, and the level of the store.
//! The [`Rulebook`] turns these into named choices, and is the only place that knows how.
//!
//! Each choice has a variant for today's rule, and the variant `Legacy`, whose code is in a module `legacy` of its
//! crate. To read the rules of the recommended cluster, skip every arm that says `Legacy`. The one exception is the
//! encoding of keys that were imported or restored, which has the legacy layout in every cluster.

use crate::descriptor::{Descriptor, Edition};

/// From this level of a store on, the client of a replica may do a replica's job and nothing else.
pub const LEVEL_OF_RESTRICTED_REPLICAS: u32 = 1;
/// From this level on, operations may be large.
pub const LEVEL_OF_LARGE_OPERATIONS: u32 = 2;
/// From this level on, a long history gets in the way of no watch and no range, and an undo can reach all of it.
pub const LEVEL_OF_LONG_HISTORIES: u32 = 3;
/// From this level on, the store knows which prefixes are encrypted.
pub const LEVEL_OF_DECLARED_ENCRYPTION: u32 = 4;

/// The replicated rules for one operation.
///
/// The level of a store can rise within a batch. So a store takes the rulebook of the epoch [to its
/// level](Rulebook::at_level) for each operation anew, and never keeps the result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "the type of each field says what it chooses")]
pub struct Rulebook {
    // The format of the descriptor chooses these.
    pub clients: Clients,
    pub switching: Switching,
    pub system_operations: SystemOperations,
    // Every edition chooses these.
    pub window: Window,
    pub clock: Clock,
    pub charging: Charging,
    pub attribution: Attribution,
    pub recorded_votes: RecordedVotes,
    pub layout: Layout,
    pub undoing: Undoing,
    pub expiry: Expiry,
    pub erasure: Erasure,
    pub work: Work,
    pub kept_values: KeptValues,
    pub large_results: LargeResults,
    // The edition 2028 chooses these.
    pub replaced_values: ReplacedValues,
    pub accounts: Accounts,
    pub leases: Leases,
    pub steps: Steps,
    pub overtaking: Overtaking,
    pub voted_operations: VotedOperations,
    pub short_proposals: ShortProposals,
    pub spent_budgets: SpentBudgets,
    pub undone_roles: UndoneRoles,
    pub scrub_requests: ScrubRequests,
    pub services: Services,
    pub dates: Dates,
    // The level chooses these.
    pub replica_clients: ReplicaClients,
    pub operations: Operations,
    pub oldest_events: OldestEvents,
    pub deletions: Deletions,
    pub undo_requests: UndoRequests,
    pub encryption: Encryption,
}

/// Who the clients are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clients {
    /// They can be registered and revoked, and each has its rights.
    Registered,
    /// They are those of the descriptor, and may do everything.
    Legacy,
}

/// What a switch to this descriptor does with the clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Switching {
    /// The descriptor's registry says who stays, and no registered key can prevent the switch.
    ByRegistry,
    /// All registered clients stay, and a key that was used before prevents the switch.
    Legacy,
}

/// Which system operations the cluster knows. It denies the others as malformed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SystemOperations {
    /// It knows those of joint governance, of a retention and of the edition.
    Recommended,
    /// It lacks some of these terms, and its log may have their operations from a time when they were refused.
    Legacy,
}

/// What bounds the window of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Window {
    /// The number of its batches, and their bytes.
    BatchesAndBytes,
    /// Only the number of its batches.
    Legacy,
}

/// How the time of a retention is counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Clock {
    /// In ticks, whose length the replicas measure with their monotonic clocks.
    Ticks,
    /// By the dates of the replicas' wall clocks.
    Legacy,
}

/// Who pays for a value that is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Charging {
    /// Its writer, who has also paid for its deletion in advance.
    Writer,
    /// The client that replaces it, which therefore needs a budget to delete.
    Legacy,
}

/// Who answers for the keys that go with a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Attribution {
    /// Whoever has granted the lease, attached the key, or revoked the lease.
    AllCauses,
    /// A single client.
    Legacy,
}

/// What the audit log says about votes for operations of the service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecordedVotes {
    /// It has the operations, and says if the service has refused them.
    WithOperations,
    /// It has only the votes.
    Legacy,
}

/// How a store writes new changes. Each stored change names its own layout, so both can be in one state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layout {
    /// A change links to earlier changes of its key.
    Linked,
    /// A separate table lists the replaced values of each key.
    Legacy,
}

/// What an undo for one client covers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Undoing {
    /// Its keys, its leases and its users. The undo looks through the work of earlier undos.
    KeysAndLeases,
    /// Only its keys and its users.
    Legacy,
}

/// When history that has expired is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Expiry {
    /// The replicas compact the store by themselves.
    Compacts,
    /// It waits for a client's compaction.
    Legacy,
}

/// What forgets an erased value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Erasure {
    /// The store, the sessions and the replicas' files.
    Everywhere,
    /// Only the store.
    Legacy,
}

/// What counts as the work of an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Work {
    /// The keys that it looks at, and the bytes of the values that it reads.
    KeysAndBytes,
    /// Only the keys.
    Legacy,
}

/// How many bytes of old values an operation may write again with `ignore_value`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeptValues {
    /// About as many as it has itself, with its padding.
    Padded,
    /// Any number.
    Legacy,
}

/// What happens to the further requests of a client that has had many large results in a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LargeResults {
    /// They are postponed.
    Rationed,
    /// They are executed.
    Legacy,
}

/// How a store keeps a value that a later put has replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplacedValues {
    /// As a delta against that put, in a change of the compact layout.
    Deltas,
    /// Whole, in a change that has the key of its client in full.
    Legacy,
}

/// Who has an account.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Accounts {
    /// A client, or all clients whose rights name the same account.
    Shared,
    /// Each client has its own.
    Legacy,
}

/// Whose a lease is when other clients use it, too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leases {
    /// The grantee's, which can always renew it, and pays for the record of its expiry. Only the grantee's suspension
    /// prolongs it.
    OfGrantee,
    /// It is that of the client that has renewed it last, and of whoever may write all its keys.
    Legacy,
}

/// How much one step of an undo or an expiry does, while all writes wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Steps {
    /// About as much as one batch of puts. Each recorded request also removes some records that have expired.
    Small,
    /// It goes through thousands of changes.
    Legacy,
}

/// What a decision does to the proposals and changes that were made before it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Overtaking {
    /// It ends the proposals on the same matter, and no registry takes it back.
    Ends,
    /// Nothing, so they can still take it back.
    Legacy,
}

/// How long an operation of the service may be in a proposal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VotedOperations {
    /// Long enough to name any key.
    Long,
    /// It has at most 512 bytes.
    Legacy,
}

/// For how many short proposals an operator may have voted at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShortProposals {
    /// They have a bound of their own, which lets one decision concern hundreds of clients.
    Many,
    /// They count like long ones.
    Legacy,
}

/// What a service answers whose write is undone for the budget, unless it checks budgets itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SpentBudgets {
    /// It says so.
    Stated,
    /// The request has no results, so its outcome is unknown.
    Legacy,
}

/// What the users of a role keep when an undo deletes that role.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UndoneRoles {
    /// Nothing.
    Withdrawn,
    /// Its name, which gives them the permissions of a later role of that name.
    Legacy,
}

/// Which requests of replicas count towards scrubbing the sessions after an erasure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ScrubRequests {
    /// Those of one epoch, so that the faulty replicas of two epochs do not add up.
    OfOneEpoch,
    /// Those of all epochs.
    Legacy,
}

/// What the library does for a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Services {
    /// It checks the types of its collections, bounds its state, and takes the requests of its users.
    Checked,
    /// None of that.
    Legacy,
}

/// Which dates of the replicas' wall clocks the state keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Dates {
    /// Those of records, and the latest of any tick, which services can read.
    WithLatest,
    /// Only those of records.
    Legacy,
}

/// What the client of a replica may ask of a store.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ReplicaClients {
    /// Only what a replica's job needs.
    Restricted,
    /// Everything, unless clients have rights.
    Legacy,
}

/// Which operations a store knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operations {
    /// Operations may be large. Gateways announce themselves, hold revisions and have compacted data removed.
    Large,
    /// It knows none of that.
    Legacy,
}

/// What becomes of the events of the oldest readable revision when the store removes what that revision has replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OldestEvents {
    /// They are kept, so that a watch can begin there.
    Kept,
    /// They are removed, too.
    Legacy,
}

/// How a range at an earlier revision finds the keys that were deleted since.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Deletions {
    /// The store lists its latest deletions.
    Listed,
    /// The range passes all its deleted keys that are still known.
    Legacy,
}

/// Which requests for an undo a store knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum UndoRequests {
    /// It also knows the full undo, which reaches back to a client's first write of each key.
    Full,
    /// It knows only the undo of the newest consecutive changes of each key.
    Legacy,
}

/// Who knows that the values below a prefix are encrypted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Encryption {
    /// Owners declare it to the store, which then refuses other values there.
    Declared,
    /// Only the folders of clients know.
    Legacy,
}

impl Rulebook {
    /// The rules of the first release, which also hold for a service outside any cluster.
    pub const FIRST: Self = Self {
        clients: Clients::Legacy,
        switching: Switching::Legacy,
        system_operations: SystemOperations::Legacy,
        window: Window::Legacy,
        clock: Clock::Legacy,
        charging: Charging::Legacy,
        attribution: Attribution::Legacy,
        recorded_votes: RecordedVotes::Legacy,
        layout: Layout::Legacy,
        undoing: Undoing::Legacy,
        expiry: Expiry::Legacy,
        erasure: Erasure::Legacy,
        work: Work::Legacy,
        kept_values: KeptValues::Legacy,
        large_results: LargeResults::Legacy,
        replaced_values: ReplacedValues::Legacy,
        accounts: Accounts::Legacy,
        leases: Leases::Legacy,
        steps: Steps::Legacy,
        overtaking: Overtaking::Legacy,
        voted_operations: VotedOperations::Legacy,
        short_proposals: ShortProposals::Legacy,
        spent_budgets: SpentBudgets::Legacy,
        undone_roles: UndoneRoles::Legacy,
        scrub_requests: ScrubRequests::Legacy,
        services: Services::Legacy,
        dates: Dates::Legacy,
        replica_clients: ReplicaClients::Legacy,
        operations: Operations::Legacy,
        oldest_events: OldestEvents::Legacy,
        deletions: Deletions::Legacy,
        undo_requests: UndoRequests::Legacy,
        encryption: Encryption::Legacy,
    };

    /// The rules in the epoch of this descriptor, at level 0.
    pub fn of(descriptor: &Descriptor) -> Self {
        let mut rules = Self::FIRST;
        if descriptor.format() >= 2 {
            rules.clients = Clients::Registered;
        }
        if descriptor.format() >= 4 {
            rules.switching = Switching::ByRegistry;
        }
        // A retention needs joint governance, so this cluster has all three terms.
        if descriptor.edition().is_some() && descriptor.retention().is_some() {
            rules.system_operations = SystemOperations::Recommended;
        }
        rules.in_edition(descriptor.edition())
    }

    /// These rules, with the choices of an edition.
    #[must_use]
    pub fn in_edition(self, edition: Option<Edition>) -> Self {
        match edition {
            None => self,
            Some(Edition::E2027) => Self {
                window: Window::BatchesAndBytes,
                clock: Clock::Ticks,
                charging: Charging::Writer,
                attribution: Attribution::AllCauses,
                recorded_votes: RecordedVotes::WithOperations,
                layout: Layout::Linked,
                undoing: Undoing::KeysAndLeases,
                expiry: Expiry::Compacts,
                erasure: Erasure::Everywhere,
                work: Work::KeysAndBytes,
                kept_values: KeptValues::Padded,
                large_results: LargeResults::Rationed,
                ..self
            },
            Some(Edition::E2028) => Self {
                replaced_values: ReplacedValues::Deltas,
                accounts: Accounts::Shared,
                leases: Leases::OfGrantee,
                steps: Steps::Small,
                overtaking: Overtaking::Ends,
                voted_operations: VotedOperations::Long,
                short_proposals: ShortProposals::Many,
                spent_budgets: SpentBudgets::Stated,
                undone_roles: UndoneRoles::Withdrawn,
                scrub_requests: ScrubRequests::OfOneEpoch,
                services: Services::Checked,
                dates: Dates::WithLatest,
                ..self.in_edition(Some(Edition::E2027))
            },
        }
    }

    /// The rules of an epoch, for a store that is at this level now.
    #[must_use]
    pub fn at_level(mut self, level: u32) -> Self {
        if level >= LEVEL_OF_RESTRICTED_REPLICAS {
            self.replica_clients = ReplicaClients::Restricted;
        }
        if level >= LEVEL_OF_LARGE_OPERATIONS {
            self.operations = Operations::Large;
        }
        if level >= LEVEL_OF_LONG_HISTORIES {
            self.oldest_events = OldestEvents::Kept;
            self.deletions = Deletions::Listed;
            self.undo_requests = UndoRequests::Full;
        }
        if level >= LEVEL_OF_DECLARED_ENCRYPTION {
            self.encryption = Encryption::Declared;
        }
        self
    }
}
