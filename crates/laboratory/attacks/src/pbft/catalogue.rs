//! Every attack that PBFT has to tolerate.

use super::ask_for_views::{self, AskForViews};
use super::batches::{self, OddBatches};
use super::checkpoints::{self, FalseCheckpoints};
use super::collector::{self, WithholdCertificates};
use super::commits::{self, DoubleCommit};
use super::conspire::{self, Conspire};
use super::equivocate::{self, Equivocate};
use super::excuses::{self, Decoy, Dilute, Excused, PadBatches};
use super::flood::{self, FloodLaterViews};
use super::frame::{self, Frame};
use super::gap::{self, LeaveGap};
use super::hints::{self, FalseHints};
use super::hoard::{self, HoardSuspicions};
use super::kinds::{self, OtherKinds};
use super::last::{self, LastNumbers};
use super::mutate::{self, Nudge, Swap};
use super::numbers::{self, WildNumbers};
use super::pace::{self, BusyWork, Dawdle, JustInTime, ServeForwarded, Stutter};
use super::pattern;
use super::rewrite::{self, RewriteSettled};
use super::rival::{self, LateRival};
use super::slow::{self, SlowPrimary};
use super::speculation;
use super::starve::{self, StarveBackup};
use super::state::{self, PoisonState};
use super::suspects::{self, SuspectAlways};
use super::unfounded::{self, Unfounded};
use super::view_changes::{self, ShadeReports};
use super::views::{self, TwoNewViews};
use super::votes::{self, VotesForAll};
use super::withhold::{self, WithholdProposals};
use crate::catalogue::{Attack, generic};
use crate::description::Protocols;
use crate::schedule::Schedule;
use alloc::vec::Vec;
use synod_kernel::Protocol;
use synod_protocols::pbft::Replica;

/// The name of the protocol in descriptions.
pub const NAME: &str = "pbft";

/// The protocols that the attacks of this module work on.
pub(super) const HERE: Protocols = Protocols::Only(&[NAME]);

/// All of them, the generic ones first.
pub fn catalogue() -> Vec<Attack<Replica>> {
    let mut attacks = generic();
    attacks.extend([
        Attack::of::<Equivocate>(&equivocate::DESCRIPTION),
        Attack::of::<Schedule<Equivocate>>(&equivocate::DESCRIPTION_KEEP_APART),
        Attack::of::<Conspire>(&conspire::DESCRIPTION),
        Attack::of::<WithholdProposals>(&withhold::DESCRIPTION),
        Attack::of::<WildNumbers>(&numbers::DESCRIPTION),
        Attack::of::<OddBatches>(&batches::DESCRIPTION),
        Attack::of::<SlowPrimary>(&slow::DESCRIPTION),
        Attack::of::<AskForViews>(&ask_for_views::DESCRIPTION),
        Attack::of::<LeaveGap>(&gap::DESCRIPTION),
        Attack::of::<VotesForAll>(&votes::DESCRIPTION),
        Attack::of::<DoubleCommit>(&commits::DESCRIPTION),
        Attack::of::<SuspectAlways>(&suspects::DESCRIPTION),
        Attack::of::<HoardSuspicions>(&hoard::DESCRIPTION),
        Attack::of::<ShadeReports>(&view_changes::DESCRIPTION),
        Attack::of::<TwoNewViews>(&views::DESCRIPTION),
        Attack::of::<RewriteSettled>(&rewrite::DESCRIPTION),
        Attack::of::<FalseCheckpoints>(&checkpoints::DESCRIPTION),
        Attack::of::<PoisonState>(&state::DESCRIPTION),
        Attack::of::<FalseHints>(&hints::DESCRIPTION),
        Attack::of::<Unfounded>(&unfounded::DESCRIPTION),
        Attack::of::<Frame>(&frame::DESCRIPTION),
        Attack::of::<Nudge>(&mutate::DESCRIPTION_NUDGE),
        Attack::of::<Swap>(&mutate::DESCRIPTION_SWAP),
        Attack::of::<OtherKinds>(&kinds::DESCRIPTION),
        Attack::of::<LastNumbers>(&last::DESCRIPTION),
        Attack::of::<FloodLaterViews>(&flood::DESCRIPTION),
        Attack::of::<StarveBackup>(&starve::DESCRIPTION),
        Attack::of::<Dawdle<JustInTime>>(&pace::JUST_IN_TIME),
        Attack::of::<Dawdle<Stutter>>(&pace::STUTTER),
        Attack::of::<Dawdle<ServeForwarded>>(&pace::SERVE_FORWARDED),
        Attack::of::<Dawdle<BusyWork>>(&pace::BUSY_WORK),
        Attack::of::<Excused<Dilute>>(&excuses::DILUTE),
        Attack::of::<Excused<Decoy>>(&excuses::DECOY),
        Attack::of::<Excused<PadBatches>>(&excuses::PAD_BATCHES),
        Attack::numbered(&pattern::INVENTED_CLIENTS, 0, pattern::invented_clients),
        Attack::numbered(&pattern::LAG_IN_TURN, 0, pattern::lag_in_turn),
        Attack::of::<LateRival>(&rival::DESCRIPTION),
        Attack::numbered(&pattern::ASK_FOR_HELP, 0, pattern::ask_for_help),
        Attack::numbered(&pattern::SLOW_AND_MUTE, 0, pattern::slow_and_mute),
    ]);
    attacks
}

/// The same, and the attacks on what this protocol adds to PBFT.
pub fn catalogue_of(protocol: Protocol) -> Vec<Attack<Replica>> {
    let mut attacks = catalogue();
    if protocol.speculates() {
        attacks.extend(speculation::catalogue());
    }
    if protocol == Protocol::LinearPbft {
        attacks.push(Attack::of::<WithholdCertificates>(&collector::DESCRIPTION));
    }
    attacks
}
