//! What an undo has to write, and what an erasure has to remove.
//!
//! Clients go on writing between the steps of an undo, and the model does not know in which step a key has its turn. So
//! each write of a step must be what the model expects just before that step. And a key that the undo never writes must
//! have needed no write at one of the steps.

use super::changes::{Change, Changes, Held};
use super::log::Log;
use super::reference::{Applied, Reference};
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::Government;
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Undo};
use synod_etcd::{Account, LeaseId, Revision};

/// The undos and the erasures so far.
#[derive(Default)]
pub(super) struct Undos {
    running: Option<Running>,
    /// How many undos have ended.
    pub(super) ended: u64,
    /// The values that the current batch has erased.
    erased: Vec<Bytes>,
    /// The erased values that no other change has had, each with the batch of its erasure.
    pub(super) gone: Vec<(synod_kernel::Seq, Bytes)>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// An undo that has begun.
struct Running {
    /// It names the last revision that it undoes.
    undo: Undo,
    steps: u32,
    /// The keys that have needed a write at every step so far, and have not got one.
    owed: BTreeSet<Bytes>,
    written: BTreeSet<Bytes>,
    has_conflict: bool,
    /// The users at its end, if the model can tell.
    users: Option<BTreeMap<String, Account>>,
    /// How many changes of users there were after its last step.
    user_changes: usize,
}

impl Undos {
    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Checks the answer to an undo that the operators have decided, or to a step. Returns whether a step is taken.
    pub(super) fn admit(
        &mut self,
        changes: &Changes,
        log: &Log,
        request: HistoryRequest,
        answer: Option<&HistoryAnswer>,
    ) -> Result<bool, Violation> {
        let oldest = changes.retained_from.max(Some(log.expired_revision()));
        let refusal = if let Some(HistoryAnswer::Refused(why)) = answer { Some(*why) } else { None };
        match (request, refusal, self.is_running()) {
            (HistoryRequest::Step, None, true) => return Ok(true),
            (HistoryRequest::Undo(undo), None, false) => {
                ensure!(Some(undo.to) >= changes.retained_from, Undo, "{undo:?} goes back to before the retention");
                self.running = Some(Running::new(changes, undo));
                return Ok(true);
            }
            (HistoryRequest::Undo(_), Some(HistoryError::UndoRunning), true) => {
                self.events.push("second undos refused")
            }
            (HistoryRequest::Undo(undo), Some(HistoryError::NotRetained { .. }), false) if Some(undo.to) < oldest => {
                self.events.push("undos beyond the retention");
            }
            (request, ..) => return Err((crate::Rule::Undo, format!("the operators get {answer:?} for {request:?}"))),
        }
        Ok(false)
    }

    /// Follows a step of the running undo in the model, and returns what it has written.
    pub(super) fn step(
        &mut self,
        changes: &mut Changes,
        government: &Government,
        applied: &Applied,
    ) -> Result<Vec<Change>, Violation> {
        let mut running = self.running.take().expect("a step was admitted");
        let mut expected = running.look(changes);
        let (made, undo) = (changes.follow(government, applied), &running.undo);
        for Change { key, held, .. } in &made {
            let should = expected.remove(key);
            ensure!(
                should.as_ref() == Some(held),
                Undo,
                "{undo:?} gives {key:?} {}, not {}",
                show(Some(held)),
                show(should.as_ref())
            );
            ensure!(running.written.insert(key.clone()), Undo, "{undo:?} writes {key:?} twice");
        }
        running.owed.retain(|key| expected.contains_key(key));
        (running.steps, running.user_changes) = (running.steps + 1, changes.users.len());
        match HistoryAnswer::parse(&applied.result) {
            Some(HistoryAnswer::Progress(Some(progress))) if !progress.is_finished => self.running = Some(running),
            _ => self.end(changes, government, &running)?,
        }
        Ok(made)
    }

    fn end(&mut self, changes: &Changes, government: &Government, running: &Running) -> Verdict {
        let Running { undo, steps, owed, users, has_conflict, .. } = running;
        ensure!(owed.is_empty(), Undo, "{undo:?} ends, and has not written {owed:?}");
        ensure!(users.as_ref().is_none_or(|it| *it == changes.contents.users), Undo, "{undo:?} leaves other users");
        let events = [
            (undo.client.is_some(), "undos of one client"),
            (undo.client.is_none(), "undos of all clients"),
            (*steps > 1, "undos in several steps"),
            (*has_conflict, "conflicts of an undo"),
            (users.is_some(), "undos of users"),
            (government.faulty > 1, "undos with g = 2"),
        ];
        self.events.extend(events.into_iter().filter(|(is_so, _)| *is_so).map(|(_, event)| event));
        self.ended += 1;
        Ok(())
    }

