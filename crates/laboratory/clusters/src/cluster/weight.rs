//! The largest size of what replicas of any protocol keep because of requests, in bytes that go into a hash.
//!
//! The limits are those of docs/auditing/bounds.md. They are repeated here, so that the check does not rely on the
//! replica's own limits. Runs with fewer requests than the limits allow do not test them; the unit tests of the rules
//! do.

use synod_sim::Setting;

/// Bytes of a batch, a request, or the key of one, with what is kept beside it.
pub(super) const NAME: u64 = 260;
/// The least that a decision counts towards the bytes of the history.
pub(super) const DECISION: u64 = 1024;

/// Bytes of a request that waits, with its timer.
const WAITING: u64 = 320;
/// Bytes of a request that was answered, with its answer.
const ANSWERED: u64 = 720;

/// Waiting requests of a client: it sends them itself, others relay them, and each backup relays four times as many.
const fn waiting_max(replicas: u64) -> u64 {
    (2 + 4 * (replicas - 1)) * 128
}
/// Answers that are kept for a client.
const ANSWERED_MAX: u64 = 64 * 64;

/// The largest size of what is kept because of `asked` requests.
pub(super) fn of_requests(setting: &Setting, asked: u64) -> u64 {
    let clients = setting.clients.len() as u64;
    let replicas = u64::from(setting.options.membership.size());
    let waiting = asked.min(clients * waiting_max(replicas));
    let answered = asked.min(clients * ANSWERED_MAX);
    waiting * WAITING + answered * ANSWERED
}
