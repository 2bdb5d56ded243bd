//! The notes that describe a view change to the operator: who left which view and why, who leads the next, what it
//! starts with.
//!
//! Nothing here decides anything. Sentences are made of ids and numbers only.

use super::monitor::{self, Awaited};
use super::view::Mode;
use crate::pbft::normal::slot::Slot;
use crate::pbft::replica::{Out, Replica};
use crate::pbft::rule::Rule;
use crate::pbft::statement::{NewView, Suspect};
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use synod_kernel::certificate::Weak;
use synod_kernel::process::{Chapter, Note};
use synod_kernel::{Batch, Certificate, ReplicaId, RequestKey, Seq, View};

const TOPIC: &str = "view change";
const RECOVERY: &str = "recovery";

/// Why a replica suspects the primary of its view.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The primary keeps something waiting, or a replica wants the next view.
    Monitor(monitor::Reason),
    /// The view that was asked for did not start in time. [PBFT-OSDI99 §4.4]
    NotStarted,
    /// This replica is the primary, and about to end.
    Ending,
    /// The primary itself asks for the next view.
    Asked,
    /// The primary has signed contradictory statements.
    Convicted,
}

/// Why a replica leaves its view.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Cause {
    /// f+1 suspect its primary. [PBFT-OSDI99 §4.4]
    Suspected,
    /// The named replica has left, and has shown that f+1 suspect the primary. [PBFT-OSDI99 §4.5.2]
    Shown(ReplicaId),
}

impl Cause {
    /// The rule by which it leaves.
    pub(crate) fn rule(self) -> Rule {
        match self {
            Self::Suspected => Rule::LeaveView,
            Self::Shown(_) => Rule::JoinViewChange,
        }
    }
}

fn write_note(chapter: Chapter, sentence: String, out: &mut Out) {
    out.note(Note { topic: TOPIC, chapter, sentence });
}

/// What a primary had to get done.
fn describe(awaited: Awaited) -> String {
    match awaited {
        Awaited::Request(RequestKey { client, id, .. }) => format!("request {id} of client {client} executed"),
        Awaited::Batch(seq) => format!("batch {seq} committed"),
    }
}

impl Replica {
    /// This replica suspects the primary.
    pub(crate) fn explain_own_suspicion(&self, reason: &Reason, out: &mut Out) {
        let view = self.view();
        let primary = self.config.primary(view);
        let waited = self.view_timeout();
        let why = match reason {
            Reason::Monitor(monitor::Reason::Overdue(awaited, limit)) => {
                format!("it did not get {} in {limit:?}", describe(*awaited))
            }
            Reason::Monitor(monitor::Reason::Standstill(awaited)) => {
                format!("it did not get {} in {waited:?}, and nothing else has happened", describe(*awaited))
            }
            Reason::NotStarted => format!("it did not start the view in {waited:?}"),
            Reason::Asked => "it asks to be replaced".to_string(),
            Reason::Monitor(monitor::Reason::Wanted(by)) => {
                let sentence = format!("leaving view {view}, so that replica {by} can vote again, which lost its log");
                write_note(Chapter::GoesOn, sentence, out);
                return;
            }
            Reason::Convicted => "it has signed contradictory statements".to_string(),
            Reason::Monitor(monitor::Reason::Slow) => {
                "it takes longer than the network and the work explain".to_string()
            }
            Reason::Ending => {
                let sentence = format!("this replica, the primary of view {view}, is about to end: it hands over");
                write_note(Chapter::GoesOn, sentence, out);
                return;
            }
        };
        write_note(Chapter::GoesOn, format!("suspecting replica {primary}, the primary of view {view}: {why}"), out);
    }

    /// Another replica suspects the primary, which makes `count` suspicions.
    pub(crate) fn explain_peer_suspicion(&self, from: ReplicaId, count: usize, out: &mut Out) {
        let view = self.view();
        let primary = self.config.primary(view);
        let needed = self.config.membership().weak();
        let sum = format!("that makes {count}, and {needed} are needed");
        let sentence = format!("replica {from} suspects replica {primary}, the primary of view {view}: {sum}");
        write_note(Chapter::GoesOn, sentence, out);
    }

    /// The view is about to be left.
    pub(crate) fn explain_leaving(
        &self,
        target: View,
        cause: Cause,
        proof: &Certificate<Suspect, Weak>,
        out: &mut Out,
    ) {
        let view = self.view();
        let suspected = proof.statement().view;
        let primary = self.config.primary(suspected);
        let members: Vec<ReplicaId> = proof.signers().collect();
        let who = replicas(&members);
        let shown = match cause {
            Cause::Suspected => String::new(),
            Cause::Shown(by) => format!("replica {by} shows that "),
        };
        let verb = if members.len() == 1 { "suspects" } else { "suspect" };
        let why = format!("{shown}{who} {verb} replica {primary}, the primary of view {suspected}");
        let chapter = match self.view.mode() {
            Mode::Normal => Chapter::Begins,
            Mode::ViewChange(_) => Chapter::GoesOn,
        };
        write_note(chapter, format!("leaving view {view} for view {target}: {why}"), out);
    }

