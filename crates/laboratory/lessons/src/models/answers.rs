//! A client asks every replica and accepts a result that `quorum` of them send.
//!
//! If it waits for all of them, one replica that sends nothing blocks it. If it accepts f equal answers, all of them
//! may be lies. Among f+1 equal answers one is from a correct replica, and n-f replicas always answer.

use super::{CLIENT, Design, Everybody, Heard, Pictured, Said, Size, Step, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// The client accepts `quorum` equal answers.
#[derive(Clone, Copy, Debug)]
pub struct Answers(pub Size);

/// The messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Word {
    /// The client's request.
    Ask,
    /// A replica's answer.
    Answer(Answer),
}

/// The result in an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Answer {
    /// What the service returned.
    True,
    /// Something else.
    False,
}

/// The state of the client, or of a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Local {
    /// Has sent nothing.
    Idle,
    /// Has sent its request, or its answer.
    Spoke,
    /// The client has accepted this result.
    Believes(Answer),
}

impl fmt::Display for Word {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Ask => "request",
            Self::Answer(Answer::True) => "the result",
            Self::Answer(Answer::False) => "a wrong result",
        })
    }
}

impl Answer {
    pub(super) fn meaning(self) -> Meaning {
        let result = if self == Self::True { "right" } else { "wrong" };
        let subject = format!("with the {result} result");
        Meaning::new(Phase::Reply, format!("{result} answer")).votes("equal answers", subject, Needs::Strong)
    }
}

/// What a client and replicas do that differ only in their messages: `ask` is the request, `answer` the answer of a
/// correct replica, and `enough` finds the answers for which a result is accepted.
pub(super) fn request_and_answers<'a, D: Design<Local = Local>>(
    me: Who,
    now: &Local,
    heard: Heard<'a, D::Word>,
    ask: D::Word,
    answer: D::Word,
    enough: impl Fn(Answer) -> Option<Vec<&'a Said<D::Word>>>,
) -> Vec<Step<'a, D>> {
    match (me, now) {
        (Who::Client(_), Local::Idle) => vec![Step::new("sends its request", Local::Spoke).sends([ask])],
        (Who::Client(_), Local::Spoke) => {
            let accept = |result| Some(Step::new("accepts it", Local::Believes(result)).on(enough(result)?));
            [Answer::True, Answer::False].into_iter().filter_map(accept).collect()
        }
        (Who::Server(_), Local::Idle) => {
            let requests = heard.of(CLIENT).filter(|said| said.word == ask);
            requests
                .map(|said| Step::new("executes it and answers", Local::Spoke).on([said]).sends([answer.clone()]))
                .collect()
        }
        (Who::Client(_) | Who::Server(_), Local::Believes(_)) | (Who::Server(_), Local::Spoke) => Vec::new(),
    }
}

/// A client that has accepted a wrong result, if there is one.
pub(super) fn deceived(honest: Everybody<'_, Local>) -> Option<String> {
    let (who, _) = honest.iter().find(|(_, now)| **now == Local::Believes(Answer::False))?;
    Some(format!("{who} accepts a result that the service never returned"))
}

/// Whether the client has accepted a result.
pub(super) fn is_answered(honest: Everybody<'_, Local>) -> bool {
    honest.iter().any(|(_, now)| matches!(now, Local::Believes(_)))
}

impl Design for Answers {
    type Local = Local;
    type Word = Word;

    fn cast(&self) -> Vec<(Who, Local)> {
        [CLIENT].into_iter().chain(self.0.all()).map(|who| (who, Local::Idle)).collect()
    }

    fn next<'a>(&self, me: Who, now: &Local, heard: Heard<'a, Word>) -> Vec<Step<'a, Self>> {
        let enough = |result| heard.quorum(&Word::Answer(result), self.0.quorum);
        request_and_answers(me, now, heard, Word::Ask, Word::Answer(Answer::True), enough)
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Word>) -> Vec<Word> {
        vec![Word::Answer(Answer::True), Word::Answer(Answer::False)]
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> Option<String> {
        deceived(honest)
    }

    fn is_done(&self, honest: Everybody<'_, Local>, _: Heard<'_, Word>) -> bool {
        is_answered(honest)
    }
}

impl Pictured for Answers {
    fn meaning(word: &Word) -> Meaning {
        match word {
            Word::Ask => Meaning::new(Phase::Request, "request"),
            Word::Answer(answer) => answer.meaning(),
        }
    }
}
