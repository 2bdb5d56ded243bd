//! Requests that outlast the program which has signed them, because it stores them before it sends them.
//!
//! A stored request is never signed anew: after a crash, its stored copy would seem not to have been executed. Where
//! another request would move to a later session, a stored request is rejected with [`Refusal::SessionNeverOpened`] or
//! [`Refusal::DifferentBody`]. Only then may its caller prepare the operations again, and replace the stored copy. So
//! the stored copy is always the only request with these operations that can be executed, and its session executes it
//! at most once.
//!
//! When the outcome of a stored request is unknown, the client leaves its session. Later requests then cannot push the
//! answer out of that session's window.
//!
//! [`Refusal::SessionNeverOpened`]: synod_state::Refusal::SessionNeverOpened
//! [`Refusal::DifferentBody`]: synod_state::Refusal::DifferentBody

use super::early::EarlyAnswers;
use super::pending::{Pending, Phase};
use super::{Client, Destination, Path, SubmitError, Ticket};
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::request::Replier;
use synod_kernel::{AnswerKind, Request};
use synod_state::sessions::WINDOW;

impl Client {
    /// Signs operations as a request to be stored. [`Client::retry`] sends it, and [`Client::forget`] gives it up.
    pub fn prepare(
        &mut self,
        path: Path,
        operations: Vec<Bytes>,
        destination: Destination,
    ) -> Result<(Ticket, Request), SubmitError> {
        let ticket = self.hold(path, operations, destination)?;
        let pending = self.pending.get_mut(&ticket).expect("it is held");
        // In this phase `release` does not send the request, which the caller has yet to store.
        pending.phase = Phase::Unknown;
        pending.is_stored = true;
        Ok((ticket, pending.request.clone()))
    }

    /// Takes over a stored request of this client's key, which may have been sent before. [`Client::retry`] sends it
    /// again. Only signed answers count, because nobody knows how old the request is.
    pub fn adopt(&mut self, request: Request) -> Result<Ticket, SubmitError> {
        if self.pending.len() as u64 >= WINDOW {
            return Err(SubmitError::Busy { outstanding: self.pending.len() });
        }
        let replier = if let Replier::One(replier) = request.replier() { replier } else { self.presumed_primary() };
        let mut pending = Pending::new(request, replier, Destination::All, None);
        pending.phase = Phase::Unknown;
        pending.is_stored = true;
        // An earlier process may have sent the request, so its outcome must never be reported as unavailable.
        pending.is_sent = true;
        pending.in_doubt = 1;
        pending.early = EarlyAnswers::new(AnswerKind::Signed);
        self.last_ticket = self.last_ticket.next();
        self.pending.insert(self.last_ticket, pending);
        Ok(self.last_ticket)
    }
}
