//! Vows bind: an honest replica never sends two different answers to one question, never answers a new question about a
//! view that it left, and has every vow on its disk before it sends it. Crashes change nothing about this.

use super::{Rule, Violation};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Debug;
use synod_kernel::process::{Binding, Question};
use synod_kernel::{Digest, ReplicaId, View};

/// The vows that honest replicas sent, and the records in their logs.
#[derive(Clone, Debug)]
pub struct Vows {
    replicas: Vec<Account>,
}

#[derive(Clone, Debug, Default)]
struct Account {
    answers: BTreeMap<Question, Digest>,
    left: View,
    /// Records that were written but not synced, in order.
    written: Vec<Digest>,
    /// Records that were synced at some time, even if they were compacted away since.
    durable: BTreeSet<Digest>,
    /// Synced records that were not compacted away.
    live: BTreeSet<Digest>,
    /// The records that the log is being replaced by. A crash leaves the old ones or these.
    replacement: Option<BTreeSet<Digest>>,
}

/// What a vow of any protocol binds its replica to.
#[derive(Clone, Copy, Debug)]
pub struct Promise {
    question: Question,
    answer: Digest,
    leaves: Option<View>,
}

impl Promise {
    /// What this vow binds to.
    pub fn of(vow: &impl Binding) -> Self {
        Self { question: vow.question(), answer: vow.answer(), leaves: vow.leaves() }
    }
}

/// The digest that stands for a record.
fn fingerprint(record: &[u8]) -> Digest {
    Digest::of("synod judge record", record)
}

impl Vows {
    /// The checker before any vow, for this many replicas.
    pub fn new(replicas: usize) -> Self {
        Self { replicas: vec![Account::default(); replicas] }
    }

    /// A record was written to the log.
    pub fn written(&mut self, at: ReplicaId, record: &[u8]) {
        self.replicas[at.index()].written.push(fingerprint(record));
    }

    /// Everything written to the log so far was synced.
    pub fn synced(&mut self, at: ReplicaId) {
        let Account { written, durable, live, .. } = &mut self.replicas[at.index()];
        durable.extend(written.iter().copied());
        live.extend(written.drain(..));
    }

