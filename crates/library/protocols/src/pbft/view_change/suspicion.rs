//! Suspecting the primary of a view, and when the view is left because of it.
//!
//! A replica whose timer fires does not leave its view by itself. A view-change message binds its author, which votes
//! on nothing below the view that it asks for. Alone in that view, the author would count as one of the f replicas that
//! may be missing, until something else makes the others follow. So the replica says that it suspects the primary,
//! which binds nobody, and goes on voting. The suspicions of f+1 replicas prove that a correct one has waited too long.
//! With that proof a replica leaves, and it shows the proof with its view-change message, so that every correct replica
//! that hears of it leaves, too. Nobody is ever alone, and f faulty replicas cannot make anybody leave. Deviation from
//! [PBFT-OSDI99 §4.4]; the reasons are in decision 0007.
//!
//! A primary that is about to end says the same of itself, and every replica that hears it joins in: nobody has to
//! wait for a timer, which would stop the service for seconds at each restart. A primary can end its own view anyway by
//! saying nothing, so this gives a faulty one no power. Backups that watch the connection would let a driver decide
//! about views.
//!
//! A primary that has signed contradictory statements is suspected within a status interval. All other reasons come
//! from the [monitor](super::monitor).
//!
//! A replica that still suspects the primary says so again with every progress report. A suspicion that is not repeated
//! is forgotten after a while, so that moments of slowness that lie hours apart do not add up.

use super::justified::JustifiedViewChange;
use super::monitor::{self, Observation};
use super::notes::Reason;
use super::view::{Mode, Wait};
use crate::pbft::message::Hint;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::Suspect;
use alloc::collections::BTreeMap;
use synod_kernel::certificate::Weak;
use synod_kernel::{Certificate, ReplicaId, Signed, Tally, Target};

/// Status intervals for which a suspicion that is not repeated counts.
const REMEMBERED: u32 = 8;

/// Who suspects the primary of the view this replica is in: at most n.
#[derive(Clone, Debug, Default, Hash)]
pub(crate) struct Suspicions {
    latest: BTreeMap<ReplicaId, Suspicion>,
    /// The proof that f+1 replicas have suspected the primary at one time.
    proof: Option<Certificate<Suspect, Weak>>,
}

#[derive(Clone, Debug, Hash)]
struct Suspicion {
    vote: Signed<Suspect>,
    /// Status intervals since it was heard last.
    age: u32,
}

impl Suspicions {
    /// Notes a suspicion. Returns whether its author was not counted before.
    fn note(&mut self, vote: Signed<Suspect>) -> bool {
        self.latest.insert(vote.signer(), Suspicion { vote, age: 0 }).is_none()
    }

    /// Another status interval has passed.
    fn pass_interval(&mut self) {
        for suspicion in self.latest.values_mut() {
            suspicion.age += 1;
        }
        self.latest.retain(|_, suspicion| suspicion.age <= REMEMBERED);
    }

    fn count(&self) -> usize {
        self.latest.len()
    }

    /// Whether the replica `id` suspects the primary.
    fn includes(&self, id: ReplicaId) -> bool {
        self.latest.contains_key(&id)
    }

    /// All suspicions, counted.
    fn tally(&self) -> Tally<Suspect, Weak> {
        let mut tally = Tally::default();
        for Suspicion { vote, .. } in self.latest.values() {
            tally.cast(vote.clone()).expect("suspicions contradict nothing");
        }
        tally
    }

    /// The view was left, or entered: nobody suspects its primary yet.
    pub(crate) fn clear(&mut self) {
        *self = Self::default();
    }

    /// The proof that f+1 replicas have suspected the primary, if they have.
    pub(crate) fn proof(&self) -> Option<&Certificate<Suspect, Weak>> {
        self.proof.as_ref()
    }
}

impl Replica {
    /// The primary of this view does not do its duty, as far as this replica can tell.
    pub(crate) fn suspect(&mut self, reason: &Reason, out: &mut Out) {
        out.applied(Rule::Suspect);
        self.explain_own_suspicion(reason, out);
        self.send_suspicion(out);
    }

    fn send_suspicion(&mut self, out: &mut Out) {
        let vote = self.config.sign(Suspect { view: self.view() });
        self.suspicions.note(vote.clone());
        out.hint(Target::Others, Hint::Suspect(vote));
        self.leave_if_proved(out);
    }

    /// Another replica suspects the primary of a view.
    pub(crate) fn on_suspect(&mut self, vote: Signed<Suspect>, out: &mut Out) {
        // A suspicion of a later view need not be kept, because its author repeats it for as long as it holds.
        if vote.statement().view != self.view() {
            out.applied(Rule::IgnoreOtherView);
            return;
        }
        let from = vote.signer();
        let is_new = self.suspicions.note(vote);
        if is_new {
            self.explain_peer_suspicion(from, self.suspicions.count(), out);
        }
        // A primary that suspects itself is about to end, and the backups join in without waiting for a timer.
        let is_from_primary = from == self.config.primary(self.view());
        if is_from_primary && self.is_active() && !self.is_suspecting() {
            self.suspect(&Reason::Asked, out);
            return;
        }
        self.leave_if_proved(out);
    }

