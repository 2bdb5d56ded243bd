//! A disk stops reading while a replica starts. That start may fail, but it must delete no file because of that.
//!
//! The loss of a file that is only a precaution, such as parity, would show in a run only after a second fault. So both
//! starts are tried on copies of the disk, and their files are compared.

use super::{World, epoch_of};
use crate::checker::{Verdict, ensure};
use synod_driver::{Markers, OwnPast};
use synod_storage::{Disk, try_read};
use synod_testkit::disk::MemoryDisk;

/// At how many of its files the disk fails, in one trial each.
const TRIALS: usize = 2;

impl World {
    /// Perhaps tries starts with failing reads on the disk of a correct host, as if its process had just ended.
    pub(super) fn perhaps_try_failed_reads(&mut self, host: usize) -> Verdict {
        if !self.is_correct(host) || !self.trial_dice.percent(50) {
            return Ok(());
        }
        let mut kept = files_of(self.hosts[host].disk.fork());
        let after_good_start = self.files_after_start(host, self.hosts[host].disk.fork());
        kept.retain(|name| after_good_start.contains(name));
        kept.sort();
        if kept.is_empty() {
            return Ok(());
        }

        for _ in 0..TRIALS {
            let first = self.draw_file(&kept);
            let disk = self.hosts[host].disk.fork();
            disk.fail_reads_from(first);
            let left = self.files_after_start(host, disk.clone());
            let lost: Vec<&String> = kept.iter().filter(|name| !left.contains(name)).collect();
            ensure!(lost.is_empty(), FailedReads, "host {host} cannot read {first}, and deletes {lost:?}");
            if disk.failures() > self.hosts[host].disk.failures() {
                self.count("starts with failing reads");
            }
        }
        Ok(())
    }

    /// Each kind of file is equally likely, or the many files of records would hide the others.
    fn draw_file<'a>(&mut self, names: &'a [String]) -> &'a str {
        let kind_of = |name: &'a str| name.trim_end_matches(|letter: char| letter.is_ascii_digit());
        let names: Vec<&str> = names.iter().map(String::as_str).collect();
        let kinds: Vec<&[&str]> = names.chunk_by(|one, next| kind_of(one) == kind_of(next)).collect();
        let kind = self.trial_dice.pick(&kinds);
        self.trial_dice.pick(kind)
    }

    /// Takes the steps of a start that look at files, up to the first that fails.
    fn files_after_start(&self, host: usize, disk: MemoryDisk) -> Vec<String> {
        let machine = &self.hosts[host];
        let start = || {
            let mut opened = self.open(host, disk.clone()).ok()?;
            opened.saver.protect().ok()?;
            self.plan.seat(epoch_of(&machine.chain), host)?;
            let executed = opened.executor.executed();
            let markers =
                Markers { entered: machine.entered, memory: machine.memory, executed, has_seen_switch: false };
            OwnPast::find(&disk, &machine.chain, machine.identity(machine.chain.epoch()), markers).ok()
        };
        // How the start ends does not matter, because the process is started again.
        let _outcome = try_read(start);
        files_of(disk)
    }
}

fn files_of(disk: MemoryDisk) -> Vec<String> {
    disk.list().expect("only the reads of files fail")
}
