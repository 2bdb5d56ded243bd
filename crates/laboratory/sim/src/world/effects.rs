//! Performs the effects of a step: they pass the driver in order, and then change the world.
//!
//! A replica may crash between any two of them. What the gate holds back is lost then.

use super::Sighting;
use super::damage::flip;
use super::memory::Flip;
use super::node::{LOG_FILES, Node, log_error};
use super::records::RecordSummary;
use super::{Action, World};
use crate::checkers::{Account, Rule, Views, Violation, accuses, repeats, weigh};
use crate::counters::Count;
use crate::draw::between;
use crate::scenario::{EngineError, Scenario};
use crate::transcript::{Event, Location};
use std::collections::BTreeSet;
use std::time::Duration;
use synod_driver::Output;
use synod_kernel::ReplicaId;
use synod_kernel::gate::LogCommand;
use synod_kernel::process::{Completion, Effect, Input, Outbox, Process};
use synod_kernel::process::{Memory, Message, Record};
use synod_storage::{Disk, RECORDS_PREFIX};
use synod_testkit::adversary::Adversary;
use synod_testkit::chooser::Chooser;

/// Every n-th look at a replica measures its memory: what has grown too much is still there at the next one.
const WEIGH_EVERY: u64 = 4;
/// Every n-th look measures its log and counts its files.
const COUNT_EVERY: u64 = 16;

/// If steps are repeated on a copy, the first ones all are, and then every n-th: copying a replica with much state
/// takes longer than its steps.
const REPEATS_FIRST: u64 = 5_000;
const REPEAT_EVERY: u64 = 64;

