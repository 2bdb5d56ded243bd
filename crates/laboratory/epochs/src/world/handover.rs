//! The questions that replicas ask each other about epochs, and their answers.

use super::host::{CHUNK_BYTES, Host, Process};
use super::{Chore, End, Event, Frame, HandoverFrame, MILLISECOND, World, epoch_of};
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::{Form, Owner, approve};
use bytes::Bytes;
use std::time::Duration;
use synod_driver::{Asker, Role, Round, TrialError};
use synod_handover::{Answer, Consent, Objection, Question};
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::{ReplicaKeys, Succession};
use synod_kernel::plain;
use synod_kernel::process::Memory;
use synod_kernel::{Encode, Seq};

/// How long an answer is waited for.
const TIMEOUT: u64 = 200 * MILLISECOND;

impl World {
    /// The transport key that a host shows: that of the last epoch that it knows itself in, or its first one.
    pub(super) fn transport_key(&self, host: usize) -> [u8; 32] {
        let seat = (0..=epoch_of(&self.hosts[host].chain)).rev().find_map(|epoch| self.plan.seat(epoch, host));
        Owner::Transport(host, seat.map_or(0, |(_, member)| member.rotations)).public()
    }

    /// Sends the questions that are due, and plans the next poll.
    pub(super) fn poll(&mut self, host: usize) -> Verdict {
        let me = End::Host(host);
        let key = self.transport_key(host);
        let epoch = epoch_of(&self.hosts[host].chain);
        let connected = self.connected(me, epoch);
        let machine = &mut self.hosts[host];
        if machine.is_stubborn {
            return Ok(());
        }
        let Some(process) = &mut machine.process else { return Ok(()) };
        let Round { questions, pause } = match process.coordinator.poll(Duration::from_micros(self.now), connected) {
            Ok(round) => round,
            Err(error) => return self.on_disk_error(host, &error),
        };
        let pause = u64::try_from(pause.as_micros()).expect("a pause is short");
        if process.polls_at <= self.now || process.polls_at > self.now + pause {
            process.polls_at = self.now + pause;
            self.after(pause, Event::Poll(host));
        }
        for (address, question) in questions {
            let ticket = self.ticket();
            if !self.survives_effect(host) {
                break;
            }
            let Some(process) = &mut self.hosts[host].process else { break };
            process.asking.insert(address.clone(), ticket);
            self.put_question(me, key, ticket, &address, &question);
            self.after(TIMEOUT, Event::GiveUp { host, address, ticket });
        }
        Ok(())
    }

    /// Sends a question from an end that shows this transport key.
    pub(super) fn put_question(&mut self, from: End, key: [u8; 32], ticket: u64, address: &str, question: &Question) {
        if let Some(host) = self.listener(address) {
            let frame = Frame::Question(HandoverFrame {
                ticket,
                address: address.into(),
                key,
                bytes: question.to_bytes().into(),
            });
            self.send(from, End::Host(host), 0, frame);
        }
    }

    /// The end of a question: an answer, or a timeout.
    pub(super) fn hear(
        &mut self,
        host: usize,
        address: &str,
        ticket: u64,
        answer: Option<([u8; 32], Bytes)>,
    ) -> Verdict {
        let epoch = epoch_of(&self.hosts[host].chain);
        let is_awaited = |process: &&mut Process| process.asking.get(address) == Some(&ticket);
        let Some(process) = self.hosts[host].process.as_mut().filter(is_awaited) else { return Ok(()) };
        process.asking.remove(address);
        let answer = answer.and_then(|(key, bytes)| Some((key, plain::decode(bytes).ok()?)));
        if let Err(error) = process.coordinator.hear(Duration::from_micros(self.now), address, answer) {
            return self.on_disk_error(host, &error);
        }
        self.settle(host)?;
        if epoch_of(&self.hosts[host].chain) > epoch { self.try_consent(host) } else { Ok(()) }
    }

    /// Asks a host for its consent to the next change at a moment at which an administrator seldom asks: it has just
    /// learned of an epoch and has a state of the epoch before, or it has just started, perhaps without its votes.
    pub(super) fn try_consent(&self, host: usize) -> Verdict {
        let machine = &self.hosts[host];
        let epoch = epoch_of(&machine.chain);
        let current = machine.chain.current();
        if self.plan.seat(epoch + 1, host).is_none() {
            return Ok(());
        }
        let succession = Succession {
            cluster: current.scope().domain.cluster,
            predecessor: current.digest(),
            proposed_ms: u64::MAX,
            expires_ms: u64::MAX,
            last_seq: Seq::new(u64::MAX),
        };
        let successor = approve(current.contents(), self.plan.draft(epoch + 1, Some(succession)));
        if self.would_consent(host, &successor) { self.audit_consent(host, &successor) } else { Ok(()) }
    }