    /// The log is about to be replaced by these records.
    pub fn replacing<'a>(&mut self, at: ReplicaId, records: impl IntoIterator<Item = &'a [u8]>) {
        self.replicas[at.index()].replacement = Some(records.into_iter().map(fingerprint).collect());
    }

    /// The log was replaced, durably.
    pub fn replaced(&mut self, at: ReplicaId) {
        let account = &mut self.replicas[at.index()];
        account.written.clear();
        account.live = account.replacement.take().unwrap_or_default();
        account.durable.extend(account.live.iter().copied());
    }

    /// The replica restarted from these durable records. Everything else is lost.
    ///
    /// # Errors
    /// If a record is missing that was synced and not compacted away.
    pub fn recovered<'a>(
        &mut self,
        at: ReplicaId,
        records: impl IntoIterator<Item = &'a [u8]>,
    ) -> Result<(), Violation> {
        let found: BTreeSet<Digest> = records.into_iter().map(fingerprint).collect();
        let account = &mut self.replicas[at.index()];
        let replaced = account.replacement.take().is_some_and(|replacement| replacement.is_subset(&found));
        let missing = if replaced { 0 } else { account.live.difference(&found).count() };
        account.written.clear();
        account.durable.extend(found.iter().copied());
        account.live = found;
        if missing == 0 {
            return Ok(());
        }
        let sentence = format!("replica {at} rebooted without {missing} records that were durable");
        Err(Violation::of(Rule::Recovery, sentence))
    }

    /// The log of the replica is lost. Its vows are not.
    pub fn forgot(&mut self, at: ReplicaId) {
        let account = &mut self.replicas[at.index()];
        account.written.clear();
        account.live.clear();
        account.replacement = None;
    }

    /// An honest replica sends a vow, whose log record is `record`.
    ///
    /// # Errors
    /// If it conflicts with an earlier vow of the replica, or is not durable.
    pub fn sent<V: Binding>(&mut self, at: ReplicaId, vow: &V, record: &[u8]) -> Result<(), Violation> {
        self.sent_promise(at, Promise::of(vow), vow, record)
    }

    /// Checks a vow like `sent`, for a caller that knows no protocol. `vow` is only shown.
    ///
    /// # Errors
    /// As for [`Self::sent`].
    pub fn sent_promise(
        &mut self,
        at: ReplicaId,
        Promise { question, answer, leaves }: Promise,
        vow: &dyn Debug,
        record: &[u8],
    ) -> Result<(), Violation> {
        let account = &mut self.replicas[at.index()];
        if !account.durable.contains(&fingerprint(record)) {
            let sentence = format!("replica {at} sent {vow:?} before it was durable");
            return Err(Violation::of(Rule::PersistBeforeSend, sentence));
        }
        let contradiction = |sentence| Err(Violation::of(Rule::NoContradiction, sentence));
        match account.answers.get(&question) {
            Some(&earlier) if earlier != answer => {
                let sentence = format!("replica {at} answered {question:?} with {earlier} and then with {vow:?}");
                return contradiction(sentence);
            }
            Some(_) => {}
            None if question.view.is_some_and(|view| view < account.left) => {
                let left = account.left;
                return contradiction(format!("replica {at} had left for view {left} when it promised {vow:?}"));
            }
            None => {
                account.answers.insert(question, answer);
            }
        }
        account.left = account.left.max(leaves.unwrap_or_default());
        Ok(())
    }

    /// A copy of an honest replica, started from what is durable, would send a vow.
    ///
    /// # Errors
    /// If it conflicts with a vow of the replica.
    pub fn sent_after_restart<V: Binding>(&self, at: ReplicaId, vow: &V) -> Result<(), Violation> {
        let question = vow.question();
        let answer = vow.answer();
        let account = &self.replicas[at.index()];
        let known = account.answers.get(&question);
        let left = known.is_none() && question.view.is_some_and(|view| view < account.left);
        if !left && known.is_none_or(|known| *known == answer) {
            return Ok(());
        }
        let before = known.map_or_else(|| format!("left for view {}", account.left), |known| format!("said {known}"));
        let sentence = format!("replica {at} {before}; after a power cut it would say {vow:?}");
        Err(Violation::of(Rule::NoContradiction, sentence))
    }

    /// A copy of an honest replica, which received the replica's messages again, sends a vow whose log record would be
    /// `record`.
    ///
    /// # Errors
    /// If the replica itself has sent no vow on this question, and is not about to.
    pub fn sent_on_redelivery<V: Binding>(&self, at: ReplicaId, vow: &V, record: &[u8]) -> Result<(), Violation> {
        let account = &self.replicas[at.index()];
        let name = fingerprint(record);
        let is_written = account.written.contains(&name) || account.durable.contains(&name);
        if is_written || account.answers.contains_key(&vow.question()) {
            return Ok(());
        }
        let sentence = format!("replica {at} would send {vow:?} if it received the same messages again");
        Err(Violation::of(Rule::Attention, sentence))
    }

    /// Checks that a vow can be read from the disk alone just before it is sent.
    ///
    /// # Errors
    /// If it is not there, and was not compacted away.
    pub fn audited<V: Binding>(
        &self,
        at: ReplicaId,
        vow: &V,
        record: &[u8],
        found: &[Vec<u8>],
    ) -> Result<(), Violation> {
        let account = &self.replicas[at.index()];
        let name = fingerprint(record);
        let superseded = account.durable.contains(&name) && !account.live.contains(&name);
        if superseded || found.iter().any(|other| other == record) {
            return Ok(());
        }
        let sentence = format!("replica {at} sent {vow:?}, and the synced part of its disk does not hold it");
        Err(Violation::of(Rule::PersistBeforeSend, sentence))
    }
}

#[cfg(test)]
mod tests;
