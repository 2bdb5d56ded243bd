//! What release 0.2.0 exported as `synod::attacks`. Nothing is added to this list.

pub use synod_attacks::{
    Amnesia, Attack, Attacker, Censor, Delay, Description as Story, LyingReplies, Misroute, MuteAfter, Pause,
    Protocols, Repeat, Replay, SCHEDULE, Schedule, Selective, Silent, Twins, generic, like_crashes,
};

pub mod clients {
    pub use synod_attacks::clients::{
        BackupsOnly, ClientAttack, Flood, Garble, Nonsense, OldRequests, TwoBodies, WildIds, catalogue as gallery,
    };
}

#[cfg(feature = "command")]
#[deprecated(note = "this moved to the crate `synod-lessons`, as `models::paxos::lies`")]
pub mod ladder {
    pub use synod_lessons::models::paxos::lies::AcceptorLie;
}

pub mod paxos {
    pub use synod_attacks::paxos::{
        Behind, Climb, Discard, EarlyCommit, HideVotes, InventVotes, LargestBallot, NAME, OwnValue, TwoValues,
        catalogue as gallery, lies, lies_to_guarded,
    };
}

pub mod pbft {
    pub use crate::compat::pbft_attacks::{Free, gallery};
    pub use synod_attacks::pbft::{
        CONSPIRE, Conspire, Equivocate, FalseCheckpoints, FalseHints, FloodLaterViews, Frame, HoardSuspicions,
        LastNumbers, NAME, Nudge, OddBatches, OtherKinds, PoisonState, RewriteSettled, ShadeReports, SlowPrimary,
        SuspectAlways, Swap, TwoNewViews, Unfounded, VotesForAll, WildNumbers, WithholdProposals,
    };
}
