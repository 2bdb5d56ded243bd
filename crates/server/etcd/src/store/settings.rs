//! Under a retention, keeps what users and roles were before each change, so that a client's changes can be undone.

use super::Store;
use super::auth::ROOT;
use crate::auth::AuthRequest;
use crate::history::{Effect, Planned, Undo};
use crate::number::AuthRevision;
use crate::tables::{self, SETTINGS, Setting, USERS, User, entry};
use alloc::borrow::Cow;
use alloc::string::String;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::Encode;
use synod_kernel::rulebook::UndoneRoles;
use synod_state::Key;

/// The maximum number of changes whose time has passed that one operation removes.
const SWEPT: usize = 4;
/// The approximate number of bytes that a change of a user or a role takes besides its encoding.
const SETTING_BYTES: usize = 200;

/// The action and the subject with which a request is recorded; none if it changes nothing.
pub(super) fn describe(request: &AuthRequest) -> Option<(&'static str, Vec<u8>)> {
    let pair = |one: &str, other: &[u8]| [one.as_bytes(), b" ", other].concat();
    Some(match request {
        AuthRequest::Enable => ("enable-auth", Vec::new()),
        AuthRequest::Disable => ("disable-auth", Vec::new()),
        AuthRequest::UserAdd { name, .. } => ("add-user", name.clone().into()),
        AuthRequest::UserDelete { name } => ("delete-user", name.clone().into()),
        AuthRequest::UserChangePassword { name, .. } => ("change-password", name.clone().into()),
        AuthRequest::UserGrantRole { name, role } => ("grant-role", pair(name, role.as_bytes())),
        AuthRequest::UserRevokeRole { name, role } => ("revoke-role", pair(name, role.as_bytes())),
        AuthRequest::RoleAdd { role } => ("add-role", role.clone().into()),
        AuthRequest::RoleDelete { role } => ("delete-role", role.clone().into()),
        AuthRequest::RoleGrantPermission { role, permission } => {
            ("grant-permission", permitted(role, &permission.range.key))
        }
        AuthRequest::RoleRevokePermission { role, range } => ("revoke-permission", permitted(role, &range.key)),
        AuthRequest::Status
        | AuthRequest::UserGet { .. }
        | AuthRequest::UserList
        | AuthRequest::RoleGet { .. }
        | AuthRequest::RoleList
        | AuthRequest::UserPassword { .. } => return None,
    })
}

/// A role and the first key of a permission, which a request to revoke it can name at any length.
fn permitted(role: &str, key: &[u8]) -> Vec<u8> {
    [role.as_bytes(), b" ", &key[..key.len().min(crate::MAX_KEY_BYTES)]].concat()
}

/// The word for taking back a change of a user or a role.
fn reversal(entry: &[u8], has_existed: bool) -> &'static str {
    match (entry[0] == USERS, has_existed) {
        (true, true) => "restore-user",
        (true, false) => "delete-user",
        (false, true) => "restore-role",
        (false, false) => "delete-role",
    }
}

/// The value of an entry, in which a user has had its password since this revision. A role stays as it is.
fn with_since(entry: &[u8], value: &Bytes, since: AuthRevision) -> Vec<u8> {
    if entry[0] == USERS { User { since, ..tables::read(value) }.to_bytes() } else { value.to_vec() }
}

fn has_root_role(user: &Bytes) -> bool {
    tables::read::<User>(user).roles.iter().any(|role| role == ROOT)
}

fn place(number: u64) -> Key {
    entry(SETTINGS, &[&number.to_be_bytes()])
}

fn cost(encoded: &[u8]) -> i64 {
    i64::try_from(SETTING_BYTES + encoded.len()).expect("a user and a role are bounded")
}

impl Store<'_, '_> {
    /// Writes or removes the entry of a user or a role.
    pub(super) fn change_setting(&mut self, entry: &[u8], after: Option<Vec<u8>>) {
        if let Some((party, recorder)) = self.sender().zip(self.tables.space().recorder()) {
            let setting = Setting {
                client: party.client,
                record: recorder.number(),
                revision: self.revision(),
                entry: Bytes::copy_from_slice(entry),
                before: self.tables.get(entry).map(Cow::into_owned),
                after: after.clone().map(Bytes::from),
                shared_account: party.shared_account(),
            };
            let setting = setting.to_bytes();
            let number = self.setting_before(u64::MAX).map_or(0, |(last, _)| last + 1);
            self.tables.set(&place(number), &setting);
            self.charge_history(party.account, cost(&setting));
        }
        match after {
            Some(value) => self.tables.set(entry, &value),
            None => self.tables.remove(entry),
        }
    }

