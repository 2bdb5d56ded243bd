//! Every attack of lying clients, with its description and its adversary.

use super::backups::{self, BackupsOnly};
use super::bodies::{self, TwoBodies};
use super::flood::{self, Flood};
use super::garble::{self, Garble};
use super::ids::{self, WildIds};
use super::nonsense::{self, Nonsense};
use super::old::{self, OldRequests};
use crate::description::Description;
use alloc::boxed::Box;
use core::fmt;
use synod_testkit::adversary::ClientAdversary;

/// An attack of lying clients. It works on every protocol.
#[derive(Clone, Copy)]
pub struct ClientAttack {
    description: &'static Description,
    make: fn() -> Box<dyn ClientAdversary>,
}

impl ClientAttack {
    fn of<A: ClientAdversary + Default + 'static>(description: &'static Description) -> Self {
        Self { description, make: || Box::new(A::default()) }
    }

    /// The description of the attack.
    pub fn description(&self) -> &'static Description {
        self.description
    }

    /// A new adversary for one run.
    pub fn adversary(&self) -> Box<dyn ClientAdversary> {
        (self.make)()
    }
}

impl fmt::Debug for ClientAttack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ClientAttack").field(&self.description.name).finish()
    }
}

/// All of them.
pub fn catalogue() -> [ClientAttack; 7] {
    [
        ClientAttack::of::<TwoBodies>(&bodies::DESCRIPTION),
        ClientAttack::of::<WildIds>(&ids::DESCRIPTION),
        ClientAttack::of::<BackupsOnly>(&backups::DESCRIPTION),
        ClientAttack::of::<OldRequests>(&old::DESCRIPTION),
        ClientAttack::of::<Flood>(&flood::DESCRIPTION),
        ClientAttack::of::<Nonsense>(&nonsense::DESCRIPTION),
        ClientAttack::of::<Garble>(&garble::DESCRIPTION),
    ]
}
