//! Puts what a request has noted into the state.
//!
//! Most requests are written once, when they have ended. A request that notes much has its full records and its
//! displacements written while it runs, so that they do not fill the memory. No operation can see these: the head of
//! the log and the accounts change only at the end. The state after the request is the same either way.

use super::{Charge, NotedEntry, Notes, OrderedRequest, Recorder};
use crate::audit::accounts::Bill;
use crate::audit::record::digest_of;
use crate::audit::seals::remove_expired;
use crate::audit::{Entry, HEAD, Head, Log, RECORDS, Record, SHARERS, displaced, settle, write};
use alloc::collections::BTreeMap;
use alloc::vec::Vec;
use synod_kernel::rulebook::{Charging, Steps};
use synod_kernel::{ClientId, Digest, Encode, Request, Seq};
use synod_map::MerkleMap;

/// The size in bytes at which a record takes no further entry.
const RECORD_BYTES: usize = 3 << 10;
/// The approximate number of entries and displacements that a request keeps in memory. That is many more than fill a
/// record.
const UNWRITTEN_MAX: usize = 1024;
/// How many expired records a request removes for each record that it writes.
const REMOVED_PER_RECORD: u64 = 2;

/// How far the notes of a request are in the state.
#[derive(Clone, Debug)]
pub(super) struct Written {
    /// What the head of the log will have.
    records: u64,
    digest: Digest,
    revision: u64,
    /// What the records and the displacements cost.
    charges: BTreeMap<ClientId, Charge>,
}

impl Written {
    fn nothing(head: &Head) -> Self {
        Self { records: head.records, digest: head.digest, revision: head.revision, charges: BTreeMap::new() }
    }
}

impl Recorder {
    /// Returns this recorder for an ordered request, whose records may be [written early](Self::write_early).
    #[must_use]
    pub fn for_request(self, seq: Seq, request: &Request) -> Self {
        Self { request: Some(OrderedRequest { seq, key: request.key() }), ..self }
    }

    /// Whether so much is noted that it should be [written early](Self::write_early).
    pub fn is_full(&self) -> bool {
        let count = |notes: &Notes| notes.entries.len() + notes.displacements.len();
        // Once the current operation has written early, it has taken over the notes of the earlier ones.
        let earlier = if self.current.written.is_some() { 0 } else { count(&self.kept) };
        self.request.is_some() && earlier + count(&self.current) >= UNWRITTEN_MAX
    }

    /// Writes the displacements and the full records that are noted so far. If the current operation is
    /// [discarded](Self::discard), the caller has to take these writes back.
    pub fn write_early(&mut self, map: &mut MerkleMap) {
        let Some(request) = self.request else { return };
        let Self { head, current, kept, .. } = self;
        let mut written = match current.written.take() {
            Some(written) => written,
            None => {
                // The notes of earlier operations come first. They are copied, because they have to stay as they are
                // until this operation is kept.
                current.entries.splice(..0, kept.entries.iter().cloned());
                current.displacements.splice(..0, kept.displacements.iter().copied());
                kept.written.clone().unwrap_or_else(|| Written::nothing(head))
            }
        };
        for displacement in current.displacements.drain(..) {
            displaced::count(map, displacement, &mut written.charges);
        }
        let entries = core::mem::take(&mut current.entries);
        self.current.entries = self.write_full_records(map, request, entries, &mut written);
        self.current.written = Some(written);
    }

