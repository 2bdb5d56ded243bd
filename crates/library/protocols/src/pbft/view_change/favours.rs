//! Views that begin because a replica asks for one: after it has forgotten votes, it can vote only in a later view.
//!
//! Nobody can check such a claim. So a faulty replica can make it, to depose one correct primary after the other until
//! it leads itself. These rules leave it little to gain:
//!
//! * **Rarely.** A replica leaves eight views in a row as a favour, and then one every two and a half minutes. A view
//!   that ends early although the replica did not suspect its primary counts as well: others may have been asked.
//! * **Under comparison.** A view is not left before it is measured, so that the next primary is compared with this
//!   one ([`super::pace`]).
//! * **In short turns.** After a favour every primary has its trial as soon as the first one had, and that time doubles
//!   only with each round of all n. So nobody gains a long turn by deposing others.
//!
//! No rule depends on who has asked: a faulty replica asks one correct replica only, and the two are enough to end a
//! view.
//!
//! Like every reason to suspect a primary, this binds nobody and cannot make anything wrong.

use super::notes::Reason;
use super::pace;
use crate::pbft::replica::{Out, Replica};
use synod_kernel::ReplicaId;

/// Status intervals that make up for one favour: two and a half minutes, with the default interval.
const FAVOUR_INTERVALS: u32 = 600;
/// The debt after eight favours in a row.
const DEBT_MAX: u32 = 8 * FAVOUR_INTERVALS;
/// Status intervals for which a view stays in any case. Other replicas may have counted one less.
const VIEW_MIN: u32 = pace::WARM_UP + pace::MEASURED + 1;

/// What was done as a favour lately.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Favours {
    /// Status intervals until all favours are made up for.
    debt: u32,
    /// Status intervals since the view began.
    view_age: u32,
    /// The debt before the end of this view was added to it, once it was.
    counted: Option<u32>,
}

impl Favours {
    /// A status interval has passed.
    pub(crate) fn grow_old(&mut self) {
        self.debt = self.debt.saturating_sub(1);
        self.view_age = self.view_age.saturating_add(1);
    }

    /// Counts the end of this view as a favour, if the view is old enough for anybody to have granted one.
    fn count(&mut self) {
        if self.view_age + 1 >= VIEW_MIN && self.counted.is_none() {
            self.counted = Some(self.debt);
            self.debt = (self.debt + FAVOUR_INTERVALS).min(DEBT_MAX);
        }
    }

    fn may_grant(&self) -> bool {
        self.counted.is_some() || (self.view_age >= VIEW_MIN && self.debt + FAVOUR_INTERVALS <= DEBT_MAX)
    }
}

impl Replica {
    /// A peer says that it has forgotten votes, and asks for the next view.
    pub(crate) fn on_view_wanted(&mut self, by: ReplicaId, out: &mut Out) {
        if self.is_active() && !self.is_suspecting() && self.favours.may_grant() {
            self.favours.count();
            self.suspect(&Reason::Wanted(by), out);
        }
    }

    /// The view is about to be left. If this replica sees no reason for that, others may have granted a favour.
    pub(super) fn note_leaving(&mut self) {
        if self.is_active() && !self.is_suspecting() && self.pace.is_young() {
            self.favours.count();
        }
    }

    /// A view begins. With so much debt that no replica can have granted a favour, the view before it ended in a trial
    /// that others made, and an early trial here would look like a favour to them, for ever.
    pub(super) fn note_beginning(&mut self) {
        self.favours.view_age = 0;
        if self.favours.counted.take().is_some_and(|debt| debt + FAVOUR_INTERVALS / 2 <= DEBT_MAX) {
            self.pace.note_favour(self.config.membership().size());
        }
    }
}
