//! Turns the events of a transcript into the acts of a recording.

use super::{Recorder, cut};
use crate::scenario::Scenario;
use crate::transcript::{Act, Event, terse};
use crate::world::{LIES, TRIES};
use synod_kernel::process::Completion;

impl Recorder {
    /// What is done in an event; none for messages, which are arrows, and for what happens to a log.
    pub(super) fn act<S: Scenario>(&mut self, event: &Event<S::Process>, scenario: &S) -> Option<Act> {
        let mut text = || {
            let (verb, rest) = self.narrator.line(event, scenario);
            self.narrator.named(cut(format!("{} {}", verb.to_lowercase(), terse(&rest))).trim_end(), None)
        };
        Some(match event {
            Event::Done(Completion::Executed { outcomes, .. }) => {
                let (seq, value) = self.batch()?;
                let operations = self.narrator.named(&cut(self.narrator.outcomes(outcomes)), None);
                Act::Executes { seq, value, operations }
            }
            Event::World(TRIES, _) => self.batch().map(|(seq, value)| Act::Tries { seq, value })?,
            Event::World(LIES, _) => Act::Lies,
            Event::Done(Completion::CheckpointTaken { seq, .. }) => Act::Saves { seq: seq.get() },
            Event::Done(Completion::Installed { seq, .. }) => Act::Installs { seq: seq.get() },
            Event::Crashed(_) => Act::Crashes,
            Event::Started(..) => Act::Starts { is_first: self.told == 0 },
            Event::Fired(_) | Event::Done(_) => Act::Routine { text: text() },
            Event::Learned(..) | Event::World(..) => Act::Other { text: text() },
            Event::Sent(..)
            | Event::Received(..)
            | Event::Asked(..)
            | Event::Submitted(..)
            | Event::Lost(..)
            | Event::Synced(_)
            | Event::Compacted(_) => return None,
        })
    }

    /// The sequence number and the short name of the batch that a service has worked on last.
    fn batch(&mut self) -> Option<(u64, String)> {
        self.batch.map(|(seq, digest)| (seq.get(), self.narrator.named(&digest.to_string(), None)))
    }
}
