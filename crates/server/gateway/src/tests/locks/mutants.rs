//! Weaker rules. Each rewrites the requests of the real gateway on their way to the store.

use synod_etcd::{Compare, CompareResult, CompareTarget, Operation, RequestOp, Revision, TxnRequest};

#[derive(Clone, Copy, Debug)]
pub(super) enum Mutant {
    /// A call that finds the key of its lease only reads it.
    RetryDoesNotWrite,
    /// A withdrawal deletes the key although a later call has written it.
    IgnoresLaterCalls,
    /// A call that has found the key deletes it although it is the oldest.
    IgnoresEarlierCalls,
    /// A call does not wait for a key that was created just before its own.
    OverlooksPredecessor,
    /// A call that has found the key never deletes it.
    OnlyCreatorWithdraws,
    /// No call deletes its key.
    NeverWithdraws,
}

impl Mutant {
    pub(super) fn rewrite(self, operation: &mut Operation) {
        match (self, operation) {
            (Self::RetryDoesNotWrite, Operation::Txn(join)) => {
                join.failure.retain(|step| !matches!(step, RequestOp::Put(_)));
            }
            (Self::OverlooksPredecessor, Operation::Range(older)) if older.max_create_revision.get() > 1 => {
                older.max_create_revision = Revision::new(older.max_create_revision.get() - 1);
            }
            (_, Operation::Txn(txn)) => self.rewrite_withdrawal(txn),
            _ => {}
        }
    }

    fn rewrite_withdrawal(self, txn: &mut TxnRequest) {
        let [Compare { target: CompareTarget::Mod(joined), range, .. }] = &txn.compare[..] else { return };
        match (self, &mut txn.success[..]) {
            (Self::IgnoresLaterCalls, _) => {
                // Any key that was created by then is the one that the call has joined.
                let target = CompareTarget::Create(joined.next());
                txn.compare = vec![Compare { range: range.clone(), result: CompareResult::Less, target }];
            }
            (Self::IgnoresEarlierCalls, [RequestOp::Txn(unless_oldest)]) => {
                unless_oldest.success = unless_oldest.failure.clone();
            }
            (Self::OnlyCreatorWithdraws, [RequestOp::Txn(_)]) | (Self::NeverWithdraws, _) => txn.success.clear(),
            _ => {}
        }
    }
}
