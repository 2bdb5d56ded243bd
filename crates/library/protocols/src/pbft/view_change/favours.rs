//! Views that begin because a replica asks for one: after it has forgotten votes, it can vote only in a later view.
//!
//! Nobody can check such a claim. So a faulty replica can make it, to depose one correct primary after the other until
//! it leads itself. It is then held to the [pace](super::pace) like any primary, and has few such turns: a replica
//! leaves eight views in a row as a favour, and then one every two and a half minutes. A view that ends although the
//! replica did not suspect its primary counts as well, because others may have been asked.
//!
//! No rule depends on who has asked: a faulty replica asks one correct replica only, and the two are enough to end a
//! view.
//!
//! Like every reason to suspect a primary, this binds nobody and cannot make anything wrong.

use super::notes::Reason;
use crate::pbft::replica::{Out, Replica};
use synod_kernel::ReplicaId;

/// Status intervals that make up for one favour: two and a half minutes, with the default interval.
const FAVOUR_INTERVALS: u32 = 600;
/// The debt after eight favours in a row.
const DEBT_MAX: u32 = 8 * FAVOUR_INTERVALS;
/// Status intervals for which a view stays in any case. Other replicas may have counted one less.
const VIEW_MIN: u32 = 13;

/// What was done as a favour lately.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Favours {
    /// Status intervals until all favours are made up for.
    debt: u32,
    /// Status intervals since the view began.
    view_age: u32,
    /// Whether the end of this view was added to the debt.
    is_counted: bool,
}

impl Favours {
    /// A status interval has passed.
    pub(crate) fn grow_old(&mut self) {
        self.debt = self.debt.saturating_sub(1);
        self.view_age = self.view_age.saturating_add(1);
    }

    /// A view begins.
    pub(super) fn begin_view(&mut self) {
        (self.view_age, self.is_counted) = (0, false);
    }

    /// Counts the end of this view as a favour, if the view is old enough for anybody to have granted one.
    fn count(&mut self) {
        if self.view_age + 1 >= VIEW_MIN && !core::mem::replace(&mut self.is_counted, true) {
            self.debt = (self.debt + FAVOUR_INTERVALS).min(DEBT_MAX);
        }
    }

    fn may_grant(&self) -> bool {
        self.is_counted || (self.view_age >= VIEW_MIN && self.debt + FAVOUR_INTERVALS <= DEBT_MAX)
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
        if self.is_active() && !self.is_suspecting() {
            self.favours.count();
        }
    }
}
