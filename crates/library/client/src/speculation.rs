//! Measures a client's requests, so that [`Paths`] can choose which kind of answers they ask for.

use std::collections::BTreeMap;
use synod_client_logic::{Outcome, Path, Paths, Ticket};
use synod_kernel::{AnswerKind, Request};
use synod_state::sessions::WINDOW;
use tokio::time::Instant;

/// The paths of a client in one epoch.
#[derive(Default)]
pub(super) struct Speculation {
    paths: Paths,
    /// When each request in flight was sent first, and what it asks for.
    sent: BTreeMap<Ticket, (Instant, AnswerKind)>,
}

impl Speculation {
    /// The path of the next request.
    pub(super) fn choose(&mut self, are_all_connected: bool) -> Path {
        self.paths.choose(are_all_connected)
    }

    pub(super) fn on_sent(&mut self, ticket: Ticket, request: &Request) {
        self.sent.entry(ticket).or_insert_with(|| (Instant::now(), request.asks_for()));
        // Requests that were given up have no outcome.
        if self.sent.len() as u64 > 2 * WINDOW {
            self.sent.pop_first();
        }
    }

    pub(super) fn on_outcome(&mut self, ticket: Ticket, outcome: &Outcome) {
        if let (Some((sent, asked)), Outcome::Committed { .. }) = (self.sent.remove(&ticket), outcome) {
            self.paths.note(asked, sent.elapsed());
        }
    }
}
