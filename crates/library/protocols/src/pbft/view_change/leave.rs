//! Leaving a view: the VIEW-CHANGE message. [PBFT-OSDI99 §4.4, §4.5.2]
//!
//! A replica leaves when f+1 suspect the primary ([`super::suspicion`]), or when another one has left and shows that.
//! Its VIEW-CHANGE message is durable before anybody hears it, so a crash cannot make it take a vote back.

use super::justified::JustifiedViewChange;
use super::notes::Cause;
use crate::pbft::evidence::Evidence;
use crate::pbft::message::Vow;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::{Rule, Timer};
use crate::pbft::statement::{Suspect, ViewChange};
use synod_kernel::certificate::Weak;
use synod_kernel::{Certificate, Equivocation};

impl Replica {
    /// Leaves this view and every other up to the one that `proof` is about, and sends a VIEW-CHANGE message with what
    /// prepared here. [PBFT-OSDI99 §4.4]
    pub(crate) fn leave_view(&mut self, proof: Certificate<Suspect, Weak>, cause: Cause, out: &mut Out) {
        let target = proof.statement().view.next();
        assert!(target > self.view(), "views are left upwards");
        out.applied(cause.rule());
        self.tell_leaving(target, cause, &proof, out);
        self.observe_leaving();
        self.stop_request_timers(out);
        out.disarm(Timer::NewView(self.view()));
        // Batches are forgotten when a view is entered. Where none starts, this is what bounds them.
        self.forget_batches();
        self.view.leave_for(target);
        self.view.note_attempt();
        self.suspicions.clear();
        self.slots.leave_view();
        if self.past.is_forgotten() {
            // A view-change message that lacks what this replica has forgotten could hide what was decided.
            self.find_first_view(out);
            return self.try_new_view(out);
        }
        let (stable, (prepared, reports)) = (self.slots.stable().cloned(), self.slots.reports());
        let message = ViewChange::new(target, stable, prepared, self.config.membership())
            .and_then(|message| message.with_reports(reports, self.config.membership()))
            .expect("our own certificates are above our own checkpoint, of views below, and include the primary");
        let justified = JustifiedViewChange::new(self.config.sign(message), proof).expect("about the view before");
        self.view_changes.insert(justified.clone());
        if self.view_changes.note_logged() {
            self.compact(out);
        }
        out.vow(self.config.succession().view_change_recipients(&self.config, target), Vow::ViewChange(justified));
        self.try_new_view(out);
    }

    /// Goes on in this view while the primary of the next has time to ask for its own.
    pub(crate) fn wait_to_be_asked(&mut self, out: &mut Out) {
        out.applied(Rule::AwaitBallot);
        // A faulty leader must not gain from a view timeout that has doubled while nothing was waiting.
        out.arm(Timer::NewView(self.view().next()), self.view_timeout().min(self.monitor.limit()));
    }

    /// Whether a message may say what it says. Where nobody speculates, reports come from liars only, and would make a
    /// NEW-VIEW message that earlier releases cannot read.
    pub(super) fn understands(&self, message: &ViewChange) -> bool {
        self.config.speculates() || !message.has_reports()
    }

    /// Another replica left, and shows that it had to: so do we. [PBFT-OSDI99 §4.4, §4.5.2]
    pub(crate) fn on_view_change(&mut self, justified: JustifiedViewChange, out: &mut Out) {
        let (from, view) = (justified.vote().signer(), justified.view());
        if view < self.view() || (view == self.view() && self.is_active()) {
            return out.applied(Rule::IgnoreOldView);
        }
        if !self.understands(justified.vote().statement()) {
            return out.applied(Rule::IgnoreUnwanted);
        }
        if let Some(earlier) = self.view_changes.of(from) {
            let differs = earlier.vote().statement() != justified.vote().statement();
            if earlier.view() == view && differs {
                let (first, second) = (earlier.vote().clone(), justified.vote().clone());
                return self.evidence.accuse(Evidence::ViewChange(Equivocation { first, second }), out);
            }
            if earlier.view() >= view {
                return self.try_new_view(out);
            }
        }
        let proof = justified.proof().clone();
        self.view_changes.insert(justified);
        self.tell_departed(from, view, out);
        if view > self.view() {
            self.leave_view(proof, Cause::Shown(from), out);
        }
        self.try_new_view(out);
        self.fetch_for_new_view(out);
    }
}
