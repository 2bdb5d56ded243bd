//! A faulty replica that repeats a short list of moves for ever.
//!
//! The other attacks are ideas that somebody has had. A pattern is data, so a search can vary it and find attacks that
//! nobody has thought of. Each move is something that a faulty replica can do with its own keys, with keys that it
//! invents, and with the key of a colluding client. Between the moves, the replica's honest core runs the protocol on
//! the requests that the pattern lets through.

mod moves;
mod named;
mod needs;
mod performer;
mod text;
mod trickle;

pub use moves::{Claim, Content, Move, Need, Peers, Requests, Senders, Signatory, Size, Treatment, Word};
pub use named::PATTERN;
pub(super) use named::{
    ASK_FOR_HELP, INVENTED_CLIENTS, LAG_IN_TURN, SLOW_AND_MUTE, ask_for_help, invented_clients, lag_in_turn,
    slow_and_mute,
};
pub use text::UnknownMove;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use performer::Performer;
use synod_kernel::{Input, Outbox, ReplicaId};
use synod_protocols::pbft::Replica;
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

/// The adversary whose replicas each repeat the same moves.
#[derive(Clone, Debug, Hash)]
pub struct Pattern {
    moves: Vec<Move>,
    performers: BTreeMap<ReplicaId, Performer>,
}

impl Pattern {
    /// The adversary that repeats these moves. Until a move says otherwise, its replicas serve nobody while they lead,
    /// and otherwise follow the protocol.
    pub fn new(moves: Vec<Move>) -> Self {
        Self { moves, performers: BTreeMap::new() }
    }
}

impl Adversary<Replica> for Pattern {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        _: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let performer = self.performers.entry(at).or_insert_with(|| Performer::new(at));
        performer.step(&self.moves, byzantine, input, out);
    }
}
