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
        // A transaction cannot be answered in pieces, so it may look at more keys than another operation.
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
            if !self.holds(compare)? {
                succeeded = false;
                break;
            }
        }
        let operations = if succeeded { &request.success } else { &request.failure };
        let mut steps = Vec::with_capacity(operations.len());
        for operation in operations {
            let step = match operation {
                RequestOp::Empty => return Err(Error::KeyNotFound),
                RequestOp::Range(request) => {
                    self.check_revision(request.revision)?;
                    Step::Range(request)
                }
                RequestOp::Put(request) => {
                    self.check_space()?;
                    // The check of a put reads the value that its key has now, which counts as work.
                    let weight = self.weight_of(self.writing(request)?.old_value());
                    self.visit(weight)?;
                    Step::Put(request)
                }
                RequestOp::DeleteRange(request) => Step::DeleteRange(request),
                RequestOp::Txn(request) => Step::Txn(self.decide(request)?),
            };
            steps.push(step);
        }
        Ok(Decided { succeeded, steps })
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

    /// Whether a comparison holds for every key of its range.
    fn holds(&mut self, compare: &Compare) -> Result<bool, Error> {
        let most = self.visits / VISIT;
        let mut visited = 0;
        let mut holds = true;
        for (_, written) in self.keys(&compare.range) {
            visited += 1;
            // The operation may not look at this key, and is refused below.
            if visited > most {
                break;
            }
            let written = written.expect("each key of the current state was written");
            let kv = self.change(written.position()).kv.into_current();
            visited += self.weight_of(&kv.value);
            if !compare.holds(&kv) {
                holds = false;
                break;
            }
        }
        self.visit(visited)?;
        if visited > 0 {
            return Ok(holds);
        }
        // As in etcd, a key that does not exist has 0 for each of its numbers, and no comparison of its value holds.
        let is_of_value = matches!(compare.target, CompareTarget::Value(_));
        Ok(!is_of_value && compare.holds(&KeyValue::default()))
    }

    /// Counts the work of looking at this number of keys, and fails if the operation may not do that much.
    pub(super) fn visit(&mut self, keys: usize) -> Result<(), Error> {
        let Some(left) = self.visits.checked_sub(keys * VISIT) else {
            // The work up to the limit was done, and counts although the operation is refused.
            self.leave_visits(0);
            return Err(self.allowance.exceeded());
        };
        self.leave_visits(left);
        Ok(())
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
