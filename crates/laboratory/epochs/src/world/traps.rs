//! Thefts in several moves, each with the answer of the operators that fits it.
//!
//! Random turns seldom bring a theft, the habit of the tenant that it exploits, and a fitting undo together. A trap
//! plays them in order, on keys and a lease of its own. The other turns and all faults go on in between, so any move
//! may fail, and the model checks whatever comes of it.

use super::World;
use super::theft::{LONG, SHORT};
use crate::checker::History;
use crate::plan::{TENANT, THIEF, client_id};
use crate::service::encryption::declaration;
use bytes::Bytes;
use std::collections::VecDeque;
use synod_etcd::encryption::EncryptionRequest;
use synod_etcd::history::{HistoryRequest, Undo};
use synod_etcd::{LeaseId, Operation, PutRequest, Revision, Seconds};
use synod_governance::Action;
use synod_kernel::Encode;

/// The turns for which a trap waits until a move has been executed.
const PATIENCE: u32 = 8;
/// A value that is not unique, so that nobody erases it.
const USUAL: Bytes = Bytes::from_static(b"usual");

/// The trap that is being played.
#[derive(Default)]
pub(super) struct Trap {
    /// How many traps there have been. The number names the key and the lease.
    number: i64,
    moves: VecDeque<Move>,
    /// The revision of the key after each of the thief's moves, and before the first of them.
    marks: Vec<Revision>,
    /// The last change of the key, and the number of undos that had ended, when the last move was made.
    seen: (Option<Revision>, u64),
    waited: u32,
}

#[derive(Clone, Copy)]
enum Move {
    /// The tenant grants the lease and writes the key.
    Write,
    /// The tenant grants the lease and writes the key with it.
    WriteWithLease,
    /// The tenant writes the key with a lease so short that it usually expires within the epoch.
    WriteWithShortLease,
    /// The thief attaches the key to the tenant's lease.
    Attach,
    Overwrite {
        client: usize,
    },
    /// A client writes the value that every trap's key can have.
    WriteUsual {
        client: usize,
    },
    /// The thief declares that the key is encrypted, with a generation that nobody else has.
    Declare,
    /// The tenant writes the key so often that the log grows further than it usually does.
    Flood,
    /// The tenant writes the key, and leaves its lease as it is.
    KeepLease,
    Revoke {
        client: usize,
    },
    /// The operators undo what a client has done after the mark with this index.
    Undo {
        client: usize,
        mark: usize,
    },
    /// The operators undo what the thief has done after the first mark, and overwrite the conflicts.
    Reset,
    /// The operators erase the value that the key had at the first mark.
    Erase,
}

const TRAPS: &[&[Move]] = &[
    &[Move::Write, Move::Attach, Move::Revoke { client: TENANT }, Move::Undo { client: THIEF, mark: 0 }],
    &[
        Move::Write,
        Move::Attach,
        Move::KeepLease,
        Move::Revoke { client: TENANT },
        Move::Undo { client: THIEF, mark: 0 },
    ],
    &[Move::WriteWithLease, Move::Revoke { client: THIEF }, Move::Undo { client: THIEF, mark: 0 }],
    &[
        Move::Write,
        Move::Overwrite { client: THIEF },
        Move::Overwrite { client: THIEF },
        Move::Undo { client: THIEF, mark: 1 },
        Move::Undo { client: THIEF, mark: 0 },
    ],
    &[
        Move::Write,
        Move::Overwrite { client: THIEF },
        Move::Overwrite { client: TENANT },
        Move::Overwrite { client: THIEF },
        Move::Reset,
    ],
    // The first undo meets a conflict and writes nothing. The second must not bring the thief's value back.
    &[
        Move::Write,
        Move::Overwrite { client: THIEF },
        Move::Overwrite { client: TENANT },
        Move::Undo { client: THIEF, mark: 0 },
        Move::Undo { client: TENANT, mark: 1 },
    ],
    // The thief puts the first value back, so that the key looks as if nothing had happened.
    &[
        Move::WriteUsual { client: TENANT },
        Move::Overwrite { client: THIEF },
        Move::Overwrite { client: TENANT },
        Move::WriteUsual { client: THIEF },
        Move::Undo { client: THIEF, mark: 0 },
    ],
    &[Move::Write, Move::Declare, Move::Undo { client: THIEF, mark: 0 }, Move::Overwrite { client: TENANT }],
    &[Move::WriteWithShortLease],
    ERASURE,
];
const ERASURE: &[Move] = &[Move::Flood, Move::Overwrite { client: TENANT }, Move::Erase];