    /// Whether a host that is up would consent to a successor now. Nobody gets that consent.
    pub(super) fn would_consent(&self, host: usize, successor: &Successor) -> bool {
        let Host { process: Some(process), memory, .. } = &self.hosts[host] else { return false };
        process.coordinator.consent(successor, &self.startable_keys(host), *memory, self.date_ms()).is_ok()
    }

    pub(super) fn on_question(&mut self, host: usize, from: End, frame: HandoverFrame) -> Verdict {
        let HandoverFrame { ticket, address, key, bytes } = frame;
        let question: Question = plain::decode(bytes).expect("questions are well formed");
        // A real question waits on its connection. Here its asker repeats it.
        if !self.has_allowance(host, from, key, &question) {
            return Ok(());
        }
        let truth = self.answer(host, from, key, &question)?;
        let answer =
            if self.is_correct(host) { truth } else { truth.and_then(|it| self.lie(host, from, &question, it)) };
        if let Some(answer) = answer
            && self.survives_effect(host)
        {
            let frame = Frame::Answer(HandoverFrame {
                ticket,
                address,
                key: self.transport_key(host),
                bytes: answer.to_bytes().into(),
            });
            self.send(End::Host(host), from, 0, frame);
        }
        Ok(())
    }

    /// Whether an asker's allowance permits an answer now, in which case the question is charged.
    fn has_allowance(&mut self, host: usize, from: End, key: [u8; 32], question: &Question) -> bool {
        let Some(Process { coordinator, askers, .. }) = &mut self.hosts[host].process else { return true };
        let new = Asker::new(key);
        let asker = askers.get(&from).unwrap_or(&new);
        coordinator.pace(asker, question, CHUNK_BYTES, Duration::from_micros(self.now)).is_zero()
    }

    /// Each set of keys with which a host could start.
    fn startable_keys(&self, host: usize) -> Vec<ReplicaKeys> {
        let keys = |rotations| {
            let [voting, transport, client @ ..] =
                [Owner::Voting, Owner::Transport, Owner::Clock, Owner::ClockTransport]
                    .map(|owner| owner(host, rotations).public());
            [None, Some(client)].map(|client| ReplicaKeys { voting, transport, client })
        };
        (0..=self.hosts[host].rotations).flat_map(keys).collect()
    }

    fn answer(
        &mut self,
        host: usize,
        from: End,
        key: [u8; 32],
        question: &Question,
    ) -> Result<Option<Answer>, Violation> {
        let Some(Process { coordinator, askers, asked, false_states, .. }) = &mut self.hosts[host].process else {
            return Ok(None);
        };
        // Simulated clients have no transport keys, and may all make backups.
        let role = if let End::Client(_) = from { Some(Role::Saver) } else { coordinator.directory().role(&key) };
        let Some(role) = role else {
            self.count("handover connections of unknown keys");
            return Ok(None);
        };
        // A client opens a new connection for each question.
        let mut once = Asker::new(key);
        let asker = if role == Role::Saver { &mut once } else { askers.entry(from).or_insert_with(|| Asker::new(key)) };
        asked.insert(from, self.now);
        if let Err(error) = coordinator.admit(asker, role) {
            return self.on_disk_error(host, &error).map(|()| None);
        }
        let answer = match question {
            Question::Survey { epoch, wants_states } => {
                false_states.remove(&from);
                Ok(coordinator.survey(asker, *epoch, *wants_states))
            }
            Question::Chunk { seq, range } => match false_states.get_mut(&from) {
                Some(states) => Ok(Answer::chunk(states, *seq, range, CHUNK_BYTES)),
                None => asker.chunk(*seq, range, CHUNK_BYTES),
            },
            Question::Values { seq, keys } => asker.values(*seq, keys, CHUNK_BYTES),
            Question::Vouch { at_least } => coordinator.vouch(asker, *at_least),
            Question::Consent(successor) => return self.consent(host, successor),
            Question::ClientKeys | Question::Evidence(_) => return Ok(None),
        };
        let answer = match answer {
            Ok(answer) => answer,
            Err(error) => return self.on_disk_error(host, &error).map(|()| None),
        };
        if let Answer::Report(report) = &answer {
            if let Some(vote) = &report.vote {
                self.audit_closing(host, vote)?;
            }
        } else if let Answer::Vouchers(vouchers) = &answer
            && self.is_correct(host)
        {
            self.audit_vouchers(host, vouchers, once.states())?;
        }
        Ok(Some(answer))
    }

