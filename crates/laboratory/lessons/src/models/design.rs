//! What models are written in: participants that act on messages.
//!
//! A participant is a value, and what it can do next is a function of that value and of all messages that were sent so
//! far. A message is never taken back, so one that is late, lost or repeated needs no rule of its own. A participant
//! that waits for a quorum acts once, when the quorum is there: the votes before the last one change nothing for
//! anybody else.
//!
//! A model does not know who is faulty. A faulty participant sends any message that it can sign.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::{self, Debug, Display};
use std::hash::Hash;
use synod_sim::transcript::{Meaning, Phase};

/// A participant, numbered from 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Who {
    /// Sends requests.
    Client(u8),
    /// Executes them.
    Server(u8),
}

impl Display for Who {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Client(number) => write!(f, "c{}", number - 1),
            Self::Server(number) => write!(f, "r{}", number - 1),
        }
    }
}

/// A request or value that replicas have to agree on. The first ones are called A, B and C.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Value(pub u8);

impl Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", char::from(b'A' + self.0 % 26))
    }
}

/// How many replicas there are, how many of them may be faulty, and how large a quorum is.
///
/// Nothing makes the three fit each other: many lessons are about sizes that do not.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct Size {
    /// n.
    pub servers: u8,
    /// f.
    pub liars: u8,
    /// q.
    pub quorum: u8,
}

impl Display for Size {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { servers, liars, quorum } = self;
        write!(f, "{servers} replicas, of which {liars} may be faulty, and quorums of {quorum}")
    }
}

impl Size {
    /// So many replicas, and the smallest quorum for which any two quorums share more than f replicas.
    pub const fn new(servers: u8, liars: u8) -> Self {
        Self { servers, liars, quorum: (servers + liars) / 2 + 1 }
    }

    /// The same with another quorum.
    #[must_use]
    pub const fn waiting_for(self, quorum: u8) -> Self {
        Self { quorum, ..self }
    }

    /// Every replica.
    pub fn all(self) -> impl Iterator<Item = Who> {
        (1..=self.servers).map(Who::Server)
    }
}

/// A message that was sent to everybody.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Said<W> {
    /// The sender, which cannot be forged.
    pub by: Who,
    /// The message.
    pub word: W,
}

/// The messages that a participant may have received by now.
#[derive(Debug)]
pub struct Heard<'a, W> {
    said: &'a [&'a Said<W>],
}

impl<W> Clone for Heard<'_, W> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<W> Copy for Heard<'_, W> {}

impl<'a, W: Ord> Heard<'a, W> {
    /// The messages in this list.
    pub fn new(said: &'a [&'a Said<W>]) -> Self {
        Self { said }
    }

    /// One by one.
    pub fn iter(self) -> impl Iterator<Item = &'a Said<W>> {
        self.said.iter().copied()
    }

    /// The messages of one participant.
    pub fn of(self, who: Who) -> impl Iterator<Item = &'a Said<W>> {
        self.iter().filter(move |said| said.by == who)
    }

    /// This message from each participant that sent it.
    pub fn backers(self, word: &W) -> Vec<&'a Said<W>> {
        let backers: BTreeSet<&Said<W>> = self.iter().filter(|said| said.word == *word).collect();
        backers.into_iter().collect()
    }

    /// This message from `size` participants, if so many sent it.
    pub fn quorum(self, word: &W, size: u8) -> Option<Vec<&'a Said<W>>> {
        let mut backers = self.backers(word);
        let is_enough = backers.len() >= usize::from(size);
        backers.truncate(size.into());
        is_enough.then_some(backers)
    }

    /// Every way to choose `size` participants and one message of each for which `is_meant` holds.
    pub fn quorums(self, size: u8, is_meant: impl Fn(&Said<W>) -> bool) -> Vec<Vec<&'a Said<W>>> {
        let mut words: BTreeMap<Who, BTreeSet<&'a Said<W>>> = BTreeMap::new();
        for said in self.iter().filter(|said| is_meant(said)) {
            words.entry(said.by).or_default().insert(said);
        }
        let mut quorums: Vec<Vec<&'a Said<W>>> = Vec::from([Vec::new()]);
        for said in words.values() {
            let longer = quorums.iter().filter(|quorum| quorum.len() < usize::from(size));
            let longer = longer.flat_map(|quorum| said.iter().map(|&one| [quorum.as_slice(), &[one]].concat()));
            let longer: Vec<Vec<&Said<W>>> = longer.collect();
            quorums.extend(longer);
        }
        quorums.retain(|quorum| quorum.len() == usize::from(size));
        quorums
    }
}