    /// Another replica has left.
    pub(crate) fn explain_peer_leaving(&self, from: ReplicaId, view: View, out: &mut Out) {
        let left = self.view_changes.asking_for(view).count();
        let needed = self.config.membership().strong();
        let sentence = format!("replica {from} asks for view {view}: that makes {left}, and {needed} are needed");
        write_note(Chapter::GoesOn, sentence, out);
    }

    /// Enough replicas have left, so the timer for the new view starts.
    pub(crate) fn explain_waiting(&self, left: usize, out: &mut Out) {
        let view = self.view();
        let size = self.config.membership().size();
        let primary = self.config.primary(view);
        let timeout = self.view_timeout();
        let who = if self.config.is_primary(view) { "this replica".to_string() } else { format!("replica {primary}") };
        let sentence = format!("{left} of {size} replicas have left: {who} has {timeout:?} to start view {view}");
        write_note(Chapter::GoesOn, sentence, out);
    }

    /// The view is entered, with what it carries over.
    pub(crate) fn explain_entry(&self, message: &NewView, out: &mut Out) {
        let view = message.view();
        let signers: Vec<ReplicaId> = message.view_changes().iter().map(|message| message.signer()).collect();
        let who = match self.config.primary(view) {
            primary if primary == self.config.id() => "this replica, its primary,".to_string(),
            primary => format!("replica {primary}, its primary,"),
        };
        let null = Batch::null().digest();
        let proposals = message.proposals();
        let nulls = proposals.iter().filter(|proposal| proposal.statement().digest == null).count();
        let carried = match (proposals.first(), proposals.last()) {
            (Some(first), Some(last)) => {
                let first = first.statement().seq;
                let last = last.statement().seq;
                let which = if first == last { format!("batch {first}") } else { format!("batches {first} to {last}") };
                format!("it carries over {which}, {nulls} of them null")
            }
            _ => "it carries nothing over".to_string(),
        };
        let base = message.view_changes().iter().map(|message| message.statement().stable_seq()).max();
        let base = base.unwrap_or_default();
        let senders = replicas(&signers);
        let sentence = format!(
            "{who} starts view {view} with view-change messages of {senders}: {carried}, from checkpoint {base}"
        );
        write_note(Chapter::GoesOn, sentence, out);
    }

    /// A peer holds a statement of this replica that is not in its log.
    pub(crate) fn explain_old_copy(&self, by: ReplicaId, out: &mut Out) {
        let sentence = format!(
            "replica {by} holds a vote of this replica that its log does not: the log is an older copy, or damaged at \
             its end. This replica signs nothing until it has made up for that"
        );
        out.note(Note { topic: RECOVERY, chapter: Chapter::Begins, sentence });
    }

    /// Too few others have said how far they are.
    pub(crate) fn explain_missing_answers(&self, sure: usize, out: &mut Out) {
        let needed = self.config.membership().strong();
        let sentence = format!(
            "this replica has forgotten votes, and needs {needed} others that have not: {sure} have answered so far"
        );
        out.note(Note { topic: RECOVERY, chapter: Chapter::GoesOn, sentence });
    }

    /// It is known from which view on this replica may vote.
    pub(crate) fn explain_first_view(&self, out: &mut Out) {
        let sentence =
            format!("this replica has forgotten votes, but none in view {}: it votes again from there on", self.view());
        out.note(Note { topic: RECOVERY, chapter: Chapter::GoesOn, sentence });
    }

    /// The recovery is over: this replica votes again, and can report what it has prepared.
    pub(crate) fn explain_recovered(&self, out: &mut Out) {
        let sentence = format!("recovered: this replica takes part again, in view {}", self.view());
        out.note(Note { topic: RECOVERY, chapter: Chapter::Ends, sentence });
    }

    /// A batch was executed. It gets a note if it is the first that was decided in this view.
    pub(crate) fn explain_first_execution(&mut self, seq: Seq, out: &mut Out) {
        let Some(proof) = self.slots.get(seq).and_then(Slot::committed) else { return };
        let view = self.view();
        if self.view.awaits_first_decision() && proof.view() == view {
            self.view.note_first_decision();
            write_note(Chapter::Ends, format!("batch {seq} is executed, the first that view {view} has decided"), out);
        }
    }
}

/// A list of replicas in words.
fn replicas(ids: &[ReplicaId]) -> String {
    match ids {
        [one] => format!("replica {one}"),
        [others @ .., last] => {
            let others: Vec<String> = others.iter().map(ToString::to_string).collect();
            format!("replicas {} and {last}", others.join(", "))
        }
        [] => "nobody".to_string(),
    }
}
