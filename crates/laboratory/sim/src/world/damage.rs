//! Damage to the disks of frail replicas while they are down: flipped bits, writes that went to a wrong place or were
//! lost, files that were cut or deleted, and whole disks replaced by an older copy.
//!
//! A replica that notices does not start. One that does not notice may have forgotten its vows, so it counts as faulty:
//! nothing is expected of it, and all rules have to hold for the others. Damage that every replica has to notice is in
//! [`state_loss`](super::state_loss) and [`log_damage`](super::log_damage).

use super::World;
use super::node::Node;
use crate::counters::Count;
use crate::draw::{chance, pick};
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use synod_kernel::ReplicaId;
use synod_storage::Disk;
use synod_testkit::chooser::Chooser;
use synod_testkit::disk::MemoryDisk;

/// Bytes that a disk reads and writes at once.
const BLOCK_BYTES: usize = 4096;

/// A kind of damage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Damage {
    Flip,
    Astray,
    Lost,
    Cut,
    Gone,
    Old,
}

impl<S: Scenario> World<S> {
    /// Perhaps damages the disk of a frail replica that is down.
    pub(super) fn perhaps_damage(&mut self, at: ReplicaId, choose: &mut dyn Chooser) {
        if self.healed || !self.setting.options.frail.contains(&at) {
            return;
        }
        let is_damaged = chance(choose, "damage", self.setting.options.faults.damage);
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return };
        let before = honest.older_disk.get_or_insert_with(|| honest.disk.fork());
        if !is_damaged {
            return;
        }
        let kinds = [Damage::Flip, Damage::Astray, Damage::Lost, Damage::Cut, Damage::Gone, Damage::Old, Damage::Old];
        let damage = pick(choose, "kind of damage", &kinds);
        let what = if let Damage::Old = damage {
            honest.disk = before.fork();
            self.counters.add(Count::OldDisks);
            "an older copy is put in its place".to_owned()
        } else {
            let Some(what) = spoil(damage, &honest.disk, before, choose) else { return };
            self.counters.add(Count::Damages);
            what
        };
        honest.excused = true;
        // A later copy may replace the disk next time.
        honest.older_disk = Some(honest.disk.fork());
        self.note(Location::Replica(at), Event::World("DAMAGE", what));
    }
}

/// Damages one file. Returns what was done, if there is a file.
fn spoil(damage: Damage, disk: &MemoryDisk, before: &MemoryDisk, choose: &mut dyn Chooser) -> Option<String> {
    let names = disk.list().ok()?;
    if names.is_empty() {
        return None;
    }
    let name = &names[choose.choose("file", names.len())];
    let mut older = None;
    before.fork().edit(name, |bytes| older = Some(bytes.clone()));
    let mut what = "is gone";
    if let Damage::Gone = damage {
        disk.remove(name).ok()?;
        disk.sync_dir().ok()?;
    }
    disk.edit(name, |bytes| what = change(damage, bytes, older.as_deref(), choose));
    Some(format!("{name} {what}"))
}

/// Damages the bytes of a file. Returns how.
pub(super) fn change(
    damage: Damage,
    bytes: &mut Vec<u8>,
    older: Option<&[u8]>,
    choose: &mut dyn Chooser,
) -> &'static str {
    if bytes.is_empty() {
        return "is empty as it was";
    }
    let block = |choose: &mut dyn Chooser, length: usize| {
        let start = choose.choose("block", length.div_ceil(BLOCK_BYTES)) * BLOCK_BYTES;
        start..(start + BLOCK_BYTES).min(length)
    };
    match damage {
        Damage::Flip => {
            flip(bytes, choose);
            "has a bit that changed"
        }
        Damage::Astray => {
            let from = block(choose, bytes.len());
            let to = block(choose, bytes.len());
            let length = from.len().min(to.len());
            bytes.copy_within(from.start..from.start + length, to.start);
            "has a block where another belongs"
        }
        Damage::Lost => {
            let range = block(choose, bytes.len());
            match older.and_then(|older| older.get(range.clone())) {
                Some(older) => bytes[range].copy_from_slice(older),
                None => bytes[range].fill(0),
            }
            "has a block that was never written"
        }
        Damage::Cut | Damage::Gone | Damage::Old => {
            bytes.truncate(choose.choose("length", bytes.len()));
            "was cut short"
        }
    }
}

/// Flips one bit, if there is one.
pub(super) fn flip(bytes: &mut [u8], choose: &mut dyn Chooser) {
    if !bytes.is_empty() {
        let at = choose.choose("byte", bytes.len());
        bytes[at] ^= 1 << choose.choose("bit", 8);
    }
}

#[cfg(test)]
mod tests;
