//! Announces a change, and switches to it.

use super::table::{self, ANNOUNCED, CLIENTS, SPENT, SWITCHED};
use super::{Authority, Denial, Migrate, Registration, Switched, SystemAnswer, SystemTables, proposals, registry};
use alloc::vec::Vec;
use synod_kernel::change::{Endorsement, Successor, are_ascending, consent_statement, has_signed};
use synod_kernel::descriptor::{Descriptor, KeyUse, Succession};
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
        let (descriptor, is_spent) = (&successor.draft.descriptor, SystemTables::of(map).is_spent());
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

    /// Checks that no key comes back that has left, because nobody guards such a key any more.
    ///
    /// The state cannot tell such a key from one that an administrator has registered and revoked in order to block a
    /// change. So from format 4 on the replicas check this against their chain, before they consent.
    fn check_keys(&self, map: &MerkleMap, descriptor: &Descriptor) -> Result<(), Denial> {
        if descriptor.rules().is_some() {
            return Ok(());
        }
        let (tables, before) = (SystemTables::of(map), self.cluster.contents().keys());
        let is_registered = |key: &[u8; 32], usage: KeyUse| match usage {
            KeyUse::Client => tables.registration(ClientId::new(*key)).is_some(),
            KeyUse::ClientTransport(client) => tables.registration(client).is_some_and(|it| it.transport_key == *key),
            KeyUse::Operator | KeyUse::Voting | KeyUse::Transport | KeyUse::ReplicaClient => false,
        };
        let mut administrators = descriptor.governance.iter().flat_map(|governance| &governance.administrators);
        let is_revoked =
            |client: &ClientId| tables.is_taken(client.as_bytes()) && tables.registration(*client).is_none();
        let mut new = descriptor.keys().into_iter().filter(|(key, _)| !before.contains_key(key));
        let is_reused = new.any(|(key, usage)| tables.is_taken(&key) && !is_registered(&key, usage));
        if is_reused || administrators.any(is_revoked) { Err(Denial::KeyTaken) } else { Ok(()) }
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
        let (descriptor, service) = (&successor.draft.descriptor, successor.draft.service.as_ref());
        check_in_time(descriptor, seq)?;
        if !self.is_consented(descriptor, digest, consents) {
            return Err(Denial::TooFewConsents);
        }
        // A client may have been revoked since the announcement. Its sessions are gone, so it must not come back.
        self.check_keys(map, descriptor)?;
        if service != self.cluster.service() {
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
        let before = self.cluster.contents();
        if before.retention().is_some() && before.edition().is_none() && descriptor.edition().is_some() {
            super::audit::adopt_edition(map, seq);
        }
        if descriptor.rules().is_some() {
            self.keep_survivors(map, descriptor, revoked);
        } else {
            self.replace_clients(map, descriptor, revoked);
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

    /// Before format 4: retires the keys that leave, and gives the successor's administrators their rights.
    fn replace_clients(&self, map: &mut MerkleMap, descriptor: &Descriptor, revoked: &mut Vec<ClientId>) {
        let staying = descriptor.keys();
        for (key, usage) in self.cluster.contents().keys().into_iter().filter(|(key, _)| !staying.contains_key(key)) {
            table::take(map, &key);
            if matches!(usage, KeyUse::Client | KeyUse::ReplicaClient) {
                table::set(map, CLIENTS, &key, None);
                revoked.push(ClientId::new(key));
            }
        }
        for (client, listed) in registry::listed(descriptor) {
            if listed.is_named_by_operators() {
                table::set(map, CLIENTS, client.as_bytes(), None);
                table::set(map, table::TAKEN, client.as_bytes(), None);
            } else if let Some(Registration { rights, by, .. }) = SystemTables::of(map).registration(client) {
                // The rights are the administrators' business, and the name and the transport key the operators'.
                table::set(map, CLIENTS, client.as_bytes(), Some(Registration { rights, by, ..listed }.to_bytes()));
            }
        }
    }
}

fn check_in_time(descriptor: &Descriptor, seq: Seq) -> Result<&Succession, Denial> {
    let succession = descriptor.succession().ok_or(Denial::NoSuccessor)?;
    if seq <= succession.last_seq { Ok(succession) } else { Err(Denial::Expired) }
}
