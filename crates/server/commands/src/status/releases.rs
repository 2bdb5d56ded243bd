//! What an upgrade of one replica at a time needs to know: which release each runs, and which may be stopped.

use super::assessment::{Assessment, Standing};
use super::sampling::Answer;
use crate::ceremony::text::{shown, spelled};
use crate::clocks::{epoch_age_seconds, roughly};
use crate::session::Session;
use std::collections::BTreeMap;
use std::time::Duration;
use synod_kernel::descriptor::{Cluster, Edition};
use synod_kernel::{Digest, ReplicaId};
use synod_terminal::failure::{Cause, Failure};
use synod_terminal::output;

/// The epoch of a cluster with its protocol and service, and the release that each replica says it runs.
#[derive(Clone, Debug, Default)]
pub(super) struct Releases {
    /// The name of the cluster, which new clients and members ask an operator for.
    pub(super) name: Option<Digest>,
    pub(super) epoch: u64,
    pub(super) epoch_age_seconds: Option<u64>,
    pub(super) edition: Option<u16>,
    pub(super) protocol: &'static str,
    pub(super) service: String,
    versions: BTreeMap<usize, String>,
}

impl Releases {
    /// Asks the replicas that have just answered.
    pub(super) async fn ask(session: &Session, cluster: &Cluster, answers: &[Answer], time_limit: Duration) -> Self {
        let answering = answers.iter().enumerate().filter(|(_, answer)| answer.is_ok()).map(|(position, _)| position);
        let (reports, age) = tokio::join!(session.survey(answering), epoch_age_seconds(&session.client, time_limit));
        let versions = reports.into_iter().filter_map(|(position, report)| Some((position, report.ok()?.version)));
        let service = synod_stores::name::short_name(cluster.service());
        Self {
            name: Some(cluster.scope().domain.cluster),
            epoch: cluster.epoch().get(),
            epoch_age_seconds: age,
            edition: cluster.contents().edition().map(Edition::year),
            protocol: cluster.contents().protocol.name(),
            service,
            versions: versions.collect(),
        }
    }

    /// The version of one replica.
    pub(super) fn of(&self, id: ReplicaId) -> Option<String> {
        self.versions.get(&id.index()).cloned()
    }

    /// A line with the name of the cluster, to be read aloud.
    pub(super) fn name_line(&self) -> Option<String> {
        self.name.map(|name| format!("cluster {}", spelled(&name)))
    }

    /// A line with the age of the epoch, if enough replicas have told it.
    pub(super) fn age_line(&self) -> Option<String> {
        let age = match self.epoch_age_seconds? {
            ..120 => "new".to_owned(),
            seconds => format!("{} old", roughly(seconds)),
        };
        Some(format!("this epoch is {age}; faults add up until a change begins the next"))
    }

    /// A line with the protocol and the service, and one with the epoch, the level and the versions; none if no replica
    /// has told its version.
    pub(super) fn lines(&self, level: Option<u32>) -> Option<[String; 2]> {
        let mut replicas = BTreeMap::<&str, Vec<String>>::new();
        for (id, version) in &self.versions {
            replicas.entry(version).or_default().push(id.to_string());
        }
        let each = replicas.iter().map(|(version, ids)| format!("version {version} on {}", ids.join(", ")));
        let versions = Some(each.collect::<Vec<_>>().join("; ")).filter(|versions| !versions.is_empty())?;
        let level = level.map(|level| format!(", level {level}")).unwrap_or_default();
        let edition = self.edition.map(|year| format!(", edition {year}")).unwrap_or_default();
        let terms = format!("protocol {}, service {}{edition}", self.protocol, shown(&self.service));
        Some([terms, format!("epoch {}{level}; {versions}", self.epoch)])
    }
}

/// Says whether the cluster goes on without a replica: a strong quorum of others has to take part.
pub(super) fn may_stop(assessment: &Assessment, replica: ReplicaId) -> Result<(), Failure> {
    if replica.index() >= assessment.size() {
        let sentence = format!("--may-stop {replica}: the cluster has {} replicas, counted from 0", assessment.size());
        return Err(Failure::new(Cause::Usage, sentence));
    }
    let others = others_taking_part(assessment, replica);
    let needed = assessment.needed();
    if others >= needed {
        return output::print(&format!("yes: {others} other replicas take part, and {needed} are needed"));
    }
    let mut answer = format!("no: only {others} other replicas take part, and {needed} are needed");
    for liar in assessment.liars().filter(|liar| *liar != replica) {
        answer += &format!("; replica {liar} lies, and does not count");
    }
    for (behind, _) in super::waits::catching_up(assessment).filter(|(id, _)| *id != replica) {
        answer += &format!("; replica {behind} is still catching up");
    }
    output::print(&answer)?;
    Err(Failure::told(Cause::Failed))
}

/// A replica with a full disk takes part only as long as few disks are full, so it does not count. Nor does a liar.
pub(super) fn others_taking_part(assessment: &Assessment, replica: ReplicaId) -> usize {
    let is_full = |id: &ReplicaId| assessment.disks().any(|(of, disk)| of == *id && disk.is_full);
    let others = assessment.words().map(|(id, _)| id).filter(|id| *id != replica && !is_full(id));
    others.filter(|id| assessment.standing(*id) == Standing::TakesPart && assessment.wrong_answers(*id) == 0).count()
}
