//! Tells a run in as few lines as possible: who does what, for readers who want to understand it.
//!
//! Replicas that do the same at the same time share a line, and so do the replicas that a client asks at once. Clients
//! and digests get short names, so that the text stays the same when only an encoding changes. The narrator knows no
//! protocol: the scenario provides the wording. An event is worth telling if it is a vow, applies a rule, or changes
//! what a client or a service knows.

use super::{Entry, Event, Location, applied, terse};
use crate::checkers::Rule;
use crate::scenario::Scenario;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write as _;
use synod_kernel::process::{Completion, Executed, ExecutionOutcome, Message, Process, Recalled, Target, Transfer};
use synod_kernel::{Address, Batch, ClientId, ReplicaId, Request, RequestKey};

/// The word that begins a line about a broken rule.
pub const BROKEN: &str = "BROKEN";

/// Columns of a line, at most: those of an ordinary terminal, because scripts contain this text.
const COLUMNS: usize = 80;
/// The width of a line in [`Voice::Code`].
const COLUMNS_OF_CODE: usize = 118;
/// Width of the column that says who.
const WHO: usize = 12;
/// Width of the column that says what is done.
const VERB: usize = 9;
/// Letters of a digest, as `Display` prints it.
const DIGEST: usize = 8;
/// A message that was already shown when it was sent is shortened when it arrives, if it is longer than this.
const REPEATED: usize = 48;

/// How much is told.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Detail {
    /// Every event.
    Everything,
    /// Vows, applied rules, executed batches, and what clients learn.
    Summary,
    /// Nothing.
    Nothing,
}

/// How messages are worded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Voice {
    /// As in the protocol's paper.
    Paper,
    /// As the code prints them with `Debug`. Older scripts are still compared in this form.
    Code,
}

/// Turns events into lines, and remembers which names it gave. Its memory grows with what it tells, so it is meant for
/// text that people read.
#[derive(Clone, Debug)]
pub struct Narrator {
    voice: Voice,
    clients: Vec<ClientId>,
    /// What each request asks for, and when that was told first.
    wishes: BTreeMap<RequestKey, (String, u64)>,
    digests: BTreeMap<String, String>,
    /// What replicas said since they started, and to whom.
    said: BTreeSet<(ReplicaId, String, Target)>,
    scenes: Vec<Scene>,
}

/// What one or several replicas or clients do at one time.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Scene {
    at: u64,
    who: Vec<Location>,
    /// The replicas that a client sends its request to.
    asked: Vec<ReplicaId>,
    what: String,
}

impl Narrator {
    /// A narrator for a world with these clients.
    pub fn new(clients: &[ClientId]) -> Self {
        let null = (Batch::null().digest().to_string(), "null".to_owned());
        let digests = BTreeMap::from([null]);
        let clients = clients.to_vec();
        let voice = Voice::Paper;
        Self { voice, clients, wishes: BTreeMap::new(), digests, said: BTreeSet::new(), scenes: Vec::new() }
    }

    /// A narrator that prints messages as the code does, for scripts that were written by older versions.
    pub fn of_code(clients: &[ClientId]) -> Self {
        Self { voice: Voice::Code, ..Self::new(clients) }
    }

    /// Adds an event, if `detail` includes it.
    pub fn hear<S: Scenario>(&mut self, entry: &Entry<S::Process>, detail: Detail, scenario: &S) {
        self.remember(entry, scenario);
        if detail == Detail::Nothing || (detail == Detail::Summary && !is_plot(entry)) {
            return;
        }
        if let Event::Submitted(to, request) = &entry.event {
            return self.ask(entry.at, entry.location, *to, request);
        }
        let ((verb, content), rules) = match self.voice {
            Voice::Paper => (self.line(&entry.event, scenario), applied(&entry.rules)),
            Voice::Code if entry.rules.is_empty() => (self.printed(&entry.event, scenario), String::new()),
            Voice::Code => (self.printed(&entry.event, scenario), format!("   {:?}", entry.rules)),
        };
        let (content, is_old) = self.content(&entry.event, entry.location, &content);
        if is_old && detail == Detail::Summary && entry.rules.is_empty() {
            return;
        }
        self.add(entry.at, entry.location, format!("{verb:<VERB$} {content}{rules}"));
    }

