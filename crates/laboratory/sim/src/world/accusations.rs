//! Checks that faulty replicas are found out: a replica that received two conflicting vows must accuse their author.
//!
//! A faulty replica can avoid those that know better, so this compares only what one replica received between two
//! crashes. Votes that arrive late, for something that others have executed already, do not count: a new view begins
//! with a proof of that, and votes below it are not kept. At the end, all replicas must accuse whom one of them
//! accuses.

use super::World;
use super::node::Node;
use crate::checkers::{HeardVow, Violation};
use crate::scenario::Scenario;
use synod_kernel::process::{Binding, Message};
use synod_kernel::{ReplicaId, Seq};

impl<S: Scenario> World<S> {
    /// An honest replica has processed a message. If it is a vow of a faulty replica that the receiver has to keep, it
    /// is compared with earlier vows of the same author. `executed` is the last batch that any replica had executed by
    /// then.
    pub(super) fn check_accusations(
        &mut self,
        from: ReplicaId,
        to: ReplicaId,
        message: &Message<S::Process>,
        executed: Seq,
    ) -> Result<(), Violation> {
        let Message::Vow(vow) = message else { return Ok(()) };
        if self.is_honest(from) || !self.is_honest(to) {
            return Ok(());
        }
        let life = self.nodes[to.index()].life();
        let Some(running) = self.nodes[to.index()].running() else { return Ok(()) };
        let status = running.driver.status();
        let question = vow.question();
        let is_late = question.view.is_some() && question.seq.is_some_and(|seq| seq <= executed);
        if is_late || !self.scenario.is_held(&self.setting, &status, from, vow) {
            return Ok(());
        }
        let heard = HeardVow { by: from, question, answer: vow.answer() };
        let finding = self.checkers.testimony.told(to, life, heard, &status.accused);
        self.violations.record(finding)
    }

    /// A replica that does not know at the end whom others accuse, as a sentence. None if replicas do not share
    /// evidence.
    pub(super) fn uninformed(&self) -> Option<String> {
        let options = &self.setting.options;
        if !self.scenario.shares_evidence() || (options.corrupt.is_empty() && options.frail.is_empty()) {
            return None;
        }
        let accused = |id: ReplicaId| match &self.nodes[id.index()] {
            Node::Honest(honest) => honest.running.as_ref().map(|running| (id, running.driver.status().accused)),
            Node::Byzantine(_) => None,
        };
        let accused: Vec<(ReplicaId, Vec<ReplicaId>)> = self.core().filter_map(accused).collect();
        accused.iter().find_map(|(by, culprits)| {
            let lacks = |culprit| accused.iter().find(|(_, known)| !known.contains(culprit)).map(|(id, _)| *id);
            let (id, culprit) = culprits.iter().find_map(|culprit| lacks(culprit).map(|id| (id, culprit)))?;
            Some(format!("replica {by} accuses replica {culprit}, and replica {id} never heard of it"))
        })
    }
}