    /// The last change with a lower number than this, and its number.
    pub(super) fn setting_before(&self, number: u64) -> Option<(u64, Setting)> {
        let (key, setting) = self.tables.space().last(&[SETTINGS], &place(number))?;
        Some((u64::from_be_bytes(*key.last_chunk()?), tables::read(setting)))
    }

    /// Removes some changes whose time has passed. Returns whether there may be more.
    pub(super) fn sweep_settings(&mut self) -> bool {
        let Some(expired) = self.tables.recorder().map(|recorder| recorder.expired()) else { return false };
        let find_oldest = || {
            let (_, oldest) = self.tables.range(&[SETTINGS], &[SETTINGS + 1]).next()?;
            Some(tables::read::<Setting>(oldest).record)
        };
        if self.tables.setting(|settings| &mut settings.oldest_setting, find_oldest).is_none_or(|it| it >= expired) {
            return false;
        }
        let mut due = Vec::new();
        for (key, value) in self.tables.range(&[SETTINGS], &[SETTINGS + 1]).take(SWEPT) {
            let refund = cost(&value);
            let setting: Setting = tables::read(value);
            // The changes are in the order of their records, so no later one has expired either.
            if setting.record >= expired {
                break;
            }
            due.push((key.into_owned(), setting.shared_account.unwrap_or(setting.client), refund));
        }
        for (key, account, refund) in &due {
            self.tables.remove(key);
            self.charge_history(*account, -refund);
        }
        due.len() == SWEPT
    }

    /// The line of a preview for a change, if an undo reverses it.
    pub(super) fn plan_setting(undo: &Undo, setting: &Setting) -> Option<Planned> {
        let is_undone = Some(setting.client) == undo.client && undo.until.is_none_or(|last| setting.revision <= last);
        if !is_undone {
            return None;
        }
        let action = reversal(&setting.entry, setting.before.is_some());
        let subject = [action.as_bytes(), b":", &setting.entry[1..]].concat().into();
        Some(Planned { subject, effect: Effect::Setting, overwrites: false })
    }

    /// Reverses a change, unless somebody else has changed the same entry since, or nobody could administer afterwards.
    /// Nothing is overwritten, because the later change may have replaced a password that a thief knows.
    pub(super) fn reverse_setting(&mut self, Setting { entry, before, after, .. }: Setting) -> Effect {
        let current = self.tables.get(&entry).map(Cow::into_owned);
        let is_user = entry[0] == USERS;
        // A reversal gives a user a new `since`. That must not hinder the reversal of the change before it.
        let comparable = |value: &Bytes| with_since(&entry, value, AuthRevision::default());
        let has_changed_since = current.as_ref().map(comparable) != after.as_ref().map(comparable);
        let auth = self.auth();
        let count = if is_user { auth.users } else { auth.roles };
        let has_no_room = current.is_none() && count as usize >= crate::MAX_USERS;
        let must_stay_root = is_user && entry[1..] == *ROOT.as_bytes() && auth.enabled;
        if has_changed_since || has_no_room || (must_stay_root && !before.as_ref().is_some_and(has_root_role)) {
            return Effect::Conflict;
        }

        // Whoever has logged in meanwhile has to do so again.
        let since = self.change_auth(|auth| {
            let count = if is_user { &mut auth.users } else { &mut auth.roles };
            *count += u32::from(before.is_some());
            *count -= u32::from(current.is_some());
        });
        self.note_setting(None, reversal(&entry, before.is_some()), entry[1..].to_vec());
        let restored = before.map(|value| with_since(&entry, &value, since));
        // The role root allows everything whether it was added or not, so its users keep it.
        let deletes_role = !is_user && restored.is_none() && entry[1..] != *ROOT.as_bytes();
        // The reversal is kept as a change of the operators, so that it can be taken back in turn.
        self.change_setting(&entry, restored);
        match self.rules.undone_roles {
            UndoneRoles::Withdrawn if deletes_role => self.withdraw_role(&String::from_utf8_lossy(&entry[1..])),
            UndoneRoles::Withdrawn | UndoneRoles::Legacy => {}
        }
        Effect::Setting
    }
}