    /// One event alone, whatever was told before.
    pub(super) fn note<S: Scenario>(&mut self, entry: &Entry<S::Process>, scenario: &S) -> String {
        self.remember(entry, scenario);
        let (verb, content) = self.line(&entry.event, scenario);
        let speaker = match (&entry.event, entry.location) {
            (Event::Received(from, _), _) => Some(*from),
            (Event::Sent(..), Location::Replica(id)) => Some(id),
            _ => None,
        };
        format!("{verb:<VERB$} {}", self.named(&terse(&content), speaker))
    }

    /// Remembers what a request asks for, if the event is a request.
    pub(super) fn remember<S: Scenario>(&mut self, entry: &Entry<S::Process>, scenario: &S) {
        if let Event::Submitted(_, request) = &entry.event {
            let all = || request.operations().map(|operation| scenario.describe(&operation));
            let wish = || all().collect::<Vec<_>>().join("; ");
            self.wishes.entry(request.key()).or_insert_with(|| (wish(), entry.at));
        }
    }

    /// Adds a client's request: perhaps a repeated one, perhaps to several replicas at once.
    fn ask(&mut self, at: u64, location: Location, to: ReplicaId, request: &Request) {
        let wish = self.wishes.get(&request.key()).filter(|(_, told_at)| *told_at == at);
        let what = wish.map_or_else(|| "again".to_owned(), |(wish, _)| wish.clone());
        let what = self.named(&format!("{}: {what}", self.request(request)), None);
        match self.scenes.last_mut().filter(|scene| scene.at == at && scene.who == [location] && scene.what == what) {
            Some(scene) if !scene.asked.contains(&to) => scene.asked.push(to),
            _ => self.scenes.push(Scene { at, who: vec![location], asked: vec![to], what }),
        }
    }

    /// Adds a line of free text.
    pub fn say(&mut self, at: u64, location: Location, what: &str) {
        let what = self.named(what, None);
        self.add(at, location, what);
    }

    /// Adds a violation.
    pub fn add_violation(&mut self, at: u64, rule: Rule, sentence: &str) {
        let sentence = if self.voice == Voice::Paper { batches(sentence) } else { sentence.to_owned() };
        self.say(at, Location::World, &format!("{BROKEN:<VERB$} {rule}: {sentence}"));
    }

    /// The lines that were added since the last call.
    pub fn take(&mut self) -> Vec<String> {
        let columns = if self.voice == Voice::Paper { COLUMNS } else { COLUMNS_OF_CODE };
        std::mem::take(&mut self.scenes).iter().flat_map(|scene| scene.lines(columns)).collect()
    }

    /// Joins the last equal line of the same time, unless `location` did something else since then.
    fn add(&mut self, at: u64, location: Location, what: String) {
        let mut recent =
            self.scenes.iter_mut().rev().take_while(|scene| scene.at == at && !scene.who.contains(&location));
        match recent.find(|scene| scene.what == what) {
            Some(scene) if location != Location::World => scene.who.push(location),
            _ => self.scenes.push(Scene { at, who: vec![location], asked: Vec::new(), what }),
        }
    }

