//! The messages of Paxos. [PAXOS-01 §2.2, §2.3]

use super::{all, replicas};
use synod_kernel::Seq;
use synod_kernel::process::Message;
use synod_protocols::paxos::{Accepted, Chosen, Hint, Progress, Promise, Replica, Timer, Vow};

/// A message as text.
pub fn message(message: &Message<Replica>) -> String {
    match message {
        Message::Vow(vow) => self::vow(vow),
        Message::Hint(hint) => self::hint(hint),
    }
}

/// A timer as text.
pub fn timer(timer: Timer) -> String {
    match timer {
        Timer::Status => "status report is due".to_owned(),
    }
}

pub(super) fn vow(vow: &Vow) -> String {
    match vow {
        Vow::Promise(promise) => self::promise(promise),
        Vow::Accepted(accepted) => format!("accepted {}", self::accepted(accepted)),
    }
}

pub(super) fn hint(hint: &Hint) -> String {
    match hint {
        Hint::Prepare(ballot) => format!("prepare ballot {ballot}"),
        Hint::Accept { ballot, seq, value } => {
            format!("accept {}", accepted(&Accepted { ballot: *ballot, seq: *seq, value: value.digest() }))
        }
        Hint::Chosen(chosen) => format!("chosen {}", self::chosen(chosen)),
        Hint::Progress(progress) => self::progress(progress),
        Hint::Learn { after } => format!("learn what comes after {after}"),
        Hint::Learned { chosen, .. } => format!("learned {}", self::chosen(chosen)),
        Hint::AskLatest { .. } => "ask for the latest ballot".to_owned(),
        Hint::Latest { ballot: Some(ballot), .. } => format!("the latest ballot is {ballot}"),
        Hint::Latest { ballot: None, .. } => "there is no ballot yet".to_owned(),
        Hint::FetchValue(accepted) => format!("fetch {}", accepted.value),
        Hint::Value(value) => format!("value {}", value.digest()),
        Hint::FetchChunk { seq, .. } => format!("fetch the state at {seq}"),
        Hint::Chunk { seq, chunk: Some(_), .. } => format!("piece of the state at {seq}"),
        Hint::Chunk { seq, chunk: None, .. } => format!("no state at {seq}"),
    }
}

/// A value, its sequence number and its ballot.
pub(super) fn accepted(Accepted { ballot, seq, value }: &Accepted) -> String {
    format!("{value} as number {seq} in ballot {ballot}")
}

/// Message 1b, with what was accepted before.
pub(super) fn promise(Promise { ballot, checkpoint, accepted }: &Promise) -> String {
    let stable = if *checkpoint == Seq::default() { String::new() } else { format!(", settled up to {checkpoint}") };
    format!("promise ballot {ballot}{stable}, accepted: {}", all(accepted.iter().map(self::accepted), "nothing"))
}

fn chosen(chosen: &Chosen) -> String {
    format!("{}, accepted by {}", accepted(&chosen.accepted), replicas(chosen.acceptors.iter().copied()))
}

fn progress(progress: &Progress) -> String {
    let Progress { ballot, leads, misses, learned, checkpoint, state: _ } = progress;
    let ballot = ballot.map_or_else(|| "no ballot yet".to_owned(), |ballot| format!("ballot {ballot}"));
    let leads = if *leads { ", leads" } else { "" };
    let misses = if *misses { ", misses the leader" } else { "" };
    format!("progress: {ballot}{leads}{misses}, learned up to {learned}, checkpoint {checkpoint}")
}
