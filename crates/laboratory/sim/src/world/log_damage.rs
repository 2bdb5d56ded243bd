//! Checks that a replica would notice damage to its log. After a crash, the log is damaged in a copy of the disk.
//!
//! The copy is thrown away, so the replica stays honest and can be checked. It must refuse the damaged log, or else
//! miss only what a crash can tear off; a single flipped bit it must put right. If it would refuse, it may really stay
//! down until somebody has repaired the log. So any number of replicas can be down at once because of damage that they
//! noticed, besides the faulty ones. A replica that did start from a damaged disk would count as faulty, and no checker
//! could say what to expect of it.

use super::damage::{Damage, change};
use super::node::{Node, durable_records};
use super::{Action, World};
use crate::checkers::{Rule, Violation};
use crate::counters::Count;
use crate::draw::{between, chance, pick};
use crate::scenario::Scenario;
use synod_kernel::ReplicaId;
use synod_storage::Disk;
use synod_testkit::chooser::Chooser;

/// Whether a file of this name is part of a log.
fn is_segment(name: &str) -> bool {
    name.strip_prefix("log-").is_some_and(|number| number.bytes().all(|byte| byte.is_ascii_digit()))
}

impl<S: Scenario> World<S> {
    /// Damages the log in a copy of the disk of an honest replica that is down, and reads it. Returns whether it is
    /// refused.
    pub(super) fn try_damaged_log(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<bool, Violation> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(false) };
        if self.healed || !self.is_honest(at) {
            return Ok(false);
        }
        let copy = honest.disk.fork();
        let mut segments: Vec<String> =
            copy.list().unwrap_or_default().into_iter().filter(|name| is_segment(name)).collect();
        segments.sort_unstable_by(|one, other| other.cmp(one));
        // The last segment comes first: only it may have a torn end.
        let Some(name) = segments.get(choose.choose("segment", segments.len().max(1))).cloned() else {
            return Ok(false);
        };
        // Sync the file: what was written but not synced survives the end of a process.
        copy.edit(&name, |_| ());
        // If the log cannot be read even without damage, the next start reports that.
        let Ok(before) = durable_records(&self.setting, at, &copy) else { return Ok(false) };
        let damage =
            pick(choose, "kind of damage", &[Damage::Flip, Damage::Flip, Damage::Astray, Damage::Lost, Damage::Cut]);
        copy.edit(&name, |bytes| _ = change(damage, bytes, None, choose));
        self.counters.add(Count::LogDamageTrials);
        match durable_records(&self.setting, at, &copy) {
            Ok(after) => {
                let finding = self.checkers.damage.noticed(at, &before, &after);
                self.violations.record(finding).map(|()| false)
            }
            Err(error) if damage == Damage::Flip => {
                let sentence = format!("replica {at} would not start because a bit of its log has flipped: {error}");
                self.violations.record(Err(Violation::of(Rule::NoticedDamage, sentence))).map(|()| true)
            }
            Err(_) => {
                self.counters.add(Count::NoticedDamages);
                Ok(true)
            }
        }
    }

    /// A replica that would refuse its damaged log may stay down until somebody has repaired it. Returns whether it
    /// does.
    pub(super) fn perhaps_refuse(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> bool {
        let faults = &self.setting.options.faults;
        if !chance(choose, "damaged log", faults.damage) {
            return false;
        }
        let outage = between(choose, "outage", 1, faults.outage_max.max(1));
        self.refuse(at, "to start until somebody has put its damaged log right".to_owned());
        let life = self.nodes[at.index()].life();
        self.schedule.plan(self.now + outage, Action::Reboot { at, life });
        true
    }
}
