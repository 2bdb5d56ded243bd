//! Which implementation of a service of somebody's own each replica says it runs.

use crate::ceremony::text::shown;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_client::Client;
use synod_kernel::ReplicaId;
use synod_kernel::descriptor::Cluster;
use synod_stores::name::Store;

/// The implementations, if any of them has a name.
#[derive(Clone, Debug, Default)]
pub(super) struct Implementations {
    names: BTreeMap<ReplicaId, String>,
    /// How many replicas may give wrong answers.
    liars: usize,
}

impl Implementations {
    /// Asks the replicas, unless they run one of synod's stores.
    pub(super) async fn ask(client: &Client, cluster: &Cluster, time_limit: Duration) -> Self {
        if Store::of_service(cluster.service()).is_some() {
            return Self::default();
        }
        let mut names = client.implementations(time_limit).await;
        if names.values().all(String::is_empty) {
            names.clear();
        }
        Self { names, liars: cluster.scope().membership.weak() - 1 }
    }

    /// The implementation of one replica.
    pub(super) fn of(&self, id: ReplicaId) -> Option<String> {
        self.names.get(&id).filter(|name| !name.is_empty()).cloned()
    }

    /// A line that says who runs which, and a warning for each implementation whose bugs would not be outvoted.
    pub(super) fn lines(&self) -> Vec<String> {
        let replicas = self.replicas();
        let each: Vec<String> = replicas.iter().map(|(name, ids)| format!("{name} on {}", ids.join(", "))).collect();
        (!each.is_empty())
            .then(|| format!("implementations: {}", each.join("; ")))
            .into_iter()
            .chain(self.warnings())
            .collect()
    }

    /// A warning for each implementation that runs on more replicas than may be faulty.
    pub(super) fn warnings(&self) -> impl Iterator<Item = String> {
        self.replicas().into_iter().filter(|(_, ids)| ids.len() > self.liars).map(|(name, ids)| {
            format!(
                "WARNING: {name} runs on {} of the replicas, but the cluster tolerates only {} faulty. A bug in \
                 that implementation can reach clients.",
                ids.len(),
                self.liars
            )
        })
    }

    /// The replicas that run each implementation.
    fn replicas(&self) -> BTreeMap<String, Vec<String>> {
        let mut replicas = BTreeMap::<String, Vec<String>>::new();
        for (id, name) in &self.names {
            let name = if name.is_empty() { "the unnamed implementation".to_owned() } else { shown(name) };
            replicas.entry(name).or_default().push(id.to_string());
        }
        replicas
    }
}
