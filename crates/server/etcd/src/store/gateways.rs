//! The gateways that have announced themselves, and the revisions that they hold.
//!
//! A gateway's record is filed under the client whose key ordered it. So neither a replica nor the holder of another
//! key can make a record pass for that of a gateway with this key.
//!
//! The store has no clock. A gateway announces itself again and again, and whoever sees that it has stopped has it
//! forgotten.

use super::Store;
use crate::answer::Answer;
use crate::error::Error;
use crate::number::Revision;
use crate::tables::{self, GATEWAYS, HOLDS, entry};
use crate::{MAX_ABOUT_BYTES, MAX_GATEWAYS, MAX_RESTRICTED_GATEWAYS};
use alloc::borrow::Cow;
use alloc::vec::Vec;
use bytes::Bytes;
use synod_kernel::{ClientId, Encode, wire};
use synod_state::Key;

/// What a gateway says.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Announcement {
    /// Names the gateway among those with its key.
    pub id: u64,
    /// What other gateways are to know of it, at most [`MAX_ABOUT_BYTES`]. The store does not read this.
    pub about: Bytes,
    /// From now on nothing is removed that this revision or a later one has, even if they are compacted.
    pub hold: Option<Revision>,
}

/// A gateway that the store knows of.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AnnouncedGateway {
    /// The client whose key it has.
    pub client: ClientId,
    /// How often it has announced itself.
    pub count: u64,
    /// What it said last.
    pub announcement: Announcement,
}

/// What to do about gateways.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum GatewayRequest {
    /// Answers with all of them.
    List,
    /// Adds a gateway of this client, or replaces what it has said before.
    Announce(Announcement),
    /// Removes a gateway, unless it has announced itself more often than `count`.
    Forget {
        /// The client whose key it has.
        client: ClientId,
        /// Its id.
        id: u64,
        /// How often it is known to have announced itself.
        count: u64,
    },
}

wire!(struct Announcement { id, about: bytes("description of a gateway", MAX_ABOUT_BYTES), hold });
wire!(struct AnnouncedGateway { client, count, announcement });
wire!(enum GatewayRequest("request about gateways") {
    0 => List,
    1 => Announce(announcement),
    2 => Forget { client, id, count },
});

impl AnnouncedGateway {
    /// The entry of its hold, if it has one.
    fn hold_entry(&self) -> Option<Key> {
        let Announcement { id, hold, .. } = self.announcement;
        let revision = hold?.get().max(0);
        Some(entry(HOLDS, &[&revision.to_be_bytes(), self.client.as_bytes(), &id.to_be_bytes()]))
    }
}

fn gateway_entry(client: ClientId, id: u64) -> Key {
    entry(GATEWAYS, &[client.as_bytes(), &id.to_be_bytes()])
}

impl Store<'_, '_> {
    /// Carries out a request of the client `sender`.
    pub(super) fn gateways(&mut self, sender: ClientId, request: GatewayRequest) -> Result<Answer, Error> {
        let mut gateways = Vec::new();
        match request {
            GatewayRequest::List => gateways.extend(self.announcements().map(tables::read::<AnnouncedGateway>)),
            GatewayRequest::Announce(announcement) => self.announce(sender, announcement)?,
            GatewayRequest::Forget { client, id, count } => {
                if let Some(gateway) = self.gateway(client, id).filter(|gateway| gateway.count <= count) {
                    self.forget(&gateway);
                }
            }
        }
        Ok(Answer::Gateways { revision: self.revision(), gateways })
    }

    /// The oldest revision that a gateway holds.
    pub(super) fn held(&self) -> Option<Revision> {
        let (_, revision) = self.tables.range(&[HOLDS], &[HOLDS + 1]).next()?;
        Some(tables::read(revision))
    }

    /// Checks that a restricted client stays within its share of the table if it announces the gateway `id`.
    pub(super) fn check_share_of_gateways(&self, client: ClientId, id: u64) -> Result<(), Error> {
        let first = gateway_entry(client, 0);
        let behind = entry(GATEWAYS, &[client.as_bytes(), &[u8::MAX; 9]]);
        let is_beyond =
            self.gateway(client, id).is_none() && self.tables.range(&first, &behind).count() >= MAX_RESTRICTED_GATEWAYS;
        if is_beyond { Err(Error::TooManyRequests) } else { Ok(()) }
    }

    fn announcements(&self) -> impl Iterator<Item = Cow<'_, Bytes>> {
        self.tables.range(&[GATEWAYS], &[GATEWAYS + 1]).map(|(_, record)| record)
    }

    fn gateway(&self, client: ClientId, id: u64) -> Option<AnnouncedGateway> {
        self.tables.get(&gateway_entry(client, id)).map(tables::read)
    }

    fn announce(&mut self, client: ClientId, announcement: Announcement) -> Result<(), Error> {
        let before = self.gateway(client, announcement.id);
        match &before {
            Some(before) => self.forget(before),
            None if self.announcements().count() == MAX_GATEWAYS => return Err(Error::TooManyRequests),
            None => {}
        }
        let gateway = AnnouncedGateway { client, count: before.map_or(0, |before| before.count) + 1, announcement };
        self.tables.set(&gateway_entry(client, gateway.announcement.id), &gateway.to_bytes());
        if let Some((entry, revision)) = gateway.hold_entry().zip(gateway.announcement.hold) {
            self.tables.set(&entry, &revision.to_bytes());
        }
        Ok(())
    }

    fn forget(&mut self, gateway: &AnnouncedGateway) {
        self.tables.remove(&gateway_entry(gateway.client, gateway.announcement.id));
        if let Some(entry) = gateway.hold_entry() {
            self.tables.remove(&entry);
        }
    }
}
