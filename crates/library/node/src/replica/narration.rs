//! Logs the notes of a protocol, and adds the times, because the protocol has no clock.
//!
//! Peers and clients may be able to trigger notes, so their rate is limited, and control characters are escaped.
//! Suppressed notes are counted, and the count is logged.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};
use synod_kernel::process::{Chapter, Note};

/// The length of an interval.
const WHILE: Duration = Duration::from_secs(10);
/// Notes in an interval, at most.
const NOTES_MAX: u32 = 60;

/// Turns notes into log lines.
#[derive(Debug, Default)]
pub(super) struct Narration {
    /// When each topic began. Topics are fixed words of the protocol, so there are few.
    begun: BTreeMap<&'static str, Instant>,
    /// When the current interval began.
    since: Option<Instant>,
    told: u32,
    left_out: u64,
}

/// The lines to log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Lines {
    /// How many notes were suppressed in the interval before; `None` if there were none.
    pub(super) left_out: Option<u64>,
    /// The line for the note; `None` if it is suppressed.
    pub(super) line: Option<String>,
}

impl Narration {
    /// Processes a note of the protocol.
    pub(super) fn take(&mut self, note: &Note, now: Instant) -> Lines {
        let begun = self.time(note, now);
        let mut left_out = None;
        if self.since.is_none_or(|since| now.duration_since(since) >= WHILE) {
            left_out = Some(std::mem::take(&mut self.left_out)).filter(|count| *count > 0);
            self.since = Some(now);
            self.told = 0;
        }
        if self.told >= NOTES_MAX {
            self.left_out += 1;
            return Lines { left_out, line: None };
        }
        self.told += 1;
        let Note { topic, sentence, .. } = note;
        let when =
            begun.map_or_else(String::new, |begun| format!(" after {:.3} s", now.duration_since(begun).as_secs_f64()));
        let line = format!("{topic}{when}: {sentence}");
        Lines { left_out, line: Some(line.chars().map(|c| if c.is_control() { '?' } else { c }).collect()) }
    }

    /// When the topic began that this note continues.
    fn time(&mut self, note: &Note, now: Instant) -> Option<Instant> {
        match note.chapter {
            Chapter::Begins => {
                self.begun.insert(note.topic, now);
                None
            }
            Chapter::GoesOn => self.begun.get(note.topic).copied(),
            Chapter::Ends => self.begun.remove(note.topic),
        }
    }
}

#[cfg(test)]
mod tests;
