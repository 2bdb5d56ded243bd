//! The largest size of a PBFT replica's state in a simulated cluster, in bytes that go into its hash.
//!
//! The terms are those of docs/auditing/bounds.md, counted in entries and not in bytes of requests: a batch counts as
//! its digest. They are repeated here, so that the check does not rely on the replica's own limits.

use crate::cluster::weight::{DECISION, NAME, of_requests};
use crate::setup::Sizes;
use synod_sim::Setting;

/// Bytes of a vote with its signature, and the key under which it is kept.
const VOTE: u64 = 170;
/// Bytes of a signer in a certificate.
const SIGNER: u64 = 90;
/// Votes for later views that are kept for each replica.
const EARLY: u64 = 64;
/// Bytes of the key ranges that a state transfer still misses: their number, times the size of each.
const RANGES: u64 = 256 * 100;

/// The largest size for this cluster, whose clients have submitted `asked` requests.
pub(super) fn max(setting: &Setting, sizes: &Sizes, asked: u64) -> u64 {
    let n = u64::from(setting.options.membership.size());
    let window = sizes.parameters.window;
    let interval = sizes.parameters.checkpoint_interval;
    let slots = 2 * window;
    let checkpoints = 2 * window / interval + 1;
    let certificate = VOTE + n * SIGNER;
    // Three sets of votes, three certificates, and the proposal.
    let of_slot = 3 * n * VOTE + 3 * certificate + 2 * VOTE;
    let view_change = 2 * VOTE + (window + 2) * certificate;
    let new_view = n * view_change + 3 * window * VOTE;
    let decisions = sizes.history_bytes as u64 / DECISION + 1;
    [
        slots * of_slot,
        // View-change messages, the proof of the view, and evidence with two view-change messages each.
        3 * n * view_change + new_view,
        n * EARLY * (VOTE + view_change / EARLY),
        checkpoints * (n * VOTE + certificate),
        (3 * slots + n * window) * NAME,
        decisions * (2 * certificate + NAME),
        of_requests(setting, asked),
        RANGES + n * NAME,
        // The latest vote of each peer, and its own statements while late answers about its log count.
        n * VOTE + 20 * window * NAME,
    ]
    .into_iter()
    .sum()
}

/// View-change messages in the log of a replica, at most, and one more that is being written.
const LOGGED: u64 = 9;

/// The largest size of the log: what was left by the last compaction, and what was added since. That is once for each
/// sequence number, because a new view compacts the log, too.
pub(super) fn log_max(setting: &Setting, sizes: &Sizes) -> u64 {
    let n = u64::from(setting.options.membership.size());
    let window = sizes.parameters.window;
    let interval = sizes.parameters.checkpoint_interval;
    let slots = 2 * window;
    let checkpoints = 2 * window / interval + 1;
    let certificate = VOTE + n * SIGNER;
    // Three batches, three votes of its own or of the primary, and the prepared and the committed certificate.
    let of_slot = 3 * NAME + 3 * VOTE + 2 * certificate;
    let view_change = 2 * VOTE + (window + 2) * certificate;
    let new_view = n * view_change + 3 * window * VOTE;
    [
        2 * slots * of_slot,
        LOGGED * (view_change + certificate),
        2 * new_view,
        2 * checkpoints * VOTE + certificate,
        // Evidence has two view-change messages each.
        2 * n * view_change,
    ]
    .into_iter()
    .sum()
}

/// Bytes of a round: the digests of sixteen batches, or of a whole checkpoint interval, with its own and its number.
fn round(sizes: &Sizes) -> u64 {
    (sizes.parameters.checkpoint_interval.min(16) + 3) * 32
}

/// What speculation adds to a replica's state: in each slot three rounds, an acceptance and what the service is given;
/// a round with each decision; and in each view-change message a round and an acceptance for every number.
pub(super) fn of_speculation(setting: &Setting, sizes: &Sizes) -> u64 {
    let n = u64::from(setting.options.membership.size());
    let window = sizes.parameters.window;
    let decisions = sizes.history_bytes as u64 / DECISION + 1;
    2 * window * (3 * round(sizes) + 3 * VOTE) + decisions * round(sizes) + 4 * n * window * (round(sizes) + VOTE)
}

/// What speculation adds to the log: the same in each slot, and in each view-change message that the log may hold.
pub(super) fn log_of_speculation(setting: &Setting, sizes: &Sizes) -> u64 {
    let n = u64::from(setting.options.membership.size());
    let window = sizes.parameters.window;
    4 * window * (3 * round(sizes) + 2 * VOTE) + (LOGGED + 4 * n) * window * (round(sizes) + VOTE)
}
