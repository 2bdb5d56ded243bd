//! Follows each epoch that runs on PBFT's code in an instance of the specification.

use super::{Rule, Verdict};
use crate::plan::Plan;
use std::collections::BTreeMap;
use synod_conformance::{Conformance, Setting};
use synod_kernel::ReplicaId;
use synod_kernel::change::Chain;
use synod_sim::checkers::{Observation, Validator};

/// The instances by epoch; none for an epoch that the specification does not cover.
#[derive(Default)]
pub(crate) struct Specification(BTreeMap<usize, Option<Conformance>>);

impl Specification {
    /// Makes the instances for the epochs of a chain that are new.
    pub(crate) fn follow(&mut self, plan: &Plan, chain: &Chain) {
        for (epoch, cluster) in chain.clusters().iter().enumerate() {
            self.0.entry(epoch).or_insert_with(|| {
                let seats = plan.liars.iter().filter_map(|host| plan.seat(epoch, *host));
                let mut instance = Conformance::new(Setting {
                    scope: *cluster.scope(),
                    protocol: cluster.contents().protocol,
                    checkpoint_interval: cluster.contents().parameters.checkpoint_interval,
                    start: cluster.start(),
                    faulty: seats.map(|(position, _)| ReplicaId::new(position)).collect(),
                })?;
                let link = epoch.checked_sub(1).map(|before| chain.links()[before].state);
                if let Some(state) = link.or(chain.origin().map(|origin| origin.state)) {
                    instance.begin_with(state);
                }
                Some(instance)
            });
        }
    }

    /// A correct replica or client has just accepted the last link of the chain.
    pub(crate) fn link(&mut self, chain: &Chain) -> Verdict {
        let Some((epoch, link)) = chain.links().iter().enumerate().next_back() else { return Ok(()) };
        let genuine = link.votes.iter().filter(|vote| link.closing().is_signed(&chain.clusters()[epoch], vote));
        let signers = genuine.map(|vote| ReplicaId::new(vote.position)).collect();
        self.observe(epoch, Observation::Linked { seq: link.seq, state: link.state, signers })
    }

    pub(crate) fn observe(&mut self, epoch: usize, observation: Observation) -> Verdict {
        let Some(Some(instance)) = self.0.get_mut(&epoch) else { return Ok(()) };
        instance.observe(observation).map_err(|sentence| (Rule::Specification, format!("in epoch {epoch}, {sentence}")))
    }

    /// How often each action has been taken.
    pub(crate) fn taken(&self) -> BTreeMap<&'static str, u64> {
        let mut all = BTreeMap::new();
        for (action, times) in self.0.values().flatten().flat_map(Conformance::taken) {
            *all.entry(*action).or_default() += times;
        }
        all
    }
}
