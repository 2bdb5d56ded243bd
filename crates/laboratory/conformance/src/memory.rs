//! Checks the assumption that a crash is no step: a rewritten log keeps all that the specification remembers.

use crate::Verdict;
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::Record;
use synod_kernel::{Seq, View};
use synod_protocols::pbft::{Fact, Prepare, Replica, Vow};

/// What a log says about the relations that a replica loses with its log.
#[derive(Default)]
pub(crate) struct Memory {
    /// The last view that the replica has asked for or entered, and whether it has entered that view.
    view: (View, bool),
    low: Seq,
    /// The view of the replica's certificate at each number, and that of its last acceptance.
    pub(crate) certificates: BTreeMap<Seq, View>,
    acceptances: BTreeMap<Seq, View>,
    votes: BTreeSet<Prepare>,
}

impl Memory {
    pub(crate) fn note(&mut self, record: &Record<Replica>) {
        match record {
            Record::Vow(Vow::ViewChange(message)) => self.view = self.view.max((message.view(), false)),
            Record::Vow(Vow::NewView(message)) | Record::Fact(Fact::NewView(message)) => {
                self.view = self.view.max((message.statement().view(), true));
            }
            Record::Vow(Vow::PrePrepare(message)) => drop(self.votes.insert(*message.vote().statement())),
            Record::Vow(Vow::Prepare(vote)) => drop(self.votes.insert(*vote.statement())),
            Record::Fact(Fact::Stable(certificate)) => self.low = certificate.statement().seq,
            Record::Fact(Fact::Prepared(it)) => drop(self.certificates.insert(it.statement().seq, it.statement().view)),
            Record::Fact(Fact::PreparedInRound(proof)) => drop(self.certificates.insert(proof.seq(), proof.view())),
            Record::Fact(Fact::Accepted(acceptance)) => drop(self.acceptances.insert(acceptance.seq, acceptance.view)),
            Record::Vow(_) | Record::Fact(_) => {}
        }
    }

    /// Fails if `new` lacks anything of this log that its stable checkpoint and its view do not make superfluous.
    pub(crate) fn is_kept_by(&self, new: &Self) -> Verdict {
        let lacks = |old: &BTreeMap<Seq, View>, kept: &BTreeMap<Seq, View>| {
            old.iter().find(|(seq, view)| **seq > new.low && kept.get(seq) < Some(view)).map(|(seq, _)| *seq)
        };
        let vote = self.votes.difference(&new.votes).find(|vote| vote.seq > new.low && vote.view >= new.view.0);
        let missing = [
            (new.view < self.view).then(|| format!("view {}", self.view.0)),
            (new.low < self.low).then(|| format!("the stable checkpoint {}", self.low)),
            lacks(&self.certificates, &new.certificates).map(|seq| format!("the prepared certificate at {seq}")),
            lacks(&self.acceptances, &new.acceptances).map(|seq| format!("the acceptance at {seq}")),
            vote.map(|vote| format!("the vote at {} in view {}", vote.seq, vote.view)),
        ];
        let sentence = |what| format!("the log is rewritten without {what}, so a crash would make the replica forget");
        missing.into_iter().flatten().next().map(sentence).map_or(Ok(()), Err)
    }
}
