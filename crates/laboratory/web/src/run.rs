//! Makes what the page draws from a script, a trace or a lesson.

use serde::Serialize;
use std::collections::BTreeMap;
use std::ops::ControlFlow;
use std::time::Duration;
use synod_kernel::Protocol;
use synod_lab::picture::{Arrow, Broken, Budget, Recording, Standing, Step};
use synod_lab::{Script, Setup, Trace};
use synod_lessons::{Counterexample, Event, Search, Size, Verdict, lesson, part};
use synod_protocols::{guard, paxos, pbft};

/// How long one script or trace may be simulated.
const TIME_MAX: Duration = Duration::from_secs(20);
/// States that the search for a lesson's counterexample visits, at most.
const STATES_MAX: usize = 1_000_000;

/// A run, with all that the page needs to explain it.
#[derive(Clone, Debug, Serialize)]
pub struct Run {
    /// None for the model of a lesson.
    protocol: Option<&'static str>,
    faults: usize,
    /// The size of a strong quorum, and of a weak one.
    quorum: usize,
    weak: usize,
    /// What the liars do.
    attack: Option<&'static str>,
    /// What each rule of the protocol says.
    rules: BTreeMap<&'static str, &'static str>,
    /// The script without its transcript, if the run has one. Steps name its lines.
    script: Option<String>,
    /// What the reader should know about the run as a whole.
    remark: Option<&'static str>,
    #[serde(flatten)]
    recording: Recording,
}

impl Run {
    /// Runs a script or a trace.
    ///
    /// # Errors
    /// What is wrong with the text, as a sentence.
    pub fn of_text(text: &str) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}');
        let first = text.lines().map(str::trim).find(|line| !line.is_empty() && !line.starts_with('#'));
        if first.is_some_and(|line| line.starts_with("synod-trace")) {
            Self::of_trace(text)
        } else {
            Self::of_script(text)
        }
    }

    fn of_script(text: &str) -> Result<Self, String> {
        // The first attempt names the lines of errors as the author sees them.
        Script::parse(text).map_err(|error| format!("the script is wrong: {error}"))?;
        let source = without_transcripts(text);
        let script = Script::parse(&source).map_err(|error| format!("the script is wrong: {error}"))?;
        let recording =
            script.record(Budget::of(TIME_MAX)).map_err(|error| format!("the script cannot be run: {error}"))?;
        Ok(Self { script: Some(source), ..Self::of_setup(script.setup(), recording) })
    }

    fn of_trace(text: &str) -> Result<Self, String> {
        let trace = Trace::parse(text).map_err(|error| format!("the trace is wrong: {error}"))?;
        let (recording, is_same) = trace.picture(Budget::of(TIME_MAX)).map_err(|error| error.to_string())?;
        let remark = (!is_same).then_some("The code has changed since this trace was made. This is the nearest run.");
        Ok(Self { remark, ..Self::of_setup(&trace.setup, recording) })
    }

    fn of_setup(setup: &Setup, recording: Recording) -> Self {
        let members = setup.options.membership;
        let of = |names: &'static [&str], explanations: &'static [&str]| {
            names.iter().copied().zip(explanations.iter().copied())
        };
        let of_paxos = of(paxos::Rule::NAMES, paxos::Rule::EXPLANATIONS);
        let rules = match setup.protocol {
            Protocol::Pbft | Protocol::ByzantinePaxos | Protocol::SpeculativePbft | Protocol::LinearPbft => {
                of(pbft::Rule::NAMES, pbft::Rule::EXPLANATIONS).collect()
            }
            Protocol::Paxos => of_paxos.collect(),
            Protocol::GuardedPaxos => of_paxos.chain(of(guard::Rule::NAMES, guard::Rule::EXPLANATIONS)).collect(),
        };
        Self {
            protocol: Some(setup.protocol.name()),
            faults: members.tolerated().into(),
            quorum: members.strong(),
            weak: members.weak(),
            attack: setup.attack.description().map(|description| description.tells),
            rules,
            script: None,
            remark: None,
            recording,
        }
    }

    /// The run of a lesson: the script of a part of PBFT, or the shortest counterexample to a design. None if there is
    /// no such lesson, or if its design is safe.
    pub(crate) fn of_lesson(id: &str) -> Option<Self> {
        if let Some(part) = part(id) {
            return Self::of_script(part.source).ok();
        }
        let design = lesson(id).ok().map(|lesson| lesson.design).filter(|design| design.expected != Verdict::Safe)?;
        let mut search = Search { states_max: STATES_MAX, watch: &mut |_| ControlFlow::Continue(()) };
        let (story, Size { liars, quorum, .. }) = ((design.model)(design.size, &mut search).story?, design.size);
        Some(Self {
            protocol: None,
            faults: liars.into(),
            quorum: quorum.into(),
            weak: usize::from(liars) + 1,
            attack: None,
            rules: BTreeMap::new(),
            script: None,
            remark: Some(
                "A search has found this run as the shortest one. Messages that play no part in it are not drawn.",
            ),
            recording: draw(&story),
        })
    }
}

fn without_transcripts(text: &str) -> String {
    let mut is_transcript = false;
    let source = text.lines().map(str::trim_end).filter(|line| {
        is_transcript = *line == "----" || (is_transcript && !line.is_empty());
        !is_transcript
    });
    source.collect::<Vec<_>>().join("\n")
}

/// A counterexample in the form of a simulated run.
fn draw(story: &Counterexample) -> Recording {
    let lanes = story.cast.iter().map(|participant| participant.name.clone()).collect();
    let mut recording = Recording { lanes, ..Recording::default() };
    for (number, Event { who, heard, does, says }) in story.events.iter().enumerate() {
        let mut counts = Vec::new();
        for (word, from) in heard.iter().flat_map(|it| it.by.iter().map(move |by| (&it.word, *by))) {
            if from == *who {
                counts.push(word.clone());
                continue;
            }
            let said = story.events[..number].iter().position(|event| event.who == from && event.says.contains(word));
            // A liar that may say anything takes no steps of its own.
            let is_lie = story.cast[from].lies && said.is_none_or(|said| story.events[said].does.starts_with("lies"));
            let (sent, text, truth) = (said.unwrap_or(number), word.clone(), is_lie.then(Vec::new));
            recording.arrows.push(Arrow { from, to: *who, sent, ended: Some(number), text, truth, ..Arrow::default() });
        }
        recording.steps.push(Step {
            lane: Some(*who),
            does: vec![(does.clone(), String::new())],
            decides: says.clone(),
            counts,
            standing: Standing { lies: story.cast[*who].lies, ..Standing::default() },
            ..Step::default()
        });
    }
    if story.events.is_empty() {
        let (lane, does) = (story.cast.iter().position(|it| it.lies), vec![("stays silent".to_owned(), String::new())]);
        recording.steps.push(Step { lane, does, ..Step::default() });
    }
    let step = story.stuck_after.unwrap_or(story.events.len()).saturating_sub(1);
    let (is_stuck, sentence) = (story.stuck_after.is_some(), story.sentence.clone());
    recording.broken.push(Broken {
        step,
        rule: if is_stuck { "Liveness" } else { "Safety" }.to_owned(),
        is_stuck,
        sentence,
    });
    recording.liars = (0..story.cast.len()).filter(|lane| story.cast[*lane].lies).collect();
    recording
}
