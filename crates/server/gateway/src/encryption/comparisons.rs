//! Decides the comparisons of encrypted values, which the store cannot make.
//!
//! The gateway reads the compared keys, and replaces each such comparison by its result. It wraps the transaction in
//! another one, whose *guard* holds only in a state in which these results are right. The store makes all comparisons
//! on the state before a transaction, including nested ones. So if the guard holds, the transaction has the result that
//! it would have had on plain values. If it fails, nothing was written.

use super::values::covers_any;
use crate::backend::BackendError;
use bytes::Bytes;
use synod_etcd::{
    Answer, Compare, CompareResult, CompareTarget, KeyRange, KeyValue, RequestOp, ResponseOp, Revision, TxnRequest,
    TxnResponse, Version,
};
use synod_keyring::Keyring;

/// The comparisons of a transaction that concern the values of one key or range, and what is known of their results.
pub(super) struct Compared {
    pub(super) range: KeyRange,
    tests: Vec<Test>,
    /// The first key of the range, as long as it is unchanged.
    first: Option<Compare>,
    /// The revision of the store when the reading began.
    read_at: Option<Revision>,
}

/// One comparison.
struct Test {
    result: CompareResult,
    operand: Bytes,
    /// The first key for which it does not hold, as long as that key is unchanged.
    refuted_by: Option<Compare>,
}

/// The keys and ranges below encrypted prefixes whose values a transaction compares, at any depth.
pub(super) fn compared_by(txn: &TxnRequest, keyring: &Keyring) -> Vec<Compared> {
    let mut all: Vec<Compared> = Vec::new();
    let mut pending = vec![txn];
    while let Some(txn) = pending.pop() {
        for Compare { range, result, target } in &txn.compare {
            let CompareTarget::Value(operand) = target else { continue };
            // A range without keys is trivial, but its operand must not reach the replicas either.
            if !covers_any(keyring, range) && !keyring.covers(&range.key) {
                continue;
            }
            let test = Test { result: *result, operand: operand.clone(), refuted_by: None };
            match all.iter_mut().find(|compared| compared.range == *range) {
                Some(compared) => compared.tests.push(test),
                None => all.push(Compared { range: range.clone(), tests: vec![test], first: None, read_at: None }),
            }
        }
        for step in txn.success.iter().chain(&txn.failure) {
            if let RequestOp::Txn(nested) = step {
                pending.push(nested);
            }
        }
    }
    all
}

/// Holds while a key that was read is not written again.
pub(super) fn unchanged(KeyValue { key, mod_revision, .. }: &KeyValue) -> Compare {
    let target = CompareTarget::Mod(*mod_revision);
    Compare { range: KeyRange::one(key.clone()), result: CompareResult::Equal, target }
}

impl Compared {
    /// Notes that the range is being read at this revision of the store. Later pages may be of later revisions.
    pub(super) fn begin_at(&mut self, revision: Revision) {
        self.read_at.get_or_insert(revision);
    }

    /// Tests the decrypted value of a key of the range. `guard` holds only while the key has this value.
    pub(super) fn see(&mut self, value: &Bytes, guard: &Compare) {
        self.first.get_or_insert_with(|| guard.clone());
        for test in self.tests.iter_mut().filter(|test| test.refuted_by.is_none()) {
            let holds = match test.result {
                CompareResult::Equal => *value == test.operand,
                CompareResult::NotEqual => *value != test.operand,
                CompareResult::Greater => *value > test.operand,
                CompareResult::Less => *value < test.operand,
            };
            if !holds {
                test.refuted_by = Some(guard.clone());
            }
        }
    }

    /// Whether no further key can change a result.
    pub(super) fn is_settled(&self) -> bool {
        self.tests.iter().all(|test| test.refuted_by.is_some())
    }

    /// As in etcd, a comparison holds if its range has keys, and it holds for each of them.
    fn holds(&self, test: &Test) -> bool {
        self.first.is_some() && test.refuted_by.is_none()
    }

    /// The comparisons that hold only in states in which all results are right.
    fn guard(&self) -> Vec<Compare> {
        let of_range = |result, target| Compare { range: self.range.clone(), result, target };
        let Some(first) = &self.first else {
            // The store takes 0 for the version of a range that has no keys.
            return vec![of_range(CompareResult::Equal, CompareTarget::Version(Version::new(0)))];
        };
        let mut guard: Vec<Compare> = self.tests.iter().filter_map(|test| test.refuted_by.clone()).collect();
        if self.is_settled() {
            return guard;
        }
        guard.push(first.clone());
        if let Some(read_at) = self.read_at
            && !self.range.is_one()
        {
            // No key was written or added. The deletion of other keys than the first leaves a comparison true.
            guard.push(of_range(CompareResult::Less, CompareTarget::Mod(read_at.next())));
        }
        guard
    }
}

/// The transaction with its comparisons of encrypted values decided, inside its guard.
pub(super) fn attempt(txn: &TxnRequest, compared: &[Compared]) -> TxnRequest {
    let mut guard: Vec<Compare> = Vec::new();
    for compare in compared.iter().flat_map(Compared::guard) {
        if !guard.contains(&compare) {
            guard.push(compare);
        }
    }
    let mut decided = txn.clone();
    decide(&mut decided, compared);
    TxnRequest { compare: guard, success: vec![RequestOp::Txn(decided)], failure: Vec::new() }
}

/// The answer to the client's transaction, from that to an attempt whose guard has held.
pub(super) fn inner_answer(mut attempt: TxnResponse) -> Result<Answer, BackendError> {
    let Some(ResponseOp::Txn(inner)) = attempt.responses.pop() else { return Err(BackendError::NotUnderstood) };
    Ok(Answer::Txn(TxnResponse { revision: attempt.revision, ..inner }))
}

/// The steps that an attempt probably carries out if its guard holds. Other comparisons than ours are taken to hold.
pub(super) fn likely_steps(attempt: &TxnRequest) -> Vec<&RequestOp> {
    let is_refuted = attempt.compare.iter().any(|compare| *compare == never(&compare.range));
    let mut steps = Vec::new();
    for step in if is_refuted { &attempt.failure } else { &attempt.success } {
        match step {
            RequestOp::Txn(nested) => steps.extend(likely_steps(nested)),
            RequestOp::Empty | RequestOp::Range(_) | RequestOp::Put(_) | RequestOp::DeleteRange(_) => steps.push(step),
        }
    }
    steps
}

/// Replaces each comparison of an encrypted value by one that has the same result in every state.
fn decide(txn: &mut TxnRequest, all: &[Compared]) {
    for compare in &mut txn.compare {
        let CompareTarget::Value(operand) = &compare.target else { continue };
        let Some(compared) = all.iter().find(|compared| compared.range == compare.range) else { continue };
        let is_this = |test: &&Test| test.result == compare.result && test.operand == operand;
        let holds = compared.tests.iter().find(is_this).is_some_and(|test| compared.holds(test));
        *compare = if holds { always(&compare.range) } else { never(&compare.range) };
    }
    for step in txn.success.iter_mut().chain(&mut txn.failure) {
        if let RequestOp::Txn(nested) = step {
            decide(nested, all);
        }
    }
}

/// No key has a negative version.
fn never(range: &KeyRange) -> Compare {
    let target = CompareTarget::Version(Version::new(0));
    Compare { range: range.clone(), result: CompareResult::Less, target }
}

fn always(range: &KeyRange) -> Compare {
    let target = CompareTarget::Version(Version::new(-1));
    Compare { range: range.clone(), result: CompareResult::Greater, target }
}
