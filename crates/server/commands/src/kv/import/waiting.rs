//! Groups lines that were read, but not sent yet, into requests.
//!
//! Requests in flight may overtake each other. Two writes of one key must not, because the last line with that key has
//! to win: so a request waits as long as one of its keys is in flight.

use super::REQUEST_LINES;
use super::lines::Line;
use crate::requests;
use std::collections::{HashSet, VecDeque};
use synod_keyring::MAX_OVERHEAD_BYTES;

/// Requests in the order of their lines, and the keys of those in flight.
#[derive(Debug, Default)]
pub(super) struct Waiting {
    requests: VecDeque<Vec<Line>>,
    in_flight: HashSet<Vec<u8>>,
}

impl Waiting {
    /// Appends lines.
    pub(super) fn extend(&mut self, lines: Vec<Line>) {
        self.requests.extend(requests::parted(lines, REQUEST_LINES, |line| line.operation.len() + MAX_OVERHEAD_BYTES));
    }

    /// Takes the next request, which then counts as in flight; `None` if there is none or if it has to wait.
    pub(super) fn next(&mut self) -> Option<Vec<Line>> {
        if self.requests.front()?.iter().any(|line| self.in_flight.contains(&line.key)) {
            return None;
        }
        let request = self.requests.pop_front()?;
        self.in_flight.extend(request.iter().map(|line| line.key.clone()));
        Some(request)
    }

    /// The request with these keys has ended.
    pub(super) fn complete<'a>(&mut self, keys: impl IntoIterator<Item = &'a Vec<u8>>) {
        for key in keys {
            self.in_flight.remove(key);
        }
    }

    /// Drops the requests that were not sent.
    pub(super) fn clear(&mut self) {
        self.requests.clear();
    }

    /// Whether no request is left to send.
    pub(super) fn is_empty(&self) -> bool {
        self.requests.is_empty()
    }
}

#[cfg(test)]
mod tests;
