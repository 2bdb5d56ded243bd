//! Replicas discard the log up to a checkpoint that `quorum` replicas announced.
//!
//! Among f+1 equal announcements one is from a correct replica, so the state is right. But f of them may be lies, and
//! then only one correct replica has that state after all others have discarded the log.

use super::{Design, Everybody, Heard, Pictured, Size, Step, Who};
use std::fmt;
use synod_sim::transcript::{Meaning, Needs, Phase};

/// `quorum` announcements make a checkpoint stable.
#[derive(Clone, Copy, Debug)]
pub struct Checkpoint(pub Size);

/// CHECKPOINT: I have the state after this operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Announcement;

/// What a replica has of an acknowledged operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Local {
    /// The log, which is not executed yet.
    Log,
    /// The log, and the state after it.
    LogAndState,
    /// The state. The log is discarded.
    State,
    /// Neither: it discarded the log before it executed it.
    Nothing,
}

impl fmt::Display for Announcement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("CHECKPOINT")
    }
}

impl Design for Checkpoint {
    type Local = Local;
    type Word = Announcement;

    fn cast(&self) -> Vec<(Who, Local)> {
        self.0.all().map(|who| (who, Local::Log)).collect()
    }

    fn next<'a>(&self, _: Who, now: &Local, heard: Heard<'a, Announcement>) -> Vec<Step<'a, Self>> {
        let discard =
            |becomes| Some(Step::new("discards its log", becomes).on(heard.quorum(&Announcement, self.0.quorum)?));
        match now {
            Local::Log => {
                let execute = Step::new("executes the operation", Local::LogAndState).sends([Announcement]);
                [execute].into_iter().chain(discard(Local::Nothing)).collect()
            }
            Local::LogAndState => discard(Local::State).into_iter().collect(),
            Local::State | Local::Nothing => Vec::new(),
        }
    }

    fn vocabulary(&self, _: Who, _: Heard<'_, Announcement>) -> Vec<Announcement> {
        vec![Announcement]
    }

    fn wrong(&self, honest: Everybody<'_, Local>, _: Heard<'_, Announcement>) -> Option<String> {
        let holders = honest.iter().filter(|(_, now)| **now != Local::Nothing);
        let holders: Vec<String> = holders.map(|(who, _)| who.to_string()).collect();
        let Size { servers, liars, .. } = self.0;
        (holders.len() <= usize::from(liars)).then(|| {
            let holders = holders.join(", ");
            format!("only {holders} still has the operation: {liars} of {servers} disks may fail, and then it is lost")
        })
    }
}

impl Pictured for Checkpoint {
    fn meaning(_: &Announcement) -> Meaning {
        Meaning::new(Phase::State, "CHECKPOINT").votes("CHECKPOINTs", "for this state", Needs::Strong)
    }
}
