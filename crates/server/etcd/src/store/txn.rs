//! Transactions.
//!
//! All comparisons and checks are made on the state before the transaction, as in etcd. So what is refused has written
//! nothing, but for what only shows while the transaction is carried out: that it changes or returns too much, or
//! writes to a key with the value or lease that it has itself deleted. Then everything is undone.

use super::Store;
use super::allowance::{Allowance, VISIT};
use crate::MAX_COUNTED;
use crate::answer::{KeyValue, RangeResponse, ResponseOp, TxnResponse};
use crate::error::Error;
use crate::number::Revision;
use crate::operation::{
    Compare, CompareResult, CompareTarget, DeleteRangeRequest, PutRequest, RangeRequest, RequestOp, TxnRequest,
};
use alloc::vec::Vec;
use core::cmp::Ordering;

/// A transaction whose comparisons were made.
struct Decided<'r> {
    succeeded: bool,
    steps: Vec<Step<'r>>,
}

enum Step<'r> {
    Range(&'r RangeRequest),
    Put(&'r PutRequest),
    DeleteRange(&'r DeleteRangeRequest),
    Txn(Decided<'r>),
}

impl Store<'_, '_> {
    pub(super) fn txn(&mut self, request: &TxnRequest) -> Result<TxnResponse, Error> {
        self.visits += self.allowance.visits() - MAX_COUNTED;
        self.may_visit_many = self.allowance != Allowance::Small;
        let decided = self.decide(request)?;
        let response = self.carry_out(&decided)?;
        Ok(TxnResponse { revision: self.revision(), ..response })
    }

    /// Makes the comparisons, and checks what is to be done.
    fn decide<'r>(&mut self, request: &'r TxnRequest) -> Result<Decided<'r>, Error> {
        let mut succeeded = true;
        for compare in &request.compare {
            succeeded = succeeded && self.holds(compare)?;
        }
        let operations = if succeeded { &request.success } else { &request.failure };
        let steps = operations.iter().map(|operation| {
            Ok(match operation {
                RequestOp::Empty => return Err(Error::KeyNotFound),
                RequestOp::Range(request) => {
                    self.check_revision(request.revision)?;
                    Step::Range(request)
                }
                RequestOp::Put(request) => {
                    self.check_space()?;
                    self.visit(self.weight_of(self.writing(request)?.old_value()))?;
                    Step::Put(request)
                }
                RequestOp::DeleteRange(request) => Step::DeleteRange(request),
                RequestOp::Txn(request) => Step::Txn(self.decide(request)?),
            })
        });
        Ok(Decided { succeeded, steps: steps.collect::<Result<_, _>>()? })
    }

    /// In a transaction a negative revision does not stand for the current one.
    fn check_revision(&self, revision: Revision) -> Result<(), Error> {
        if revision > self.revision() {
            Err(Error::FutureRevision)
        } else if revision.get() != 0 && revision < self.tables.totals.compacted {
            Err(Error::Compacted)
        } else {
            Ok(())
        }
    }

    fn holds(&mut self, compare: &Compare) -> Result<bool, Error> {
        let (mut visited, mut holds, most) = (0, true, self.visits / VISIT);
        for (_, written) in self.keys(&compare.range, None) {
            visited += 1;
            let kv = written.filter(|_| visited <= most).map(|written| self.change(written.position()).kv);
            visited += kv.as_ref().map_or(0, |kv| self.weight_of(&kv.value));
            holds = kv.is_some_and(|kv| compare.holds(&kv));
            if !holds {
                break;
            }
        }
        self.visit(visited)?;
        let is_value = matches!(compare.target, CompareTarget::Value(_));
        Ok(if visited == 0 { !is_value && compare.holds(&KeyValue::default()) } else { holds })
    }

    /// Counts the work of looking at this number of keys, and fails if the operation may not do that much.
    pub(super) fn visit(&mut self, keys: usize) -> Result<(), Error> {
        let left = self.visits.checked_sub(keys * VISIT);
        self.leave_visits(left.unwrap_or(0));
        left.map(drop).ok_or(self.allowance.exceeded())
    }

    /// A transaction has one answer, so its ranges cannot be read in pieces.
    fn whole_range(&mut self, request: &RangeRequest) -> Result<RangeResponse, Error> {
        match self.range(request) {
            Ok(RangeResponse { next: Some(_), .. }) | Err(Error::AnswerTooLarge) => {
                let is_for_visits = self.visits < VISIT && self.allowance != Allowance::Small;
                Err(if is_for_visits { self.allowance.exceeded() } else { Error::AnswerTooLarge })
            }
            whole => whole,
        }
    }

    fn carry_out(&mut self, decided: &Decided<'_>) -> Result<TxnResponse, Error> {
        let mut responses = Vec::with_capacity(decided.steps.len());
        for step in &decided.steps {
            responses.push(match step {
                Step::Range(request) => ResponseOp::Range(self.whole_range(request)?),
                Step::Put(request) => ResponseOp::Put(self.put(request)?),
                Step::DeleteRange(request) => ResponseOp::DeleteRange(self.delete_range(request)?),
                Step::Txn(decided) => ResponseOp::Txn(self.carry_out(decided)?),
            });
        }
        Ok(TxnResponse { revision: Revision::default(), succeeded: decided.succeeded, responses })
    }
}

impl Compare {
    fn holds(&self, kv: &KeyValue) -> bool {
        let order = match &self.target {
            CompareTarget::Version(version) => kv.version.cmp(version),
            CompareTarget::Create(revision) => kv.create_revision.cmp(revision),
            CompareTarget::Mod(revision) => kv.mod_revision.cmp(revision),
            CompareTarget::Value(value) => kv.value.cmp(value),
            CompareTarget::Lease(lease) => kv.lease.cmp(lease),
        };
        match self.result {
            CompareResult::Equal => order == Ordering::Equal,
            CompareResult::Greater => order == Ordering::Greater,
            CompareResult::Less => order == Ordering::Less,
            CompareResult::NotEqual => order != Ordering::Equal,
        }
    }
}
