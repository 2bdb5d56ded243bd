//! Every attack of lying clients, with its description and its adversary.

use super::backups::{self, BackupsOnly};
use super::bodies::{self, TwoBodies};
use super::flood::{self, Flood};
use super::garble::{self, Garble};
use super::ids::{self, WildIds};
use super::nonsense::{self, Nonsense};
use super::old::{self, OldRequests};
use crate::story::Story;
use alloc::boxed::Box;
use core::fmt;
use synod_kernel::adversary::ClientAdversary;

/// An attack of lying clients. It works on every protocol.
#[derive(Clone, Copy)]
pub struct ClientAttack {
    story: &'static Story,
    make: fn() -> Box<dyn ClientAdversary>,
}

impl ClientAttack {
    fn of<A: ClientAdversary + Default + 'static>(story: &'static Story) -> Self {
        Self { story, make: || Box::new(A::default()) }
    }

    /// The description of the attack.
    pub fn story(&self) -> &'static Story {
        self.story
    }

    /// A new adversary for one run.
    pub fn adversary(&self) -> Box<dyn ClientAdversary> {
        (self.make)()
    }
}

impl fmt::Debug for ClientAttack {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ClientAttack").field(&self.story.name).finish()
    }
}

/// All of them.
pub fn gallery() -> [ClientAttack; 7] {
    [
        ClientAttack::of::<TwoBodies>(&bodies::STORY),
        ClientAttack::of::<WildIds>(&ids::STORY),
        ClientAttack::of::<BackupsOnly>(&backups::STORY),
        ClientAttack::of::<OldRequests>(&old::STORY),
        ClientAttack::of::<Flood>(&flood::STORY),
        ClientAttack::of::<Nonsense>(&nonsense::STORY),
        ClientAttack::of::<Garble>(&garble::STORY),
    ]
}
