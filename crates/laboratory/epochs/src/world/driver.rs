//! Drives the instance of a host: its frames, its log, its timers and its executor. It may crash at every effect.

use super::host::Process;
use super::{Chore, End, Event, Frame, HandoverFrame, World, epoch_of};
use crate::checker::{ExecutedBatch, Verdict, ensure, of_vows};
use crate::instance::{Output, Stimulus, receive};
use bytes::Bytes;
use std::time::Duration;
use synod_kernel::gate::LogCommand;
use synod_kernel::process::Memory;
use synod_kernel::{Address, Completion, Encode, ReplicaId, Request, Target, Task};
use synod_sim::checkers::{Observation, Vows};
use synod_storage::Performed;
use synod_storage::log::{Log, LogError};
use synod_testkit::disk::MemoryDisk;

/// How long a task takes, at most, in microseconds.
const TASK_MAX: u64 = 300;
/// How many messages the liars of a run receive from each other, at most. Each liar has an adversary of its own and
/// takes the other liars for correct. Two attacks that answer a message with several messages would thus multiply each
/// other's messages without end, because simulated links and processors have no limit.
const MESSAGES_BETWEEN_LIARS_MAX: u64 = 20_000;

impl World {
    pub(super) fn on_frame(&mut self, host: usize, from: End, epoch: usize, frame: Frame) -> Verdict {
        let Some(process) = &mut self.hosts[host].process else { return Ok(()) };
        let own = epoch_of(process.coordinator.chain());
        let sender = match from {
            End::Host(peer) => self.plan.seat(epoch, peer).map(|(position, _)| ReplicaId::new(position)),
            End::Client(_) => None,
        };
        match (frame, from, sender) {
            (Frame::Question(frame), ..) => self.on_question(host, from, frame),
            (Frame::Answer(HandoverFrame { ticket, address, key, bytes }), ..) => {
                self.hear(host, &address, ticket, Some((key, bytes)))
            }
            (frame, ..) if epoch != own => {
                if epoch > own {
                    process.coordinator.see_later_epoch(Duration::from_micros(self.now));
                }
                self.on_other_epoch(host, from, frame)
            }
            (Frame::Message(bytes), End::Host(peer), Some(from)) => {
                if !self.is_correct(host) && !self.is_correct(peer) {
                    self.messages_between_liars += 1;
                    if self.messages_between_liars > MESSAGES_BETWEEN_LIARS_MAX {
                        self.count("messages dropped between liars");
                        return Ok(());
                    }
                }
                let is_taken = self.try_step(host, Stimulus::Frame { from, bytes })?;
                ensure!(is_taken || !self.is_correct(peer), Assertions, "host {host} refuses a message of host {peer}");
                Ok(())
            }
            (Frame::Request(client, bytes), ..) => self.on_request(host, Address::Client(client), bytes),
            (Frame::Forwarded(bytes), _, Some(peer)) => self.on_request(host, Address::Replica(peer), bytes),
            (Frame::Query(bytes), End::Client(client), _) => self.on_query(host, client, bytes),
            _ => Ok(()),
        }
    }

    /// Drops a frame of another epoch. A liar could pass it on under a new header, so its votes must not verify.
    fn on_other_epoch(&mut self, host: usize, from: End, frame: Frame) -> Verdict {
        self.count("frames of another epoch");
        if let (Frame::Message(bytes), Some(running)) = (frame, self.hosts[host].running()) {
            let counts = running.instance.is_convinced_by(bytes, &self.referee);
            ensure!(!counts, Departure, "a vote of another epoch is valid at host {host}");
        } else if let End::Client(_) = from {
            self.send(End::Host(host), from, epoch_of(&self.hosts[host].chain), Frame::Later);
        }
        Ok(())
    }

