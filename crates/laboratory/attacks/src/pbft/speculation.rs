//! Attacks on answers after one round: on offers, on rounds, on the answers themselves, and on what a view change
//! hears.

mod answers;
mod offers;
mod reports;
mod rounds;

use crate::catalogue::Attack;
use crate::description::Protocols;
use synod_kernel::Protocol;
use synod_protocols::pbft::Replica;

/// The protocol that the attacks of this module work on.
const HERE: Protocols = Protocols::Only(&[Protocol::SpeculativePbft.name()]);

/// All of them.
pub(super) fn catalogue() -> [Attack<Replica>; 4] {
    [
        Attack::of::<offers::SplitOffers>(&offers::DESCRIPTION),
        Attack::of::<reports::FalseAcceptances>(&reports::DESCRIPTION),
        Attack::of::<rounds::OddRounds>(&rounds::DESCRIPTION),
        Attack::of::<answers::LateAnswers>(&answers::DESCRIPTION),
    ]
}
