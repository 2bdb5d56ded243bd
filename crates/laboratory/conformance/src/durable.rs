//! Lets an event of a replica count once the records before it are durable, and drops it if a crash has lost them.
//!
//! That is right only if no message leaves the replica earlier, so this module also looks for such a message.

use std::collections::VecDeque;
use synod_driver::trace::{Event, log_digest};
use synod_kernel::Digest;
use synod_protocols::pbft::Prepare;

/// Something for which steps have to be taken.
#[derive(Debug)]
pub(crate) enum Item {
    Event(Event),
    /// A proposal in the replica's own NEW-VIEW message.
    Proposal(Prepare),
    /// A message has left before all the commands to the log that preceded it were durable.
    Premature {
        commanded: u64,
        durable: u64,
    },
}

/// The events of one replica.
#[derive(Debug)]
pub(crate) struct Queue {
    /// The items that count by now, and are ready to become steps.
    pub(crate) ready: VecDeque<Item>,
    /// What waits for the log, each event with the commands to the log up to it, and the digest of the log after them.
    waiting: VecDeque<(Event, u64, Digest)>,
    /// How many commands were given since the start, and how many of them are durable.
    commanded: u64,
    durable: u64,
    /// The digest of the log after the durable commands.
    durable_log: Digest,
}

impl Default for Queue {
    fn default() -> Self {
        Self { ready: VecDeque::new(), waiting: VecDeque::new(), commanded: 0, durable: 0, durable_log: Digest::ZERO }
    }
}

impl Queue {
    pub(crate) fn push(&mut self, event: Event) {
        let before = self.waiting.back().map_or(self.durable_log, |(.., log)| *log);
        let log = match &event {
            Event::Start { log, .. } => {
                self.restart(*log);
                *log
            }
            Event::Durable(position) => return self.release(*position),
            // The batches of a saved state count already, and others may rely on that state at once.
            Event::Saved { .. } => return self.ready.push_back(Item::Event(event)),
            &Event::Sent(commanded) => {
                let durable = self.durable;
                return self.ready.extend((commanded > durable).then_some(Item::Premature { commanded, durable }));
            }
            Event::Append(record) => log_digest(before, [record]),
            Event::Replace(records) => log_digest(Digest::ZERO, records),
            _ => before,
        };
        self.commanded += u64::from(is_command(&event));
        self.waiting.push_back((event, self.commanded, log));
        self.release(self.durable);
    }

    fn release(&mut self, position: u64) {
        self.durable = self.durable.max(position);
        let count = self.waiting.iter().take_while(|(_, commanded, _)| *commanded <= self.durable).count();
        self.pass(count);
    }

    fn pass(&mut self, count: usize) {
        for (event, _, log) in self.waiting.drain(..count) {
            self.ready.push_back(Item::Event(event));
            self.durable_log = log;
        }
    }

    /// The replica starts with this log. A log that a crash cannot have left has lost records, whether or not the
    /// replica knows.
    fn restart(&mut self, log: Digest) {
        match self.waiting.iter().rposition(|(event, _, after)| is_command(event) && *after == log) {
            Some(last) => self.pass(last + 1),
            None if log == self.durable_log => {}
            None => self.ready.push_back(Item::Event(Event::Forgot)),
        }
        *self = Self { ready: std::mem::take(&mut self.ready), durable_log: log, ..Self::default() };
    }
}

fn is_command(event: &Event) -> bool {
    matches!(event, Event::Append(_) | Event::Replace(_))
}

#[cfg(test)]
mod tests;
