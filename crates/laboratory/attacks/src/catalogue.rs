//! Every attack, with its description and its adversary.
//!
//! Attacks that look inside messages are listed with their protocol, as in [`pbft::catalogue`](crate::pbft::catalogue),
//! together with those of [`generic`], which work on every protocol.

use crate::amnesia::{self, Amnesia};
use crate::attacker::Attacker;
use crate::censor::{self, Censor};
use crate::delay::{self, Delay};
use crate::description::Description;
use crate::misroute::{self, Misroute};
use crate::mute::{self, MuteAfter};
use crate::own_keys::{self, OwnKeys};
use crate::pause::{self, Pause};
use crate::repeat::{self, Repeat};
use crate::replay::{self, Replay};
use crate::replies::{self, LyingReplies};
use crate::schedule::{self, Schedule};
use crate::selective::{self, Selective};
use crate::silent::{self, Silent};
use crate::twins::{self, Twins};
use alloc::vec;
use alloc::vec::Vec;
use core::fmt;
use synod_kernel::Process;
use synod_testkit::adversary::Adversary;

/// An attack that can be run against the protocol `P`.
pub struct Attack<P: Process> {
    description: &'static Description,
    /// What `make` is called with.
    number: usize,
    make: fn(usize) -> Attacker<P>,
}

impl<P: Process> Attack<P> {
    /// An attack whose adversary needs no parameters.
    pub(crate) fn of<A: Adversary<P> + Default>(description: &'static Description) -> Self {
        Self::numbered(description, 0, |_| Attacker::new(A::default()))
    }

    /// An attack whose adversary is that of a list with this number.
    pub fn numbered(description: &'static Description, number: usize, make: fn(usize) -> Attacker<P>) -> Self {
        Self { description, number, make }
    }

    /// The description of the attack.
    pub fn description(&self) -> &'static Description {
        self.description
    }

    /// A new adversary for one run.
    pub fn adversary(&self) -> Attacker<P> {
        (self.make)(self.number)
    }
}

impl<P: Process> Clone for Attack<P> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<P: Process> Copy for Attack<P> {}

impl<P: Process> fmt::Debug for Attack<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Attack").field(&self.description.name).finish()
    }
}

/// The attacks that do not look inside messages.
pub fn generic<P: Process>() -> Vec<Attack<P>> {
    vec![
        Attack::of::<Silent>(&silent::DESCRIPTION),
        Attack::of::<MuteAfter>(&mute::DESCRIPTION),
        Attack::of::<Selective>(&selective::DESCRIPTION),
        Attack::of::<Delay<P>>(&delay::DESCRIPTION),
        Attack::of::<Pause<P>>(&pause::DESCRIPTION),
        Attack::of::<Repeat>(&repeat::DESCRIPTION),
        Attack::of::<Replay<P>>(&replay::DESCRIPTION),
        Attack::of::<Twins<P>>(&twins::DESCRIPTION),
        Attack::of::<Schedule<Amnesia<P>>>(&amnesia::DESCRIPTION),
        Attack::of::<Censor>(&censor::DESCRIPTION),
        Attack::of::<Misroute>(&misroute::DESCRIPTION),
        Attack::of::<LyingReplies>(&replies::DESCRIPTION),
        Attack::of::<OwnKeys>(&own_keys::DESCRIPTION),
        Attack::of::<Schedule>(&schedule::DESCRIPTION),
    ]
}

/// The generic attacks that send nothing which the honest core does not send: to others the replica has stopped, is
/// slow, or has a bad network. Protocols that tolerate only crashes have to tolerate these, too.
pub fn like_crashes<P: Process>() -> Vec<Attack<P>> {
    vec![
        Attack::of::<Silent>(&silent::DESCRIPTION),
        Attack::of::<MuteAfter>(&mute::DESCRIPTION),
        Attack::of::<Selective>(&selective::DESCRIPTION),
        Attack::of::<Delay<P>>(&delay::DESCRIPTION),
        Attack::of::<Pause<P>>(&pause::DESCRIPTION),
        Attack::of::<Repeat>(&repeat::DESCRIPTION),
        Attack::of::<Replay<P>>(&replay::DESCRIPTION),
        Attack::of::<Schedule>(&schedule::DESCRIPTION),
    ]
}
