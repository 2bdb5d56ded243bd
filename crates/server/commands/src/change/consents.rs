//! Collects the consents of a successor's replicas, and decides whether they are enough for the switch.

use crate::ceremony::connection::Reply;
use crate::ceremony::review::membership;
use std::collections::{BTreeMap, BTreeSet};
use synod_handover::{Answer, Consent, Trial};
use synod_kernel::Digest;
use synod_kernel::change::{Endorsement, consent_statement, has_signed};
use synod_kernel::descriptor::{Descriptor, Draft};
use synod_stores::name::Store;

/// What the replicas of a successor have said so far.
#[derive(Debug)]
pub(super) struct Consents<'a> {
    before: &'a Descriptor,
    after: &'a Descriptor,
    statement: Digest,
    /// Whether the successor runs one of synod's stores.
    is_store: bool,
    /// Verified consents, by the position in the successor.
    given: BTreeMap<u16, Consent>,
    /// The last reply from each address that was no consent, in words.
    obstacles: BTreeMap<String, String>,
}

impl<'a> Consents<'a> {
    pub(super) fn new(before: &'a Descriptor, successor: &'a Draft) -> Self {
        let after = &successor.descriptor;
        let statement = consent_statement(&successor.digest());
        let is_store = Store::of_service(successor.service.as_ref()).is_some();
        Self { before, after, statement, is_store, given: BTreeMap::new(), obstacles: BTreeMap::new() }
    }

    /// Where to ask. A replica that moves, perhaps with new keys, still has its old address.
    pub(super) fn addresses(&self) -> BTreeSet<String> {
        self.after.replicas.iter().chain(&self.before.replicas).map(|entry| entry.address.clone()).collect()
    }

    /// Records a reply. A consent is signed, so it counts wherever it comes from.
    pub(super) fn on_reply(&mut self, address: String, reply: Reply) {
        let obstacle = match reply {
            Ok((_, Answer::Consent(consent))) if self.is_signed(&consent.endorsement) => {
                let position = consent.endorsement.position;
                // The trial is not signed, so a replica that passes on another's consent must not replace it.
                if self.after.replicas[usize::from(position)].address == address {
                    self.given.insert(position, consent);
                } else {
                    self.given.entry(position).or_insert(consent);
                }
                "another replica answers at its address".to_owned()
            }
            Ok((_, Answer::Objection(objection))) => objection.to_string(),
            Ok(_) => "its answer is no valid consent".to_owned(),
            Err(why) => why,
        };
        self.obstacles.insert(address, obstacle);
    }

    /// The consents that count, in the order of the replicas.
    pub(super) fn endorsements(&self) -> Vec<Endorsement> {
        self.given.values().filter(|consent| self.doubt(consent).is_none()).map(|consent| consent.endorsement).collect()
    }

    /// Whether a strong quorum has consented, and every replica with a new key.
    pub(super) fn are_enough(&self) -> bool {
        let renewed = self.after.renewed_since(self.before);
        self.endorsements().len() >= membership(self.after).strong()
            && self.missing().keys().all(|position| !renewed.contains(position))
    }

    /// The replicas whose consent is missing, and why.
    pub(super) fn missing(&self) -> BTreeMap<u16, String> {
        let missing = (0..).zip(&self.after.replicas).filter_map(|(position, entry)| {
            let old = self.before.replicas.iter().find(|old| old.voting_key == entry.voting_key);
            let why = match self.given.get(&position) {
                Some(consent) => self.doubt(consent)?,
                None => self.obstacles.get(&old.unwrap_or(entry).address).map_or("it was not asked", String::as_str),
            };
            Some((position, why.to_owned()))
        });
        missing.collect()
    }

    fn is_signed(&self, Endorsement { position, signature }: &Endorsement) -> bool {
        let entry = self.after.replicas.get(usize::from(*position));
        entry.is_some_and(|entry| has_signed(&entry.voting_key, &self.statement, signature))
    }

    /// Why a consent does not count, if its trial is to blame.
    fn doubt(&self, consent: &Consent) -> Option<&'static str> {
        let trials: Vec<Trial> = self.given.values().filter_map(|consent| consent.trial).collect();
        doubt(consent.trial?, &trials, self.is_store)
    }
}

/// Why a trial does not show that the replicas migrate alike.
///
/// A replica that restarts tries a later state, and its result cannot be compared. That is tolerated only for synod's
/// stores, whose migrations are known to be deterministic.
fn doubt(trial: Trial, all: &[Trial], is_store: bool) -> Option<&'static str> {
    let rivals: Vec<Trial> = all.iter().copied().filter(|other| other.seq == trial.seq).collect();
    if !is_store && most_common(&all.iter().map(|other| other.seq).collect::<Vec<_>>()) != Some(&trial.seq) {
        Some("it has tried the migration on another state than the others, so propose the change again")
    } else {
        (most_common(&rivals) != Some(&trial)).then_some("its trial of the migration differs from that of the others")
    }
}

fn most_common<T: PartialEq>(all: &[T]) -> Option<&T> {
    all.iter().max_by_key(|one| all.iter().filter(|other| other == one).count())
}

#[cfg(test)]
mod tests;
