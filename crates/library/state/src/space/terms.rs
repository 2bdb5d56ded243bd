//! What an operation may do, and by which rules it is executed.

use alloc::sync::Arc;
use synod_governance::{Privilege, Rights};
use synod_kernel::Rulebook;

/// The terms on which an operation gets its [`Space`](super::Space). By default it may do everything, under the first
/// rules.
#[derive(Clone, Debug)]
pub struct Terms {
    /// The rules of the epoch. A store takes them [to its level](Rulebook::at_level).
    pub rules: Rulebook,
    /// The rights of the client, unless it may read and write everything.
    pub rights: Option<Arc<Rights>>,
    /// How far the operation may change what restrains all clients of the service.
    pub privilege: Privilege,
    /// Whether the client has had another operation executed in this batch. By this a service can bound what a client
    /// costs in each batch, whoever has proposed it.
    pub is_further: bool,
    /// Whether a migration is only tried, on a copy of the state. A trial is in no log, so it may refuse more than the
    /// switch does.
    pub is_trial: bool,
}

impl Default for Terms {
    fn default() -> Self {
        Self { rules: Rulebook::FIRST, rights: None, privilege: Privilege::Full, is_further: false, is_trial: false }
    }
}
