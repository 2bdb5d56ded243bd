//! Makes receipts of the requests whose callers want one.
//!
//! The client logic may sign a request anew in another session, so the request of a receipt is the one that was sent
//! last. Replies to it count only with a good signature, also in a client that checks no others: otherwise one faulty
//! replica could spoil the receipt of a write that cannot be repeated.

use std::collections::BTreeMap;
use synod_client_logic::receipt::Proof;
use synod_client_logic::{Outcome, Ticket};
use synod_kernel::change::Chain;
use synod_kernel::{Encode, Reply, Request, Unverified};
use synod_state::ReplyBody;
use tokio::sync::oneshot;

/// Gets the proof and the chain to verify it with, or is dropped if the request has no results.
pub(super) type Caller = oneshot::Sender<(Proof, Chain)>;

/// The requests whose callers wait for a receipt.
pub(super) struct Receipts {
    /// The descriptors up to the client's epoch, whether or not its folder could store them.
    chain: Chain,
    /// Each with its request, once that was sent. The client logic bounds the number of requests.
    wanted: BTreeMap<Ticket, (Option<Request>, Caller)>,
}

impl Receipts {
    pub(super) fn new(chain: Chain) -> Self {
        Self { chain, wanted: BTreeMap::new() }
    }

    /// Only replicas of the newest epoch in this chain answer from now on.
    pub(super) fn enter(&mut self, chain: Chain) {
        self.chain = chain;
    }

    pub(super) fn want(&mut self, ticket: Ticket, caller: Caller) {
        // A request whose caller is gone may have been given up without an outcome.
        self.wanted.retain(|_, (_, caller)| !caller.is_closed());
        self.wanted.insert(ticket, (None, caller));
    }

    pub(super) fn on_sent(&mut self, ticket: Ticket, request: &Request) {
        if let Some((sent, _)) = self.wanted.get_mut(&ticket) {
            *sent = Some(request.clone());
        }
    }

    /// Whether this reply would put a bad signature into a receipt.
    pub(super) fn would_be_spoiled_by(&self, reply: &Reply) -> bool {
        let mut requests = self.wanted.values().filter_map(|(request, _)| request.as_ref());
        requests.any(|request| request.key() == reply.answer().request) && !self.is_signed(reply)
    }

    fn is_signed(&self, reply: &Reply) -> bool {
        let cluster = self.chain.current();
        let bytes = reply.clone().abridged().to_bytes();
        Unverified::<Reply>::decode(bytes.into(), cluster.scope()).is_ok_and(|it| it.verify(cluster.verifier()).is_ok())
    }

    pub(super) fn on_outcome(&mut self, ticket: Ticket, outcome: &Outcome) {
        if let Some((Some(request), caller)) = self.wanted.remove(&ticket)
            && let Outcome::Committed { results, certificate, .. } = outcome
        {
            let proof = Proof::new(&self.chain, request, ReplyBody::Executed(results.clone()), certificate.clone());
            // The caller may have stopped waiting.
            let _ = caller.send((proof, self.chain.clone()));
        }
    }
}

#[cfg(test)]
mod tests;
