//! The questions that replicas ask each other about epochs, and their answers.

use super::host::{CHUNK_BYTES, Process};
use super::{End, Event, Frame, MILLISECOND, World, epoch_of};
use crate::checker::{Verdict, Violation, ensure};
use crate::plan::Owner;
use bytes::Bytes;
use synod_kernel::Encode;
use synod_kernel::change::{Endorsement, Successor};
use synod_kernel::descriptor::Descriptor;
use synod_kernel::descriptor::ReplicaKeys;
use synod_kernel::process::Memory;
use synod_state::handover::{Answer, Consent, Objection, Question};
use synod_state::plain;

/// The pause between two surveys if clients wait, and otherwise.
const URGENT_PAUSE: u64 = 10 * MILLISECOND;
const PAUSE: u64 = 500 * MILLISECOND;
/// How long an answer is waited for.
const TIMEOUT: u64 = 200 * MILLISECOND;

impl World {
    /// The transport key that a host shows: that of the last epoch that it knows itself in, or its first one.
    fn transport_key(&self, host: usize) -> [u8; 32] {
        let seat = (0..=epoch_of(&self.hosts[host].chain)).rev().find_map(|epoch| self.plan.seat(epoch, host));
        Owner::Transport(host, seat.map_or(0, |(_, member)| member.rotations)).public()
    }

    /// Asks for chunks at once, and brings the next survey forward if clients wait.
    pub(super) fn hurry(&mut self, host: usize) {
        let Some(process) = &mut self.hosts[host].process else { return };
        let Process { handover, polls_at, .. } = process;
        let is_late = handover.is_urgent() && *polls_at > self.now + URGENT_PAUSE;
        let mut addresses = if process.running.is_none() { handover.addresses() } else { Vec::new() };
        addresses.retain(|address| handover.has_work_for(address));
        if is_late {
            *polls_at = self.now;
            self.after(0, Event::Poll(host));
        }
        addresses.into_iter().for_each(|address| self.ask(host, address));
    }

    pub(super) fn on_poll(&mut self, host: usize) -> Verdict {
        let epoch = epoch_of(&self.hosts[host].chain);
        let has_quorum = self.has_quorum(End::Host(host), epoch);
        let Some(process) = self.hosts[host].process.as_mut().filter(|it| it.polls_at == self.now) else {
            return Ok(());
        };
        let has_reason = process.handover.is_curious() || std::mem::take(&mut process.seen) > epoch || !has_quorum;
        let pause = if process.handover.is_urgent() { URGENT_PAUSE } else { PAUSE };
        let addresses = if has_reason { process.handover.addresses() } else { Vec::new() };
        process.polls_at = self.now + pause;
        self.after(pause, Event::Poll(host));
        addresses.into_iter().for_each(|address| self.ask(host, address));
        Ok(())
    }

    fn ask(&mut self, host: usize, address: String) {
        if self.hosts[host].is_stubborn || !self.survives_effect(host) {
            return;
        }
        let (ticket, key) = (self.ticket(), self.transport_key(host));
        let Some(process) = self.hosts[host].process.as_mut().filter(|it| !it.asking.contains_key(&address)) else {
            return;
        };
        process.asking.insert(address.clone(), ticket);
        let question = process.handover.question(&address);
        self.put_question((End::Host(host), key), (ticket, &address), &question);
        self.after(TIMEOUT, Event::GiveUp { host, address, ticket });
    }

    pub(super) fn put_question(
        &mut self,
        (from, key): (End, [u8; 32]),
        (ticket, address): (u64, &str),
        question: &Question,
    ) {
        if let Some(host) = self.listener(address) {
            self.send(
                (from, End::Host(host)),
                0,
                Frame::Question(ticket, address.into(), key, question.to_bytes().into()),
            );
        }
    }

    /// The end of a question: an answer, or a timeout.
    pub(super) fn hear(
        &mut self,
        host: usize,
        (address, ticket): (&str, u64),
        answer: Option<([u8; 32], Bytes)>,
    ) -> Verdict {
        let is_awaited = |process: &&mut Process| process.asking.get(address) == Some(&ticket);
        let Some(process) = self.hosts[host].process.as_mut().filter(is_awaited) else { return Ok(()) };
        process.asking.remove(address);
        process.handover.hear(address, answer.and_then(|(key, bytes)| Some((key, plain::decode(bytes).ok()?))));
        self.settle(host)
    }

