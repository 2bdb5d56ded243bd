//! The speculative answers to one request, and when they are believed. [ZYZZYVA-07]
//!
//! It takes all n replicas, so that every later view change hears of the batch from f+1 correct ones. They have to name
//! the same history, or an earlier batch on which they differ could be replaced, and the result with it. And they have
//! to name the same view, or each could have given the batch up in between, and it would never be held by all at once.

use alloc::collections::BTreeMap;
use bytes::Bytes;
use synod_kernel::reply::Answer;
use synod_kernel::{Membership, ReplicaId, Reply};

/// The latest speculative answer of each replica. Only one of them has a large result.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct SpeculativeAnswers(BTreeMap<ReplicaId, Reply>);

impl SpeculativeAnswers {
    /// Takes an answer. Returns what all replicas say, once they agree and the result is here. `replier` is the replica
    /// that has to send a large result.
    pub(super) fn hear(&mut self, reply: Reply, replier: ReplicaId, members: &Membership) -> Option<(Answer, Bytes)> {
        let claim = |reply: &Reply| (reply.view(), reply.history(), *reply.answer());
        let (from, claimed, answer) = (reply.signer(), claim(&reply), *reply.answer());
        self.0.insert(from, if from == replier { reply } else { reply.abridged() });
        let agreeing = || self.0.values().filter(|other| claim(other) == claimed);
        if agreeing().count() < usize::from(members.size()) {
            return None;
        }
        Some((answer, agreeing().find_map(Reply::result)?.clone()))
    }
}
