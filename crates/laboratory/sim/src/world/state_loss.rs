//! Lost states: the checkpoints of an honest replica are damaged while it is down.
//!
//! It has to notice that when it starts. Its operator then does what the error message says: the checkpoint files are
//! moved away and the log stays. So the replica is still bound by all its vows, and fetches the state from the others,
//! some of which may be faulty. Unlike a frail replica it has to follow every rule.
//!
//! The records of a state on disk are read only when they are needed, so there the replica notices later, and repairs
//! its state by itself.

use super::World;
use super::damage::{Damage, change, flip};
use super::node::Node;
use crate::checkers::{Rule, Violation, liars};
use crate::counters::Count;
use crate::draw::{chance, pick};
use crate::scenario::{Booted, Engine, Scenario};
use crate::transcript::{Event, Location};
use synod_kernel::ReplicaId;
use synod_storage::{Disk, RECORDS_PREFIX, try_read};
use synod_testkit::chooser::{Chooser, Seeded};
use synod_testkit::disk::MemoryDisk;

/// The checkpoint files on a disk.
pub(super) fn checkpoints(disk: &MemoryDisk) -> Vec<String> {
    disk.list().unwrap_or_default().into_iter().filter(|name| name.starts_with("checkpoint-")).collect()
}

/// Removes these files from the disk of a replica that is down, so that no power cut brings them back.
pub(super) fn remove_durably(disk: &MemoryDisk, names: &[String]) {
    const OBEYS: &str = "a disk that is not in use does as it is told";
    for name in names {
        disk.remove(name).expect(OBEYS);
    }
    disk.sync_dir().expect(OBEYS);
}

/// Whether this file has the parity of a checkpoint.
pub(super) fn is_parity(name: &str) -> bool {
    name.starts_with("parity-")
}

/// The files of a state on disk: those with parity, and those with records.
fn record_files(disk: &MemoryDisk) -> (Vec<String>, Vec<String>) {
    let names = disk.list().unwrap_or_default().into_iter().filter(|name| name.starts_with(RECORDS_PREFIX));
    names.partition(|name| name.contains("parity-"))
}

impl<S: Scenario> World<S> {
    /// How many more replicas may stay down although one has lost its state. None if already that is one too many.
    ///
    /// Enough replicas must still have the state to vouch for it: of those that made the checkpoint stable, as many as
    /// this may be faulty or down. And in a cluster without Byzantine faults, where no certificate proves what was
    /// chosen, the replicas that still know their votes must be a quorum.
    pub(super) fn spare_states(&self) -> Option<usize> {
        let options = &self.setting.options;
        let members = &options.membership;
        let gone = options.corrupt.len() + options.frail.len();
        let holders = members.strong().checked_sub(gone + 1 + self.scenario.vouchers(members))?;
        if liars(members) > 0 {
            return Some(holders);
        }
        let voters = (usize::from(members.size()) - 1).checked_sub(gone + members.strong())?;
        Some(holders.min(voters))
    }

    /// Perhaps damages the checkpoints of an honest replica that is down and about to start.
    ///
    /// # Errors
    /// If it would not notice, and start from another state.
    pub(super) fn perhaps_lose_state(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let is_another =
            self.without_state.is_some_and(|without_state| without_state != at) || self.must_stay_whole(at);
        if self.healed || !self.is_honest(at) || is_another || self.spare_states().is_none() {
            return Ok(());
        }
        if !chance(choose, "damaged state", self.setting.options.faults.damage) {
            return Ok(());
        }
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        let disk = honest.disk.clone();
        let names = checkpoints(&disk);
        if names.is_empty() {
            return Ok(());
        }
        if self.perhaps_damage_records(at, &disk, choose) {
            return Ok(());
        }
        let copy = disk.fork();
        let name = &names[choose.choose("file", names.len())];
        let damage = pick(choose, "kind of damage", &[Damage::Flip, Damage::Astray, Damage::Lost, Damage::Cut]);
        let mut how = "";
        let mut is_same = true;
        copy.edit(name, |bytes| {
            let before = bytes.clone();
            how = change(damage, bytes, None, choose);
            is_same = before == *bytes;
        });
        if is_same {
            return Ok(());
        }
        // In half of the runs its parity is lost, too.
        if self.setting.options.seed % 4 < 2 {
            for name in copy.list().unwrap_or_default() {
                if is_parity(&name) {
                    drop(copy.remove(&name));
                }
            }
        }
        if let Ok(Booted { executed, state, .. }) = self.scenario.engine(&self.setting, at, copy) {
            // Perhaps the damaged file was repaired, or a crash left it behind and nobody needs it.
            let sound = self.scenario.engine(&self.setting, at, disk.fork());
            if sound.is_ok_and(|sound| (sound.executed, sound.state) == (executed, state)) {
                return Ok(());
            }
            let sentence = format!("replica {at} would start from {state} after {executed}, though {name} {how}");
            return self.violations.record(Err(Violation::of(Rule::NoticedDamage, sentence)));
        }
        let why = format!("{name} {how}");
        self.lose_state(at, &why);
        Ok(())
    }

