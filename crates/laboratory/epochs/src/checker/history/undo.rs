//! What an undo has to write, and what an erasure has to remove.
//!
//! Clients go on writing between the steps of an undo, and the model does not know in which step a key has its turn. So
//! each write of a step must be what the model expects just before that step. And a key that the undo never writes must
//! have needed no write at one of the steps. The same holds for the leases that an undo ends.

use super::changes::{Cause, Change, Changes, Held, Lease, Made};
use super::coverage::{Begun, Coverage, Write, remember, target, undoes, undoes_grant};
use super::log::Log;
use super::reference::{Applied, Reference};
use super::without_thief::WithoutThief;
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::{Government, Plan};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use synod_etcd::history::{HistoryAnswer, HistoryError, HistoryRequest, Reach, Undo};
use synod_etcd::{Account, LeaseId, Revision};
use synod_governance::audit::OPERATORS;
use synod_kernel::Seq;

/// The undos and the erasures so far.
#[derive(Default)]
pub(super) struct Undos {
    running: Option<Running>,
    /// The undos that have begun under the edition, and still hold.
    earlier: Vec<Begun>,
    pub(super) without_thief: WithoutThief,
    /// How many undos have ended.
    pub(super) ended: u64,
    /// The values that the current batch has erased.
    erased: Vec<Bytes>,
    /// The erased values that no other change has had, each with the batch of its erasure.
    pub(super) gone: Vec<(Seq, Bytes)>,
    /// What has happened, for the counts of a run.
    pub(super) events: Vec<&'static str>,
}

/// An undo that has begun.
struct Running {
    /// The undo, which names the last revision that it undoes.
    undo: Undo,
    reach: Reach,
    steps: u32,
    /// The keys that have needed a write at every step so far, and have not got one.
    owed: BTreeSet<Bytes>,
    written: BTreeSet<Bytes>,
    /// The leases that the undo has to end, unless a key is left on them.
    owed_leases: BTreeMap<LeaseId, Lease>,
    has_conflict: bool,
    /// The users at the end of the undo, if the model can tell.
    users: Option<BTreeMap<String, Account>>,
    /// How many changes of users there were after the undo's last step.
    user_changes: usize,
}

impl Undos {
    pub(super) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Checks the answer to an undo that the operators have decided, or to a step. Returns whether a step is taken.
    pub(super) fn admit(
        &mut self,
        changes: &mut Changes,
        log: &Log,
        government: &Government,
        applied: &Applied,
    ) -> Result<bool, Violation> {
        let request = applied.history_request();
        let answer = HistoryAnswer::parse(&applied.result);
        let oldest = changes.retained_from.max(Some(log.expired_revision()));
        let refusal = if let Some(HistoryAnswer::Refused(why)) = answer { Some(why) } else { None };
        let reach = request.as_ref().and_then(HistoryRequest::begins).map_or(Reach::Newest, |(_, reach)| reach);
        match (request, refusal, self.is_running()) {
            (Some(HistoryRequest::Step), None, true) => return Ok(true),
            (Some(HistoryRequest::Step), None, false) if government.edition.is_some() => {
                self.events.push("removals of expired history");
            }
            (Some(HistoryRequest::Undo(undo) | HistoryRequest::FullUndo(undo)), None, false) => {
                ensure!(Some(undo.to) >= changes.retained_from, Undo, "{undo:?} goes back to before the retention");
                if let Some(preview) = &applied.preview {
                    self.without_thief.begin(&undo, preview);
                }
                let running = self.running.insert(Running::new(changes, government, undo, reach));
                if government.edition.is_some() {
                    let begun = Begun { undo: running.undo.clone(), revision: changes.contents.revision };
                    remember(&mut self.earlier, &begun, applied.floor);
                    if let Some(client) = target(&begun.undo) {
                        changes.release(client);
                    }
                }
                return Ok(true);
            }
            (Some(HistoryRequest::Undo(_) | HistoryRequest::FullUndo(_)), Some(HistoryError::UndoRunning), true) => {
                self.events.push("second undos refused")
            }
            (
                Some(HistoryRequest::Undo(undo) | HistoryRequest::FullUndo(undo)),
                Some(HistoryError::NotRetained { .. }),
                false,
            ) if Some(undo.to) < oldest => {
                self.events.push("undos beyond the retention");
            }
            (request, ..) => return Err((crate::Rule::Undo, format!("the operators get {answer:?} for {request:?}"))),
        }
        Ok(false)
    }

