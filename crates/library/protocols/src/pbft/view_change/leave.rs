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
use synod_kernel::{Certificate, Equivocation, Signed, View};

impl Replica {
    /// Leaves this view and every other up to the one that `proof` is about, and sends a VIEW-CHANGE message with what
    /// prepared here. [PBFT-OSDI99 §4.4]
    pub(crate) fn leave_view(&mut self, proof: Certificate<Suspect, Weak>, cause: Cause, out: &mut Out) {
        let target = proof.statement().view.next();
        assert!(target > self.view(), "views are left upwards");
        out.applied(cause.rule());
        self.explain_leaving(target, cause, &proof, out);
        self.observe_leaving();
        // Timers are named by their view, so they have to be stopped before the view changes.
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
            self.try_new_view(out);
            return;
        }
        let justified = JustifiedViewChange::new(self.sign_view_change(target), proof).expect("about the view before");
        // Our own message counts towards V, and a rewrite of the log takes it from there.
        self.view_changes.insert(justified.clone());
        let is_log_too_long = self.view_changes.note_logged();
        if is_log_too_long {
            self.compact(out);
        }
        let recipients = self.config.succession().view_change_recipients(&self.config, target);
        out.vow(recipients, Vow::ViewChange(justified));
        // Our own message may complete the strong quorum, and then no further message need arrive.
        self.try_new_view(out);
    }

    /// This replica's VIEW-CHANGE message for `target`, with C, P and the reports of a replica that speculates.
    fn sign_view_change(&self, target: View) -> Signed<ViewChange> {
        let members = self.config.membership();
        let stable = self.slots.stable().cloned();
        let (prepared, reports) = self.slots.reports();
        let message = ViewChange::new(target, stable, prepared, members)
            .and_then(|message| message.with_reports(reports, members))
            .expect("our own certificates are above our own checkpoint, of views below, and include the primary");
        self.config.sign(message)
    }

    /// In Byzantine Paxos, goes on in this view while the next leader has time to ask for its ballot.
    pub(crate) fn wait_to_be_asked(&mut self, out: &mut Out) {
        out.applied(Rule::AwaitBallot);
        // A faulty leader must not gain from a view timeout that has doubled while nothing was waiting.
        out.arm(Timer::NewView(self.view().next()), self.view_timeout().min(self.monitor.limit()));
    }

    /// Whether a view-change message is allowed in this mode. Where nobody speculates, only faulty replicas send
    /// reports, so none gets into a NEW-VIEW message.
    pub(super) fn is_allowed_in_mode(&self, message: &ViewChange) -> bool {
        self.config.speculates() || !message.has_reports()
    }

    /// Another replica has left a view, and shows f+1 suspicions. This replica then leaves, too.
    /// [PBFT-OSDI99 §4.4, §4.5.2]
    pub(crate) fn on_view_change(&mut self, justified: JustifiedViewChange, out: &mut Out) {
        let from = justified.vote().signer();
        let view = justified.view();
        if view < self.view() || (view == self.view() && self.is_active()) {
            out.applied(Rule::IgnoreOldView);
            return;
        }
        if !self.is_allowed_in_mode(justified.vote().statement()) {
            out.applied(Rule::IgnoreUnwanted);
            return;
        }
        if let Some(earlier) = self.view_changes.of(from) {
            let differs = earlier.vote().statement() != justified.vote().statement();
            if earlier.view() == view && differs {
                let equivocation = Equivocation { first: earlier.vote().clone(), second: justified.vote().clone() };
                self.evidence.accuse(Evidence::ViewChange(equivocation), out);
                return;
            }
            // Only the newest message of each replica is kept.
            if earlier.view() >= view {
                self.try_new_view(out);
                return;
            }
        }
        let proof = justified.proof().clone();
        self.view_changes.insert(justified);
        self.explain_peer_leaving(from, view, out);
        // Deviation: the paper waits for the messages of f+1 replicas. Here one suffices, because it has f+1
        // suspicions.
        if view > self.view() {
            self.leave_view(proof, Cause::Shown(from), out);
        }
        self.try_new_view(out);
        // The message may name batches that the new primary lacks, and counts towards V only once they are here.
        self.fetch_more_for_new_view(out);
    }
}
