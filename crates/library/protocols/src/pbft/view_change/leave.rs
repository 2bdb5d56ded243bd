//! Leaving a view: the VIEW-CHANGE message. [PBFT-OSDI99 §4.4, §4.5.2]
//!
//! A replica leaves when f+1 suspect the primary ([`super::suspicion`]), or when another one has left and shows that.
//! What it reports when leaving is durable before anybody hears it, so a crash cannot make it take a vote back.

use super::departure::JustifiedViewChange;
use super::story::Cause;
use crate::pbft::evidence::Evidence;
use crate::pbft::message::Vow;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::statement::{Suspect, ViewChange};
use synod_kernel::certificate::Weak;
use synod_kernel::{Certificate, Equivocation};

impl Replica {
    /// Leaves this view and every other up to the one that `proof` is about, and reports what prepared here.
    /// [PBFT-OSDI99 §4.4]
    pub(crate) fn leave_view(&mut self, proof: Certificate<Suspect, Weak>, cause: Cause, out: &mut Out) {
        let target = proof.statement().view.next();
        assert!(target > self.view(), "views are left upwards");
        out.applied(cause.rule());
        self.tell_departure(target, cause, &proof, out);
        self.note_leaving();
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        // Batches are forgotten when a view is entered. Where none starts, this is what bounds them.
        self.forget_batches();
        self.view.leave_for(target);
        self.view.note_attempt();
        self.suspicions.clear();
        self.slots.leave_view();
        if self.past.is_forgotten() {
            // A report of what it does not know any more could hide what was decided.
            self.find_first_view(out);
            return self.try_new_view(out);
        }
        let (stable, prepared) = (self.slots.stable().cloned(), self.slots.prepared());
        let message = ViewChange::new(target, stable, prepared, self.config.membership())
            .expect("our own certificates are above our own checkpoint, of views below, and include the primary");
        let departure = JustifiedViewChange::new(self.config.sign(message), proof).expect("about the view before");
        self.departures.insert(departure.clone());
        if self.departures.note_logged() {
            self.compact(out);
        }
        out.vow(self.config.succession().hears_report(&self.config, target), Vow::ViewChange(departure));
        self.try_new_view(out);
    }

    /// Goes on in this view while the primary of the next has time to ask for its own.
    pub(crate) fn wait_to_be_asked(&mut self, out: &mut Out) {
        out.applied(Rule::AwaitBallot);
        out.arm(Timer::NewView(self.view().next()), self.view_timeout());
    }

    /// Another replica left, and shows that it had to: so do we. [PBFT-OSDI99 §4.4, §4.5.2]
    pub(crate) fn on_view_change(&mut self, departure: JustifiedViewChange, out: &mut Out) {
        let (from, view) = (departure.vote().signer(), departure.view());
        if view < self.view() || (view == self.view() && self.is_active()) {
            return out.applied(Rule::IgnoreOldView);
        }
        if let Some(earlier) = self.departures.of(from) {
            let differs = earlier.vote().statement() != departure.vote().statement();
            if earlier.view() == view && differs {
                let (first, second) = (earlier.vote().clone(), departure.vote().clone());
                return self.evidence.accuse(Evidence::ViewChange(Equivocation { first, second }), out);
            }
            if earlier.view() >= view {
                return self.try_new_view(out);
            }
        }
        let proof = departure.proof().clone();
        self.departures.insert(departure);
        self.tell_departed(from, view, out);
        if view > self.view() {
            self.leave_view(proof, Cause::Shown(from), out);
        }
        self.try_new_view(out);
        self.fetch_reported(out);
    }
}
