//! Rounds: periods of virtual time, each with its own partition of all replicas into blocks.
//!
//! A round ends when its time is over, and not when views change, because the world knows no views; rounds must be long
//! enough for views to change in them. Honest replicas of different blocks cannot reach each other. The adversary
//! decides which of the cores of a corrupted replica belongs to which block, and has to respect the partition itself.
//! Clients reach every replica.

use super::{Action, World};
use crate::counters::Count;
use crate::scenario::Scenario;
use crate::transcript::{Event, Location};
use synod_kernel::ReplicaId;
use synod_testkit::adversary::{Adversary, Parting};
use synod_testkit::chooser::Chooser;

impl<S: Scenario> World<S> {
    /// Begins the first round, if there are any, before any replica starts.
    pub(super) fn begin_rounds(&mut self, choose: &mut dyn Chooser) {
        if self.setting.options.rounds.count > 0 {
            self.on_round(choose);
        }
    }

    /// Begins the next round, or ends the last one.
    pub(super) fn on_round(&mut self, choose: &mut dyn Chooser) {
        let rounds = self.setting.options.rounds.clone();
        if self.healed || self.rounds > rounds.count {
            return;
        }
        self.rounds += 1;
        if self.rounds > rounds.count {
            self.part(1, choose);
            self.note(Location::World, Event::World("ROUNDS", "are over".to_owned()));
            return;
        }
        let until = self.now + rounds.length;
        let (parting, byzantine) = self.part(rounds.blocks, choose);
        self.network.part(until, |endpoint| {
            let id = u16::try_from(endpoint).ok().map(ReplicaId::new);
            id.and_then(|id| parting.of(id))
        });
        self.schedule.plan(until, Action::Round);
        let honest = self.setting.options.membership.replicas().filter_map(|id| Some((id, parting.of(id)?)));
        let mut everybody: Vec<(ReplicaId, usize)> = honest.chain(byzantine).collect();
        everybody.sort_unstable();
        let blocks: Vec<String> = (0..parting.blocks()).map(|block| names(&everybody, block)).collect();
        let blocks: Vec<&str> = blocks.iter().map(String::as_str).filter(|names| !names.is_empty()).collect();
        self.counters.add_many(Count::Partitions, u64::from(blocks.len() > 1));
        let text = format!("{} of {}: {}", self.rounds, rounds.count, blocks.join(" | "));
        self.note(Location::World, Event::World("ROUND", text));
    }

    /// Ends the partition of the present round.
    pub(super) fn end_rounds(&mut self, choose: &mut dyn Chooser) {
        if (1..=self.setting.options.rounds.count).contains(&self.rounds) {
            self.part(1, choose);
        }
    }

    /// Draws the block of each honest replica, and lets the adversary place its own.
    fn part(&mut self, blocks: usize, choose: &mut dyn Chooser) -> (Parting, Vec<(ReplicaId, usize)>) {
        let options = &self.setting.options;
        let honest = options.membership.replicas().filter(|id| !options.corrupt.contains(id));
        let parting = Parting::draw(blocks, honest, choose);
        let byzantine = self.adversary.parted(&self.byzantine, &parting, choose);
        (parting, byzantine)
    }
}

/// The replicas in a block. A corrupted replica with two cores there is named twice.
fn names(everybody: &[(ReplicaId, usize)], block: usize) -> String {
    let inside = everybody.iter().filter(|(_, of)| *of == block);
    let names: Vec<String> = inside.map(|(id, _)| format!("r{id}")).collect();
    names.join(" ")
}
