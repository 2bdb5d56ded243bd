//! Makes what the laboratory's page draws from a script, a trace or a seed.

use super::{Broken, PictureBudget, Recording, seed};
use crate::script::ScriptError;
use crate::{Outcome, Rule, Script, Setup, Trace};
use serde::Serialize;
use std::collections::BTreeMap;
use synod_kernel::Protocol;
use synod_protocols::{guard, paxos, pbft};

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
    /// The fingerprint of all events, if the run is that of a trace or a seed.
    fingerprint: Option<String>,
    #[serde(flatten)]
    recording: Recording,
}

impl Run {
    /// Runs a script, a trace, or a line such as `seed 7, protocol = pbft, attack = any`.
    ///
    /// # Errors
    /// What is wrong with the text, as a sentence.
    pub fn of_text(text: &str, budget: PictureBudget) -> Result<Self, String> {
        let text = text.trim_start_matches('\u{feff}');
        let mut lines = text.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
        match lines.next() {
            Some(first) if first.starts_with("synod-trace") => {
                Self::of_trace(&Trace::parse(text).map_err(|error| format!("the trace is wrong: {error}"))?, budget)
            }
            Some(first) if first.starts_with("seed") => match lines.next() {
                None => Self::of_seed(&seed::trace(first)?, budget),
                Some(_) => Err("a seed stands alone, because it decides all that happens".to_owned()),
            },
            _ => Self::of_script(text, budget),
        }
    }

    fn of_script(text: &str, budget: PictureBudget) -> Result<Self, String> {
        // The first attempt names the lines of errors as the author sees them.
        Script::parse(text).map_err(|error| format!("the script is wrong: {error}"))?;
        let (numbers, lines): (Vec<usize>, Vec<&str>) = without_transcripts(text).unzip();
        let source = lines.join("\n");
        let script = Script::parse(&source).map_err(|error| format!("the script is wrong: {error}"))?;
        let recording = script.record(budget).map_err(|ScriptError { line, problem }| {
            let line = numbers.get(line - 1).copied().unwrap_or(line);
            format!("the script cannot be run: {}", ScriptError { line, problem })
        })?;
        Ok(Self { script: Some(source), ..Self::of_setup(script.setup(), recording) })
    }

    fn of_trace(trace: &Trace, budget: PictureBudget) -> Result<Self, String> {
        let (recording, is_same) = trace.picture(budget).map_err(|error| error.to_string())?;
        let remark = (!is_same).then_some("The code has changed since this trace was made. This is the nearest run.");
        let fingerprint = is_same.then(|| format!("{:016x}", trace.fingerprint));
        Ok(Self { remark, fingerprint, ..Self::of_setup(&trace.setup, recording) })
    }

    /// Nobody can shorten a seed, so the beginning of a long run is drawn.
    fn of_seed(trace: &Trace, budget: PictureBudget) -> Result<Self, String> {
        let (mut recording, is_same) = trace.beginning(budget).map_err(|error| error.to_string())?;
        if is_same == Ok(false) {
            return Err("this seed has given two different runs, which is a defect of synod".to_owned());
        }
        if let Outcome::Breaks(rule) = trace.expected
            && is_same.is_err()
            && recording.broken.is_empty()
        {
            let sentence = format!("The rule {rule} is broken later in this run, after the end of the picture.");
            recording.broken.push(Broken {
                step: recording.steps.len().saturating_sub(1),
                rule: format!("{rule}, later"),
                is_stuck: rule == Rule::Liveness,
                sentence,
                witnesses: Vec::new(),
            });
        }
        let remark = is_same.is_err().then_some("This run is too long for a picture, which shows its beginning.");
        let fingerprint = Some(format!("{:016x}", trace.fingerprint));
        Ok(Self { remark, fingerprint, ..Self::of_setup(&trace.setup, recording) })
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
            fingerprint: None,
            recording,
        }
    }

    /// The run of a lesson's model, with `faults` faulty replicas and quorums of this size.
    pub fn of_model(faults: usize, quorum: usize, remark: &'static str, recording: Recording) -> Self {
        Self {
            protocol: None,
            faults,
            quorum,
            weak: faults + 1,
            attack: None,
            rules: BTreeMap::new(),
            script: None,
            remark: Some(remark),
            fingerprint: None,
            recording,
        }
    }
}

/// The lines that belong to no transcript, each with its number in the text.
fn without_transcripts(text: &str) -> impl Iterator<Item = (usize, &str)> {
    let mut is_transcript = false;
    (1..).zip(text.lines().map(str::trim_end)).filter(move |(_, line)| {
        is_transcript = *line == "----" || (is_transcript && !line.is_empty());
        !is_transcript
    })
}