    /// The content with short names, as short as possible, and whether it only repeats what was said before.
    fn content<P: Process>(&mut self, event: &Event<P>, location: Location, content: &str) -> (String, bool) {
        let content = terse(content);
        match (event, location) {
            (&Event::Received(from, _), Location::Replica(at)) => {
                let content = self.named(&content, Some(from));
                let is_known = self.was_told(from, &content, Target::One(at));
                let name = content.split(['(', ' ']).next().unwrap_or_default();
                (if is_known && content.len() > REPEATED { format!("{name} …") } else { content }, false)
            }
            (&Event::Sent(to, _), Location::Replica(at)) => {
                let content = self.named(&content, Some(at));
                let is_old = self.was_told(at, &content, to);
                self.said.insert((at, content.clone(), to));
                (content, is_old)
            }
            (Event::Crashed(_), Location::Replica(at)) => {
                self.said.retain(|(speaker, ..)| *speaker != at);
                (content, false)
            }
            _ => (self.named(&content, None), false),
        }
    }

    /// Whether this was said to the same receiver before.
    fn was_told(&self, speaker: ReplicaId, content: &str, to: Target) -> bool {
        [to, Target::Others].into_iter().any(|to| self.said.contains(&(speaker, content.to_owned(), to)))
    }

    /// What is done, in a word, and the rest of the line.
    pub(super) fn line<S: Scenario>(&self, event: &Event<S::Process>, scenario: &S) -> (String, String) {
        let (verb, content) = match event {
            Event::Sent(Target::Others, message) => ("to all".to_owned(), scenario.describe_message(message)),
            Event::Sent(Target::One(to), message) => (format!("to r{to}"), scenario.describe_message(message)),
            Event::Received(from, message) => (format!("from r{from}"), scenario.describe_message(message)),
            Event::Asked(from, request) => (format!("from {}", self.address(*from)), self.request(request)),
            Event::Submitted(to, request) => {
                let wish = self.wishes.get(&request.key()).map_or("", |(wish, _)| wish);
                (format!("to r{to}"), format!("{}: {wish}", self.request(request)))
            }
            Event::Learned(_, outcome) => ("learns".to_owned(), outcome.clone()),
            Event::Fired(timer) => ("timer".to_owned(), scenario.describe_timer(*timer)),
            Event::Done(completion) => {
                let (verb, content) = self.done(completion);
                (verb.to_owned(), content)
            }
            Event::Synced(_) => ("synced".to_owned(), String::new()),
            Event::Compacted(_) => ("compacts".to_owned(), "its log".to_owned()),
            Event::Crashed(how) => ("CRASHES".to_owned(), (*how).to_owned()),
            Event::Started(0, seq, _) if seq.get() == 0 => ("STARTS".to_owned(), "with an empty disk".to_owned()),
            Event::Started(records, seq, _) => {
                ("STARTS".to_owned(), format!("from {records} records and the state after batch {seq}"))
            }
            Event::Lost(route, why) => ("LOST".to_owned(), format!("{route}: {why}")),
            Event::World(what, detail) => ((*what).to_owned(), detail.clone()),
        };
        (verb, content.replace('\n', " "))
    }

    /// What the service of a replica did.
    fn done(&self, completion: &Completion) -> (&'static str, String) {
        match completion {
            Completion::Executed { seq, outcomes } => ("executes", format!("{seq}: {}", self.outcomes(outcomes))),
            Completion::Recalled { request, outcome } => {
                let outcome = match outcome {
                    Recalled::Executed(Executed { seq, .. }) => format!("was executed in batch {seq}"),
                    Recalled::Over(_) => "will never be executed any more".to_owned(),
                    Recalled::Unknown => "is not executed yet".to_owned(),
                };
                ("looks up", format!("{:?}, which {outcome}", request.key()))
            }
            Completion::CheckpointTaken { seq, state } => ("saves", format!("checkpoint {seq} with state {state}")),
            Completion::ChunkRead { to, seq, chunk: Some(_), .. } => ("reads", format!("state at {seq} for r{to}")),
            Completion::ChunkRead { to, seq, chunk: None, .. } => ("lacks", format!("the state at {seq}, for r{to}")),
            Completion::TransferBegun { seq, transfer } => {
                ("fetches", format!("the state at {seq}: {}", missing(transfer)))
            }
            Completion::ChunkStored { from, seq, transfer, .. } => {
                ("stores", format!("state at {seq} from r{from}: {}", missing(transfer)))
            }
            Completion::Installed { seq, state } => ("installs", format!("state {state} of checkpoint {seq}")),
            Completion::RolledBack { to } => ("returns", format!("to the state after batch {to}")),
        }
    }

