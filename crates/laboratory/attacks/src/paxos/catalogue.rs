//! The attacks on Paxos: those that look like a crash or a bad network, and those that lie.

use super::behind::Behind;
use super::climb::{self, Climb, LargestBallot};
use super::forget::{self, Discard, HideVotes};
use super::invent::{self, InventVotes};
use super::two_values::{self, TwoValues};
use super::usurp::{self, EarlyCommit, OwnValue};
use crate::catalogue::{Attack, like_crashes};
use crate::censor::{self, Censor};
use crate::description::{Description, Protocols};
use crate::replies::{self, LyingReplies};
use alloc::vec;
use alloc::vec::Vec;
use synod_protocols::guard::Guarded;
use synod_protocols::paxos::Replica;
use synod_testkit::adversary::Adversary;

/// The name of the protocol in descriptions.
pub const NAME: &str = "paxos";

/// The protocols that the attacks of this module work on.
pub(super) const HERE: Protocols = Protocols::Only(&[NAME, "guarded-paxos"]);

/// The attacks that Paxos has to tolerate.
pub fn catalogue() -> Vec<Attack<Replica>> {
    like_crashes()
}

/// The attacks that break Paxos.
pub fn lies() -> Vec<Attack<Replica>> {
    struct Plain;
    impl Telling for Plain {
        type Process = Replica;
        fn tell<A: Adversary<Replica> + Default>(description: &'static Description) -> Attack<Replica> {
            Attack::of::<A>(description)
        }
    }
    all::<Plain>()
}

/// The same attacks on guarded Paxos.
pub fn lies_to_guarded() -> Vec<Attack<Guarded<Replica>>> {
    struct Signed;
    impl Telling for Signed {
        type Process = Guarded<Replica>;
        fn tell<A: Adversary<Replica> + Default>(description: &'static Description) -> Attack<Guarded<Replica>> {
            Attack::of::<Behind<A>>(description)
        }
    }
    all::<Signed>()
}

/// The kind of replicas that the attacks are run against.
trait Telling {
    type Process: synod_kernel::Process;
    fn tell<A: Adversary<Replica> + Default>(description: &'static Description) -> Attack<Self::Process>;
}

fn all<T: Telling>() -> Vec<Attack<T::Process>> {
    vec![
        T::tell::<TwoValues>(&two_values::DESCRIPTION),
        T::tell::<OwnValue>(&usurp::DESCRIPTION_OWN),
        T::tell::<EarlyCommit>(&usurp::DESCRIPTION_EARLY),
        T::tell::<HideVotes>(&forget::DESCRIPTION_HIDE),
        T::tell::<Discard>(&forget::DESCRIPTION_DISCARD),
        T::tell::<InventVotes>(&invent::DESCRIPTION),
        T::tell::<Climb>(&climb::DESCRIPTION),
        T::tell::<LargestBallot>(&climb::DESCRIPTION_LARGEST),
        T::tell::<LyingReplies>(&replies::DESCRIPTION),
        T::tell::<Censor>(&censor::DESCRIPTION),
    ]
}
