//! Finds the rules of access that a version of a service has of its own, so that the next version cannot lose them.
//!
//! A version does not inherit a rule, because that would change the results of logs that were written without it. Its
//! trial fails instead. Rust cannot tell whether a method is the default one, so the method is called, and the default
//! says that it has run.

use crate::{Caller, Context, Service, Space};
use std::cell::Cell;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use synod_kernel::descriptor::ServiceName;
use synod_kernel::{ClientId, Seq};

thread_local! {
    /// The rule whose default has run last on this thread.
    static DEFAULTED: Cell<Option<Rule>> = const { Cell::new(None) };
}

/// A method of [`Service`] that decides who gets access.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rule {
    MayFollow,
    IsUser,
}

/// Says whether a version has its own method for a rule. The state is what that method gets to see.
pub(super) type HasRule = Arc<dyn Fn(Rule, &Space<'_>) -> bool + Send + Sync>;

impl Rule {
    pub(super) const ALL: [Self; 2] = [Self::MayFollow, Self::IsUser];

    /// The default method of this rule is running.
    pub(crate) fn note_default(self) {
        DEFAULTED.set(Some(self));
    }

    /// Whether a service has its own method for this rule.
    pub(super) fn is_of<S: Service>(self, service: &S, space: &Space<'_>) -> bool {
        let nobody = synod_state::Context { client: ClientId::new([0; 32]), seq: Seq::default(), index: 0, room: 0 };
        let ask = || match self {
            Self::MayFollow => service.may_follow(space, &Context::named(&nobody, Arc::default(), None), ""),
            Self::IsUser => service.is_user(space, Caller::of(nobody.client)),
        };
        DEFAULTED.set(None);
        // The answer does not matter, and only a method of the service's own can panic.
        let _ = catch_unwind(AssertUnwindSafe(ask));
        DEFAULTED.get() != Some(self)
    }

    /// Says what the loss of this rule of an earlier version would mean, and what to do about it.
    pub(super) fn loss(self, earlier: &ServiceName) -> String {
        let (method, consequence, default) = match self {
            Self::MayFollow => ("a `may_follow`", "every reader could follow all events", true),
            Self::IsUser => ("an `is_user`", "all users would be shut out", false),
        };
        format!(
            "`{earlier}` has {method} and the new version has none, so {consequence}. Repeat the method in the new \
             version, or write one that returns `{default}`"
        )
    }
}
