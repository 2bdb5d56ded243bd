//! All values of labels that counters can have, so that every counter exists from the start with the value 0.
//!
//! If a time series began with its first event, monitoring would see no increase and would not alert for that event.
//! Tests fail if a reason is counted that is not listed here.

use super::{CLIENTS, Metrics, ReasonLabel, RefusalLabel, SyncLabel, label};
use synod_kernel::{Address, ReplicaId};

/// Why a frame is refused, or a connection is closed.
const FRAMES: [&str; 13] = [
    "foreign",
    "malformed content",
    "a bad signature",
    "a signature of nobody known",
    "a bad length",
    "a frame that did not end",
    "answers left unread",
    "a request beyond what may wait",
    "a question with a body",
    "a session that is no number",
    "a client's session from a replica",
    "a replica's message from a client",
    "an answer that nobody asked for",
];
/// Why a handshake fails.
const HANDSHAKES: [&str; 7] = ["unknown-key", "timeout", "crowded", "tls", "broken", "too-fast", "shut-out"];
/// The purposes of syncs.
pub(super) const SYNCS: [&str; 3] = ["log", "log-upkeep", "checkpoints"];

/// Whether this reason for refusing a frame is listed.
pub(super) fn is_for_frames(reason: &str) -> bool {
    FRAMES.contains(&reason)
}

/// Whether this reason for a failed handshake is listed.
pub(super) fn is_for_handshakes(reason: &str) -> bool {
    HANDSHAKES.contains(&reason)
}

impl Metrics {
    /// Creates the counters of a replica with these peers, and of a protocol with these rules.
    pub fn begin(&self, others: impl Iterator<Item = ReplicaId>, rules: &[&'static str]) {
        let others = others.map(|other| label(Address::Replica(other)));
        for peer in others.chain([CLIENTS.to_owned()]) {
            self.named(peer.clone());
            for reason in FRAMES {
                self.frames_refused.get_or_create_owned(&RefusalLabel { peer: peer.clone(), reason });
            }
        }
        for reason in HANDSHAKES {
            self.handshakes_refused.get_or_create_owned(&ReasonLabel { reason });
        }
        for rule in rules {
            self.rule((*rule).to_owned());
        }
        for purpose in SYNCS {
            self.syncs.get_or_create_owned(&SyncLabel { purpose });
        }
    }
}
