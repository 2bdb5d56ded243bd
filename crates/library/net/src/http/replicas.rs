//! The metrics that every kind of gateway has about the replicas, so that one set of alert rules serves them all.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::{ConstGauge, Gauge};
use prometheus_client::registry::Registry;
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;

/// What a gateway sees of the replicas of one epoch.
#[derive(Debug)]
pub struct SeenReplicas<'a> {
    /// The cluster in that epoch.
    pub cluster: &'a Cluster,
    /// Whether enough replicas serve the gateway.
    pub has_quorum: bool,
    /// The replicas that have answered the last question about their status.
    pub answering: &'a [ReplicaId],
    /// How many answers of each replica the others have outvoted, in the order of the replicas.
    pub wrong_answers: &'a [u64],
}

impl SeenReplicas<'_> {
    /// Adds the metrics. Those of one replica also name its operator, so that an alert can say whom to call.
    pub fn register(&self, registry: &mut Registry) {
        type Labels = [(&'static str, String); 2];
        let descriptor = self.cluster.contents();
        let members = self.cluster.scope().membership;
        let answering = Family::<Labels, Gauge>::default();
        let wrong_answers = Family::<Labels, Counter>::default();
        for ((id, entry), count) in members.replicas().zip(&descriptor.replicas).zip(self.wrong_answers) {
            let operator = &descriptor.operators[usize::from(entry.operator)];
            let labels = [("operator", operator.name.clone()), ("replica", id.to_string())];
            answering.get_or_create(&labels).set(self.answering.contains(&id).into());
            wrong_answers.get_or_create(&labels).inc_by(*count);
        }
        let outvoted = self.wrong_answers.iter().filter(|count| **count > 0).count();
        let are_too_many = outvoted > usize::from(members.tolerated());

        let registry = registry.sub_registry_with_prefix("synod_gateway");
        let help = "Whether enough replicas take part to serve the gateway";
        registry.register("has_quorum", help, ConstGauge::new(u64::from(self.has_quorum)));
        registry.register("replica_answers", "Whether a replica tells the gateway its status", answering);
        let help = "Answers of a replica in this epoch that f+1 replicas have contradicted";
        registry.register("wrong_answers", help, wrong_answers);
        let help = "Whether more than f replicas were contradicted, so that nobody can tell who lies";
        registry.register("too_many_faulty", help, ConstGauge::new(u64::from(are_too_many)));
    }
}

/// Adds, for each cause that a gateway knows, whether the replicas refuse its writes for that cause.
pub fn register_refusals(registry: &mut Registry, causes: impl IntoIterator<Item = (&'static str, bool)>) {
    let refused = Family::<[(&str, &str); 1], Gauge>::default();
    for (cause, is_refused) in causes {
        refused.get_or_create(&[("cause", cause)]).set(is_refused.into());
    }
    registry.register("synod_gateway_writes_refused", "Whether this cause has the gateway's writes refused", refused);
}

#[cfg(test)]
mod tests;
