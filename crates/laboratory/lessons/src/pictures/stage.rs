//! Performs a storyboard: makes the recording, and refuses whatever the counterexample does not bear out.

use super::Quorum;
use super::storyboard::{Direction, Storyboard, Verb};
use crate::models::LIES;
use crate::search::{Counterexample, Event};
use std::collections::{BTreeMap, BTreeSet};
use synod_lab::picture::{Act, Arrow, Broken, Meaning, Phase, Recording, Said, Standing, Step};

/// A row and a lane. A participant takes at most one step of the recording in each row.
type Place = (usize, usize);

/// A message that a participant has sent.
#[derive(Clone, Copy)]
struct Sending {
    row: usize,
    is_lie: bool,
}

struct Stage<'a> {
    run: &'a Counterexample,
    quorum: usize,
    row: usize,
    messages: Vec<Said>,
    steps: BTreeMap<Place, Step>,
    /// By the sender and the message.
    sent: BTreeMap<(usize, usize), Sending>,
    /// Each with the rows in which it is sent and arrives, in place of steps.
    arrows: Vec<Arrow>,
    /// The events of the counterexample that were performed.
    done: BTreeSet<usize>,
    /// The values that the messages to each place are about.
    values: BTreeMap<Place, BTreeSet<String>>,
    /// The senders of the messages to each place.
    senders: BTreeMap<Place, BTreeSet<usize>>,
    quorums: Vec<Quorum>,
}

pub(super) fn perform(
    run: &Counterexample,
    quorum: usize,
    board: &Storyboard<'_>,
) -> Result<(Recording, Vec<Quorum>), String> {
    let mut stage = Stage {
        run,
        quorum,
        row: 0,
        messages: Vec::new(),
        steps: BTreeMap::new(),
        sent: BTreeMap::new(),
        arrows: Vec::new(),
        done: BTreeSet::new(),
        values: BTreeMap::new(),
        senders: BTreeMap::new(),
        quorums: Vec::new(),
    };
    for (row, (directions, _)) in board.rows.iter().enumerate() {
        stage.row = row;
        for direction in directions {
            stage.follow(direction).map_err(|why| format!("row {}: {why}", row + 1))?;
        }
    }
    let quorums = std::mem::take(&mut stage.quorums);
    match (0..run.events.len()).find(|event| !stage.done.contains(event)) {
        Some(missing) => Err(format!("step {} is left out", missing + 1)),
        None => Ok((stage.finish(board)?, quorums)),
    }
}