    fn consent(&mut self, host: usize, successor: &Successor) -> Result<Option<Answer>, Violation> {
        let memory = self.hosts[host].memory;
        let own = self.startable_keys(host);
        let now_ms = self.date_ms();
        let Some(Process { coordinator, running, .. }) = &mut self.hosts[host].process else { return Ok(None) };
        let endorsement = coordinator.consent(successor, &own, memory, now_ms);
        let consent =
            endorsement.and_then(|endorsement| Ok(Consent { endorsement, trial: coordinator.trial(successor)? }));
        if let Some((trial, running)) = coordinator.take_trial().zip(running.as_mut()) {
            running.trial = Some(trial);
            self.plan_chore(host, Chore::Try, self.weather.save_max);
        }
        let reason = match consent {
            Ok(_) => return self.audit_consent(host, successor).map(|()| consent.ok().map(Answer::Consent)),
            Err(Objection::NotNamed) => "objections to a key that the replica lacks",
            Err(Objection::Unawaited) => "objections to a key for which the switch would not wait",
            Err(Objection::KeyReturns) => "objections to a key that has left",
            Err(_) => "other objections",
        };
        self.count(reason);
        Ok(consent.err().map(Answer::Objection))
    }

    /// The trial of a migration ends.
    pub(super) fn on_trial(&mut self, host: usize) -> Verdict {
        let service = self.plan.service.machine(self.hosts[host].chain.current());
        if let Some(Process { coordinator, running: Some(running), .. }) = &mut self.hosts[host].process
            && let Some(trial) = running.trial.take()
        {
            match trial.run(&service) {
                Err(TrialError::Unreadable(error)) => return self.on_disk_error(host, &error),
                root => coordinator.end_trial(&trial, root.ok()),
            }
            self.count("trials of a migration");
        }
        Ok(())
    }

    /// Checks that a correct replica signs the true closing statement, and would have that state after a power cut.
    fn audit_closing(&mut self, host: usize, vote: &Endorsement) -> Verdict {
        let machine = &self.hosts[host];
        let epoch = epoch_of(&machine.chain);
        if !self.is_correct(host) || machine.audited == Some(epoch) {
            return Ok(());
        }
        let mut disk = machine.disk.fork();
        disk.power_cut(|_, _| false);
        let found = self.open(host, disk).ok().map(|opened| (opened.executed, opened.state));
        let closing = self.checker.closing(epoch).filter(|closing| found == Some((closing.seq, closing.state)));
        let is_true = closing.is_some_and(|closing| closing.is_signed(machine.chain.current(), vote));
        ensure!(is_true, Closing, "host {host} signs the end of epoch {epoch}, and its disk holds {found:?}");
        self.hosts[host].audited = Some(epoch);
        self.count("closing statements checked against a disk");
        Ok(())
    }

    /// Checks that a correct replica consents in time, that it has its keys, its memory and a state, and that the
    /// switch cannot pass over a replica that lacks a key.
    pub(super) fn audit_consent(&self, host: usize, successor: &Successor) -> Verdict {
        let machine = &self.hosts[host];
        let epoch = epoch_of(&machine.chain);
        let expires_ms = successor.draft.descriptor.succession().map(|succession| succession.expires_ms);
        let has_new_key = self.plan.newcomers(epoch + 1).any(|(_, member)| member.host == host);
        let remembers = has_new_key || machine.memory == Memory::Kept;
        let executed = machine.process.as_ref().map(|process| process.executor.executed());
        let can_start = self.plan.can_start(epoch + 1, host, &successor.draft.descriptor);
        ensure!(can_start || !self.is_correct(host), Start, "host {host} consents to keys with which it cannot start");
        // Before format 4, a switch waits only for the replicas with a new voting key.
        let is_passed_over = |other: usize| {
            self.plan.shapes[epoch + 1].government.form == Form::Early
                && self.plan.newcomers(epoch + 1).all(|(_, member)| member.host != other)
        };
        let lacks_key = |other: usize| !self.plan.can_start(epoch + 1, other, &successor.draft.descriptor);
        let strands = (0..self.hosts.len()).any(|other| lacks_key(other) && is_passed_over(other));
        let faults = [
            (strands, "to a switch after which another replica cannot start"),
            (Some(self.date_ms()) > expires_ms, "after the change has expired"),
            (!remembers, "although it has forgotten its votes"),
            (executed < Some(machine.chain.current().start()), "without a state of the epoch"),
        ];
        for (is_so, how) in faults {
            ensure!(!is_so || !self.is_correct(host), Legitimacy, "host {host} consents {how}");
        }
        Ok(())
    }
}
