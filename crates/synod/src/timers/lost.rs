//! Finds pending timers that one version of a service handles and the next one does not.
//!
//! Both versions get the timer, each on a copy of its own state, so the search changes nothing. A timer that the
//! earlier version does not handle either is not lost: a service may set timers only to ask whether they are set.

use super::{IDS, Timer, remove};
use crate::Space;
use crate::collections::{SEPARATOR, readable_key};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use synod_storage::panic_message;

/// The maximum number of timers that are tried in each collection. A version that does not know a collection fails at
/// the first.
const TRIED_MAX: usize = 100;

/// The `on_timer` of a version.
pub(crate) type OnTimer = Arc<dyn Fn(&mut Space<'_>, &Timer) + Send + Sync>;

/// A version of a service with its state.
pub(crate) struct Side<'a> {
    pub(crate) on_timer: &'a OnTimer,
    pub(crate) space: &'a Space<'a>,
}

/// The two sides of a migration.
pub(crate) struct Sides<'a> {
    pub(crate) before: Side<'a>,
    pub(crate) after: Side<'a>,
}

/// Says which timer the migration loses and why, if it loses one.
pub(crate) fn find(Sides { before, after }: &Sides<'_>) -> Option<String> {
    let lost = |key: &[u8], why: String| {
        format!(
            "the pending timer of {} would be lost, because {why}. Handle it in `on_timer` of the new version, or \
             cancel it in the migration",
            readable_key(key)
        )
    };
    let kept = after.search(
        |key| before.is_pending(key),
        |key| {
            let why = after.fire(key).err()?;
            before.fire(key).is_ok().then(|| lost(key, why))
        },
    );
    kept.or_else(|| {
        // A migration that cancels timers and sets others may have moved them to other collections or keys.
        before.search(|key| !after.is_pending(key), |key| before.fire(key).ok())?;
        after.search(|key| !before.is_pending(key), |key| Some(lost(key, after.fire(key).err()?)))
    })
}

impl Side<'_> {
    fn is_pending(&self, key: &[u8]) -> bool {
        IDS.contains(self.space, key)
    }

    /// The first finding among the pending timers that are wanted, of which at most `TRIED_MAX` are tried in each
    /// collection.
    fn search<T>(&self, is_wanted: impl Fn(&[u8]) -> bool, finding: impl Fn(&[u8]) -> Option<T>) -> Option<T> {
        let mut from = Vec::new();
        loop {
            let (first, _) = IDS.iter_from(self.space, &from).next()?;
            let name = first.split(|byte| *byte == SEPARATOR).next().unwrap_or_default();
            let end = [name, &[SEPARATOR + 1]].concat();
            let pending = IDS.iter_from(self.space, &first).map(|(key, _)| key).take_while(|key| *key < end);
            let found = pending.filter(|key| is_wanted(key)).take(TRIED_MAX).find_map(|key| finding(&key));
            if found.is_some() {
                return found;
            }
            from = end;
        }
    }

    /// Fires a pending timer on a copy of the state. Says why the version does not handle it.
    fn fire(&self, key: &[u8]) -> Result<(), String> {
        let mut map = self.space.0.to_map();
        let timer = Timer::new(key.to_vec(), 0);
        let mut copy = Space::in_map(&mut map);
        copy.0.set_past(self.space.0.past());
        // A real timer is removed, too, before its service is called.
        if let Some(id) = IDS.get(&copy, key) {
            remove(&mut copy, id);
        }
        let unhandled = copy.0.to_map();
        catch_unwind(AssertUnwindSafe(|| (self.on_timer)(&mut copy, &timer)))
            .map_err(|panic| format!("the new `on_timer` panics: {}", panic_message(&*panic)))?;
        let is_ignored = timer.notice.is_passed_over.load(Ordering::Relaxed)
            && !timer.notice.is_recognised.load(Ordering::Relaxed)
            && map.root() == unhandled.root();
        if is_ignored { Err("the new version has no `on_timer` for its collection".to_owned()) } else { Ok(()) }
    }
}
