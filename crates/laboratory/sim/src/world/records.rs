//! Passes the log records and certificates of honest replicas to the checkers, in terms that all protocols share.

use super::{Node, World, is_honest};
use crate::checkers::{Acceptance, Account, Observation, Prerequisite, Rule, Violation, weight};
use crate::counters::Count;
use crate::scenario::Scenario;
use synod_kernel::process::{Effect, Proof, Record, Shown};
use synod_kernel::{ReplicaId, View};

/// The parts of log records that checkers keep track of.
#[derive(Default)]
pub(super) struct RecordSummary {
    pub(super) weight: u64,
    /// The bytes of each batch in the records.
    pub(super) batches: Vec<u64>,
    pub(super) accounts: Vec<Account>,
    pub(super) prerequisites: Vec<Prerequisite>,
}

impl<S: Scenario> World<S> {
    /// Follows something that has happened in the specification.
    pub(super) fn observe(&mut self, observation: Observation) -> Result<(), Violation> {
        let Some(Err(sentence)) = self.checkers.specification.as_mut().map(|it| it.observe(observation)) else {
            return Ok(());
        };
        self.checkers.specification = None;
        self.violations.record(Err(Violation::of(Rule::Specification, sentence)))
    }

    /// Follows the events that the driver of a replica has traced in the specification.
    pub(super) fn observe_trace(&mut self, at: ReplicaId) -> Result<(), Violation> {
        let Some(running) = self.nodes[at.index()].running() else { return Ok(()) };
        for event in running.driver.take_trace() {
            self.observe(Observation::Traced { at, event })?;
        }
        Ok(())
    }

    /// Checks the certificates in what a replica sends or records.
    pub(super) fn show(&mut self, by: ReplicaId, shown: Shown<'_, S::Process>) -> Result<(), Violation> {
        let proofs = self.scenario.proofs(shown);
        self.check_proofs(by, &proofs)
    }

    pub(super) fn acceptance_in(&self, record: &Record<S::Process>) -> Option<Acceptance> {
        match record {
            Record::Vow(vow) => self.scenario.acceptance(vow),
            Record::Fact(_) => None,
        }
    }

    /// Checks what an honest replica accepted, once that is durable. Nobody knows what corrupted replicas accepted, so
    /// nothing can be checked if there are any.
    pub(super) fn check_accepted(&mut self, at: ReplicaId, accepted: &[Acceptance]) -> Result<(), Violation> {
        if !self.setting.options.corrupt.is_empty() {
            return Ok(());
        }
        for &acceptance in accepted {
            let finding = self.checkers.proposals.accepted(at, acceptance);
            self.violations.record(finding)?;
        }
        Ok(())
    }

    /// Checks what an honest replica is about to write to its log, and returns what checkers keep track of.
    pub(super) fn check_records(
        &mut self,
        at: ReplicaId,
        effect: &Effect<S::Process>,
    ) -> Result<RecordSummary, Violation> {
        let records = match effect {
            Effect::Persist(record) => std::slice::from_ref(record),
            Effect::Compact(records) => records,
            _ => return Ok(RecordSummary::default()),
        };
        for record in records {
            if let Record::Vow(vow) = record {
                for (question, answer) in self.scenario.promises(vow) {
                    self.checkers.proofs.promised(at, question, answer);
                    self.checkers.old_copies.signed(at, &question);
                    if let (Some(view), Some(_)) = (question.view, question.seq) {
                        self.checkers.late_offers.voted(at, view);
                    }
                }
            }
            let proofs = self.scenario.proofs(Shown::Record(record));
            let accepted = self.acceptance_in(record);
            let Some(running) = self.nodes[at.index()].running() else { return Ok(RecordSummary::default()) };
            running.written.extend(proofs);
            running.accepted.extend(accepted);
            if let Some(proved) = self.scenario.proved(record) {
                running.proved = proved;
            }
            let checked = self.scenario.check(&self.setting, Shown::Record(record));
            let violation = |sentence| Violation::of(Rule::ViewsFollow, format!("replica {at} keeps {sentence}"));
            self.violations.record(checked.map_err(violation))?;
        }
        if let Effect::Persist(Record::Vow(vow)) = effect {
            let finding = self.checkers.prerequisites.vowed(at, vow, &self.scenario.needs(vow));
            self.violations.record(finding)?;
        }
        Ok(self.summarize(records))
    }

    /// What checkers keep track of in these records.
    pub(super) fn summarize(&self, records: &[Record<S::Process>]) -> RecordSummary {
        let accounts = records.iter().flat_map(|record| {
            let of_vow = if let Record::Vow(vow) = record { self.scenario.account(vow) } else { None };
            of_vow.into_iter().chain(self.scenario.speculative_account(record))
        });
        RecordSummary {
            weight: records.iter().map(weight).sum(),
            batches: records
                .iter()
                .filter_map(|record| self.scenario.batch_in(record))
                .map(crate::checkers::bytes_of)
                .collect(),
            accounts: accounts.collect(),
            prerequisites: records.iter().flat_map(|record| self.scenario.prerequisites(record)).collect(),
        }
    }

    /// Checks that the view-change messages of an honest replica are complete, once its vows are durable.
    pub(super) fn check_accounts(&mut self, at: ReplicaId, accounts: &[Account]) -> Result<(), Violation> {
        for account in accounts {
            self.violations.record(self.checkers.view_changes.heard(at, account))?;
            if let Account::Accepts(acceptance) = account
                && self.has_unbroken_primary(acceptance.ballot)
            {
                self.violations.record(self.checkers.beliefs.check_sole_proposer(at, acceptance))?;
            }
            self.violations.record(self.checkers.beliefs.heard(at, account))?;
        }
        Ok(())
    }

    /// Whether the primary of this view is honest and has never crashed.
    fn has_unbroken_primary(&self, view: View) -> bool {
        let primary = self.setting.options.membership.primary(view);
        self.is_honest(primary) && matches!(&self.nodes[primary.index()], Node::Honest(honest) if honest.life == 0)
    }

    pub(super) fn check_proofs(&mut self, by: ReplicaId, proofs: &[Proof]) -> Result<(), Violation> {
        self.counters.add_many(Count::Proofs, proofs.len() as u64);
        let options = &self.setting.options;
        let finding = self.checkers.proofs.shown(by, proofs, |id| is_honest(&self.nodes, options, id));
        self.violations.record(finding)
    }
}
