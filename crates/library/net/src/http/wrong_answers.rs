//! The metric by which a gateway names the replicas that have lied to it.

use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::registry::Registry;

/// Adds the number of wrong answers of each replica. The counts are in the order of the replicas.
pub fn register_wrong_answers(registry: &mut Registry, counts: &[u64]) {
    let counters = Family::<[(&str, String); 1], Counter>::default();
    for (replica, count) in counts.iter().enumerate() {
        counters.get_or_create(&[("replica", replica.to_string())]).inc_by(*count);
    }
    let help = "Answers of a replica in this epoch that f+1 replicas have contradicted";
    registry.register("wrong_answers", help, counters);
}
