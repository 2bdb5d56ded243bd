//! Backups: a client has a request ordered, and then collects vouchers for a state at or after that request.
//!
//! This mirrors the node, but takes the first certificate that it gets, and fetches no chunks. The client does not know
//! who answers at an address, so an impostor can repeat old answers there, or give those of a liar.

use super::{End, World, epoch_of};
use crate::checker::{Verdict, check_current_backup, ensure};
use crate::plan::WORKER;
use bytes::Bytes;
use std::collections::BTreeMap;
use synod_governance::SystemOperation;
use synod_handover::{Question, StateCertificate, Voucher};
use synod_kernel::{ClientId, Seq};
use synod_state::map::Snapshot;

/// What the worker has done about backups.
#[derive(Default)]
pub(super) struct Backups {
    pub(super) current: Option<Backup>,
    /// What was last heard at each position.
    overheard: BTreeMap<u16, Vec<Voucher>>,
    /// The newest state that was also backed up without its history.
    checked: Seq,
}

/// A backup that is under way.
pub(super) struct Backup {
    /// What clients had seen when it began, and the worker's epoch.
    floor: Seq,
    epoch: usize,
    /// The batches of its first request and of its last one.
    ordered: Option<(Seq, Seq)>,
    round: Option<Round>,
}

/// One question to each member of an epoch.
struct Round {
    ticket: u64,
    epoch: usize,
    at_least: Seq,
    answers: BTreeMap<u16, Vec<Voucher>>,
}

/// An operation that changes nothing and needs no right.
fn nothing() -> Bytes {
    SystemOperation::Clients { after: Some(ClientId::new([u8::MAX; 32])) }.encoded()
}

impl World {
    /// Begins a backup, unless the last one or one of its requests is still under way.
    pub(super) fn begin_backup(&mut self) -> Verdict {
        if self.backups.current.is_some() || self.is_ordering_nothing() {
            return Ok(());
        }
        let floor = self.checker.reached;
        let epoch = epoch_of(&self.users[WORKER].chain);
        self.backups.current = Some(Backup { floor, epoch, ordered: None, round: None });
        self.order_nothing()
    }

    /// Ends the round of questions. If it has brought no certificate, the next one begins.
    pub(super) fn continue_backup(&mut self) -> Verdict {
        let Some(backup) = &mut self.backups.current else { return Ok(()) };
        let floor = backup.floor;
        let began_in = backup.epoch;
        if let Some(Round { epoch, at_least, answers, .. }) = backup.round.take() {
            let cluster = self.users[WORKER].chain.clusters()[epoch].clone();
            if let Some(certificate) = StateCertificate::choose(&cluster, &answers, at_least) {
                self.checker.certified(epoch, certificate.name, floor)?;
                ensure!(certificate.is_valid(&cluster), Backups, "a backup has the invalid {certificate:?}");
                let what = if began_in < epoch { "backups across a switch" } else { "backups within an epoch" };
                self.note(End::Client(WORKER), what, format_args!("at {}", certificate.name.seq));
                self.backups.current = None;
                let forged = self.false_certificate(&cluster, at_least).filter(|forged| forged.is_valid(&cluster));
                ensure!(forged.is_none(), Backups, "liars alone have made the valid {forged:?}");
                return Ok(());
            }
        }
        self.ask_for_vouchers();
        self.order_nothing()
    }

    /// A request of the worker was executed in this batch.
    pub(super) fn on_ordered(&mut self, operation: &Bytes, seq: Seq) -> Verdict {
        let Some(backup) = &mut self.backups.current else { return Ok(()) };
        if *operation != nothing() {
            return Ok(());
        }
        if let Some((_, last)) = &mut backup.ordered {
            *last = seq;
            return self.order_nothing();
        }
        backup.ordered = Some((seq, seq));
        self.ask_for_vouchers();
        Ok(())
    }

    fn is_ordering_nothing(&self) -> bool {
        self.users[WORKER].pending.values().any(|(operation, _)| *operation == nothing())
    }

    /// Submits the first request of a backup, or a further one until a checkpoint follows the first.
    fn order_nothing(&mut self) -> Verdict {
        let cluster = self.users[WORKER].chain.current();
        let start = cluster.start();
        let interval = cluster.contents().parameters.checkpoint_interval;
        let next_checkpoint = |seq: Seq| start.plus(seq.minus(start.get()).get().next_multiple_of(interval));
        let is_due = |backup: &Backup| backup.ordered.is_none_or(|(first, last)| last < next_checkpoint(first));
        if self.backups.current.as_ref().is_some_and(is_due) && !self.is_ordering_nothing() {
            return self.submit(WORKER, nothing());
        }
        Ok(())
    }

    fn ask_for_vouchers(&mut self) {
        let Some((at_least, _)) = self.backups.current.as_ref().and_then(|backup| backup.ordered) else { return };
        let ticket = self.ticket();
        let epoch = epoch_of(&self.users[WORKER].chain);
        let has_impostor = !self.is_healed() && self.dice.percent(20);
        let mut answers = BTreeMap::new();
        for (position, member) in (0..).zip(self.plan.shapes[epoch].members.clone()) {
            if has_impostor && self.dice.percent(60) {
                let vouchers = match self.backups.overheard.get(&position) {
                    Some(old) if self.dice.percent(60) => Some(old.clone()),
                    _ => self.plan.liars.first().copied().and_then(|liar| self.false_vouchers(liar, at_least)),
                };
                answers.extend(vouchers.map(|it| (position, it)));
                self.count("answers of impostors");
            } else {
                let question = Question::Vouch { at_least };
                self.put_question(End::Client(WORKER), [0; 32], ticket, &member.address(), &question);
            }
        }
        if let Some(backup) = &mut self.backups.current {
            backup.round = Some(Round { ticket, epoch, at_least, answers });
        }
    }

    pub(super) fn on_vouchers(&mut self, host: usize, ticket: u64, vouchers: Vec<Voucher>) {
        let round = self.backups.current.as_mut().and_then(|backup| backup.round.as_mut());
        let Some(round) = round.filter(|round| round.ticket == ticket) else { return };
        let Some((position, _)) = self.plan.seat(round.epoch, host) else { return };
        if !vouchers.is_empty() {
            self.backups.overheard.insert(position, vouchers.clone());
        }
        round.answers.insert(position, vouchers);
    }

    /// Checks what a correct replica vouches for, whether or not a certificate comes of it.
    pub(super) fn audit_vouchers(
        &mut self,
        host: usize,
        vouchers: &[Voucher],
        states: &BTreeMap<Seq, Snapshot>,
    ) -> Verdict {
        let machine = &self.hosts[host];
        let epoch = epoch_of(&machine.chain);
        let cluster = machine.chain.current();
        for Voucher { name, .. } in vouchers {
            let state = states.get(&name.seq).filter(|it| it.root() == name.root);
            let counters = state.and_then(|state| self.plan.service.all(cluster, state));
            self.checker.vouches(host, epoch, *name, counters)?;
            if let Some(state) = state
                && name.seq > self.backups.checked
                && self.plan.service.is_etcd(self.plan.shapes[epoch].service)
            {
                self.backups.checked = name.seq;
                check_current_backup(cluster, state)?;
                *self.counts.entry("backups of the current state").or_default() += 1;
            }
        }
        if machine.process.as_ref().is_some_and(|it| it.coordinator.situation().is_urgent && it.running.is_some()) {
            self.count("vouchers asked of a closed state");
        }
        Ok(())
    }
}
