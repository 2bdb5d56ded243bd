//! What a single operation is charged.
//!
//! The bounds of an account are too wide to show that. So this compares the accounts before and after a batch that has
//! nothing but that operation.

use super::budgets::used;
use super::changes::{Change, Changes, Made};
use super::reference::Applied;
use crate::checker::{Violation, ensure};
use crate::service::store::is_unique;
use synod_etcd::Answer;
use synod_governance::audit::Account;
use synod_kernel::ClientId;

/// One in so many values of a key stays whole in any case.
const WHOLE_EVERY: usize = 32;
/// A delta between two values of this length costs less than either, with all that a put costs besides its value.
const LONG_BYTES: usize = 1000;

/// What has happened, for the counts of a run.
type Finding = Result<Option<&'static str>, Violation>;

/// An operation that was alone in its batch, in which no history was removed.
pub(super) struct Alone<'a> {
    pub(super) applied: &'a Applied,
    pub(super) made: &'a Made,
    pub(super) before: &'a [Account],
    pub(super) after: &'a [Account],
}

impl Alone<'_> {
    /// A replaced value is charged in full if another account has replaced it, so that the charge tells nothing about
    /// the new value. Within one account, a similar value costs little.
    pub(super) fn check_replaced_value(&self, changes: &Changes) -> Finding {
        let Some(new) = change_of_put(self.applied, self.made) else { return Ok(None) };
        let of_key = &changes.keys[&new.key];
        let [.., old, _] = of_key.as_slice() else { return Ok(None) };
        let Some(account) = old.account else { return Ok(None) };
        let Some(bytes) = new.replaced_bytes else { return Ok(None) };
        let charged = self.added_history(account);
        let bytes = bytes as u64;
        let is_by_writer = old.client() == new.client();

        if new.has_edition && new.account != old.account {
            ensure!(charged >= bytes, Budgets, "another account replaces {bytes} bytes, and {account} pays {charged}");
            let event = match is_by_writer {
                true => "values replaced by their writer from another account",
                false => "values replaced by another account",
            };
            return Ok(Some(event));
        }
        let has_to_shrink = old.may_shrink && is_long(old) && is_long(new) && of_key.len() <= WHOLE_EVERY;
        if !has_to_shrink {
            return Ok(None);
        }
        ensure!(charged < bytes, Budgets, "{account} replaces {bytes} bytes by similar ones, and pays {charged}");
        Ok(Some(if is_by_writer { "deltas of one client" } else { "deltas between the clients of an account" }))
    }

    /// Under the newest edition, the account that has paid for a lease also pays for the record of its expiry.
    pub(super) fn check_expiry(&self) -> Finding {
        let [account] = self.made.lease_payers.as_slice() else { return Ok(None) };
        if !self.applied.is_expiry() {
            return Ok(None);
        }
        ensure!(self.added_history(*account) > 0, Budgets, "a lease of {account} expires, and it pays for no record");
        Ok(Some("expiries charged to the account of their grant"))
    }

    fn added_history(&self, account: ClientId) -> u64 {
        used(self.after, account).history_bytes.saturating_sub(used(self.before, account).history_bytes)
    }
}

/// The change that an operation has made, if it is a put that has succeeded.
fn change_of_put<'a>(applied: &Applied, made: &'a Made) -> Option<&'a Change> {
    let Answer::Put(_) = applied.answer()? else { return None };
    let [change] = made.changes.as_slice() else { return None };
    Some(change)
}

/// Whether a change has written one of the long values that differ only in their first bytes.
fn is_long(change: &Change) -> bool {
    change.held.as_ref().is_some_and(|held| held.value.len() >= LONG_BYTES && is_unique(&held.value))
}

/// Without a retention there are no accounts, and each client sees the size of the store. So a put has to add all the
/// bytes of its value to that size, however much it is like the value before it. No client compacts before the
/// retention, so a put has nothing to sweep.
pub(super) fn check_without_accounts(applied: &Applied, made: &Made, [before, after]: [u64; 2]) -> Finding {
    let Some(new) = change_of_put(applied, made) else { return Ok(None) };
    let bytes = new.held.as_ref().map_or(0, |held| held.value.len()) as u64;
    ensure!(after >= before + bytes, Budgets, "a put of {bytes} bytes takes the store from {before} to {after} bytes");
    Ok((is_long(new) && new.replaced_bytes >= Some(LONG_BYTES)).then_some("like values kept whole without accounts"))
}
