//! Sends wrong chunks of state: damaged ones, other ranges, old ones, none at all, or the right ones very late.
//!
//! With f: every chunk proves itself against a root that a strong quorum signed. A replica that sends a bad chunk is
//! not asked again, and one that sends none is asked last. With f+1: the same while one honest replica has that state;
//! now and then none has, and nobody ever gets it. [PBFT-TOCS02]

use super::catalogue::HERE;
use super::forge::hint;
use crate::description::Description;
use crate::strings::{any, keep, once_in, receivers, wishes};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::process::KeyRange;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId, Seq};
use synod_protocols::pbft::{Hint, Replica};
use synod_testkit::adversary::{Adversary, ByzantineReplicas};
use synod_testkit::chooser::Chooser;

pub(super) const DESCRIPTION: Description = Description {
    name: "poison-state",
    tells: "When asked for a chunk of state, the corrupted replicas send a damaged one, an old one, another one, \
        nothing, or the right one much later.",
    withstood: "A chunk is kept only if it proves itself against the certified root. Other replicas are asked for the \
        rest.",
    breaks: &["Liveness"],
    sources: &["PBFT-TOCS02"],
    rows: &["K-04", "K-05", "K-06", "K-07", "K-10"],
    protocols: HERE,
};

/// Chunks kept for later, at most.
const KEPT_MAX: usize = 16;

/// Sends wrong chunks.
#[derive(Clone, Debug, Default, Hash)]
pub struct PoisonState {
    old: Vec<(Seq, KeyRange, Bytes)>,
    late: Vec<(ReplicaId, ReplicaId, Hint)>,
}

fn damaged(chunk: &Bytes, choose: &mut dyn Chooser) -> Bytes {
    let mut damaged = chunk.to_vec();
    if damaged.is_empty() || once_in(4, "cut", choose) {
        damaged.truncate(damaged.len() / 2);
    } else {
        let index = choose.choose("byte", damaged.len());
        damaged[index] ^= 1 << choose.choose("bit", 8);
    }
    damaged.into()
}

/// The true answer to a question for a piece.
struct Piece {
    seq: Seq,
    range: KeyRange,
    chunk: Bytes,
}

impl PoisonState {
    fn answer(
        &mut self,
        at: ReplicaId,
        to: ReplicaId,
        Piece { seq, range, chunk }: Piece,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        let given = match choose.choose("piece", 6) {
            0 => Hint::Chunk { seq, range: range.clone(), chunk: Some(damaged(&chunk, choose)) },
            1 => Hint::Chunk { seq, range: range.clone(), chunk: None },
            2 => {
                let old = any(&self.old, "old piece", choose).map_or(Bytes::new(), |(_, _, old)| old.clone());
                Hint::Chunk { seq, range: range.clone(), chunk: Some(old) }
            }
            3 => {
                let first = self.old.iter().rfind(|(_, range, _)| range.is_all());
                let range = first.map_or_else(KeyRange::all, |(_, range, _)| range.clone());
                Hint::Chunk { seq, range, chunk: Some(chunk.clone()) }
            }
            4 => {
                let late = (at, to, Hint::Chunk { seq, range: range.clone(), chunk: Some(chunk.clone()) });
                keep(&mut self.late, late, KEPT_MAX, choose);
                return;
            }
            _ => return,
        };
        keep(&mut self.old, (seq, range, chunk), KEPT_MAX, choose);
        hint(to, given, out);
    }
}

impl Adversary<Replica> for PoisonState {
    fn step(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        input: Input<Replica>,
        choose: &mut dyn Chooser,
        out: &mut Outbox<Replica>,
    ) {
        for effect in wishes(byzantine, at, input) {
            match effect {
                Effect::Send { to, message: Message::Hint(Hint::Chunk { seq, range, chunk: Some(chunk) }) } => {
                    for to in receivers(byzantine, at, to) {
                        self.answer(at, to, Piece { seq, range: range.clone(), chunk: chunk.clone() }, choose, out);
                    }
                }
                // Decisions would make the state transfer unnecessary.
                Effect::Send { message: Message::Hint(Hint::Decided { .. }), .. } => {}
                effect => out.append([effect]),
            }
        }
        let is_due = |choose: &mut dyn Chooser| once_in(20, "late piece", choose);
        for index in (0..self.late.len()).rev() {
            if self.late[index].0 == at && is_due(choose) {
                let (_, to, late) = self.late.swap_remove(index);
                hint(to, late, out);
            }
        }
    }
}
