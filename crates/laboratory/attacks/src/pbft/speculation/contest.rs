//! Keeps the same sequence numbers open for several views, for as long as the adversary controls the network.
//!
//! The rules of a new view differ only where certificates and acceptances of different views meet at one number. That
//! hardly happens by chance, because the first view that agrees on something ends the contest. So here no vote on a new
//! batch reaches an honest replica, and only the corrupted ones get certificates. In each view, one honest replica or
//! all of them may also hear nothing of the primary, and the view-change message of one is left out.

use crate::pbft::forge::subject;
use crate::strings::victim;
use alloc::collections::BTreeMap;
use synod_kernel::{Address, Message, ReplicaId, Seq, View};
use synod_protocols::pbft::{Hint, Replica, Vow};
use synod_testkit::adversary::ByzantineReplicas;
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
    /// The last batch that the view has inherited. The votes up to it arrive, or the primary would offer no other one.
    inherited: Seq,
}

impl Plan {
    fn draw(byzantine: &ByzantineReplicas<Replica>, choose: &mut dyn Chooser) -> Self {
        Self {
            deaf: if choose.choose("one is deaf", 2) == 1 { victim(byzantine, choose) } else { None },
            are_all_deaf: choose.choose("all are deaf", 3) == 2,
            unheard: victim(byzantine, choose),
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
    plans: BTreeMap<View, Plan>,
}

impl Contest {
    /// Whether this message is held back.
    pub(super) fn holds(
        &mut self,
        byzantine: &ByzantineReplicas<Replica>,
        link: (Address, Address),
        message: &Message<Replica>,
        choose: &mut dyn Chooser,
    ) -> bool {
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
            Message::Vow(Vow::Prepare(vote)) => vote.statement().seq > plan.inherited,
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
