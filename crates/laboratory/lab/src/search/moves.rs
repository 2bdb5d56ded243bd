//! Draws and varies the patterns of one round.

use super::cluster::{Cluster, Goal};
use synod_attacks::pbft::pattern::{Content, Move, Peers, Requests, Senders, Size, Word};
use synod_sim::draw::{between, pick};
use synod_testkit::chooser::Chooser;

/// The most moves of a pattern.
const MOVES_MAX: usize = 10;
/// The kinds of moves that a round uses besides waits. A kind may be drawn twice.
const KINDS_OF_ROUND: usize = 5;
/// Waits in milliseconds, from about a round trip to beyond the timers of the replicas.
const WAITS: [u32; 10] = [10, 30, 60, 120, 250, 350, 500, 900, 2000, 4000];
/// For how many milliseconds a liar attacks before it lies low: less than the limit of a wait.
const ATTACKS: [u32; 4] = [800, 1500, 2500, 3500];

/// What a pattern may make the cluster do in a second. A real liar can do more, but the search would spend all its time
/// on simulating that.
const OPERATIONS_MAX: u64 = 60_000;
const REQUESTS_MAX: u64 = 300;
const NULL_REQUESTS_MAX: u64 = 600;
const QUESTIONS_MAX: u64 = 400;
/// A pattern's requests take at most one part in this many of a link. The primary sends them to three backups, and a
/// network that is overloaded is not timely.
const LINK_PARTS: u64 = 14;

/// Draws a move of one kind.
type Kind = fn(&mut dyn Chooser) -> Move;

const KINDS: [Kind; 19] = [
    |choose| Move::Serve(word(choose)),
    |choose| Move::Serve(word(choose)),
    |choose| Move::Propose(requests(choose)),
    |choose| Move::Send(requests(choose), peers(choose)),
    |choose| Move::Relay(peers(choose)),
    |choose| Move::Fill(pick(choose, "intervals", &[1, 2, 3])),
    |choose| Move::Fill(pick(choose, "intervals", &[1, 2, 3])),
    |choose| Move::Offer(peers(choose)),
    |choose| Move::Equivocate(peers(choose)),
    |choose| Move::Withhold(word(choose), Content::Everything, peers(choose)),
    |choose| Move::Withhold(word(choose), word(choose), peers(choose)),
    |choose| Move::Skip(peers(choose)),
    |choose| Move::Pass(word(choose)),
    |choose| Move::Prove(peers(choose)),
    |choose| Move::Claim(word(choose)),
    |_| Move::Suspect,
    |_| Move::AskForView,
    ASK_FOR_HELP,
    LIE_LOW,
];
const ASK_FOR_HELP: Kind = |choose| Move::AskForHelp(pick(choose, "questions", &[1, 8, 32]), word(choose));
const LIE_LOW: Kind = |choose| Move::LieLow(pick(choose, "attack", &ATTACKS));

fn word<W: Word>(choose: &mut dyn Chooser) -> W {
    pick(choose, "word", W::ALL).0
}

fn requests(choose: &mut dyn Chooser) -> Requests {
    let size = word(choose);
    let counts = if size == Size::Large { [1, 1, 2, 4] } else { [1, 2, 8, 32] };
    Requests { count: pick(choose, "count", &counts), size, signatory: word(choose) }
}

/// Any subset of the three correct replicas. Several of them are often taken in turn.
fn peers(choose: &mut dyn Chooser) -> Peers {
    let positions = between(choose, "peers", 0b001, 0b111);
    let in_turn = positions.count_ones() > 1 && choose.choose("in turn", 3) > 0;
    if positions == 0b111 && !in_turn { Peers::ALL } else { Peers { positions, in_turn } }
}

fn wait(choose: &mut dyn Chooser) -> Move {
    Move::Wait(pick(choose, "wait", &WAITS))
}

/// The pattern of a replica that follows the protocol.
pub(super) fn harmless() -> Vec<Move> {
    vec![Move::Serve(Senders::Everybody), Move::Wait(1000)]
}

/// Whether a pattern has a wait, and can be simulated in a short time.
pub(super) fn is_affordable(moves: &[Move], cluster: &Cluster) -> bool {
    missing_wait(moves, cluster) == 0
}

/// Slows a pattern down until it is affordable. To draw another one instead would leave out the heaviest patterns.
fn make_affordable(moves: &mut Vec<Move>, cluster: &Cluster) {
    let missing = missing_wait(moves, cluster);
    match moves.last_mut() {
        Some(Move::Wait(wait)) => *wait += missing,
        _ if missing > 0 => moves.push(Move::Wait(missing)),
        _ => {}
    }
}

