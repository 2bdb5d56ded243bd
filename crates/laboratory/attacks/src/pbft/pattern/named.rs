//! The patterns that are in the catalogue. Each of them stops a cluster, or takes most of its speed, unless a rule of
//! PBFT's implementation prevents that.

use super::Pattern;
use super::moves::{Content, Move, Need, Peers, Requests, Senders, Signatory, Size, Treatment};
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

pub(in crate::pbft) const ASK_FOR_HELP: Description = Description {
    withstood: "A peer gets each decision and each batch once, and all else counts against its allowances.",
    rows: &["D-19"],
    ..description(
        "ask-for-help",
        "A replica asks without end for decisions, batches, pieces of state and its own votes, none of which it needs.",
    )
};

pub(in crate::pbft) const SLOW_AND_MUTE: Description = Description {
    withstood: "Backups suspect a primary that takes longer than five messages would.",
    ..description(
        "slow-and-mute",
        "A primary answers no client, keeps its proposals from one backup, and proposes only every 45 ms.",
    )
};

pub(in crate::pbft) fn ask_for_help(_: usize) -> Attacker<Replica> {
    let mut moves = vec![Move::Serve(Senders::Everybody)];
    for need in [Need::Decisions, Need::Batches, Need::Pieces, Need::Votes] {
        moves.push(Move::AskForHelp(4, need));
    }
    moves.push(Move::Wait(40));
    Attacker::new(Pattern::new(moves))
}

/// On links of 10 ms, this is about the most that a primary can cost and keep its view.
pub(in crate::pbft) fn slow_and_mute(_: usize) -> Attacker<Replica> {
    Attacker::new(Pattern::new(vec![
        Move::Withhold(Treatment::Drop, Content::Answers, Peers::ALL),
        Move::Withhold(Treatment::Drop, Content::Proposals, Peers { positions: 0b1, in_turn: false }),
        Move::Serve(Senders::Everybody),
        Move::Serve(Senders::Nobody),
        Move::Wait(45),
    ]))
}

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
