//! Keeps the same sequence numbers open for several views, for as long as the adversary controls the network.
//!
//! The rules of a new view differ only where certificates and acceptances of different views meet at one number. That
//! hardly happens by chance, because the first view that agrees on something ends the contest. So here the votes on a
//! new batch reach at most one honest replica, and no other gets a certificate. In each view, one honest replica or all
//! of them may also hear nothing of the primary, and the view-change message of one is left out.

use super::forge::subject;
use crate::strings::victim;
use alloc::collections::BTreeMap;
use synod_kernel::{Address, Message, ReplicaId, Seq, View};
use synod_protocols::pbft::{Hint, Replica, Vow};
use synod_testkit::adversary::{ByzantineReplicas, Letter};
use synod_testkit::chooser::Chooser;

/// The views whose plans are remembered, at most. The oldest are dropped first.
const VIEWS_MAX: usize = 8;

/// What is held back in one view.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct Plan {
    /// This replica hears neither that the view has begun nor what is offered in it.
    deaf: Option<ReplicaId>,
    /// Whether all the others are deaf, too.
    are_all_deaf: bool,
    /// The report of this replica for the view does not arrive.
    unheard: Option<ReplicaId>,
    /// This replica gets the PREPARE messages, so that its certificate can meet an older one of a corrupted replica.
    witness: Option<ReplicaId>,
    /// The last batch that the view has inherited. The votes up to it arrive, or the primary would offer no other one.
    inherited: Seq,
}

impl Plan {
    fn draw(byzantine: &ByzantineReplicas<Replica>, choose: &mut dyn Chooser) -> Self {
        Self {
            deaf: if choose.choose("one is deaf", 2) == 1 { victim(byzantine, choose) } else { None },
            are_all_deaf: choose.choose("all are deaf", 3) == 2,
            unheard: victim(byzantine, choose),
            witness: if choose.choose("one is a witness", 2) == 1 { victim(byzantine, choose) } else { None },
            inherited: Seq::default(),
        }
    }

    fn is_deaf(&self, id: ReplicaId) -> bool {
        self.are_all_deaf || self.deaf == Some(id)
    }
}

/// Decides which messages are late.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub(super) struct Contest {
    /// Whether there is a contest in this run. That is drawn when the first message is sent.
    is_on: Option<bool>,
    plans: BTreeMap<View, Plan>,
}

impl Contest {
    /// Whether this is held back until the adversary loses its control of the network. A contest takes place only if
    /// the first primary is corrupted.
    pub(super) fn holds(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        link: (Address, Address),
        letter: &Letter<'_, Replica>,
        choose: &mut dyn Chooser,
    ) -> bool {
        let has_first_primary = byzantine.contains(byzantine.membership().primary(View::default()));
        if !*self.is_on.get_or_insert_with(|| has_first_primary && choose.choose("contest", 4) > 0) {
            return false;
        }
        let &Letter::Message(message) = letter else { return false };
        let (Address::Replica(from), Address::Replica(to)) = link else { return false };
        if byzantine.contains(to) {
            return false;
        }
        let Some(view) = view_of(message) else { return false };
        if self.plans.len() > VIEWS_MAX {
            self.plans.pop_first();
        }
        let plan = self.plans.entry(view).or_insert_with(|| Plan::draw(byzantine, choose));
        match message {
            Message::Vow(Vow::Prepare(vote)) => vote.statement().seq > plan.inherited && plan.witness != Some(to),
            Message::Vow(Vow::Commit(vote)) => vote.statement().seq > plan.inherited,
            Message::Vow(Vow::ViewChange(_)) => plan.unheard == Some(from),
            Message::Vow(Vow::NewView(message)) => {
                if let Some(last) = message.statement().proposals().last() {
                    plan.inherited = last.statement().seq;
                }
                plan.is_deaf(to)
            }
            Message::Vow(_) | Message::Hint(_) => plan.is_deaf(to),
        }
    }
}

/// The view of a message that begins one, or that proposes or votes in one.
fn view_of(message: &Message<Replica>) -> Option<View> {
    match message {
        Message::Vow(Vow::ViewChange(justified)) => Some(justified.view()),
        Message::Vow(Vow::NewView(message)) => Some(message.statement().view()),
        Message::Vow(vow) => Some(subject(vow)?.view),
        Message::Hint(Hint::Round { vote, .. } | Hint::Proposal(vote)) => Some(vote.statement().view),
        Message::Hint(Hint::Offer { view, .. }) => Some(*view),
        Message::Hint(_) => None,
    }
}