    /// Flips a bit of a state on disk in a copy of a replica's disk, and reads every key of the copy. In the run itself
    /// a merge mostly finds a damaged record before a client asks for one of its keys.
    ///
    /// # Errors
    /// If a read neither fails nor gives the right value.
    pub(super) fn try_damaged_records(&mut self, at: ReplicaId) -> Result<(), Violation> {
        // A failed read unwinds, which the simulator in a browser cannot do. The run is the same without this trial.
        if cfg!(panic = "abort") {
            return Ok(());
        }
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        let copy = honest.disk.fork();
        let (parity, names) = record_files(&copy);
        let Some(name) = names.last() else { return Ok(()) };
        copy.edit(name, |bytes| flip(bytes, &mut Seeded::new(self.now)));
        // With its parity the file could be repaired, and the read would prove nothing.
        for name in &parity {
            drop(copy.remove(name));
        }
        let opened = [honest.disk.fork(), copy].map(|disk| self.scenario.engine(&self.setting, at, disk));
        let [Ok(sound), Ok(damaged)] = opened else { return Ok(()) };
        let is_misread = || {
            let sound = sound.engine.state()?;
            let damaged = damaged.engine.state()?;
            let differs = |key: &[u8]| damaged.map().value(key) != sound.map().value(key);
            Some(sound.map().scan(&[], None).any(|(key, _)| differs(&key)))
        };
        if sound.state != damaged.state || !matches!(try_read(is_misread), Ok(Some(true))) {
            return Ok(());
        }
        let sentence = format!("replica {at} would read a wrong value if a bit of {name} were flipped");
        self.violations.record(Err(Violation::of(Rule::NoticedDamage, sentence)))
    }

    /// Perhaps damages a file of a state on disk. The replica notices that only when it reads there, and must not
    /// answer anything wrong until then or afterwards.
    fn perhaps_damage_records(&mut self, at: ReplicaId, disk: &MemoryDisk, choose: &mut dyn Chooser) -> bool {
        let (parity, names) = record_files(disk);
        if names.is_empty() || choose.choose("records", 4) == 0 {
            return false;
        }
        // The newest file has the most records that are still needed.
        let name = &names[names.len() - 1 - choose.choose("file", names.len().min(2))];
        let damage = pick(choose, "kind of damage", &[Damage::Flip, Damage::Lost, Damage::Cut]);
        let mut how = "";
        disk.edit(name, |bytes| how = change(damage, bytes, None, choose));
        // In half of the runs the parity is lost, too.
        if self.setting.options.seed % 4 < 2 {
            for name in &parity {
                drop(disk.remove(name));
            }
        }
        self.without_state = Some(at);
        self.has_damaged_records = Some(at);
        self.counters.add(Count::LostStates);
        self.note(Location::Replica(at), Event::World("DAMAGE", format!("{name} {how}")));
        true
    }

    /// Moves the checkpoints of an honest replica that is down away, for this reason. Its log stays.
    ///
    /// # Panics
    /// If its disk fails, which no fault plans at this time.
    pub fn lose_state(&mut self, at: ReplicaId, why: &str) {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return };
        if honest.running.is_some() {
            return;
        }
        remove_durably(&honest.disk, &checkpoints(&honest.disk));
        self.without_state = Some(at);
        self.counters.add(Count::LostStates);
        self.note(Location::Replica(at), Event::World("NO STATE", format!("{why}: its checkpoints are moved away")));
    }
}
