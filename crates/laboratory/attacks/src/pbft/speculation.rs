//! Attacks on early answers: on offers, on rounds, on the answers themselves, on their pace, and on what a view change
//! hears.

mod answers;
mod echoes;
mod hiding;
mod offers;
mod reports;
mod rounds;
mod slow;

use crate::catalogue::Attack;
use crate::description::Protocols;
use synod_kernel::Protocol;
use synod_protocols::pbft::Replica;

/// The protocol that the attacks of this module work on.
const HERE: Protocols = Protocols::Only(&[Protocol::SpeculativePbft.name()]);

/// All of them.
pub(super) fn catalogue() -> [Attack<Replica>; 7] {
    [
        Attack::of::<offers::SplitOffers>(&offers::DESCRIPTION),
        Attack::of::<reports::FalseAcceptances>(&reports::DESCRIPTION),
        Attack::of::<rounds::OddRounds>(&rounds::DESCRIPTION),
        Attack::of::<answers::LateAnswers>(&answers::DESCRIPTION),
        Attack::of::<hiding::AnswerAndHide>(&hiding::DESCRIPTION),
        Attack::of::<slow::RareRounds>(&slow::RARE_ROUNDS),
        Attack::of::<slow::LateCommits>(&slow::LATE_COMMITS),
    ]
}
