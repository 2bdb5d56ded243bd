//! Announces a change, and switches to it.

use super::table::{self, ANNOUNCED, SPENT, SWITCHED};
use super::{Authority, Denial, Migrate, Switched, SystemAnswer, SystemTables, audit, legacy, proposals};
use alloc::vec::Vec;
use synod_kernel::change::{Endorsement, Successor, are_ascending, consent_statement, has_signed};
use synod_kernel::descriptor::{Descriptor, Succession};
use synod_kernel::rulebook::{Clock, Rulebook, Switching};
use synod_kernel::{ClientId, Digest, Encode, Seq};
use synod_map::MerkleMap;

/// A request to switch to a successor, at the sequence number at which the request was ordered.
#[derive(Clone, Copy)]
pub(super) struct OrderedSwitch<'a> {
    pub(super) seq: Seq,
    /// The digest of the successor's draft.
    pub(super) digest: &'a Digest,
    pub(super) consents: &'a [Endorsement],
}

impl Authority {
    pub(super) fn announce(
        &self,
        map: &mut MerkleMap,
        seq: Seq,
        successor: &Successor,
    ) -> Result<SystemAnswer, Denial> {
        let descriptor = &successor.draft.descriptor;
        let is_spent = SystemTables::of(map).is_spent();
        let succession = check_in_time(descriptor, seq)?;
        match SystemTables::of(map).last_announced() {
            Some(announced) if announced.draft == successor.draft => {
                return if is_spent { Err(Denial::MigrationFailed) } else { Ok(SystemAnswer::Done) };
            }
            Some(announced) => {
                let earlier = announced.draft.descriptor.succession();
                if earlier.is_some_and(|earlier| earlier.proposed_ms >= succession.proposed_ms) {
                    return Err(Denial::Superseded);
                }
            }
            None => {}
        }
        successor.verify(&self.cluster).map_err(|_| Denial::NoSuccessor)?;
        self.check_keys(map, descriptor)?;
        table::set(map, ANNOUNCED, &[], Some(successor.to_bytes()));
        if is_spent {
            table::set(map, SPENT, &[], None);
        }
        Ok(SystemAnswer::Done)
    }

    /// Checks the keys of a successor against the state, if its rules ask for that.
    fn check_keys(&self, map: &MerkleMap, successor: &Descriptor) -> Result<(), Denial> {
        match Rulebook::of(successor).switching {
            // The state cannot tell a key that has left from one that an administrator has registered and revoked in
            // order to block a change. So the replicas check the keys against their chain, before they consent.
            Switching::ByRegistry => Ok(()),
            Switching::Legacy => legacy::check_keys(map, self.cluster.contents(), successor),
        }
    }

    pub(super) fn switch(
        &self,
        map: &mut MerkleMap,
        switch: OrderedSwitch<'_>,
        migrate: &mut Migrate<'_>,
        revoked: &mut Vec<ClientId>,
    ) -> Result<SystemAnswer, Denial> {
        let OrderedSwitch { seq, digest, consents } = switch;
        let announced = SystemTables::of(map).announced().filter(|announced| announced.draft.digest() == *digest);
        let successor = announced.ok_or(Denial::NotAnnounced)?;
        let descriptor = &successor.draft.descriptor;
        let service = successor.draft.service.as_ref();
        check_in_time(descriptor, seq)?;
        if !self.is_consented(descriptor, digest, consents) {
            return Err(Denial::TooFewConsents);
        }
        // A client may have been revoked since the announcement. Its sessions are gone, so it must not come back.
        self.check_keys(map, descriptor)?;
        if service != self.cluster.service() {
            // A migration can fail halfway, and the old epoch then has to go on with its state untouched.
            let mut migrated = map.clone();
            if !migrate(&mut migrated, service) {
                // The consents stay valid. Any client could order the switch again, while the operators are halfway
                // through replacing the program, or just to have the migration run again and again.
                table::set(map, SPENT, &[], Some(Vec::new()));
                return Err(Denial::MigrationFailed);
            }
            *map = migrated;
        }
        proposals::close_all(map);
        self.forget_scrub_requests(map, descriptor);
        match self.rules.clock {
            Clock::Ticks => {}
            Clock::Legacy => audit::legacy::note_switch(map, seq, self.cluster.contents(), descriptor),
        }
        match Rulebook::of(descriptor).switching {
            Switching::ByRegistry => self.keep_survivors(map, descriptor, revoked),
            Switching::Legacy => legacy::replace_clients(map, self.cluster.contents(), descriptor, revoked),
        }
        table::set(map, ANNOUNCED, &[], None);
        table::set(map, table::REGISTERED, &[], None);
        table::set(map, SWITCHED, &[], Some(Switched { seq, successor }.to_bytes()));
        Ok(SystemAnswer::Done)
    }

    /// Whether a strong quorum of the successor's replicas has consented, and every replica with a new key.
    fn is_consented(&self, descriptor: &Descriptor, digest: &Digest, consents: &[Endorsement]) -> bool {
        let size = u16::try_from(descriptor.replicas.len()).unwrap_or(u16::MAX);
        let members = descriptor.protocol.membership(size, descriptor.faults).expect("it was verified when announced");
        let awaited = descriptor.awaited_since(self.cluster.contents());
        let statement = consent_statement(digest);
        consents.len() >= members.strong()
            && are_ascending(consents)
            && awaited.iter().all(|position| consents.iter().any(|consent| consent.position == *position))
            && consents.iter().all(|consent| {
                let entry = descriptor.replicas.get(usize::from(consent.position));
                entry.is_some_and(|entry| has_signed(&entry.voting_key, &statement, &consent.signature))
            })
    }
}

fn check_in_time(descriptor: &Descriptor, seq: Seq) -> Result<&Succession, Denial> {
    let succession = descriptor.succession().ok_or(Denial::NoSuccessor)?;
    if seq <= succession.last_seq { Ok(succession) } else { Err(Denial::Expired) }
}