/// Something that a participant can do.
#[derive(Clone, Debug)]
pub struct Step<'a, D: Design + ?Sized> {
    /// The messages that it acts on.
    pub heard: Vec<&'a Said<D::Word>>,
    /// What it does, as a verb with the participant as its subject.
    pub does: &'static str,
    /// Its state afterwards.
    pub becomes: D::Local,
    /// The messages that it sends to everybody.
    pub says: Vec<D::Word>,
}

impl<'a, D: Design + ?Sized> Step<'a, D> {
    /// A step for which no message is needed, and in which none is sent.
    pub fn new(does: &'static str, becomes: D::Local) -> Self {
        Self { heard: Vec::new(), does, becomes, says: Vec::new() }
    }

    /// The same step, taken on these messages.
    #[must_use]
    pub fn on(self, heard: impl Into<Vec<&'a Said<D::Word>>>) -> Self {
        Self { heard: heard.into(), ..self }
    }

    /// The same step, in which these messages are sent.
    #[must_use]
    pub fn sends(self, says: impl Into<Vec<D::Word>>) -> Self {
        Self { says: says.into(), ..self }
    }
}

/// The correct participants and their states.
pub type Everybody<'a, L> = &'a [(Who, &'a L)];

/// A design for a replicated service.
pub trait Design {
    /// The state of a participant.
    type Local: Clone + Debug + Eq + Hash;
    /// A message.
    type Word: Clone + Debug + Display + Ord + Hash;

    /// All participants and their first states.
    fn cast(&self) -> Vec<(Who, Self::Local)>;

    /// What a correct participant can do next.
    fn next<'a>(&self, me: Who, now: &Self::Local, heard: Heard<'a, Self::Word>) -> Vec<Step<'a, Self>>;

    /// Every message that this participant could send if it were faulty. Those that could do no harm may be left out.
    fn vocabulary(&self, liar: Who, heard: Heard<'_, Self::Word>) -> Vec<Self::Word>;

    /// Whether everything that a message shows as signed by others was signed by them.
    fn is_genuine(&self, _word: &Self::Word, _heard: Heard<'_, Self::Word>) -> bool {
        true
    }

    /// The safety property that is violated, if one is.
    fn wrong(&self, honest: Everybody<'_, Self::Local>, heard: Heard<'_, Self::Word>) -> Option<String>;

    /// Whether all progress that the design promises was made, according to the states and messages of correct
    /// participants. By default a design promises none.
    fn is_done(&self, _honest: Everybody<'_, Self::Local>, _said: Heard<'_, Self::Word>) -> bool {
        true
    }
}

/// A design whose runs can be drawn. It is apart from [`Design`], which the crate `synod` exports.
pub trait Pictured: Design {
    /// What a message means. By default it is labelled with its text.
    fn meaning(word: &Self::Word) -> Meaning {
        Meaning::new(Phase::Other, word.to_string())
    }
}

/// A faulty participant that follows the design but for one kind of lie.
pub trait Lie<D: Design> {
    /// What it can do besides what a correct participant could.
    fn next<'a>(&self, design: &D, me: Who, now: &D::Local, heard: Heard<'a, D::Word>) -> Vec<Step<'a, D>>;
}
