//! Asks the replicas whether a session is usable, before any request is sent in it.
//!
//! If a request is refused because its session was evicted, it may have been executed before that, and the client can
//! no longer find out. So a client that does not know whether its session is still live, or can still be opened, asks
//! first, and sends nothing until it knows. The inquiry is a request with the id 0, which replicas refuse in every
//! session, without ordering it: with [`Refusal::Stale`] if the session is live or above all others, and otherwise with
//! a refusal that contains the newest session.
//!
//! The answers need not be equal, because other programs with the same key open sessions all the time. A strong quorum
//! has to answer, and the (f+1)-th largest session number counts. So f faulty replicas can neither report a session
//! number far above all others, which would use up the numbers, nor hide the existing sessions. If too few replicas
//! answer, f+1 equal answers suffice after a while: one of them comes from a correct replica, and if that replica is
//! behind, the worst consequence is a refused request.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::plain;
use synod_kernel::{Membership, ReplicaId, Reply, Request, SessionId, Threshold, Weak};
use synod_state::{Refusal, ReplyBody, Resolution};

/// An inquiry about one session, and the answers to it.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Inquiry {
    pub(super) request: Request,
    /// How often all replicas were asked again.
    pub(super) repetitions: u32,
    /// The latest answer of each replica: the client's newest session if this one is over, or `None` if it is usable.
    answers: BTreeMap<ReplicaId, Option<SessionId>>,
}

/// The result of an inquiry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Finding {
    /// The session is live, or the next request opens it.
    Usable,
    /// No further request will be executed in the session. `newest` is an existing session.
    Over { newest: SessionId },
}

impl Inquiry {
    pub(super) fn new(request: Request) -> Self {
        Self { request, repetitions: 0, answers: BTreeMap::new() }
    }

    /// Processes an answer to this inquiry, and returns the result once it is known.
    pub(super) fn hear(&mut self, reply: &Reply, members: &Membership) -> Option<Finding> {
        let resolution = plain::decode::<Resolution>(reply.result()?.clone()).ok()?;
        // All inquiries about a session have the same key, so this may answer an earlier one.
        if resolution.request != self.request.digest() {
            return None;
        }
        let newest = match resolution.body {
            ReplyBody::Refused(Refusal::Stale { .. }) => None,
            ReplyBody::Refused(Refusal::SessionEvicted { highest } | Refusal::SessionNeverOpened { highest }) => {
                Some(highest)
            }
            ReplyBody::Refused(Refusal::TooFarAhead | Refusal::DifferentBody | Refusal::ResultForgotten { .. })
            | ReplyBody::Executed(_) => return None,
        };
        self.answers.insert(reply.signer(), newest);
        if !self.has_enough_answers(members) {
            return None;
        }
        // `None` sorts first. At least one correct replica has named the (f+1)-th largest session, or a later one.
        let mut answers: Vec<Option<SessionId>> = self.answers.values().copied().collect();
        answers.sort_unstable();
        match answers.into_iter().nth_back(Weak::size(members) - 1).flatten() {
            Some(newest) => Some(Finding::Over { newest }),
            None => Some(Finding::Usable),
        }
    }

    /// Whether a strong quorum has answered, or the inquiry was repeated and f+1 replicas agree on whether the session
    /// is over.
    fn has_enough_answers(&self, members: &Membership) -> bool {
        let over = self.answers.values().flatten().count();
        let usable = self.answers.len() - over;
        let has_weak_quorum = over.max(usable) >= Weak::size(members);
        self.answers.len() >= members.strong() || (self.repetitions > 0 && has_weak_quorum)
    }
}
