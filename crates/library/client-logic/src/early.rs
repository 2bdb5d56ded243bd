//! The early answers to one request, and when they are believed. [ZYZZYVA-07] [PBFT-OSDI99 §5.1.2]
//!
//! Speculative answers take all n replicas, so that every later view change hears of the batch from f+1 correct ones.
//! Answers when prepared take a strong quorum, so that it sees a certificate. They have to name the same history, or an
//! earlier batch on which they differ could be replaced, and the result with it. And they have to name the same view,
//! or each replica could have given the batch up in between, and it would never be held by enough of them at once.

use alloc::collections::BTreeMap;
use bytes::Bytes;
use synod_kernel::reply::Answer;
use synod_kernel::{AnswerKind, Membership, ReplicaId, Reply};

/// The latest early answer of each replica, of the kind that the request asks for. Only one has a large result.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct EarlyAnswers {
    /// The kind of answer that the request asks for; `Signed` if no early answers count.
    kind: AnswerKind,
    replies: BTreeMap<ReplicaId, Reply>,
    /// Whether enough replicas agree on a result that none of them has sent.
    lacks_result: bool,
}

impl EarlyAnswers {
    pub(super) fn new(kind: AnswerKind) -> Self {
        Self { kind, replies: BTreeMap::new(), lacks_result: false }
    }

    /// Takes an answer. Returns what enough replicas say, once they agree and the result is here. `replier` is the
    /// replica that has to send a large result.
    pub(super) fn hear(&mut self, reply: Reply, replier: ReplicaId, members: &Membership) -> Option<(Answer, Bytes)> {
        if reply.kind() != self.kind {
            return None;
        }
        let needed = if self.kind == AnswerKind::Prepared { members.strong() } else { usize::from(members.size()) };
        // Answers agree only if their views and histories do, too.
        let claim = |reply: &Reply| (reply.view(), reply.history(), *reply.answer());
        let claimed = claim(&reply);
        let answer = *reply.answer();
        let from = reply.signer();
        // Only the replier's large result is kept, so that faulty replicas cannot fill the client's memory.
        let kept = if from == replier { reply } else { reply.abridged() };
        self.replies.insert(from, kept);
        let agreeing = || self.replies.values().filter(|other| claim(other) == claimed);
        if agreeing().count() < needed {
            return None;
        }
        let result = agreeing().find_map(Reply::result).cloned();
        self.lacks_result = result.is_none();
        result.map(|result| (answer, result))
    }

    /// Whether the replica that has to send the result is all that is missing.
    pub(super) fn lacks_result(&self) -> bool {
        self.lacks_result
    }

    /// Speculative answers count no longer. A replica could have given one, and then have been restored from an old
    /// copy before its peers accepted the batch, so that they could not give the batch back to it.
    pub(super) fn expire(&mut self) {
        if self.kind == AnswerKind::Speculative {
            *self = Self::new(AnswerKind::Signed);
        }
    }
}
