//! Every attack that PBFT has to tolerate.

use super::batches::{self, OddBatches};
use super::checkpoints::{self, FalseCheckpoints};
use super::commits::{self, DoubleCommit};
use super::conspire::{self, Conspire};
use super::equivocate::{self, Equivocate};
use super::favours::{self, AskForViews};
use super::flood::{self, FloodLaterViews};
use super::frame::{self, Frame};
use super::gap::{self, LeaveGap};
use super::hints::{self, FalseHints};
use super::hoard::{self, HoardSuspicions};
use super::kinds::{self, OtherKinds};
use super::last::{self, LastNumbers};
use super::mutate::{self, Nudge, Swap};
use super::numbers::{self, WildNumbers};
use super::reports::{self, ShadeReports};
use super::settled::{self, RewriteSettled};
use super::slow::{self, SlowPrimary};
use super::state::{self, PoisonState};
use super::suspects::{self, SuspectAlways};
use super::unfounded::{self, Unfounded};
use super::views::{self, TwoNewViews};
use super::votes::{self, VotesForAll};
use super::withhold::{self, WithholdProposals};
use crate::gallery::{Attack, generic};
use crate::schedule::Schedule;
use crate::story::Protocols;
use alloc::vec::Vec;
use synod_protocols::pbft::Replica;

/// The name of the protocol in descriptions.
pub const NAME: &str = "pbft";

/// The protocols that the attacks of this module work on.
pub(super) const HERE: Protocols = Protocols::Only(&[NAME]);

/// All of them, the generic ones first.
pub fn gallery() -> Vec<Attack<Replica>> {
    let mut attacks = generic();
    attacks.extend([
        Attack::of::<Equivocate>(&equivocate::STORY),
        Attack::of::<Schedule<Equivocate>>(&equivocate::STORY_KEEP_APART),
        Attack::of::<Conspire>(&conspire::STORY),
        Attack::of::<WithholdProposals>(&withhold::STORY),
        Attack::of::<WildNumbers>(&numbers::STORY),
        Attack::of::<OddBatches>(&batches::STORY),
        Attack::of::<SlowPrimary>(&slow::STORY),
        Attack::of::<AskForViews>(&favours::STORY),
        Attack::of::<LeaveGap>(&gap::STORY),
        Attack::of::<VotesForAll>(&votes::STORY),
        Attack::of::<DoubleCommit>(&commits::STORY),
        Attack::of::<SuspectAlways>(&suspects::STORY),
        Attack::of::<HoardSuspicions>(&hoard::STORY),
        Attack::of::<ShadeReports>(&reports::STORY),
        Attack::of::<TwoNewViews>(&views::STORY),
        Attack::of::<RewriteSettled>(&settled::STORY),
        Attack::of::<FalseCheckpoints>(&checkpoints::STORY),
        Attack::of::<PoisonState>(&state::STORY),
        Attack::of::<FalseHints>(&hints::STORY),
        Attack::of::<Unfounded>(&unfounded::STORY),
        Attack::of::<Frame>(&frame::STORY),
        Attack::of::<Nudge>(&mutate::STORY_NUDGE),
        Attack::of::<Swap>(&mutate::STORY_SWAP),
        Attack::of::<OtherKinds>(&kinds::STORY),
        Attack::of::<LastNumbers>(&last::STORY),
        Attack::of::<FloodLaterViews>(&flood::STORY),
    ]);
    attacks
}
