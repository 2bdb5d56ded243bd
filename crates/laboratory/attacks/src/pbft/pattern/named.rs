//! The patterns that are in the catalogue. Each of them stops a cluster for good unless a rule of PBFT's
//! implementation prevents that.

use super::Pattern;
use super::moves::{Content, Move, Peers, Requests, Signatory, Size, Treatment};
use crate::attacker::Attacker;
use crate::description::Description;
use crate::pbft::catalogue::HERE;
use alloc::vec;
use synod_protocols::pbft::Replica;

const fn description(name: &'static str, tells: &'static str) -> Description {
    let withstood = "Backups suspect a primary when a request has waited for five view timeouts, whatever it has done.";
    Description { name, tells, withstood, breaks: &[], sources: &["PRIME-11"], rows: &["L-38"], protocols: HERE }
}

/// The attack of a script that has its own moves.
pub const PATTERN: Description = description("pattern", "The faulty replicas repeat the moves that a script lists.");

pub(in crate::pbft) const INVENTED_CLIENTS: Description = description(
    "invented-clients",
    "A primary serves nobody, and keeps the cluster busy with large requests of client keys that it has invented.",
);

pub(in crate::pbft) const LAG_IN_TURN: Description = description(
    "lag-in-turn",
    "A primary serves nobody. It leaves one backup after the other far behind, with a conflicting offer and a burst \
     of null requests.",
);

pub(in crate::pbft) fn invented_clients(_: usize) -> Attacker<Replica> {
    let requests = Requests { count: 1, size: Size::Large, signatory: Signatory::Invented };
    Attacker::new(Pattern::new(vec![Move::Propose(requests), Move::Wait(150)]))
}

pub(in crate::pbft) fn lag_in_turn(_: usize) -> Attacker<Replica> {
    let victim = Peers { positions: 0b11, in_turn: true };
    Attacker::new(Pattern::new(vec![
        // The victim cannot vote at the number of this offer, so it can order nothing after that number.
        Move::Withhold(Treatment::Drop, Content::Everything, victim),
        Move::Offer(victim),
        Move::Fill(2),
        Move::Wait(600),
    ]))
}