    /// The operators have decided to erase the value that a key got at a revision.
    pub(super) fn erase(
        &mut self,
        changes: &mut Changes,
        key: Bytes,
        revision: Revision,
        answer: Option<HistoryAnswer>,
    ) -> Verdict {
        if !matches!(answer, Some(HistoryAnswer::Erased { .. })) {
            return Ok(());
        }
        ensure!(!self.is_running(), Undo, "a value of {key:?} is erased while an undo runs");
        let replaced = changes.keys.get_mut(&key).and_then(|changes| Some(changes.split_last_mut()?.1));
        let Some(change) = replaced.and_then(|all| all.iter_mut().find(|change| change.revision == revision)) else {
            return Err((crate::Rule::Undo, format!("{key:?} has no replaced value at revision {revision} to erase")));
        };
        change.is_erased = true;
        self.erased.extend(change.held.as_ref().map(|held| held.value.clone()));
        Ok(())
    }

    /// Checks that the state no longer has the values that the last batch has erased.
    pub(super) fn check_erasures(
        &mut self,
        seq: synod_kernel::Seq,
        changes: &Changes,
        reference: &Reference,
    ) -> Verdict {
        for value in std::mem::take(&mut self.erased) {
            // An undo may have written the same value again.
            let mut others = changes.all().filter(|change| !change.is_erased).filter_map(|change| change.held.as_ref());
            if !others.any(|it| it.value == value) {
                ensure!(!reference.holds(&value), Undo, "an erased value is still there");
                self.gone.push((seq, value));
            }
            self.events.push("values erased");
        }
        Ok(())
    }
}

impl Running {
    fn new(changes: &Changes, undo: Undo) -> Self {
        let users = users_after(changes, &undo);
        let undo = Undo { until: undo.until.or(Some(changes.contents.revision)), ..undo };
        let (owed, user_changes) = (changes.keys.keys().cloned().collect(), changes.users.len());
        Self { undo, steps: 0, owed, written: BTreeSet::new(), has_conflict: false, users, user_changes }
    }

    /// Returns the keys that a step would have to write if they had their turn now, with what they would get.
    fn look(&mut self, changes: &Changes) -> BTreeMap<Bytes, Option<Held>> {
        // Somebody else has changed the users since the last step.
        self.users.take_if(|_| changes.users.len() > self.user_changes);
        let mut writes = BTreeMap::new();
        for (key, all) in changes.keys.iter().filter(|(key, _)| key.starts_with(&self.undo.prefix)) {
            let (Some(latest), Some(newest_undone)) = (all.last(), all.iter().rposition(|it| self.undoes(it))) else {
                continue;
            };
            let held = match all[..newest_undone].iter().rfind(|change| !self.undoes(change)) {
                Some(earlier) if earlier.is_erased => continue,
                Some(earlier) if earlier.has_lost_its_lease => {
                    let kept = earlier.held.clone().filter(|_| self.undo.drops_leases);
                    kept.map(|held| Held { lease: LeaseId::NONE, ..held })
                }
                earlier => earlier.and_then(|earlier| earlier.held.clone()),
            };
            if held == latest.held {
                continue;
            }
            if self.undoes(latest) || self.undo.overwrites {
                writes.insert(key.clone(), held);
            } else {
                self.has_conflict |= self.owed.contains(key);
            }
        }
        writes
    }

    /// Whether the undo takes a change back. The end of a lease goes with the put that has attached the key.
    fn undoes(&self, change: &Change) -> bool {
        let Undo { to, until, client, .. } = self.undo;
        let is_between = |revision: Revision| revision > to && Some(revision) <= until;
        (is_between(change.revision) || change.attached.is_some_and(is_between))
            && client.is_none_or(|client| change.client() == Some(client))
    }
}

/// The users after an undo that takes changes of users back, if only the undone client has changed them since.
fn users_after(changes: &Changes, undo: &Undo) -> Option<BTreeMap<String, Account>> {
    let mut since = changes.users.iter().filter(|change| change.revision >= undo.to);
    // A change that the store has made at the revision to go back to may have expired.
    let first = since.clone().next().filter(|first| first.revision > undo.to)?;
    let is_simple = undo.prefix.is_empty() && undo.until.is_none() && since.all(|it| Some(it.client) == undo.client);
    is_simple.then(|| first.before.clone())
}

/// Describes a write of a step, or its absence. The first bytes of a value tell it from all others.
fn show(write: Option<&Option<Held>>) -> String {
    match write {
        None => "what it has".to_owned(),
        Some(None) => "a deletion".to_owned(),
        Some(Some(Held { value, lease })) => format!("{:?} with the lease {lease}", value.slice(..value.len().min(8))),
    }
}
