//! Valid session and request numbers, for attacks that lie about something else.

use alloc::collections::BTreeMap;
use synod_kernel::{ClientId, Request, RequestId, SessionId};
use synod_testkit::adversary::Turn;

/// Requests in a session: this many are accepted even if earlier ones were not executed.
const OF_SESSION: u64 = 64;

/// The number of requests of each client so far.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(crate) struct Numbers(BTreeMap<ClientId, u64>);

impl Numbers {
    /// The next session and id of the client whose turn it is.
    pub(crate) fn next(&mut self, turn: &Turn<'_>) -> (SessionId, RequestId) {
        let count = self.0.entry(turn.client()).or_default();
        *count += 1;
        (SessionId::new(1 + (*count - 1) / OF_SESSION), RequestId::new(1 + (*count - 1) % OF_SESSION))
    }

    /// The next request of the client whose turn it is, signed as an honest client would.
    pub(super) fn ask(&mut self, turn: &Turn<'_>) -> Request {
        let (session, id) = self.next(turn);
        turn.ask(session, id)
    }
}
