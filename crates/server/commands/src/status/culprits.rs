//! The members that are proved faulty, and the change that takes them out of the cluster.
//!
//! Only evidence that this command has verified counts here. What replicas say of each other does not.

use super::layout::paragraph;
use super::sampling::Answer;
use crate::ceremony::text::command;
use crate::evidence::gather;
use crate::output::{program, typed};
use crate::session::Session;
use crate::trust::replica_with_operator;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::time::Duration;
use synod_handover::evidence::EvidenceId;
use synod_kernel::descriptor::Cluster;
use synod_kernel::{Protocol, ReplicaId};

/// The evidence that was verified so far, by the voting key of its culprit. It is not fetched again.
#[derive(Debug, Default)]
pub(super) struct Proofs(BTreeMap<[u8; 32], (EvidenceId, String)>);

/// What a report says of the members against which there is evidence.
#[derive(Clone, Debug, Default, Serialize)]
pub(super) struct Culprits {
    proved_faulty: Vec<Culprit>,
    /// The arguments of the command that proposes a cluster without them; none if no change is needed or possible.
    #[serde(skip)]
    proposal: Option<String>,
    /// The folder of the client, quoted for a shell.
    #[serde(skip)]
    dir: String,
}

#[derive(Clone, Debug, Serialize)]
struct Culprit {
    /// Its position in the current epoch.
    replica: u16,
    /// The ID of the evidence.
    evidence: String,
    #[serde(skip)]
    sentence: String,
}

impl Proofs {
    /// Asks the replicas that have just answered for evidence against members, of any epoch.
    pub(super) async fn ask(&mut self, session: &Session, answers: &[Answer], time: Duration) {
        let folder = session.current_folder().await;
        let members = folder.cluster().contents().replicas.iter().map(|entry| entry.voting_key);
        let unproved: BTreeSet<_> = members.filter(|key| !self.0.contains_key(key)).collect();
        let wanted = EvidenceId::all_in(folder.chain()).filter(|(_, entry)| unproved.contains(&entry.voting_key));
        let answering = (0..).zip(answers).filter(|(_, answer)| answer.is_ok()).map(|(position, _)| position);
        for (id, held) in gather::ask(&folder, answering, wanted.map(|(id, _)| id).collect(), time).await.found {
            self.0.insert(held.verified.culprit().voting_key, (id, held.verified.contradiction().deed.clone()));
        }
    }

    /// The members of a cluster that are proved faulty.
    pub(super) fn against(&self, cluster: &Cluster, dir: &Path) -> Culprits {
        let culprits = (0..).zip(&cluster.contents().replicas).filter_map(|(replica, entry)| {
            let (id, deed) = self.0.get(&entry.voting_key)?;
            let name = replica_with_operator(cluster, replica);
            let sentence = format!("PROVED FAULTY: replica {name}. In epoch {} it {deed}.", id.epoch);
            Some(Culprit { replica, evidence: id.to_string(), sentence })
        });
        let proved_faulty: Vec<_> = culprits.collect();
        let dir = typed(dir);
        let positions: Vec<u16> = proved_faulty.iter().map(|culprit| culprit.replica).collect();
        let descriptor = cluster.contents();
        let size = cluster.scope().membership.size();
        let options = removal(descriptor.protocol, size, descriptor.faults, &positions);
        let proposal = options.map(|options| format!("change propose {options} --dir {dir} --out change.toml"));
        Culprits { proved_faulty, proposal, dir }
    }
}

impl Culprits {
    /// The replicas that are proved faulty.
    pub(super) fn replicas(&self) -> Vec<ReplicaId> {
        self.proved_faulty.iter().map(|culprit| ReplicaId::new(culprit.replica)).collect()
    }

    /// What is proved against a replica, if anything is.
    pub(super) fn sentence(&self, id: ReplicaId) -> Option<String> {
        self.proved_faulty.iter().find(|culprit| culprit.replica == id.get()).map(|culprit| culprit.sentence.clone())
    }

    /// The commands that show the evidence and propose to take the culprits out, each on one line.
    pub(super) fn commands(&self) -> Vec<String> {
        let shows = self.proved_faulty.iter().map(|it| format!("evidence show {} --dir {}", it.evidence, self.dir));
        shows.chain(self.proposal.clone()).map(|arguments| format!("{} {arguments}", program())).collect()
    }

    /// The end of a report; empty if nobody is proved faulty.
    pub(super) fn to_text(&self, width: Option<usize>) -> String {
        let mut text = String::new();
        for Culprit { evidence, sentence, .. } in &self.proved_faulty {
            let show = command(format_args!("evidence show {evidence} --dir {}", self.dir));
            text += &format!("\n{}{show}\n", paragraph(&format!("{sentence} See the evidence:"), width));
        }
        let advice = match &self.proposal {
            _ if self.proved_faulty.is_empty() => return text,
            None => "A cluster of guarded Paxos cannot change its members; move its data to a new cluster.",
            Some(proposal) if proposal.contains("--replace") => {
                "With fewer replicas the cluster would tolerate fewer faults. So follow \"Reinstall a replica\" in \
                 docs/operating/failures.md. The operator makes a card with `init --replica-only` and signs it with \
                 `endorse`. Then propose the replacement:"
            }
            Some(_) => "The cluster tolerates as many faults with fewer replicas. Propose the removal:",
        };
        let propose = self.proposal.as_ref().map(|proposal| command(proposal) + "\n");
        text + &paragraph(advice, width) + &propose.unwrap_or_default()
    }
}

/// The options of `change propose` that take the culprits out of a cluster with this n and f, and keep f: as many as
/// the cluster can spare are removed, and the others replaced.
fn removal(protocol: Protocol, size: u16, faults: u16, culprits: &[u16]) -> Option<String> {
    let spare = u32::from(size).saturating_sub(protocol.fewest_replicas(faults));
    let option = |(taken, position)| match taken < spare {
        true => format!("--remove {position}"),
        false => format!("--replace {position}=new-{position}.card"),
    };
    let options: Vec<String> = (0..).zip(culprits).map(option).collect();
    (protocol != Protocol::GuardedPaxos && !options.is_empty()).then(|| options.join(" "))
}

#[cfg(test)]
mod tests;
