//! The same run without the thief: the keys as the operations of all other parties have left them.
//!
//! This model knows nothing of authors and causes. After an undo that covers all that the thief has done to a key, the
//! store must have the value that this model has, unless the preview has said that the value cannot come back.

use super::changes::{Change, Held, Made};
use super::reference::Applied;
use crate::checker::{Verdict, ensure};
use crate::plan::{THIEF, client_id};
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_etcd::history::{Effect, Planned, Undo};
use synod_etcd::{Contents, LeaseId, Revision};

/// The keys that others than the thief have written under the edition.
#[derive(Default)]
pub(super) struct WithoutThief {
    keys: BTreeMap<Bytes, Kept>,
    /// What the running undo has to bring back.
    owed: BTreeMap<Bytes, Held>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// What a key would have.
struct Kept {
    held: Held,
    /// The first revision at which the real key has got something else.
    stolen_at: Option<Revision>,
}

impl WithoutThief {
    /// Follows an operation that is no part of an undo.
    pub(super) fn follow(&mut self, applied: &Applied, made: &Made) {
        let is_theft = applied.author == client_id(THIEF);
        // The preview could not know what happens while its undo runs.
        self.owed.retain(|key, held| made.changes.iter().all(|it| it.key != key) && !made.ended.contains(&held.lease));
        if !is_theft {
            self.keys.retain(|_, kept| !made.ended.contains(&kept.held.lease));
        }
        for Change { revision, key, held, .. } in &made.changes {
            let kept = match (self.keys.remove(key), held.clone()) {
                // The key has gone with a lease that it would not have without the thief, or the thief has changed it.
                (kept, _) if is_theft || !made.ended.is_empty() => {
                    kept.map(|kept| Kept { stolen_at: kept.stolen_at.or(Some(*revision)), ..kept })
                }
                (kept, Some(Held { value, .. })) if applied.keeps_lease() => {
                    kept.map(|kept| Kept { held: Held { value, ..kept.held }, ..kept })
                }
                (_, held) => held.map(|held| Kept { held, stolen_at: None }),
            };
            self.keys.extend(kept.map(|kept| (key.clone(), kept)));
        }
    }

    /// An undo begins, of which the operators have seen this preview.
    pub(super) fn begin(&mut self, undo: &Undo, preview: &[Planned]) {
        let is_named = |key: &Bytes| {
            preview.iter().any(|line| line.subject == key && matches!(line.effect, Effect::Erased | Effect::LeaseEnded))
        };
        let is_owed = |(key, kept): &(&Bytes, &Kept)| {
            undo.until.is_none() && key.starts_with(&undo.prefix) && kept.stolen_at > Some(undo.to) && !is_named(key)
        };
        self.owed = self.keys.iter().filter(is_owed).map(|(key, kept)| (key.clone(), kept.held.clone())).collect();
    }

    /// An undo has taken a step. If it may take back what others have done, this model no longer knows their keys.
    pub(super) fn step(&mut self, undo: &Undo, made: &Made) {
        if undo.client != Some(client_id(THIEF)) || undo.overwrites {
            self.keys.clear();
            self.owed.clear();
        }
        // A later undo cannot tell a key that has lost its lease from one that never had any.
        for Change { key, held, .. } in &made.changes {
            let has_dropped = held.as_ref().is_some_and(|held| held.lease == LeaseId::NONE);
            if has_dropped && let Some(kept) = self.keys.get_mut(key) {
                kept.held.lease = LeaseId::NONE;
            }
        }
    }

    /// The undo has ended, and has left the store like this.
    pub(super) fn end(&mut self, undo: &Undo, contents: &Contents) -> Verdict {
        for (key, Held { value, .. }) in std::mem::take(&mut self.owed) {
            let is_back = contents.keys.iter().any(|kv| kv.key == key && kv.value == value);
            ensure!(is_back, Undo, "after {undo:?}, {key:?} lacks the value that it would have without the thief");
            self.events.push("values compared with the run without the thief");
        }
        Ok(())
    }
}