    /// Follows a step of the running undo in the model, and returns what it has done.
    pub(super) fn step(
        &mut self,
        plan: &Plan,
        changes: &mut Changes,
        government: &Government,
        applied: &Applied,
    ) -> Result<Made, Violation> {
        let mut running = self.running.take().expect("a step was admitted");
        // The writes of a step are judged by the history before it, so the model looks before it follows the step.
        let mut expected = running.look(changes, &self.earlier, applied.floor);
        let leases = changes.leases.clone();
        let made = changes.follow(plan, government, applied);
        let undo = &running.undo;
        for Change { key, held, .. } in &made.changes {
            let write = expected.remove(key);
            let is = Some(held);
            let should = write.as_ref().map(|write| &write.held);
            ensure!(is == should, Undo, "{undo:?} gives {key:?} {}, not {}", show(is), show(should));
            ensure!(running.written.insert(key.clone()), Undo, "{undo:?} writes {key:?} twice");
            let written = changes.keys.get_mut(key).and_then(|all| all.last_mut()).filter(|it| it.has_edition);
            if let Some(change) = written
                && let Some(write) = write
            {
                change.cause = Cause::Undo(write.restored);
            }
            running.owed_leases.retain(|id, _| held.as_ref().is_none_or(|held| held.lease != *id));
        }
        for id in &made.ended {
            ensure!(ends_lease(government, undo, leases[id]), Undo, "{undo:?} ends the lease {id}");
            self.events.push("leases ended by an undo");
        }
        self.without_thief.step(undo, &made);
        running.owed.retain(|key| expected.contains_key(key));
        running.steps += 1;
        running.user_changes = changes.users.len();
        match HistoryAnswer::parse(&applied.result) {
            Some(HistoryAnswer::Progress(Some(progress))) if !progress.is_finished => self.running = Some(running),
            _ => self.end(changes, government, &running)?,
        }
        Ok(made)
    }

    fn end(&mut self, changes: &Changes, government: &Government, running: &Running) -> Verdict {
        let Running { undo, steps, owed, owed_leases, users, has_conflict, .. } = running;
        self.without_thief.end(undo, &changes.contents)?;
        let is_idle = |id: &&LeaseId| changes.leases.contains_key(id) && keys_of(changes, **id).next().is_none();
        let left = owed_leases.keys().find(is_idle);
        ensure!(left.is_none(), Undo, "{undo:?} ends, and has left the lease {left:?}");
        ensure!(owed.is_empty(), Undo, "{undo:?} ends, and has not written {owed:?}");
        // The operators may have made root and then have turned logins on. No undo leaves such a store without root.
        let is_compared = |(name, _): &(&String, &Account)| *name != "root" || undo.client != Some(OPERATORS);
        let left = || changes.contents.users.iter().filter(is_compared);
        let are_back = users.as_ref().is_none_or(|users| users.iter().filter(is_compared).eq(left()));
        ensure!(are_back, Undo, "{undo:?} leaves other users");
        let events = [
            (target(undo).is_some(), "undos of one client"),
            (undo.client == Some(OPERATORS), "undos of undos"),
            (undo.client.is_none(), "undos of all clients"),
            (running.reach == Reach::Full, "full undos"),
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
    pub(super) fn check_erasures(&mut self, seq: Seq, changes: &Changes, reference: &Reference) -> Verdict {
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
    fn new(changes: &Changes, government: &Government, undo: Undo, reach: Reach) -> Self {
        let users = users_after(changes, &undo);
        let undo = Undo { until: undo.until.or(Some(changes.contents.revision)), ..undo };
        let owed = changes.keys.keys().cloned().collect();
        let user_changes = changes.users.len();
        let mut owed_leases = changes.leases.clone();
        owed_leases.retain(|_, lease| ends_lease(government, &undo, *lease));
        Self {
            undo,
            reach,
            steps: 0,
            owed,
            written: BTreeSet::new(),
            owed_leases,
            has_conflict: false,
            users,
            user_changes,
        }
    }

    /// Returns the keys that a step would have to write if they had their turn now, with what they would get.
    fn look(&mut self, changes: &Changes, earlier: &[Begun], floor: Revision) -> BTreeMap<Bytes, Write> {
        // Somebody else has changed the users since the last step.
        if changes.users.len() > self.user_changes {
            self.users = None;
        }
        let coverage = Coverage { undo: &self.undo, reach: self.reach, earlier, floor };
        let mut writes = BTreeMap::new();
        for (key, all) in changes.keys.iter().filter(|(key, _)| key.starts_with(&self.undo.prefix)) {
            match coverage.write(all) {
                Some(write) if !write.is_conflict || self.undo.overwrites => drop(writes.insert(key.clone(), write)),
                Some(_) => self.has_conflict |= self.owed.contains(key),
                None => {}
            }
        }
        let goes = |change: &Change| writes.contains_key(&change.key) && undoes(&self.undo, change);
        self.owed_leases.retain(|id, lease| {
            changes.leases.get(id).is_some_and(|it| it.serial == lease.serial) && keys_of(changes, *id).all(goes)
        });
        writes
    }
}

/// Whether an undo ends a lease on which it leaves no key.
fn ends_lease(government: &Government, undo: &Undo, lease: Lease) -> bool {
    government.edition.is_some() && undo.prefix.is_empty() && lease.granted.is_some_and(|it| undoes_grant(undo, it))
}

/// The latest changes of the keys that are attached to a lease.
fn keys_of(changes: &Changes, lease: LeaseId) -> impl Iterator<Item = &Change> {
    changes.latest().filter(move |change| change.held.as_ref().is_some_and(|held| held.lease == lease))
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