impl<S: Scenario> World<S> {
    /// Gives an input to a replica that is up, and performs the effects.
    pub(super) fn step(
        &mut self,
        at: ReplicaId,
        input: Input<S::Process>,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        let steps = self.counters.get(Count::Steps);
        let is_repeated =
            self.setting.options.repeat_steps && (steps < REPEATS_FIRST || steps.is_multiple_of(REPEAT_EVERY));
        match &mut self.nodes[at.index()] {
            Node::Honest(honest) => {
                let Some(running) = honest.running.as_mut() else { return Ok(()) };
                running.driver.set_time(Duration::from_micros(self.now));
                if let Input::Start { executed: seq, .. } | Input::Done(Completion::Installed { seq, .. }) = &input {
                    self.checkers.prerequisites.adopted(at, *seq);
                }
                let had_forgotten = running.driver.process().has_forgotten();
                let before = is_repeated.then(|| (running.driver.process().clone(), input.clone()));
                let news = match self.take_step(at, input) {
                    Ok(news) => news,
                    Err(Violation { sentence, .. }) => {
                        self.outbox = Outbox::default();
                        self.refuse(at, sentence);
                        return Ok(());
                    }
                };
                self.counters.add(Count::Steps);
                self.check_late_offers(at)?;
                self.check_old_copy(at, choose)?;
                self.observe_trace(at)?;
                let is_honest = self.is_honest(at);
                let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(()) };
                let Some(running) = honest.running.as_mut() else { return Ok(()) };
                let has_forgotten = running.driver.process().has_forgotten();
                if news.has_forgotten {
                    honest.memory = Memory::Lost;
                    self.counters.add(Count::Forgot);
                }
                let highest_before = self.checkers.views.highest();
                if is_honest {
                    let seen = if has_forgotten { Views::seen_forgetful } else { Views::seen };
                    self.violations.record(seen(&mut self.checkers.views, at, running.driver.status().view))?;
                }
                if let Some((process, input)) = before {
                    self.counters.add(Count::Repeats);
                    self.violations.record(repeats(at, process, input, running.driver.process(), &self.outbox))?;
                }
                if self.checkers.views.highest() > highest_before {
                    self.check_turn()?;
                }
                self.follow(at, choose)?;
                if let Some(running) = self.nodes[at.index()].running()
                    && had_forgotten
                    && !has_forgotten
                    && is_honest
                {
                    running.accounts.push(Account::RecoveryFinished(running.proved.clone()));
                }
            }
            Node::Byzantine(_) => {
                self.sight_truth(at, &input);
                self.adversary.step(&mut self.byzantine, at, input, choose, &mut self.outbox);
                for effect in self.outbox.take() {
                    self.act(at, effect, choose)?;
                }
            }
        }
        Ok(())
    }

    /// Performs the effects of an honest replica's step, until it crashes.
    pub(super) fn follow(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        for effect in self.outbox.take() {
            if !self.burn(at, choose)? {
                return Ok(());
            }
            self.admit(at, effect, choose)?;
        }
        Ok(())
    }

    /// Tells an honest replica that it will be shut down.
    pub(super) fn transfer_leadership(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        running.driver.hand_over(&mut self.outbox);
        self.note(Location::Replica(at), Event::World("ENDS SOON", String::new()));
        self.follow(at, choose)
    }

    /// Counts an effect towards a planned crash. Returns whether the replica is still up.
    fn burn(&mut self, at: ReplicaId, choose: &mut dyn Chooser) -> Result<bool, Violation> {
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(true) };
        match &mut honest.fuse {
            Some(0) => {
                self.counters.add(Count::CrashesInStep);
                self.crash(at, "between two effects", choose);
            }
            Some(left) => *left -= 1,
            None => {}
        }
        Ok(self.nodes[at.index()].running().is_some())
    }

    fn admit(&mut self, at: ReplicaId, effect: Effect<S::Process>, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if let Effect::Send { message: Message::Vow(vow), .. } | Effect::Persist(Record::Vow(vow)) = &effect {
            self.sight(|_| Sighting::Decided(at, Message::Vow(vow.clone())));
        }
        let summary = if self.is_honest(at) { self.check_records(at, &effect)? } else { RecordSummary::default() };
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        let output = running.driver.admit(effect);
        self.observe_trace(at)?;
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        let command = match output {
            Some(Output::Effect { effect, .. }) => return self.act(at, effect, choose),
            Some(Output::Log(command)) => command,
            Some(Output::Rewrite(rewrite)) => rewrite.to_command(),
            None => return Ok(()),
        };
        running.accounts.extend(summary.accounts);
        let finding = match command {
            LogCommand::Append(_) => {
                self.checkers.disks.written(at, summary.weight);
                self.checkers.prerequisites.written(at, summary.prerequisites);
                self.checkers.held_batches.written(at, &summary.batches)
            }
            LogCommand::Replace(_) => {
                self.checkers.disks.replaced(at, summary.weight);
                self.checkers.prerequisites.replacing(at, summary.prerequisites);
                self.checkers.held_batches.replaced(at, &summary.batches)
            }
        };
        self.violations.record(finding)?;
        self.write_log(at, command, choose)
    }

    fn write_log(&mut self, at: ReplicaId, command: LogCommand, choose: &mut dyn Chooser) -> Result<(), Violation> {
        let command = match command {
            LogCommand::Append(mut record) if self.flips(at, Flip::Record) => {
                flip(&mut record, choose);
                LogCommand::Append(record)
            }
            LogCommand::Append(_) | LogCommand::Replace(_) => command,
        };
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        let log = &mut running.log;
        let vows = &mut self.checkers.vows;
        let damage = &mut self.checkers.damage;
        let prerequisites = &mut self.checkers.prerequisites;
        let done = match &command {
            LogCommand::Append(record) => {
                vows.written(at, record);
                damage.written(at);
                log.append(record)
            }
            // Everything before it is durable first.
            LogCommand::Replace(records) => log.sync().and_then(|_| {
                vows.synced(at);
                prerequisites.synced(at);
                vows.replacing(at, records.iter().map(Vec::as_slice));
                log.replace_all(records)
            }),
        };
        if let Err(error) = done {
            return self.broken(at, log_error(&error), choose);
        }
        let must_sync = !std::mem::replace(&mut running.syncing, true);
        if let LogCommand::Replace(records) = &command {
            vows.replaced(at);
            prerequisites.replaced(at);
            damage.replaced(at, records.len());
            self.counters.add(Count::Compactions);
            self.note(Location::Replica(at), Event::Compacted(records.len()));
        }
        if must_sync {
            let life = self.nodes[at.index()].life();
            let latency = between(choose, "sync", self.setting.options.speed.sync_min, self.sync_max(at));
            self.schedule.plan(self.now + latency, Action::Sync { at, life });
        }
        Ok(())
    }

    /// Handles a failure of a replica's disk or service: if the machine was switched off, the replica crashed.
    pub(super) fn broken(
        &mut self,
        at: ReplicaId,
        error: EngineError,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        match error {
            EngineError::PowerOff => {
                self.counters.add(Count::CrashesInDisk);
                self.crash(at, "in the middle of a disk operation", choose);
                Ok(())
            }
            EngineError::Broken(why) if self.disk_failed(at) => {
                self.counters.add(Count::DiskFailures);
                self.note(Location::Replica(at), Event::World("STOPS", why));
                self.crash(at, "because its disk failed", choose);
                Ok(())
            }
            EngineError::Broken(why) if self.has_damaged_records == Some(at) && why.contains(RECORDS_PREFIX) => {
                self.note(Location::Replica(at), Event::World("STOPS", why));
                self.crash(at, "to open its damaged state anew", choose);
                Ok(())
            }
            EngineError::Broken(why) if self.setting.options.frail.contains(&at) => {
                self.refuse(at, why);
                Ok(())
            }
            // The tasks of a faulty replica need not make sense, as when two copies of a replica share one service.
            EngineError::Broken(_) if !self.is_sound(at) => {
                if let Some(body) = self.nodes[at.index()].body() {
                    body.ended = true;
                }
                Ok(())
            }
            EngineError::Broken(why) => {
                self.violations.record(Err(Violation::of(Rule::Recovery, format!("replica {at} stopped: {why}"))))
            }
        }
    }

    /// The log is synced, and the effects that waited for it are performed.
    pub(super) fn on_sync(&mut self, at: ReplicaId, life: u64, choose: &mut dyn Chooser) -> Result<(), Violation> {
        if self.nodes[at.index()].life() != life {
            return Ok(());
        }
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        running.syncing = false;
        if let Err(error) = running.log.sync() {
            return self.broken(at, log_error(&error), choose);
        }
        let commanded = running.driver.gate().commanded();
        running.driver.set_time(Duration::from_micros(self.now));
        let has_recovered = running.driver.durable(commanded);
        self.checkers.vows.synced(at);
        self.checkers.prerequisites.synced(at);
        self.checkers.damage.synced(at);
        let proofs = std::mem::take(&mut running.written);
        let executed = std::mem::take(&mut running.executed);
        let accepted = std::mem::take(&mut running.accepted);
        let accounts = std::mem::take(&mut running.accounts);
        self.observe_trace(at)?;
        if has_recovered {
            self.remove_marker(at);
        }
        self.perhaps_back_up(at);
        self.check_proofs(at, &proofs)?;
        self.check_accepted(at, &accepted)?;
        self.check_accounts(at, &accounts)?;
        for (batch, completion) in &executed {
            self.check_completion(at, batch.as_ref(), completion)?;
        }
        self.answer_queries(at, choose)?;
        self.note(Location::Replica(at), Event::Synced(commanded));
        while let Some(Output::Effect { effect, .. }) =
            self.nodes[at.index()].running().and_then(|running| running.driver.release())
        {
            if !self.burn(at, choose)? {
                return Ok(());
            }
            self.act(at, effect, choose)?;
        }
        Ok(())
    }

    /// Performs an effect that passed the gate.
    fn act(&mut self, at: ReplicaId, effect: Effect<S::Process>, choose: &mut dyn Chooser) -> Result<(), Violation> {
        match effect {
            Effect::Send { to, message } => self.send(at, to, message, choose),
            Effect::Forward { to, request } => self.send_request(self.sender_of(at, &request), to, request, choose),
            Effect::Reply { to, reply } => {
                self.check_speculative_answer(at, &reply)?;
                self.send_reply(at, to, reply, choose)
            }
            Effect::Arm { timer, after } => {
                self.arm(at, timer, after);
                Ok(())
            }
            Effect::Disarm(timer) => {
                if let Some(body) = self.nodes[at.index()].body() {
                    body.timers.remove(&timer);
                }
                Ok(())
            }
            Effect::Ask(task) => {
                self.ask(at, task, choose);
                Ok(())
            }
            Effect::Applied(rule) => {
                if matches!(self.nodes[at.index()], Node::Honest(_)) {
                    *self.rules.entry(rule).or_default() += 1;
                    self.transcript.applied(rule);
                }
                Ok(())
            }
            // The transcript already has the rules; notes are for drivers that do not see them.
            Effect::Note(_) => Ok(()),
            // The gate turned those of honest replicas into log commands; a corrupted replica has no log.
            Effect::Persist(_) | Effect::Compact(_) => Ok(()),
        }
    }

    fn arm(&mut self, at: ReplicaId, timer: <S::Process as Process>::Timer, after: Duration) {
        let ticket = self.next_ticket();
        let life = self.nodes[at.index()].life();
        let Some(body) = self.nodes[at.index()].body() else { return };
        body.timers.insert(timer, ticket);
        let micros = i64::try_from(after.as_micros()).unwrap_or(i64::MAX / 2_000_000);
        let skewed = micros.saturating_add(micros.saturating_mul(self.skews[at.index()]) / 1_000_000).max(1);
        if self.is_honest(at) {
            self.checkers.latency.armed(at, skewed.unsigned_abs());
        }
        self.schedule.plan(self.now.saturating_add(skewed.unsigned_abs()), Action::Fire { at, life, timer, ticket });
    }

    pub(super) fn on_fire(
        &mut self,
        at: ReplicaId,
        life: u64,
        timer: <S::Process as Process>::Timer,
        ticket: u64,
        choose: &mut dyn Chooser,
    ) -> Result<(), Violation> {
        if self.nodes[at.index()].life() != life {
            return Ok(());
        }
        let Some(body) = self.nodes[at.index()].body() else { return Ok(()) };
        if body.timers.get(&timer) != Some(&ticket) {
            return Ok(());
        }
        body.timers.remove(&timer);
        self.note(Location::Replica(at), Event::Fired(timer));
        self.checkers.late_offers.waited(at);
        self.step(at, Input::Timeout(timer), choose)?;
        self.look_at(at)
    }

    /// Passes the status of a replica to the checkers.
    pub(super) fn look_at(&mut self, at: ReplicaId) -> Result<(), Violation> {
        let accepted = self.accepted_max();
        let Node::Honest(honest) = &mut self.nodes[at.index()] else { return Ok(()) };
        let Some(running) = &honest.running else { return Ok(()) };
        let status = running.driver.status();
        if status.view > honest.view {
            honest.view = status.view;
            self.counters.add(Count::ViewChanges);
        }
        honest.looks += 1;
        if honest.looks.is_multiple_of(WEIGH_EVERY) {
            let payloads = &self.checkers.payloads[at.index()];
            let results = payloads.results_max(self.scenario.reply_bytes(), accepted);
            // Corrupted replicas sign requests too, of which the world learns when they arrive or are ordered.
            let asked = payloads.arrived().max(self.asked + self.checkers.reference.seized());
            let max = self.scenario.weight_max(&self.setting, asked) + results;
            let weighed = weigh(at, running.driver.process(), max);
            self.violations.record(weighed)?;
        }
        let counts = honest.looks.is_multiple_of(COUNT_EVERY);
        if !self.is_honest(at) {
            // Its accusations may come from a damaged record.
            return Ok(());
        }
        if counts {
            self.look_at_disk(at)?;
        }
        let finding = accuses(at, &status.accused, |id| self.is_honest(id));
        self.violations.record(finding)
    }

    /// Reports what an honest replica has on its disk to the checkers.
    pub(super) fn look_at_disk(&mut self, at: ReplicaId) -> Result<(), Violation> {
        let Node::Honest(honest) = &self.nodes[at.index()] else { return Ok(()) };
        let Ok(names) = honest.disk.list() else { return Ok(()) };
        // A checkpoint and its parity count as one. The number of files with records depends on the state.
        let counted = names.iter().filter(|name| !name.starts_with(RECORDS_PREFIX));
        let files: BTreeSet<String> = counted.map(|name| name.replace("parity-", "checkpoint-")).collect();
        let others = LOG_FILES.saturating_add(self.scenario.files_max(&self.setting));
        let disks = &self.checkers.disks;
        let findings =
            [disks.weigh(at, self.scenario.log_max(&self.setting)), disks.count(at, files.len() as u64, others)];
        for finding in findings {
            self.violations.record(finding)?;
        }
        Ok(())
    }
}
