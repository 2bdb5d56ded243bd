//! One sequence number of PBFT, with its view change: as one would first think of it, and as it is.
//!
//! It begins with two phases: a request is executed when a quorum has sent PREPARE. Within a view that is safe, but a
//! faulty primary blocks everybody. If replicas change the view, the next primary may not know what one replica
//! executed, and order another request. So a third phase is needed: a request is executed when a quorum has said, by
//! COMMIT, that it is prepared. And both what is reported to the next primary and what that one proposes need proofs.

use super::reports::{self, Report};
use super::{Design, Everybody, Heard, Pictured, Size, Step, Value, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// Replicas that agree on the request for one sequence number.
#[derive(Clone, Copy, Debug)]
pub struct Views {
    /// How many replicas, and how many make a quorum.
    pub size: Size,
    /// How many views there are.
    pub views: u8,
    /// When a request is executed.
    pub executes: Executes,
    /// What a VIEW-CHANGE proves.
    pub reports: Reports,
    /// What the first proposal of a new view proves.
    pub primaries: Primaries,
    /// Whether all replicas have to execute a request in the end. If the last primary is faulty, they need not.
    pub has_to_end: bool,
}

/// When a request is executed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Executes {
    /// When a quorum has sent PREPARE.
    OncePrepared,
    /// When a quorum has sent COMMIT. A replica sends it when a quorum has sent PREPARE.
    OnceCommitted,
}

/// What a VIEW-CHANGE proves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reports {
    /// Nothing of the request that it reports as prepared.
    Claimed,
    /// That the request was prepared, by a quorum's PREPAREs.
    Proved,
}

/// What the first proposal of a new view proves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Primaries {
    /// Nothing.
    Believed,
    /// That it is allowed, by a quorum's VIEW-CHANGEs.
    Justified,
}

/// The messages.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// By the primary, with the reports that allow it.
    PrePrepare(u8, Value, Vec<(Who, Report)>),
    /// By all.
    Prepare(u8, Value),
    /// By all.
    Commit(u8, Value),
    /// By all, for the primary of this view.
    ViewChange(u8, Report),
}

/// The state of a replica.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct Local {
    view: u8,
    /// The request for which it voted in this view.
    voted: Option<Value>,
    prepared: Report,
    executed: Option<Value>,
}

impl Local {
    /// A replica never votes against the request that it has executed.
    fn may_vote_for(&self, value: Value) -> bool {
        self.executed.is_none_or(|executed| executed == value)
    }
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::PrePrepare(view, value, _) => write!(f, "PRE-PREPARE {value} in view {view}"),
            Self::Prepare(view, value) => write!(f, "PREPARE {value} in view {view}"),
            Self::Commit(view, value) => write!(f, "COMMIT {value} in view {view}"),
            Self::ViewChange(view, None) => write!(f, "VIEW-CHANGE to {view}, nothing prepared"),
            Self::ViewChange(view, Some((earlier, value))) => {
                write!(f, "VIEW-CHANGE to {view}, {value} prepared in {earlier}")
            }
        }
    }
}

/// The meaning of a message about a value in a view.
pub(crate) fn in_view(phase: Phase, name: &str, view: u8, value: Value) -> Meaning {
    Meaning::new(phase, name).of(value).with(format!("view {view}")).in_view(view)
}

/// The meaning of a vote, with its name in the singular and in the plural.
pub(crate) fn vote(phase: Phase, [one, many]: [&'static str; 2], view: u8, value: Value) -> Meaning {
    in_view(phase, one, view, value).votes(many, format!("for {value} in view {view}"), Needs::Strong)
}

/// The meaning of a VIEW-CHANGE, without what it reports.
pub(crate) fn view_change(view: u8) -> Meaning {
    let meaning = Meaning::new(Phase::View, "VIEW-CHANGE").in_view(view);
    meaning.votes("VIEW-CHANGEs", format!("to view {view}"), Needs::Strong)
}

impl Word {
    /// What a VIEW-CHANGE to this view reports.
    fn report(&self, view: u8) -> Option<Report> {
        match self {
            Self::ViewChange(to, report) => (*to == view).then_some(*report),
            Self::PrePrepare(..) | Self::Prepare(..) | Self::Commit(..) => None,
        }
    }
}

impl Views {
    /// The primary of a view.
    pub fn primary(&self, view: u8) -> Who {
        Who::Server(view % self.size.servers + 1)
    }

    fn propose<'a>(&self, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let view = now.view;
        let mine = Value(now.view);
        let step = |value, because| {
            let says = [Word::PrePrepare(view, value, because), Word::Prepare(view, value)];
            Step::new("proposes", Local { voted: Some(value), ..*now }).sends(says)
        };
        if view == 0 {
            return vec![step(mine, Vec::new())];
        }
        let mut steps: Vec<Step<'a, Self>> = Vec::new();
        for (quorum, values) in reports::choices(heard, self.size.quorum, |word| word.report(view), mine) {
            // If reports contradict each other, the primary believes the votes that it has seen itself.
            let seen = now.prepared.map(|(_, value)| value).filter(|value| values.contains(value));
            for value in seen.map_or(values, |value| vec![value]) {
                // It makes no difference to anybody which quorum it was.
                if !steps.iter().any(|step| step.becomes.voted == Some(value)) {
                    let because = reports::shown(&quorum, |word| word.report(view));
                    steps.push(step(value, because).on(quorum.clone()));
                }
            }
        }
        steps
    }

    fn vote<'a>(&self, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = Vec::new();
        for said in heard.of(self.primary(now.view)) {
            let Word::PrePrepare(view, value, because) = &said.word else { continue };
            let is_justified = self.needs_no_proof(*view) || reports::allow(because, self.size.quorum, *value);
            if *view == now.view && is_justified && now.may_vote_for(*value) {
                let becomes = Local { voted: Some(*value), ..*now };
                steps.push(Step::new("votes", becomes).on([said]).sends([Word::Prepare(*view, *value)]));
            }
        }
        steps
    }

    fn needs_no_proof(&self, view: u8) -> bool {
        view == 0 || self.primaries == Primaries::Believed
    }

    fn is_prepared(&self, view: u8, value: Value, heard: Heard<'_, Word>) -> bool {
        heard.quorum(&Word::Prepare(view, value), self.size.quorum).is_some()
    }

    fn values(&self) -> impl Iterator<Item = Value> + use<> {
        (0..self.views.max(2)).map(Value)
    }

    /// The message with which a faulty primary can propose this value, if it can.
    fn pretext(&self, liar: Who, view: u8, value: Value, heard: Heard<'_, Word>) -> Option<Word> {
        if self.needs_no_proof(view) {
            return Some(Word::PrePrepare(view, value, Vec::new()));
        }
        let earlier = (0..view).flat_map(|earlier| self.values().map(move |value| Some((earlier, value))));
        let mine = earlier.chain([None]).map(|report| Word::ViewChange(view, report));
        let mine = (liar, mine.filter(|word| self.is_genuine(word, heard)));
        let because = reports::pretext(heard, mine, self.size.quorum, |word| word.report(view), value)?;
        Some(Word::PrePrepare(view, value, because))
    }
}

