//! The [local questions](synod_state::local) that a replica of the store answers for itself.

use crate::level::Level;
use crate::number::{LeaseId, Renewal};
use bytes::Bytes;
use synod_kernel::plain;
use synod_kernel::wire;

/// A question about what is not replicated.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// How long a lease has left by the clock of this replica. The answer is a `u64` of milliseconds, and the largest
    /// one if the clock has not begun to measure this renewal.
    TimeLeft {
        /// The lease.
        id: LeaseId,
        /// Its latest renewal, as far as the client knows.
        renewal: Renewal,
    },
    /// Whether this replica consents to a level. The answer is its [`LevelConsent`](crate::LevelConsent), and none if
    /// it does not.
    Consent {
        /// The level.
        level: Level,
    },
    /// The highest [`Level`] that this replica knows.
    NewestLevel,
}

wire!(enum Question("question") { 0 => TimeLeft { id, renewal }, 1 => Consent { level }, 2 => NewestLevel });

impl Question {
    /// Decodes a question from untrusted bytes. None if it is malformed, or of a later release.
    pub fn parse(bytes: &Bytes) -> Option<Self> {
        plain::decode(bytes.clone()).ok()
    }
}
