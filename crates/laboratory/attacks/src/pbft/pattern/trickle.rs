//! Hands decisions to peers one at a time, so that they make progress and stay behind.

use crate::strings::{say, wishes};
use alloc::collections::BTreeMap;
use synod_kernel::{Effect, Input, Message, Outbox, ReplicaId};
use synod_protocols::pbft::{Hint, Progress, Replica};
use synod_testkit::adversary::ByzantineReplicas;

/// How far each peer is, by its last report and the decisions that it was sent since.
#[derive(Clone, Debug, Default, Hash)]
pub(super) struct Trickle {
    peers: BTreeMap<ReplicaId, Progress>,
}

impl Trickle {
    /// Notes the input if it is a progress report.
    pub(super) fn overhear(&mut self, input: &Input<Replica>) {
        if let Input::Deliver { from, message: Message::Hint(Hint::Progress(progress)) } = input {
            self.peers.insert(*from, *progress);
        }
    }

    /// Asks the core at `at` for help in the name of a peer, and sends only the first decision of its answer.
    pub(super) fn send_next(
        &mut self,
        byzantine: &mut ByzantineReplicas<Replica>,
        at: ReplicaId,
        peer: ReplicaId,
        out: &mut Outbox<Replica>,
    ) {
        let Some(progress) = self.peers.get_mut(&peer) else { return };
        let message = Message::Hint(Hint::Progress(Progress { stuck: true, ..*progress }));
        for effect in wishes(byzantine, at, Input::Deliver { from: peer, message }) {
            if let Effect::Send { mut message, .. } = effect
                && let Message::Hint(Hint::Decided { more, .. } | Hint::DecidedInRound { more, .. }) = &mut message
            {
                *more = false;
                progress.ordered = progress.ordered.next();
                return say(peer, message, out);
            }
        }
    }
}
