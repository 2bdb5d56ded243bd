//! A run as data for a picture: a lane for each participant, the steps on the lanes, and the messages between them.

use super::Meaning;
use serde::Serialize;

/// A run. Lanes, steps, messages and arrows refer to each other by their positions.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Recording {
    /// The names of the participants, as in `c0` and `r2`.
    pub lanes: Vec<String>,
    /// The lanes that are faulty from the start.
    pub liars: Vec<usize>,
    /// The steps, one after the other.
    pub steps: Vec<Step>,
    /// The different messages.
    pub messages: Vec<Said>,
    /// The ways of the messages, in the order in which they were sent.
    pub arrows: Vec<Arrow>,
    /// The promises that the run breaks.
    pub broken: Vec<Broken>,
    /// If an author has arranged the run in rows: the first step of each row, with its caption.
    pub captions: Vec<(usize, String)>,
}

/// What one participant does at once.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Step {
    /// Who does it; none if it is the network or the author of a script.
    pub lane: Option<usize>,
    /// When, in microseconds.
    pub at: u64,
    /// What the participant does besides receiving and sending.
    pub acts: Vec<Act>,
    /// The rules of the protocol that it applies, by their names.
    pub rules: Vec<String>,
    /// The messages that the participant decides to send. They leave in this step or a later one.
    pub decides: Vec<usize>,
    /// The participant's own earlier messages that it counts in this step. Only the models of lessons say so.
    pub counts: Vec<usize>,
    /// What a liar would have sent if it were honest, and does not: each receiver with the message.
    pub withholds: Vec<(usize, usize)>,
    /// How the participant stands afterwards.
    pub standing: Standing,
    /// The line of the script that causes the step, and how many events that line has caused by then.
    pub cause: Option<(usize, usize)>,
}

/// Something that is done in a step, besides receiving and sending.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "lowercase")]
#[allow(missing_docs, reason = "the sentence of each variant explains its fields")]
pub enum Act {
    /// A replica executes the batch `value`, which contains these operations.
    Executes { seq: u64, value: String, operations: String },
    /// A replica executes the batch `value` on a copy of its state.
    Tries { seq: u64, value: String },
    /// A client accepts a result.
    Accepts { seq: u64 },
    /// A replica saves a checkpoint.
    Saves { seq: u64 },
    /// A replica installs the state of a checkpoint.
    Installs { seq: u64 },
    /// A replica goes down.
    Crashes,
    /// A replica starts; `is_first` at the beginning of the run.
    Starts { is_first: bool },
    /// The adversary takes a replica over.
    Lies,
    /// The network holds back the messages that a script names in this way.
    Holds { message: Option<String>, from: Option<String>, to: Option<String>, end: Option<String> },
    /// The network releases all that it has held.
    Releases,
    /// The link between two lanes is cut, or mended.
    Link { ends: [String; 2], is_cut: bool },
    /// The checkers judge whether everything is finished.
    Judges,
    /// A participant of a lesson's model comes to a conclusion, perhaps about a value.
    Concludes { text: String, value: Option<String> },
    /// Work in the background, such as a timer or a lookup.
    Routine { text: String },
    /// Anything else, such as a fault of a disk.
    Other { text: String },
}

/// How a participant stands.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Standing {
    /// Whether the adversary controls it.
    pub lies: bool,
    /// Whether it has crashed.
    pub is_down: bool,
    /// What an honest replica reports: its state in a word, its view, and its last stable checkpoint.
    pub status: Option<(String, u64, u64)>,
    /// The lanes of the replicas that it can prove to be faulty.
    pub accuses: Vec<usize>,
    /// The names of its timers that are armed.
    pub timers: Vec<String>,
}

/// A message, whoever sends it.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Said {
    /// Its kind, as scripts name it.
    pub kind: String,
    /// All that the message says, in the words of the protocol's paper.
    pub text: String,
    /// What the message means.
    #[serde(flatten)]
    pub meaning: Meaning,
}

/// The way of a message from its sender to one receiver.
#[derive(Clone, Debug, Default, Serialize)]
pub struct Arrow {
    /// The lane of the sender.
    pub from: usize,
    /// The lane of the receiver.
    pub to: usize,
    /// The step in which the message is sent.
    pub sent: usize,
    /// The step in which it arrives or is lost; none if it is still on its way.
    pub ended: Option<usize>,
    /// Whether it never arrives.
    pub is_lost: bool,
    /// The message.
    pub message: usize,
    /// If it is a lie: what an honest sender would have sent of this kind instead, which may be nothing.
    pub truth: Option<Vec<usize>>,
}

/// A promise that is broken.
#[derive(Clone, Debug, Serialize)]
pub struct Broken {
    /// The step in which a checker notices it.
    pub step: usize,
    /// The name of the promise.
    pub rule: String,
    /// Whether the run only makes no progress.
    pub is_stuck: bool,
    /// How it is broken.
    pub sentence: String,
    /// The steps that show the violation, if an author has named them.
    pub witnesses: Vec<usize>,
}
