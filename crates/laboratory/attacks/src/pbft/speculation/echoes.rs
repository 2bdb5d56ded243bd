//! Corrupted replicas agree with every early answer that an honest replica gives.

use alloc::vec::Vec;
use synod_kernel::reply::{AcceptedIn, Answer, AnswerKind};
use synod_kernel::{Outbox, ReplicaId, Reply};
use synod_protocols::pbft::Replica;
use synod_testkit::adversary::{ByzantineReplicas, Letter};

/// The maximum number of answers that wait to be sent.
const WAITING_MAX: usize = 1024;

/// Answers of honest replicas, in the names of corrupted replicas that have yet to send them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Echoes(Vec<Reply>);

impl Echoes {
    /// Notes something that the network carries.
    pub(super) fn hear(&mut self, byzantine: &ByzantineReplicas<Replica>, letter: &Letter<'_, Replica>) {
        if let Letter::Reply(reply) = letter
            && let Some((history, result)) = reply.history().zip(reply.result())
            && !byzantine.contains(reply.signer())
            && self.0.len() < WAITING_MAX
        {
            let Answer { request, seq, .. } = *reply.answer();
            let view = reply.view();
            let accepted = AcceptedIn { view, history };
            let echoes = byzantine.ids().map(|by| Reply::speculative(by, accepted, request, seq, result.clone()));
            self.0.extend(
                echoes.map(|echo| if reply.kind() == AnswerKind::Prepared { echo.when_prepared() } else { echo }),
            );
        }
    }

    /// Sends the answers of one corrupted replica.
    pub(super) fn send(&mut self, at: ReplicaId, out: &mut Outbox<Replica>) {
        for echo in self.0.extract_if(.., |echo| echo.signer() == at) {
            out.reply(echo);
        }
    }
}
