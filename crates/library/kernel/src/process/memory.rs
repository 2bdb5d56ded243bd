//! Whether a process may have forgotten what it promised, from one start to the next.

/// What is known of a log before a process starts with it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Memory {
    /// It holds all that was durable, as far as can be told. An older copy of it looks the same.
    #[default]
    Kept,
    /// Records are missing, or were missing at an earlier start.
    Lost,
}

/// Tells a driver when to write down that its process has forgotten something, and when to cross it out: the process
/// could crash before it has recovered, and its new log would look whole.
#[derive(Clone, Copy, Debug, Default)]
pub struct MemoryNote {
    written: Memory,
    /// The position of the log with which the process has recovered from what it had forgotten.
    over_at: Option<u64>,
}

impl MemoryNote {
    /// The note as it was found when the process started.
    pub fn new(written: Memory) -> Self {
        Self { written, over_at: None }
    }

    /// What the process is started with.
    pub fn memory(&self) -> Memory {
        self.written
    }

    /// A step was taken, and none of its effects performed. Returns whether the note has to be written first, durably.
    pub fn must_write(&mut self, has_forgotten: bool) -> bool {
        let is_new = has_forgotten && self.written == Memory::Kept;
        if is_new {
            *self = Self::new(Memory::Lost);
        }
        is_new
    }

    /// The effects of a step were admitted, with so many commands to the log by now.
    pub fn admitted(&mut self, has_forgotten: bool, commanded: u64) {
        if !has_forgotten && self.written == Memory::Lost && self.over_at.is_none() {
            self.over_at = Some(commanded);
        }
    }

    /// The log is durable up to this position. Returns whether the note is to be removed.
    pub fn is_over(&mut self, durable: u64) -> bool {
        let is_over = self.over_at.is_some_and(|position| position <= durable);
        if is_over {
            *self = Self::default();
        }
        is_over
    }
}

#[cfg(test)]
mod tests;