    pub(super) fn on_question(
        &mut self,
        host: usize,
        asker: (End, [u8; 32]),
        (ticket, address): (u64, String),
        bytes: Bytes,
    ) -> Verdict {
        let question: Question = plain::decode(bytes).expect("questions are well formed");
        let truth = self.answer(host, asker, &question)?;
        let answer =
            if self.is_correct(host) { truth } else { truth.and_then(|it| self.lie((host, asker.0), &question, it)) };
        if let Some(answer) = answer.filter(|_| self.survives_effect(host)) {
            let frame = Frame::Answer(ticket, address, self.transport_key(host), answer.to_bytes().into());
            self.send((End::Host(host), asker.0), 0, frame);
        }
        Ok(())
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
        (asker, key): (End, [u8; 32]),
        question: &Question,
    ) -> Result<Option<Answer>, Violation> {
        let (memory, own) = (self.hosts[host].memory.memory(), self.startable_keys(host));
        let Some(Process { handover, executor, kept, .. }) = &mut self.hosts[host].process else { return Ok(None) };
        Ok(Some(match question {
            Question::Survey { epoch, wants_states } => {
                let lists =
                    |descriptor: &Descriptor| descriptor.replicas.iter().any(|entry| entry.transport_key == key);
                let is_awaited =
                    || executor.service().records().announced().is_some_and(|it| lists(&it.draft.descriptor));
                let gets_states = *wants_states && (lists(handover.chain().current().contents()) || is_awaited());
                let (report, states) = handover.report(*epoch, gets_states);
                kept.insert(asker, states);
                report.vote.iter().try_for_each(|vote| self.audit_closing(host, vote))?;
                Answer::Report(Box::new(report))
            }
            Question::Chunk { seq, range } => Answer::chunk(kept.entry(asker).or_default(), *seq, range, CHUNK_BYTES),
            // The migration is not tried first, so that one which panics reaches the switch.
            Question::Consent(successor) => match handover.consent(successor, &own, memory, self.now / MILLISECOND) {
                Ok(endorsement) => {
                    self.audit_consent(host, successor)?;
                    Answer::Consent(Consent { endorsement, trial: None })
                }
                Err(objection) => {
                    let reasons = [
                        (Objection::NotNamed, "objections to a key that the replica lacks"),
                        (Objection::Unawaited, "objections to a key for which the switch would not wait"),
                        (Objection::KeyReturns, "objections to a key that has left"),
                    ];
                    reasons.iter().filter(|(it, _)| *it == objection).for_each(|(_, what)| self.count(what));
                    Answer::Objection(objection)
                }
            },
            Question::Vouch { at_least } => {
                let (vouchers, states) = handover.vouch(*at_least);
                if self.is_correct(host) {
                    self.audit_vouchers(host, &vouchers, &states)?;
                }
                Answer::Vouchers(vouchers)
            }
            Question::ClientKeys | Question::Evidence(_) => return Ok(None),
        }))
    }

    /// Checks that a correct replica signs the true closing statement, and would have that state after a power cut.
    fn audit_closing(&mut self, host: usize, vote: &Endorsement) -> Verdict {
        let (machine, epoch) = (&self.hosts[host], epoch_of(&self.hosts[host].chain));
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

    /// Checks that a correct replica consents in time, and that it has its keys, its memory and a state.
    fn audit_consent(&self, host: usize, successor: &Successor) -> Verdict {
        let (machine, epoch) = (&self.hosts[host], epoch_of(&self.hosts[host].chain));
        let expires_ms = successor.draft.descriptor.succession().map(|succession| succession.expires_ms);
        let has_new_key = self.plan.newcomers(epoch + 1).any(|(_, member)| member.host == host);
        let remembers = has_new_key || machine.memory.memory() == Memory::Kept;
        let executed = machine.process.as_ref().map(|process| process.executor.executed());
        let can_start = self.plan.can_start((epoch + 1, host), &successor.draft.descriptor);
        ensure!(can_start || !self.is_correct(host), Start, "host {host} consents to keys with which it cannot start");
        let faults = [
            (Some(self.now / MILLISECOND) > expires_ms, "after the change has expired"),
            (!remembers, "although it has forgotten its votes"),
            (executed < Some(machine.chain.current().start()), "without a state of the epoch"),
        ];
        for (is_so, how) in faults {
            ensure!(!is_so || !self.is_correct(host), Legitimacy, "host {host} consents {how}");
        }
        Ok(())
    }
}
