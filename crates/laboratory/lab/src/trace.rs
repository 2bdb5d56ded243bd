//! A run as text: its setup, every choice that was made in it, and its result.
//!
//! Every run that is kept has this format, from the first failure of a campaign to the regression tests. `Display`
//! writes it, and [`Trace::parse`] reads it without trusting it.

mod error;
mod read;
mod write;

pub use error::{Problem, TraceError};

use crate::setup::Setup;
use synod_sim::transcript::EVENTS;
use synod_sim::{Report, Rule, TranscriptText, panics};
use synod_testkit::chooser::{Choice, Chooser, Divergence, Fit, Recording, Replaying};

/// The version of the format.
pub const VERSION: u32 = 1;
/// Bytes of a trace, at most.
pub const BYTES_MAX: usize = 64 << 20;
/// Events that a trace keeps as text, at most. Longer runs are only compared by their fingerprint.
pub const TRANSCRIPT_MAX: usize = 500;

/// The note in a trace with more choices than are kept.
const TRUNCATED: &str =
    "only the first choices were kept, and what was asked after them is answered with 0 in a replay";

/// The result of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// No rule was broken.
    Holds,
    /// This rule was broken.
    Breaks(Rule),
}

/// A recorded run.
#[derive(Clone, Debug, PartialEq)]
pub struct Trace {
    /// The version of synod that recorded it.
    pub made_by: String,
    /// Notes for people, one in a line.
    pub notes: Vec<String>,
    /// What was run.
    pub setup: Setup,
    /// The result.
    pub expected: Outcome,
    /// Every choice. Questions after the last one are answered with 0.
    pub choices: Vec<Choice>,
    /// The fingerprint of all its events.
    pub fingerprint: u64,
    /// How many events there were.
    pub events: u64,
    /// Every event in a line, unless there are too many.
    pub transcript: Option<Vec<String>>,
}

/// A replayed run.
#[derive(Clone, Debug)]
pub struct Replay {
    /// The run.
    pub report: Report,
    /// What happened in it.
    pub transcript: TranscriptText,
    /// The result.
    pub outcome: Outcome,
    /// How it differs from the recorded run, if it does.
    pub difference: Option<Difference>,
}

/// The replayed run differs from the recorded one, because the code or the trace was changed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Difference {
    /// The run asked another question.
    #[error("{0}")]
    Question(Divergence),
    /// The run ended before all choices were used.
    #[error("the run ends after {passed} of {recorded} choices")]
    Leftover {
        /// Choices that were used.
        passed: usize,
        /// Choices in the trace.
        recorded: usize,
    },
    /// The same choices led to different events.
    #[error("the choices are the same, and the events are not: the fingerprint is {is:016x} and was {was:016x}")]
    Events {
        /// The fingerprint of the trace.
        was: u64,
        /// The fingerprint of the replayed run.
        is: u64,
    },
}

impl Outcome {
    /// The result of a run, and the violation as text.
    pub fn of(report: &Report) -> (Self, Option<&str>) {
        if let Some(failure) = &report.failure {
            return (Self::Breaks(failure.violation.rule), Some(&failure.violation.sentence));
        }
        match report.tolerated.first_key_value() {
            Some((rule, sentence)) => (Self::Breaks(*rule), Some(sentence)),
            None => (Self::Holds, None),
        }
    }
}

impl Trace {
    /// Runs a setup with this chooser, and records it. If `rule` is given, the run ends when that rule is broken.
    pub fn record(setup: Setup, rule: Option<Rule>, choose: impl Chooser) -> Self {
        panics::watch();
        let mut recording = Recording::new(choose);
        let (report, transcript) = setup.tell(&rules(&setup, rule), EVENTS, &mut recording);
        let notes = if recording.is_whole() { Vec::new() } else { vec![TRUNCATED.to_owned()] };
        let (_, choices) = recording.into_parts();
        let expected = Outcome::of(&report).0;
        if let Outcome::Breaks(other) = expected
            && report.is_good()
        {
            // The run was not watched for this rule, so it went on after the violation.
            return Self::record(setup, Some(other), Replaying::new(&choices, Fit::Exact));
        }
        Self {
            made_by: env!("CARGO_PKG_VERSION").to_owned(),
            notes,
            setup,
            expected,
            choices,
            fingerprint: report.fingerprint,
            events: transcript.events,
            transcript: (transcript.is_whole() && transcript.lines.len() <= TRANSCRIPT_MAX).then_some(transcript.lines),
        }
    }

    /// Replays the run. With [`Fit::Near`], differences are not reported.
    pub fn replay(&self, fit: Fit) -> Replay {
        self.replay_and_tell(fit, EVENTS)
    }

    /// Replays the run, and returns up to `events` of the last events as text.
    pub fn replay_and_tell(&self, fit: Fit, events: usize) -> Replay {
        panics::watch();
        let mut replaying = Replaying::new(&self.choices, fit);
        let (report, transcript) = self.setup.tell(&rules(&self.setup, self.rule()), events, &mut replaying);
        let outcome = Outcome::of(&report).0;
        let difference = match fit {
            Fit::Exact => self.difference(&replaying, &report),
            Fit::Near => None,
        };
        Replay { report, transcript, outcome, difference }
    }

    /// The same run, recorded again with the present code.
    pub fn renewed(&self) -> Self {
        let replaying = Replaying::new(&self.choices, Fit::Near);
        let notes = self.notes.clone();
        Self { notes, ..Self::record(self.setup.clone(), self.rule(), replaying) }
    }

    fn difference(&self, replaying: &Replaying<'_>, report: &Report) -> Option<Difference> {
        let passed = replaying.passed();
        let recorded = self.choices.len();
        if let Some(divergence) = replaying.divergence() {
            Some(Difference::Question(divergence.clone()))
        } else if passed < recorded {
            Some(Difference::Leftover { passed, recorded })
        } else if report.fingerprint != self.fingerprint {
            Some(Difference::Events { was: self.fingerprint, is: report.fingerprint })
        } else {
            None
        }
    }

    /// The rule that the run breaks.
    pub fn rule(&self) -> Option<Rule> {
        match self.expected {
            Outcome::Breaks(rule) => Some(rule),
            Outcome::Holds => None,
        }
    }
}

/// The rules that end a run. If one should be broken, only that one does, so that the run goes on until then.
pub(crate) fn rules(setup: &Setup, rule: Option<Rule>) -> Vec<Rule> {
    rule.map_or_else(|| setup.owed().to_vec(), |rule| vec![rule])
}

#[cfg(test)]
mod tests;
