//! Alarms that operators raise to stop writes. The store raises none itself: its quota needs no disarming.

use super::Store;
use crate::MAX_ALARMS;
use crate::answer::Answer;
use crate::error::Error;
use crate::tables::{self, ALARMS};
use alloc::vec::Vec;
use synod_kernel::{Encode, wire};

/// What an alarm stops.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum AlarmKind {
    /// Puts and grants of leases, as a full store does.
    NoSpace,
    /// Also deletions, compactions and revocations. Leases still expire.
    Corrupt,
}

/// An alarm. It counts for the whole store, whichever member it names.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Alarm {
    /// What it stops.
    pub kind: AlarmKind,
    /// Any number that its client chose.
    pub member: u64,
}

/// What to do about alarms.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AlarmRequest {
    /// Answers with all of them.
    List,
    /// Raises one, and answers with it.
    Raise(Alarm),
    /// Ends one, and answers with it if it was raised.
    Disarm(Alarm),
}

/// All that are raised, in order.
struct Raised {
    alarms: Vec<Alarm>,
}

wire!(enum AlarmKind("kind of alarm") { 1 => NoSpace, 2 => Corrupt });
wire!(struct Alarm { kind, member });
wire!(enum AlarmRequest("request about alarms") { 0 => List, 1 => Raise(alarm), 2 => Disarm(alarm) });
wire!(struct Raised { alarms: list("alarms", MAX_ALARMS) });

impl Store<'_, '_> {
    pub(super) fn alarm(&mut self, request: AlarmRequest) -> Result<Answer, Error> {
        let mut raised = self.alarms();
        let alarms = match request {
            AlarmRequest::List => raised,
            AlarmRequest::Raise(alarm) => {
                if let Err(position) = raised.binary_search(&alarm) {
                    if raised.len() == MAX_ALARMS {
                        return Err(Error::TooManyRequests);
                    }
                    raised.insert(position, alarm);
                    self.keep_alarms(raised);
                }
                Vec::from([alarm])
            }
            AlarmRequest::Disarm(alarm) => {
                let (ended, others) = raised.into_iter().partition(|other| *other == alarm);
                self.keep_alarms(others);
                ended
            }
        };
        Ok(Answer::Alarms { revision: self.revision(), alarms })
    }

    /// Whether keys and leases may be changed.
    pub(super) fn check_sound(&self) -> Result<(), Error> {
        if self.is_raised(AlarmKind::Corrupt) { Err(Error::Corrupt) } else { Ok(()) }
    }

    /// Whether keys and leases may be added.
    pub(super) fn check_space(&self) -> Result<(), Error> {
        let is_spent = self.tables.space().recorder().is_some_and(|it| !it.may_add() || !it.may_change());
        if is_spent || self.is_raised(AlarmKind::NoSpace) { Err(Error::NoSpace) } else { self.check_quota() }
    }

    fn is_raised(&self, kind: AlarmKind) -> bool {
        let has_alarms = self.tables.setting(|settings| &mut settings.has_alarms, || !self.alarms().is_empty());
        has_alarms && self.alarms().iter().any(|alarm| alarm.kind == kind)
    }

    fn alarms(&self) -> Vec<Alarm> {
        self.tables.get(&[ALARMS]).map_or_else(Vec::new, |raised| tables::read::<Raised>(raised).alarms)
    }

    fn keep_alarms(&mut self, alarms: Vec<Alarm>) {
        match alarms.is_empty() {
            true => self.tables.remove(&[ALARMS]),
            false => self.tables.set(&[ALARMS], &Raised { alarms }.to_bytes()),
        }
    }
}
