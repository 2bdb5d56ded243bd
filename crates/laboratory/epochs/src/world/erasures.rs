//! The requests with which replicas finish an erasure, and the search of their disks once they say that they have.

use super::host::Host;
use super::{Event, MILLISECOND, World, epoch_of};
use crate::checker::{Verdict, ensure};
use crate::service::encryption::without_generation;
use crate::time;
use std::collections::BTreeSet;
use synod_governance::{SCRUB_DELAY, SystemOperation};
use synod_kernel::{Digest, Seq};
use synod_storage::{Disk, DiskFile, Erasing};
use synod_testkit::disk::MemoryDisk;

/// Bytes at the beginning of a value that are searched for. A longer value may be cut in two by its file.
const SEARCHED_BYTES: usize = 20;
/// Parity with fewer bytes is a copy of its file.
const STRIPE_BYTES: usize = 136 << 10;
/// A replica closes a handover connection that is silent for this long, which frees the states that it has kept for it.
const SILENCE_MAX: u64 = 30 * time::CLOCK_SECOND;

/// Bytes of a block of a log.
const BLOCK_BYTES: usize = 4096;

/// What the replicas know of erasures.
#[derive(Default)]
pub(super) struct Erasures {
    /// The last erasure that a replica has seen, and the virtual time from which correct replicas ask to scrub.
    last: (Seq, u64),
    /// Each host whose disk was searched, with the erasure that it had finished.
    searched: Vec<(usize, Seq)>,
}

impl World {
    /// Some replica has its turn, as in a node. A liar asks at once for the sessions to be scrubbed.
    pub(super) fn on_erasure(&mut self) -> Verdict {
        let pause = self.dice.between(MILLISECOND, 20 * MILLISECOND);
        self.after(pause, Event::Erasure);
        let host = self.dice.below(self.hosts.len());
        let Host { process, disk, .. } = &mut self.hosts[host];
        let Some(process) = process.as_mut().filter(|it| it.running.is_some()) else { return Ok(()) };
        process.askers.retain(|asker, _| process.asked.get(asker).is_some_and(|asked| self.now < asked + SILENCE_MAX));
        let operation = match process.executor.erasing() {
            Err(error) => return self.on_disk_error(host, &error),
            Ok(None) => return self.search_disk(host),
            Ok(Some(Erasing::Files(_))) => SystemOperation::Clients { after: None },
            Ok(Some(Erasing::Sessions(erasure))) => {
                if process.old_blocks.as_ref().is_none_or(|(seen, _)| *seen != erasure) {
                    process.old_blocks = Some((erasure, blocks_of_log(&read_files(disk))));
                }
                if erasure > self.erasures.last.0 {
                    self.erasures.last = (erasure, self.now + time::when(SCRUB_DELAY));
                }
                if self.is_correct(host) && self.now < self.erasures.last.1 {
                    return Ok(());
                }
                SystemOperation::Scrub { erasure }
            }
        };
        let epoch = epoch_of(&self.hosts[host].chain);
        if let Some((_, member)) = self.plan.seat(epoch, host) {
            let frame = self.sign(member.clock(), vec![operation.encoded()]);
            self.post(host, epoch, &frame);
        }
        Ok(())
    }

    /// A correct replica that has not finished an erasure, or whose disk was not searched since.
    pub(super) fn unfinished_erasure(&self) -> Option<String> {
        let is_unfinished = |host: &usize| self.hosts[*host].running().is_some() && self.unsearched(*host).is_some();
        let host = (0..self.hosts.len()).find(is_unfinished)?;
        let erasing = self.hosts[host].process.as_ref()?.executor.erasing();
        Some(format!("host {host} does not finish an erasure: it is at {erasing:?}"))
    }

    /// Whether the sessions may have been scrubbed of a request that was executed in this batch.
    pub(super) fn may_be_scrubbed(&self, seq: Seq) -> bool {
        seq <= self.erasures.last.0
    }

    /// The last erasure in the state of a correct host, unless its disk was searched after that erasure.
    fn unsearched(&self, host: usize) -> Option<Seq> {
        if !self.is_correct(host) {
            return None;
        }
        let process = self.hosts[host].process.as_ref()?;
        Some(process.executor.service().system_tables().erasure()?.seq)
            .filter(|seq| !self.erasures.searched.contains(&(host, *seq)))
    }

    fn search_disk(&mut self, host: usize) -> Verdict {
        let Some((last, history)) = self.unsearched(host).zip(self.checker.history.as_ref()) else { return Ok(()) };
        let mut files = read_files(&self.hosts[host].disk);
        // Later records usually overwrite the one block with the value by chance, so all that are as old have to go.
        let old_blocks = self.hosts[host].process.as_ref().and_then(|process| process.old_blocks.as_ref());
        if let Some((_, old)) = old_blocks.filter(|(erasure, _)| *erasure <= last) {
            let is_renewed = old.is_disjoint(&blocks_of_log(&files));
            ensure!(is_renewed, Undo, "host {host} has a block of its log from before the erasure in batch {last}");
        }
        // The sum of several stripes can have the bytes of a value by chance. The stripes themselves are searched.
        files.retain(|(name, bytes)| !name.contains("parity-") || bytes.len() < STRIPE_BYTES);
        for (seq, value) in history.erased().iter().filter(|(seq, _)| *seq <= last) {
            let value = without_generation(value);
            let trace = &value[..value.len().min(SEARCHED_BYTES)];
            let found = files.iter().find(|(_, bytes)| bytes.windows(trace.len()).any(|it| it == trace));
            let name = found.map(|(name, _)| name);
            ensure!(found.is_none(), Undo, "host {host} has in {name:?} the value that batch {seq} has erased");
        }
        let is_stored = files.iter().any(|(name, _)| name.starts_with(synod_storage::RECORDS_PREFIX));
        self.count(if is_stored { "purges of a state on disk" } else { "purges of a state in memory" });
        self.erasures.searched.push((host, last));
        Ok(())
    }
}

/// The names and the contents of all files. They are read from a copy, so that no planned fault of the disk is used up.
fn read_files(disk: &MemoryDisk) -> Vec<(String, Vec<u8>)> {
    let copy = disk.fork();
    let read = |name: String| {
        let file = copy.open(&name).ok()?;
        let mut bytes = vec![0; usize::try_from(file.length().ok()?).ok()?];
        file.read_at(0, &mut bytes).ok().map(|()| (name, bytes))
    };
    copy.list().unwrap_or_default().into_iter().filter_map(read).collect()
}

/// The digests of the blocks of the log that are not empty, whether they are in use or not.
fn blocks_of_log(files: &[(String, Vec<u8>)]) -> BTreeSet<Digest> {
    let of_log = files.iter().filter(|(name, _)| name.starts_with("log-"));
    let blocks = of_log.flat_map(|(_, bytes)| bytes.chunks(BLOCK_BYTES));
    blocks.filter(|block| **block != [0; BLOCK_BYTES]).map(|block| Digest::of("a block of a log", block)).collect()
}