    fn on_request(&mut self, host: usize, from: Address, bytes: Bytes) -> Verdict {
        let admits_all = self.weather.admits_any_key || !self.is_correct(host);
        let cluster = self.hosts[host].chain.current().clone();
        let Some(Process { coordinator, suspended_rate, running: Some(_), .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        let Some(request) = receive::<Request>(bytes, cluster.scope(), &self.referee) else { return Ok(()) };
        let client = request.key().client;
        let is_limited = !admits_all && coordinator.directory().is_suspended(client);
        if is_limited && !suspended_rate.takes(from, client, request.size(), Duration::from_micros(self.now)) {
            self.count("requests of suspended clients dropped");
            return Ok(());
        }
        if admits_all || coordinator.directory().serves(client) {
            return self.step(host, Stimulus::Request { from, request });
        }
        self.count("requests that were not admitted");
        Ok(())
    }

    pub(super) fn step(&mut self, host: usize, stimulus: Stimulus) -> Verdict {
        self.try_step(host, stimulus).map(drop)
    }

    /// Gives an input to the instance, if there is one, and performs the effects. Returns false if it is refused.
    fn try_step(&mut self, host: usize, stimulus: Stimulus) -> Result<bool, crate::checker::Violation> {
        let Some(running) = self.hosts[host].running_mut() else { return Ok(true) };
        let Some(outputs) = running.instance.step(stimulus, self.now, &self.referee) else { return Ok(false) };
        let epoch = running.epoch;
        for output in outputs {
            if !matches!(output, Output::Traced(_) | Output::Broken(_)) && !self.survives_effect(host) {
                break;
            }
            self.perform(host, epoch, output)?;
        }
        Ok(true)
    }

    fn perform(&mut self, host: usize, epoch: usize, output: Output) -> Verdict {
        let from = End::Host(host);
        let is_correct = self.is_correct(host);
        let Some(running) = self.hosts[host].running_mut() else { return Ok(()) };
        let id = running.id;
        let vows = &mut self.checker.vows[epoch];
        match output {
            Output::Traced(events) => {
                for event in events {
                    self.checker.specification.observe(epoch, Observation::Traced { at: id, event })?;
                }
            }
            Output::Broken((rule, sentence)) => return Err((rule, format!("host {host}: {sentence}"))),
            Output::Marker(memory) => {
                self.hosts[host].memory = memory;
                if memory == Memory::Kept {
                    self.note(from, "recoveries from a lost log", "");
                }
            }
            Output::Begun => {
                if let Some(process) = &mut self.hosts[host].process {
                    process.coordinator.note_epoch_seen();
                }
            }
            Output::Log(command) => {
                let written = write_log(&mut running.log, vows, id, &command);
                if let Err(error) = written {
                    return self.on_disk_error(host, &error);
                }
                if !std::mem::replace(&mut running.is_syncing, true) {
                    self.plan_chore(host, Chore::Sync, self.weather.sync_max);
                }
            }
            Output::Send { to, bytes, vow } => {
                if is_correct && let Some((promise, record)) = vow {
                    of_vows(vows.sent_promise(id, promise, &promise, &record), epoch)?;
                }
                for position in 0..self.plan.shapes[epoch].members.len() {
                    let is_meant = match to {
                        Target::One(id) => id.index() == position,
                        Target::Others => self.plan.shapes[epoch].members[position].host != host,
                    };
                    if is_meant {
                        self.send_to_member(from, epoch, position, Frame::Message(bytes.clone()));
                    }
                }
            }
            Output::Forward { to, request } => {
                self.send_to_member(from, epoch, to.index(), Frame::Forwarded(request.to_bytes().into()));
            }
            Output::Reply { to, reply } => {
                if let Some(client) = self.users.iter().position(|user| user.id == to) {
                    self.send(from, End::Client(client), epoch, Frame::Reply(reply.to_bytes().into()));
                }
            }
            Output::Arm { ticket, after } => {
                let instance = running.number;
                let delay = u64::try_from(after.as_micros()).unwrap_or(u64::MAX);
                self.after(delay.max(1), Event::Chore { host, instance, chore: Chore::Fire(ticket) });
            }
            Output::Ask(task, position) => self.ask_executor(host, task, position),
        }
        Ok(())
    }

    fn ask_executor(&mut self, host: usize, task: Task, position: u64) {
        let Some(Process { executor, running: Some(running), .. }) = &mut self.hosts[host].process else { return };
        let has_read = running.read_ahead.offer(executor.service(), &task);
        running.tasks.push_back((task, position));
        if has_read {
            self.count("batches read ahead");
        }
        self.plan_chore(host, Chore::Work, TASK_MAX);
    }

    pub(super) fn plan_chore(&mut self, host: usize, chore: Chore, delay_max: u64) {
        let Some(instance) = self.hosts[host].running().map(|running| running.number) else { return };
        let delay = self.dice.between(1, delay_max);
        self.after(delay, Event::Chore { host, instance, chore });
    }

    pub(super) fn on_chore(&mut self, host: usize, instance: u64, chore: Chore) -> Verdict {
        if self.hosts[host].running().is_none_or(|running| running.number != instance) {
            return Ok(());
        }
        match chore {
            Chore::Fire(ticket) => return self.step(host, Stimulus::Timeout(ticket)),
            Chore::Sync => self.on_sync(host)?,
            Chore::Work => self.on_work(host)?,
            Chore::Save => self.on_save(host)?,
            Chore::Try => self.on_trial(host)?,
            Chore::ExpireReads | Chore::Report => {}
        }
        self.wake_reporter(host)?;
        self.answer_reads(host)
    }

    fn on_sync(&mut self, host: usize) -> Verdict {
        let Some(running) = self.hosts[host].running_mut() else { return Ok(()) };
        if let Err(error) = running.log.sync() {
            return self.on_disk_error(host, &error);
        }
        self.checker.vows[running.epoch].synced(running.id);
        let durable = running.instance.commanded();
        running.durable = durable;
        running.is_syncing = false;
        self.confirm(host)?;
        self.step(host, Stimulus::Durable(durable))
    }

    /// Tells the checker of the executions that a crash can no longer undo.
    fn confirm(&mut self, host: usize) -> Verdict {
        let is_correct = self.is_correct(host);
        let Some(running) = self.hosts[host].running_mut() else { return Ok(()) };
        let count = running.tentative.iter().take_while(|(position, ..)| *position <= running.durable).count();
        let epoch = running.epoch;
        let durable = Vec::from_iter(running.tentative.drain(..count));
        if !is_correct {
            return Ok(());
        }
        for (_, seq, batch, outcomes) in durable {
            self.checker.executed(&self.plan, self.now, epoch, ExecutedBatch { seq, batch: &batch, outcomes })?;
            self.count_meetings(host, seq);
        }
        Ok(())
    }

    fn on_work(&mut self, host: usize) -> Verdict {
        let is_liar = !self.is_correct(host);
        let date_ms = self.date_ms();
        let Some(Process { executor, running: Some(running), .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        if running.tasks.front().is_some_and(|(task, _)| !executor.is_ready_for(task)) {
            self.plan_chore(host, Chore::Work, self.weather.save_max);
            return Ok(());
        }
        let Some((task, position)) = running.tasks.pop_front() else { return Ok(()) };
        let is_misplaced = matches!(task, Task::Execute { seq, .. } if seq != executor.executed().next())
            || matches!(task, Task::Seal { seq } if seq != executor.executed());
        if is_liar && is_misplaced {
            // Two copies of a liar share one executor, which would panic.
            return Ok(());
        }
        if !is_liar
            && let Task::Execute { seq, .. } | Task::Speculate { seq, .. } = &task
            && let Some(history) = &mut self.checker.history
        {
            history.begin(*seq, date_ms);
        }
        let is_speculative = matches!(task, Task::Speculate { .. });
        let batch = if let Task::Execute { batch, .. } = &task { Some(batch.clone()) } else { None };
        match executor.carry_out(task) {
            Ok(Performed::Done(None)) => {
                if batch.is_some() {
                    self.count("batches dropped behind a switch");
                }
                Ok(())
            }
            Ok(Performed::Done(Some(completion))) if is_speculative => {
                let closed = executor.closed();
                self.step(host, Stimulus::Done(completion, closed))
            }
            Ok(Performed::Done(Some(completion))) => {
                if let (Completion::Executed { seq, outcomes }, Some(batch)) = (&completion, batch) {
                    running.tentative.push_back((position, *seq, batch, outcomes.clone()));
                    if executor.closed().is_some() {
                        self.note(End::Host(host), "switches executed", format_args!("at {seq}"));
                        self.tempt_fate(host);
                    }
                }
                self.confirm(host)?;
                self.complete(host, completion)
            }
            Ok(Performed::Save(save)) => {
                running.saves.push_back(save);
                self.plan_chore(host, Chore::Save, self.weather.save_max);
                Ok(())
            }
            Err(error) => self.on_disk_error(host, &error),
        }
    }

    fn on_save(&mut self, host: usize) -> Verdict {
        let Some(Process { executor, saver, running: Some(running), .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        let Some(save) = running.saves.pop_front() else { return Ok(()) };
        let saved = saver.save(save).and_then(|saved| executor.saved(saved));
        let renewed = saved.and_then(|completion| {
            saver.renew()?;
            // As in a node, a purge uses the time in which no state waits to be saved.
            while running.saves.is_empty() && saver.move_expired()? {}
            Ok(completion)
        });
        match renewed {
            Ok(completion) => {
                self.audit_states(host)?;
                self.complete(host, completion)?;
                self.settle(host)
            }
            Err(error) => self.on_disk_error(host, &error),
        }
    }

    fn complete(&mut self, host: usize, completion: Completion) -> Verdict {
        let Some(Process { executor, coordinator, running: Some(running), .. }) = &mut self.hosts[host].process else {
            return Ok(());
        };
        running.reads.note(&completion, executor.service());
        let seen = running.observer.look(executor, Some(&completion));
        if let Err(error) = seen.and_then(|seen| seen.map(|seen| coordinator.observe(seen)).transpose()) {
            return self.on_disk_error(host, &error);
        }
        let closed = executor.closed();
        if matches!(completion, Completion::Installed { .. }) {
            self.count("states installed by a protocol");
            self.count_during_undo("states fetched during an undo");
        }
        self.step(host, Stimulus::Done(completion, closed))
    }
}

/// Carries out a command to the log, and tells the checker of vows.
fn write_log(log: &mut Log<MemoryDisk>, vows: &mut Vows, id: ReplicaId, command: &LogCommand) -> Result<(), LogError> {
    match command {
        LogCommand::Append(record) => {
            vows.written(id, record);
            log.append(record).map(drop)
        }
        LogCommand::Replace(records) => {
            log.sync()?;
            vows.synced(id);
            vows.replacing(id, records.iter().map(Vec::as_slice));
            log.replace_all(records)?;
            vows.replaced(id);
            Ok(())
        }
    }
}