impl Stage<'_> {
    fn follow(&mut self, direction: &Direction<'_>) -> Result<(), String> {
        let (who, verb, word, others) = match direction {
            Direction::Step(position) => return self.take(*position),
            Direction::Deed { who, verb, word, others } => (*who, *verb, *word, others),
        };
        match verb {
            Verb::Sends | Verb::Lies => return self.invent(who, word, self.row, verb == Verb::Lies).map(drop),
            Verb::Withholds => {
                self.check_faulty(who, word)?;
                let message = self.message(word);
                self.step(self.row, who).withholds.extend(others.iter().map(|to| (*to, message)));
            }
            Verb::Gets => self.deliver_all(others, who, word)?,
            Verb::Learns if others.len() < self.quorum => return Err(format!("“{word}” has no quorum")),
            Verb::Learns => {
                self.deliver_all(others, who, word)?;
                let value = self.meaning(word).value;
                let text = format!("learns: {} is chosen", value.as_deref().unwrap_or(word));
                self.step(self.row, who).acts = vec![Act::Concludes { text, value }];
            }
            Verb::Misses => {
                for from in others {
                    self.delay(*from, who, word)?;
                }
            }
            Verb::Shows => {
                let named: Vec<&str> = word.split(' ').filter(|it| matches!(it.as_bytes(), [b'A'..=b'Z'])).collect();
                let mut heard = self.values.get(&(self.row, who)).into_iter().flatten();
                if !named.is_empty() && !heard.any(|value| named.contains(&value.as_str())) {
                    return Err(format!("nothing that arrives bears out “{word}”"));
                }
                self.conclude(who, word);
            }
            Verb::Notes => self.step(self.row, who).acts.insert(0, Act::Other { text: word.to_owned() }),
            Verb::Refuses => {
                for from in others {
                    self.check_faulty(*from, word)?;
                    self.deliver(*from, who, word)?;
                    self.senders.entry((self.row, who)).or_default().remove(from);
                }
                self.step(self.row, who).rules.push("IgnoreWithoutProof".to_owned());
            }
            Verb::Marks => match self.senders.get(&(self.row, who)).filter(|senders| senders.len() >= self.quorum) {
                Some(senders) => {
                    self.quorums.push(Quorum { name: word.to_owned(), lanes: Vec::from_iter(senders.clone()) })
                }
                None => return Err(format!("“{word}” has no quorum")),
            },
        }
        Ok(())
    }

    /// Performs an event of the counterexample.
    fn take(&mut self, position: usize) -> Result<(), String> {
        let Event { who, heard, does, says } = &self.run.events[position];
        let skipped = (0..position).find(|it| self.run.events[*it].who == *who && !self.done.contains(it));
        if skipped.is_some() || !self.done.insert(position) {
            return Err(format!("step {} is out of its order", position + 1));
        }
        for messages in heard {
            self.deliver_all(&messages.by, *who, &messages.word)?;
        }
        for (number, word) in says.iter().enumerate() {
            let message = self.message(word);
            self.sent.insert((*who, message), Sending { row: self.row, is_lie: does == LIES });
            // The others are its own votes, which are named only if they reach somebody.
            if number == 0 {
                self.step(self.row, *who).decides.push(message);
            }
        }
        if says.is_empty() {
            self.conclude(*who, does);
        }
        Ok(())
    }

    fn deliver_all(&mut self, senders: &[usize], to: usize, word: &str) -> Result<(), String> {
        for from in senders {
            self.deliver(*from, to, word)?;
        }
        Ok(())
    }

    fn deliver(&mut self, from: usize, to: usize, word: &str) -> Result<(), String> {
        let message = self.message(word);
        let row = self.row;
        let value = self.meaning(word).value;
        self.values.entry((row, to)).or_default().extend(value);
        self.senders.entry((row, to)).or_default().insert(from);
        let sending = match self.sent.get(&(from, message)) {
            Some(sending) => *sending,
            None if from == to => self.check_faulty(from, word).map(|()| Sending { row, is_lie: false })?,
            None => self.invent(from, word, row.saturating_sub(1), false)?,
        };
        let step = self.step(row, to);
        if from == to {
            step.counts.push(message);
        } else if sending.row < row {
            let truth = sending.is_lie.then(Vec::new);
            self.arrows.push(Arrow { from, to, sent: sending.row, ended: Some(row), is_lost: false, message, truth });
        } else {
            return Err(format!("“{word}” arrives before it is sent"));
        }
        Ok(())
    }

    fn delay(&mut self, from: usize, to: usize, word: &str) -> Result<(), String> {
        let message = self.message(word);
        let acts_on_it =
            |it: &Event| it.who == to && it.heard.iter().any(|it| it.word == word && it.by.contains(&from));
        let arrives = self.run.events.iter().any(acts_on_it);
        match self.sent.get(&(from, message)) {
            Some(sending) if !arrives => {
                self.arrows.push(Arrow { from, to, sent: sending.row, message, ..Arrow::default() })
            }
            _ => return Err(format!("“{word}” is not sent, or it arrives after all")),
        }
        Ok(())
    }

    /// A liar sends a message without a step of the counterexample.
    fn invent(&mut self, who: usize, word: &str, row: usize, is_lie: bool) -> Result<Sending, String> {
        self.check_faulty(who, word)?;
        // A liar that follows the design but for one kind of lie says only what its steps say.
        if self.run.events.iter().any(|it| it.who == who && it.says.iter().any(|said| said == word)) {
            return Err(format!("“{word}” arrives before it is sent"));
        }
        let message = self.message(word);
        self.step(row, who).decides.push(message);
        self.sent.insert((who, message), Sending { row, is_lie });
        Ok(Sending { row, is_lie })
    }

    fn check_faulty(&self, who: usize, word: &str) -> Result<(), String> {
        let participant = &self.run.cast[who];
        if participant.lies {
            Ok(())
        } else {
            Err(format!("{} is correct, and has not sent “{word}”", participant.name))
        }
    }

    fn conclude(&mut self, who: usize, text: &str) {
        let value = self
            .values
            .get(&(self.row, who))
            .into_iter()
            .flatten()
            .find(|value| text.split(' ').any(|word| word == *value));
        let act = Act::Concludes { text: text.to_owned(), value: value.cloned() };
        self.step(self.row, who).acts = vec![act];
    }

    fn meaning(&self, word: &str) -> Meaning {
        self.run.meanings.get(word).cloned().unwrap_or_else(|| Meaning::new(Phase::Other, word))
    }

    fn message(&mut self, word: &str) -> usize {
        self.messages.iter().position(|said| said.text == word).unwrap_or_else(|| {
            self.messages.push(Said { kind: String::new(), text: word.to_owned(), meaning: self.meaning(word) });
            self.messages.len() - 1
        })
    }

    fn step(&mut self, row: usize, lane: usize) -> &mut Step {
        let standing = Standing { lies: self.run.cast[lane].lies, ..Standing::default() };
        self.steps.entry((row, lane)).or_insert(Step { lane: Some(lane), standing, ..Step::default() })
    }

    fn finish(self, board: &Storyboard<'_>) -> Result<Recording, String> {
        let Self { run, messages, steps, mut arrows, .. } = self;
        let position = |place: Place| steps.range(..place).count();
        for arrow in &mut arrows {
            arrow.sent = position((arrow.sent, arrow.from));
            arrow.ended = arrow.ended.map(|row| position((row, arrow.to)));
        }
        let concludes = |step: &Step| matches!(step.acts[..], [.., Act::Concludes { .. }]);
        let last = |lane: &usize| steps.iter().rposition(|((_, other), step)| other == lane && concludes(step));
        let witnesses: Option<Vec<usize>> = board.witnesses.iter().map(last).collect();
        let is_stuck = run.stuck_after.is_some();
        let broken = Broken {
            step: steps.len().saturating_sub(1),
            rule: if is_stuck { "Liveness" } else { "Safety" }.to_owned(),
            is_stuck,
            sentence: board.verdict.clone(),
            witnesses: witnesses.ok_or("the verdict points to a participant that concludes nothing")?,
        };
        let captions = board.rows.iter().enumerate().map(|(row, (_, text))| (position((row, 0)), text.clone()));
        Ok(Recording {
            lanes: run.cast.iter().map(|participant| participant.name.clone()).collect(),
            liars: (0..run.cast.len()).filter(|lane| run.cast[*lane].lies).collect(),
            captions: captions.collect(),
            steps: steps.into_values().collect(),
            messages,
            arrows,
            broken: vec![broken],
        })
    }
}