    /// What the requests of an executed batch have asked for.
    pub(super) fn outcomes(&self, outcomes: &[Executed]) -> String {
        let all: Vec<String> = outcomes.iter().map(|outcome| self.outcome(outcome)).collect();
        if all.is_empty() { "nothing".to_owned() } else { all.join("; ") }
    }

    fn outcome(&self, Executed { request, fate, .. }: &Executed) -> String {
        let wish = self.wishes.get(request).map_or_else(|| format!("{request:?}"), |(wish, _)| wish.clone());
        match fate {
            ExecutionOutcome::Executed => wish,
            _ if self.voice == Voice::Code => format!("{wish} ({fate:?})"),
            ExecutionOutcome::Repeated => format!("{wish} (again, to no effect)"),
            ExecutionOutcome::Refused => format!("{wish} (refused)"),
            ExecutionOutcome::Deferred => format!("{wish} (refused, and may be ordered again)"),
        }
    }

    /// The verb and the rest of the line of an event, in [`Voice::Code`].
    fn printed<S: Scenario>(&self, event: &Event<S::Process>, scenario: &S) -> (String, String) {
        let said = |message: &Message<S::Process>| match message {
            Message::Vow(vow) => format!("{vow:?}"),
            Message::Hint(hint) => format!("{hint:?}"),
        };
        let (verb, content) = match event {
            Event::Sent(Target::Others, message) => ("to all".to_owned(), said(message)),
            Event::Sent(Target::One(to), message) => (format!("to r{to}"), said(message)),
            Event::Received(from, message) => (format!("from r{from}"), said(message)),
            Event::Fired(timer) => ("timer".to_owned(), format!("{timer:?}")),
            Event::Done(Completion::Recalled { request, outcome }) => {
                ("recalls".to_owned(), format!("{:?}: {outcome:?}", request.key()))
            }
            Event::Done(completion) if !matches!(completion, Completion::Executed { .. }) => {
                ("done".to_owned(), format!("{completion:?}"))
            }
            event => return self.line(event, scenario),
        };
        (verb, content.replace('\n', " "))
    }

    fn address(&self, address: Address) -> String {
        match address {
            Address::Replica(id) => format!("r{id}"),
            Address::Client(id) => {
                let number = self.clients.iter().position(|client| *client == id);
                number.map_or_else(|| id.to_string(), |number| format!("c{number}"))
            }
        }
    }

    pub(super) fn request(&self, request: &Request) -> String {
        let name = if self.voice == Voice::Paper { "REQUEST" } else { "Request" };
        format!("{name} {:?}", request.key())
    }

    /// The text with short names, and without the speaker's own signature.
    pub(super) fn named(&mut self, text: &str, speaker: Option<ReplicaId>) -> String {
        let mut named = String::with_capacity(text.len());
        for word in words(text) {
            let is_digest = word.len() == DIGEST && word.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'));
            let client = self.clients.iter().position(|client| is_digest && client.to_string() == word);
            match client {
                Some(number) => write!(named, "c{number}").expect("writing to a string never fails"),
                None if is_digest => {
                    let next = letter(self.digests.len() - 1);
                    named += self.digests.entry(word.to_owned()).or_insert(next);
                }
                None => named += word,
            }
        }
        if let Some(id) = speaker { unsigned(&named, id) } else { named }
    }
}

