//! A replica starts with a stale marker of its epoch, or with a log that it cannot use.
//!
//! With a stale marker, the replica looks for the log of the epoch before, to remove it. Whatever it finds instead has
//! to stay. So the replica either mends the log or stops, and then its operator repairs the disk.

use super::{End, World};
use synod_kernel::Epoch;
use synod_storage::Disk;
use synod_storage::log::{Log, LogOptions};
use synod_testkit::disk::MemoryDisk;

/// What is left of a segment that is cut short, which is less than its header.
const STUB_BYTES: usize = 20;

impl World {
    /// Perhaps sets back the marker of a correct host that has crashed, as if it had not entered its epoch yet.
    pub(super) fn perhaps_set_marker_back(&mut self, host: usize) {
        let epoch = self.hosts[host].chain.epoch();
        let has_entered = self.hosts[host].entered == Some(epoch);
        // A host that loses both its log and its marker cannot know that it has voted.
        let keeps_log = self.is_correct(host) && self.plan.forgetful != Some(host);
        if has_entered && keeps_log && epoch > Epoch::default() && self.dice.percent(60) {
            self.hosts[host].entered = Some(Epoch::new(epoch.get() - 1));
            self.note(End::Host(host), "stale markers of an epoch", "");
        }
    }

    /// Perhaps spoils the log that a correct host is about to open. Returns the disk as it was before.
    pub(super) fn perhaps_spoil_log(&mut self, host: usize) -> Option<MemoryDisk> {
        let machine = &self.hosts[host];
        // Only a restart finds a log of this epoch, and a host with a stale marker may take it for an older one.
        let is_restart = !machine.process.as_ref()?.coordinator.has_seen_switch();
        if self.is_healed() || !self.is_correct(host) || !self.dice.percent(if is_restart { 50 } else { 10 }) {
            return None;
        }
        if machine.is_disk_doomed {
            return None;
        }
        let names = machine.disk.list().ok()?;
        let newest = names.into_iter().filter(|name| name.starts_with("log-")).max()?;
        let intact = machine.disk.fork();
        let how = match self.dice.below(3) {
            0 => {
                machine.disk.edit(&newest, |bytes| bytes.truncate(STUB_BYTES));
                "cut short"
            }
            1 => {
                machine.disk.wear_out(&newest, 0, STUB_BYTES);
                "worn out"
            }
            _ => {
                machine.lose_log();
                let later = machine.identity(machine.chain.epoch().next());
                let options = LogOptions { segment_bytes: 16 << 10, spares_max: 0 };
                Log::create(machine.disk.clone(), later, options).expect("a disk that is not doomed takes a log");
                "exchanged for that of a later epoch"
            }
        };
        self.note(End::Host(host), "spoiled logs", how);
        Some(intact)
    }

    /// The host has refused a spoiled log, and gets its intact disk back.
    pub(super) fn repair_disk(&mut self, host: usize, intact: MemoryDisk) {
        self.count("spoiled logs refused");
        self.hosts[host].disk = intact;
        self.crash(host);
    }
}
