//! Says which account pays for a client, and for each record.
//!
//! An account is known by an id. That is the key of a client that has an account of its own, and otherwise a digest of
//! the account's name. So no client is the holder of a shared account, and any of them can be revoked.
//!
//! A charge is refunded to the account that has paid it, whichever account its client has by then. A record names only
//! its client, so a record for which another account has paid has a [`Bill`].

use super::displaced::{self, Displacement};
use super::{BILLS, Charge, OPERATORS, key, read, write};
use crate::Registration;
use alloc::borrow::Cow;
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::descriptor::ClientEntry;
use synod_kernel::{ClientId, Digest, Encode, wire};
use synod_map::MerkleMap;

/// What an account pays for an entry that is [noted on its behalf](super::Recorder::note_for), with a record and a bill
/// of its own.
pub const NOTED_FOR_BYTES: i64 = 400;

/// Who pays for a record.
#[derive(Clone, Debug)]
pub(super) struct Bill {
    /// The account of the record's client, and what it pays.
    pub(super) account: ClientId,
    pub(super) bytes: u64,
    /// For each entry that was noted on behalf of an account, that account.
    pub(super) others: Vec<ClientId>,
}

wire!(struct Bill { account, bytes, others: list("accounts", super::record::ENTRIES_MAX) });

/// The id of the shared account with this name. Nobody has a key with this id, because it is a digest.
pub fn account_id(name: &str) -> ClientId {
    ClientId::new(Digest::of("synod account v1", name.as_bytes()).0)
}

impl Registration {
    /// The name of the account that this client shares with others. An operator's client shares none, or a thief in
    /// that account could keep it from voting.
    pub fn shared_account(&self) -> Option<&str> {
        if self.rights.administer { None } else { self.rights.account.as_deref() }
    }

    /// The id of the account that pays for this client.
    pub fn account_id(&self) -> ClientId {
        self.shared_account().map_or(self.client, account_id)
    }

    /// The name and the id of the account that pays for this client.
    pub(super) fn account_entry(&self) -> ClientEntry {
        match self.shared_account() {
            Some(name) => ClientEntry { name: name.into(), key: *account_id(name).as_bytes(), transport_key: [0; 32] },
            None => self.entry(),
        }
    }
}

impl Bill {
    /// Adds the bill of the record with this number to `charges`, and keeps it unless `client` alone has paid.
    pub(super) fn charge(
        &self,
        map: &mut MerkleMap,
        number: u64,
        client: ClientId,
        charges: &mut BTreeMap<ClientId, Charge>,
    ) {
        self.add_to(map, number, 1, charges);
        let is_shared = self.account != client && self.bytes > 0;
        if is_shared || !self.others.is_empty() {
            write(map, BILLS, &number.to_be_bytes(), &self.to_bytes());
        }
    }

    /// Adds the refund of the record with this number to `charges`. Without a bill, `client` has paid `bytes`.
    pub(super) fn refund(
        map: &mut MerkleMap,
        number: u64,
        client: ClientId,
        bytes: i64,
        charges: &mut BTreeMap<ClientId, Charge>,
    ) {
        let bill = match map.remove(&key(BILLS, &number.to_be_bytes())) {
            Some(bill) => read(Cow::Owned(bill)),
            None => Self { account: client, bytes: bytes.cast_unsigned(), others: Vec::new() },
        };
        bill.add_to(map, number, -1, charges);
    }

    fn add_to(&self, map: &mut MerkleMap, record: u64, sign: i64, charges: &mut BTreeMap<ClientId, Charge>) {
        charges.entry(self.account).or_default().history_bytes += sign * self.bytes.cast_signed();
        // These accounts have sent nothing, so their bytes count as displaced.
        for &writer in &self.others {
            let bytes = sign * NOTED_FOR_BYTES;
            displaced::count(map, Displacement { writer, by: OPERATORS, record, bytes }, charges);
        }
    }
}