    /// Writes the records and the accounts of the request, if it has changed anything.
    pub fn finish(mut self, map: &mut MerkleMap, seq: Seq, request: &Request) {
        let request = OrderedRequest { seq, key: request.key() };
        let kept = core::mem::take(&mut self.kept);
        // This comes before the early return, because the last step of a removal may find nothing left to remove.
        if kept.has_removed_expired {
            let mut clock = Log::of(map).clock();
            clock.has_expired_history = false;
            clock.write(map);
        }

        let mut written = kept.written.unwrap_or_else(|| Written::nothing(&self.head));
        for (client, charge) in kept.charges {
            written.charges.entry(client).or_default().add(charge);
        }
        for displacement in kept.displacements {
            displaced::count(map, displacement, &mut written.charges);
        }
        if let Some(by) = kept.released {
            displaced::release(map, by, self.head.records, &mut written.charges);
        }
        let changes_nothing =
            kept.entries.is_empty() && written.charges.is_empty() && kept.retained_bytes == 0 && kept.task.is_none();
        // The head is not written either, so a request without effect leaves even the pool as it was.
        if changes_nothing {
            return;
        }

        // Records cost their client, so they come before the accounts.
        let rest = self.write_full_records(map, request, kept.entries, &mut written);
        if !rest.is_empty() {
            self.write_record(map, request, rest, &mut written);
        }
        self.settle_accounts(map, written.charges);
        // The account has its own name, so the name of an author has to be kept apart.
        if let Some(sharer) = &self.new_sharer {
            write(map, SHARERS, &sharer.key, &sharer.to_bytes());
        }

        let mut head = self.head;
        match self.steps {
            // So the removal gains on the clients at any rate, however few steps the replicas' reports bring.
            Steps::Small => {
                let most = REMOVED_PER_RECORD * (written.records - head.records);
                remove_expired(map, &mut head, Charging::Writer, most);
            }
            Steps::Legacy => {}
        }
        head.records = written.records;
        head.digest = written.digest;
        head.revision = written.revision;
        head.retained_bytes = head.retained_bytes.saturating_add_signed(kept.retained_bytes);
        if let Some(task) = kept.task {
            head.task = task;
        }
        write(map, HEAD, &[], &head.to_bytes());
    }

    fn settle_accounts(&self, map: &mut MerkleMap, charges: BTreeMap<ClientId, Charge>) {
        for (id, charge) in charges {
            // Only the client of the request can get a new account. A charge to another one that is gone is dropped.
            if id == self.account() {
                settle(map, self.account.clone(), charge);
            } else if let Some(account) = Log::of(map).account(id) {
                settle(map, account, charge);
            }
        }
    }

    /// Writes the records that these entries fill. Returns the last entries, which do not fill a record.
    fn write_full_records(
        &self,
        map: &mut MerkleMap,
        request: OrderedRequest,
        entries: Vec<NotedEntry>,
        written: &mut Written,
    ) -> Vec<NotedEntry> {
        let mut taken = Vec::new();
        let mut bytes = 0;
        for noted in entries {
            bytes += noted.bytes;
            taken.push(noted);
            if bytes >= RECORD_BYTES {
                self.write_record(map, request, core::mem::take(&mut taken), written);
                bytes = 0;
            }
        }
        taken
    }

    fn write_record(
        &self,
        map: &mut MerkleMap,
        OrderedRequest { seq, key }: OrderedRequest,
        noted: Vec<NotedEntry>,
        written: &mut Written,
    ) {
        let on_behalf = noted.iter().filter_map(|noted| Some((noted.on_behalf_of?, noted.bytes)));
        let (others, lengths): (Vec<ClientId>, Vec<usize>) = on_behalf.unzip();
        let is_own = noted.iter().any(|noted| noted.on_behalf_of.is_none() && self.tariff.charges(&noted.entry));
        let mut entries: Vec<Entry> = noted.into_iter().map(|noted| noted.entry).collect();
        // An entry that was noted without a revision gets the latest one, so the log can be searched by revision.
        for entry in &mut entries {
            written.revision = written.revision.max(entry.revision);
            entry.revision = written.revision;
        }
        let client = self.client();
        let record = Record { previous: written.digest, seq, client, session: key.session, id: key.id, entries };
        let encoded = record.to_bytes();
        write(map, RECORDS, &written.records.to_be_bytes(), &encoded);
        let own_length = encoded.len() - lengths.iter().sum::<usize>();
        let bytes = if is_own { self.tariff.cost(&record, own_length).cast_unsigned() } else { 0 };
        Bill { account: self.account(), bytes, others }.charge(map, written.records, client, &mut written.charges);
        written.records += 1;
        written.digest = digest_of(&encoded);
    }
}