impl World {
    /// Chooses a trap, unless one is being played.
    pub(super) fn lay_trap(&mut self) {
        if self.trap.moves.is_empty() {
            let moves = self.dice.pick(TRAPS);
            self.begin_trap(moves);
        }
    }

    /// Has a value written and erased. Each restart and each epoch removes the old segments of a log, so only an
    /// erasure after the last of them shows that a purge does.
    pub(super) fn begin_last_erasure(&mut self) {
        self.begin_trap(ERASURE);
    }

    fn begin_trap(&mut self, moves: &[Move]) {
        let moves = moves.iter().copied().collect();
        // The first move has no earlier one to wait for.
        self.trap = Trap { number: self.trap.number + 1, moves, waited: PATIENCE, ..Trap::default() };
    }

    /// Makes the next move once the last one has had its effect, or has had time enough.
    pub(super) fn go_on_with_trap(&mut self) {
        let key = Bytes::from(format!("b{}", self.trap.number));
        let changed = self.changes().latest().find(|change| change.key == key).map(|change| change.revision);
        let seen = (changed, self.checker.history.as_ref().map_or(0, History::undos_ended));
        self.trap.waited += 1;
        if (seen == self.trap.seen || self.checker.is_undoing()) && self.trap.waited < PATIENCE {
            return;
        }
        let Some(next) = self.trap.moves.pop_front() else { return };
        self.trap.seen = seen;
        self.trap.waited = 0;
        let is_first = self.trap.marks.is_empty() && changed.is_none();
        if !is_first {
            self.trap.marks.push(changed.unwrap_or(self.changes().contents.revision));
        }
        self.make(next, key);
    }

    fn make(&mut self, next: Move, key: Bytes) {
        let id = LeaseId::new(100 + self.trap.number);
        let grant = Operation::LeaseGrant { id, ttl: Seconds::new(10) };
        let mark = |index: usize| self.trap.marks.get(index).copied();
        let (client, operations) = match next {
            Move::Write => (TENANT, vec![grant, self.put(key, SHORT, LeaseId::NONE)]),
            Move::WriteWithLease => (TENANT, vec![grant, self.put(key, SHORT, id)]),
            Move::WriteWithShortLease => {
                let grant = Operation::LeaseGrant { id, ttl: Seconds::new(2) };
                (TENANT, vec![grant, self.put(key, SHORT, id)])
            }
            Move::Attach => {
                (THIEF, vec![Operation::Put(PutRequest { key, lease: id, ignore_value: true, ..Default::default() })])
            }
            Move::Overwrite { client } => (client, vec![self.put(key, SHORT, LeaseId::NONE)]),
            Move::WriteUsual { client } => {
                (client, vec![Operation::Put(PutRequest { key, value: USUAL, ..Default::default() })])
            }
            Move::Declare => {
                let declaration = declaration(THIEF, &key, 1);
                (THIEF, vec![EncryptionRequest::Declare { declaration, replaces: None }.into()])
            }
            Move::Flood => (TENANT, (0..12).map(|_| self.put(key.clone(), LONG, LeaseId::NONE)).collect()),
            Move::KeepLease => {
                let value = self.draw_value(SHORT);
                (TENANT, vec![Operation::Put(PutRequest { key, value, ignore_lease: true, ..Default::default() })])
            }
            Move::Revoke { client } => (client, vec![Operation::LeaseRevoke { id }]),
            Move::Undo { client, mark: index } => {
                let Some(to) = mark(index) else { return };
                // The operators may have seen the theft, and have voted, before the lease has ended.
                let until = match mark(index + 1) {
                    Some(next) if self.dice.percent(50) => Some(next),
                    _ => None,
                };
                let client = Some(client_id(client));
                let undo = Undo { to, until, prefix: Bytes::new(), client, overwrites: false, drops_leases: true };
                let request = self.request_for(undo);
                return self.order(&request);
            }
            Move::Reset => {
                let Some(to) = mark(0) else { return };
                let client = Some(client_id(THIEF));
                let undo =
                    Undo { to, until: None, prefix: Bytes::new(), client, overwrites: true, drops_leases: false };
                let request = self.request_for(undo);
                return self.order(&request);
            }
            Move::Erase => {
                let Some(revision) = mark(0) else { return };
                return self.order(&HistoryRequest::Erase { key, revision });
            }
        };
        self.call(client, operations);
    }

    fn order(&mut self, request: &HistoryRequest) {
        self.decide(&Action::Execute { operations: vec![request.to_bytes().into()] });
    }
}