/// Shortens batches in a violation to their digests: `A` for `Batch(A of 1)`.
pub(super) fn batches(sentence: &str) -> String {
    let mut parts = sentence.split("Batch(");
    let mut text = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once(')').and_then(|(batch, rest)| Some((batch.split_once(" of ")?.0, rest))) {
            Some((digest, rest)) => text += &format!("{digest}{rest}"),
            None => text += &format!("Batch({part}"),
        }
    }
    text
}

/// The progress of a state transfer.
fn missing(transfer: &Transfer) -> &'static str {
    match transfer {
        Transfer::Missing(_) => "more is missing",
        Transfer::Complete => "it is complete",
        Transfer::Refused => "refused, because it is not what was certified",
    }
}

/// Whether an event belongs to [`Detail::Summary`].
fn is_plot<P: Process>(entry: &Entry<P>) -> bool {
    match &entry.event {
        Event::Submitted(..) | Event::Learned(..) | Event::Crashed(_) | Event::Started(..) | Event::World(..) => true,
        Event::Sent(_, message) if matches!(**message, Message::Vow(_)) => true,
        Event::Done(
            Completion::Executed { .. }
            | Completion::CheckpointTaken { .. }
            | Completion::Installed { .. }
            | Completion::RolledBack { .. },
        ) => true,
        // Rules whose names begin with `Ignore` only say why a message has no effect, which is common for hints.
        Event::Received(_, message) if matches!(**message, Message::Hint(_)) => {
            entry.rules.iter().any(|rule| !format!("{rule:?}").starts_with("Ignore"))
        }
        Event::Sent(..)
        | Event::Received(..)
        | Event::Asked(..)
        | Event::Fired(_)
        | Event::Done(_)
        | Event::Synced(_)
        | Event::Compacted(_)
        | Event::Lost(..) => !entry.rules.is_empty(),
    }
}

/// Runs of letters and digits, and what is between them.
fn words(text: &str) -> impl Iterator<Item = &str> {
    let mut rest = text;
    std::iter::from_fn(move || {
        let is_word = rest.chars().next()?.is_alphanumeric();
        let end = rest.find(|letter: char| letter.is_alphanumeric() != is_word).unwrap_or(rest.len());
        let (word, after) = rest.split_at(end);
        rest = after;
        Some(word)
    })
}

/// A, B, …, Z, A1, B1, …
fn letter(number: usize) -> String {
    let letter = char::from(b'A' + u8::try_from(number % 26).expect("below 26"));
    if number < 26 { letter.to_string() } else { format!("{letter}{}", number / 26) }
}

/// The text without `@id`, the mark of a signature: what a replica says is signed by itself unless marked otherwise.
fn unsigned(text: &str, id: ReplicaId) -> String {
    let signature = format!("@{id}");
    let parts: Vec<&str> = text.split(&signature).collect();
    let mut unsigned = parts[0].to_owned();
    for part in &parts[1..] {
        if part.starts_with(|letter: char| letter.is_ascii_digit()) {
            unsigned += &signature;
        }
        unsigned += part;
    }
    unsigned
}

impl Scene {
    /// The scene as lines of at most `columns` columns.
    fn lines(&self, columns: usize) -> Vec<String> {
        let mut who = self.who.clone();
        who.sort_unstable();
        let names: Vec<String> = who.iter().map(ToString::to_string).collect();
        let mut lines = vec![format!("{:<width$} ", names.join(" "), width = WHO - 1)];
        let asked: String = self.asked.iter().map(|id| format!(" r{id}")).collect();
        let what =
            if asked.is_empty() { self.what.clone() } else { format!("{:<VERB$} {}", format!("to{asked}"), self.what) };
        for word in what.split_inclusive(' ') {
            let line = lines.last_mut().expect("there is one");
            if line.chars().count() + word.trim_end().chars().count() > columns {
                lines.push(" ".repeat(WHO + VERB + 3) + word);
            } else {
                *line += word;
            }
        }
        lines.into_iter().map(|line| line.trim_end().to_owned()).collect()
    }
}

#[cfg(test)]
mod tests;
