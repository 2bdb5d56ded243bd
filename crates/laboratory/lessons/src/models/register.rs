//! One client writes a value, another one reads it, and each waits for `quorum` replicas.
//!
//! With f+1 of 2f+1 replicas, those that acknowledge a write may be f faulty ones and one correct one, and the reader
//! asks others. With 2f+1 of 3f+1, any two quorums share a correct replica. But if a replica keeps the write that
//! arrived last, and two writes overtake each other, the replicas differ for ever, and a reader cannot tell which value
//! is right. That ends when writes are numbered.

use super::{CLIENT, Design, Everybody, Heard, Pictured, Size, Step, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// Replicas that store one value.
#[derive(Clone, Copy, Debug)]
pub struct Register {
    /// How many replicas, and how many acknowledgements and equal values a client waits for.
    pub size: Size,
    /// How many writes there are.
    pub writes: Writes,
    /// Which write a replica keeps.
    pub keeps: Keeps,
}

/// How many writes there are, and whether the client waits for one before it sends the next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    /// One after the other.
    InTurn(u8),
    /// All at once, as if each came from another client.
    AtOnce(u8),
}

/// Which value a replica keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keeps {
    /// The one that arrived last.
    Last,
    /// The one with the highest number.
    Newest,
}

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By the writer.
    Write(Value),
    /// By a replica: the acknowledgement of a write.
    Stored(Value),
    /// By the writer: all writes are acknowledged.
    Written,
    /// By the reader.
    Read,
    /// By a replica: the value that it has.
    Has(Option<Value>),
}

/// The state of a participant.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Local {
    /// The writer.
    Writer {
        /// Writes that it has sent.
        begun: u8,
        /// Writes that are acknowledged.
        stored: u8,
    },
    /// The reader, and what it has read.
    Reader(Option<Option<Value>>),
    /// A replica.
    Server {
        /// A bit for each write that has arrived.
        came: u8,
        /// The value that it has.
        has: Option<Value>,
    },
}

const WRITER: Who = CLIENT;
const READER: Who = Who::Client(2);

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Write(value) => write!(f, "write {value}"),
            Self::Stored(value) => write!(f, "{value} is stored"),
            Self::Written => f.write_str("all writes are acknowledged"),
            Self::Read => f.write_str("read"),
            Self::Has(None) => f.write_str("I have no value"),
            Self::Has(Some(value)) => write!(f, "I have {value}"),
        }
    }
}

impl Register {
    /// How many writes there are.
    fn count(&self) -> u8 {
        match self.writes {
            Writes::InTurn(count) | Writes::AtOnce(count) => count,
        }
    }

    fn writer<'a>(&self, begun: u8, stored: u8, heard: Heard<'a, Word>) -> Option<Step<'a, Self>> {
        let may_begin = match self.writes {
            Writes::InTurn(_) => begun == stored,
            Writes::AtOnce(_) => true,
        };
        if may_begin && begun < self.count() {
            let becomes = Local::Writer { begun: begun + 1, stored };
            return Some(Step::new("writes", becomes).sends([Word::Write(Value(begun))]));
        }
        if begun == stored {
            return None;
        }
        let acknowledged = heard.quorum(&Word::Stored(Value(stored)), self.size.quorum)?;
        let stored = stored + 1;
        let says = if stored == self.count() { vec![Word::Written] } else { Vec::new() };
        Some(Step::new("completes the write", Local::Writer { begun, stored }).on(acknowledged).sends(says))
    }

    fn reader<'a>(&self, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        if heard.of(READER).next().is_none() {
            let written = heard.of(WRITER).filter(|said| said.word == Word::Written);
            return written
                .map(|said| Step::new("reads", Local::Reader(None)).on([said]).sends([Word::Read]))
                .collect();
        }
        let values = [None].into_iter().chain((0..self.count()).map(|value| Some(Value(value))));
        let accept = |value| {
            let equal = heard.quorum(&Word::Has(value), self.size.quorum)?;
            Some(Step::new("accepts it", Local::Reader(Some(value))).on(equal))
        };
        values.filter_map(accept).collect()
    }

    fn server<'a>(&self, me: Who, came: u8, has: Option<Value>, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = Vec::new();
        for said in heard.iter() {
            match said.word {
                Word::Write(value) if came & (1 << value.0) == 0 => {
                    let has = if self.keeps == Keeps::Last { Some(value) } else { has.max(Some(value)) };
                    let becomes = Local::Server { came: came | (1 << value.0), has };
                    steps.push(Step::new("stores it", becomes).on([said]).sends([Word::Stored(value)]));
                }
                Word::Read if !heard.of(me).any(|mine| mine.word == Word::Has(has)) => {
                    steps.push(Step::new("answers", Local::Server { came, has }).on([said]).sends([Word::Has(has)]));
                }
                Word::Write(_) | Word::Read | Word::Stored(_) | Word::Written | Word::Has(_) => {}
            }
        }
        steps
    }
}

impl Design for Register {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        let clients = [(WRITER, Local::Writer { begun: 0, stored: 0 }), (READER, Local::Reader(None))];
        let servers = self.size.all().map(|who| (who, Local::Server { came: 0, has: None }));
        clients.into_iter().chain(servers).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        match *now {
            Local::Writer { begun, stored } => self.writer(begun, stored, heard).into_iter().collect(),
            Local::Reader(None) => self.reader(heard),
            Local::Reader(Some(_)) => Vec::new(),
            Local::Server { came, has } => self.server(me, came, has, heard),
        }
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        let values = (0..self.count()).map(Value);
        values.flat_map(|value| [Word::Stored(value), Word::Has(Some(value))]).chain([Word::Has(None)]).collect()
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        let last = Value(self.count() - 1);
        honest.iter().find_map(|(who, now)| match now {
            Local::Reader(Some(None)) => Some(format!("{last} was written, and {who} reads no value")),
            Local::Reader(Some(Some(value))) if *value != last && matches!(self.writes, Writes::InTurn(_)) => {
                Some(format!("{last} was written last, and {who} reads {value}"))
            }
            Local::Reader(_) | Local::Writer { .. } | Local::Server { .. } => None,
        })
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        honest.iter().any(|(_, now)| matches!(now, Local::Reader(Some(_))))
    }
}

impl Pictured for Register {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Write(value) => Meaning::new(Phase::Request, "write").of(value),
            Word::Stored(value) => {
                Meaning::new(Phase::Reply, "stored").of(value).votes("answers", format!("of {value}"), Needs::Strong)
            }
            Word::Written => Meaning::new(Phase::Other, "tells c1"),
            Word::Read => Meaning::new(Phase::Request, "read"),
            Word::Has(value) => {
                let answer = Meaning::new(Phase::Reply, word.to_string());
                let value = value.map(|value| value.to_string());
                Meaning { value, ..answer.votes("equal answers", format!("“{word}”"), Needs::Strong) }
            }
        }
    }
}
