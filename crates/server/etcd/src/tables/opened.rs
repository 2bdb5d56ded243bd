//! What the operations of one request or query share, so that the store is opened once for all of them.
//!
//! This is a [memo](Space::leave_memo), so the library drops it when the state changes in any other way than through
//! [`Tables`](super::Tables). That forgets the settings whenever it writes anything but keys and leases.

use super::{GRANTEES, OWNERS, Party, RENEWALS, TOTALS, Totals, User};
use crate::rights::KeyRights;
use alloc::boxed::Box;
use alloc::string::String;
use alloc::sync::Arc;
use synod_kernel::{Rulebook, Writer};
use synod_state::Space;

/// The store between two operations. Each field is `None` until an operation has needed it.
#[derive(Default)]
pub(crate) struct Opened {
    pub(super) totals: Option<Totals>,
    pub(crate) settings: Settings,
    /// The keys of the request's client, if that is restricted.
    pub(crate) client_keys: Option<Arc<KeyRights>>,
    /// Where values are encoded before the space copies them.
    pub(super) scratch: Writer,
}

/// What nearly every operation has to know of the entries that hardly any changes.
#[derive(Default)]
pub(crate) struct Settings {
    /// The rules at the store's level.
    pub(crate) rules: Option<Rulebook>,
    pub(crate) is_auth_enabled: Option<bool>,
    pub(crate) has_alarms: Option<bool>,
    pub(crate) has_rules_of_encryption: Option<bool>,
    pub(crate) lists_deletions: Option<bool>,
    pub(crate) keeps_events: Option<bool>,
    /// The record of the oldest change of a user or a role, if one is retained.
    pub(crate) oldest_setting: Option<Option<u64>>,
    /// The party that was looked up last, with its number. Most requests meet only one.
    pub(crate) party: Option<(u64, Party)>,
    /// The user that was looked up last.
    pub(crate) user: Option<Arc<KnownUser>>,
}

/// A user, and what its roles allow.
pub(crate) struct KnownUser {
    pub(crate) name: String,
    pub(crate) user: User,
    pub(crate) keys: KeyRights,
}

impl Opened {
    /// What the last operation has left in a space, if anything.
    pub(super) fn take(space: &mut Space<'_>) -> Box<Self> {
        space.take_memo().unwrap_or_default()
    }

    /// Looks at that, or adds to it, without opening the tables.
    pub(crate) fn with<T>(space: &mut Space<'_>, look: impl FnOnce(&mut Self, &Space<'_>) -> T) -> T {
        let mut opened = Self::take(space);
        let seen = look(&mut opened, space);
        space.leave_memo(opened);
        seen
    }

    /// An entry of this table is written or removed.
    pub(super) fn note_write(&mut self, table: u8) {
        let is_about_keys_or_leases = matches!(table, TOTALS..=RENEWALS | GRANTEES..=OWNERS);
        if !is_about_keys_or_leases {
            self.settings = Settings::default();
        }
    }
}
