//! Moves as scripts write them. Whatever is printed can be parsed again.

use super::moves::{Move, Peers, Requests, Word};
use alloc::vec::Vec;
use core::fmt;
use core::str::FromStr;

/// The longest wait, in milliseconds.
const WAIT_MAX: u32 = 3_600_000;
/// The most requests, questions or checkpoint intervals, of one move.
const COUNT_MAX: u32 = 1024;

/// A text that is no move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct UnknownMove;

impl fmt::Display for UnknownMove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(
            "this is no move; examples are `wait 40 ms`, `serve backups`, `propose 3 large invented requests`, \
             `fill 2 intervals` and `drop commits to peers 1 2 in turn`",
        )
    }
}

impl core::error::Error for UnknownMove {}

impl fmt::Display for Move {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match *self {
            Self::Wait(milliseconds) => write!(f, "wait {milliseconds} ms"),
            Self::Serve(senders) => write!(f, "serve {}", name(senders)),
            Self::Propose(requests) => write!(f, "propose {requests}"),
            Self::Send(requests, peers) => write!(f, "send {requests} to {peers}"),
            Self::Relay(peers) => write!(f, "relay to {peers}"),
            Self::Fill(intervals) => write!(f, "fill {intervals} intervals"),
            Self::Offer(peers) => write!(f, "offer another batch to {peers}"),
            Self::Equivocate(peers) => write!(f, "sign another batch for {peers}"),
            Self::Skip(peers) => write!(f, "skip a number for {peers}"),
            Self::Withhold(treatment, content, peers) => write!(f, "{} {} to {peers}", name(treatment), name(content)),
            Self::Pass(content) => write!(f, "pass {}", name(content)),
            Self::Prove(peers) => write!(f, "prove one decision to {peers}"),
            Self::Claim(claim) => write!(f, "claim {}", name(claim)),
            Self::Suspect => f.write_str("suspect"),
            Self::AskForView => f.write_str("ask for a view"),
            Self::AskForHelp(count, need) => write!(f, "ask {count} times for {}", name(need)),
            Self::LieLow(milliseconds) => write!(f, "lie low after {milliseconds} ms"),
        }
    }
}

impl fmt::Display for Requests {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {} requests", self.count, name(self.size), name(self.signatory))
    }
}

impl fmt::Display for Peers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if *self == Self::ALL {
            return f.write_str("all");
        }
        f.write_str("peers")?;
        for position in (0..u64::BITS).filter(|position| self.positions >> position & 1 == 1) {
            write!(f, " {}", position + 1)?;
        }
        if self.in_turn {
            f.write_str(" in turn")?;
        }
        Ok(())
    }
}

impl FromStr for Move {
    type Err = UnknownMove;

    fn from_str(text: &str) -> Result<Self, UnknownMove> {
        let words: Vec<&str> = text.split_whitespace().collect();
        Ok(match words[..] {
            ["wait", milliseconds, "ms"] => Self::Wait(number(milliseconds, WAIT_MAX)?),
            ["serve", senders] => Self::Serve(word(senders)?),
            ["propose", count, size, signatory, "requests"] => Self::Propose(requests([count, size, signatory])?),
            ["send", count, size, signatory, "requests", "to", ref whom @ ..] => {
                Self::Send(requests([count, size, signatory])?, peers(whom)?)
            }
            ["relay", "to", ref whom @ ..] => Self::Relay(peers(whom)?),
            ["fill", intervals, "intervals"] => Self::Fill(number(intervals, COUNT_MAX)?),
            ["offer", "another", "batch", "to", ref whom @ ..] => Self::Offer(peers(whom)?),
            ["sign", "another", "batch", "for", ref whom @ ..] => Self::Equivocate(peers(whom)?),
            ["skip", "a", "number", "for", ref whom @ ..] => Self::Skip(peers(whom)?),
            [treatment, content, "to", ref whom @ ..] => Self::Withhold(word(treatment)?, word(content)?, peers(whom)?),
            ["pass", content] => Self::Pass(word(content)?),
            ["prove", "one", "decision", "to", ref whom @ ..] => Self::Prove(peers(whom)?),
            ["claim", claim] => Self::Claim(word(claim)?),
            ["suspect"] => Self::Suspect,
            ["ask", "for", "a", "view"] => Self::AskForView,
            ["ask", count, "times", "for", need] => Self::AskForHelp(number(count, COUNT_MAX)?, word(need)?),
            ["lie", "low", "after", milliseconds, "ms"] => Self::LieLow(number(milliseconds, WAIT_MAX)?),
            _ => return Err(UnknownMove),
        })
    }
}

fn name<W: Word>(value: W) -> &'static str {
    let (_, name) = W::ALL.iter().find(|(known, _)| *known == value).expect("every value has a name");
    name
}

fn word<W: Word>(text: &str) -> Result<W, UnknownMove> {
    let found = W::ALL.iter().find(|(_, name)| *name == text);
    found.map(|(value, _)| *value).ok_or(UnknownMove)
}

/// A number from 1 to `most`.
fn number(text: &str, most: u32) -> Result<u32, UnknownMove> {
    match text.parse() {
        Ok(number) if (1..=most).contains(&number) => Ok(number),
        Ok(_) | Err(_) => Err(UnknownMove),
    }
}

fn requests([count, size, signatory]: [&str; 3]) -> Result<Requests, UnknownMove> {
    Ok(Requests { count: number(count, COUNT_MAX)?, size: word(size)?, signatory: word(signatory)? })
}

fn peers(words: &[&str]) -> Result<Peers, UnknownMove> {
    let (numbers, in_turn) = match words {
        ["all"] => return Ok(Peers::ALL),
        ["peers", numbers @ .., "in", "turn"] => (numbers, true),
        ["peers", numbers @ ..] => (numbers, false),
        _ => return Err(UnknownMove),
    };
    let mut positions = 0;
    for text in numbers {
        positions |= 1 << (number(text, u64::BITS)? - 1);
    }
    if positions == 0 { Err(UnknownMove) } else { Ok(Peers { positions, in_turn }) }
}
