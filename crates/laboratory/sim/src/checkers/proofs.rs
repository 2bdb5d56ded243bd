//! Certificates are unique: with at most f faulty replicas, no two certificates prove different answers to one
//! question, wherever an honest replica shows them, and each is signed by a quorum. And they are genuine: none names an
//! honest replica for a vow that it did not make.

use super::{Rule, Violation, liars};
use std::collections::{BTreeMap, BTreeSet};
use synod_kernel::process::{Proof, Question, Quorum};
use synod_kernel::{Digest, Membership, ReplicaId};

/// The certificates seen so far.
#[derive(Clone, Debug)]
pub struct Proofs {
    members: u16,
    strong: usize,
    weak: usize,
    known: BTreeMap<Question, (Digest, ReplicaId)>,
    promised: BTreeSet<(ReplicaId, Question, Digest)>,
}

impl Proofs {
    /// The checker before any certificate, for these members.
    pub fn new(membership: &Membership) -> Self {
        let members = membership.size();
        let liars = liars(membership);
        // Two sets of more than (n + f) / 2 members share more than f members.
        let strong = usize::from((members + liars) / 2 + 1);
        Self { members, strong, weak: usize::from(liars) + 1, known: BTreeMap::new(), promised: BTreeSet::new() }
    }

    /// An honest replica records a vow. A crash may lose it, and then the replica may answer the question differently.
    pub fn promised(&mut self, by: ReplicaId, question: Question, answer: Digest) {
        self.promised.insert((by, question, answer));
    }

    /// An honest replica sends or records these certificates.
    ///
    /// # Errors
    /// If one of them conflicts with an earlier one, has too few signers, or names an honest replica that never made
    /// this vow.
    pub fn shown(
        &mut self,
        by: ReplicaId,
        proofs: &[Proof],
        is_honest: impl Fn(ReplicaId) -> bool,
    ) -> Result<(), Violation> {
        for proof in proofs {
            self.unique(by, proof)?;
            self.genuine(by, proof, &is_honest)?;
        }
        Ok(())
    }

    fn genuine(&self, by: ReplicaId, proof: &Proof, is_honest: impl Fn(ReplicaId) -> bool) -> Result<(), Violation> {
        let Some(promised) = proof.promised else { return Ok(()) };
        let never =
            |signer: &&ReplicaId| is_honest(**signer) && !self.promised.contains(&(**signer, promised, proof.answer));
        let Some(victim) = proof.signers.iter().find(never) else { return Ok(()) };
        let sentence = format!(
            "replica {by} shows a certificate in which replica {victim} answers {} with {}, which it never did",
            named(&promised),
            proof.answer
        );
        Err(Violation::of(Rule::GenuineCertificates, sentence))
    }

    fn unique(&mut self, by: ReplicaId, proof: &Proof) -> Result<(), Violation> {
        let Proof { question, answer, signers, quorum, promised: _ } = proof;
        let violation = |sentence| Err(Violation::of(Rule::UniqueCertificates, sentence));
        let distinct = signers.iter().filter(|signer| signer.get() < self.members).collect::<BTreeSet<_>>().len();
        let needed = match quorum {
            Quorum::Weak => self.weak,
            Quorum::Strong => self.strong,
        };
        if distinct < needed {
            return violation(format!(
                "replica {by} shows {answer} as proved for {}, by {distinct} of {needed}",
                named(question)
            ));
        }
        let (known, first) = *self.known.entry(*question).or_insert((*answer, by));
        if known == *answer {
            return Ok(());
        }
        let signers: Vec<String> = signers.iter().map(ToString::to_string).collect();
        violation(format!(
            "replica {by} shows {answer} as proved for {} by {}, and replica {first} showed {known}",
            named(question),
            signers.join(" and ")
        ))
    }
}

/// A question in terms that all protocols share.
fn named(Question { statement, view, seq }: &Question) -> String {
    let at_seq = seq.map_or_else(String::new, |seq| format!(" at {seq}"));
    let view = view.map_or_else(String::new, |view| format!(" in view {view}"));
    format!("statement {statement}{at_seq}{view}")
}

#[cfg(test)]
mod tests;