/// By how many milliseconds the waits of a pattern are too short for the work that it causes.
fn missing_wait(moves: &[Move], cluster: &Cluster) -> u32 {
    let mut milliseconds = 0;
    let mut signed = Vec::new();
    let mut null_requests = 0;
    let mut questions = 0;
    for next in moves {
        match *next {
            Move::Wait(wait) => milliseconds += u64::from(wait),
            Move::Propose(requests) | Move::Send(requests, _) => signed.push(requests),
            Move::Fill(intervals) => null_requests += u64::from(intervals) * cluster.checkpoint_interval,
            Move::AskForHelp(count, _) => questions += u64::from(count),
            _ => {}
        }
    }
    let mut requests = 0;
    let mut operations = 0;
    let mut bytes = 0;
    for Requests { count, size, .. } in signed {
        let (of_request, of_operation) = size.operations();
        requests += u64::from(count);
        operations += u64::from(count) * of_request as u64;
        bytes += u64::from(count) * (of_request * of_operation) as u64;
    }
    let time_for = |amount: u64, per_second: u64| (1000 * amount).div_ceil(per_second);
    let needed = u64::from(WAITS[0])
        .max(time_for(requests, REQUESTS_MAX))
        .max(time_for(operations, OPERATIONS_MAX))
        .max(time_for(bytes, 1000 * cluster.bandwidth / LINK_PARTS))
        .max(time_for(questions, QUESTIONS_MAX))
        .max(time_for(null_requests, NULL_REQUESTS_MAX));
    needed.saturating_sub(milliseconds).try_into().expect("a pattern has a few moves, and each needs a few seconds")
}

/// The kinds of moves of one round.
pub(super) struct Repertoire<'a> {
    cluster: &'a Cluster,
    kinds: Vec<Kind>,
}

impl<'a> Repertoire<'a> {
    pub(super) fn draw(cluster: &'a Cluster, choose: &mut dyn Chooser) -> Self {
        let mut kinds: Vec<Kind> = (0..KINDS_OF_ROUND).map(|_| pick(choose, "kind", &KINDS)).collect();
        // Without these moves, a round could hardly come closer to its goal.
        match cluster.goal {
            Goal::Stop => kinds.extend([LIE_LOW; 2]),
            Goal::Traffic => kinds.extend([ASK_FOR_HELP; 2]),
            Goal::Wait | Goal::Rate => {}
        }
        Self { cluster, kinds }
    }

    fn action(&self, choose: &mut dyn Chooser) -> Move {
        pick(choose, "kind", &self.kinds)(choose)
    }

    /// A random pattern: a few actions, with a wait at the end and perhaps between them.
    pub(super) fn pattern(&self, choose: &mut dyn Chooser) -> Vec<Move> {
        let mut moves = Vec::new();
        for _ in 0..between(choose, "actions", 2, 5) {
            if !moves.is_empty() && choose.choose("pauses", 4) == 0 {
                moves.push(wait(choose));
            }
            moves.push(self.action(choose));
        }
        moves.push(wait(choose));
        make_affordable(&mut moves, self.cluster);
        moves
    }

    /// Another pattern that differs from this one in one or two places.
    pub(super) fn variation(&self, parent: &[Move], choose: &mut dyn Chooser) -> Vec<Move> {
        loop {
            let mut moves = parent.to_vec();
            for _ in 0..between(choose, "changes", 1, 2) {
                self.change(&mut moves, choose);
            }
            make_affordable(&mut moves, self.cluster);
            if moves != parent && moves.len() <= MOVES_MAX {
                return moves;
            }
        }
    }

    fn change(&self, moves: &mut Vec<Move>, choose: &mut dyn Chooser) {
        let place = choose.choose("place", moves.len());
        match choose.choose("change", 8) {
            0 | 1 => moves.insert(place, self.action(choose)),
            2 => moves.insert(place, wait(choose)),
            3 if moves.len() > 1 => drop(moves.remove(place)),
            4 => aim_all_at(moves, peers(choose)),
            _ => moves[place] = adjusted(moves[place], choose),
        }
    }
}

/// Makes all moves that name peers name the same ones, because moves against one victim add up.
fn aim_all_at(moves: &mut [Move], victims: Peers) {
    for next in moves {
        if let Move::Send(_, peers)
        | Move::Relay(peers)
        | Move::Offer(peers)
        | Move::Equivocate(peers)
        | Move::Skip(peers)
        | Move::Prove(peers)
        | Move::Withhold(_, _, peers) = next
        {
            *peers = victims;
        }
    }
}

/// A move of the same kind with other details.
fn adjusted(before: Move, choose: &mut dyn Chooser) -> Move {
    match before {
        // Thresholds lie between the usual waits, so a wait also changes by small steps.
        Move::Wait(milliseconds) if choose.choose("step", 2) == 0 => {
            let percent = pick(choose, "percent", &[60, 85, 120, 160]);
            Move::Wait((milliseconds * percent / 100).clamp(1, 20_000))
        }
        Move::Withhold(treatment, _, peers) if choose.choose("content", 2) == 0 => {
            Move::Withhold(treatment, word(choose), peers)
        }
        _ => loop {
            let other =
                if matches!(before, Move::Wait(_)) { wait(choose) } else { pick(choose, "kind", &KINDS)(choose) };
            if std::mem::discriminant(&other) == std::mem::discriminant(&before) {
                return other;
            }
        },
    }
}
