//! The notes that describe an election to the operator: who stands and why, who leads, what it starts with.
//!
//! Nothing here decides anything. Sentences are made of ids and numbers only.

use super::ballot::Ballot;
use super::replica::{Out, Replica};
use alloc::format;
use alloc::string::String;
use synod_kernel::process::{Chapter, Note};
use synod_kernel::{Batch, ReplicaId, Seq};

const TOPIC: &str = "election";
const RECOVERY: &str = "recovery";

fn tell(chapter: Chapter, sentence: String, out: &mut Out) {
    out.note(Note { topic: TOPIC, chapter, sentence });
}

impl Replica {
    /// This replica is about to stand.
    pub(super) fn tell_candidacy(&self, ballot: Ballot, out: &mut Out) {
        let why = match (self.latest, self.owner()) {
            _ if self.amnesia.is_some() => "it has to lead once to make up for its lost log".into(),
            (Some(latest), Some(owner)) => {
                format!("a majority misses replica {owner}, the owner of ballot {latest}")
            }
            _ => "nobody has led yet".into(),
        };
        tell(Chapter::Begins, format!("{why}: this replica asks for promises in ballot {ballot}"), out);
    }

    /// This acceptor promises something to somebody else.
    pub(super) fn tell_promise(&self, to: ReplicaId, out: &mut Out) {
        if let Some(ballot) = self.promised {
            let sentence = format!("replica {to} asks for promises in ballot {ballot}, and has that of this replica");
            tell(Chapter::Begins, sentence, out);
        }
    }

    /// This replica leads.
    pub(super) fn tell_lead(&self, ballot: Ballot, values: &[(Seq, Batch)], out: &mut Out) {
        let no_ops = values.iter().filter(|(_, value)| value.is_null()).count();
        let count = values.len();
        let sentence = format!(
            "a majority promised: this replica leads in ballot {ballot}, and proposes {count} batches again, {no_ops} \
             of them no-ops"
        );
        tell(Chapter::GoesOn, sentence, out);
    }

    /// This replica has lost its log, and waits for a peer.
    pub(super) fn tell_missing_answer(peer: ReplicaId, out: &mut Out) {
        let sentence =
            format!("this replica has forgotten votes, and needs all others: replica {peer} does not answer");
        out.note(Note { topic: RECOVERY, chapter: Chapter::GoesOn, sentence });
    }

    /// This replica has recovered from the loss of its log, and votes again.
    pub(super) fn tell_recovered(ballot: Ballot, out: &mut Out) {
        let sentence = format!("recovered: this replica takes part again, in ballot {ballot}");
        out.note(Note { topic: RECOVERY, chapter: Chapter::Ends, sentence });
    }

    /// A batch was executed. The operator is told if it is the first one that was chosen in the latest ballot.
    pub(super) fn tell_first_execution(&mut self, seq: Seq, out: &mut Out) {
        if self.tells_execution
            && self.is_chosen_in_latest_ballot(seq)
            && let Some(ballot) = self.latest
        {
            self.tells_execution = false;
            tell(Chapter::Ends, format!("batch {seq} is executed, the first that ballot {ballot} has chosen"), out);
        }
    }
}