    /// Whether this replica suspects the primary of its view.
    pub(crate) fn is_suspecting(&self) -> bool {
        self.suspicions.includes(self.config.id())
    }

    /// This replica is about to end. If it is the primary, it asks the others for the next view, and goes on until that
    /// has started. True when nobody waits for this replica.
    pub(crate) fn transfer_leadership(&mut self, out: &mut Out) -> bool {
        // A cluster of one has no successor, and a replica that is starting or recovering has nothing to hand over.
        if self.config.membership().size() == 1 || self.is_checking_log() || self.past.is_forgotten() {
            return true;
        }
        if self.config.is_primary(self.view()) {
            if self.is_active() && !self.is_suspecting() {
                self.suspect(&Reason::Ending, out);
            }
            return false;
        }
        // The requests that wait here can be handed over only when the next view has begun.
        if !self.is_active() {
            return false;
        }
        // A former primary may be the only replica that has these requests.
        self.forward_requests(out);
        true
    }

    /// f+1 suspect the primary, so a correct replica does: the view is to be left.
    fn leave_if_proved(&mut self, out: &mut Out) {
        // No view comes after the last one. It takes more than f faulty replicas to get there.
        if self.suspicions.proof().is_some() || self.view().get() == u64::MAX {
            return;
        }
        let proof = self.suspicions.tally().certificate(&Suspect { view: self.view() }, self.config.membership());
        if let Some(proof) = proof {
            self.suspicions.proof = Some(proof.clone());
            self.config.succession().on_suspected(self, proof, out);
        }
    }

    /// Whether there is evidence against the primary, and that is a reason to replace it.
    fn is_primary_convicted(&self) -> bool {
        // Evidence against more than f replicas says nothing about who should lead, and views would change for ever.
        if self.evidence.accused().count() > usize::from(self.config.membership().tolerated()) {
            return false;
        }
        let primary = self.config.primary(self.view());
        self.evidence.accused().any(|id| id == primary)
    }

    /// Suspects the primary if the monitor has a reason for that, and this replica does not suspect it yet.
    pub(crate) fn suspect_if_due(&mut self, out: &mut Out) {
        if self.is_suspecting() || self.config.is_primary(self.view()) {
            return;
        }
        let Some(reason) = self.monitor.verdict(self.view_timeout()) else { return };
        match self.view.mode() {
            Mode::Normal => self.suspect(&Reason::Monitor(reason), out),
            // The timer of the view change may have doubled many times, and the limit holds all the same.
            Mode::ViewChange(Wait::Start) if matches!(reason, monitor::Reason::Overdue(..)) => {
                self.view.wait(Wait::Over);
                self.suspect(&Reason::Monitor(reason), out);
            }
            Mode::ViewChange(_) => {}
        }
    }

    /// A status interval has passed: looks for a reason to suspect the primary, or says again that there is one.
    pub(crate) fn repeat_suspicion(&mut self, out: &mut Out) {
        self.suspicions.pass_interval();
        if self.still_suspects() {
            self.send_suspicion(out);
        } else if self.is_active() && self.is_primary_convicted() {
            self.suspect(&Reason::Convicted, out);
        } else {
            self.suspect_if_due(out);
        }
    }

    /// Whether this replica has suspected the primary, and has a reason to go on with that.
    fn still_suspects(&self) -> bool {
        match self.view.mode() {
            Mode::Normal => {
                let is_handing_over = self.suspicions.includes(self.config.primary(self.view()));
                let has_reason = self.is_primary_convicted() || self.monitor.verdict(self.view_timeout()).is_some();
                is_handing_over || (self.is_suspecting() && has_reason)
            }
            Mode::ViewChange(wait) => wait == Wait::Over,
        }
    }

    /// A peer says that it has forgotten votes, and asks for the next view.
    pub(crate) fn on_view_wanted(&mut self, by: ReplicaId, out: &mut Out) {
        if !self.is_active() || self.is_suspecting() {
            return;
        }
        self.monitor.observe(Observation::ViewWanted(by));
        // A primary grants such a request, too.
        if let Some(reason @ monitor::Reason::Wanted(_)) = self.monitor.verdict(self.view_timeout()) {
            self.suspect(&Reason::Monitor(reason), out);
        }
    }

    /// Our own view-change message for the view that this replica wants to be in.
    pub(crate) fn own_view_change(&self) -> Option<&JustifiedViewChange> {
        self.view_changes.of(self.config.id())
    }
}
