//! Measures a client's requests, so that [`Paths`] can choose which of them ask for speculative answers.

use std::collections::BTreeMap;
use std::time::Duration;
use synod_client_logic::{Outcome, Paths, Ticket};
use synod_kernel::Request;
use synod_state::sessions::WINDOW;
use tokio::time::Instant;

/// The paths of a client in one epoch.
#[derive(Default)]
pub(super) struct Speculation {
    paths: Paths,
    /// When each request in flight was sent first, and whether it asks for speculative answers.
    sent: BTreeMap<Ticket, (Instant, bool)>,
}

impl Speculation {
    /// For how long the next request should wait for speculative answers; none if it should not ask for any.
    pub(super) fn choose(&mut self) -> Option<Duration> {
        self.paths.choose()
    }

    pub(super) fn on_sent(&mut self, ticket: Ticket, request: &Request) {
        self.sent.entry(ticket).or_insert_with(|| (Instant::now(), request.is_speculative()));
        // Requests that were given up have no outcome.
        if self.sent.len() as u64 > 2 * WINDOW {
            self.sent.pop_first();
        }
    }

    pub(super) fn on_outcome(&mut self, ticket: Ticket, outcome: &Outcome) {
        if let (Some((sent, was_speculative)), Outcome::Committed { .. }) = (self.sent.remove(&ticket), outcome) {
            self.paths.note(was_speculative, sent.elapsed());
        }
    }
}