impl Design for Views {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.size.all().map(|who| (who, Local::default())).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let mut steps = match now.voted {
            None if me == self.primary(now.view) => self.propose(now, heard),
            None => self.vote(now, heard),
            Some(_) => Vec::new(),
        };
        for value in self.values() {
            let is_supported = now.voted == Some(value) && now.may_vote_for(value);
            let is_new = is_supported && now.prepared.is_none_or(|(view, _)| view < now.view);
            if is_new && let Some(votes) = heard.quorum(&Word::Prepare(now.view, value), self.size.quorum) {
                let prepared = Local { prepared: Some((now.view, value)), ..*now };
                steps.push(match self.executes {
                    Executes::OncePrepared => {
                        let becomes = Local { executed: now.executed.or(Some(value)), ..prepared };
                        Step::new("executes it", becomes).on(votes)
                    }
                    Executes::OnceCommitted => {
                        Step::new("prepares it", prepared).on(votes).sends([Word::Commit(now.view, value)])
                    }
                });
            }
            for view in 0..self.views {
                if now.executed.is_none()
                    && let Some(votes) = heard.quorum(&Word::Commit(view, value), self.size.quorum)
                {
                    steps.push(Step::new("executes it", Local { executed: Some(value), ..*now }).on(votes));
                }
            }
        }
        if now.view + 1 < self.views {
            let becomes = Local { view: now.view + 1, voted: None, ..*now };
            let report = Word::ViewChange(now.view + 1, now.prepared);
            steps.push(Step::new("times out", becomes).sends([report]));
        }
        steps
    }

    fn vocabulary(&self, liar: Who, heard: Heard<'_, Word>) -> Vec<Word> {
        let mut words = Vec::new();
        for view in 0..self.views {
            for value in self.values() {
                words.extend([Word::Prepare(view, value), Word::Commit(view, value)]);
                words.extend((view + 1..self.views).map(|to| Word::ViewChange(to, Some((view, value)))));
                if self.primary(view) == liar {
                    words.extend(self.pretext(liar, view, value, heard));
                }
            }
            if view > 0 {
                words.push(Word::ViewChange(view, None));
            }
        }
        words
    }

    fn is_genuine(&self, word: &Word, heard: Heard<'_, Word>) -> bool {
        match word {
            Word::ViewChange(_, Some((view, value))) => {
                self.reports == Reports::Claimed || self.is_prepared(*view, *value, heard)
            }
            Word::PrePrepare(view, _, because) => because.iter().all(|(who, report)| {
                let change = Word::ViewChange(*view, *report);
                heard.of(*who).any(|said| said.word == change) && self.is_genuine(&change, heard)
            }),
            Word::Prepare(..) | Word::Commit(..) | Word::ViewChange(_, None) => true,
        }
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        super::disagreement(honest.iter().map(|(who, now)| (*who, now.executed)))
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        !self.has_to_end || honest.iter().all(|(_, now)| now.executed.is_some())
    }
}

impl Pictured for Views {
    fn meaning(word: &Word) -> Meaning {
        match *word {
            Word::PrePrepare(view, value, _) => in_view(Phase::Propose, "PRE-PREPARE", view, value),
            Word::Prepare(view, value) => vote(Phase::Prepare, ["PREPARE", "PREPAREs"], view, value),
            Word::Commit(view, value) => vote(Phase::Commit, ["COMMIT", "COMMITs"], view, value),
            Word::ViewChange(view, report) => reports::reporting(view_change(view), "prepared", report),
        }
    }
}
